//! Repayments, withdrawals and top-ups as ledger orders: money between an account and a card, or
//! from one card to another.
//!
//! The order is paid from the account, or the money is requested from the payer's bank. The shard's
//! leader then calls the bank for each payment, always under the same id. It calls at once, and
//! then inquires with backoff until the bank's result is certain.
//!
//! ```text
//! created ──paid──▶ under way ──bank paid──▶ ended, the card is repaid
//!    │                 └──bank declined──▶ refunded ──3 days──▶ ended
//!    └─15 min─▶ ended
//! ```
//!
//! For three days after a failure, the bank is queried daily in case it paid after all. A late
//! payout is booked to suspense as a receivable, and the payer is never debited again
//! automatically. A late card debit is credited to the account. An ended repayment never changes,
//! so a still later report is booked in the same way by a separate order ([`late`]).
//!
//! In a card payment, the bank's money passes through the payer's account in two consecutive
//! journals. If the payee cannot be paid, the money returns to the card. If the account was frozen
//! during the bank call, the money bypasses it on that way back. While the bank is asked to pay an
//! order, the account cannot pay that order from any other source.

use bincode::{Decode, Encode};
use ledger::{
    AccountId, AccountKind, Amount, Clearing, Currency, Draw, Effect, Feature, FreezeScope,
    FundedPayment, Input, KeyReceipt, Limit, Links, Movement, Next, Order, OrderId, Payout,
    Present, Product, Rejection, Spending, Step, Successor, TenantId, Time, Trigger, codec,
};

use crate::bank::{BankPayment, Fate, Word};
use crate::event::EventKind;
use crate::event::repayment::{Kind, State};
use crate::feature;
use crate::model::ids::is_closure;
use crate::repayment::course::{Bank, Course, Goal, Move};
use crate::repayment::note::Note;
use crate::repayment::recovery::{self, Lost, Recovery};
use crate::repayment::refunds::{self, Refunds};
use crate::repayment::unnoted::{self, Unnoted};
use crate::repayment::{credit, liens, orphans, returns, settlement, suspense, under_way};
use crate::tables::Cards;
use crate::tables::tariff::Funding;

/// How long a repayment waits to be paid: 15 minutes in log time.
pub const PAY_MS: u64 = 15 * 60 * 1_000;

/// How long a failed bank payment is still checked, in case it was paid late: 3 days of log time.
pub const LATE_MS: u64 = 3 * DAY_MS;

/// The longest time that a bank may take to make a payment: a day.
pub const WINDOW_MS_MAX: u32 = 24 * 60 * 60 * 1_000;

pub const CARD_BYTES_MAX: usize = 64;

pub(super) const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

/// The minimum interval between inquiries, even if log time has jumped.
const INQUIRY_MS_MIN: u64 = 5 * 1_000;

/// A card at its bank.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct BankCard {
    /// The bank's number in the cluster's configuration.
    pub bank: u16,
    /// The bank's token for the card: 1 to [`CARD_BYTES_MAX`] visible ASCII characters. Never the
    /// card number.
    pub card: String,
    /// How long after the first request the bank may still pay, 1 to [`WINDOW_MS_MAX`] ms.
    pub window_ms: u32,
}

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Terms {
    pub kind: Kind,
    pub account: AccountId,
    pub amount: Amount,
    /// The fee on top of the amount, in minor units.
    pub fee: u64,
    /// The card that pays. `None` is the account.
    pub from: Option<BankCard>,
    /// The card that is paid. `None` is the account.
    pub to: Option<BankCard>,
    /// For a card payment, the account or order that is paid. For a closed wallet's withdrawal, the
    /// closure that gets the money back if the bank declines.
    pub payee: Option<AccountId>,
    /// The customer record that counts this order against its limits, and the note to send back to
    /// it when the order ends. Or the credit line that made the order, or the payment that a refund is of.
    pub counted: Option<(OrderId, Vec<u8>)>,
}

/// The result of a repayment, sent to the customer record that created it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ended {
    /// The note from [`Terms::counted`].
    pub note: Vec<u8>,
    /// Whether the money reached its destination. Otherwise it was refunded or never paid.
    pub has_moved: bool,
    /// Whether money debited from a card was left in the account.
    pub is_kept: bool,
    /// Set if a restore has lost the payment.
    pub lost: Option<Lost>,
}

