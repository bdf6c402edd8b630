//! Normal forms of the text in bank files.

use sha2::{Digest, Sha256};

/// Only the letters and digits, in upper case: what survives a bank's line wrapping and character set.
pub(crate) fn squeeze(text: &str) -> String {
    if text.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
        return text.to_ascii_uppercase();
    }
    text.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_uppercase).collect()
}

/// One line, with single spaces and composed accents.
pub(crate) fn tidy(text: &str) -> String {
    let words = text.split(|c: char| c.is_whitespace() || c.is_control());
    spreadsheet::clean(&words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" "))
}

pub(crate) fn clip(text: &str, bytes_max: usize) -> &str {
    text.split_at(text.floor_char_boundary(bytes_max)).0
}

/// 128 bits of SHA-256, in hexadecimal. Stored names depend on it.
pub(crate) fn digest(text: &str) -> String {
    finish(Sha256::new_with_prefix(text))
}

pub(crate) fn finish(hasher: Sha256) -> String {
    let head =
        hasher.finalize().iter().take(16).fold(0, |bits, byte| bits << 8 | u128::from(*byte));
    format!("{head:032X}")
}

/// Whether two account numbers are both given and differ. MT940 gives an account number where camt has an IBAN.
pub(crate) fn are_other_accounts(one: &str, other: &str) -> bool {
    !one.is_empty() && !other.is_empty() && account_tail(one) != account_tail(other)
}

/// What a national account number has in common with its IBAN.
pub(crate) fn account_tail(account: &str) -> &str {
    account.split_at(account.floor_char_boundary(account.len().saturating_sub(6))).1
}
