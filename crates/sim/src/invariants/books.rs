//! The bank and the ledger agree. Each shard's system accounts hold the bank's unsettled movements
//! for its orders, and the fees and suspense that follow from the outcomes.
//!
//! Each line of a file and each settled day counts once, however often it was submitted.

use ledger::{AccountKind, Currency, Slot};

use super::View;
use crate::bank::{self, Bank, Flow};
use crate::effects::Effects;

const KINDS: [AccountKind; 7] = [
    Flow::FromCard.account(),
    Flow::ToCard.account(),
    AccountKind::Reserve(bank::NUMBER),
    AccountKind::Fees,
    AccountKind::Suspense,
    AccountKind::Late,
    AccountKind::CreditClearing,
];

pub(super) fn check(view: &View<'_>) -> Vec<String> {
    let Some(effects) = view.effects else { return Vec::new() };
    let shards = view.cluster.plan.shards;
    let lines = lines(&view.cluster.plan.outside.bank, effects);
    let mut broken = Vec::new();
    for kind in KINDS {
        for shard in shards.groups() {
            let here =
                lines.iter().filter(|(its, slot, _)| *its == kind && shards.shard(*slot) == shard);
            let expected: i128 = here.map(|(_, _, minor)| *minor).sum();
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

/// The expected changes of system accounts: the kind, the slot of the booking, and the amount in
/// minor units.
fn lines(bank: &Bank, effects: &Effects) -> Vec<(AccountKind, Slot, i128)> {
    let mut lines = Vec::new();
    for flow in [Flow::FromCard, Flow::ToCard] {
        for (order, minor) in bank.all_made(flow) {
            lines.push((flow.account(), order.slot(), i128::from(minor)));
        }
        // All days are settled in one slot.
        let (slot, settled) = (Slot::of(0), i128::from(bank.days(flow).iter().sum::<u64>()));
        let inwards = if flow == Flow::FromCard { settled } else { settled.saturating_neg() };
        lines.push((flow.account(), slot, settled.saturating_neg()));
        lines.push((AccountKind::Reserve(bank::NUMBER), slot, inwards));
    }
    for (order, minor) in &effects.fees {
        lines.push((AccountKind::Fees, order.slot(), i128::from(*minor)));
    }
    for listed in bank.surprises() {
        lines.push((listed.flow.account(), listed.booked_by.slot(), i128::from(listed.minor)));
    }
    for left in &effects.in_suspense {
        let kind =
            if left.flow == Flow::ToCard { AccountKind::Late } else { AccountKind::Suspense };
        lines.push((kind, left.booked_by.slot(), i128::from(left.minor)));
    }
    lines
}
