//! Webhooks are delivered at least once: the receiver has accepted every event that an endpoint no
//! longer plans to send.

use std::collections::BTreeSet;

use ledger::{AccountId, Event, EventPlace, TenantId};
use products::endpoint::Body;
use wire::convert::endpoint_of;

use super::View;

pub(super) fn check(view: &View<'_>) -> Vec<String> {
    let events = view.events.iter();
    events.flat_map(|(account, events)| missed(view, *account, events)).collect()
}

fn missed(view: &View<'_>, account: AccountId, events: &[(EventPlace, Event)]) -> Vec<String> {
    let endpoint = endpoint_of(TenantId(0), account);
    let taken = view.cluster.plan.outside.receiver.taken(&endpoint);
    let shard = view.cluster.plan.shards.shard(account.slot());
    let mut missed = Vec::new();
    for (node, replica) in view.cluster.replicas(shard) {
        let Some(body) = replica.with_ledger(|ledger| ledger.order(&endpoint).map(Body::of)) else {
            continue;
        };
        let late: BTreeSet<EventPlace> = body.late.iter().map(|late| late.event.place).collect();
        let places = events.iter().map(|(place, _)| place);
        let done = places.filter(|place| **place <= body.after && !late.contains(place));
        let untaken: Vec<_> = done.filter(|place| !taken.contains(place)).collect();
        // The body only counts the retries that are on disk.
        let stored = body.retry_count().saturating_sub(body.late.len() as u64);
        if untaken.len() as u64 > stored {
            missed.push(format!(
                "{account:?} was never sent {untaken:?}, and node {node} will retry only {stored}"
            ));
        }
    }
    missed
}
