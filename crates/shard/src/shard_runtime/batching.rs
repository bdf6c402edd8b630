//! Seals what waits into entries, in step with the node's other shards.

use super::{End, ShardRuntime};
use crate::account::AccountActor;
use crate::leader_state::LeaderState;

/// A batch of this many records does not wait for a round: the entry's own cost is small beside theirs.
const LARGE_BATCH: usize = 1_024;

impl<A: AccountActor> ShardRuntime<A> {
    /// Proposes what waits, or waits for the node's next round.
    pub(super) fn propose_waiting(&mut self) {
        while let Some(records) = self.leader_state.as_ref().and_then(LeaderState::sealable) {
            if records < LARGE_BATCH {
                if self.awaits_round {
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

    pub(super) fn round_began(&mut self) {
        self.awaits_round = false;
        self.seal_batch();
    }

    fn seal_batch(&mut self) {
        let now = self.log_now();
        if let Some(entry) = self.leader_state.as_mut().and_then(|state| state.seal(now)) {
            self.propose(entry);
            self.count();
        }
    }
}
