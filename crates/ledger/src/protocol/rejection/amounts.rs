//! Reading amounts and currencies from a caller. They are here because they fail with a rejection,
//! which the model does not know. The Rust SDK exports these methods.

use rust_decimal::Decimal;
use rust_decimal::prelude::ToPrimitive;

use crate::model::amount::{Amount, Currency};
use crate::protocol::rejection::Rejection;

impl Amount {
    /// Reads whole minor units.
    ///
    /// # Errors
    /// [`Rejection::InvalidAmount`] outside 1 … [`crate::AMOUNT_MAX`].
    pub fn from_minor(minor: u64) -> Result<Self, Rejection> {
        Self::checked(minor).ok_or(Rejection::InvalidAmount)
    }

    /// An amount from a decimal in major units. It is never rounded.
    ///
    /// # Errors
    /// [`Rejection::InvalidAmount`] when it is not positive, too large, or finer than the
    /// currency's minor unit.
    pub fn from_decimal(written: Decimal, currency: Currency) -> Result<Self, Rejection> {
        let minor = written
            .checked_mul(Decimal::from(currency.minor_units()))
            .filter(Decimal::is_integer)
            .and_then(|minor| minor.to_u64())
            .ok_or(Rejection::InvalidAmount)?;
        Self::from_minor(minor)
    }
}

impl Currency {
    /// Reads a code in capitals: a currency's, such as `CNY`, or an asset's with its scale, such as `PTS/0`.
    ///
    /// # Errors
    /// [`Rejection::UnknownCurrency`] when ISO 4217 has no such code, or it has no minor unit (gold, test codes).
    pub fn from_code(code: &str) -> Result<Self, Rejection> {
        Self::by_code(code).ok_or(Rejection::UnknownCurrency)
    }

    /// Reads a [`Self::number`].
    ///
    /// # Errors
    /// [`Rejection::UnknownCurrency`] as for [`Self::from_code`].
    pub fn from_number(number: u16) -> Result<Self, Rejection> {
        Self::by_number(number).ok_or(Rejection::UnknownCurrency)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::AMOUNT_MAX;

    fn written(text: &str, currency: &str) -> Result<u64, Rejection> {
        let currency = Currency::from_code(currency)?;
        Amount::from_decimal(text.parse().expect("a decimal"), currency).map(Amount::minor)
    }

    #[test]
    fn decimals_are_read_by_the_currency_or_refused() {
        assert_eq!(written("8.88", "CNY"), Ok(888));
        assert_eq!(written("8.880", "CNY"), Ok(888));
        assert_eq!(written("8.8800000000000000000000000000", "CNY"), Ok(888));
        assert_eq!(written("8", "JPY"), Ok(8));
        assert_eq!(written("1.234", "KWD"), Ok(1234));
        assert_eq!(written("10000000000000.00", "CNY"), Ok(AMOUNT_MAX));
        for (text, currency) in [
            ("8.881", "CNY"),
            ("8.5", "JPY"),
            ("0", "CNY"),
            ("-1", "CNY"),
            ("10000000000000.01", "CNY"),
            ("79228162514264337593543950335", "CNY"),
            // More digits than a `Decimal` multiplication preserves.
            ("1.0000000000000000000000000001", "CNY"),
            ("0.0000000000000000000000000001", "CNY"),
        ] {
            assert_eq!(written(text, currency), Err(Rejection::InvalidAmount), "{text} {currency}");
        }
        assert_eq!(written("1", "XAU"), Err(Rejection::UnknownCurrency));
        assert_eq!(written("1", "cny"), Err(Rejection::UnknownCurrency));
    }

    #[test]
    pub(crate) fn minor_units_are_shown_with_the_currencys_digits() {
        assert_eq!(Currency::CNY.display(888), "8.88");
        assert_eq!(Currency::CNY.display(-5), "-0.05");
        let yen = Currency::from_code("JPY").unwrap();
        assert_eq!(yen.display(-120), "-120");
    }
}
