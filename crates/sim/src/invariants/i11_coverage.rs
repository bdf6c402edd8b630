//! I11: customers' money is covered by the reserve, by opening balances, or by unsettled funds at
//! the bank.
//!
//! The shortfall must equal the bank's late or unrequested payouts that were not recovered, less
//! its unassigned receipts, and less the fees. Credit adds what was lent or written off, less its
//! funding and its collected income.

use ledger::{AccountKind, Side};

use super::View;
use crate::bank::Flow;

pub(super) fn check(view: &View<'_>) -> Vec<String> {
    let Some(effects) = view.effects else { return Vec::new() };
    let owed = view.total(|kind| kind == AccountKind::Wallet || kind.control().is_some());
    let there = view.total(|kind| {
        matches!(
            kind,
            AccountKind::Opening
                | AccountKind::Reserve(_)
                | AccountKind::BankIn(_)
                | AccountKind::FundingReserve
        )
    });
    let there = there.saturating_sub(view.total(|kind| matches!(kind, AccountKind::BankOut(_))));
    let short = owed.saturating_sub(there);

    let left = |flow: Flow| -> i128 {
        let its = effects.in_suspense.iter().filter(|left| left.flow == flow);
        its.map(|left| i128::from(left.minor)).sum()
    };
    let fees = i128::from(effects.fees.values().sum::<u64>());
    let explained = left(Flow::ToCard).saturating_sub(left(Flow::FromCard)).saturating_sub(fees);
    let explained = explained.saturating_add(unfunded(view));
    if short == explained {
        return Vec::new();
    }
    vec![format!("I11: {owed} is owed and {there} is there: short by {short}, not by {explained}")]
}

/// The money that credit has given to customers, and that no funding or income covers.
pub(super) fn unfunded(view: &View<'_>) -> i128 {
    fn counts(kind: AccountKind, side: Side) -> bool {
        let is_money = kind.control().is_some() || kind == AccountKind::FundingReserve;
        AccountKind::CREDIT.contains(&kind) && !is_money && kind.side() == side
    }
    let debits = view.total(|kind| counts(kind, Side::Debit));
    debits.saturating_sub(view.total(|kind| counts(kind, Side::Credit)))
}
