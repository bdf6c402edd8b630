//! A cursor as text: a checksum and each group's position, in URL-safe base64.
//!
//! The checksum also covers the list and its filters, so a damaged or misplaced cursor is refused instead
//! of giving a wrong page. It grants nothing: the tenant always comes from the caller's credentials.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ledger::{Sequence, codec};
use sha2::{Digest, Sha256};

const VERSION: u8 = 1;
const CHECKSUM_BYTES: usize = 8;
/// The longest cursor, for 64 shards and the meta group, takes about 2,100 characters.
const TEXT_BYTES_MAX: usize = 4_096;

/// For each group, the position after which the next page starts. `None` if the group can have no
/// more rows.
pub(super) type Positions = Vec<Option<Sequence>>;

pub(super) fn write(list: &[u8], positions: &Positions) -> String {
    let mut bytes = vec![VERSION];
    codec::put_cold(positions, &mut bytes);
    bytes.extend(checksum(list, &bytes));
    URL_SAFE_NO_PAD.encode(bytes)
}

pub(super) fn read(list: &[u8], text: &str) -> Option<Positions> {
    if text.len() > TEXT_BYTES_MAX {
        return None;
    }
    let bytes = URL_SAFE_NO_PAD.decode(text).ok()?;
    let (content, sum) = bytes.split_last_chunk::<CHECKSUM_BYTES>()?;
    let positions = content.strip_prefix(&[VERSION]).filter(|_| checksum(list, content) == sum)?;
    codec::get_cold(positions).ok()
}

fn checksum(list: &[u8], content: &[u8]) -> Vec<u8> {
    let digest = Sha256::new().chain_update(list).chain_update(content).finalize();
    digest.into_iter().take(CHECKSUM_BYTES).collect()
}
