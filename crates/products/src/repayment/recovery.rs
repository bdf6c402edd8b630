//! Books a bank payment that a restore has lost, from its [note](super::Note) and the bank's word.
//!
//! The payment is created again under its old id, as it was before the bank answered. It then hears the bank like any other, so
//! every kind ends as it would have. A step has one journal, so the payment sends itself a message for each:
//!
//! | Step | What happens |
//! | --- | --- |
//! | Announce | The [return](super::returns) of a refused payment is made known first |
//! | Recover | The order is created. A credit line gets its activity back; a refund asks its payment what the wallet has received |
//! | Start | A payout leaves the wallet, and what that lacks goes to suspense. The customer record marks the schedule as run |
//! | Hear | The bank's word is applied. A payout from another card proves that card's debit |
//! | Forward | A card payment goes on to its payee. For a service order, or if the payee refuses it, it stays in the wallet |
//!
//! The request is answered after the last step, so the gate opens only on finished books, except for [orphans]. Until then every other step of the
//! bank's payments waits, because the lost cluster may have taken it too.
//!
//! Invariant: recovery sends nothing to a card that the lost cluster had not begun to send, under the same reference.

use bincode::{Decode, Encode};
use ledger::{
    Account, AccountId, AccountKind, Amount, Clearing, Draw, Effect, Movement, Order, OrderId,
    Payout, Present, Purpose, RETENTION_MS, Rejection, Spending, Step, Successor, TenantId, Time,
    TransferId, Trigger,
};

use super::course::{Bank, Course, Goal};
use super::note::Note;
use super::order::{Body, Ended, Terms, encode, hear_in, not_paid};
use super::{credit, liens, orphans, returns, suspense, unnoted};
use crate::bank::{Fate, Word};
use crate::event::repayment::{Kind, State};
use crate::message::credit::Message;
use crate::message::recovery::{ToPayment, pay_case};
use crate::model::ids::{Wallet, clearing_id, is_service_order};
use crate::model::pause::next_look;
use crate::tables::tariff::Funding;

/// The lost refunds that one payment remembers. A charge has at most 50 refunds.
const CLAIMS_MAX: usize = 64;

/// What a restore has done to a bank payment. Other payments have the default, which takes no bytes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct Recovery {
    /// Whether the lost cluster created the order.
    pub(super) is_lost: bool,
    /// When it was created again, or booked if that was later.
    pub(super) at: Time,
    /// Whether it [waits](orphans) for something that was lost too, or has done so for its payee.
    pub(super) is_orphan: bool,
    /// The sum of its lost refunds, in minor units.
    pub(super) returned: u64,
    /// Whether money that the payee refuses must not go back to the card.
    pub(super) keeps_money: bool,
    booking: Option<Booking>,
    /// What the wallet lacked of a payout.
    shortfall: Option<Shortfall>,
    /// The clearing and the amount of each refund that has reached the card, but not yet the wallet.
    pub(super) claims: Vec<(OrderId, Amount)>,
    /// Whether the order only stands for a lost payment that had [no note](super::unnoted).
    pub(super) is_doubt: bool,
    /// The wallet's tenant, if the order is the operator's.
    pub(super) tenant: Option<TenantId>,
    /// The card of a payment without a note, whose terms have its reference instead.
    pub(super) token: Option<String>,
    /// The clearing of a doubt's payment, once the operator has named its wallet.
    pub(super) case: Option<OrderId>,
    /// Whether a card payment has its refunds [in its own balance](liens).
    pub(super) keeps_refunds: bool,
    /// Whether it is a card payment that the lost cluster has [returned](returns), or announces that return.
    pub(super) is_returned: bool,
    /// When a payment that waits for its payee tries it again.
    pub(super) next_try: Time,
}

/// The work of a request to recover the payment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
struct Booking {
    /// `None` once it is answered.
    request: Option<TransferId>,
    side: Bank,
    /// `None` once it is applied.
    word: Option<Word>,
    /// When the lost cluster created the order. `None` if this cluster had it.
    made_at: Option<Time>,
}

