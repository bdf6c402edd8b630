//! Brings a seal to the replicas that its leader cannot reach.
//!
//! A merge needs a majority of nodes that each have *all* of its seals. Raft promises only a
//! majority for each seal, and with a cut link those majorities can differ for as long as the cut
//! lasts, while every leader stays in office.
//!
//! So a replica that has a seal, and reaches a voter that lacks it, takes the lead of the sealed
//! group and replicates it. That delays no payment, because a sealed group serves none. A seal is
//! never forgotten, so each such election brings the merge closer.

use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use ledger::GroupId;

use super::Site;
use crate::failpoint::Plant;
use crate::group::Group;
use crate::peers::failover;
use crate::runtime;

/// How long the leader has to deliver a seal by itself.
const FIRST_WAIT: Duration = Duration::from_millis(1_200);

/// Each voter waits this much longer than the one before it, so that their elections do not collide.
const TURN: Duration = Duration::from_millis(250);

/// The wait doubles after each election up to this, in case elections are merely slow.
const WAIT_MAX: Duration = Duration::from_secs(10);

impl Site {
    /// Watches a sealed group until it is retired here, or the node goes down.
    pub(super) fn deliver_seal(self: &Arc<Self>, group: &Group) {
        if Plant::LeaveSealToLeader.is_on() {
            return;
        }
        let voters = group.status().voters;
        let earlier = voters.iter().filter(|voter| **voter < self.config.node_id);
        let (id, turn) = (group.id(), earlier.map(|_| TURN).sum());
        let (site, mut going_down) = (Arc::clone(self), self.going_down.subscribe());
        runtime::spawn(async move {
            tokio::select! {
                biased;
                _ = going_down.wait_for(|is_down| *is_down) => {}
                () = site.claim_while_lacking(id, turn) => {}
            }
        });
    }

    async fn claim_while_lacking(&self, id: GroupId, turn: Duration) {
        let mut wait = FIRST_WAIT;
        loop {
            runtime::sleep(wait.saturating_add(turn)).await;
            let Some(group) = self.responder.host(id) else { return };
            if let Some(lacking) = self.voter_without_seal(&group).await
                && !group.status().is_leader
                && !group.is_cut_off()
            {
                tracing::warn!(group = %id, lacking, "a replica has not received the group's seal: taking the lead to send it");
                failover::claim_lead(&group).await;
                wait = wait.saturating_mul(2).min(WAIT_MAX);
            }
        }
    }

    /// A voter that answers this node, and has not applied the group's seal.
    async fn voter_without_seal(&self, group: &Group) -> Option<u64> {
        let seal = group.state.sealed.borrow().as_ref()?.index;
        let mut voters = group.status().voters;
        voters.retain(|voter| *voter != self.config.node_id);
        let asking: Vec<_> = voters.iter().map(|voter| self.applied_by(group, *voter)).collect();
        let mut answers = voters.iter().zip(join_all(asking).await);
        let (voter, _) =
            answers.find(|(_, applied)| applied.as_ref().is_ok_and(|at| *at < seal))?;
        Some(*voter)
    }
}
