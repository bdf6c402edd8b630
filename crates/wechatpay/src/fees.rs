//! Fees as the format shows them, in fen.
//!
//! The format books a fee with its payment and returns a part with each refund, whereas the ledger takes the rest at settlement.
//! The fees here are therefore computed, by the ledger's own rule, and add up to what it took.

use client::{Amount, ChargeDetails};
use products::merchant::Payment;
use products::{BusinessDate, Rate};

/// The fee of the whole payment.
pub(crate) fn charged(details: &ChargeDetails) -> Option<u64> {
    Some(Rate::from_ppm(details.fee_ppm)?.of(details.charge.amount.unsigned_abs()))
}

/// The part of the fee that a refund of `amount` returns, given earlier refunds that total
/// `earlier`.
pub(crate) fn returned(details: &ChargeDetails, earlier: u64, amount: u64) -> Option<u64> {
    let paid = Amount::from_minor(details.charge.amount.unsigned_abs()).ok()?;
    // The returned fee does not depend on the day.
    let day = BusinessDate::at(details.charge.expires_at);
    let mut payment = Payment::new(paid, day, charged(details)?, Rate::ZERO);
    if let Ok(earlier) = Amount::from_minor(earlier) {
        payment = payment.refund(earlier, day).ok()?;
    }
    let before = payment.fee_back();
    payment.refund(Amount::from_minor(amount).ok()?, day).ok()?.fee_back().checked_sub(before)
}
