//! Normal forms of the text in bank files.

use sha2::{Digest, Sha256};

/// Only the letters and digits, in upper case: what survives a bank's line wrapping and character set.
pub(crate) fn squeeze(text: &str) -> String {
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
    Sha256::digest(text).iter().take(16).map(|byte| format!("{byte:02X}")).collect()
}

/// Whether two optional values are both given, and differ by more than a cut at either end.
pub(crate) fn contradict(one: &str, other: &str) -> bool {
    // MT940 cuts references to 16 characters, and gives an account number where camt has an IBAN.
    let is_cut = |whole: &str, part: &str| {
        part.is_empty()
            || part.len() >= 12 && whole.starts_with(part)
            || part.len() >= 6 && whole.ends_with(part)
    };
    one != other && !is_cut(one, other) && !is_cut(other, one)
}
