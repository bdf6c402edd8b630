//! Repayments, withdrawals and top-ups as orders of the ledger's: money between an account and a card, or from one card to another.
//!
//! The payer pays when it is made, or his card's bank is asked for the money. From then on the shard's leader asks a bank for each payment,
//! under one name however often: at once, and then ever less often, until the bank has said for certain what it did.
//!
//! ```text
//! made ──paid──▶ under way ──the bank has paid──▶ over: the card is repaid
//!   └─15 min─▶ over    └──it never will──▶ refunded ──3 days──▶ over
//! ```
//!
//! For three days after a bank has not paid it is asked once a day whether it has all the same. What it has paid out then is booked apart:
//! somebody owes it, and it is never taken from the payer again without his knowledge. What it has taken from a card goes to the account.
//! A repayment that has ended never changes, so what is reported later still is booked in the same way by an order of its own ([`late`]).
//!
//! When somebody pays another by a card, his bank's money goes through his account, as two entries that follow each other. What the payee
//! cannot be paid stays there. If the account was frozen while the bank was being asked, the money bypasses it and returns to the card.

use bincode::{Decode, Encode};
use ledger::{
    AccountId, AccountKind, Amount, Clearing, Currency, Draw, Effect, Feature, FreezeScope, Input,
    Limit, Links, Movement, Order, OrderId, Payout, Present, Product, Rejection, Spending, Step,
    Time, Trigger, codec,
};

use crate::bank::{BankPayment, Fate, Word};
use crate::event::EventKind;
use crate::feature;
use crate::repayment::cost::Funding;
use crate::repayment::course::{Bank, Course, Goal, Move, State};
use crate::repayment::refunds::{self, Refunds};
use crate::repayment::{credit, settlement, suspense};
use crate::tables::Cards;

/// How long a repayment waits to be paid: 15 minutes in log time.
pub const PAY_MS: u64 = 15 * 60 * 1_000;

/// How long after a bank has not paid it is asked whether it has all the same: 3 days in log time.
pub const LATE_MS: u64 = 3 * DAY_MS;

/// How long a bank may take to make a payment at the most: a day.
pub const WINDOW_MS_MAX: u32 = 24 * 60 * 60 * 1_000;

/// Bytes of what a bank calls a card at the most.
pub const CARD_BYTES_MAX: usize = 64;

pub(super) const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

/// However far log time has jumped, a bank is not asked again before this.
const INQUIRY_MS_MIN: u64 = 5 * 1_000;

/// What it is for whoever asks for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Kind {
    /// A credit card is repaid 还款.
    Repayment,
    /// Money goes from the account to a card 提现.
    Withdrawal,
    /// Money comes from a card into the account 充值.
    TopUp,
    /// Somebody is paid by a card 快捷支付.
    Payment,
    /// A bank has moved money that nobody had asked it for: written down until somebody says whose it is 挂账.
    /// Also a payment reported after its repayment had ended; a card debit then goes to the payee, who owns the card.
    Unasked,
    /// What a card has paid goes back to it.
    Refund,
    /// The operator clears a bank's payment out of suspense.
    Clearing,
    /// A bank's files lack a payment that was booked, or a part of it: taken off the bank's account, into suspense.
    Unlisted,
    /// A bank settles what it has taken in, or paid out, on a day.
    Settlement,
}

/// A card at its bank.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct BankCard {
    /// Its bank, by the number that the cluster's configuration gives it.
    pub bank: u16,
    /// What the bank calls the card: 1 to [`CARD_BYTES_MAX`] visible ASCII characters, and never the card's number.
    pub card: String,
    /// How long after it was first asked the bank may still pay, 1 to [`WINDOW_MS_MAX`] ms.
    pub window_ms: u32,
}

