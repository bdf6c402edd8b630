//! Immutable records that are not in a volume yet: outcomes, postings, events, ended holds and
//! orders, and reversals.
//!
//! Freezing is instant, and the volume is written in the background, with or without a checkpoint.
//! The records are then evicted.

use std::sync::Arc;

use crate::feature::Feature;
use crate::history::recent::Chunk;
use crate::ledger::Ledger;
use crate::model::id::Time;

mod grouping;
mod records;

/// The records of one volume: all history that was in memory at a log index.
#[derive(Debug)]
pub struct History {
    shard: u16,
    number: u64,
    accounts: usize,
    is_packed: bool,
    packs_children: bool,
    chunks: Vec<Arc<Chunk>>,
}

/// Approximate memory use of a ledger's history. It differs between replicas.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct HistoryBytes {
    /// Added since the last freeze.
    pub open: u64,
    /// Frozen and not yet evicted.
    pub frozen: u64,
}

impl Ledger {
    pub fn history_bytes(&self) -> HistoryBytes {
        self.recent.bytes()
    }

    /// Freezes all history in memory. Later records go into a new chunk.
    ///
    /// Chunks that were frozen but not [evicted](Self::evict) are included again, so evict a
    /// written volume before the next freeze.
    pub fn freeze_history(&mut self) -> History {
        let number = self.recent.open_number();
        let (accounts, is_packed) = (self.accounts.len(), self.has(Feature::PackedHistory));
        History {
            shard: self.books.shard,
            number,
            accounts,
            is_packed,
            packs_children: self.has(Feature::PackedJournals),
            chunks: self.recent.freeze(),
        }
    }

    /// Drops a frozen history by its [number](History::number). Lookups must already find it in a
    /// volume.
    pub fn evict(&mut self, history: u64) {
        self.evictions = self.evictions.saturating_add(1);
        self.sealed = self.sealed.wrapping_add(self.recent.evict(history));
    }
}

impl History {
    pub(crate) fn take(&mut self) -> Self {
        Self { chunks: std::mem::take(&mut self.chunks), ..*self }
    }

    /// The argument for [`Ledger::evict`].
    #[must_use]
    pub const fn number(&self) -> u64 {
        self.number
    }

    #[must_use]
    pub fn digest(&self) -> u128 {
        self.chunks.iter().fold(0, |sum: u128, chunk| sum.wrapping_add(chunk.digest))
    }

    /// Whether its volume may be packed. Snapshots carry volumes to other nodes, so that needs feature level 3.
    #[must_use]
    pub const fn is_packed(&self) -> bool {
        self.is_packed
    }

    /// An upper bound on the items in the volume's filter. An account's postings share one item, as
    /// do an account's events and a parent's children.
    #[must_use]
    pub fn filter_items_max(&self) -> u64 {
        self.chunks.iter().map(|chunk| chunk.filter_items_max(self.accounts) as u64).sum()
    }

    /// The log times of its first and its last record; `None` when it has none.
    #[must_use]
    pub fn times(&self) -> Option<(Time, Time)> {
        let times = self.chunks.iter().filter_map(|chunk| chunk.times);
        times.reduce(|(first, _), (_, last)| (first, last))
    }
}
