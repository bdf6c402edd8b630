//! Amounts and currencies.
//!
//! A decimal has many spellings of one value (`1.0`, `1.00`), and replicas compare bytes. So
//! decimals are converted at the API, and everything behind it counts whole minor units: fen,
//! cents, yen.

use std::fmt;
use std::num::NonZeroU64;

use bincode::de::Decoder;
use bincode::enc::Encoder;
use bincode::error::{DecodeError, EncodeError};

use crate::model::{asset, currencies};

/// The largest amount in a request, in minor units: ten trillion yuan. Nine thousand of them fit an
/// `i64`, so no sum over one batch can overflow.
pub const AMOUNT_MAX: u64 = 1_000_000_000_000_000;

/// A positive amount of money in minor units, 1 … [`AMOUNT_MAX`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Amount(NonZeroU64);

impl Amount {
    #[inline]
    pub(crate) fn checked(minor: u64) -> Option<Self> {
        NonZeroU64::new(minor).filter(|minor| minor.get() <= AMOUNT_MAX).map(Self)
    }

    #[must_use]
    pub const fn minor(self) -> u64 {
        self.0.get()
    }
}

impl bincode::Encode for Amount {
    fn encode<E: Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
        self.minor().encode(encoder)
    }
}

impl<C> bincode::Decode<C> for Amount {
    fn decode<D: Decoder<Context = C>>(decoder: &mut D) -> Result<Self, DecodeError> {
        let minor = u64::decode(decoder)?;
        Self::checked(minor).ok_or(DecodeError::Other("amount out of range"))
    }
}

bincode::impl_borrow_decode!(Amount);

/// An ISO 4217 currency with a defined minor unit, by its number (CNY is 156), or a tenant's own asset.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Currency(u16);

impl Currency {
    pub const CNY: Self = Self(156);

    /// Not a currency, but a lower bound for ranges.
    pub(crate) const MIN: Self = Self(0);

    pub(crate) fn by_code(code: &str) -> Option<Self> {
        currencies::number_of(code).or_else(|| asset::number_of(code)).map(Self)
    }

    #[inline]
    pub(crate) fn by_number(number: u16) -> Option<Self> {
        // Nearly every record is in CNY, so skip the lookup for it.
        if number == Self::CNY.0 {
            return Some(Self::CNY);
        }
        let is_known =
            currencies::by_number(number).is_some() || (asset::FIRST..asset::END).contains(&number);
        is_known.then_some(Self(number))
    }

    /// Whether it is a tenant's own asset, such as points.
    #[must_use]
    pub const fn is_asset(self) -> bool {
        self.0 >= asset::FIRST
    }

    /// The code without an asset's scale.
    #[must_use]
    pub fn letters(self) -> &'static str {
        self.code().split_once('/').map_or_else(|| self.code(), |(letters, _)| letters)
    }

    /// The ISO 4217 number. Assets have numbers from 1,000 on.
    #[must_use]
    pub const fn number(self) -> u16 {
        self.0
    }

    /// The code, such as `CNY` or `PTS/0`.
    #[must_use]
    pub fn code(self) -> &'static str {
        self.known().0
    }

    /// Digits after the decimal point: 2 for CNY, 0 for JPY, 3 for KWD.
    #[must_use]
    pub fn exponent(self) -> u32 {
        self.known().1
    }

    /// Minor units in one major unit: 100 for CNY.
    #[must_use]
    pub fn minor_units(self) -> u64 {
        10_u64.pow(self.exponent())
    }

    /// Formats minor units as a decimal: `-12.05` for −1,205 fen.
    #[must_use]
    pub fn display(self, minor: i128) -> String {
        let units = u128::from(self.minor_units());
        let whole = minor.unsigned_abs().checked_div(units).expect("a power of ten is not zero");
        let rest = minor.unsigned_abs().checked_rem(units).expect("a power of ten is not zero");
        let sign = if minor < 0 { "-" } else { "" };
        match usize::try_from(self.exponent()) {
            Ok(digits) if digits > 0 => format!("{sign}{whole}.{rest:0digits$}"),
            Ok(_) | Err(_) => format!("{sign}{whole}"),
        }
    }

    fn known(self) -> (&'static str, u32) {
        let known = currencies::by_number(self.0).or_else(|| asset::by_number(self.0));
        known.expect("checked when the currency was read")
    }
}

impl fmt::Debug for Currency {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.code())
    }
}

impl fmt::Display for Currency {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.code())
    }
}

impl bincode::Encode for Currency {
    fn encode<E: Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
        self.0.encode(encoder)
    }
}

impl<C> bincode::Decode<C> for Currency {
    fn decode<D: Decoder<Context = C>>(decoder: &mut D) -> Result<Self, DecodeError> {
        let number = u16::decode(decoder)?;
        if number == Self::CNY.0 {
            return Ok(Self::CNY);
        }
        Self::by_number(number).ok_or(DecodeError::Other("unknown currency"))
    }
}

bincode::impl_borrow_decode!(Currency);
