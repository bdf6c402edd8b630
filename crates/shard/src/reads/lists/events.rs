//! The rows of events: stored events and postings, in log order.

use consensus::{ReadError, Replica};
use ledger::lists::{Slice, Window};
use ledger::{AccountId, Event, EventId, EventPlace, Ledger, Posting, Sequence};
use wire::convert::Annotations;
use wire::lists::EventList;
use wire::proto::v1;

use crate::reads::{event_dates, text};

pub(super) async fn rows(
    replica: &Replica,
    list: EventList,
    window: Window,
) -> Result<Slice<v1::Event>, ReadError> {
    let owned = |id| {
        replica
            .with_ledger(|ledger| ledger.account(&id))
            .filter(|it| it.tenant == list.tenant && !it.kind.is_system())
    };
    if list.account.is_some_and(|account| owned(account).is_none()) {
        return Ok(Slice::EMPTY);
    }
    // Both sources must end at the same entry, or the cursor could pass an event that only one of them has yet to show.
    let unapplied =
        |it: &Ledger| Sequence { at: it.now(), index: it.index().saturating_add(1), number: 0 };
    let window = Window { before: window.before.min(replica.with_ledger(unapplied)), ..window };
    let stored = match list.account {
        Some(account) => replica.account_reports(list.tenant, account, window).await?,
        None => replica.tenant_reports(list.tenant, window).await?,
    };
    let posted = postings(replica, list, window).await?.filter_map(|_, posting| {
        Some((posting.key.account, replica.with_ledger(|ledger| ledger.event_of(&posting)).1))
    });
    let mut events: Slice<(AccountId, Event)> = window.union([stored, posted]);

    let objects =
        text::of_events(replica, events.rows.iter_mut().map(|(_, (to, event))| (*to, event)));
    let annotations = Annotations(replica.annotations(list.tenant, objects).await?);
    let placed: Vec<_> =
        events.rows.iter().map(|(at, (to, event))| (*to, EventPlace::from(*at), event)).collect();
    let dates = event_dates(replica, &placed).await?;
    Ok(events.filter_map(|position, (account, event)| {
        let id = EventId { shard: replica.shard(), place: position.into(), at: event.at };
        let date = dates.get(&id.place).copied();
        Some(annotations.event((id, &event), (account, owned(account)?.currency), date))
    }))
}

async fn postings(
    replica: &Replica,
    list: EventList,
    window: Window,
) -> Result<Slice<Posting>, ReadError> {
    let Window { after, before, direction, limit } = window;
    if list.without_postings || after >= before {
        return Ok(Slice::EMPTY);
    }
    if let Some(account) = list.account {
        return replica.account_postings(account, window).await;
    }
    let rows =
        replica.tenant_postings(list.tenant, (after, before), direction, limit.into()).await?;
    Ok(window.slice(rows.into_iter().map(|(position, posting, _)| (position, posting)).collect()))
}
