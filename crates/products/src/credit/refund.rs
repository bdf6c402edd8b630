//! Refunds of a purchase that a credit line paid straight to an account.
//!
//! Such a purchase has no charge to count its refunds, so its first refund creates this order on the
//! merchant's shard. The order passes money from the merchant's account to the line as a charge does,
//! and ends when the purchase is too old to be refunded.

use bincode::{Decode, Encode};
use ledger::{
    AccountId, Amount, Currency, Draw, Effect, Feature, Input, Movement, Order, OrderId, Payout,
    Present, Product, Rejection, Step, SubKind, Time, TransferId, Trigger, codec,
};
use sha2::{Digest, Sha256};

use crate::model::calendar::BusinessDate;
use crate::model::charge::REFUND_DAYS;

/// A purchase, as a gateway has read it from its transfer. The order's id must be [`order_id`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Terms {
    /// The transfer that paid it.
    pub purchase: TransferId,
    pub paid_at: Time,
    /// The line that paid.
    pub line: OrderId,
    /// The account that was paid.
    pub merchant: AccountId,
    pub amount: Amount,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Action {
    /// Refunds this amount, or all that is left.
    Refund(Option<(Amount, Currency)>),
}

/// The stored state of a refunded purchase.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Body {
    pub terms: Terms,
    /// The sum of its refunds, in minor units.
    pub refunded: u64,
}

impl Terms {
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        encode(self)
    }

    fn deadline(&self) -> Time {
        BusinessDate::at(self.paid_at).plus_days(REFUND_DAYS.saturating_add(1)).start()
    }
}

impl Action {
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        encode(self)
    }
}

/// The id of the order that refunds a purchase. It is in the merchant's slot.
#[must_use]
pub fn order_id(purchase: TransferId, merchant: AccountId) -> OrderId {
    let digest = Sha256::new()
        .chain_update(b"paycore/credit-refund")
        .chain_update(encode(&(purchase, merchant)))
        .finalize();
    let bits = digest.iter().take(16).fold(0, |bits, byte| bits << 8 | u128::from(*byte));
    OrderId::of_kind(SubKind::PurchaseRefund.into(), bits, merchant.slot())
}

#[must_use]
pub fn is_refund_order(id: OrderId) -> bool {
    id.product() == Some(SubKind::PurchaseRefund.into())
}

pub(crate) struct PurchaseRefunds;

impl Product for PurchaseRefunds {
    fn decide(
        &self,
        order: &Order,
        trigger: Trigger<'_>,
        present: Present<'_>,
    ) -> Result<Step, Rejection> {
        match trigger {
            Trigger::Made { terms, .. } => make(order.id, decode(terms)?, present.now),
            Trigger::Asked(action) => refund(order, decode(action)?, present.now),
            Trigger::Due => Ok(Step::END),
            Trigger::Paid { .. }
            | Trigger::Told(_)
            | Trigger::Received { .. }
            | Trigger::Undelivered { .. }
            | Trigger::Refused(_)
            | Trigger::Spent { .. } => Err(Rejection::InvalidCommand),
        }
    }

    fn level(&self, _: Input<'_>) -> u32 {
        Feature::CreditServicing.level()
    }

    fn may_sleep(&self, _: &Order) -> bool {
        true
    }

    /// Every refund begins by creating the order, so it may exist already.
    fn made_again(
        &self,
        order: &Order,
        _: Currency,
        terms: &[u8],
        _: Present<'_>,
    ) -> Result<(), Rejection> {
        let is_same = decode::<Body>(&order.body)?.terms == decode(terms)?;
        if is_same { Ok(()) } else { Err(Rejection::OrderExists) }
    }
}

fn make(id: OrderId, terms: Terms, now: Time) -> Result<Step, Rejection> {
    if id != order_id(terms.purchase, terms.merchant) || !terms.line.is_lender() {
        return Err(Rejection::InvalidCommand);
    }
    if terms.deadline() <= now {
        return Err(Rejection::RefundTooLate);
    }
    let step = Step::new(encode(&Body { terms, refunded: 0 }), terms.deadline());
    Ok(step.with(Effect::RequireOwner(terms.merchant)))
}

fn refund(order: &Order, Action::Refund(asked): Action, now: Time) -> Result<Step, Rejection> {
    let Body { terms, refunded } = decode(&order.body)?;
    if terms.deadline() <= now {
        return Err(Rejection::RefundTooLate);
    }
    if asked.is_some_and(|(_, currency)| currency != order.currency) {
        return Err(Rejection::CurrencyMismatch);
    }
    let left = terms.amount.minor().saturating_sub(refunded);
    let rest = Amount::from_minor(left).unwrap_or(terms.amount);
    let amount = asked.map_or(rest, |(amount, _)| amount);
    if amount.minor() > left {
        return Err(Rejection::RefundExceeded { left, requested: amount.minor() });
    }
    let movement = Movement::refund([Payout { receiver: terms.line.payee(), amount }])
        .after_drawing(Some(Draw { payer: terms.merchant, amount }));
    let body = Body { terms, refunded: refunded.saturating_add(amount.minor()) };
    Ok(Step::new(encode(&body), order.due).post(movement.strict()))
}

fn encode(content: &impl Encode) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(80);
    codec::put_hot(content, &mut bytes);
    bytes
}

fn decode<T: Decode<()>>(bytes: &[u8]) -> Result<T, Rejection> {
    codec::get_hot(bytes).map_err(|_| Rejection::InvalidCommand)
}
