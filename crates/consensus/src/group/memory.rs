//! Keeps a group's recent history within its share of the node's memory.
//!
//! Each group's share is proportional to its number of shards, so groups never wait for each other
//! and workers share no counter. Within a group, the shard with the most history is spilled first.
//! That staggers the spills, so history is written a little at a time.
//!
//! Spills begin at half of the share. The other half holds what arrives while a spill or a
//! checkpoint is written. When that is full too, apply waits, the leader's queue fills, and new
//! requests get `OVERLOADED`.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use crate::shard::spill::Spiller;

/// Memory is measured each time this fraction of the share has been applied. History is less than
/// ten times as large as its requests.
const CHECKS_PER_SHARE: u64 = 1_024;

/// Every queue has room for a full frame of transfers.
const QUEUE_BYTES_MIN: u64 = 4 << 20;

/// A node's memory for recent history.
#[derive(Debug)]
pub(crate) struct HistoryBudget {
    bytes: u64,
    /// The number of shards on the node. The meta group has almost no history, and does not count.
    shards: AtomicU64,
}

impl HistoryBudget {
    pub(crate) fn new(bytes: u64) -> Arc<Self> {
        Arc::new(Self { bytes, shards: AtomicU64::new(0) })
    }

    pub(crate) fn set_shards(&self, shards: usize) {
        self.shards.store(shards as u64, Ordering::Relaxed);
    }

    /// A leader's queue gets a sixth as much as its history: see [`crate::NodeConfig::set_memory`].
    pub(crate) fn queue_share(&self, shards: usize) -> u64 {
        (self.share(shards) / 6).max(QUEUE_BYTES_MIN)
    }

    /// The filter of a shard's keys gets a quarter as much as its history.
    pub(crate) fn key_filter_share(&self) -> u64 {
        self.share(1) / 4
    }

    /// Extrapolates the bytes of some shards to all shards of the node.
    pub(crate) fn for_all_shards(&self, bytes: u64, shards: usize) -> u64 {
        let each = bytes.checked_div(shards as u64).unwrap_or(0);
        each.saturating_mul(self.shards.load(Ordering::Relaxed)).max(bytes)
    }

    fn share(&self, shards: usize) -> u64 {
        let each = self.bytes.checked_div(self.shards.load(Ordering::Relaxed));
        each.unwrap_or(self.bytes).saturating_mul(shards as u64).min(self.bytes)
    }
}

/// Decides which of a group's shards spills, and when.
#[derive(Debug)]
pub(crate) struct GroupMemory {
    budget: Arc<HistoryBudget>,
    /// One for each shard. If empty, history stays in memory until the next checkpoint.
    spillers: Vec<Spiller>,
    bytes_until_check: u64,
}

impl GroupMemory {
    pub(crate) const fn new(budget: Arc<HistoryBudget>, spillers: Vec<Spiller>) -> Self {
        Self { budget, spillers, bytes_until_check: 0 }
    }

    /// Call it before an entry of this time is applied.
    pub(crate) async fn before_entry(&mut self, at: ledger::Time) {
        for spiller in &mut self.spillers {
            if spiller.ends_period(at) {
                Box::pin(spiller.spill_now()).await;
            }
        }
    }

    /// Call it after each step of the shard at `place`. It waits only if memory is full.
    pub(crate) async fn stepped(&mut self, place: usize, step: u64, bytes: u64) {
        if let Some(spiller) = self.spillers.get_mut(place) {
            spiller.keep_up(step).await;
        }
        self.bytes_until_check = self.bytes_until_check.saturating_sub(bytes);
        if self.bytes_until_check == 0 {
            let share = self.budget.share(self.spillers.len());
            self.bytes_until_check = share / CHECKS_PER_SHARE;
            Box::pin(self.keep_within(share)).await;
        }
    }

    async fn keep_within(&self, share: u64) {
        let shards: Vec<_> =
            self.spillers.iter().map(|spiller| (spiller, spiller.usage())).collect();
        let staying: u64 = shards.iter().map(|(_, usage)| usage.staying).sum();
        let leaving: u64 = shards.iter().map(|(_, usage)| usage.leaving).sum();
        let Some((largest, _)) = shards.iter().max_by_key(|(_, usage)| usage.staying) else {
            return;
        };
        if staying.saturating_add(leaving) >= share {
            // A checkpoint writes the shards in order, so the first one is done soonest.
            match shards.iter().find(|(_, usage)| usage.leaving > 0) {
                Some((first, _)) => first.until_evicted().await,
                None => largest.catch_up(None).await,
            }
        } else if staying >= share / 2 {
            largest.begin_unless_busy();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn queues_share_the_budget_by_their_shards() {
        let budget = HistoryBudget::new(384 << 20);
        budget.set_shards(64);
        assert_eq!([64, 16, 1].map(|shards| budget.queue_share(shards) >> 20), [64, 16, 4]);
    }
}