/// What a repayment is made with.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Terms {
    /// What it is.
    pub kind: Kind,
    /// Whose account it is.
    pub account: AccountId,
    /// How much.
    pub amount: Amount,
    /// What it costs beside that, in minor units.
    pub fee: u64,
    /// The card that the money comes from; the account, when absent.
    pub from: Option<BankCard>,
    /// The card that it goes to; the account, when absent.
    pub to: Option<BankCard>,
    /// Whom it goes to through the account, of a payment: an account, or another order.
    /// Of a closed wallet's withdrawal: the closure that gets the money back if the bank declines.
    pub payee: Option<AccountId>,
    /// The customer's record that is told how it ends, if that counts it against his limits, and what it is then reminded of.
    pub counted: Option<(OrderId, Vec<u8>)>,
}

/// How a repayment has ended, for the customer's record that has made it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ended {
    /// What the record wanted to be reminded of.
    pub note: Vec<u8>,
    /// Whether the money has gone where it was to go; otherwise its payer has it back, or never paid it.
    pub has_moved: bool,
    /// Whether a card's money has stayed in the account.
    pub is_kept: bool,
}

/// What is asked of a repayment: by the shard's leader, and by operators who have asked a bank in person.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Action {
    /// To take in what one of its banks has said.
    Hear(Bank, Word),
    /// The same of a bank that speaks by itself, by its number: it is heard of what it was asked for, and of nothing else.
    HearFrom(u16, Bank, Word),
    /// An operator says that a bank has not paid. Unlike the bank's own decline, this is accepted only from the cut-off on.
    NotPaid(Bank),
    /// An operator says whose money in suspense is.
    Release(AccountId),
}

/// What the ledger keeps of a repayment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Body {
    /// What it was made with.
    pub terms: Terms,
    /// Its course, once it was paid, or a bank was asked for the money.
    pub course: Option<Course>,
    /// Until when it waits to be paid, for a payment that comes too late, or for refunds. In log time.
    pub until: Time,
    /// Each state that it was in, and since when, the first first.
    pub progress: Vec<(State, Time)>,
    /// What has come back, of a payment by a card.
    pub(super) refunds: Refunds,
}

/// What the leader is to ask a bank for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BankCall {
    /// Which of its banks it is.
    pub side: Bank,
    /// The same by its number.
    pub bank: u16,
    /// The repayment. With the side it is the payment's name there, however often it is asked for.
    pub reference: OrderId,
    /// What the bank calls the card.
    pub card: String,
    /// How much: from the card, if it is the payer's, and else to it.
    pub amount: Amount,
    /// In what.
    pub currency: Currency,
    /// How the bank was asked for it so far.
    pub payment: BankPayment,
}

impl BankCard {
    fn is_sound(&self) -> bool {
        let Self { card, window_ms, bank: _ } = self;
        (1..=CARD_BYTES_MAX).contains(&card.len())
            && card.bytes().all(|byte| byte.is_ascii_graphic())
            && (1..=WINDOW_MS_MAX).contains(window_ms)
    }
}

impl Terms {
    /// As a command carries them.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        encode(self)
    }

    /// The amount and the fee together.
    ///
    /// # Errors
    /// When that is no amount.
    pub fn whole(&self) -> Result<Amount, Rejection> {
        Ok(Amount::from_minor(self.amount.minor().saturating_add(self.fee))?)
    }

    /// The card at one of its banks.
    #[must_use]
    pub const fn card(&self, side: Bank) -> Option<&BankCard> {
        match side {
            Bank::Payers => self.from.as_ref(),
            Bank::Cards => self.to.as_ref(),
        }
    }

    /// The closure that made this withdrawal, if one did.
    fn closure(&self) -> Option<OrderId> {
        OrderId::of_payee(self.payee?)
            .filter(|id| self.kind == Kind::Withdrawal && crate::closure::is_closure(*id))
    }

    /// How long a bank may take, in milliseconds.
    pub(super) fn window_ms(&self, side: Bank) -> u64 {
        self.card(side).map_or(0, |card| card.window_ms.into())
    }
}

impl Action {
    /// As a command carries it.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        encode(self)
    }
}

impl Body {
    /// Reads the repayment in an order.
    ///
    /// # Panics
    /// When the order is no repayment.
    #[must_use]
    pub fn of(order: &Order) -> Self {
        codec::get_hot(&order.body).expect("a repayment's body was written here")
    }

