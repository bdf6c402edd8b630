//! Elects a new leader as soon as the old one's process is known to be gone.
//!
//! Silence proves nothing, so a silent leader keeps its whole election timeout. A *refused*
//! connection is different: the machine is up, and nothing listens on the port. Each follower that
//! sees this drops the leader's lease, and the followers take turns at starting a pre-vote.
//!
//! The signal can be wrong, for example behind a firewall that rejects connections. That costs at
//! most an election: a pre-vote succeeds only if a majority has dropped the lease, and neither
//! writes nor reads rely on leases.

use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use openraft::async_runtime::WatchReceiver;
use tokio::sync::watch;

use crate::group::Group;
use crate::peers::responder::Responder;
use crate::raft::{TransferRequest, Vote};
use crate::runtime;
use crate::transport::Link;

/// One follower's turn: enough for a pre-vote and a synced vote within a region.
const TURN: Duration = Duration::from_millis(40);

/// About a second of turns. After that, the ordinary time-outs take over.
const TURNS_MAX: usize = 25;

/// An election without a winner after this many turns is treated as a split vote.
const SPLIT_VOTE_TURNS: usize = 4;

/// Replaces a peer as the leader of its groups whenever it begins to refuse connections.
pub(crate) async fn watch_peer(
    responder: Arc<Responder>,
    link: Arc<Link>,
    mut stop: watch::Receiver<bool>,
) {
    let mut is_refused = link.watch_refused();
    let watching = async {
        while is_refused.changed().await.is_ok() {
            if *is_refused.borrow_and_update() {
                let hosts = responder.hosts();
                join_all(hosts.iter().map(|host| replace(&responder, host, link.peer))).await;
            }
        }
    };
    tokio::select! {
        biased;
        _ = stop.changed() => {}
        () = watching => {}
    }
}

/// Campaigns in one group, if `gone` leads it.
async fn replace(responder: &Responder, host: &Group, gone: u64) {
    let old = vote(host);
    if !old.committed || old.leader_id.voted_for != gone {
        return;
    }
    tracing::info!(shard = host.id().first(), leader = gone, "the leader refuses connections");
    // A transfer to any other node is openraft's only way to end a lease early.
    let _stopped = host.raft.handle_transfer_leader(TransferRequest::new(old, gone, None)).await;

    campaign(responder, host, old, Some(gone), host.id().first().into()).await;
}

/// Elects the first leader of a group that has just started, without waiting for a time-out. `rotation` picks the first candidate
/// among those of the best rank.
pub(crate) async fn elect_first(responder: &Responder, host: &Group, rotation: usize) {
    let vote = vote(host);
    if vote.leader_id.term == 0 {
        campaign(responder, host, vote, None, rotation).await;
    }
}

/// Starts an election although the group has a leader. If this node loses, the voters hold another.
pub(crate) async fn claim_lead(host: &Group) {
    let request = TransferRequest::new(vote(host), host.node(), None);
    let _stopped = host.raft.handle_transfer_leader(request).await;
}

/// Campaigns in turns with the other voters, until a new leader has replaced the vote `old`.
async fn campaign(
    responder: &Responder,
    host: &Group,
    old: Vote,
    gone: Option<u64>,
    rotation: usize,
) {
    let mut voters: Vec<u64> =
        host.raft.server_metrics().borrow_watched().membership_config.voter_ids().collect();
    voters.retain(|voter| Some(*voter) != gone);
    // Groups start with different followers, so that no node inherits them all.
    let voters = responder.roster.by_rank(voters, rotation);
    let turns = voters.iter().cycle().take(TURNS_MAX);
    // A node whose zone has just come back lets the others go first.
    let is_steady = |node: &&u64| responder.is_steady(**node);
    let others = voters.iter().filter(|node| **node != responder.roster.node);
    let waits =
        responder.roster.has_leader_zones() && others.filter(is_steady).count() < voters.len() / 2;
    let (mut seen, mut next_attempt) = (old, if waits { voters.len() } else { 0 });
    for (turn, candidate) in turns.enumerate() {
        let now = vote(host);
        if now.committed && now != old {
            return;
        }
        if now != seen {
            (seen, next_attempt) = (now, turn.saturating_add(SPLIT_VOTE_TURNS));
        }
        if *candidate == responder.roster.node && turn >= next_attempt && responder.may_campaign() {
            let with_pre_vote = true;
            let _stopped = host.raft.trigger().elect(with_pre_vote).await;
        }
        runtime::sleep(TURN).await;
    }
}

fn vote(host: &Group) -> Vote {
    host.raft.server_metrics().borrow_watched().vote
}
