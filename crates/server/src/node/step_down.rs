//! Moves leadership to other nodes before this one stops.

use std::time::Duration;

use consensus::{Group, Node, ReplicaStatus};
use shard::{Drain, Shards};

/// How long a node that is asked to stop waits for others to take over what it leads.
const HAND_OVER_MAX: Duration = Duration::from_secs(5);

/// How long it waits for one of them: one that lives needs a round trip and a sync.
const HEIR_MAX: Duration = Duration::from_secs(1);

/// Takes nothing new, and lets another node lead, so that nobody has to wait for an election.
pub(super) async fn step_down(node: &Node, handles: &Shards) {
    let handles = handles.borrow().clone();
    for handle in handles.values() {
        handle.actor.do_send(Drain);
    }
    let handing_over = async {
        for group in node.groups() {
            transfer_lead(&group).await;
        }
    };
    if tokio::time::timeout(HAND_OVER_MAX, handing_over).await.is_err() {
        tracing::warn!(node = node.id(), "nobody took over the lead in time");
    }
}

/// Asks the others to lead a group, the one that has most of it first, until one does.
async fn transfer_lead(group: &Group) {
    let mut leadership = group.leadership();
    if !leadership.borrow().leads {
        return;
    }
    let ReplicaStatus { voters, mut matched, .. } = group.status();
    matched.retain(|(node, matched)| matched.is_some() && voters.contains(node));
    matched.sort_by_key(|(_, matched)| std::cmp::Reverse(*matched));
    let own = leadership.borrow().leader;
    for (heir, _) in matched.into_iter().filter(|(node, _)| Some(*node) != own) {
        group.transfer_leadership(heir).await;
        let over = leadership.wait_for(|leadership| !leadership.leads);
        if tokio::time::timeout(HEIR_MAX, over).await.is_ok() {
            return;
        }
    }
    tracing::warn!(group = %group.id(), "nobody took over the lead");
}