    pub(super) fn step(&self, due: impl Into<Option<Time>>) -> Step {
        Step::new(encode(self), due)
    }
}

fn encode(content: &impl Encode) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(192);
    codec::put_hot(content, &mut bytes);
    bytes
}

/// The errand of an order, if it is a repayment that a bank was asked for.
#[must_use]
pub fn errand(order: &Order) -> Option<BankCall> {
    if order.kind() != AccountKind::Repayment {
        return None;
    }
    let Body { terms, course, .. } = Body::of(order);
    let side = course?.asked();
    let payment = course?.payment(side)?;
    let amount = if side == Bank::Payers { terms.whole().ok()? } else { terms.amount };
    let BankCard { bank, card, .. } = terms.card(side)?.clone();
    let (reference, currency) = (order.id, order.currency);
    Some(BankCall { side, bank, reference, card, amount, currency, payment })
}

/// Whether an action is a bank's word about a payment whose fate is final, and stays as it is. Such a word is counted, and changes nothing.
#[must_use]
pub fn is_ignored(order: &Order, action: &[u8], now: Time) -> bool {
    let Ok(Action::Hear(side, word)) = codec::get_hot(action) else { return false };
    let payment = Body::of(order).course.and_then(|course| course.payment(side));
    let stays =
        |it: BankPayment| it.fate() != Fate::Open && it.after(word, now).fate() == it.fate();
    order.ended_at.is_some() || payment.is_some_and(stays)
}

/// The terms of the order that books a payment which a bank reports after its repayment has ended. `None` unless that payment had
/// failed: in every other case the repayment books it, or has booked it.
#[must_use]
pub fn late(order: &Order, side: Bank) -> Option<Terms> {
    let Body { terms, course, .. } = Body::of(order);
    if order.ended_at.is_none() || course?.payment(side)?.fate() != Fate::Failed {
        return None;
    }
    let whole = terms.whole().ok()?;
    let bare = Terms { kind: Kind::Unasked, fee: 0, counted: None, ..terms };
    Some(match side {
        Bank::Payers => Terms { amount: whole, to: None, payee: Some(bare.account), ..bare },
        Bank::Cards => Terms { from: None, payee: None, ..bare },
    })
}

/// The rules of money that moves through a bank.
pub(crate) struct Repayments;

impl Product for Repayments {
    /// Each new state is noted with its time, and reported to the payer.
    fn decide(
        &self,
        order: &Order,
        trigger: Trigger<'_>,
        present: Present<'_>,
    ) -> Result<Step, Rejection> {
        let step = go(order, trigger, present)?;
        let Some(after) = &step.body else { return Ok(step) };
        let mut after: Body = codec::get_hot(after).expect("it was just written");
        let state = after.course.map(|course| course.state());
        let last = after.progress.last().map(|(state, _)| *state);
        let Some(state) = state.filter(|state| last != Some(*state)) else { return Ok(step) };
        after.progress.push((state, present.now));
        let Terms { kind, account, amount, .. } = after.terms;
        let event = EventKind::Repayment { kind, state, amount }.to(account);
        Ok(Step { body: Some(encode(&after)), ..step }.report(event))
    }

    fn level(&self, input: Input<'_>) -> u32 {
        feature::of_input::<Terms, Action>(input)
    }

    fn recipients(&self, input: Input<'_>, each: &mut dyn FnMut(AccountId)) {
        if let Input::Action(action) = input {
            suspense::payee(action).into_iter().for_each(each);
        }
    }

    /// The account stays open while it may still be paid, even by a late card debit.
    fn links(&self, order: &Order) -> Links {
        let body = Body::of(order);
        let awaits = body.course.and_then(|course| match course.state() {
            State::Funding | State::NotFunded | State::UnderWay | State::Paying => {
                Some(body.terms.account)
            }
            State::Done | State::Refunded => None,
        });
        Links { awaits, watches: refunds::watches(&body), ..Links::default() }
    }

    fn may_sleep(&self, order: &Order) -> bool {
        refunds::awaits_charge_refunds(&Body::of(order))
    }

