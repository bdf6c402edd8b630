//! Refunds of a charge.
//!
//! From feature level 2 on, each refund is a child record of its charge, and the body keeps only
//! the totals. A refund number has a record too, which every later refund under that number finds.

use bincode::{Decode, Encode};
use ledger::{
    AccountId, AccountKind, Amount, Clearing, Draw, Effect, Family, Feature, Movement, Order,
    OrderId, Parent, Payout, Present, Rejection, Step, TransferId, codec,
};

use super::Payment;
use super::body::Body;
use crate::event::EventKind;
use crate::event::charge::EventDetails;
use crate::model::trade_no::is_number;

/// The [`Refund`]s of a charge.
pub const REFUNDS: Family = Family(35);

/// The one [`NumberedRefund`] of a refund number.
const REFUND_NUMBERS: Family = Family(36);

pub const REFUND_NO_BYTES_MAX: usize = 64;

/// Chosen so that a reason fits in one event, together with the order and refund numbers.
pub const REASON_BYTES_MAX: usize = 80;

/// Whether a text can be a merchant's refund number 商户退款单号: 1 to 64 letters, digits and `_-|*`.
#[must_use]
pub fn is_refund_no(text: &str) -> bool {
    is_number(text, REFUND_NO_BYTES_MAX)
}

#[must_use]
pub const fn refunds_of(charge: OrderId) -> Parent {
    Parent { family: REFUNDS, owner: charge.to_u128() }
}

/// A merchant's own number for a refund.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct RefundNumber {
    /// The charge's merchant. The request names it because the number is fetched before the charge
    /// is read.
    pub merchant: AccountId,
    pub out_refund_no: String,
}

impl RefundNumber {
    /// The parent of its [`NumberedRefund`], on the shard of the refunded charge.
    #[must_use]
    pub fn parent(&self) -> Parent {
        Parent::named(REFUND_NUMBERS, self)
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct RefundRequest {
    pub amount: Amount,
    /// Each number can be used for at most one refund.
    pub number: Option<RefundNumber>,
    /// The reason, or empty.
    pub reason: String,
}

impl From<Amount> for RefundRequest {
    fn from(amount: Amount) -> Self {
        Self { amount, number: None, reason: String::new() }
    }
}

/// A completed refund. Its time is that of its child record.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Refund {
    /// The transfer that paid it.
    pub transfer: TransferId,
    pub amount: Amount,
    /// The part of the amount that came out of the fee, in minor units. Before settlement no fee is
    /// taken, so none is returned.
    pub returned_fee: u64,
    /// The merchant's number, or empty.
    pub out_refund_no: String,
    /// The reason, or empty.
    pub reason: String,
}

impl Refund {
    /// Decodes a child of [`refunds_of`].
    #[must_use]
    pub fn read(value: &[u8]) -> Option<Self> {
        codec::get_cold(value).ok()
    }
}

/// The refund that has used a number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct NumberedRefund {
    pub charge: OrderId,
    pub transfer: TransferId,
    pub amount: Amount,
}

impl NumberedRefund {
    /// Decodes the child of [`RefundNumber::parent`].
    #[must_use]
    pub fn read(value: &[u8]) -> Option<Self> {
        codec::get_cold(value).ok()
    }
}

impl EventDetails {
    /// The details of a refund that costs the merchant's account `cost`.
    pub(super) fn costing(cost: u64, returned_fee: u64) -> Self {
        Self { net: 0_i64.saturating_sub_unsigned(cost), returned_fee, ..Self::default() }
    }
}

