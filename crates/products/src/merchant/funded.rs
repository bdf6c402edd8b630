//! Refunds that a merchant funds in full, because the charge is in a remote bucket. This is the way of
//! feature level 1. Later levels use deposits, and keep this for refunds that began before the upgrade.
//!
//! ```text
//! funded  Dr MAV r, Cr MPN r: a transfer to the charge's refund payee. The refund counts from here, or the money goes back
//! due     Dr MPN r, Cr payer r; and Dr IFE x, Cr MAV x for the fee's part
//! ```
//!
//! An order pays nothing in answer to a payment, so there are two steps, mostly in one entry. Between them that money is the payer's: it is
//! neither settled nor refunded again.

use bincode::{Decode, Encode};
use ledger::{
    AccountId, AccountKind, Amount, Clearing, Movement, Order, Payout, Present, Rejection, Step,
    Time,
};

use super::body::Body;
use super::refund::EventDetails;
use crate::event::EventKind;

/// Refunds that are funded and not paid out yet.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct Funded {
    /// [`super::REFUNDS_MAX`] at the most, so they fit one journal.
    refunds: Vec<Amount>,
    /// What the merchant has back of the fee for them, in minor units.
    fee: u64,
}

impl Funded {
    /// What the payer is owed, in minor units.
    pub(super) fn owed(&self) -> u64 {
        self.refunds.iter().map(|refund| refund.minor()).fold(0, u64::saturating_add)
    }
}

/// The merchant sends the whole of a refund. It is due now, so the ledger asks at once what to do.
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

/// Pays them out, and is due again at a time.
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
