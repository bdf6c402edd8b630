//! The id of a bound card.

use std::fmt;
use std::str::FromStr;

use bincode::{Decode, Encode};

/// A card's id. It reveals nothing about the card number.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub struct CardId(pub u64);

impl fmt::Display for CardId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "card_{:016x}", self.0)
    }
}

impl fmt::Debug for CardId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a card is named `card_` and 16 hexadecimal digits")]
pub struct NoCard;

impl FromStr for CardId {
    type Err = NoCard;

    fn from_str(text: &str) -> Result<Self, NoCard> {
        let digits = text.strip_prefix("card_").filter(|digits| digits.len() == 16);
        let digits = digits.filter(|digits| digits.bytes().all(|byte| byte.is_ascii_hexdigit()));
        digits.and_then(|digits| u64::from_str_radix(digits, 16).ok()).map(Self).ok_or(NoCard)
    }
}