    fn made_again(
        &self,
        order: &Order,
        (currency, terms): (Currency, &[u8]),
        _: Present<'_>,
    ) -> Result<(), Rejection> {
        if settlement::is_settled_as(order, currency, terms) {
            Ok(())
        } else {
            Err(Rejection::OrderExists)
        }
    }

    fn privileged(
        &self,
        order: &Order,
        input: Input<'_>,
        is_attributed: bool,
    ) -> Option<ledger::Privileged> {
        crate::privileged::of_repayment(order, input, is_attributed)
    }
}

fn go(order: &Order, trigger: Trigger<'_>, present: Present<'_>) -> Result<Step, Rejection> {
    let now = present.now;
    match trigger {
        Trigger::Made { terms, seed: _ } => make(order, terms, present),
        Trigger::Paid { payer, amount, .. } => pay(order, payer, amount, now),
        Trigger::Asked(action) => {
            match codec::get_hot(action).map_err(|_| Rejection::InvalidCommand)? {
                Action::Hear(side, word) => hear(order, side, word, present),
                Action::NotPaid(side) => resolve_not_paid(order, side, present),
                Action::Release(receiver) => suspense::release(order, receiver, now),
                Action::HearFrom(bank, side, word) => {
                    let terms = Body::of(order).terms;
                    let is_its = terms.card(side).is_some_and(|card| card.bank == bank);
                    if is_its {
                        hear(order, side, word, present)
                    } else {
                        Err(Rejection::OrderNotFound)
                    }
                }
            }
        }
        Trigger::Due => Ok(go_on(order, now)),
        Trigger::Spent { note: _, refused } => Ok(paid(Body::of(order), refused.is_none(), now)),
        Trigger::Refused(_) => {
            let body = Body::of(order);
            // A refund could not leave the account.
            if body.course.is_some_and(|course| course.state() == State::Done) {
                return Ok(refunds::wait(body, now));
            }
            // The ledger asks next what to do, but not in the same instant.
            Ok(paid(body, false, now.plus_ms(1)))
        }
        Trigger::Received { .. } | Trigger::Undelivered { .. } => Err(Rejection::InvalidCommand),
        Trigger::Told(said) => refunds::arrived(Body::of(order), said, now),
    }
}

fn make(order: &Order, terms: &[u8], present: Present<'_>) -> Result<Step, Rejection> {
    let now = present.now;
    let terms = codec::get_hot::<Terms>(terms).map_err(|_| Rejection::InvalidCommand)?;
    let Terms { kind, account, amount, from, to, .. } = &terms;
    if *kind == Kind::Settlement {
        settlement::check(&terms, now)?;
    }
    if matches!(kind, Kind::Unasked | Kind::Unlisted | Kind::Settlement) {
        return unasked(terms, now);
    }
    if *kind == Kind::Clearing {
        return suspense::make(terms, now);
    }
    if AccountKind::reserves(*account) || OrderId::of_payee(*account).is_some() {
        return Err(Rejection::AccountNotFound);
    }
    let are_there = (from.is_some(), to.is_some(), terms.payee.is_some());
    let is_way = match kind {
        Kind::Withdrawal if terms.closure().is_some() => {
            are_there == (false, true, true) && present.has(Feature::Closures)
        }
        Kind::Repayment => matches!(are_there, (_, true, false)),
        Kind::Withdrawal | Kind::Refund => are_there == (false, true, false),
        Kind::TopUp => are_there == (true, false, false),
        Kind::Payment => are_there == (true, false, true),
        Kind::Unasked | Kind::Clearing | Kind::Unlisted | Kind::Settlement => false,
    };
    if !is_way || !from.iter().chain(to).all(BankCard::is_sound) {
        return Err(Rejection::InvalidCommand);
    }
    if terms.lender().is_some() {
        return Ok(credit::make(terms, now));
    }
    // The ledger checks what the account pays. A card must not even be debited.
    let stops = |scope| scope == FreezeScope::All || *kind != Kind::TopUp;
    if from.is_some() && present.freeze(*account, order.tenant).is_some_and(stops) {
        return Err(Rejection::AccountFrozen);
    }
    let left = Cards::at(present.directory, now).order_max(false);
    if amount.minor() > left && *kind != Kind::Refund {
        return Err(Rejection::LimitExceeded { left, limit: Limit::Single });
    }
    let window_ms = terms.window_ms(Bank::Payers);
    let course = match (from, to) {
        (None, _) => None,
        (Some(_), None) => {
            let goal = if *kind == Kind::Payment { Goal::Payee } else { Goal::Account };
            Some(Course::top_up(*amount, goal, now, window_ms))
        }
        (Some(_), Some(_)) => {
            Some(Course::new(Funding::Card, *amount, terms.fee, now, window_ms).0)
        }
    };
    // Where a bank has the money, it is due now, so the ledger asks at once what to do.
    let (until, is_paid) = (now.plus_ms(PAY_MS), course.is_some());
    // What a bank pays may end in the account.
    let owner = is_paid.then_some(Effect::RequireOwner(*account));
    let created = EventKind::RepaymentCreated { kind: *kind, amount: *amount };
    let event = created.to(*account).filter(|_| !is_paid);
    let body = Body { terms, course, until, progress: Vec::new(), refunds: Refunds::default() };
    Ok(body.step(if is_paid { now } else { until }).with(owner).report(event))
}