/// An action on a repayment, from the shard's leader or from an operator who has checked with the
/// bank.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Action {
    /// Records a bank's report.
    Hear(Bank, Word),
    /// Records a callback from the bank with this number. It counts only for a payment that was
    /// sent to that bank.
    HearFrom(u16, Bank, Word),
    /// An operator declares that a bank has not paid. Unlike the bank's own decline, this is
    /// accepted only from the cut-off on.
    NotPaid(Bank),
    /// An operator releases money in suspense to an account.
    Release(AccountId),
    /// Books what a bank lists after a restore. It creates the order if that was lost.
    Recover(Box<Note>, Bank, Word),
    /// The same for a payment without a note.
    BookUnnoted(Box<Unnoted>),
    /// Creates the order that refuses repeats of such a payment.
    Doubt(Box<Unnoted>),
    /// Tells that order against which account the operator clears the payment, with which clearing.
    Assign { account: AccountId, case: OrderId },
    /// Makes it known that the lost cluster has sent a refused payment back to its card.
    AnnounceReturn(Box<Note>, Word),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Body {
    pub terms: Terms,
    /// `None` until the order is paid, or the money is requested from a bank.
    pub course: Option<Course>,
    /// The log time until which the order waits for its payment, for a late bank payment, or for
    /// refunds.
    pub until: Time,
    /// Each state with the time at which it was entered, oldest first.
    pub progress: Vec<(State, Time)>,
    /// The refunds of a card payment.
    pub(super) refunds: Refunds,
    /// The request that created it, for its note. It is dropped once no bank is asked to pay.
    pub(super) receipt: Option<Box<KeyReceipt>>,
    pub(super) recovery: Recovery,
}

/// A call that the leader must make to a bank.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BankCall {
    /// Which of the repayment's banks to call.
    pub side: Bank,
    /// That bank's number.
    pub bank: u16,
    /// The repayment. Together with the side, it is the payment's id at the bank in every retry.
    pub reference: OrderId,
    /// The bank's token for the card.
    pub card: String,
    /// The amount to debit at the payer's bank, or to pay to the card's bank.
    pub amount: Amount,
    pub currency: Currency,
    /// The state of the request and its inquiries so far.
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
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        encode(self)
    }

    pub fn whole(&self) -> Result<Amount, Rejection> {
        Amount::from_minor(self.amount.minor().saturating_add(self.fee))
    }

    #[must_use]
    pub const fn card(&self, side: Bank) -> Option<&BankCard> {
        match side {
            Bank::Payers => self.from.as_ref(),
            Bank::Cards => self.to.as_ref(),
        }
    }

    /// The terms of a refund to the card that made `payment`.
    pub(crate) fn refund(
        payment: OrderId,
        account: AccountId,
        to: Option<BankCard>,
        amount: Amount,
        present: Present<'_>,
    ) -> Self {
        Self {
            kind: Kind::Refund,
            account,
            amount,
            fee: 0,
            from: None,
            to,
            payee: None,
            counted: present.has(Feature::CardRecovery).then(|| (payment, Vec::new())),
        }
    }

    /// Whether a bank is asked to pay. Other orders only book a journal.
    pub(super) const fn is_bank_payment(&self) -> bool {
        match self.kind {
            Kind::Repayment | Kind::Withdrawal | Kind::TopUp | Kind::Payment | Kind::Refund => true,
            Kind::Unasked | Kind::Clearing | Kind::Unlisted | Kind::Settlement => false,
        }
    }

    /// The customer record that counts the order, and its note.
    pub(super) fn customer(&self) -> Option<(OrderId, Vec<u8>)> {
        let is_refund_of = |maker: OrderId| {
            self.kind == Kind::Refund && maker.kind() == Some(AccountKind::Repayment)
        };
        self.counted.clone().filter(|(maker, _)| !is_refund_of(*maker))
    }

    /// The start of an order that a card pays. `None` if the account does.
    pub(super) fn funding_course(&self, now: Time) -> Option<Course> {
        let window_ms = self.from.as_ref()?.window_ms.into();
        Some(if self.to.is_some() {
            Course::new(Funding::Card, self.amount, self.fee, now, window_ms).0
        } else {
            let goal = if self.kind == Kind::Payment { Goal::Payee } else { Goal::Account };
            Course::top_up(self.amount, goal, now, window_ms)
        })
    }

    /// The closure that made this withdrawal or refund, if one did.
    fn closure(&self) -> Option<OrderId> {
        OrderId::of_payee(self.payee?)
            .filter(|id| matches!(self.kind, Kind::Withdrawal | Kind::Refund) && is_closure(*id))
    }

    /// How long a bank may take, in milliseconds.
    pub(super) fn window_ms(&self, side: Bank) -> u64 {
        self.card(side).map_or(0, |card| card.window_ms.into())
    }
}

