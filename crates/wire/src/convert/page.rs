//! The opaque page tokens of statements.
//!
//! A token is the shard's cursor in hexadecimal, prefixed with a checksum of the cursor and the
//! account. A token that was truncated, changed, or taken from another account's statement is thus
//! refused instead of showing a wrong page. It is not secret, and grants no access.

use ledger::AccountId;
use sha2::{Digest, Sha256};

use super::refusal::Refusal;

const VERSION: u8 = 1;
const CHECK_BYTES: usize = 8;
/// Maximum bytes of a decoded token, to bound a caller's input. A current cursor has 11.
const CURSOR_BYTES_MAX: usize = 64;

/// Where the next page of one account's statement begins.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PageToken {
    pub account: AccountId,
    /// The shard's cursor; empty for the first page.
    pub cursor: Vec<u8>,
}

impl PageToken {
    /// Parses a token that was issued for this account. An empty one starts at the first page.
    pub fn read(text: &str, account: AccountId) -> Result<Self, Refusal> {
        if text.is_empty() {
            return Ok(Self { account, cursor: Vec::new() });
        }
        let cursor = read_cursor(text, account).ok_or(Refusal::PageTokenInvalid)?;
        Ok(Self { account, cursor })
    }

    /// The token as text; empty when there is no next page.
    #[must_use]
    pub fn text(&self) -> String {
        if self.cursor.is_empty() {
            return String::new();
        }
        let check = check(self.account, &self.cursor);
        let bytes = [VERSION].into_iter().chain(check).chain(self.cursor.iter().copied());
        bytes.map(|byte| format!("{byte:02x}")).collect()
    }
}

fn read_cursor(text: &str, account: AccountId) -> Option<Vec<u8>> {
    let bytes = read_hex(text)?;
    let (VERSION, rest) = bytes.split_first().map(|(version, rest)| (*version, rest))? else {
        return None;
    };
    let (said, cursor) = rest.split_first_chunk::<CHECK_BYTES>()?;
    let whole = !cursor.is_empty() && *said == check(account, cursor);
    whole.then(|| cursor.to_vec())
}

fn read_hex(text: &str) -> Option<Vec<u8>> {
    let (pairs, odd) = text.as_bytes().as_chunks::<2>();
    let too_long = pairs.len() > CURSOR_BYTES_MAX;
    if too_long || !odd.is_empty() {
        return None;
    }
    pairs.iter().map(|[high, low]| Some(digit(*high)? << 4 | digit(*low)?)).collect()
}

fn digit(ascii: u8) -> Option<u8> {
    let digit = char::from(ascii).to_digit(16)?;
    // Refuse upper case, so that each token has one spelling.
    (!ascii.is_ascii_uppercase()).then_some(u8::try_from(digit).ok()?)
}

fn check(account: AccountId, cursor: &[u8]) -> [u8; CHECK_BYTES] {
    let digest = Sha256::new()
        .chain_update([VERSION])
        .chain_update(account.to_u128().to_be_bytes())
        .chain_update(cursor)
        .finalize();
    let bytes: &[u8; 32] = digest.as_ref();
    *bytes.first_chunk::<CHECK_BYTES>().expect("a digest has at least 8 bytes")
}
