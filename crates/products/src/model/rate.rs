//! Rates and one-off fees, in whole parts per million.
//!
//! Users write rates as decimals, such as `0.1 %` or `0.0005`. A rate that is not a whole number of
//! parts per million is refused when it is parsed. All later arithmetic uses integers, so that
//! replicas cannot round differently.

use bincode::Encode;
use bincode::de::Decoder;
use bincode::error::DecodeError;
use rust_decimal::Decimal;
use rust_decimal::prelude::ToPrimitive;

pub const PPM: u64 = 1_000_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a rate lies between 0 and 1 and has at most six decimals")]
pub struct RateError;

/// A fraction from 0 to 1, in parts per million.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Encode)]
pub struct Rate(u32);

impl Rate {
    pub const ZERO: Self = Self(0);
    /// 0.1 %.
    pub const THOUSANDTH: Self = Self(1_000);

    /// Converts a decimal fraction: `0.001` is 0.1 %.
    ///
    /// # Errors
    /// [`RateError`] if it is not exact in parts per million, or not between 0 and 1.
    pub fn from_decimal(written: Decimal) -> Result<Self, RateError> {
        let parts = written.checked_mul(Decimal::from(PPM)).filter(Decimal::is_integer);
        parts.and_then(|parts| parts.to_u32()).and_then(Self::from_ppm).ok_or(RateError)
    }

    /// `None` above 1,000,000.
    #[must_use]
    pub const fn from_ppm(parts: u32) -> Option<Self> {
        if parts as u64 <= PPM { Some(Self(parts)) } else { None }
    }

    #[must_use]
    pub const fn ppm(self) -> u32 {
        self.0
    }

    /// Applies the rate to an amount in minor units, rounding half up.
    #[must_use]
    pub fn of(self, minor: u64) -> u64 {
        half_up(minor, self.0.into(), PPM)
    }

    /// Applies the rate to an amount in minor units, rounding down.
    #[must_use]
    pub fn floor_of(self, minor: u64) -> u64 {
        let parts = u128::from(minor).saturating_mul(self.0.into()).div_euclid(PPM.into());
        u64::try_from(parts).expect("a part is not above the whole")
    }
}

impl<C> bincode::Decode<C> for Rate {
    fn decode<D: Decoder<Context = C>>(decoder: &mut D) -> Result<Self, DecodeError> {
        Self::from_ppm(u32::decode(decoder)?).ok_or(DecodeError::Other("more than one whole"))
    }
}

bincode::impl_borrow_decode!(Rate);

/// A one-off fee: a rate with a minimum.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Fee {
    pub rate: Rate,
    /// The minimum, in minor units. It applies only if a fee is charged at all.
    pub min: u64,
}

impl Fee {
    /// The fee on an amount, both in minor units. It is zero if the amount or the rate is zero.
    #[must_use]
    pub fn on(self, minor: u64) -> u64 {
        if minor == 0 || self.rate == Rate::ZERO { 0 } else { self.rate.of(minor).max(self.min) }
    }
}

/// `minor × part / whole`, rounded half up.
///
/// # Panics
/// If `whole` is zero or less than `part`.
pub(crate) fn half_up(minor: u64, part: u64, whole: u64) -> u64 {
    assert!(part <= whole && whole > 0, "{part}/{whole} is not a fraction from 0 to 1");
    // An amount is below 2^50, so this product fits in 128 bits.
    let twice = u128::from(minor).saturating_mul(part.into()).saturating_mul(2);
    let whole = u128::from(whole);
    let rounded = twice.saturating_add(whole).checked_div(whole.saturating_mul(2));
    u64::try_from(rounded.expect("the divisor is not zero")).expect("a part is not above the whole")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rates_are_exact_or_refused() {
        let read = |text: &str| Rate::from_decimal(text.parse().unwrap()).map(Rate::ppm);
        assert_eq!(read("0.001"), Ok(1_000));
        assert_eq!(read("0.0005"), Ok(500));
        assert_eq!(read("1.000"), Ok(1_000_000));
        // 14.6 % a year is exactly 0.04 % a day. 14.5 % a year is not a whole number of ppm a day.
        let a_day = |a_year: &str| a_year.parse::<Decimal>().unwrap() / Decimal::from(365);
        assert_eq!(Rate::from_decimal(a_day("0.146")).map(Rate::ppm), Ok(400));
        assert_eq!(Rate::from_decimal(a_day("0.145")), Err(RateError));
        for bad in ["0.0000001", "1.000001", "-0.001"] {
            assert_eq!(read(bad), Err(RateError), "{bad}");
        }
    }

    #[test]
    fn a_fee_rounds_halves_up_and_has_a_minimum() {
        let fee = Fee { rate: Rate::from_ppm(1_000).unwrap(), min: 10 };
        let fees = [0, 1, 10_499, 10_500, 123_456, 4_500_000].map(|minor| fee.on(minor));
        assert_eq!(fees, [0, 10, 10, 11, 123, 4_500]);
        assert_eq!(Fee { rate: Rate::ZERO, min: 10 }.on(1_000_000), 0);
    }

    #[test]
    fn no_part_is_above_its_whole() {
        assert_eq!(half_up(u64::MAX, PPM, PPM), u64::MAX);
        assert_eq!(Rate::from_ppm(300_000).unwrap().floor_of(9_999), 2_999);
    }
}
