//! The stored form of a packed volume's blocks: LZ4 or raw bytes, followed by four bytes with the
//! original length, or zero if raw.

use lz4::block::{compress_to_buffer, decompress};

use super::format::RECORD_LEN_MAX;

/// After a block that did not shrink by a quarter, this many are stored raw without trying.
/// Neighbouring blocks are alike, and runs are already dense.
const SKIPPED_BLOCKS: u8 = 15;

/// Compresses the blocks of one volume, where that pays.
#[derive(Default)]
pub(super) struct Compressor {
    buffer: Vec<u8>,
    to_skip: u8,
    is_on: bool,
}

impl Compressor {
    /// Only merges compress. A spill can delay payments, and its blocks are soon rewritten anyway.
    pub(super) const fn switch_on(&mut self) {
        self.is_on = true;
    }

    /// Turns the block that begins at `start` into its stored form.
    pub(super) fn compress(&mut self, bytes: &mut Vec<u8>, start: usize) {
        let block = bytes.get(start..).unwrap_or_default();
        let mut original_len = 0;
        if let Some(left) = self.to_skip.checked_sub(1) {
            self.to_skip = left;
        } else if self.is_on {
            self.buffer.resize((block.len() / 4).saturating_mul(3), 0);

            match compress_to_buffer(block, None, false, &mut self.buffer) {
                Ok(len) => {
                    original_len = i32::try_from(block.len()).expect("a record has a bound");
                    self.buffer.truncate(len);
                    bytes.truncate(start);
                    bytes.extend_from_slice(&self.buffer);
                }
                Err(_does_not_fit) => self.to_skip = SKIPPED_BLOCKS,
            }
        }
        bytes.extend_from_slice(&original_len.to_le_bytes());
    }
}

/// Restores a block from its stored form. `None` if it does not decode.
pub(super) fn expand(mut stored: Vec<u8>) -> Option<Vec<u8>> {
    let (bytes, original_len) = stored.split_last_chunk()?;
    let original_len = i32::from_le_bytes(*original_len);
    if original_len == 0 {
        stored.truncate(bytes.len());
        return Some(stored);
    }
    let len = usize::try_from(original_len).ok().filter(|len| *len / 2 <= RECORD_LEN_MAX)?;
    decompress(bytes, Some(original_len)).ok().filter(|block| block.len() == len)
}
