//! A5, I1, I2, I4: money is neither made nor lost, and each ledger agrees with itself.

use ledger::AccountKind;

use super::View;
use crate::accounts::OPENING;

pub(super) fn check(view: &View<'_>) -> Vec<String> {
    let mut broken = Vec::new();
    for shard in view.cluster.plan.shards.groups() {
        for (node, replica) in view.cluster.replicas(shard) {
            if let Err(violation) = replica.with_ledger(|ledger| ledger.audit()) {
                broken.push(format!("shard {shard} on node {node}: {violation}"));
            }
        }
    }
    // What a bank has paid out for a card is no longer an account's, and owed to the bank; a fee is the service's.
    let has = view.total(|kind| {
        kind.control().is_some()
            || matches!(
                kind,
                AccountKind::Wallet
                    | AccountKind::BankOut(_)
                    | AccountKind::Fees
                    | AccountKind::Suspense
            )
    });
    // What it has taken from a card came from outside, settled or not; what it has paid out late was no account's.
    let outside = view.total(|kind| {
        matches!(
            kind,
            AccountKind::BankIn(_)
                | AccountKind::Reserve(_)
                | AccountKind::Late
                | AccountKind::FundingReserve
        )
    });
    let found = has.saturating_sub(outside).saturating_sub(super::i11_coverage::unfunded(view));
    let opened = u64::try_from(view.accounts.len()).unwrap_or(u64::MAX);
    let expected = i128::from(OPENING).saturating_mul(i128::from(opened));
    if found != expected {
        broken.push(format!("A5: all accounts and orders together have {found}, not {expected}"));
    }
    broken
}
