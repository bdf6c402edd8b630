//! The value dates of events. They are stored with the postings and transactions that the events report.

use std::collections::BTreeMap;

use consensus::{ReadError, Replica};
use ledger::value_dates::PostingDates;
use ledger::{
    AccountId, ChildScan, Event, EventPlace, Parent, Sequence, TransactionRecord, ValueDate, codec,
};
use products::EventKind;

/// The value dates of those events that have one. One scan covers an account's postings among
/// the events, so no dated posting between them may be left out.
pub(crate) async fn event_dates(
    replica: &Replica,
    events: &[(AccountId, EventPlace, &Event)],
) -> Result<BTreeMap<EventPlace, ValueDate>, ReadError> {
    let mut runs = BTreeMap::<AccountId, (Sequence, Sequence, usize)>::new();
    let (mut transactions, mut scans) = (Vec::new(), Vec::new());
    for &(account, place, event) in events {
        let kind = EventKind::read(&event.what);
        if let Some(EventKind::Posted { .. }) = kind {
            let own = Sequence { at: event.at, index: place.index, number: place.number };
            let (oldest, newest, count) = runs.entry(account).or_insert((own, own, 0));
            (*oldest, *newest) = (own.min(*oldest), own.max(*newest));
            *count = count.saturating_add(1);
        } else if let Some(EventKind::Transaction { id, .. }) = kind {
            transactions.push(place);
            scans.extend(
                [Parent::transaction(id), Parent::transaction_date(id)].map(ChildScan::newest),
            );
        }
    }
    for (account, (oldest, newest, count)) in runs {
        scans.push(PostingDates::scan_run(account, oldest, newest, count));
    }

    let mut found = replica.children(&scans).await?.into_iter();
    let mut dates = BTreeMap::new();
    for place in transactions {
        // The coordinator has the record, and another shard a copy of its date.
        let [record, copy] = [(); 2].map(|()| found.next()?.into_iter().next());
        let own = record.and_then(|it| TransactionRecord::read(&it.value)?.value_date);
        let date = own.or_else(|| codec::get_cold(&copy?.value).ok());
        dates.extend(date.map(|date| (place, date)));
    }
    dates.extend(PostingDates(found.flatten().collect()).by_event());
    Ok(dates)
}
