//! The receiver's part of leader balancing: it decides whether to accept an offered leadership.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use ledger::GroupId;
use serde::{Deserialize, Serialize};

use crate::group::Group;
use crate::peers::responder::Responder;
use crate::runtime;

/// After accepting an offer, a node accepts no other for this long, so that the new leadership
/// shows in its load.
const ARRIVAL: Duration = Duration::from_millis(900);

/// The most committed entries that a new leader may still have to apply. Payments wait for them.
const UNAPPLIED_MAX: u64 = 64;

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct LeadOffer {
    pub(crate) group: GroupId,
    /// The sender's load without this group. Only a node with a lower load accepts.
    pub(crate) load_left: usize,
}

impl LeadOffer {
    /// An offer to a node of a better rank, whose load does not matter.
    pub(crate) const fn homeward(group: GroupId) -> Self {
        Self { group, load_left: usize::MAX }
    }

    const fn is_homeward(&self) -> bool {
        self.load_left == usize::MAX
    }
}

/// The time until which this node neither offers nor accepts a leadership.
#[derive(Debug, Default)]
pub(crate) struct SpreadPause(Mutex<Option<runtime::Instant>>);

impl SpreadPause {
    /// Extends the pause to at least `by` from now.
    pub(crate) fn extend(&self, by: Duration) {
        let mut until = self.lock();
        *until = (*until).max(Some(runtime::instant_in(by)));
    }

    /// Like [`Self::extend`], but does nothing if balancing is disabled.
    pub(crate) fn prolong(&self, by: Duration) {
        let spreads = self.lock().is_some();
        if spreads {
            self.extend(by);
        }
    }

    /// Always false if balancing is disabled.
    pub(crate) fn is_over(&self) -> bool {
        self.lock().is_some_and(runtime::is_past)
    }

    fn lock(&self) -> MutexGuard<'_, Option<runtime::Instant>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Responder {
    /// How many other groups this node leads. The meta group carries no payments, and does not count.
    pub(crate) fn load_without(&self, group: GroupId) -> usize {
        let mut led = self.hosts();
        led.retain(|host| {
            host.id() != group
                && !self.roster.is_meta(host.id())
                && !host.state.is_sealed()
                && host.leadership.borrow().leader == Some(self.roster.node)
        });
        led.len()
    }

    /// The offered group that this node is willing to lead, if there is one.
    pub(crate) fn accept_lead(&self, from: u64, offers: &[LeadOffer]) -> Option<GroupId> {
        let (roster, now) = (&self.roster, runtime::Instant::now());
        if !self.spread_pause.is_over()
            || self.slow_disk.declines(now)
            || roster.rank(roster.node) > roster.rank(from)
        {
            return None;
        }
        let offer = offers.iter().find(|offer| {
            self.load_without(offer.group) < offer.load_left
                && self
                    .host(offer.group)
                    .is_some_and(|host| self.is_fit_for(&host) && is_ready_to_lead(&host))
        })?;
        if !offer.is_homeward() {
            self.spread_pause.extend(ARRIVAL);
        }
        self.slow_disk.note_accepted(now);
        Some(offer.group)
    }
}

fn is_ready_to_lead(group: &Group) -> bool {
    let status = group.status();
    let committed = status.cluster_committed.max(status.committed).unwrap_or(0);
    !status.is_sealed
        && !status.is_settling
        && committed.saturating_sub(status.applied) <= UNAPPLIED_MAX
}
