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
        hex::encode([[VERSION].as_slice(), &check, &self.cursor].concat())
    }
}

fn read_cursor(text: &str, account: AccountId) -> Option<Vec<u8>> {
    // Refuse upper case, so that each token has one spelling.
    if text.len() / 2 > CURSOR_BYTES_MAX || text.bytes().any(|digit| digit.is_ascii_uppercase()) {
        return None;
    }
    let bytes = hex::decode(text).ok()?;
    let (VERSION, rest) = bytes.split_first().map(|(version, rest)| (*version, rest))? else {
        return None;
    };
    let (said, cursor) = rest.split_first_chunk::<CHECK_BYTES>()?;
    let whole = !cursor.is_empty() && *said == check(account, cursor);
    whole.then(|| cursor.to_vec())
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