impl Action {
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        encode(self)
    }
}

impl Body {
    pub(super) fn new(terms: Terms, course: Option<Course>, until: Time) -> Self {
        let (refunds, recovery) = (Refunds::default(), Recovery::default());
        Self { terms, course, until, progress: Vec::new(), refunds, receipt: None, recovery }
    }

    /// Decodes the repayment in an order.
    ///
    /// # Panics
    /// If the order is not a repayment.
    #[must_use]
    pub fn of(order: &Order) -> Self {
        codec::get_hot(&order.body).expect("a stored repayment body decodes")
    }

    pub(super) fn step(&self, due: impl Into<Option<Time>>) -> Step {
        Step::new(encode(self), due)
    }
}

pub(super) fn encode(content: &impl Encode) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(192);
    codec::put_hot(content, &mut bytes);
    bytes
}

/// The bank call for an order, if it is a repayment with a requested bank payment.
#[must_use]
pub fn bank_call(order: &Order) -> Option<BankCall> {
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

/// Whether a card's debit has served its purpose, once that is certain. The answer never changes.
///
/// A payment must have reached its payee. A card's repayment need only be funded, as one from the account is.
#[must_use]
pub fn is_debited(order: &Order) -> Option<bool> {
    let Body { terms, progress, .. } = Body::of(order);
    let paid = if terms.kind == Kind::Repayment { State::UnderWay } else { State::Done };
    let mut states = progress.into_iter().map(|(state, _)| state);
    states.find(|state| *state == paid || state.is_final()).map(|state| state == paid)
}

/// Whether an action is a bank's report that cannot change the payment's final result. Such reports
/// are only counted.
#[must_use]
pub fn is_ignored(order: &Order, action: &[u8], now: Time) -> bool {
    let Ok(Action::Hear(side, word)) = codec::get_hot(action) else { return false };
    let payment = Body::of(order).course.and_then(|course| course.payment(side));
    let stays =
        |it: BankPayment| it.fate() != Fate::Open && it.after(word, now).fate() == it.fate();
    order.ended_at.is_some() || payment.is_some_and(stays)
}

/// The terms of an order that books a bank payment reported after its repayment ended. `None`
/// unless that payment had failed: in every other case the repayment books it, or already has.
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

pub(crate) struct Repayments;

impl Product for Repayments {
    /// Records each new state with its time, and reports it to the payer.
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
        let was_booking = after.recovery.is_booking();
        let answer = recovery::answer(&mut after, step.next == Next::End);
        // An orphan's tries are not news.
        let is_news =
            |state: &State| last != Some(*state) && (state.is_final() || !after.recovery.is_orphan);
        let Some(state) = state.filter(is_news) else {
            let body = was_booking.then(|| encode(&after));
            return Ok(Step { body: body.or(step.body), ..step }.with(answer));
        };
        after.progress.push((state, present.now));
        after.receipt.take_if(|_| state.is_final());
        let Terms { kind, account, amount, .. } = after.terms;
        let event = EventKind::Repayment { kind, state, amount }.to(account);
        Ok(Step { body: Some(encode(&after)), ..step }.report(event).with(answer))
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
        let group = under_way::group(&body).or_else(|| unnoted::group(order.id, &body));
        let watches = refunds::watches(&body);
        Links { awaits, watches, group, funds: funds(&body), ..Links::default() }
    }

    fn made_by_action(
        &self,
        tenant: TenantId,
        order: OrderId,
        action: &[u8],
        present: Present<'_>,
    ) -> Option<(TenantId, Currency)> {
        match codec::get_hot(action).ok()? {
            Action::Recover(note, ..) | Action::AnnounceReturn(note, _) => {
                Some((tenant, note.currency))
            }
            Action::BookUnnoted(lost) => Some((tenant, lost.currency)),
            Action::Doubt(lost) => {
                Some((unnoted::tenant_of(&lost, order, present).unwrap_or(tenant), lost.currency))
            }
            Action::Hear(..)
            | Action::HearFrom(..)
            | Action::NotPaid(_)
            | Action::Release(_)
            | Action::Assign { .. } => None,
        }
    }

    fn successor(&self, order: &Order) -> Option<Successor> {
        recovery::successor(order)
    }

    fn may_sleep(&self, order: &Order) -> bool {
        refunds::awaits_charge_refunds(&Body::of(order))
    }

    fn made_again(
        &self,
        order: &Order,
        currency: Currency,
        terms: &[u8],
        _: Present<'_>,
    ) -> Result<(), Rejection> {
        if settlement::is_settled_as(order, currency, terms) {
            Ok(())
        } else {
            Err(Rejection::OrderExists)
        }
    }

    fn person(&self, order: Option<&Order>, _: Input<'_>) -> Option<AccountId> {
        Some(codec::get_hot::<Body>(&order?.body).ok()?.terms.account)
    }

    fn privileged(
        &self,
        order: &Order,
        input: Input<'_>,
        is_attributed: bool,
    ) -> Option<ledger::Privileged> {
        super::privileged::of_input(order, input, is_attributed)
    }
}

