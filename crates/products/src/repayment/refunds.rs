//! Refunds by the original route 原路退回: a card payment is refunded to the card.
//!
//! A card payment of a charge or an envelope stays open for as long as that order can refund it. A
//! refund reaches the payer's account like any other. The ledger then notifies the payment, which
//! forwards the money to the card in a separate order, without a fee and outside all limits.
//!
//! If the account cannot pay, for example because it is frozen, or if the bank declines, the money
//! stays in the account. The refund of a closed wallet is in its closure, which is asked to forward it.
//! One that a full account cannot take becomes unclaimed funds, and is not sent to the card.
//!
//! A refund that a restore has lost is [recovered](super::recovery). In a cluster that was restored without gates, the refunds of
//! every earlier payment stay in the account instead.

use bincode::{Decode, Encode};
use ledger::{
    AccountKind, Amount, Draw, Effect, Feature, Making, Movement, Order, OrderId, Payout, Present,
    RefundWatch, Rejection, Step, Time, codec,
};

use super::order::{Body, DAY_MS, Terms, tell_customer};
use super::recovery;
use crate::envelope::OPEN_MS;
use crate::event::repayment::{Kind, State};
use crate::model::charge::REFUND_DAYS;
use crate::model::ids::{Wallet, charge_of, is_service_order};
use crate::model::restore::may_have_run;

/// How long a payment outlasts its payee's refund period. The last day ends at midnight, and the
/// payee's shard may lag.
const GRACE_MS: u64 = 2 * DAY_MS;

/// The refunds of a card payment.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct Refunds {
    /// Whether the customer record was notified that the payment is done.
    is_told: bool,
    /// The refunds that have reached the account, in minor units. Never more than the card paid.
    arrived: u64,
    /// The part of `arrived` that was forwarded, or left in the account for good.
    handled: u64,
}

impl Refunds {
    pub(super) const fn unhandled(self) -> u64 {
        self.arrived.saturating_sub(self.handled)
    }

    /// Marks up to this much of what has arrived as handled, and returns how much that is.
    pub(super) fn handle(&mut self, minor: u64) -> u64 {
        let part = minor.min(self.unhandled());
        self.handled = self.handled.saturating_add(part);
        part
    }
}

/// A refund can overtake the payment's result, so the watch starts when the payment is sent.
pub(super) fn watches(&Body { ref terms, course, .. }: &Body) -> Option<RefundWatch> {
    let (of, _) = refunder(terms)?;
    let state = course?.state();
    let is_pending = state == State::Paying;
    (is_pending || state == State::Done).then_some(RefundWatch {
        of,
        to: terms.account,
        is_pending,
    })
}

/// Whether this is a charge's only payment, and it is just waiting for refunds.
pub(super) fn awaits_charge_refunds(body: &Body) -> bool {
    let is_its_payment = |RefundWatch { of, .. }| {
        let is_for_service =
            body.terms.payee.and_then(OrderId::of_payee).is_some_and(is_service_order);
        of.kind() == Some(AccountKind::Charge)
            && (is_for_service || body.terms.payee == Some(of.payee()))
    };
    body.refunds.is_told
        && !body.recovery.keeps_refunds
        && watches(body).is_some_and(is_its_payment)
}

/// Records a refund that has reached the account. The payment becomes due at once, to forward it.
pub(super) fn arrived(mut body: Body, said: &[u8], now: Time) -> Result<Step, Rejection> {
    let amount: Amount = codec::get_hot(said).map_err(|_| Rejection::InvalidCommand)?;
    let refunds = &mut body.refunds;
    refunds.arrived = refunds.arrived.saturating_add(amount.minor()).min(body.terms.amount.minor());
    Ok(body.step(now))
}

/// The step of a completed payment at its deadline. `None` if its payee never refunds.
pub(super) fn on_deadline(id: OrderId, mut body: Body, present: Present<'_>) -> Option<Step> {
    let now = present.now;
    let (_, for_ms) = refunder(&body.terms)?;
    let Refunds { is_told, arrived, handled } = body.refunds;
    let owed = Amount::from_minor(arrived.saturating_sub(handled)).ok();
    if !is_told {
        // Notify in a separate step, because a step that creates an order can be rejected as a
        // whole.
        body.refunds.is_told = true;
        body.until = now.plus_ms(for_ms).plus_ms(GRACE_MS);
        let due = if owed.is_some() { now.plus_ms(1) } else { body.until };
        return Some(body.step(due).with(tell_customer(&body, true)));
    }
    if let Some(step) = recovery::pay_claim(&body, arrived.saturating_sub(handled), present) {
        return Some(step);
    }
    let may_be_refunded = may_have_run(body.course?.made_at(), present);
    let forwards =
        owed.filter(|_| !may_be_refunded).map(|amount| forward(id, &body.terms, amount, present));
    Some(wait(body, now).with(forwards))
}

