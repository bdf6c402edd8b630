//! Events arrive at least once: what an endpoint's record no longer means to send, its receiver has taken.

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
        missed.extend(done.filter(|place| !taken.contains(place)).map(|place| {
            format!("{account:?} was never sent {place:?}, and node {node} says that it was")
        }));
    }
    missed
}
