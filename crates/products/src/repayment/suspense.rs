//! Clearing suspense 销账, once the operator has found the account that a bank's payment belongs to.
//!
//! ```text
//! an unrequested card debit           released to an account
//! a late or unrequested payout        collected from an account, by a transfer to this order, or from a closed wallet's closure
//! the bank debited less than booked   collected
//! the bank paid out less than booked  released
//! ```
//!
//! The order that booked the payment has ended, so a separate order clears it. There is one for
//! each payment. It ends when the whole amount has moved, so a payment is cleared only once, even
//! under different idempotency keys.

use ledger::{
    AccountId, AccountKind, Amount, Clearing, Effect, Feature, Movement, Order, OrderId, Payout,
    Present, RETENTION_MS, Rejection, Step, Time, codec,
};

use super::course::Bank;
use super::order::{Action, Body, DAY_MS, Terms, encode};
use crate::bank::Fate;
use crate::event::EventKind;
use crate::event::repayment::Kind;

/// How long a payment can be cleared. The ledger must still retain an earlier clearing of it.
const CLEAR_MS: u64 = RETENTION_MS - DAY_MS;

/// The terms of the order that clears what an ended order booked to suspense. `None` if it booked
/// nothing there.
#[must_use]
pub fn clearing(order: &Order, now: Time) -> Option<Terms> {
    let body = Body::of(order);
    if let Some((shortfall, (_, booked_at))) = body.shortfall().zip(body.progress.first()) {
        return (now < booked_at.plus_ms(CLEAR_MS))
            .then(|| of_shortfall(&body.terms, shortfall.amount));
    }
    order.ended_at.filter(|at| now < at.plus_ms(CLEAR_MS) && !body.recovery.is_doubt)?;
    let Body { terms, course, .. } = body;
    if terms.kind == Kind::Unlisted {
        // A missing debit is cleared like a payout, and a missing payout like a debit.
        return Some(Terms { kind: Kind::Clearing, from: terms.to, to: terms.from, ..terms });
    }
    let is_unasked = terms.kind == Kind::Unasked && terms.payee.is_none();
    if !is_unasked && course?.payment(Bank::Cards)?.fate() != Fate::PaidLate {
        return None;
    }
    let from = terms.from.filter(|_| is_unasked);
    Some(Terms { kind: Kind::Clearing, fee: 0, from, counted: None, ..terms })
}

/// The terms of the order that clears what a wallet lacked of a lost payout.
pub(super) fn of_shortfall(payout: &Terms, amount: Amount) -> Terms {
    Terms { kind: Kind::Clearing, amount, fee: 0, payee: None, counted: None, ..payout.clone() }
}

/// The leg and the notice with which an order covers a payout for a wallet. An order cannot pay another, so the money passes
/// through suspense, from which the case takes it in the same entry.
pub(crate) fn pay_through(case: OrderId, wallet: AccountId, amount: Amount) -> (Clearing, Effect) {
    let passes = Clearing { debit: None, credit: Some(AccountKind::Suspense), amount };
    (passes, Effect::Tell(case, encode(&wallet)))
}

/// The terms of the order that corrects a payment's booking to the amount that the bank's files
/// list, in minor units. `None` if there is nothing more to book.
///
/// `first` is an earlier correction. A second one is made only for a payment that was missing
/// altogether and is listed later.
///
/// # Errors
/// [`Rejection::OrderNotFound`] unless the payment is booked as paid by that bank.
pub fn correction(
    order: &Order,
    bank: u16,
    side: Bank,
    listed: u64,
    first: Option<&Order>,
) -> Result<Option<Terms>, Rejection> {
    let Body { terms, course, .. } = Body::of(order);
    let fate = course.and_then(|course| course.payment(side)).map(|payment| payment.fate());
    let card = terms.card(side).filter(|card| card.bank == bank).cloned();
    if card.is_none() || !matches!(fate, Some(Fate::Paid | Fate::PaidLate)) {
        return Err(Rejection::OrderNotFound);
    }
    let (asked, from, to) = match side {
        Bank::Payers => (terms.whole()?, card, None),
        Bank::Cards => (terms.amount, None, card),
    };
    let booked = match first.map(|first| Body::of(first).terms) {
        None => asked.minor(),
        Some(first) if first.kind == Kind::Unlisted && first.amount == asked => 0,
        Some(_) => return Ok(None),
    };
    if listed == booked {
        return Ok(None);
    }
    let kind = if listed < booked { Kind::Unlisted } else { Kind::Unasked };
    let amount = Amount::from_minor(listed.abs_diff(booked))?;
    Ok(Some(Terms { kind, amount, fee: 0, from, to, payee: None, counted: None, ..terms }))
}

