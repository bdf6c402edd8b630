//! The status of a group's replica.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::atomic::Ordering;
use std::time::Duration;

use ledger::GroupId;
use ledger::days::Date;
use openraft::ServerState;
use openraft::async_runtime::WatchReceiver;

use crate::group::Group;
use crate::group::digest::DAY;
use crate::peers::messages::DigestAt;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ReplicaStatus {
    pub group: GroupId,
    /// The group has ended, and its successor does not run here yet.
    pub is_sealed: bool,
    /// The group comes from a split or a merge, and has not retired its predecessors here yet.
    pub is_settling: bool,
    pub term: u64,
    pub leader: Option<u64>,
    pub is_leader: bool,
    /// This node is the leader because an operator chose it.
    pub is_pinned: bool,
    /// The voters. During joint consensus, those of both configurations.
    pub voters: Vec<u64>,
    /// The group is in joint consensus.
    pub is_changing: bool,
    /// The log index of this membership.
    pub membership: Option<u64>,
    /// The addresses of all voters and learners.
    pub members: BTreeMap<u64, String>,
    pub last_log: Option<u64>,
    /// The last entry that this node knows to be committed.
    pub committed: Option<u64>,
    /// The leader's commit index. This node may not have that entry yet.
    pub cluster_committed: Option<u64>,
    pub applied: u64,
    /// The last entry that its newest checkpoint covers.
    pub checkpoint: Option<u64>,
    pub purged: Option<u64>,
    /// The newest digest that replicas compare, and the entry after which it was taken.
    pub digest: Option<(u64, u128)>,
    /// Bytes of the node's log that the group's oldest entry keeps from being removed.
    pub log_bytes: u64,
    /// On the leader: the last entry that each replica is known to have.
    pub matched: Vec<(u64, Option<u64>)>,
}

impl Group {
    /// Whether this node, `own`, has recent heartbeats from the group's leader and from a majority
    /// of its voters. Raft itself remembers a dead leader until another is elected.
    #[must_use]
    pub fn is_in_touch(&self, own: u64, status: &ReplicaStatus) -> bool {
        let hears = |node: &u64| *node == own || self.clock.has_heard(*node);
        status.leader.as_ref().is_some_and(hears) && self.hears_majority(status)
    }

    /// Whether this node has recent heartbeats from a majority of the voters, counting itself.
    #[must_use]
    pub fn hears_majority(&self, status: &ReplicaStatus) -> bool {
        let hears = |node: &&u64| **node == self.node() || self.clock.has_heard(**node);
        status.voters.iter().filter(hears).count() > status.voters.len() / 2
    }

    /// Publishes this replica's hash of a day of all its shards. The node stops if a majority has another.
    /// Needs [`ledger::Feature::ComparedDays`], because earlier releases would take it for a digest.
    pub fn note_day(&self, date: Date, hash: u128) {
        self.state.digests().days.note_own(DigestAt { index: DAY | date.0, digest: hash });
    }

    /// Whether the group's replicas have diverged without a majority, so that proposals are
    /// refused.
    #[must_use]
    pub fn is_disputed(&self) -> bool {
        self.state.is_disputed()
    }

    /// Calls `read` while no entry is half applied, so that the ledgers match the applied index.
    /// Waits at most a second for that, and then calls `read` anyway.
    pub async fn between_entries<T>(&self, read: impl FnOnce() -> T) -> T {
        let _paused =
            crate::runtime::timeout(Duration::from_secs(1), self.state.applying.lock()).await;
        read()
    }

    #[must_use]
    pub fn status(&self) -> ReplicaStatus {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let matched = metrics.replication.iter().flatten();
        let members = metrics.membership_config.nodes();
        ReplicaStatus {
            group: self.id(),
            is_sealed: self.state.is_sealed(),
            is_settling: self.state.is_settling(),
            term: metrics.vote.leader_id.term,
            leader: metrics.current_leader,
            is_leader: metrics.state == ServerState::Leader,
            is_pinned: metrics.state == ServerState::Leader
                && self.pinned_term.load(Ordering::Acquire) == metrics.vote.leader_id.term,
            voters: metrics.membership_config.voter_ids().collect(),
            membership: metrics.membership_config.log_id().as_ref().map(|at| at.index),
            is_changing: metrics.membership_config.get_joint_config().len() > 1,
            members: members.map(|(node, member)| (*node, member.address.clone())).collect(),
            last_log: metrics.last_log_index,
            committed: metrics.local_committed.map(|committed| committed.index),
            cluster_committed: metrics.cluster_committed.map(|committed| committed.index),
            applied: self.state.applied_index(),
            checkpoint: self.state.mark().filter(|mark| mark.is_written).map(|mark| mark.index),
            purged: metrics.purged.map(|purged| purged.index),
            digest: self.state.digests().ledgers.last().map(|at| (at.index, at.digest)),
            log_bytes: self.keeper.log.bytes_held(),
            matched: matched
                .map(|(node, matched)| (*node, matched.map(|matched| matched.index)))
                .collect(),
        }
    }
}
