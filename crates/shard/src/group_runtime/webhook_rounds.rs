//! Reads what one round of a webhook endpoint needs from memory and the volumes.

use std::collections::BTreeMap;

use consensus::Replica;
use ledger::{EventFilter, EventId, Order, Time};
use products::endpoint::{Action, Body, DeliveryFailure, DeliveryResult, Lane, Task, Wanted};
use wire::convert::for_account_holder;
use wire::proto::v1::Event;

use super::tenant_webhooks;
use crate::reads::{event_dates, text};

/// The work of one round.
pub(super) enum Found {
    /// The retries that are due, and then new events in log order.
    Events(Vec<(EventId, Event)>),
    /// Nothing is sent, and this is proposed instead.
    Action(Action),
}

/// Reads a round. `None` if the shard cannot be read now; the endpoint's timer tries again.
pub(super) async fn find(
    replica: &Replica,
    endpoint: &Order,
    lane: Lane,
    task: Task,
    now: Time,
) -> Option<Found> {
    let body = Body::of(endpoint);
    let wanted = match task {
        Task::Send(wanted) => wanted,
        Task::Load(queue) => {
            let pages = replica.children(&[queue.scan(endpoint.id)]).await.ok()?.pop()?;
            return Some(Found::Action(Action::Load(queue.load(&body, &pages, now)?)));
        }
    };
    let found = match body.part() {
        Some(part) => tenant_webhooks::find(replica, endpoint.tenant, &body, part, &wanted).await?,
        None => Found::Events(account_events(replica, endpoint, &wanted).await?),
    };
    if let (Lane::Retry, Found::Events(events)) = (lane, &found) {
        // An event that history no longer has counts as failed, or it would stay due for ever.
        let lost = wanted.late.iter().filter(|late| events.iter().all(|(id, _)| id != *late));
        let status = Err(DeliveryFailure::Internal);
        let results: Vec<_> = lost.map(|&event| DeliveryResult { event, status }).collect();
        if !results.is_empty() {
            return Some(Found::Action(body.report(lane, results, 0)));
        }
    }
    Some(found)
}

async fn account_events(
    replica: &Replica,
    endpoint: &Order,
    wanted: &Wanted,
) -> Option<Vec<(EventId, Event)>> {
    let &Wanted { account, after, filter, new_max, .. } = wanted;
    let mut pages: Vec<_> =
        wanted.late.iter().map(|late| (late.place.before(), (EventFilter::All, 1))).collect();
    pages.extend((new_max > 0).then_some((after, (filter, new_max))));
    let (mut found, mut dates) = (Vec::new(), BTreeMap::new());
    for (after, which) in pages {
        let after = replica.end_of_given_up(after.index).map_or(after, Into::into);
        let page = replica.events(account, after, which).await.ok()?;
        let placed: Vec<_> = page.iter().map(|(place, event)| (account, *place, event)).collect();
        dates.extend(event_dates(replica, &placed).await.ok()?);
        found.extend(page);
    }
    let shown: Vec<_> = found.iter_mut().map(|(_, event)| (account, event)).collect();
    let mentioned = text::Mentioned::by_events(replica, endpoint.tenant, shown).await.ok()?;
    let annotations = mentioned.read(replica).await.ok()?;
    let events = found.into_iter().map(|(place, event)| {
        let id = EventId { shard: replica.shard(), place, at: event.at };
        let date = dates.get(&place).copied();
        (
            id,
            for_account_holder(annotations.event((id, &event), (account, endpoint.currency), date)),
        )
    });
    Some(events.collect())
}
