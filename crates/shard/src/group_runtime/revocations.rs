//! Tells the leader state which replies must wait for gateways' [leases].

use consensus::RevocationsAfter;

use super::GroupRuntime;
use crate::account::AccountActor;
use crate::leases;

impl<A: AccountActor> GroupRuntime<A> {
    /// Call it before the results of an entry reach the leader state. It reads the replicas, and so also finds the revocations
    /// that another leader proposed.
    pub(super) fn note_revocations(&mut self) {
        let Some(state) = self.leader_state.as_mut() else { return };
        for shard in self.group.id().shards() {
            let duties = &mut self.shards[shard];
            let list = duties.replica.revocations();
            if list.count() == duties.revocations_noted {
                continue;
            }
            let RevocationsAfter { count, known, forgotten_at } =
                list.after(duties.revocations_noted);
            duties.revocations_noted = count;
            let known = known.iter().map(|(revocation, at)| (Some(revocation), *at));
            for (revocation, at) in known.chain(forgotten_at.map(|at| (None, at))) {
                let left_ms = u64::try_from(leases::time_left(at).as_millis()).unwrap_or(u64::MAX);
                if left_ms > 0 {
                    let now_ms = self.group.clock().reading().uptime_ms;
                    state.withheld.note(revocation, now_ms.saturating_add(left_ms));
                }
            }
        }
    }
}
