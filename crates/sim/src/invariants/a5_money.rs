//! A5, I1, I2, I4: money is neither made nor lost, and each ledger agrees with itself.

use ledger::AccountKind;

use super::View;
use crate::accounts::OPENING;

pub(super) fn check(view: &View<'_>) -> Vec<String> {
    let mut broken = Vec::new();
    let mut found = 0_i128;
    for shard in view.cluster.plan.shards.groups() {
        for (node, replica) in view.cluster.replicas(shard) {
            if let Err(violation) = replica.with_ledger(|ledger| ledger.audit()) {
                broken.push(format!("shard {shard} on node {node}: {violation}"));
            }
        }
        let Some((_, replica)) = view.cluster.replicas(shard).into_iter().next() else { continue };
        let here = view.accounts.iter().filter_map(|account| {
            replica.with_ledger(|ledger| ledger.account(account)).map(|account| account.posted)
        });
        let orders = replica.with_ledger(|ledger| {
            let totals = ledger.totals().iter();
            // What a bank has paid out for a card is no longer an account's, and owed to the bank; a fee is the service's.
            let its = totals.filter(|((_, kind), _)| {
                kind.control().is_some()
                    || matches!(kind, AccountKind::BankOut(_) | AccountKind::Fees)
            });
            let has = its.map(|(_, total)| *total).fold(0, i128::saturating_add);
            // What it has taken from a card came from outside.
            let taken = ledger
                .totals()
                .iter()
                .filter(|((_, kind), _)| matches!(kind, AccountKind::BankIn(_)));
            taken.map(|(_, total)| *total).fold(has, i128::saturating_sub)
        });
        found = here.fold(found, i128::saturating_add).saturating_add(orders);
    }
    let opened = u64::try_from(view.accounts.len()).unwrap_or(u64::MAX);
    let expected = i128::from(OPENING).saturating_mul(i128::from(opened));
    if found != expected {
        broken.push(format!("A5: all accounts and orders together have {found}, not {expected}"));
    }
    broken
}