/// The part of a lost payout that is in suspense.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Shortfall {
    pub amount: Amount,
    /// Whether it is a refund that the merchant has yet to repeat, which clears it.
    pub awaits_refund: bool,
}

/// Why a customer record hears of a payment that it has not made.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Lost {
    Started,
    Ended,
}

impl Recovery {
    pub(super) fn of_unnoted(is_doubt: bool, wallet: Option<&Account>) -> Self {
        Self { is_lost: true, is_doubt, tenant: wallet.map(|it| it.tenant), ..Self::default() }
    }

    /// Whether the lost cluster may have returned the payment's money to its card already.
    pub(super) const fn must_keep_money(&self) -> bool {
        self.is_lost || self.keeps_money || self.booking.is_some()
    }

    pub(super) const fn is_booking(&self) -> bool {
        self.booking.is_some()
    }

    /// Gives up the claims that this much would have paid.
    pub(super) fn drop_claims(&mut self, arrived: u64) {
        self.claims.retain(|(_, amount)| amount.minor() > arrived);
    }
}

impl Body {
    #[must_use]
    pub const fn shortfall(&self) -> Option<Shortfall> {
        self.recovery.shortfall
    }

    /// The wallet of a payment that a restore has lost, if that is known.
    #[must_use]
    pub fn recovered_for(&self) -> Option<AccountId> {
        let account = self.terms.account;
        (self.recovery.is_lost && account != AccountId::in_slot(0, account.slot()))
            .then_some(account)
    }

    /// The card of a lost payment without a note, if its bank has named it.
    #[must_use]
    pub fn lost_token(&self) -> Option<&str> {
        self.recovery.token.as_deref()
    }

    /// When a payment with a note was created again.
    #[must_use]
    pub fn recovered_at(&self) -> Option<Time> {
        (self.recovery.at > Time(0)).then_some(self.recovery.at)
    }

    /// What has stayed in the wallet of a card payment that its payee has refused.
    #[must_use]
    pub fn kept(&self) -> Option<Amount> {
        let rest = self.terms.amount.minor().saturating_sub(self.recovery.returned);
        Amount::from_minor(rest).ok().filter(|_| self.is_refused())
    }

    /// Whether a restore has left some of a card payment's money in the wallet, where it would otherwise have gone back to the card.
    #[must_use]
    pub fn is_kept_after_restore(&self) -> bool {
        self.recovery.must_keep_money() && self.kept().is_some()
    }

    /// Whether it is a card payment that has not reached its payee, and never will.
    pub(super) fn is_refused(&self) -> bool {
        self.terms.kind == Kind::Payment
            && self.course.is_some_and(|course| course.state() == State::Refunded)
    }

    /// The tenant of that wallet.
    #[must_use]
    pub fn recovered_tenant(&self, order: &Order) -> TenantId {
        self.recovery.tenant.unwrap_or(order.tenant)
    }
}

/// Whether an order takes from a wallet what its bank has paid already. The lost cluster has checked the wallet's consent.
pub(crate) fn is_approved_by_bank(order: &Order) -> bool {
    // Only recovery acts on a payment that has no body yet.
    order.body.is_empty() || Body::of(order).recovery.is_lost
}

