//! Rebalances leaders after a failure, without a coordinator.
//!
//! A node offers the groups that it leads to their other voters of its own [rank](super::homeward). A voter
//! [accepts](crate::peers::lead_offer) one if it would then lead no more groups than the sender.
//! Each move makes the cluster strictly more even, so the process terminates.
//!
//! A move pauses the group for an election, so it requires that for the configured delay:
//!
//! - The group has had the same term, members and healthy voters.
//! - Neither node has started, been drained, or received a change from an operator.
//!
//! A group is not moved while it is pinned, sealed or settling, or has a learner.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use ledger::GroupId;

use super::{Change, Site};
use crate::group::Group;
use crate::peers::heartbeat::NO_GROUP;
use crate::peers::lead_offer::LeadOffer;
use crate::raft::codec;
use crate::runtime;
use crate::transport::{Kind, Lane, Message};

/// A node transfers at most one leadership in this time.
pub(super) const LOOK_EVERY: Duration = Duration::from_secs(1);

/// A peer that takes longer to answer is too busy to lead another group.
const ANSWER_TIMEOUT: Duration = Duration::from_millis(500);

/// What must stay the same for a group to count as calm.
#[derive(PartialEq, Eq)]
pub(super) struct Conditions {
    pub(super) term: u64,
    membership: Option<u64>,
    /// The other voters that are reachable and may lead.
    pub(super) candidates: Vec<u64>,
}

/// Runs until the node goes down.
pub(super) async fn run(site: Arc<Site>, delay: Duration) {
    let mut going_down = site.going_down.subscribe();
    let mut calm_at: BTreeMap<GroupId, (Conditions, runtime::Instant)> = BTreeMap::new();
    let roster = &site.peers.roster;
    site.pause_spreading();
    while !*going_down.borrow() {
        if !site.responder.may_campaign() {
            site.pause_spreading();
        }
        let mut before = std::mem::take(&mut calm_at);
        let mut offers: BTreeMap<u64, Vec<LeadOffer>> = BTreeMap::new();
        for host in site.groups() {
            let Some(now) = site.conditions(&host) else { continue };
            let group = host.id();
            let unchanged = before.remove(&group).filter(|(then, _)| *then == now);
            let at = unchanged.map_or_else(|| runtime::instant_in(delay), |(_, at)| at);
            let load_left = site.responder.load_without(group);
            if runtime::is_past(at) && load_left > 0 {
                let is_equal = |node: &&u64| roster.rank(**node) == roster.rank(roster.node);
                for node in now.candidates.iter().filter(is_equal) {
                    offers.entry(*node).or_default().push(LeadOffer { group, load_left });
                }
            }
            calm_at.insert(group, (now, at));
        }
        for (node, offers) in offers {
            if site.responder.spread_pause.is_over()
                && let Some(group) = site.offer(node, &offers).await
            {
                // Reset the delay even if the move fails.
                calm_at.remove(&group);
                site.give_lead(group, node).await;
                break;
            }
        }
        tokio::select! {
            biased;
            _ = going_down.changed() => {}
            () = runtime::sleep(LOOK_EVERY) => {}
        }
    }
}

impl Site {
    /// Suspends automatic leader moves to and from this node, for the configured delay.
    pub(super) fn pause_spreading(&self) {
        if let Some(delay) = self.config.spread_leaders_after {
            self.responder.spread_pause.extend(delay);
        }
    }

    /// `None` unless this node leads the group and may give it away.
    pub(super) fn conditions(&self, group: &Group) -> Option<Conditions> {
        if !group.leadership.borrow().leads {
            return None;
        }
        let status = group.status();
        let has_learner = status.members.len() > status.voters.len();
        if status.is_pinned || status.is_settling || status.is_changing || has_learner {
            return None;
        }
        let mut candidates = status.voters;
        candidates.retain(|node| {
            *node != self.config.node_id
                && self.is_alive(*node)
                && self.peers.link(*node).may_lead()
        });
        Some(Conditions { term: status.term, membership: status.membership, candidates })
    }

    /// Offers groups to a node, and returns the one that it accepts.
    pub(super) async fn offer(&self, node: u64, offers: &[LeadOffer]) -> Option<GroupId> {
        let question = Message::question(NO_GROUP, Kind::OfferLead, codec::encode(&offers));
        let answer = self.peers.link(node).call(Lane::Control, question, ANSWER_TIMEOUT).await;
        codec::decode::<Option<GroupId>>(&answer.ok()?).ok()?
    }

    async fn give_lead(&self, group: GroupId, node: u64) {
        let Some(host) = self.responder.host(group) else { return };
        let Ok(_turn) = Arc::clone(&host.change).try_lock_owned() else { return };
        // An operator may have intervened while the offer was in flight.
        if self.responder.spread_pause.is_over() {
            let result = self.change(&host, group.first(), Change::LeadUnpinned { node }).await;
            tracing::info!(%group, to = node, ?result, "moving a leader to a less busy node");
        }
    }
}
