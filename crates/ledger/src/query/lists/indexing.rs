//! Keeps the indexes up to date during apply.

use super::listing::{ListState, Listing, event_index};
use super::live::LiveEntry;
use crate::accounts::hold::Hold;
use crate::ledger::Ledger;
use crate::model::event::{EventKey, EventPlace};
use crate::model::id::{TenantId, Time};
use crate::orders::order::Order;
use crate::protocol::child::{Parent, Sequence};

impl EventPlace {
    /// The position in lists of the event that has this place and time.
    #[must_use]
    pub const fn position(self, at: Time) -> Sequence {
        Sequence { at, index: self.index, number: self.number }
    }
}

impl From<Sequence> for EventPlace {
    fn from(Sequence { index, number, .. }: Sequence) -> Self {
        Self { index, number }
    }
}

impl Ledger {
    #[must_use]
    pub fn order_listing(&self, order: &Order) -> Option<Listing> {
        self.products.of(order.id)?.listing(order)
    }

    /// Lists a hold as it is about to be written.
    pub(crate) fn list_hold(&mut self, hold: &Hold) {
        let (id, listing) = (hold.id.to_u128(), hold.listing());
        if self.is_indexing() && !self.relist(id, listing) {
            // Level 1 did not record when a hold was placed.
            let earlier = self.lists_since().filter(|_| self.holds.get(&hold.id).is_some());
            self.list_new(hold.tenant, id, earlier.unwrap_or(self.now), listing);
        }
    }

    /// Lists an order as it is about to be written. A new order has no body `before`.
    pub(crate) fn list_order(&mut self, before: &Order, after: &Order) {
        if !self.is_indexing() {
            return;
        }
        let Some(listing) = self.order_listing(after) else { return };
        let (tenant, id) = (after.tenant, after.id.to_u128());
        if !self.relist(after.id.to_u128(), listing) {
            if self.awaits_migration(before) {
                self.list_new(tenant, id, self.level_1_time(before), listing);
            } else if !self.has_final_listing(before) {
                self.list_new(tenant, id, self.now, listing);
            }
        }
        if listing.state.is_final() && after.ended_at.is_none() {
            self.exempt_from_migration(after.id);
        }
    }

    fn has_final_listing(&self, order: &Order) -> bool {
        !order.body.is_empty() && self.order_listing(order).is_some_and(|it| it.state.is_final())
    }

    /// Lists a child record that an order has just written, if its product asks for that.
    pub(crate) fn list_child(&mut self, order: &Order, parent: Parent, position: Sequence) {
        let product = self.products.of(order.id);
        if let Some(listing) = product.and_then(|it| it.child_listing(order, parent.family)) {
            let (id, tenant) = (order.id.to_u128(), order.tenant);
            self.write_to_disk(LiveEntry { id, tenant, position, listing, stored_states: Some(0) });
        }
    }

    /// Lists an event that was just stored.
    pub(crate) fn list_event(&mut self, tenant: TenantId, EventKey { account, place }: EventKey) {
        if self.is_indexing() {
            let key = (event_index(tenant), place.position(self.now));
            self.recent.keep_child(self.now, key, &account.to_u128().to_be_bytes());
        }
    }

    pub(crate) fn list_new(&mut self, tenant: TenantId, id: u128, at: Time, listing: Listing) {
        let position = self.next_sequence(at);
        self.write_entry(LiveEntry { id, tenant, position, listing, stored_states: Some(0) });
    }

    /// Updates an object's live entry. Returns whether it had one.
    fn relist(&mut self, id: u128, listing: Listing) -> bool {
        let Some(entry) = self.live_index.get(listing.kind, id) else { return false };
        if entry.listing != listing {
            self.live_index.remove(&entry);
            let is_same = listing.accounts == entry.listing.accounts;
            let stored_states = entry.stored_states.filter(|states| is_same || *states == 0);
            self.write_entry(LiveEntry { listing, stored_states, ..entry });
        }
        true
    }

    /// Moves the live entry of an order that is becoming dormant to disk, and returns the entry so
    /// that it can be stored with the order.
    pub(crate) fn store_live_entry(&mut self, order: &Order) -> Option<LiveEntry> {
        let entry = self.live_index.get(self.order_listing(order)?.kind, order.id.to_u128())?;
        let ListState::Live(state) = entry.listing.state else { return None };
        let (stored, bit) = (entry.stored_states?, 1_u32.checked_shl(state.into())?);
        self.live_index.remove(&entry);
        if stored & bit == 0 {
            self.write_to_disk(entry);
        }
        Some(LiveEntry { stored_states: Some(stored | bit), ..entry })
    }

    fn write_entry(&mut self, entry: LiveEntry) {
        if entry.listing.state.is_final() {
            self.write_to_disk(entry);
        } else {
            self.live_index.insert_in_step(entry);
        }
    }

    fn write_to_disk(&mut self, LiveEntry { id, tenant, position, listing, .. }: LiveEntry) {
        for scope in listing.scopes(tenant) {
            let parent = self.live_index.parent_of(scope);
            self.recent.keep_child(self.now, (parent, position), &id.to_be_bytes());
        }
    }
}
