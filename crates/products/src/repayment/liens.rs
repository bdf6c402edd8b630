//! Keeps a customer from spending what a lost payout [without a note](super::unnoted) has already brought to the card.
//!
//! The payout's doubt takes its amount out of the card's wallet: what is there at once, and the rest when it comes. The payout may have
//! been a refund, and a daily file does not even name the card. So a card payment also keeps the refunds that it gets meanwhile.
//! When the operator names the wallet, either of them pays the case. Whatever is left goes back.

use ledger::directory::GateState;
use ledger::{Amount, Draw, Effect, Movement, Order, OrderId, Present, Step, Time};

use super::order::Body;
use super::recovery::drawable;
use super::{suspense, unnoted};
use crate::event::repayment::{Kind, State};
use crate::model::pause::{look_seldom, next_look};

fn uncollected(case: OrderId, present: Present<'_>) -> Option<Amount> {
    present.open_order(case).and_then(suspense::uncollected)
}

/// The draw that brings an order's balance as near to this sum as the wallet allows.
pub(super) fn top_up(order: &Order, body: &Body, sum: u64, present: Present<'_>) -> Option<Draw> {
    let payer = body.terms.account;
    let more = drawable(present.account(payer), order).min(sum.saturating_sub(order.balance));
    Some(Draw { payer, amount: Amount::from_minor(more).ok()? })
}

/// The step of a doubt before its end.
pub(super) fn secure(order: &Order, body: &Body, present: Present<'_>) -> Step {
    let (amount, case) = (body.terms.amount, body.recovery.case);
    let is_owed = case.is_none_or(|case| uncollected(case, present) == Some(amount));
    if !is_owed || body.recovery.tenant.is_none() {
        return body.step(body.until).post(unnoted::release(order, body));
    }
    let draw = top_up(order, body, amount.minor(), present);
    let held = order.balance.saturating_add(draw.map_or(0, |it| it.amount.minor()));
    let drawn = Movement::default().after_drawing(draw);
    if held < amount.minor() {
        let since = body.until.minus_ms(unnoted::DOUBT_MS);
        return body.step(look_seldom(since, present.now).min(body.until)).post(drawn);
    }
    let Some(case) = case else { return body.step(body.until).post(drawn) };
    let (passes, told) = suspense::pay_through(case, body.terms.account, amount);
    body.step(body.until).post(Movement::clear([passes]).after_drawing(draw)).with(told)
}

/// The step of a card payment whose refunds such a payout may have made already.
pub(super) fn keep_refunds(order: &Order, body: &Body, present: Present<'_>) -> Option<Step> {
    let is_done = body.course?.state() == State::Done && body.terms.kind == Kind::Payment;
    let card = body.terms.from.as_ref().filter(|_| is_done)?;
    let gate = present.directory.card_gate(card.bank)?;
    let (owed, was_keeping) = (body.refunds.unhandled(), body.recovery.keeps_refunds);
    if owed == 0 && !was_keeping {
        return None;
    }
    let mut body = body.clone();
    let mut until: Option<Time> = None;
    let mut has_new_claim = false;
    if gate.state == GateState::Shut {
        until = (gate.loss.has_unnamed || was_keeping)
            .then(|| next_look(present.directory, present.now));
    } else if body.recovery.claims.is_empty() {
        for (end, case) in unnoted::unsecured_payouts(body.terms.account, card, present) {
            match case.map(|case| (case, uncollected(case, present))) {
                Some((case, Some(amount))) if amount.minor() <= owed => {
                    body.recovery.claims.push((case, amount));
                    has_new_claim = true;
                }
                Some((_, None)) => {}
                Some((_, Some(_))) | None => until = until.max(Some(end)),
            }
        }
    }
    if let Some(until) = until.filter(|_| owed > 0 && !has_new_claim) {
        body.recovery.keeps_refunds = true;
        let draw = top_up(order, &body, owed, present);
        return Some(body.step(until).post(Movement::default().after_drawing(draw)));
    }
    if !(was_keeping || has_new_claim) {
        return None;
    }
    // The message has the claim paid in this entry, before any request can spend that money.
    body.recovery.keeps_refunds = false;
    let step = body.step(present.now.plus_ms(1)).post(unnoted::release(order, &body));
    Some(step.with(Effect::Send(order.id, Vec::new())))
}
