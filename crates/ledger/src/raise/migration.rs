//! Lists the holds and orders that were open when the shard reached feature level 2.
//!
//! A sweep visits them by deadline, a bounded number in each entry. Unlike the order of their
//! tables, that order is the same on every replica. An object that changes before the sweep reaches
//! it is listed at that moment.
//!
//! Indexing begins in the millisecond after the level was raised. A record's time alone thus
//! determines whether apply has listed it, or the backfill of history must.

use std::collections::BTreeSet;
use std::sync::Arc;

use bincode::{Decode, Encode};

use crate::feature::Feature;
use crate::hash;
use crate::ledger::Ledger;
use crate::model::id::{HoldId, OrderId, Time};
use crate::orders::order::Order;

/// The objects that each entry visits. It visits two more per request, so that the sweep outruns
/// new objects.
const VISITS_PER_ENTRY: usize = 256;

/// The last object that the sweep has visited.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub(crate) enum Sweep {
    Holds(Time, HoldId),
    Orders(Time, OrderId),
    Done,
}

/// Replicated state. It is empty on a shard that is at level 1 or never was.
#[derive(Clone, Debug, Default)]
pub(crate) struct Migration {
    /// When the level was raised, and how far the sweep is.
    pub(crate) progress: Option<(Time, Sweep)>,
    /// Open orders that took a step into or within a final state during the sweep. They are listed
    /// but have no live entry, and their deadline may have moved ahead of the sweep.
    pub(crate) exempt: Arc<BTreeSet<OrderId>>,
}

impl Migration {
    pub(crate) fn digest(&self) -> u128 {
        let progress = self.progress.as_ref().map_or(0, hash::part);
        self.exempt.iter().map(hash::part).fold(progress, u128::wrapping_add)
    }
}

impl Ledger {
    /// The log time at which the shard went from feature level 1 to 2, if it did.
    #[must_use]
    pub fn lists_since(&self) -> Option<Time> {
        self.migration.progress.map(|(since, _)| since)
    }

    /// Whether open holds and orders of level 1 are still being listed. Orders must stay in memory meanwhile.
    #[must_use]
    pub fn is_migrating(&self) -> bool {
        self.migration.progress.is_some_and(|(_, sweep)| sweep != Sweep::Done)
    }

    #[must_use]
    pub fn are_lists_ready(&self) -> bool {
        self.is_indexing() && !self.is_migrating() && !self.is_backfilling()
    }

    pub(crate) fn is_indexing(&self) -> bool {
        self.has(Feature::Lists) && self.lists_since().is_none_or(|since| since < self.now)
    }

    pub(crate) const fn begin_migration(&mut self) {
        self.migration.progress = Some((self.now, Sweep::Holds(Time(0), HoldId::from_u128(0))));
    }

    /// The sweep stays due until it is done, so that the leader of an idle shard proposes entries for it.
    pub(crate) fn next_migration(&self) -> Option<Time> {
        self.lists_since().filter(|_| self.is_migrating()).map(|since| since.plus_ms(1))
    }

    /// Does one entry's share of the sweep.
    pub(crate) fn migrate(&mut self, requests: usize) {
        for _ in 0..requests.saturating_mul(2).saturating_add(VISITS_PER_ENTRY) {
            let begun = self.migration.progress.filter(|(since, _)| *since < self.now);
            let Some((since, sweep)) = begun else { return };
            let next = match sweep {
                Sweep::Holds(deadline, id) => self.visit_hold_after((deadline, id)),
                Sweep::Orders(deadline, id) => self.visit_order_after((deadline, id)),
                Sweep::Done => return,
            };
            self.migration.progress = Some((since, next));
        }
    }

    fn visit_hold_after(&mut self, last: (Time, HoldId)) -> Sweep {
        let Some(hold) = self.holds.next_after(last).copied() else {
            return Sweep::Orders(Time(0), OrderId::from_u128(0));
        };
        self.list_hold(&hold);
        Sweep::Holds(hold.expires_at, hold.id)
    }

    /// Every open charge and envelope of level 1 has a deadline.
    fn visit_order_after(&mut self, last: (Time, OrderId)) -> Sweep {
        let Some((deadline, id)) = self.orders.next_after(last) else {
            self.migration.exempt = Arc::default();
            return Sweep::Done;
        };
        if let Some(order) = self.orders.get(&id).filter(|order| self.awaits_migration(order))
            && let Some(listing) = self.order_listing(order)
            && self.live_index.get(listing.kind, id.to_u128()).is_none()
        {
            self.list_new(order.tenant, id.to_u128(), self.level_1_time(order), listing);
        }
        Sweep::Orders(deadline, id)
    }

    /// Whether an order without a live entry is one that the sweep has yet to list.
    pub(crate) fn awaits_migration(&self, order: &Order) -> bool {
        let is_ahead = match self.migration.progress {
            None | Some((_, Sweep::Done)) => false,
            Some((_, Sweep::Holds(..))) => true,
            Some((_, Sweep::Orders(due, id))) => (order.due, order.id) > (Some(due), id),
        };
        is_ahead
            && self.orders.get(&order.id).is_some()
            && !self.migration.exempt.contains(&order.id)
    }

    pub(crate) fn exempt_from_migration(&mut self, order: OrderId) {
        if self.is_migrating() {
            Arc::make_mut(&mut self.migration.exempt).insert(order);
        }
    }

    /// The time under which an order of level 1 is listed.
    pub(crate) fn level_1_time(&self, order: &Order) -> Time {
        let latest = order.ended_at.or(self.lists_since()).unwrap_or(self.now);
        let created = self.products.of(order.id).and_then(|product| product.level_1_time(order));
        created.map_or(latest, |created| created.min(latest))
    }
}