fn forward(id: OrderId, payment: &Terms, amount: Amount, present: Present<'_>) -> Effect {
    let account = payment.account;
    let closed =
        present.account(account).filter(|it| it.closed && present.has(Feature::LateRefunds));
    let Some((wallet, card)) = closed.zip(payment.from.as_ref()) else {
        return card_refund(id, payment, Draw { payer: account, amount }, false, present);
    };
    let mut message = Vec::new();
    codec::put_hot(&(amount, card), &mut message);
    Effect::Send(Wallet { tenant: wallet.tenant, account }.closure(), message)
}

/// Whether the payee has refused a card payment, whose money is now in the account and has yet to go back to the card.
pub(super) fn is_returning(order: &Order, body: &Body, present: Present<'_>) -> bool {
    let is_refused = body.course.is_some_and(|course| {
        course.state() == State::Refunded && !may_have_run(course.made_at(), present)
    });
    is_refused
        && body.terms.kind == Kind::Payment
        && order.balance == 0
        && !body.recovery.must_keep_money()
        && body.refunds.handled == 0
        && present.has(Feature::ExclusiveCardPayments)
}

/// Gives that up, because the account cannot pay. The payment ends at its next step.
pub(super) fn keep_in_account(mut body: Body, now: Time) -> Step {
    let minor = body.terms.amount.minor();
    (body.refunds.arrived, body.refunds.handled) = (minor, minor);
    body.step(now.plus_ms(1))
}

/// Ends a payment that has not reached its payee, and refunds the card. If a freeze has stopped it, the money is in the payment's own balance.
pub(super) fn return_to_card(
    id: OrderId,
    balance: Draw,
    body: &Body,
    present: Present<'_>,
) -> Step {
    let may_be_returned = body.course.is_some_and(|course| may_have_run(course.made_at(), present));
    let refund = if may_be_returned || body.recovery.must_keep_money() {
        let (receiver, amount) = (body.terms.account, balance.amount);
        Effect::Post(Movement::refund([Payout { receiver, amount }]))
    } else {
        card_refund(id, &body.terms, balance, true, present)
    };
    body.step(present.now).with(refund).with(tell_customer(body, false)).end()
}

/// The order that sends money back to the card of a payment. Its note says if the payee has refused that, for a recovery.
fn card_refund(
    id: OrderId,
    payment: &Terms,
    paid: Draw,
    is_refused: bool,
    present: Present<'_>,
) -> Effect {
    let mut terms = Terms::refund(id, payment.account, payment.from.clone(), paid.amount, present);
    if let Some((_, note)) = &mut terms.counted {
        note.extend(is_refused.then_some(1_u8));
    }
    let terms = terms.encode();
    Effect::Make(Making { kind: AccountKind::Repayment.into(), terms, paid: Some(paid) })
}

/// Marks all arrived refunds as handled. The payment ends unless more can come.
pub(super) fn wait(mut body: Body, now: Time) -> Step {
    let refunds = &mut body.refunds;
    body.recovery.drop_claims(refunds.arrived.saturating_sub(refunds.handled));
    refunds.handled = refunds.arrived;
    let ends = refunds.handled == body.terms.amount.minor() || body.until <= now;
    let step = body.step(body.until);
    if ends { step.end() } else { step }
}

/// The order that may refund a payment, and for how many milliseconds.
fn refunder(terms: &Terms) -> Option<(OrderId, u64)> {
    let payee = OrderId::of_payee(terms.payee?)?;
    let payee = if is_service_order(payee) { charge_of(payee) } else { payee };
    let kind = payee.kind()?;
    if kind == AccountKind::Charge {
        return Some((payee, DAY_MS.saturating_mul(REFUND_DAYS.into())));
    }
    (kind == AccountKind::Envelope).then_some((payee, OPEN_MS))
}
