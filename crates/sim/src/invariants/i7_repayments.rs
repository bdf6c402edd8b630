//! I7: each repayment ends once, with its money at the card's bank or back with its payer, and
//! nothing in transit. The bank moved either the ordered amount or nothing, and no card was paid
//! without funding.

use ledger::{AccountKind, Ledger, OrderId};
use products::repayment::Body;
use products::{BusinessDate, customer};

use super::View;
use crate::cluster::Cluster;

pub(super) fn are_over(cluster: &Cluster) -> bool {
    left(cluster).is_empty()
}

pub(super) fn check(view: &View<'_>) -> Vec<String> {
    let bank = &view.cluster.plan.outside.bank;
    let ordered = view.effects.iter().flat_map(|effects| &effects.ordered);
    let differs = ordered.filter_map(|((order, flow), minor)| {
        let made = bank.made(*order, *flow)?;
        (Some(made) != *minor).then(|| format!("I7: {order} moved {made} {flow:?}, not {minor:?}"))
    });
    let by_bill = view.effects.iter().flat_map(|effects| &effects.by_bill);
    let other = by_bill.filter(|(_, (asked, paid))| *paid != 0 && paid != asked);
    let other = other.map(|(account, (asked, paid))| {
        format!("I7: the bill of {account:?} should be repaid with {asked}, not {paid}")
    });
    differs.chain(other).chain(left(view.cluster)).collect()
}

fn left(cluster: &Cluster) -> Vec<String> {
    let mut left = Vec::new();
    let by_card = cluster.plan.outside.bank.announced();
    for shard in cluster.plan.shards.groups() {
        for (node, replica) in cluster.replicas(shard) {
            let on_its_way = replica.with_ledger(|ledger| {
                let totals = ledger.totals().iter();
                let its = totals.filter(|((_, kind), _)| *kind == AccountKind::Repayment);
                its.map(|(_, total)| *total).fold(0, i128::saturating_add)
            });
            let open =
                by_card.iter().filter(|id| replica.with_ledger(|ledger| goes_on(ledger, id)));
            left.extend(open.map(|id| format!("I7: a card still pays {id} on node {node}")));
            if on_its_way != 0 {
                left.push(format!(
                    "I7: {on_its_way} is still in transit to a bank, in shard {shard} on node {node}"
                ));
            }
        }
    }
    left
}

/// Whether an order is unfinished: a payment waits for its bank or its payee, or is about to
/// forward a refund, or a customer record waits for a payment to end.
fn goes_on(ledger: &Ledger, id: &OrderId) -> bool {
    ledger.order(id).is_some_and(|order| {
        if order.kind() == AccountKind::Customer {
            let today = BusinessDate::at(ledger.now());
            return customer::Body::of(order).used_on(today).reserved() > 0;
        }
        Body::of(order).course.is_some_and(|course| !course.state().is_final())
            || order.due.is_some_and(|due| due <= ledger.now().plus_ms(1))
    })
}
