//! The payment limits that a rejection can name.

use std::fmt;

use bincode::{Decode, Encode};

/// Which limit was reached: of all that apply, the one that leaves least.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub enum Limit {
    /// The limit for one order.
    Single,
    /// The daily limit.
    Day,
    /// The monthly limit.
    Month,
    /// The yearly limit.
    Year,
    /// The customer's own daily limit.
    User,
    /// What may be paid by a merchant's printed code in a day.
    StaticQr,
    /// What may be paid by other codes in a day.
    Code,
    /// The lifetime limit.
    Ever,
}

impl Limit {
    /// All of them.
    pub const ALL: [Self; 8] = [
        Self::Single,
        Self::Day,
        Self::Month,
        Self::Year,
        Self::User,
        Self::StaticQr,
        Self::Code,
        Self::Ever,
    ];

    /// What programs call it.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Single => "single",
            Self::Day => "day",
            Self::Month => "month",
            Self::Year => "year",
            Self::User => "user",
            Self::StaticQr => "static_qr",
            Self::Code => "code",
            Self::Ever => "ever",
        }
    }
}

/// For a person: when, or how.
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
