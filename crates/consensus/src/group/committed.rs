//! Refuses a leader whose log contradicts what this replica knows to be committed.
//!
//! Raft rules that out, so openraft assumes that committed entries match. It does happen when a
//! majority of disks is rolled back while the whole cluster is down ([`crate::peers::witness`]
//! covers the other cases). The replica then holds the only copy of acknowledged payments, and
//! stops before it is overwritten.

use std::cmp::Ordering;

use crate::group::Group;
use crate::raft::codec::term;
use crate::raft::{AppendEntriesRequest, LogId, Vote};
use crate::stop::StopReason;
use crate::transport::PeerRefusal;

impl Group {
    pub(crate) fn check_append(&self, request: &AppendEntriesRequest) -> Result<(), PeerRefusal> {
        self.leaderless.end();
        let entries = request.entries.iter().map(|entry| entry.log_id);
        self.check_leader_log(&request.vote, request.prev_log_id.into_iter().chain(entries))
    }

    /// Stops the node if one of a leader's log ids cannot share a log with the committed entries.
    pub(crate) fn check_leader_log(
        &self,
        leader: &Vote,
        ids: impl IntoIterator<Item = LogId>,
    ) -> Result<(), PeerRefusal> {
        let (Ok(Some(committed)), Ok(Some(own))) = (self.log.committed(), self.log.vote()) else {
            return Ok(());
        };
        let term = leader.leader_id.term;
        let is_possible = match term.cmp(&own.leader_id.term) {
            // A deposed leader may have other entries. Raft refuses its request.
            Ordering::Less => true,
            // A second leader of one term reuses the first one's log ids for other entries.
            Ordering::Equal
                if own.committed && own.leader_id.voted_for != leader.leader_id.voted_for =>
            {
                false
            }
            Ordering::Equal | Ordering::Greater => {
                ids.into_iter().all(|id| can_share_a_log(id, committed))
            }
        };
        if is_possible {
            return Ok(());
        }
        let (shard, committed) = (self.id().first(), committed.index);
        self.state.first().stop.stop(StopReason::CommittedLost { shard, committed, term });
        Err(PeerRefusal::NotRunning)
    }
}

/// Terms never decrease along a log.
fn can_share_a_log(one: LogId, other: LogId) -> bool {
    let by_term = term(one).cmp(&term(other));
    by_term == Ordering::Equal || by_term == one.index.cmp(&other.index)
}