/// It is due now, so the ledger writes it down at once.
fn unasked(terms: Terms, now: Time) -> Result<Step, Rejection> {
    let Terms { fee, from, to, payee, counted, .. } = &terms;
    let is_owner = |payee| {
        from.is_some() && !AccountKind::reserves(payee) && OrderId::of_payee(payee).is_none()
    };
    let is_bare = *fee == 0 && payee.is_none_or(is_owner) && counted.is_none();
    let is_one = from.is_some() != to.is_some() && from.iter().chain(to).all(BankCard::is_sound);
    if !is_bare || !is_one {
        return Err(Rejection::InvalidCommand);
    }
    Ok(Body { terms, course: None, until: now, progress: Vec::new(), refunds: Refunds::default() }
        .step(now))
}

/// What a bank has paid out somebody owes us, and what it has taken in we owe somebody: the payee is paid, if he is known.
fn written_down(Terms { from, to, amount, payee, .. }: &Terms) -> Step {
    let bank = |card: &Option<BankCard>| card.as_ref().map(|card| card.bank);
    let (debit, credit) = match (bank(from), bank(to)) {
        (Some(bank), _) => (AccountKind::BankIn(bank), AccountKind::Suspense),
        (None, bank) => (AccountKind::Late, AccountKind::BankOut(bank.unwrap_or(0))),
    };
    let (amount, credit) = (*amount, payee.is_none().then_some(credit));
    let payout = Movement::pay(payee.map(|receiver| Payout { receiver, amount }));
    Step::END.post(payout.after_clearing([Clearing { debit: Some(debit), credit, amount }]))
}

/// Its payer pays exactly what it is about, once. It is due now, so the ledger asks at once what to do.
fn pay(order: &Order, payer: AccountId, amount: Amount, now: Time) -> Result<Step, Rejection> {
    let body = Body::of(order);
    if body.terms.kind == Kind::Clearing {
        return suspense::collect(order, payer, amount, now);
    }
    let is_waiting = body.course.is_none() && now < body.until;
    let is_returned = body.terms.kind == Kind::Refund && OrderId::of_payee(payer).is_some();
    let is_payer = payer == body.terms.account
        || is_returned
        || body.terms.closure().map(OrderId::payee) == Some(payer);
    if !is_waiting || !is_payer || Ok(amount) != body.terms.whole() {
        return Err(Rejection::OrderNotPayable);
    }
    let window_ms = body.terms.window_ms(Bank::Cards);
    let (course, _paid) =
        Course::new(Funding::Wallet, body.terms.amount, body.terms.fee, now, window_ms);
    Ok(Body { course: Some(course), ..body }.step(now))
}

