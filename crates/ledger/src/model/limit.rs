//! The payment limits that a rejection can name.

use std::fmt;

use bincode::{Decode, Encode};
use strum::{EnumIter, IntoStaticStr};

/// The limit that was reached: of all that apply, the one with the least remaining.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Encode,
    Decode,
    EnumIter,
    IntoStaticStr,
)]
#[strum(serialize_all = "snake_case", const_into_str)]
pub enum Limit {
    /// The limit for one order.
    Single,
    Day,
    Month,
    Year,
    /// The customer's own daily limit.
    User,
    /// The daily limit for payments by a merchant's static QR code.
    StaticQr,
    /// The daily limit for payments by other QR codes.
    Code,
    /// The lifetime limit.
    Ever,
}

impl Limit {
    /// Its name in the API.
    #[must_use]
    pub const fn name(self) -> &'static str {
        self.into_str()
    }
}

/// The phrase that ends the rejection's message.
impl fmt::Display for Limit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Single => "at once",
            Self::Day => "in a day",
            Self::Month => "in a month",
            Self::Year => "in a year",
            Self::User => "in a day, by the customer's own limit",
            Self::StaticQr => "in a day by printed codes",
            Self::Code => "in a day by codes",
            Self::Ever => "in total, until the customer is verified",
        })
    }
}