/// Begins to book what the bank says of one side of a payment.
///
/// # Errors
/// [`Rejection::OrderExists`] if the cluster has the payment, which still hears the word, or may have had and forgotten it.
/// [`Rejection::OrderNotPayable`] if its other side was booked without the note. [`Rejection::PaymentDeclined`] if it is lost, but has
/// moved no money.
pub(super) fn recover(
    order: &Order,
    note: Note,
    side: Bank,
    word: Word,
    present: Present<'_>,
) -> Result<Step, Rejection> {
    let Note { terms, made_at, .. } = note;
    if terms.card(side).is_none()
        || !terms.is_bank_payment()
        || terms.account.slot() != order.id.slot()
    {
        return Err(Rejection::InvalidCommand);
    }
    let booking =
        Booking { request: Some(present.transfer()), side, word: Some(word), made_at: None };
    if let Some(mut body) = (!order.body.is_empty()).then(|| Body::of(order)) {
        let payment = body.course.and_then(|course| course.payment(side));
        let is_settled = payment.is_some_and(|payment| payment.fate() != Fate::Open);
        let is_other = body.course.is_none() && body.terms != terms;
        if order.ended_at.is_some() || body.recovery.booking.is_some() || is_settled || is_other {
            return Err(unnoted::why_taken(&body.terms, side));
        }
        if body.course.is_some() {
            body.recovery.booking = Some(booking);
            let step = body.step(order.due).with(Effect::AnswerLater);
            return Ok(step.with(ToPayment::Continue.to(order.id)));
        }
    }
    if made_at.plus_ms(RETENTION_MS) <= present.now {
        return Err(Rejection::OrderExists);
    }
    if word == Word::Declined && (side == Bank::Payers || terms.from.is_none()) {
        return Err(Rejection::PaymentDeclined);
    }
    let booking = Booking { made_at: Some(made_at), ..booking };
    let recovery = Recovery { is_lost: true, at: present.now, ..Recovery::default() };
    // The other card's bank may not have had the note yet.
    let body =
        Body { recovery, receipt: note.receipt.map(Box::new), ..Body::new(terms, None, made_at) };
    Ok(begin(order, body, booking, present))
}

/// Sends the first message, unless the payment must wait for its wallet. A request is then answered at once.
fn begin(order: &Order, mut body: Body, booking: Booking, present: Present<'_>) -> Step {
    if orphans::awaits_wallet(order, &body, present) {
        body.recovery.booking = Some(Booking { request: None, ..booking });
        return orphans::wait(body, present.now);
    }
    (body.recovery.booking, body.recovery.is_orphan) = (Some(booking), false);
    let first = match body.terms.counted.clone() {
        Some((line, note)) if line.is_lender() => {
            let made_at = booking.made_at.unwrap_or(present.now);
            Effect::Send(line, Message::Recover { note, made_at }.encode())
        }
        Some((payment, note)) if body.terms.kind == Kind::Refund => {
            let lost = if note.is_empty() { ToPayment::LostRefund } else { ToPayment::LostReturn };
            lost(body.terms.amount).to(payment)
        }
        Some(_) | None => ToPayment::Continue.to(order.id),
    };
    let later = booking.request.map(|_| Effect::AnswerLater);
    body.step(next_look(present.directory, present.now)).with(later).with(first)
}

/// Handles a message, or its return.
pub(super) fn receive(
    order: &Order,
    trigger: Trigger<'_>,
    present: Present<'_>,
) -> Result<Step, Rejection> {
    let mut body = Body::of(order);
    let is_starting = body.recovery.booking.is_some() && body.course.is_none();
    if let Trigger::Undelivered { to, why, .. } = trigger {
        let answer = |request: Option<_>, result| request.map(|it| Effect::Answer(it, result));
        if let Some(booking) = body.recovery.booking.take_if(|_| to == order.id) {
            return Ok(body.step(order.due).with(answer(booking.request, Err(why))));
        }
        if is_starting && to.is_lender() && body.may_await(why, present.now) {
            let request = body.recovery.booking.as_mut().and_then(|it| it.request.take());
            return Ok(orphans::wait(body, present.now).with(answer(request, Ok(()))));
        }
        if !is_starting {
            let is_expected = body.recovery.must_keep_money();
            return is_expected.then(|| Step::unchanged(order)).ok_or(Rejection::InvalidCommand);
        }
        // Without its line, the money passes through the wallet. A refund whose payment has ended is there already.
        if to.is_lender() {
            let kind = if body.terms.from.is_some() { Kind::TopUp } else { Kind::Withdrawal };
            body.terms = Terms { kind, payee: None, counted: None, ..body.terms };
        }
        return start(order, body, u64::MAX, present);
    }
    let Trigger::Received { from, message } = trigger else {
        return Err(Rejection::InvalidCommand);
    };
    // Its call was replayed, or it wakes itself.
    if message.is_empty() {
        return Ok(wake(order, &body, present.now));
    }
    match ToPayment::read(message)? {
        ToPayment::Continue if is_starting => start(order, body, u64::MAX, present),
        ToPayment::RefundInWallet(minor) if is_starting => start(order, body, minor, present),
        ToPayment::Continue => apply_word(order, body, present),
        ToPayment::LostRefund(amount) => {
            Ok(note_lost_refund(order, body, from, amount, present.now))
        }
        ToPayment::LostReturn(amount) => {
            // Its payer was told that it had failed, so it must not wait for its payee.
            if let Some(course) = body.course.and_then(Course::paying) {
                body.course = Some(course.paid(false));
            }
            body.recovery.is_returned = true;
            Ok(note_lost_refund(order, body, from, amount, present.now))
        }
        ToPayment::RefundInWallet(_) => Err(Rejection::InvalidCommand),
    }
}