/// Pays a refund: first from the refunded fee, then from what the charge holds, and last from the
/// merchant's account.
pub(super) fn refund(
    order: &Order,
    mut body: Body,
    request: RefundRequest,
    present: Present<'_>,
) -> Result<Step, Rejection> {
    check_request(order.id, body.terms.merchant, &request, present)?;
    let (payer, payment) = body.paid.ok_or(Rejection::ChargeUnpaid)?;
    if order.ended_at.is_some() {
        return Err(Rejection::RefundTooLate);
    }
    body.check_unfrozen(order, present)?;
    let RefundRequest { amount, number, reason } = request;
    let left = present.credential.and_then(|_| left_after_sharing(&body, &payment));
    let (returned_fee, refunded) = body.count_refund(amount, present.now)?;
    if let Some(left) = left.filter(|left| amount.minor() > *left) {
        return Err(Rejection::RefundExceeded { left, requested: amount.minor() });
    }
    let less_fee = amount.minor().saturating_sub(returned_fee);
    let available = body.pending(order);
    let shortfall = less_fee.saturating_sub(available);
    let missing = shortfall.saturating_sub(body.take_deposit(shortfall));
    let draw = match (Amount::from_minor(missing).ok(), body.merchant_beside(order.id)) {
        (None, _) => None,
        (Some(amount), Some(payer)) => Some(Draw { payer, amount }),
        (Some(_), None) if present.has(Feature::RefundFunding) => {
            return Err(Rejection::RefundUnfunded { missing });
        }
        (Some(_), None) => {
            return Err(Rejection::Insufficient { available, requested: amount.minor() });
        }
    };
    let from_fees = |amount| Clearing { debit: Some(AccountKind::Fees), credit: None, amount };
    let movement = Movement::refund([Payout { receiver: body.refunded(payer), amount }])
        .after_drawing(draw)
        .after_clearing(Amount::from_minor(returned_fee).ok().map(from_fees));

    let transfer = present.transfer();
    let numbered = NumberedRefund { charge: order.id, transfer, amount };
    let index = number.as_ref().map(|number| child(number.parent(), &numbered));
    let out_refund_no = number.map(|number| number.out_refund_no).unwrap_or_default();
    let reason = present.protect(&reason);
    let reader = body.terms.merchant;
    let key = (!reason.is_empty()).then_some(Effect::ShareKey { wallet: payer, reader });
    let refund = Refund { transfer, amount, returned_fee, out_refund_no, reason };
    let record = child(refunds_of(order.id), &refund);
    // Whatever a settled charge holds has been reported as the merchant's already.
    let cost = if payment.is_finished() { less_fee } else { shortfall };
    let details = EventDetails {
        refund: Some(transfer),
        out_refund_no: refund.out_refund_no,
        reason: refund.reason,
        ..EventDetails::costing(cost, returned_fee)
    };
    let event = body.report_with(EventKind::ChargeRefunded { amount, refunded }, details);
    Ok(body
        .step(order.due)
        .post(movement.strict())
        .with(record)
        .with(index)
        .with(key)
        .report(event))
}

/// The most that a merchant key may refund while partners hold shares: what the merchant still has
/// of the payment. Any more would move the merchant's other money to a payer and to partners that
/// the key's holder can choose.
fn left_after_sharing(body: &Body, payment: &Payment) -> Option<u64> {
    let partners = body.partners.iter().filter(|(partner, _)| *partner != body.terms.merchant);
    let shared = partners.map(|(_, share)| *share).reduce(u64::saturating_add)?;
    let gone = [shared, payment.refunded(), body.fee_taken];
    Some(gone.into_iter().fold(body.terms.amount.minor(), u64::saturating_sub))
}

/// A used number is reported before any other rule, so a repeated request always gets the same
/// answer.
fn check_request(
    charge: OrderId,
    merchant: AccountId,
    request: &RefundRequest,
    present: Present<'_>,
) -> Result<(), Rejection> {
    if request.reason.len() > REASON_BYTES_MAX {
        return Err(Rejection::InvalidCommand);
    }
    let Some(number) = &request.number else { return Ok(()) };
    if number.merchant != merchant || !is_refund_no(&number.out_refund_no) {
        return Err(Rejection::InvalidCommand);
    }
    let Some(used) = present.newest(number.parent()) else { return Ok(()) };
    match NumberedRefund::read(used) {
        Some(first) if (first.charge, first.amount) == (charge, request.amount) => {
            let TransferId { index, position, .. } = first.transfer;
            Err(Rejection::RefundExists { index, position: position.into() })
        }
        Some(_) | None => Err(Rejection::RefundNoConflict),
    }
}

fn child(parent: Parent, record: &impl Encode) -> Effect {
    let mut value = Vec::with_capacity(64);
    codec::put_cold(record, &mut value);
    Effect::Child(parent, value)
}