/// An account can be paid any number of times, so only a payment to an order excludes others.
fn funds(Body { terms, course, .. }: &Body) -> Option<FundedPayment> {
    let course = course.as_ref().filter(|course| course.goal() == Goal::Payee)?;
    let payee = terms.payee.filter(|payee| OrderId::of_payee(*payee).is_some())?;
    matches!(course.state(), State::Funding | State::UnderWay)
        .then_some(FundedPayment { payer: terms.account, payee })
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
                Action::Release(receiver) => suspense::release(order, receiver, present),
                Action::Recover(note, side, word) => {
                    recovery::recover(order, *note, side, word, present)
                }
                Action::AnnounceReturn(note, word) => {
                    returns::announce(order, *note, word, present)
                }
                Action::BookUnnoted(lost) => unnoted::book(order, &lost, present),
                Action::Doubt(lost) => unnoted::doubt(order, &lost, present),
                Action::Assign { account, case } => unnoted::assign(order, account, case, present),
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
        Trigger::Due => Ok(on_deadline(order, present)),
        Trigger::Spent { note: _, refused } => {
            let body = Body::of(order);
            let waits = refused.and_then(|why| orphans::await_payee(&body, why, now));
            // A refused payment spends only to cover its lost refunds.
            let has_it = refused.is_none() && !body.is_refused();
            Ok(waits.unwrap_or_else(|| paid(body, has_it, now)))
        }
        Trigger::Refused(why) => Ok(on_refusal(order, why, present)),
        Trigger::Received { .. } | Trigger::Undelivered { .. }
            if present.has(Feature::CardRecovery) =>
        {
            recovery::receive(order, trigger, present)
        }
        Trigger::Received { .. } | Trigger::Undelivered { .. } => Err(Rejection::InvalidCommand),
        Trigger::Told([]) if present.has(Feature::CardRecovery) => {
            Ok(recovery::wake(order, &Body::of(order), now))
        }
        Trigger::Told(said) if suspense::uncollected(order).is_some() => {
            suspense::paid_through(order, said, now)
        }
        Trigger::Told(said) => refunds::arrived(Body::of(order), said, now),
    }
}

