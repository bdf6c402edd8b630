//! The Bloom filter in front of the key index. Hashes are added while it is being read.
//!
//! A hash sets one bit in each word of one cache line. Ascending hashes have ascending lines, so
//! adding a file's entries passes through memory once.

use std::sync::atomic::{AtomicU64, Ordering};

use super::file::Hash;

/// A filter grows fourfold, up to its bound, when it has fewer bytes than this for a key.
const BYTES_PER_KEY: u64 = 4;

/// With more keys than this in each byte, nearly every new key would pass.
const KEYS_PER_BYTE_MAX: u64 = 4;

const LINE_BYTES: u64 = 64;

#[derive(Default)]
#[repr(align(64))]
struct Line([AtomicU64; 8]);

pub(super) struct KeyFilter(Box<[Line]>);

impl std::fmt::Debug for KeyFilter {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("KeyFilter").field("lines", &self.lines()).finish()
    }
}

impl KeyFilter {
    /// The lines of a filter for some keys. Zero if it would be useless.
    pub(super) fn lines_for(keys: u64, bytes_max: u64) -> u64 {
        if keys == 0 || keys > bytes_max.saturating_mul(KEYS_PER_BYTE_MAX) {
            return 0;
        }
        let mut bytes = bytes_max;
        while bytes / 4 >= keys.saturating_mul(BYTES_PER_KEY) {
            bytes /= 4;
        }
        bytes.div_ceil(LINE_BYTES)
    }

    pub(super) fn new(lines: u64) -> Self {
        Self((0..lines).map(|_| Line::default()).collect())
    }

    pub(super) fn lines(&self) -> u64 {
        self.0.len() as u64
    }

    /// Only one thread may add. Readers see its bits once they get the index that has the hash.
    pub(super) fn add(&self, hash: Hash) {
        for (word, bit) in self.bits(hash) {
            word.store(word.load(Ordering::Relaxed) | bit, Ordering::Relaxed);
        }
    }

    #[inline]
    pub(super) fn may_contain(&self, hash: Hash) -> bool {
        let missing = self.bits(hash).map(|(word, bit)| bit & !word.load(Ordering::Relaxed));
        missing.fold(0, |all, bit| all | bit) == 0
    }

    #[inline]
    fn bits(&self, hash: Hash) -> impl Iterator<Item = (&AtomicU64, u64)> {
        let line = usize::try_from(hash.scaled(self.lines())).ok().and_then(|it| self.0.get(it));
        let words = &line.expect("a filter has a line, and a scaled hash is below their number").0;
        words.iter().zip(hash.stirred().to_le_bytes().map(|byte| 1 << (byte % 64)))
    }
}