/// Before the cut-off a request in flight may still reach the bank and be paid, whatever the operator was told.
fn resolve_not_paid(order: &Order, side: Bank, present: Present<'_>) -> Result<Step, Rejection> {
    if let Some(payment) = Body::of(order).course.and_then(|course| course.payment(side))
        && payment.fate() == Fate::Open
        && present.now < payment.cut_off()
    {
        return Err(Rejection::BankMayStillPay { until: payment.cut_off() });
    }
    hear(order, side, Word::Declined, present)
}

/// What a bank says twice, or when it is too late, changes nothing.
fn hear(order: &Order, side: Bank, word: Word, present: Present<'_>) -> Result<Step, Rejection> {
    let now = present.now;
    if order.ended_at.is_some() {
        return Ok(Step::unchanged(order));
    }
    let body = Body::of(order);
    let Some(before) = body.course else { return Err(Rejection::OrderNotFound) };
    let (course, moved) = before.after(side, word, now, body.terms.window_ms(Bank::Cards));
    let due = order.due.unwrap_or(now);
    let Some(moved) = moved else {
        let heard = Body { course: Some(course), ..body };
        let is_over = course.state() == State::NotFunded && before.state() == State::Funding;
        return Ok(if is_over { not_paid(heard, now) } else { heard.step(due) });
    };
    // A frozen account could not pass a payment on, so the money stays in transit, to be returned.
    let is_stopped =
        course.paying().is_some() && present.freeze(body.terms.account, order.tenant).is_some();
    let moved = if is_stopped { Move::FromCard } else { moved };
    move_money(Body { course: Some(course), ..body }, moved, due, now)
}

fn move_money(body: Body, moved: Move, due: Time, now: Time) -> Result<Step, Rejection> {
    if let Some(step) = credit::decided(&body, moved, now) {
        return Ok(step);
    }
    let (whole, amount) = (body.terms.whole()?, body.terms.amount);
    let bank = |side| body.terms.card(side).map_or(0, |card| card.bank);
    let (paying, paid) = (AccountKind::BankIn(bank(Bank::Payers)), Some(bank(Bank::Cards)));
    let paid = paid.map(AccountKind::BankOut);
    let comes_in = Clearing { debit: Some(paying), credit: None, amount: whole };
    let closure = body.terms.closure();
    let pays =
        [Payout { receiver: closure.map_or(body.terms.account, OrderId::payee), amount: whole }];
    let step = match moved {
        // The ledger has done it when it was paid.
        Move::FromWallet => body.step(due),
        // It is due now, so the ledger asks at once what to do.
        Move::FromCard => body.step(now).post(Movement::clear([comes_in])),
        // It is due now, too, if it goes on to somebody.
        Move::ToWallet if body.course.is_some_and(|course| course.paying().is_some()) => {
            body.step(now).post(Movement::pay(pays).after_clearing([comes_in]))
        }
        Move::ToWallet => {
            // A top-up is counted only for a protected wallet. One that is paid late was released before.
            let is_late = body.progress.iter().any(|(state, _)| *state == State::NotFunded);
            let is_counted = body.terms.kind == Kind::TopUp && !is_late;
            let told = tell_customer(&body, true).filter(|_| is_counted);
            body.step(due).post(Movement::pay(pays).after_clearing([comes_in])).with(told).end()
        }
        Move::ToCard => {
            let fee = Amount::from_minor(body.terms.fee).ok();
            let fee = fee.map(|fee| (Some(AccountKind::Fees), fee));
            let goes = std::iter::once((paid, amount)).chain(fee);
            let clears = goes.map(|(credit, amount)| Clearing { debit: None, credit, amount });
            body.step(due).post(Movement::clear(clears)).with(tell_customer(&body, true)).end()
        }
        Move::Back => not_paid(body, now).post(Movement::refund(pays)),
        Move::Late => {
            let owed = Clearing { debit: Some(AccountKind::Late), credit: paid, amount };
            body.step(due).post(Movement::clear([owed])).end()
        }
    };
    let closure = closure.filter(|_| matches!(moved, Move::ToCard | Move::Back));
    Ok(step.with(closure.map(|closure| Effect::Tell(closure, Vec::new()))))
}

