//! Moves leaders to the zones that should lead, without a coordinator.
//!
//! A node's [rank](crate::config::NodeConfig::leader_zones) is the place of its zone among the leader zones. A leader
//! offers its group to the voters of a better rank, the best first. Leaving a zone needs no rule: that is an election.
//!
//! Two things prevent flapping:
//!
//! - A voter gets an offer only once it has been steady for the configured delay: it has answered every heartbeat, and was
//!   fit to lead each time. A move that fails starts that time again.
//! - It [accepts](crate::peers::lead_offer) only if its own topology agrees, so an edit that has reached half of the nodes
//!   moves no leader back and forth. It also declines while its disk is slow, which only it can see.
//!
//! Unlike [balancing](super::spread), this does not wait for a calm group, and moves all of a node's groups in one pass.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use ledger::GroupId;

use super::spread::LOOK_EVERY;
use super::{Change, ChangeError, Site};
use crate::group::Group;
use crate::peers::lead_offer::LeadOffer;
use crate::runtime;

/// Runs until the node goes down.
pub(super) async fn run(site: Arc<Site>, delay: Duration) {
    let mut going_down = site.going_down.subscribe();
    let mut terms: BTreeSet<(GroupId, u64)> = BTreeSet::new();
    while !*going_down.borrow() {
        let before = std::mem::take(&mut terms);
        for (turn, host) in site.groups().iter().enumerate() {
            let Some(now) = site.conditions(host) else { continue };
            terms.insert((host.id(), now.term));
            // A term must last one look, because an operator's pin arrives just after the leadership.
            if before.contains(&(host.id(), now.term)) {
                site.move_home(host, site.better_voters(now.candidates, delay, turn)).await;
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
    /// The steady voters that outrank this node, the best first. Those of one zone take turns.
    fn better_voters(&self, mut voters: Vec<u64>, delay: Duration, turn: usize) -> Vec<u64> {
        let roster = &self.peers.roster;
        voters.retain(|node| {
            roster.rank(*node) < roster.rank(roster.node)
                && self.peers.link(*node).steady.exceeds(delay)
        });
        roster.by_rank(voters, turn)
    }

    async fn move_home(&self, host: &Group, voters: Vec<u64>) {
        let group = host.id();
        for node in voters {
            if self.offer(node, &[LeadOffer::homeward(group)]).await.is_none() {
                continue;
            }
            let Ok(_turn) = Arc::clone(&host.change).try_lock_owned() else { return };
            // An operator may have intervened while the offer was in flight.
            if self.conditions(host).is_none() {
                return;
            }
            let result = self.change(host, group.first(), Change::LeadUnpinned { node }).await;
            tracing::info!(%group, to = node, ?result, "moving a leader to a leader zone");
            if result == Err(ChangeError::Unknown) {
                self.peers.link(node).steady.end();
            }
            return;
        }
    }
}
