//! The index records for history that was written before the shard kept lists.

use crate::hash;
use crate::history::cold::{ColdName, ColdValue};
use crate::ledger::Ledger;
use crate::model::id::{TenantId, Time};
use crate::protocol::backfill::NewChild;
use crate::protocol::child::Sequence;
use crate::query::lists::{Listing, event_index};

impl Ledger {
    /// The child records that list an ended hold, an ended order or an event of level 1. Other records have
    /// none. The result depends only on the record, and must be written once.
    pub(super) fn list_children(&self, name: &ColdName, value: &ColdValue) -> Vec<NewChild> {
        let is_unlisted = |at: &Time| self.lists_since().is_some_and(|since| *at <= since);
        if let ColdValue::Hold(hold) = value
            && let Some(ended) = hold.ended_at.filter(is_unlisted)
        {
            ended_object(hold.tenant, hold.id.to_u128(), ended, ended, hold.listing())
        } else if let ColdValue::Order(order) = value
            && let Some(ended) = order.ended_at.filter(is_unlisted)
            && let Some(listing) = self.order_listing(order)
        {
            let at = self.level_1_time(order);
            ended_object(order.tenant, order.id.to_u128(), at, ended, listing)
        } else if let (ColdName::Event(key), ColdValue::Event(event)) = (name, value)
            && is_unlisted(&event.at)
            && let Ok(account) = self.payee(&key.account)
        {
            let id = account.id.to_u128().to_be_bytes().to_vec();
            vec![(event_index(account.tenant), key.place.position(event.at), id)]
        } else {
            Vec::new()
        }
    }
}

/// The record does not say which entry created the object, so a hash orders those of one
/// millisecond.
fn ended_object(
    tenant: TenantId,
    id: u128,
    at: Time,
    ended: Time,
    listing: Listing,
) -> Vec<NewChild> {
    let hash = hash::name([id, ended.0.into()].map(u128::to_be_bytes).as_flattened());
    let [index @ .., a, b, c, d, _, _, _, _] = hash.to_be_bytes();
    let (index, number) = (u64::from_be_bytes(index), u32::from_be_bytes([a, b, c, d]));
    let position = Sequence { at, index, number };
    listing.scopes(tenant).map(|it| (it.parent(), position, id.to_be_bytes().to_vec())).collect()
}
