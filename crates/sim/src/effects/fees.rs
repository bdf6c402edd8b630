//! What the service earns. It is reckoned here once more, so that a wrong fee in the products is not the right one.

use ledger::OrderId;

use super::{Effects, NOWHERE};

/// What moving money to a card costs at the least, in minor units.
const CARD_FEE_MIN: u64 = 10;

impl Effects {
    /// An order pays a fee out of what it has.
    pub(super) fn earn(&mut self, order: OrderId, fee: u64) {
        self.moves(order.payee(), NOWHERE, fee);
        let earned = self.fees.entry(order).or_default();
        *earned = earned.saturating_add(fee);
    }
}

/// What it costs to move so much to a card: a thousandth. Nothing costs nothing.
pub(super) fn card_fee(minor: u64) -> u64 {
    if minor == 0 { 0 } else { part_of(minor, (1, 1_000)).max(CARD_FEE_MIN) }
}

/// So many parts of an amount, to the nearest minor unit, halves up. A run's amounts are far too small to overflow.
fn part_of(minor: u64, (parts, whole): (u64, u64)) -> u64 {
    let twice = minor.saturating_mul(parts).saturating_mul(2);
    twice.saturating_add(whole).checked_div(whole.saturating_mul(2)).unwrap_or(0)
}