/// The step of an order whose wait may be over.
pub(super) fn wake(order: &Order, body: &Body, now: Time) -> Step {
    let is_in_flight = body.course.is_some_and(|course| course.state() == State::Paying);
    let has_claim = !body.recovery.claims.is_empty() && body.refunds.unhandled() > 0;
    let has_lien = body.recovery.is_doubt || body.recovery.keeps_refunds;
    let is_waiting = has_lien || ((has_claim || body.awaited().is_some()) && !is_in_flight);
    if !is_waiting {
        return Step::unchanged(order);
    }
    Body { recovery: Recovery { next_try: now, ..body.recovery.clone() }, ..body.clone() }.step(now)
}

/// Brings the payment to where it was when the bank was asked. The wallet pays at most `draw_max` of a payout.
fn start(
    order: &Order,
    mut body: Body,
    draw_max: u64,
    present: Present<'_>,
) -> Result<Step, Rejection> {
    let made_at =
        body.recovery.booking.and_then(|it| it.made_at).ok_or(Rejection::InvalidCommand)?;
    body.course = Some(first_course(&body.terms, made_at));
    let told =
        body.terms.customer().filter(|(maker, _)| !maker.is_lender()).map(|(customer, note)| {
            let started =
                Ended { note, has_moved: false, is_kept: false, lost: Some(Lost::Started) };
            Effect::Tell(customer, encode(&started))
        });
    let is_from_wallet = body.terms.from.is_none() && body.terms.lender().is_none();
    let has_waited = body.recovery.at < present.now;
    // Its payee gets a day from now.
    body.recovery.at = present.now;
    let mut effects =
        if is_from_wallet { fund(order, &mut body, draw_max, present)? } else { Vec::new() };
    // What this one has waited for is back, so the wallet's other payments can follow.
    if has_waited {
        effects.extend(unnoted::wake_waiting(body.terms.account, order.id, present));
    }
    Ok(body.step(present.now).with_all(effects).with(told).with(ToPayment::Continue.to(order.id)))
}

fn first_course(terms: &Terms, made_at: Time) -> Course {
    if terms.lender().is_some() {
        return credit::course(terms, made_at);
    }
    terms.funding_course(made_at).unwrap_or_else(|| {
        let window_ms = terms.window_ms(Bank::Cards);
        Course::new(Funding::Wallet, terms.amount, terms.fee, made_at, window_ms).0
    })
}

/// What an order can take from a wallet now, in minor units.
pub(super) fn drawable(wallet: Option<&Account>, order: &Order) -> u64 {
    let can_pay = |it: &&Account| {
        (it.tenant, it.currency) == (order.tenant, order.currency)
            && !it.closed
            && !it.freezes.stops_debit()
    };
    wallet.filter(can_pay).map_or(0, Account::available)
}

