//! A cursor as text: a checksum and each group's position, in URL-safe base64.
//!
//! The checksum also covers the list and its filters, so a damaged or misplaced cursor is refused instead
//! of giving a wrong page. It grants nothing: the tenant always comes from the caller's credentials.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use bincode::{Decode, Encode};
use ledger::{Sequence, codec};
use sha2::{Digest, Sha256};

pub(super) const VERSION: u8 = 1;
const CHECKSUM_BYTES: usize = 8;
/// The longest cursor, for 64 shards and the meta group, takes about 2,100 characters.
const TEXT_BYTES_MAX: usize = 4_096;

/// For each group, the position after which the next page starts. `None` if the group can have no
/// more rows.
pub(super) type Positions = Vec<Option<Sequence>>;

pub(super) fn write(list: &[u8], positions: &Positions) -> String {
    write_as(VERSION, list, positions)
}

pub(super) fn read(list: &[u8], text: &str) -> Option<Positions> {
    read_as(VERSION, Some(list), text)
}

pub(super) fn write_as(version: u8, list: &[u8], content: &impl Encode) -> String {
    let mut bytes = vec![version];
    codec::put_cold(content, &mut bytes);
    bytes.extend(checksum(list, &bytes));
    URL_SAFE_NO_PAD.encode(bytes)
}

/// Without a list, the checksum is not checked.
pub(super) fn read_as<T: Decode<()>>(version: u8, list: Option<&[u8]>, text: &str) -> Option<T> {
    if text.len() > TEXT_BYTES_MAX {
        return None;
    }
    let bytes = URL_SAFE_NO_PAD.decode(text).ok()?;
    let (content, sum) = bytes.split_last_chunk::<CHECKSUM_BYTES>()?;
    let is_intact = list.is_none_or(|list| checksum(list, content) == *sum);
    codec::get_cold(content.strip_prefix(&[version]).filter(|_| is_intact)?).ok()
}

pub(super) fn checksum(list: &[u8], content: &[u8]) -> [u8; CHECKSUM_BYTES] {
    let digest = Sha256::new().chain_update(list).chain_update(content).finalize();
    *digest.first_chunk().expect("a digest is longer than a checksum")
}