/// A bank has not paid, and never will. For a while it is asked whether it has all the same.
pub(super) fn not_paid(body: Body, now: Time) -> Step {
    let body = Body { until: now.plus_ms(LATE_MS), ..body };
    let told = credit::tell_line(&body.terms, false).or_else(|| tell_end(&body));
    body.step(now.plus_ms(DAY_MS)).with(told)
}

pub(super) fn tell_customer(body: &Body, has_moved: bool) -> Option<Effect> {
    let (customer, note) = body.terms.counted.clone()?;
    Some(Effect::Tell(customer, encode(&Ended { note, has_moved, is_kept: false })))
}

/// Tells the customer's record the final state, and whether a card's money has stayed in the account.
fn tell_end(body: &Body) -> Option<Effect> {
    let ((customer, note), state) = (body.terms.counted.clone()?, body.course?.state());
    let is_kept = state == State::Refunded && body.terms.from.is_some();
    let ended = Ended { note, has_moved: state == State::Done, is_kept };
    Some(Effect::Tell(customer, encode(&ended)))
}

/// A payment's payee has the money, or its payer has kept it. What follows is done at `due`.
fn paid(body: Body, has_it: bool, due: Time) -> Step {
    let course = body.course.map(|course| course.paid(has_it));
    Body { course, ..body }.step(due)
}

/// What a payment does once the money has come into the account: it pays, waits to hear of that and of refunds, and is over.
fn pay_on(body: &Body, course: Course, now: Time) -> Option<Step> {
    let Terms { account: payer, amount, payee, .. } = body.terms;
    if let Some(paying) = course.paying() {
        let agreed_at = Some(course.made_at());
        let spending = Spending { payer, payee: payee?, amount, agreed_at, note: Vec::new() };
        let paying = Body { course: Some(paying), ..body.clone() };
        return Some(paying.step(now.plus_ms(DAY_MS)).with(Effect::Spend(spending)));
    }
    if course.state() == State::Done
        && let Some(step) = refunds::go_on(body.clone(), now)
    {
        return Some(step);
    }
    match (course.goal(), course.state()) {
        (Goal::Payee, State::Paying) => Some(body.step(now.plus_ms(DAY_MS))),
        (Goal::Payee, State::Done | State::Refunded) => {
            Some(body.step(now).with(tell_end(body)).end())
        }
        (Goal::Payee, State::Funding | State::NotFunded | State::UnderWay)
        | (Goal::Card | Goal::Account, _) => None,
    }
}

/// Its time has come: to be over, or to ask a bank.
fn go_on(order: &Order, now: Time) -> Step {
    let body = Body::of(order);
    let Some(course) = body.course else {
        if body.terms.kind == Kind::Clearing {
            return suspense::collected(&body.terms);
        }
        if body.terms.kind == Kind::Unlisted {
            return suspense::unlisted(&body.terms);
        }
        if body.terms.kind == Kind::Settlement {
            return settlement::settled(&body.terms);
        }
        if body.terms.kind == Kind::Unasked {
            return written_down(&body.terms);
        }
        let Terms { kind, account, amount, .. } = body.terms;
        let event = EventKind::Repayment { kind, state: State::NotFunded, amount }.to(account);
        return body.step(now).report(event).end();
    };
    if course.goal() == Goal::Payee
        && let Ok(amount) = Amount::from_minor(order.balance)
    {
        let refunded = Body { course: Some(course.paid(false)), ..body };
        return refunds::return_to_card(Draw { payer: order.id.payee(), amount }, &refunded, now);
    }
    if let Some(step) = pay_on(&body, course, now) {
        return step;
    }
    let side = course.asked();
    match course.payment(side).and_then(|payment| payment.next_inquiry()) {
        Some(next) => {
            let due = next.max(now.plus_ms(INQUIRY_MS_MIN));
            let course = Some(course.inquired(side));
            Body { course, ..body }.step(due).with(Effect::ExternalCall)
        }
        None if matches!(course.state(), State::Refunded | State::NotFunded)
            && now < body.until =>
        {
            let due = now.plus_ms(DAY_MS).min(body.until);
            body.step(due).with(Effect::ExternalCall)
        }
        None => body.step(now).end(),
    }
}