/// Takes a payout from the wallet. The clearing of a shortfall is created at once, so that only one payer can ever cover it.
fn fund(
    order: &Order,
    body: &mut Body,
    draw_max: u64,
    present: Present<'_>,
) -> Result<Vec<Effect>, Rejection> {
    let (payer, whole) = (body.terms.account, body.terms.whole()?.minor());
    // No closure knows of this payout, so a declined one returns to the wallet.
    body.terms.payee = None;
    let wallet = present.account(payer);
    let drawn = drawable(wallet, order).min(whole).min(draw_max);
    let draw = Amount::from_minor(drawn).ok().map(|amount| Draw { payer, amount });
    let Ok(amount) = Amount::from_minor(whole.saturating_sub(drawn)) else {
        return Ok(vec![Effect::Post(Movement::default().after_drawing(draw))]);
    };
    let awaits_refund = draw_max < whole;
    body.recovery.shortfall = Some(Shortfall { amount, awaits_refund });
    let owed = Clearing { debit: Some(AccountKind::Late), credit: None, amount };
    let clearing = suspense::of_shortfall(&body.terms, amount).encode();
    let mut effects = vec![
        Effect::Post(Movement::clear([owed]).after_drawing(draw)),
        Effect::MakeUnpaid(AccountKind::Repayment.into(), clearing),
    ];
    if wallet.is_some_and(|it| it.closed) && !awaits_refund {
        let closure = Wallet { tenant: order.tenant, account: payer }.closure();
        effects.push(pay_case(closure, clearing_id(order.id)));
    }
    Ok(effects)
}

/// The id of the clearing that [`fund`] creates.
pub(super) fn successor(order: &Order) -> Option<Successor> {
    let Body { terms, course, recovery, .. } = Body::of(order);
    let clearing =
        || Successor { id: clearing_id(order.id), payer: terms.account, purpose: Purpose::Payment };
    (recovery.booking.is_some() && course.is_none()).then(clearing)
}

fn apply_word(order: &Order, mut body: Body, present: Present<'_>) -> Result<Step, Rejection> {
    let is_funding = body.course.is_some_and(|course| course.state() == State::Funding);
    let booking = body.recovery.booking.as_mut().ok_or(Rejection::InvalidCommand)?;
    let side = booking.side;
    if side == Bank::Cards && is_funding {
        let step = hear_in(order, body, Bank::Payers, Word::Paid, present)?;
        return Ok(step.with(ToPayment::Continue.to(order.id)));
    }
    let word = booking.word.take().ok_or(Rejection::InvalidCommand)?;
    hear_in(order, body, side, word, present)
}

/// Answers the request that is booking the payment, if this step is the last.
pub(super) fn answer(after: &mut Body, ends: bool) -> Option<Effect> {
    let is_forwarding = after.course.is_some_and(|course| {
        course.goal() == Goal::Payee && matches!(course.state(), State::UnderWay | State::Paying)
    }) && !after.recovery.is_orphan;
    let is_done = |booking: &mut Booking| ends || (booking.word.is_none() && !is_forwarding);
    let Booking { request, made_at, .. } = after.recovery.booking.take_if(is_done)?;
    Some(Effect::Answer(request?, made_at.map(drop).ok_or(Rejection::OrderExists)))
}

