//! Moves leadership to other nodes before this one stops.

use std::time::Duration;

use consensus::{Group, Node, ReplicaStatus, Vitals};
use shard::{Drain, Shards};

/// The total time that a stopping node waits for its leadership transfers.
const HAND_OVER_MAX: Duration = Duration::from_secs(5);

/// The wait for one successor. A healthy one needs a round trip and a sync.
const SUCCESSOR_WAIT_MAX: Duration = Duration::from_secs(1);

/// Drains the node and transfers its leaderships, so that no client has to wait for an election
/// timeout.
pub(super) async fn step_down(node: &Node, handles: &Shards) {
    let handles = handles.borrow().clone();
    for handle in handles.values() {
        handle.actor.do_send(Drain);
    }
    let handing_over = async {
        for group in node.groups() {
            transfer_lead(&group, &node.vitals()).await;
        }
    };
    if tokio::time::timeout(HAND_OVER_MAX, handing_over).await.is_err() {
        tracing::warn!(node = node.id(), "the leadership transfers timed out");
    }
}

/// Offers leadership to each peer in turn, the most up-to-date first, until one takes it.
async fn transfer_lead(group: &Group, vitals: &Vitals) {
    let mut leadership = group.leadership();
    if !leadership.borrow().leads {
        return;
    }
    let ReplicaStatus { voters, mut matched, .. } = group.status();
    matched.retain(|(node, matched)| matched.is_some() && voters.contains(node));
    matched.sort_by_key(|(node, matched)| (std::cmp::Reverse(*matched), vitals.leader_rank(*node)));
    let own = leadership.borrow().leader;
    for (heir, _) in matched.into_iter().filter(|(node, _)| Some(*node) != own) {
        group.transfer_leadership(heir).await;
        let over = leadership.wait_for(|leadership| !leadership.leads);
        if tokio::time::timeout(SUCCESSOR_WAIT_MAX, over).await.is_ok() {
            return;
        }
    }
    tracing::warn!(group = %group.id(), "no peer took over leadership");
}
