//! Refunds by the original route 原路退回: what a card has paid goes back to the card.
//!
//! A card's payment of a charge or an envelope stays open for as long as that can refund it. A refund reaches the payer's account like
//! any other; the ledger tells the payment, which sends it on to the card by an order of its own, without a fee and outside all limits.
//! If the account cannot pay, because it is frozen for instance, or the bank declines, the money stays in the account. If the account
//! cannot take the refund, because it is closed or full, that is unclaimed money, and the card hears nothing of it.

use bincode::{Decode, Encode};
use ledger::{
    AccountKind, Amount, Draw, Effect, Making, OrderId, RefundWatch, Rejection, Step, Time, codec,
};

use super::course::State;
use super::order::{Body, DAY_MS, Kind, Terms, tell_customer};
use crate::envelope::OPEN_MS;
use crate::merchant::REFUND_DAYS;
use crate::service_order::{charge_of, is_service_order};

/// How much longer a payment waits than its payee refunds: a last day ends at midnight, and the payee's shard may be behind.
const GRACE_MS: u64 = 2 * DAY_MS;

/// What has come back of a payment by a card.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct Refunds {
    /// Whether the customer's record was told that the payment is done.
    is_told: bool,
    /// What has reached the account, in minor units: never more than the card has paid.
    arrived: u64,
    /// How much of that was sent on, or left in the account for good.
    handled: u64,
}

/// A refund can overtake the answer to its payment, so a payment watches from the moment at which it pays.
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

/// Whether this is the one payment of a charge, with nothing left to do but wait for refunds.
pub(super) fn awaits_charge_refunds(body: &Body) -> bool {
    let is_its_payment = |RefundWatch { of, .. }| {
        let is_for_service =
            body.terms.payee.and_then(OrderId::of_payee).is_some_and(is_service_order);
        of.kind() == Some(AccountKind::Charge)
            && (is_for_service || body.terms.payee == Some(of.payee()))
    };
    body.refunds.is_told && watches(body).is_some_and(is_its_payment)
}

/// A refund has reached the account. The payment is due now, so the ledger asks at once what to do.
pub(super) fn arrived(mut body: Body, said: &[u8], now: Time) -> Result<Step, Rejection> {
    let amount: Amount = codec::get_hot(said).map_err(|_| Rejection::InvalidCommand)?;
    let refunds = &mut body.refunds;
    refunds.arrived = refunds.arrived.saturating_add(amount.minor()).min(body.terms.amount.minor());
    Ok(body.step(now))
}

/// What a payment that is done does when it is due; `None` when its payee never refunds.
pub(super) fn go_on(mut body: Body, now: Time) -> Option<Step> {
    let (_, for_ms) = refunder(&body.terms)?;
    let Refunds { is_told, arrived, handled } = body.refunds;
    let owed = Amount::from_minor(arrived.saturating_sub(handled)).ok();
    if !is_told {
        // In a step of its own: one that makes an order may be refused as a whole.
        body.refunds.is_told = true;
        body.until = now.plus_ms(for_ms).plus_ms(GRACE_MS);
        let due = if owed.is_some() { now.plus_ms(1) } else { body.until };
        return Some(body.step(due).with(tell_customer(&body, true)));
    }
    let makes =
        owed.map(|amount| card_refund(&body.terms, Draw { payer: body.terms.account, amount }));
    Some(wait(body, now).with(makes))
}

/// Ends a payment that a freeze has stopped, and refunds the card out of the payment's own balance.
pub(super) fn return_to_card(balance: Draw, body: &Body, now: Time) -> Step {
    body.step(now).with(card_refund(&body.terms, balance)).with(tell_customer(body, false)).end()
}

/// The order that sends money back to the card of a payment.
fn card_refund(payment: &Terms, paid: Draw) -> Effect {
    let (kind, account, to) = (Kind::Refund, payment.account, payment.from.clone());
    let (amount, fee, from, payee, counted) = (paid.amount, 0, None, None, None);
    let terms = Terms { kind, account, amount, fee, from, to, payee, counted }.encode();
    Effect::Make(Making { kind: AccountKind::Repayment.into(), terms, paid: Some(paid) })
}

/// All that has arrived is handled: the payment waits for more, if more can come.
pub(super) fn wait(mut body: Body, now: Time) -> Step {
    let refunds = &mut body.refunds;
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
