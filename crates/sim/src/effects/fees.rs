//! Models fees. They are computed independently of `products`, so that a wrong fee there is caught.

use ledger::OrderId;
use products::{PPM, merchant};

use super::{Effects, NOWHERE};
use crate::work::Work;

/// The minimum fee for moving money to a card, in minor units.
const CARD_FEE_MIN: u64 = 10;

impl Effects {
    /// Takes a fee from an order's balance.
    pub(super) fn earn(&mut self, order: OrderId, fee: u64) {
        self.moves(order.payee(), NOWHERE, fee);
        let earned = self.fees.entry(order).or_default();
        *earned = earned.saturating_add(fee);
    }

    /// Settles a charge whose balance is `has`. It pays the fee on the unrefunded amount, up to
    /// that balance, and the merchant gets the rest.
    pub(super) fn settle_charge(&mut self, order: OrderId, terms: &merchant::Terms, has: u64) {
        let refunded = self.charges.get(&order).map_or(0, |(_, refunded)| *refunded);
        let whole = charge_fee(terms, terms.amount.minor());
        let fee = whole.saturating_sub(charge_fee(terms, refunded)).min(has);
        self.earn(order, fee);
        self.moves(order.payee(), terms.merchant, has.saturating_sub(fee));
        if fee > 0 {
            self.ended(Work::Fee, "taken");
        }
    }

    /// Counts a refund. Its part of the fee is returned to the merchant, if the settlement has
    /// already taken the fee.
    pub(super) fn count_refund(&mut self, order: OrderId, terms: &merchant::Terms, minor: u64) {
        let (_, refunded) = self.charges.entry(order).or_default();
        let before = charge_fee(terms, *refunded);
        *refunded = refunded.saturating_add(minor);
        let part = charge_fee(terms, *refunded).saturating_sub(before);
        let Some(earned) = self.fees.get_mut(&order) else { return };
        let back = part.min(*earned);
        *earned = earned.saturating_sub(back);
        self.moves(NOWHERE, terms.merchant, back);
        if back > 0 {
            self.ended(Work::Fee, "returned");
        }
    }
}

/// The part of a charge's fee that corresponds to `minor` of its amount.
fn charge_fee(terms: &merchant::Terms, minor: u64) -> u64 {
    let paid = terms.amount.minor();
    part_of(part_of(paid, terms.fee.ppm().into(), PPM), minor, paid)
}

/// The fee for moving `minor` to a card: 0.1 %, at least the minimum, and zero for a zero amount.
pub(super) fn card_fee(minor: u64) -> u64 {
    if minor == 0 { 0 } else { part_of(minor, 1, 1_000).max(CARD_FEE_MIN) }
}

/// A fraction of an amount, rounded half up to a minor unit. A run's amounts are far too small to
/// overflow.
fn part_of(minor: u64, parts: u64, whole: u64) -> u64 {
    let twice = minor.saturating_mul(parts).saturating_mul(2);
    twice.saturating_add(whole).checked_div(whole.saturating_mul(2)).unwrap_or(0)
}
