//! A candidate's request for a vote, as nodes of every release send it.
//!
//! A voter ignores its leader's lease for a leadership transfer. The request marks one with a flag,
//! whereas openraft names the leader that began it, and overrides only that leader's lease. The
//! voter therefore fills in the leader that it follows.
//!
//! That cannot depose a leader which was elected after the transfer began. The candidate asks for
//! the term after the transferring leader's, a later leader has at least that term, and a term has
//! one leader.

use serde::{Deserialize, Serialize};

use crate::raft::{LogId, Raft, Vote, VoteRequest};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SentVoteRequest {
    pub(crate) vote: Vote,
    last_log_id: Option<LogId>,
    is_transfer: bool,
}

impl From<&VoteRequest> for SentVoteRequest {
    fn from(request: &VoteRequest) -> Self {
        let VoteRequest { vote, last_log_id, leadership_transfer_from } = *request;
        Self { vote, last_log_id, is_transfer: leadership_transfer_from.is_some() }
    }
}

impl SentVoteRequest {
    /// The request as `voter` must see it.
    pub(crate) async fn for_voter(self, voter: &Raft) -> VoteRequest {
        let mut request = VoteRequest::new(self.vote, self.last_log_id);
        if self.is_transfer {
            // The metrics would show a vote only once it is on disk.
            let followed = voter.with_raft_state(|state| *state.vote_ref()).await;
            request.leadership_transfer_from = followed.ok();
        }
        request
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use ledger::{GroupId, Shards};

    use super::*;
    use crate::offload::Offload;
    use crate::peers::roster::Roster;
    use crate::raft::AppendEntriesRequest;
    use crate::raft::log_store::tests::empty_stores;
    use crate::transport::{GroupPeers, Peers};

    #[tokio::test]
    async fn only_a_transfer_to_a_later_term_overrides_the_lease() {
        let (_guard, log, machine) = empty_stores().await;
        let configured = (Shards::new(1).unwrap(), Default::default());
        let roster = Arc::new(Roster::new(2, [2; 16], configured, Default::default()));
        let peers = Arc::new(Peers::new(roster, Arc::default(), Offload::Inline));
        let network =
            GroupPeers { group: GroupId::single(0), peers, flushed: log.flushed(), lanes: None };
        let config = openraft::Config { election_timeout_max: 3_600_000, ..Default::default() };
        let voter = Raft::new(2, Arc::new(config), network, log, machine).await.unwrap();
        let follow = async |term| {
            let vote = Vote::new_committed(term, 1);
            let heartbeat = AppendEntriesRequest {
                vote,
                prev_log_id: None,
                entries: Vec::new(),
                leader_commit: None,
            };
            voter.append_entries(heartbeat).await.unwrap().unwrap();
        };
        let grants = async |term, is_transfer| {
            let sent = SentVoteRequest { vote: Vote::new(term, 3), last_log_id: None, is_transfer };
            voter.vote(sent.for_voter(&voter).await).await.unwrap().vote_granted
        };

        follow(4).await;
        assert!(!grants(5, false).await, "the lease holds");
        assert!(grants(5, true).await);
        follow(7).await;
        assert!(!grants(7, true).await, "a late transfer from the leader of term 6");
        assert!(!grants(6, true).await, "an even later one");
        assert!(grants(9, true).await, "the voter has missed the leader of term 8");
    }
}
