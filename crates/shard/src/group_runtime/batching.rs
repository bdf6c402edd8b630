//! Seals queued records into entries, in step with the thread's other groups.

use std::time::Duration;

use ledger::Operation;

use super::{End, GroupRuntime};
use crate::account::AccountActor;
use crate::leader_state::LeaderState;
use crate::proposer::Entry;
use crate::rounds::bounded_gap;

/// A batch of this many records does not wait for a round, because the entry's own cost is small
/// compared with that of its records.
const LARGE_BATCH: usize = 1_024;

/// An entry for several shards costs two steps on each shard, however few records it has. Such a
/// group therefore needs this many records per entry in flight before it seals another. An idle
/// group never waits, and neither does one whose replicas are so far apart that the wait would be a round trip.
const RECORDS_PER_ENTRY_IN_FLIGHT: usize = 24;

/// An entry with fewer records than this indicates no load, so nothing is gathered after it.
const BUSY_ENTRY: u32 = 8;

/// Gathering ends early with this many records.
const GATHERED_ENOUGH: usize = 128;

impl<A: AccountActor> GroupRuntime<A> {
    /// Call this when an entry has landed. If the entry carried other groups' messages, its answers
    /// bring in new records from several sources. Without gathering, the first of those would get
    /// an entry of its own.
    pub(super) fn gather_after(&mut self, entry: &Entry, took: Duration) {
        let is_worthwhile = entry.count >= BUSY_ENTRY
            && !self.is_gathering
            && self.shards.single().is_none()
            && entry.kinds().contains(&Operation::Deliver);
        if let Some(gap) = bounded_gap(took).filter(|_| is_worthwhile) {
            self.is_gathering = true;
            self.work(async move {
                runtime::sleep(gap).await;
                End::Gathered
            });
        }
    }

    /// Proposes the queued records, or waits for the next round.
    pub(super) fn propose_waiting(&mut self) {
        while let Some(records) = self.leader_state.as_ref().and_then(LeaderState::sealable) {
            if !self.pace.has_room(self.entries_in_flight(), self.now_ms()) {
                return;
            }
            if records < LARGE_BATCH {
                if self.awaits_round || records < self.records_min() {
                    return;
                }
                if !self.outbound.rounds.has_room() {
                    self.awaits_round = true;
                    let round = self.outbound.rounds.next();
                    return self.work(async move {
                        round.await;
                        End::RoundBegan
                    });
                }
            }
            self.seal_batch();
        }
    }

    fn records_min(&self) -> usize {
        if self.is_gathering {
            return GATHERED_ENOUGH;
        }
        let is_cheap = self.shards.single().is_some() || self.pace.is_distant();
        let each = if is_cheap { 0 } else { RECORDS_PER_ENTRY_IN_FLIGHT };
        self.entries_in_flight().saturating_mul(each)
    }

    fn entries_in_flight(&self) -> usize {
        self.leader_state.as_ref().map_or(0, LeaderState::entries_in_flight)
    }

    pub(super) fn round_began(&mut self) {
        self.awaits_round = false;
        self.seal_batch();
    }

    fn seal_batch(&mut self) {
        let (size, now) = (self.pace.size(self.now_ms()), self.log_now());
        if let Some(entry) = self.leader_state.as_mut().and_then(|state| state.seal_at(size, now)) {
            self.propose(entry);
            self.count();
        }
    }
}
