//! The text that postings and events show. A line of an erased wallet, or with one on its other side, shows only what an erasure
//! leaves. That also hides older text, which does not name its parties.

use std::collections::BTreeMap;

use consensus::{ReadError, Replica};
use ledger::{AccountId, Annotated, Annotation, Event, Ledger, Posting, TenantId};
use products::EventKind;
use wire::convert::Annotations;

/// The objects whose annotations go with an answer, and the tenant that reads them.
#[derive(Default)]
pub(crate) struct Mentioned {
    tenant: TenantId,
    objects: Vec<Annotated>,
    /// Those on a line with an erased wallet.
    erased: Vec<Annotated>,
}

impl Mentioned {
    pub(crate) fn object(tenant: TenantId, object: Option<Annotated>) -> Self {
        Self { tenant, objects: Vec::from_iter(object), erased: Vec::new() }
    }

    pub(crate) fn by_postings<'a>(
        replica: &Replica,
        tenant: TenantId,
        postings: impl IntoIterator<Item = &'a Posting>,
    ) -> Self {
        let mut all = Self::object(tenant, None);
        replica.with_ledger(|ledger| {
            for it in postings {
                let is_erased = has_erased_side(ledger, it.key.account, || Some(it.counter));
                all.add(Annotations::of_posting(it, replica.shard()), is_erased);
            }
        });
        all
    }

    /// Also decrypts the events' own text.
    pub(crate) async fn by_events(
        replica: &Replica,
        tenant: TenantId,
        events: Vec<(AccountId, &mut Event)>,
    ) -> Result<Self, ReadError> {
        let mut refunded = Vec::new();
        if replica.with_ledger(Ledger::erased_at).is_some() {
            let refunds = events.iter().filter(|(_, it)| is_refund(it));
            refunded.extend(refunds.map(|(_, it)| it.order));
        }
        let customers = replica.erased_orders(refunded).await?;
        let mut all = Self::object(tenant, None);
        replica.with_ledger(|ledger| {
            for (account, event) in events {
                let customer = customers.get(&event.order).copied();
                ledger.reveal_event(event, customer);
                let is_erased = has_erased_side(ledger, account, || counter_of(event));
                all.add(Annotations::of_event(account, event), is_erased);
            }
        });
        Ok(all)
    }

    fn add(&mut self, objects: impl Iterator<Item = Annotated>, is_erased: bool) {
        // An order's text stays on the lines of its other parties, such as an envelope's other receivers.
        for object in objects.filter(|it| !(is_erased && matches!(it, Annotated::Order(_)))) {
            self.objects.push(object);
            self.erased.extend(is_erased.then_some(object));
        }
    }

    pub(crate) async fn read(self, replica: &Replica) -> Result<Annotations, ReadError> {
        let objects = self.objects.into_iter().filter(replica.may_be_annotated()).collect();
        Ok(without(replica.annotations(self.tenant, objects).await?, &self.erased))
    }

    /// For thousands of objects.
    pub(crate) async fn read_in_bulk(self, replica: &Replica) -> Result<Annotations, ReadError> {
        Ok(without(replica.bulk_annotations(self.tenant, self.objects).await?, &self.erased))
    }
}

fn without(mut found: BTreeMap<Annotated, Annotation>, erased: &[Annotated]) -> Annotations {
    for object in erased {
        found.entry(*object).and_modify(Annotation::erase);
    }
    Annotations(found)
}

fn has_erased_side(
    ledger: &Ledger,
    account: AccountId,
    counter: impl FnOnce() -> Option<AccountId>,
) -> bool {
    ledger.erased_at().is_some()
        && counter().into_iter().chain([account]).any(|it| ledger.is_erased(it))
}

fn counter_of(event: &Event) -> Option<AccountId> {
    let (EventKind::Posted { counter, .. } | EventKind::ChargePaid { payer: counter, .. }) =
        EventKind::read(&event.what)?
    else {
        return None;
    };
    Some(counter)
}

fn is_refund(event: &Event) -> bool {
    matches!(EventKind::read(&event.what), Some(EventKind::ChargeRefunded { .. }))
}
