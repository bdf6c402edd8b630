//! The hash of a day.
//!
//! Journals are hashed in the compact form in which the ledger stores them, so a replica decodes
//! nothing. They are chained entry by entry, so the state between two entries is just a hash.
//!
//! Every replica hashes every journal. SHA-256 comes from `ring`, which has vector code for processors without SHA instructions.

use std::fmt;
use std::str::FromStr;

use bincode::{Decode, Encode};
use ledger::{Time, codec};
use ring::digest::{Context, Digest, SHA256, digest};

use crate::format::{Audit, Balance, FORMAT, Opening};

/// A SHA-256 hash. The default, all zeros, starts a chain.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Hash(pub [u8; 32]);

impl Hash {
    pub(crate) fn of(bytes: &[u8]) -> Self {
        digest(&SHA256, bytes).into()
    }

    pub(crate) fn prefix<const N: usize>(&self) -> [u8; N] {
        *self.0.first_chunk().expect("a prefix is shorter than the hash")
    }
}

impl From<Digest> for Hash {
    fn from(digest: Digest) -> Self {
        Self(digest.as_ref().try_into().expect("a SHA-256 has 32 bytes"))
    }
}

impl fmt::Display for Hash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode(self.0))
    }
}

impl FromStr for Hash {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        hex::FromHex::from_hex(text).map(Self).map_err(|_| "a hash has 64 hexadecimal digits")
    }
}

pub(crate) fn encoded(value: &impl Encode) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(256);
    codec::put_cold(value, &mut bytes);
    bytes
}

/// The hashes of a day's complete log entries, and of its audit records.
#[derive(Clone, Copy, Debug, Default, Encode, Decode)]
pub(crate) struct Heads {
    journals: Hash,
    audit: Hash,
}

#[derive(Default)]
pub(crate) struct DayHasher {
    heads: Heads,
    /// The index and time of the entry that may have more journals, and its hash so far.
    entry: Option<((u64, Time), Context)>,
}

impl fmt::Debug for DayHasher {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("DayHasher").field(&self.saved()).finish()
    }
}

impl DayHasher {
    pub(crate) const fn resume(heads: Heads) -> Self {
        Self { heads, entry: None }
    }

    /// The state without the open entry, and that entry's index.
    pub(crate) fn saved(&self) -> (Heads, Option<u64>) {
        (self.heads, self.entry.as_ref().map(|((index, _), _)| *index))
    }

    /// Adds encoded journals of the entry with this index and time.
    pub(crate) fn journals(&mut self, entry: (u64, Time), bytes: &[u8]) {
        if self.entry.as_ref().is_some_and(|(open, _)| *open != entry) {
            self.close_entry();
        }
        let begin = || {
            let mut hash = Context::new(&SHA256);
            hash.update(&encoded(&(self.heads.journals, entry)));
            (entry, hash)
        };
        self.entry.get_or_insert_with(begin).1.update(bytes);
    }

    pub(crate) fn audit(&mut self, record: &Audit) {
        self.heads.audit = Hash::of(&encoded(&(self.heads.audit, record)));
    }

    pub(crate) fn finish(&mut self, shards: u16, opening: &Opening, closing: &[Balance]) -> Hash {
        self.close_entry();
        Hash::of(&encoded(&(FORMAT, shards, opening, self.heads, closing)))
    }

    fn close_entry(&mut self) {
        if let Some((_, entry)) = self.entry.take() {
            self.heads.journals = entry.finish().into();
        }
    }
}
