//! A5, I1, I2, I4: money is neither created nor lost, and each ledger passes its own audit.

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
    // Money that a bank paid to a card has left the wallets and is owed to the bank. Fees belong to
    // the operator.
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
    // Card debits came from outside, whether settled or not. Late payouts came from no wallet.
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
