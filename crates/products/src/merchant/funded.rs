//! Refunds that a merchant funds in full, because the charge is in a remote bucket. This is the
//! method of feature level 1. Later levels use deposits, and keep this for refunds that began
//! before the upgrade.
//!
//! ```text
//! funded  Dr merchant r, Cr charge r    a transfer to the charge's refund payee; returned if the refund is rejected
//! due     Dr charge r, Cr payer r       and Dr fees x, Cr merchant x for the refunded part of the fee
//! ```
//!
//! An order cannot pay out in the step that receives a payment, so there are two steps, usually in
//! one entry. Between them the money belongs to the payer: it can be neither settled nor refunded
//! again.

use bincode::{Decode, Encode};
use ledger::{
    AccountId, AccountKind, Amount, Clearing, Movement, Order, Payout, Present, Rejection, Step,
    Time,
};

use super::body::Body;
use crate::event::EventKind;
use crate::event::charge::EventDetails;

/// Refunds that are funded and not paid out yet.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct Funded {
    /// At most [`super::REFUNDS_MAX`], so that they fit one journal.
    refunds: Vec<Amount>,
    /// The fee to return to the merchant for them, in minor units.
    fee: u64,
}

impl Funded {
    /// What the payer is owed, in minor units.
    pub(super) fn owed(&self) -> u64 {
        self.refunds.iter().map(|refund| refund.minor()).fold(0, u64::saturating_add)
    }
}

/// Accepts the merchant's funding of a whole refund. The charge becomes due at once, to pay it out.
pub(super) fn fund_refund(
    order: &Order,
    from: AccountId,
    amount: Amount,
    present: Present<'_>,
) -> Result<Step, Rejection> {
    let (mut body, now) = (Body::upgraded(order, present), present.now);
    if from != body.terms.merchant {
        return Err(Rejection::OrderNotPayable);
    }
    let (fee, refunded) = body.count_refund(amount, now)?;
    let details = EventDetails::costing(amount.minor().saturating_sub(fee), fee);
    let event = body.report_with(EventKind::ChargeRefunded { amount, refunded }, details);
    body.funded.refunds.push(amount);
    body.funded.fee = body.funded.fee.saturating_add(fee);
    Ok(body.step(now).report(event))
}

/// Pays out the funded refunds, and sets the next deadline to `due`.
pub(super) fn pay_out(mut body: Body, payer: AccountId, due: Time) -> Step {
    let Funded { refunds, fee } = std::mem::take(&mut body.funded);
    let fee = Amount::from_minor(fee).ok();
    let from_fees = |amount| Clearing { debit: Some(AccountKind::Fees), credit: None, amount };
    let to_payer =
        refunds.into_iter().map(|amount| Payout { receiver: body.refunded(payer), amount });
    let to_merchant = fee.map(|amount| Payout { receiver: body.terms.merchant, amount });
    let refunds = Movement::refund(to_payer.chain(to_merchant));
    body.step(due).post(refunds.after_clearing(fee.map(from_fees)))
}
