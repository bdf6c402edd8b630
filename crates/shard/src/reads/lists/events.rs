//! The rows of events: stored events and postings, in log order.

use std::collections::BTreeMap;

use consensus::{ListedEvent, ReadError, Replica};
use ledger::lists::{Slice, Window};
use ledger::{
    AccountId, Currency, Event, EventFilter, EventId, EventPlace, Ledger, Sequence, ValueDate,
};
use wire::convert::Annotations;
use wire::lists::EventList;
use wire::proto::cluster::ListRows;
use wire::proto::v1;

use crate::reads::{event_dates, text};

/// A page of events, with all that they show.
pub(super) struct Events {
    shard: u16,
    rows: Slice<((AccountId, Currency), Event)>,
    annotations: Annotations,
    dates: BTreeMap<EventPlace, ValueDate>,
}

impl Events {
    pub(super) async fn read(
        replica: &Replica,
        list: EventList,
        window: Window,
    ) -> Result<Self, ReadError> {
        let owned = |ledger: &Ledger, id| {
            let account = ledger.account(&id)?;
            (account.tenant == list.tenant && !account.kind.is_system()).then_some(account.currency)
        };
        // Both sources must end at the same entry, or the cursor could pass an event that only one of them has yet to show.
        let unapplied =
            |it: &Ledger| Sequence { at: it.now(), index: it.index().saturating_add(1), number: 0 };
        let window = Window { before: window.before.min(replica.with_ledger(unapplied)), ..window };
        let filter = EventFilter::new(list.without_postings);
        let mut events = match list.account {
            None => replica.tenant_events(list.tenant, window, filter).await?,
            Some(id) if replica.with_ledger(|ledger| owned(ledger, id)).is_none() => Slice::EMPTY,
            Some(id) => of_account(replica, list, id, window).await?,
        };

        let shown = events.rows.iter_mut().map(|(_, it)| (it.account, &mut it.event));
        let shown: Vec<_> = shown.collect();
        let mentioned = text::Mentioned::by_events(replica, list.tenant, shown).await?;
        let annotations = mentioned.read(replica).await?;
        let dated = events.rows.iter().filter(|(_, it)| it.may_be_dated);
        let dated: Vec<_> =
            dated.map(|(at, it)| (it.account, EventPlace::from(*at), &it.event)).collect();
        let dates = event_dates(replica, &dated).await?;
        let rows = replica.with_ledger(|ledger| {
            events.filter_map(|_, it| Some(((it.account, owned(ledger, it.account)?), it.event)))
        });
        Ok(Self { shard: replica.shard(), rows, annotations, dates })
    }

    pub(super) fn into_messages(self) -> Slice<v1::Event> {
        self.rows.filter_map(|position, (account, event)| {
            let id = EventId { shard: self.shard, place: position.into(), at: event.at };
            Some(self.annotations.event((id, &event), account, self.dates.get(&id.place).copied()))
        })
    }

    pub(super) fn into_rows(self) -> ListRows {
        ListRows::write(self.rows, |position, (account, event), to| {
            let id = EventId { shard: self.shard, place: position.into(), at: event.at };
            let date = self.dates.get(&id.place).copied();
            self.annotations.put_event((id, &event), account, date, to);
        })
    }
}

async fn of_account(
    replica: &Replica,
    list: EventList,
    account: AccountId,
    window: Window,
) -> Result<Slice<ListedEvent>, ReadError> {
    let stored = replica.account_reports(list.tenant, account, window).await?;
    let postings = if list.without_postings || window.after >= window.before {
        Slice::EMPTY
    } else {
        replica.account_postings(account, window).await?
    };
    let posted = replica.with_ledger(|ledger| {
        postings.filter_map(|_, posting| Some((account, ledger.event_of(&posting).1)))
    });
    Ok(window.union([stored, posted]).filter_map(|_, event| Some(ListedEvent::new(event))))
}
