//! The way out of suspense 销账: the operator has found whose a bank's payment is.
//!
//! ```text
//! the bank took in, nobody asked      Dr SUS, Cr WAL: released to an account
//! the bank paid out, late or unasked  Dr WAL, Cr SUS: collected by a transfer to this order
//! ```
//!
//! The order that booked the payment has ended, so an order of its own clears it. There is one for each payment; it waits until the whole
//! amount has moved and then ends, so that happens once under any number of keys.

use ledger::{
    AccountId, AccountKind, Amount, Clearing, Order, OrderId, Payout, RETENTION_MS, Rejection,
    Step, Time, codec,
};

use super::course::Bank;
use super::order::{Action, Body, DAY_MS, Kind, Terms};
use crate::appended::Appended;
use crate::bank::Fate;

/// For how long a payment can be cleared: the ledger must not have forgotten that it was.
const CLEAR_MS: u64 = RETENTION_MS - DAY_MS;

/// The terms of the order that clears what an ended one has booked to suspense; `None` when it has booked nothing there.
#[must_use]
pub fn clearing(order: &Order, now: Time) -> Option<Terms> {
    order.ended_at.filter(|at| now < at.plus_ms(CLEAR_MS))?;
    let Body { terms, course, .. } = Body::of(order);
    let is_unasked = terms.kind == Kind::Unasked && terms.payee.is_none();
    if !is_unasked && course?.payment(Bank::Cards)?.fate() != Fate::PaidLate {
        return None;
    }
    let from = terms.from.filter(|_| is_unasked);
    Some(Terms { kind: Kind::Clearing, fee: 0, from, counted: None, ..terms })
}

/// Whom an action pays.
pub(crate) fn payee(action: &[u8]) -> Option<AccountId> {
    let Ok(Action::Release(payee)) = codec::get_hot(action) else { return None };
    Some(payee)
}

pub(super) fn make(terms: Terms, now: Time) -> Result<Step, Rejection> {
    if terms.from.is_some() == terms.to.is_some() {
        return Err(Rejection::InvalidCommand);
    }
    let (progress, refunds) = (Vec::new(), Appended::default());
    Ok(Step { due: None, ..Body { terms, course: None, until: now, progress, refunds }.step(now) })
}

/// What a bank has taken in goes to an account.
pub(super) fn release(order: &Order, receiver: AccountId, now: Time) -> Result<Step, Rejection> {
    let mut body = Body::of(order);
    let Terms { kind, amount, ref from, .. } = body.terms;
    if kind != Kind::Clearing || from.is_none() || order.ended_at.is_some() {
        return Err(Rejection::OrderNotPayable);
    }
    if AccountKind::reserves(receiver) || OrderId::of_payee(receiver).is_some() {
        return Err(Rejection::AccountNotFound);
    }
    body.terms.account = receiver;
    let clears = vec![Clearing { debit: Some(AccountKind::Suspense), credit: None, amount }];
    let pays = vec![Payout { receiver, amount }];
    Ok(Step { clears, pays, insists: true, ends: true, ..body.step(now) })
}

/// Somebody pays what a bank has paid out. It is due now, so the ledger books it in the same entry.
pub(super) fn collect(
    order: &Order,
    (payer, amount): (AccountId, Amount),
    now: Time,
) -> Result<Step, Rejection> {
    let mut body = Body::of(order);
    if body.terms.to.is_none() || order.balance > 0 || amount != body.terms.amount {
        return Err(Rejection::OrderNotPayable);
    }
    body.terms.account = payer;
    Ok(body.step(now))
}

pub(super) fn collected(amount: Amount) -> Step {
    let clears = vec![Clearing { debit: None, credit: Some(AccountKind::Late), amount }];
    Step { clears, ends: true, ..Step::default() }
}
