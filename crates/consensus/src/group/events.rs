//! Logs a group's elections and membership changes, once each, on every replica.

use ledger::GroupId;
use openraft::ServerState;
use openraft::metrics::RaftServerMetrics;

use crate::raft::Types;

/// What the log last said about a group.
#[derive(Default)]
pub(super) struct Logged {
    /// The leader and its term.
    leader: Option<(u64, u64)>,
    is_candidate: bool,
    /// The log index of the committed membership.
    membership: Option<u64>,
}

impl Logged {
    pub(super) fn update(&mut self, group: GroupId, server: &RaftServerMetrics<Types>) {
        let term = server.vote.leader_id.term;
        let is_candidate = server.state == ServerState::Candidate;
        let leader = server.current_leader.map(|leader| (leader, term));
        match (self.leader, leader) {
            (before, Some((node, _))) if before != leader => {
                tracing::info!(%group, term, leader = node, "the group has a leader");
            }
            (Some((former, _)), None) => {
                tracing::info!(%group, term, former, "the group has lost its leader");
            }
            _ => {}
        }
        if is_candidate && !self.is_candidate {
            tracing::info!(%group, term, "this node starts an election");
        }

        let members = &server.committed_membership_config;
        let membership = members.log_id().as_ref().map(|at| at.index);
        if membership != self.membership {
            // Two sets of voters are a change in progress.
            let voters = members.get_joint_config();
            let learners: Vec<u64> = members.membership().non_write_voter_ids().collect();
            tracing::info!(%group, index = membership, ?voters, ?learners, "the group's members");
        }
        *self = Self { leader, is_candidate, membership };
    }
}
