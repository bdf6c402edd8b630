//! Hashing that is the same on every replica: the hasher of in-memory tables, fingerprints, and the
//! digest of records.
//!
//! Only [`name`] resists deliberate collisions. Tables compare whole keys, fingerprints are
//! compared only with the same client's own, and digests detect accidents, not attacks.
//!
//! The tables' hasher may change between releases, because nothing that is stored or compared
//! depends on their order. The hashes of fingerprints and digests must never change.

use std::hash::{BuildHasher, Hash, Hasher};

use foldhash::fast::{FixedState, FoldHasher};
use sha2::{Digest, Sha256};

/// The tables' hasher. Its seed is fixed, so that runs are reproducible.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Fixed;

impl BuildHasher for Fixed {
    type Hasher = FoldHasher<'static>;

    #[inline]
    fn build_hasher(&self) -> FoldHasher<'static> {
        FixedState::with_seed(0x7061_7963_6f72_6500).build_hasher()
    }
}

/// The digest's hasher. It folds each word into the state by one wide multiplication.
#[derive(Clone, Copy, Debug)]
pub(crate) struct DigestHasher(u64);

impl DigestHasher {
    pub(crate) const START: Self = Self(0x9e37_79b9_7f4a_7c15);

    fn fold(&mut self, word: u64) {
        let wide =
            u128::from(self.0 ^ word).wrapping_mul(0xa076_1d64_78bd_642f_e703_7ed1_a0b4_28db);
        self.0 = low(wide) ^ low(wide >> 64);
    }
}

impl Hasher for DigestHasher {
    fn finish(&self) -> u64 {
        self.0
    }

    fn write(&mut self, bytes: &[u8]) {
        let (words, rest) = bytes.as_chunks();
        for word in words {
            self.fold(u64::from_le_bytes(*word));
        }
        if !rest.is_empty() {
            let mut word = [0; 8];
            word.iter_mut().zip(rest).for_each(|(to, from)| *to = *from);
            self.fold(u64::from_le_bytes(word));
        }
    }

    fn write_u8(&mut self, number: u8) {
        self.fold(u64::from(number));
    }

    fn write_u16(&mut self, number: u16) {
        self.fold(u64::from(number));
    }

    fn write_u32(&mut self, number: u32) {
        self.fold(u64::from(number));
    }

    fn write_u64(&mut self, number: u64) {
        self.fold(number);
    }

    fn write_u128(&mut self, number: u128) {
        self.fold(low(number));
        self.fold(low(number >> 64));
    }

    fn write_isize(&mut self, number: isize) {
        self.fold(number.cast_unsigned() as u64);
    }
}

fn low(wide: u128) -> u64 {
    u64::try_from(wide & u128::from(u64::MAX)).expect("masked")
}

/// A request's fingerprint: the hash of its command, without the key.
pub(crate) fn fingerprint(command: &[u8]) -> u128 {
    xxhash_rust::xxh3::xxh3_128(command)
}

/// The first half of a name's SHA-256.
pub(crate) fn name(bytes: &[u8]) -> u128 {
    u128::from_be_bytes(*Sha256::digest(bytes).first_chunk().expect("a SHA-256 has 32 bytes"))
}

/// One record's contribution to the digest. The digest of a set is the wrapping sum of these, so it
/// does not depend on where records are stored or in which order they arrived.
#[inline(always)]
pub(crate) fn part<T: Hash>(record: &T) -> u128 {
    word(record).into()
}

/// [`part`] in its actual 64 bits, for storing beside the record.
#[inline(always)]
pub(crate) fn word<T: Hash>(record: &T) -> u64 {
    let mut hasher = DigestHasher::START;
    record.hash(&mut hasher);
    hasher.finish()
}

/// [`part`] of a tuple of these fields. The compiler does not inline a large tuple's `Hash`.
macro_rules! part_of {
    ($($field:expr),+) => {{
        let mut hasher = $crate::hash::DigestHasher::START;
        $(std::hash::Hash::hash(&$field, &mut hasher);)+
        u128::from(std::hash::Hasher::finish(&hasher))
    }};
}
pub(crate) use part_of;

/// The hash under which a volume's filter lists a cold record.
#[inline]
pub(crate) fn filter_item(name: &[u8]) -> u64 {
    xxhash_rust::xxh3::xxh3_64_with_seed(name, 1)
}
