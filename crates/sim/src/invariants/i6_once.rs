//! I6, exactly once: the balance of each account and order equals its opening balance plus the
//! movements in the outcomes. The check is skipped if a request has no outcome, which A4 already
//! reports.

use ledger::{AccountId, OrderId};

use super::View;

pub(super) fn check(view: &View<'_>) -> Vec<String> {
    let balances = view.effects.iter().flat_map(|effects| &effects.balances);
    balances.flat_map(|(account, minor)| compare(view, *account, *minor)).collect()
}

fn compare(view: &View<'_>, account: AccountId, expected: i128) -> Vec<String> {
    let shard = view.cluster.plan.shards.shard(account.slot());
    let replicas = view.cluster.replicas(shard);
    let differs = replicas.into_iter().filter_map(|(node, replica)| {
        let found = replica.with_ledger(|ledger| match OrderId::of_payee(account) {
            // An ended order has a zero balance, even if it has left memory.
            Some(order) => Some(ledger.order(&order).map_or(0, |order| order.balance.into())),
            None => ledger.account(&account).map(|one| one.posted),
        });
        (found != Some(expected))
            .then(|| format!("I6: {account:?} on node {node} has {found:?}, not {expected}"))
    });
    differs.collect()
}