/// The step in place of one at a deadline that the ledger has refused.
fn on_refusal(order: &Order, why: Rejection, present: Present<'_>) -> Step {
    let (mut body, now) = (Body::of(order), present.now);
    if body.recovery.is_doubt || body.recovery.keeps_refunds {
        return Step::wait(now.plus_ms(PAY_MS));
    }
    if body.is_refused() {
        body.recovery.drop_claims(u64::MAX);
    }
    if let Some(step) = orphans::await_payee(&body, why, now) {
        return step;
    }
    // A refund could not leave the account.
    if body.course.is_some_and(|course| course.state() == State::Done) {
        return refunds::wait(body, now);
    }
    if refunds::is_returning(order, &body, present) {
        return refunds::keep_in_account(body, now);
    }
    // The order becomes due in the next millisecond, not in this entry.
    paid(body, false, now.plus_ms(1))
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
        Kind::Refund if terms.closure().is_some() => {
            are_there == (false, true, true) && present.has(Feature::LateRefunds)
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
        return Ok(credit::make(terms, present));
    }
    // The ledger checks payments from the account. A frozen account's card must not be debited
    // either, so that is checked here.
    let stops = |scope| scope == FreezeScope::All || *kind != Kind::TopUp;
    if from.is_some() && present.freeze(*account, order.tenant).is_some_and(stops) {
        return Err(Rejection::AccountFrozen);
    }
    if let (Kind::Payment, Some(payee)) = (kind, terms.payee) {
        present.check_sole_payment(*account, payee)?;
    }
    let left = Cards::at(present.directory, order.currency, now).order_max(false);
    if amount.minor() > left && *kind != Kind::Refund {
        return Err(Rejection::LimitExceeded { left, limit: Limit::Single });
    }
    unnoted::check_terms(&terms, present)?;
    let course = terms.funding_course(now);
    // If a bank provides the money, the order is due at once, so that the bank is called.
    let (until, is_paid) = (now.plus_ms(PAY_MS), course.is_some());
    // The bank's money may be credited to the account.
    let owner = is_paid.then_some(Effect::RequireOwner(*account));
    let created = EventKind::RepaymentCreated { kind: *kind, amount: *amount };
    let event = created.to(*account).filter(|_| !is_paid);
    let body = Body { receipt: present.receipt().map(Box::new), ..Body::new(terms, course, until) };
    Ok(body.step(if is_paid { now } else { until }).with(owner).report(event))
}

/// Creates an order that only books a journal. It is due at once.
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
    Ok(Body::new(terms, None, now).step(now))
}

/// The journal of an unrequested bank payment. A payout becomes a receivable. A debit goes to the payee if
/// one is known, and otherwise to suspense.
pub(super) fn unrequested(Terms { from, to, amount, payee, .. }: &Terms) -> Movement {
    let bank = |card: &Option<BankCard>| card.as_ref().map(|card| card.bank);
    let (debit, credit) = match (bank(from), bank(to)) {
        (Some(bank), _) => (AccountKind::BankIn(bank), AccountKind::Suspense),
        (None, bank) => (AccountKind::Late, AccountKind::BankOut(bank.unwrap_or(0))),
    };
    let (amount, credit) = (*amount, payee.is_none().then_some(credit));
    let payout = Movement::pay(payee.map(|receiver| Payout { receiver, amount }));
    payout.after_clearing([Clearing { debit: Some(debit), credit, amount }])
}

