//! Checks the customers' postings: a service order is collected at most once, and never for more
//! than its total. An order that was cancelled or paid elsewhere costs nothing. I6 checks that no
//! order costs too little.

use std::collections::BTreeMap;

use ledger::{AccountId, OrderId};
use products::EventKind;
use products::service_order::{Change, PaidBy, Source};

use super::View;
use crate::effects::service_orders::service_orders;
use crate::work::Work;

pub(super) fn check(view: &View<'_>) -> Vec<String> {
    let (mut taken, mut paid) =
        (BTreeMap::<AccountId, i128>::new(), BTreeMap::<OrderId, u32>::new());
    for (account, events) in view.events {
        for (_, event) in events {
            let event_kind = EventKind::read(&event.what);
            if let Some(EventKind::Posted { counter, amount, is_credit, .. }) = event_kind {
                let (sum, amount) = (taken.entry(counter).or_default(), i128::from(amount));
                *sum =
                    if is_credit { sum.saturating_sub(amount) } else { sum.saturating_add(amount) };
            } else if let Some(EventKind::ServiceOrder(said)) = event_kind
                && let Change::Paid(by) = said.change
                && said.merchant == *account
            {
                let count = paid.entry(event.order).or_default();
                *count = count.saturating_add(1);
                view.oracle.ended(Work::ServiceOrder, ending(by));
            }
        }
    }
    let promises = view.oracle.promises();
    let done =
        promises.iter().flatten().filter_map(|it| Some((it.outcome?.ok()?, &it.request.command)));
    let mut done: Vec<_> = done.collect();
    done.sort_by_key(|(posted, _)| posted.transfer);
    let mut broken = Vec::new();
    for (id, order) in service_orders(&done) {
        let taken = taken.get(&id.payee()).copied().unwrap_or(0);
        let paid = paid.get(&id).copied().unwrap_or(0);
        if taken > order.cost().into() || paid != u32::from(order.total.is_some()) {
            broken.push(format!(
                "service order: {id} took {taken}, was reported paid {paid} times, and is {order:?}"
            ));
        }
    }
    broken
}

const fn ending(by: PaidBy) -> &'static str {
    match by {
        PaidBy::Source(Source::Wallet) => "paid-by-wallet",
        PaidBy::Source(Source::Card(_)) => "paid-by-card",
        PaidBy::Source(Source::Credit) => "paid-by-credit",
        PaidBy::Deposit => "paid-by-deposit",
        PaidBy::Elsewhere => "paid-elsewhere",
    }
}