/// Books a missing debit as a receivable, and a missing payout as a liability in suspense.
pub(super) fn unlisted(Terms { from, to, amount, .. }: &Terms) -> Step {
    let short = from.iter().map(|card| (AccountKind::Late, AccountKind::BankIn(card.bank)));
    let long = to.iter().map(|card| (AccountKind::BankOut(card.bank), AccountKind::Suspense));
    let clear =
        |(debit, credit)| Clearing { debit: Some(debit), credit: Some(credit), amount: *amount };
    Step::END.post(Movement::clear(short.chain(long).map(clear)))
}

/// The account that an action pays.
pub(super) fn payee(action: &[u8]) -> Option<AccountId> {
    let Ok(Action::Release(payee)) = codec::get_hot(action) else { return None };
    Some(payee)
}

pub(super) fn make(terms: Terms, now: Time) -> Result<Step, Rejection> {
    if terms.from.is_some() == terms.to.is_some() {
        return Err(Rejection::InvalidCommand);
    }
    Ok(Body::new(terms, None, now).step(None))
}

/// Releases money in suspense to an account.
pub(super) fn release(
    order: &Order,
    receiver: AccountId,
    present: Present<'_>,
) -> Result<Step, Rejection> {
    let mut body = Body::of(order);
    let Terms { kind, amount, ref from, .. } = body.terms;
    if kind != Kind::Clearing || from.is_none() || order.ended_at.is_some() {
        return Err(Rejection::OrderNotPayable);
    }
    if AccountKind::reserves(receiver) || OrderId::of_payee(receiver).is_some() {
        return Err(Rejection::AccountNotFound);
    }
    body.terms.account = receiver;
    // A closed wallet takes only refunds, into its closure. A wallet's own lost debits are in its slot.
    let is_for_closure = present.has(Feature::LateRefunds)
        && receiver.slot() == order.id.slot()
        && present.account(receiver).is_some_and(|it| it.closed);
    let payout = [Payout { receiver, amount }];
    let payout = if is_for_closure { Movement::refund(payout) } else { Movement::pay(payout) };
    let payout = payout.after_clearing([Clearing {
        debit: Some(AccountKind::Suspense),
        credit: None,
        amount,
    }]);
    let event = EventKind::SuspenseReleased { amount }.to(receiver);
    // Only the operator can release, and to any tenant. Time zero predates every isolation rule.
    Ok(body.step(present.now).post(payout.agreed_at(Time(0)).strict()).report(event).end())
}

/// The amount of a payout that an open order is waiting to collect.
#[must_use]
pub fn uncollected(order: &Order) -> Option<Amount> {
    let terms = (order.kind() == AccountKind::Repayment).then(|| Body::of(order).terms)?;
    // A clearing has no deadline until it has its money.
    let is_waiting = terms.kind == Kind::Clearing && terms.to.is_some() && order.due.is_none();
    is_waiting.then_some(terms.amount)
}

/// Accepts a transfer that covers a bank's payout. The order becomes due at once, so it is booked
/// in the same entry.
pub(super) fn collect(
    order: &Order,
    payer: AccountId,
    amount: Amount,
    now: Time,
) -> Result<Step, Rejection> {
    let mut body = Body::of(order);
    if uncollected(order) != Some(amount) {
        return Err(Rejection::OrderNotPayable);
    }
    body.terms.account = payer;
    Ok(body.step(now))
}

/// Hears from [another order](pay_through) that it has put the whole amount into suspense. The message is its wallet.
pub(super) fn paid_through(order: &Order, said: &[u8], now: Time) -> Result<Step, Rejection> {
    let mut body = Body::of(order);
    body.terms.account = codec::get_hot(said).map_err(|_| Rejection::InvalidCommand)?;
    Ok(body.step(now))
}

pub(super) fn collected(order: &Order, &Terms { account, amount, .. }: &Terms) -> Step {
    let debit = (order.balance == 0).then_some(AccountKind::Suspense);
    let clears = [Clearing { debit, credit: Some(AccountKind::Late), amount }];
    let event = EventKind::SuspenseCollected { amount }.to(account);
    Step::END.post(Movement::clear(clears)).report(event)
}