/// Accepts the payer's one payment of the amount plus the fee. The order becomes due at once, so
/// that the bank is called.
fn pay(order: &Order, payer: AccountId, amount: Amount, now: Time) -> Result<Step, Rejection> {
    let body = Body::of(order);
    if body.terms.kind == Kind::Clearing {
        return suspense::collect(order, payer, amount, now);
    }
    let is_waiting = body.course.is_none() && now < body.until && !body.recovery.is_doubt;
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

/// Rejected before the cut-off: a request in flight may still reach the bank and be paid, whatever
/// the operator was told.
fn resolve_not_paid(order: &Order, side: Bank, present: Present<'_>) -> Result<Step, Rejection> {
    if let Some(payment) = Body::of(order).course.and_then(|course| course.payment(side))
        && payment.fate() == Fate::Open
        && present.now < payment.cut_off()
    {
        return Err(Rejection::BankMayStillPay { until: payment.cut_off() });
    }
    hear(order, side, Word::Declined, present)
}

/// Applies a bank's report. A duplicate, or a report after the order has ended, changes nothing.
fn hear(order: &Order, side: Bank, word: Word, present: Present<'_>) -> Result<Step, Rejection> {
    let body = Body::of(order);
    if order.ended_at.is_some() || body.is_unbooked() {
        return Ok(Step::unchanged(order));
    }
    hear_in(order, body, side, word, present)
}

pub(super) fn hear_in(
    order: &Order,
    body: Body,
    side: Bank,
    word: Word,
    present: Present<'_>,
) -> Result<Step, Rejection> {
    let now = present.now;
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
    let body = Body { course: Some(course), ..body };
    if moved == Move::Back
        && let Some(step) = recovery::return_shortfall(order, &body, present)
    {
        return Ok(step);
    }
    move_money(body, moved, due, now)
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
        // The ledger posted this when the order was paid.
        Move::FromWallet => body.step(due),
        // The order becomes due at once, for its next step.
        Move::FromCard => body.step(now).post(Movement::clear([comes_in])),
        // A payment that continues to a payee also becomes due at once.
        Move::ToWallet if body.course.is_some_and(|course| course.paying().is_some()) => {
            body.step(now).post(Movement::pay(pays).after_clearing([comes_in]))
        }
        Move::ToWallet => {
            // A top-up is counted only for a protected wallet. If it is paid late, its reservation
            // was already released.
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

/// Handles a failed bank payment. The bank is still queried daily for [`LATE_MS`], in case it pays
/// late.
pub(super) fn not_paid(body: Body, now: Time) -> Step {
    let body = Body { until: now.plus_ms(LATE_MS), ..body };
    let told = credit::tell_line(&body.terms, false).or_else(|| tell_end(&body));
    body.step(now.plus_ms(DAY_MS)).with(told)
}

pub(super) fn tell_customer(body: &Body, has_moved: bool) -> Option<Effect> {
    let ((customer, note), lost) =
        (body.terms.customer()?, body.recovery.is_lost.then_some(Lost::Ended));
    Some(Effect::Tell(customer, encode(&Ended { note, has_moved, is_kept: false, lost })))
}

/// Sends the customer record the final state, and whether a card's money has stayed in the account.
fn tell_end(body: &Body) -> Option<Effect> {
    let ((customer, note), state) = (body.terms.customer()?, body.course?.state());
    let is_kept =
        state == State::Refunded && body.terms.from.is_some() && !body.recovery.is_returned;
    let lost = body.recovery.is_lost.then_some(Lost::Ended);
    let ended = Ended { note, has_moved: state == State::Done, is_kept, lost };
    Some(Effect::Tell(customer, encode(&ended)))
}

/// Records whether the payee got a card payment's money. The next step runs at `due`.
fn paid(body: Body, has_it: bool, due: Time) -> Step {
    let course = body.course.map(|course| course.paid(has_it));
    Body { course, ..body }.step(due)
}

/// The steps of a card payment after its money has reached the account: pay the payee, await the
/// result and any refunds, then end.
fn continue_card_payment(
    id: OrderId,
    body: &Body,
    course: Course,
    present: Present<'_>,
) -> Option<Step> {
    let now = present.now;
    let Terms { account: payer, amount, payee, .. } = body.terms;
    if let Some(paying) = course.paying() {
        let agreed_at = Some(course.made_at());
        let spending = Spending {
            payer,
            payee: payee?,
            amount,
            agreed_at,
            is_collection: false,
            note: Vec::new(),
        };
        let paying = Body { course: Some(paying), ..body.clone() };
        return Some(paying.step(now.plus_ms(DAY_MS)).with(Effect::Spend(spending)));
    }
    if course.state() == State::Done
        && let Some(step) = refunds::on_deadline(id, body.clone(), present)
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

/// The step at a deadline: ends the order, or calls a bank.
fn on_deadline(order: &Order, present: Present<'_>) -> Step {
    let (body, now) = (Body::of(order), present.now);
    if let Some(step) = recovery::on_deadline(order, &body, present) {
        return step;
    }
    let Some(course) = body.course else {
        if body.recovery.is_doubt && now < body.until {
            return liens::secure(order, &body, present);
        }
        if body.recovery.is_doubt {
            return Step::END.post(unnoted::release(order, &body));
        }
        if body.terms.kind == Kind::Clearing {
            return suspense::collected(order, &body.terms);
        }
        if body.terms.kind == Kind::Unlisted {
            return suspense::unlisted(&body.terms);
        }
        if body.terms.kind == Kind::Settlement {
            return settlement::settled(&body.terms);
        }
        if body.terms.kind == Kind::Unasked {
            return Step::END.post(unrequested(&body.terms));
        }
        let Terms { kind, account, amount, .. } = body.terms;
        let event = EventKind::Repayment { kind, state: State::NotFunded, amount }.to(account);
        return body.step(now).report(event).end();
    };
    if course.goal() == Goal::Payee
        && let Ok(amount) = Amount::from_minor(order.balance)
    {
        let refunded = Body { course: Some(course.paid(false)), ..body };
        return refunds::return_to_card(
            order.id,
            Draw { payer: order.id.payee(), amount },
            &refunded,
            present,
        );
    }
    if refunds::is_returning(order, &body, present) {
        let Terms { account: payer, amount, .. } = body.terms;
        return refunds::return_to_card(order.id, Draw { payer, amount }, &body, present);
    }
    if let Some(step) = continue_card_payment(order.id, &body, course, present) {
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
