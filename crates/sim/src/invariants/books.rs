//! The bank and the ledger agree: each shard's own accounts have what the bank has moved for its orders, and the fees that follow
//! from what clients heard.

use ledger::{AccountKind, Currency};

use super::View;
use crate::bank::{self, Flow};

pub(super) fn check(view: &View<'_>) -> Vec<String> {
    let Some(effects) = view.effects else { return Vec::new() };
    let (shards, bank) = (view.cluster.plan.shards, &view.cluster.plan.outside.bank);
    let known = [
        (AccountKind::BankIn(bank::NUMBER), bank.all_made(Flow::FromCard)),
        (AccountKind::BankOut(bank::NUMBER), bank.all_made(Flow::ToCard)),
        (AccountKind::Fees, effects.fees.clone()),
    ];
    let mut broken = Vec::new();
    for (kind, orders) in known {
        for shard in shards.groups() {
            let here = orders.iter().filter(|(order, _)| shards.shard(order.slot()) == shard);
            let expected: i128 = here.map(|(_, minor)| i128::from(*minor)).sum();
            for (node, replica) in view.cluster.replicas(shard) {
                let found = replica.with_ledger(|ledger| {
                    ledger.totals().get(&(Currency::CNY, kind)).copied().unwrap_or_default()
                });
                if found != expected {
                    broken.push(format!(
                        "books: {kind:?} of shard {shard} on node {node} has {found}, not {expected}"
                    ));
                }
            }
        }
    }
    broken
}