/// The step at a deadline, if a restore changes it.
pub(super) fn on_deadline(order: &Order, body: &Body, present: Present<'_>) -> Option<Step> {
    let Present { now, directory, .. } = present;
    let Terms { from, to, payee, .. } = &body.terms;
    let is_shut = || from.iter().chain(to).any(|card| directory.is_gate_shut(card.bank));
    if let Some(booking) =
        body.recovery.booking.filter(|_| body.recovery.is_orphan && body.course.is_none())
    {
        return Some(begin(order, body.clone(), booking, present));
    }
    if body.announces_return() {
        return Some(Step::END);
    }
    let held = || orphans::hold_claims(order, body, present, is_shut());
    if let Some(step) = liens::keep_refunds(order, body, present).or_else(held) {
        return Some(step);
    }
    let must_wait = match body.recovery.booking {
        Some(booking) => booking.word.is_some(),
        None => is_shut() && body.terms.is_bank_payment(),
    };
    if must_wait {
        return Some(Step::wait(next_look(directory, now)));
    }
    if let Some(step) = returns::refuse_again(order, body, present) {
        return Some(step);
    }
    // No merchant will repeat the refunds of a payment that it has not had, so the wallet covers them.
    if body.is_refused() && order.balance == 0 && !body.recovery.claims.is_empty() {
        return pay_claim(body, u64::MAX, present);
    }
    // A service order takes only the payment that it has asked for, and will ask the wallet. Its refunds still go to the card.
    let is_for_service = || payee.and_then(OrderId::of_payee).is_some_and(is_service_order);
    let is_kept = body.recovery.is_lost && order.balance == 0 && is_for_service();
    let course = body.course.filter(|_| is_kept)?.paying()?.paid(true);
    Some(Body { course: Some(course), ..body.clone() }.step(now.plus_ms(1)))
}

/// The step of a lost payout that its bank has declined after all, if suspense still covers a part of it.
pub(super) fn return_shortfall(order: &Order, body: &Body, present: Present<'_>) -> Option<Step> {
    let Shortfall { amount, .. } = body.recovery.shortfall?;
    let case = present.open_order(clearing_id(order.id))?;
    suspense::uncollected(case)?;
    let receiver = body.terms.account;
    let rest = Amount::from_minor(order.balance.saturating_sub(amount.minor())).ok();
    let refund = Movement::refund(rest.map(|amount| Payout { receiver, amount }));
    let (passes, told) = suspense::pay_through(case.id, receiver, amount);
    Some(not_paid(body.clone(), present.now).post(refund.after_clearing([passes])).with(told))
}

/// Counts a refund that has reached the card as handled, and tells it how much of it the wallet has.
fn note_lost_refund(
    order: &Order,
    mut body: Body,
    refund: OrderId,
    amount: Amount,
    now: Time,
) -> Step {
    body.recovery.keeps_money = true;
    // A payment may not have heard its bank yet, or may still wait for its payee.
    let has_payee =
        body.course.is_none_or(|it| !matches!(it.state(), State::Refunded | State::NotFunded));
    body.recovery.returned = body.recovery.returned.saturating_add(amount.minor());
    let arrived = if body.recovery.keeps_refunds { 0 } else { amount.minor() };
    let in_wallet = if has_payee { body.refunds.handle(arrived) } else { amount.minor() };
    if let Ok(rest) = Amount::from_minor(amount.minor().saturating_sub(in_wallet))
        && body.recovery.claims.len() < CLAIMS_MAX
    {
        body.recovery.claims.push((clearing_id(refund), rest));
    }
    let due = if body.awaits_payee() { Some(now) } else { order.due };
    body.step(due).with(ToPayment::RefundInWallet(in_wallet).to(refund))
}

/// The step of a payment whose lost refunds are in suspense. What the merchant repeats clears them, and does not go to the card.
pub(super) fn pay_claim(body: &Body, arrived: u64, present: Present<'_>) -> Option<Step> {
    let (claims, now) = (&body.recovery.claims, present.now);
    let Some(place) = claims.iter().position(|(_, amount)| amount.minor() <= arrived) else {
        return (!claims.is_empty() && now < body.until).then(|| body.step(body.until));
    };
    let mut body = body.clone();
    let (case, amount) = body.recovery.claims.remove(place);
    body.refunds.handle(amount.minor());
    let (payer, payee) = (body.terms.account, case.payee());
    if let Some(wallet) = present.account(payer).filter(|it| it.closed) {
        let closure = Wallet { tenant: wallet.tenant, account: payer }.closure();
        return Some(body.step(now.plus_ms(1)).with(pay_case(closure, case)));
    }
    let spending =
        Spending { payer, payee, amount, agreed_at: None, is_collection: false, note: Vec::new() };
    Some(body.step(now.plus_ms(1)).with(Effect::Spend(spending)))
}
