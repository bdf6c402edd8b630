//! Repeats an election that has no winner, in a cluster with leader zones.
//!
//! Distance widens the time in which two candidates can split the vote, and Raft would then wait a whole time-out again. Instead the
//! voters that are in touch stand one after another, a heartbeat apart and the best rank first. Each asks for pre-votes, so it
//! disturbs no leader that it has not heard of yet.

use std::collections::BTreeMap;

use ledger::GroupId;
use openraft::async_runtime::WatchReceiver;

use crate::group::Group;
use crate::peers::responder::Responder;
use crate::raft::Vote;

/// The heartbeats that an election gets before the first voter stands: several round trips between zones.
const FIRST_AFTER: usize = 2;

/// The groups without a leader: their vote, and for how many heartbeats it has stood.
#[derive(Debug, Default)]
pub(super) struct Reelections(BTreeMap<GroupId, (Vote, usize)>);

impl Reelections {
    /// Call it at each heartbeat, with the groups in which this node may stand.
    pub(super) async fn tick(&mut self, responder: &Responder, groups: &[&Group]) {
        let before = std::mem::take(&mut self.0);
        for group in groups {
            let (vote, mut voters): (Vote, Vec<u64>) = {
                let metrics = group.raft.server_metrics();
                let metrics = metrics.borrow_watched();
                (metrics.vote, metrics.membership_config.voter_ids().collect())
            };
            if vote.committed || vote.leader_id.term == 0 {
                continue;
            }
            voters.retain(|node| *node == group.node() || responder.is_answering(*node));
            let order = responder.roster.by_rank(voters, 0);
            let Some(place) = order.iter().position(|node| *node == group.node()) else { continue };
            let same = before.get(&group.id()).filter(|(known, _)| *known == vote);
            let heartbeats = same.map_or(0, |(_, heartbeats)| heartbeats.saturating_add(1));
            if heartbeats < FIRST_AFTER.saturating_add(place) {
                self.0.insert(group.id(), (vote, heartbeats));
            } else {
                let with_pre_vote = true;
                let _stopped = group.raft.trigger().elect(with_pre_vote).await;
            }
        }
    }
}
