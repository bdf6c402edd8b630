//! The reference that a customer quotes in a bank transfer.

use std::fmt;

use ledger::{AccountId, AccountKind, Time};

/// Without I, L, O and U, which people misread.
const DIGITS: &[u8; 32] = b"0123456789ABCDEFGHJKMNPQRSTVWXYZ";
const BODY_CHARS: usize = 16;
/// The other 42 bits of the body hold the milliseconds until the year 2109.
const ID_BITS: u32 = 38;
/// The largest prime of that many bits.
const ID_MODULUS: u128 = (1 << ID_BITS) - 45;

/// An account's creditor reference by ISO 11649: `RF`, two check digits and 16 characters.
///
/// An id does not fit into such a reference. So it holds the time at which the account was opened, by which a list finds
/// the account, and a remainder of the id. Nothing is stored, and it never changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct WireReference(u128);

#[allow(clippy::arithmetic_side_effects, reason = "the body has 80 bits, and remainders have 7")]
impl WireReference {
    /// The length of every reference.
    pub const CHARS: usize = 4 + BODY_CHARS;

    /// The reference of the account with this id and time of opening.
    #[must_use]
    pub fn new(id: AccountId, opened_at: Time) -> Self {
        Self((u128::from(opened_at.0) << ID_BITS) | (id.to_u128() % ID_MODULUS))
    }

    /// Whether accounts of this kind can be paid by their reference.
    #[must_use]
    pub const fn is_given_to(kind: AccountKind) -> bool {
        matches!(kind, AccountKind::Wallet | AccountKind::Overdraft)
    }

    /// Reads a reference in upper case and without spaces. `None` unless it is whole and its check digits are right.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let body = text.get(4..).filter(|it| it.len() == BODY_CHARS && Self::is_iso_11649(text))?;
        let digit = |byte| DIGITS.iter().position(|it| *it == byte);
        body.bytes().try_fold(0, |bits, byte| Some((bits << 5) | digit(byte)? as u128)).map(Self)
    }

    /// When its account was opened.
    #[must_use]
    pub fn opened_at(self) -> Time {
        Time(u64::try_from(self.0 >> ID_BITS).unwrap_or(u64::MAX))
    }

    /// Whether a text is a valid creditor reference of any issuer, in upper case and without spaces.
    #[must_use]
    pub fn is_iso_11649(text: &str) -> bool {
        let [b'R', b'F', tens @ b'0'..=b'9', ones @ b'0'..=b'9', body @ ..] = text.as_bytes()
        else {
            return false;
        };
        (1..=21).contains(&body.len())
            && body.iter().all(|it| it.is_ascii_digit() || it.is_ascii_uppercase())
            && Self::check_digits(body) == u32::from((tens - b'0') * 10 + (ones - b'0'))
    }

    fn check_digits(body: &[u8]) -> u32 {
        98 - body.iter().chain(b"RF00").fold(0, |rest, byte| match u32::from(*byte) {
            digit @ ..65 => (rest * 10 + digit - 48) % 97,
            letter => (rest * 100 + letter - 55) % 97,
        })
    }
}

impl fmt::Display for WireReference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (mut body, mut bits) = ([b'0'; BODY_CHARS], self.0);
        for byte in body.iter_mut().rev() {
            *byte = DIGITS.get((bits & 31) as usize).copied().unwrap_or(b'0');
            bits >>= 5;
        }
        let text = str::from_utf8(&body).map_err(|_| fmt::Error)?;
        write!(f, "RF{:02}{text}", Self::check_digits(&body))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reference_never_changes_and_notices_a_wrong_character() {
        assert!(WireReference::is_iso_11649("RF18539007547034"));
        let id = "acc_019200000000700080000000deadb123".parse().unwrap();
        let reference = WireReference::new(id, Time(1_800_000_000_123));
        let text = reference.to_string();
        assert_eq!(text, "RF43D331E50YW4WKK9GT");
        assert_eq!(WireReference::parse(&text), Some(reference));
        assert_eq!(reference.opened_at(), Time(1_800_000_000_123));
        for (at, own) in text.char_indices() {
            let mut typed = text.clone();
            typed.replace_range(at..=at, if own == '7' { "1" } else { "7" });
            assert_eq!(WireReference::parse(&typed), None, "{typed}");
            assert_eq!(WireReference::parse(text.split_at(at).0), None);
        }
    }
}
