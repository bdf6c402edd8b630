//! The text that postings and events show. An erased wallet's own lines show none, and neither do
//! the lines of those whom it paid. That also hides text that was stored in plain.

use consensus::Replica;
use ledger::{AccountId, AccountKind, Annotated, Event, Ledger, Posting};
use products::EventKind;
use wire::convert::Annotations;

/// The objects whose annotations the postings show.
pub(crate) fn of_postings<'a, T: FromIterator<Annotated>>(
    replica: &Replica,
    postings: impl IntoIterator<Item = &'a Posting>,
) -> T {
    replica.with_ledger(|ledger| {
        let shown = postings.into_iter().filter(|it| {
            shows_text(ledger, it.key.account, || it.key.is_credit().then_some(it.counter))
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
            shows_text(ledger, account, || payer_of(event))
                .then(|| Annotations::of_event(account, event))
        });
        shown.flatten().collect()
    })
}

/// Reconciliation needs the references on an external account's lines.
fn shows_text(
    ledger: &Ledger,
    account: AccountId,
    payer: impl FnOnce() -> Option<AccountId>,
) -> bool {
    ledger.erased_at().is_none()
        || !payer().into_iter().chain([account]).any(|it| ledger.is_erased(it))
        || ledger.account(&account).is_some_and(|it| it.kind == AccountKind::External)
}

fn payer_of(event: &Event) -> Option<AccountId> {
    let EventKind::Posted { is_credit, counter, .. } = EventKind::read(&event.what)? else {
        return None;
    };
    is_credit.then_some(counter)
}
