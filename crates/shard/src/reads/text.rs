//! The text that postings and events show. An erased wallet's own lines show none, and neither do
//! the lines of those whom it paid. That also hides text that was stored in plain.

use consensus::Replica;
use ledger::{AccountId, Annotated, Event, Ledger, Posting};
use products::EventKind;
use wire::convert::Annotations;

/// The objects whose annotations the postings show.
pub(crate) fn of_postings<'a, T: FromIterator<Annotated>>(
    replica: &Replica,
    postings: impl IntoIterator<Item = &'a Posting>,
) -> T {
    replica.with_ledger(|ledger| {
        let shown = postings.into_iter().filter(|it| {
            !(ledger.is_erased(it.key.account)
                || it.key.is_credit() && ledger.is_erased(it.counter))
        });
        shown.flat_map(|it| Annotations::of_posting(it, replica.shard())).collect()
    })
}

/// Decrypts the events' own text, and returns the objects whose annotations they show.
pub(crate) fn of_events<'a, T: FromIterator<Annotated>>(
    replica: &Replica,
    events: impl IntoIterator<Item = (AccountId, &'a mut Event)>,
) -> T {
    replica.with_ledger(|ledger| {
        let shown = events.into_iter().filter_map(|(account, event)| {
            ledger.reveal_event(event);
            let is_hidden = ledger.is_erased(account) || has_erased_payer(ledger, event);
            (!is_hidden).then(|| Annotations::of_event(account, event))
        });
        shown.flatten().collect()
    })
}

fn has_erased_payer(ledger: &Ledger, event: &Event) -> bool {
    let kind = ledger.erased_at().and_then(|_| EventKind::read(&event.what));
    matches!(kind, Some(EventKind::Posted { is_credit: true, counter, .. }) if ledger.is_erased(counter))
}
