//! The actions and timers of a customer record.

use bincode::{Decode, Encode};
use ledger::{
    AccountId, AccountKind, Amount, Currency, Effect, Feature, Input, Limit, Links, Next, Order,
    OrderId, Present, Product, Rejection, Report, Step, Time, Trigger, codec,
};

use super::access::AccessAction;
use super::autopay::{Autopay, Bill, End, Part, Schedule};
use super::bill_links::{self, LinkAction};
use super::cards::{self, CardAction};
use super::counters::{Counted, Origin};
use super::identity::Identity;
use super::owner::owner_of;
use super::password::{self, Proof};
use super::payment::{self, Payment, Way};
use super::services::{self, ServiceAction};
use super::wallet::{Payee, RequestDigest, Scope, WalletAction};
use super::{Body, CARDS_MAX, Card, CardId, DAY_MAX, LABEL_BYTES_MAX, Owner, money};
use crate::event::EventKind;
use crate::feature;
use crate::repayment::{self, CARD_BYTES_MAX, Ended, Kind, WINDOW_MS_MAX};
use crate::restore::held_until;
use crate::score::BirthDate;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Terms {
    pub account: AccountId,
}

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Action {
    /// Binds a card. A card that is already bound keeps its autopay.
    Bind(Card),
    Label {
        card: CardId,
        label: String,
    },
    /// Unbinds a card. Payments in progress continue.
    Unbind(CardId),
    /// Sets the trust level, 1 to 5.
    Trust(u8),
    /// Sets the customer's own daily limit, in minor units. `None` leaves only the level's limit.
    Limit(Option<u64>),
    /// Sets or removes a card's autopay.
    Autopay(CardId, Option<Schedule>),
    /// Moves money between the account and a card, or between two cards.
    Move(Wanted),
    /// Records a card's bill from its bank. Only the shard's leader sends it.
    Owes(CardId, Bill),
    /// Sets or removes the payment password.
    Password {
        /// The current password. `None` skips the check.
        old: Option<Proof>,
        /// The new password. `None` removes it.
        new: Option<Proof>,
    },
    /// Checks the payment password. A correct one allows one payment.
    Prove(Proof),
    Pay(Payment),
    Identify(Identity),
    /// Sets how many days before a card's due date to remind the customer. 0 turns the reminder
    /// off.
    Remind(CardId, u8),
    /// As [`Self::Identify`], and shares the limits with this owner's other accounts.
    IdentifyAs(Identity, Owner),
    /// As [`Self::Move`], and records how the customer chose the repayment's amount.
    Repay(Wanted, Portion),
    /// Changes the wallet's protection or its authorizations.
    Wallet(WalletAction),
    /// Verifies a card, plans its repayments or shares its reminders.
    Card(CardAction),
    /// Authorizes a service, or sets the funding order.
    Service(ServiceAction),
    /// Records the owner that the account was opened with. Only a gateway sends it.
    Own(Owner),
    /// Changes the account's restricted credentials, or what payers see of it.
    Access(AccessAction),
    /// As [`Self::Identify`] or [`Self::IdentifyAs`], and sets the person's date of birth.
    Attest(Identity, Option<Owner>, BirthDate),
    BillLink(LinkAction),
}

/// How a customer chose the amount of a repayment 全额或部分还款. It is not checked, because the bill may
/// have changed since the customer saw it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Portion {
    /// The full amount of the card's bill.
    Full,
    Minimum,
    /// A part of the bill.
    Partial,
    /// An amount unrelated to the bill.
    Free,
}

impl Portion {
    /// The portion recorded in a repayment's terms.
    #[must_use]
    pub fn of(terms: &repayment::Terms) -> Option<Self> {
        Counted::read(&terms.counted.as_ref()?.1)?.origin.portion
    }
}

/// A request to move money to or from a card.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Wanted {
    pub kind: Kind,
    /// The card to repay, to withdraw to, or to top up from.
    pub card: CardId,
    /// The card that funds a repayment. `None` pays from the account.
    pub from: Option<CardId>,
    pub amount: Amount,
    /// Must be the account's currency.
    pub currency: Currency,
}

impl Terms {
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        encode(self)
    }
}

impl Action {
    /// The monthly cap, if it gives a mandate for household bills.
    #[must_use]
    pub fn mandate_cap(&self) -> Option<Amount> {
        let Self::Wallet(WalletAction::AuthorizeStanding { terms, .. }) = self else { return None };
        matches!(terms.scope, Scope::Bills(_)).then_some(terms.payment_max)
    }

    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        encode(self)
    }
}

pub(super) fn encode(content: &impl Encode) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(256);
    codec::put_hot(content, &mut bytes);
    bytes
}

impl Body {
    pub(super) fn step(&self) -> Step {
        let reminders = self.reminders.iter().map(|reminder| reminder.next);
        let due = self
            .autopays
            .iter()
            .map(|autopay| autopay.next)
            .chain(reminders)
            .chain(self.next_planned())
            .min();
        Step::new(encode(self), due)
    }

    /// Handles a rejected repayment of the due autopay: tries the fallback card, or retries later.
    /// Reports a miss after the last attempt.
    fn not_paid(&mut self, now: Time) -> Option<Report> {
        let account = self.account;
        let Some(autopay) = self.due(now) else { return self.retry_plan(now) };
        let before = *autopay;
        *autopay = before.refused(now);
        let after = *autopay;
        // The step that began the cycle was discarded with its repayment, so begin it again.
        self.attempt(&before);
        missed(account, before, after)
    }

    /// The first autopay that is due. Repeated calls return the same one until it changes.
    fn due(&mut self, now: Time) -> Option<&mut Autopay> {
        self.autopays.iter_mut().find(|autopay| autopay.next <= now)
    }

    fn card_mut(&mut self, id: CardId) -> Result<&mut Card, Rejection> {
        self.cards.iter_mut().find(|card| card.id == id).ok_or(Rejection::CardNotFound)
    }
}

/// The account that an action pays within its own step, or one on the shard of the handle that it claims.
fn payee(action: &[u8]) -> Option<AccountId> {
    match codec::get_hot(action).ok()? {
        Action::Pay(Payment { payee, from: None, .. }) => Some(payee),
        Action::Access(AccessAction::SetHandle(Some(new))) => {
            Some(AccountId::in_slot(0, new.slot()))
        }
        Action::Pay(_)
        | Action::Bind(_)
        | Action::Label { .. }
        | Action::Unbind(_)
        | Action::Trust(_)
        | Action::Limit(_)
        | Action::Autopay(..)
        | Action::Move(_)
        | Action::Repay(..)
        | Action::Card(_)
        | Action::Owes(..)
        | Action::Password { .. }
        | Action::Prove(_)
        | Action::Identify(_)
        | Action::IdentifyAs(..)
        | Action::Attest(..)
        | Action::Wallet(_)
        | Action::BillLink(_)
        | Action::Service(_)
        | Action::Own(_)
        | Action::Access(_)
        | Action::Remind(..) => None,
    }
}

pub(crate) struct Customers;

impl Product for Customers {
    fn decide(
        &self,
        order: &Order,
        trigger: Trigger<'_>,
        present: Present<'_>,
    ) -> Result<Step, Rejection> {
        let now = present.now;
        match trigger {
            Trigger::Made { terms, seed: _ } => make(order, terms, present),
            // A customer record holds no money.
            Trigger::Paid { .. } => Err(Rejection::OrderNotPayable),
            Trigger::Asked(action) => {
                let action = codec::get_hot(action).map_err(|_| Rejection::InvalidCommand)?;
                let may_lose_card =
                    matches!(action, Action::Bind(_) | Action::Unbind(_) | Action::Card(_))
                        && present.has(Feature::ReliableAutopay);
                let body = Body::of(order);
                // A payment from a closed wallet fails anyway, so it is spared the lookup.
                if !matches!(action, Action::Pay(_))
                    && present.is_erased(body.account)
                    && !body.has_late_business(order, present)
                {
                    return Err(Rejection::AccountErased);
                }
                let step = ask(body, action, order, present)?;
                Ok(if may_lose_card { cards::release_lost_cards(step, order) } else { step })
            }
            Trigger::Received { message: [], .. } => Ok(Body::of(order).retire(order, present)),
            Trigger::Received { from, message } if from.is_handle() => {
                Body::of(order).hear_entry(message, Ok(()), order)
            }
            Trigger::Undelivered { to, message, why } if to.is_handle() => {
                Body::of(order).hear_entry(message, Err(why), order)
            }
            Trigger::Received { from, message } if from.kind() == Some(AccountKind::Charge) => {
                bill_links::receive(from, message, order, present)
            }
            Trigger::Received { from, message } => services::receive(from, message, order, present),
            Trigger::Undelivered { message, why, .. } => {
                Ok(services::not_granted(order, message, why))
            }
            Trigger::Told(said) => {
                let Ended { note, has_moved, is_kept } =
                    codec::get_hot(said).map_err(|_| Rejection::InvalidCommand)?;
                let mut body = Body::of(order);
                let rest = is_kept.then(|| body.count_kept(&note, order, present)).flatten();
                Ok(ended(body, &rest.unwrap_or(note), has_moved, now))
            }
            Trigger::Spent { note, refused } => {
                Ok(ended(Body::of(order), note, refused.is_none(), now))
            }
            Trigger::Due => Ok(on_deadline(Body::of(order), order, present)),
            Trigger::Refused(_) => {
                let mut body = Body::of(order);
                let event = body.not_paid(now);
                Ok(later(body.step(), now).report(event))
            }
        }
    }

    fn has_text(&self, input: Input<'_>) -> bool {
        let Input::Action(action) = input else { return false };
        // A new kind of action counts as personal.
        !matches!(
            codec::get_hot(action),
            Ok(Action::Pay(_)
                | Action::Move(_)
                | Action::Repay(..)
                | Action::Owes(..)
                | Action::Prove(_)
                | Action::Wallet(_))
        )
    }

    fn person(&self, order: Option<&Order>, _: Input<'_>) -> Option<AccountId> {
        Some(Body::of(order?).account)
    }

    fn level(&self, input: Input<'_>) -> u32 {
        feature::of_input::<Terms, Action>(input)
    }

    fn recipients(&self, input: Input<'_>, each: &mut dyn FnMut(AccountId)) {
        if let Input::Action(action) = input {
            payee(action).into_iter().for_each(each);
        }
    }

    /// The records of one owner share their limits.
    fn links(&self, order: &Order) -> Links {
        Links { group: owner_of(order).map(|Owner(name)| name), ..Links::default() }
    }

    fn privileged(&self, order: &Order, input: Input<'_>, _: bool) -> Option<ledger::Privileged> {
        crate::privileged::of_customer(order, input)
    }
}

fn make(order: &Order, terms: &[u8], present: Present<'_>) -> Result<Step, Rejection> {
    let Terms { account } = codec::get_hot(terms).map_err(|_| Rejection::InvalidCommand)?;
    if AccountKind::reserves(account) || OrderId::of_payee(account).is_some() {
        return Err(Rejection::AccountNotFound);
    }
    // The owner of a closed wallet binds a card to claim its money.
    let is_claimant = crate::closure::holds_money(account, order, present);
    Ok(Body::new(account).step().with((!is_claimant).then_some(Effect::RequireOwner(account))))
}

fn ask(
    mut body: Body,
    action: Action,
    order: &Order,
    present: Present<'_>,
) -> Result<Step, Rejection> {
    let now = present.now;
    let changed = changed(&action);
    if loosens(&body, &action) {
        body.confirm_loosening(present)?;
    }
    match action {
        Action::Bind(_) if present.is_protected(body.account) => {
            return Err(Rejection::CardVerificationNeeded);
        }
        Action::Bind(card) => bind(&mut body, card)?,
        Action::Label { card, label } => {
            check_label(&label)?;
            body.card_mut(card)?.label = label;
        }
        Action::Unbind(id) => {
            body.set_reminder(id, 0, now)?;
            body.keep_mark(id, present);
            body.cards.retain(|card| card.id != id);
            body.remove_autopay(id);
            body.forget_card(id);
            for Autopay { schedule, .. } in &mut body.autopays {
                schedule.or_card = schedule.or_card.filter(|card| *card != id);
            }
        }
        Action::Trust(level) => {
            if !(1..=DAY_MAX.len()).contains(&usize::from(level)) {
                return Err(Rejection::InvalidCommand);
            }
            body.level = level;
        }
        Action::Limit(day_max) => body.day_max = day_max,
        Action::Autopay(card, schedule) => {
            reschedule(&mut body, card, schedule, order.id, present)?;
        }
        Action::Move(wanted) => return moved(body, wanted, None, order, present),
        Action::Repay(wanted, portion) => {
            return moved(body, wanted, Some(portion), order, present);
        }
        Action::Password { old, new } => return Ok(password::change(body, old, new, present)),
        Action::Wallet(action) => return action.run(body, order, present),
        Action::BillLink(action) => return action.run(body, order, present),
        Action::Prove(proof) => return password::prove(body, proof, now),
        Action::Pay(wanted) => return payment::requested(&mut body, wanted, order, present),
        Action::Identify(identity) if identity.is_sound() => body.identity = identity,
        Action::Identify(_) => return Err(Rejection::InvalidCommand),
        Action::IdentifyAs(identity, owner) => {
            body.own(owner, order, present)?;
            return ask(body, Action::Identify(identity), order, present);
        }
        Action::Attest(identity, owner, born) => {
            return attest(body, identity, owner, born, order, present);
        }
        Action::Own(owner) => body.own(owner, order, present)?,
        Action::Access(action) => return action.run(body, order, present),
        Action::Card(action) => return cards::ask(body, action, order, present),
        Action::Service(action) => return services::ask(body, action, order, present),
        Action::Remind(card, days) => body.set_reminder(card, days, now)?,
        Action::Owes(card, bill) => {
            let asking = body.autopays.iter_mut().find(|one| one.card == card && one.is_asking);
            if let Some(autopay) = asking {
                // The autopay is now due, so its timer fires at once.
                *autopay = autopay.owes(bill, now);
            }
            let event = body.remind(card, bill, now);
            return Ok(body.reminder_step(event));
        }
    }
    Ok(body.step().report(changed.and_then(|changed| changed.to(body.account))))
}

fn attest(
    mut body: Body,
    identity: Identity,
    owner: Option<Owner>,
    born: BirthDate,
    order: &Order,
    present: Present<'_>,
) -> Result<Step, Rejection> {
    owner.map_or(Ok(()), |owner| body.own(owner, order, present))?;
    let rewrites = body.attest(born, order, present);
    let mut step = ask(body, Action::Identify(identity), order, present)?;
    step.effects.extend(rewrites);
    Ok(step)
}

/// Whether an action raises or removes a limit. A new wallet's class and level are set before it
/// has a password.
fn loosens(body: &Body, action: &Action) -> bool {
    let size = |limit: Option<u64>| limit.unwrap_or(u64::MAX);
    let is_promoted = matches!(action, Action::Trust(level) if *level > body.level)
        || matches!(action, Action::Identify(new) if new.class > body.identity.class);
    matches!(action, Action::Limit(new) if size(*new) > size(body.day_max))
        || (is_promoted && body.password.is_some())
}

fn moved(
    mut body: Body,
    wanted: Wanted,
    portion: Option<Portion>,
    order: &Order,
    present: Present<'_>,
) -> Result<Step, Rejection> {
    let payee = if wanted.kind == Kind::TopUp { Payee::TopUp } else { Payee::Card };
    let consent = body.authorize(payee(wanted.card), wanted.amount, Way::Online, present)?;
    let origin = Origin::requested(portion);
    let makes = money::moves_within(&mut body, wanted, consent.limit, origin, order, present)?;
    Ok(body.step().with(Effect::Make(makes)).report(consent.event))
}

/// The event for an action that only changes a setting.
const fn changed(action: &Action) -> Option<EventKind> {
    match *action {
        Action::Bind(Card { id: card, .. }) => Some(EventKind::CardBound { card }),
        Action::Unbind(card) => Some(EventKind::CardUnbound { card }),
        Action::Label { card, .. } | Action::Autopay(card, _) | Action::Remind(card, _) => {
            Some(EventKind::CardChanged { card })
        }
        Action::Trust(_)
        | Action::Limit(_)
        | Action::Identify(_)
        | Action::IdentifyAs(..)
        | Action::Attest(..) => Some(EventKind::CustomerChanged),
        Action::Move(_)
        | Action::Repay(..)
        | Action::Owes(..)
        | Action::Password { .. }
        | Action::Prove(_)
        | Action::Wallet(_)
        | Action::BillLink(_)
        | Action::Service(_)
        | Action::Card(_)
        | Action::Own(_)
        | Action::Access(_)
        | Action::Pay(_) => None,
    }
}

fn reschedule(
    body: &mut Body,
    card: CardId,
    schedule: Option<Schedule>,
    record: OrderId,
    present: Present<'_>,
) -> Result<(), Rejection> {
    let now = present.now;
    body.card_mut(card)?;
    if schedule.is_some_and(|schedule| schedule.part != Part::Nothing) {
        let request = RequestDigest::new(record, &Action::Autopay(card, schedule).encode());
        body.confirm_schedule(request, present)?;
    }
    if let Some(other) = schedule.and_then(|schedule| schedule.or_card)
        && body.card_mut(other)?.is_others
    {
        // Another person's card cannot be debited.
        return Err(Rejection::LimitExceeded { left: 0, limit: Limit::Single });
    }
    let is_sound = |schedule: Schedule| schedule.is_sound() && schedule.or_card != Some(card);
    if schedule.is_some_and(|schedule| !is_sound(schedule)) {
        return Err(Rejection::InvalidCommand);
    }
    let before = body.remove_autopay(card);
    body.autopays.extend(schedule.map(|schedule| match before {
        Some(before) => before.rescheduled(schedule, now),
        None => Autopay::new(card, schedule, now),
    }));
    body.skip_repaid_month(card);
    Ok(())
}

fn check_label(label: &str) -> Result<(), Rejection> {
    let is_one = label.len() <= LABEL_BYTES_MAX && !label.chars().any(char::is_control);
    if is_one { Ok(()) } else { Err(Rejection::InvalidCommand) }
}

pub(super) fn bind(body: &mut Body, card: Card) -> Result<(), Rejection> {
    check_label(&card.label)?;
    let is_sound = (1..=CARD_BYTES_MAX).contains(&card.token.len())
        && card.token.bytes().all(|byte| byte.is_ascii_graphic())
        && (1..=WINDOW_MS_MAX).contains(&card.window_ms)
        && card.last_four < 10_000
        && card.brand.len() <= CARD_BYTES_MAX;
    if !is_sound {
        return Err(Rejection::InvalidCommand);
    }
    if let Ok(known) = body.card_mut(card.id) {
        // A card stays marked as another person's, so that rebinding cannot raise its limit.
        let is_others = known.is_others || card.is_others;
        *known = Card { is_others, ..card };
        return Ok(());
    }
    if body.cards.len() >= CARDS_MAX {
        return Err(Rejection::TooManyCards);
    }
    body.drop_mark(&card);
    body.cards.push(card);
    Ok(())
}

/// Handles the end of one of the customer's payments or repayments.
fn ended(mut body: Body, note: &[u8], has_moved: bool, now: Time) -> Step {
    let Some(counted) = Counted::read(note) else { return body.step() };
    body.counters.end(&counted, has_moved);
    let declined = counted.origin.attempt.filter(|_| !has_moved);
    let event = declined.and_then(|attempt| body.declined(attempt, now));
    let planned = counted.origin.entry().and_then(|entry| body.end_entry(entry, has_moved));
    let not_paid = services::not_paid(&counted).filter(|_| !has_moved);
    body.step().report(event).report(planned).with(not_paid)
}

/// Runs a due autopay, planned repayment or reminder: requests the bill, or repays.
fn on_deadline(mut body: Body, order: &Order, present: Present<'_>) -> Step {
    if let Some(&mut autopay) = body.due(present.now) {
        return run_autopay(body, autopay, order, present);
    }
    if let Some(step) = body.run_plan(order, present) {
        return later(step, present.now);
    }
    let is_asking = body.ask_for_reminders(present.now);
    body.step().with(is_asking.then_some(Effect::ExternalCall))
}

fn run_autopay(mut body: Body, before: Autopay, order: &Order, present: Present<'_>) -> Step {
    let (now, account) = (present.now, body.account);
    let card = before.card;
    let attempt = body.attempt(&before);
    let is_repeat =
        attempt.may_have_run(present) || before.may_repeat(attempt.began, body.payout_lost_at);
    let (waiting, planned) =
        (body.wait_for_plan(before, present), body.planned_part(&before, present));
    let autopay = body.autopay(card).expect("the due autopay still exists");
    if let Some(waiting) = waiting {
        *autopay = waiting;
        return later(body.step().report(missed(account, before, waiting)), now);
    }
    let step = match before.amount().map(|minor| minor.saturating_sub(planned)) {
        None => {
            let tried = before.tried(now);
            // No inquiry is sent after the month's last attempt.
            let is_asking = tried.tries > 0;
            *autopay = Autopay { is_asking, ..tried };
            let event = missed(account, before, tried);
            body.step().with(is_asking.then_some(Effect::ExternalCall)).report(event)
        }
        Some(0) => {
            *autopay = before.ended(End::NothingOwed, now);
            body.step()
        }
        Some(_) if before.schedule.part == Part::Nothing => {
            *autopay = before.ended(End::Told, now);
            let owed = before.bill.map(|Bill { full, minimum, due }| EventKind::CardOwes {
                card,
                full,
                minimum,
                due,
            });
            body.reminder_step(owed.and_then(|owed| owed.to(account)))
        }
        Some(_) if is_repeat => {
            body.skip_cycle(&before, now);
            body.step().report(EventKind::AutopayMissed { card }.to(account))
        }
        Some(_) if let Some(until) = held_until(present).filter(|_| before.is_fixed()) => {
            *autopay = before.postponed(until);
            body.step()
        }
        Some(minor) => {
            *autopay = before.ended(End::Repaid, now);
            let from = before.schedule.or_card.filter(|_| before.is_by_card);
            let amount = Amount::from_minor(minor).map_err(|_| Rejection::InvalidAmount);
            let makes = amount.and_then(|amount| {
                let (kind, currency) = (Kind::Repayment, order.currency);
                let wanted = Wanted { kind, card, from, amount, currency };
                // A rejected repayment must not count against any limit.
                let mut after = body.clone();
                let origin = Origin::autopay(attempt);
                let makes = money::moves(&mut after, wanted, origin, order, present)?;
                after.repaid(card);
                body = after;
                Ok(makes)
            });
            let mut event = None;
            if makes.is_err() {
                let same = body.autopay(card).expect("the due autopay still exists");
                *same = before.refused(now);
                event = missed(account, before, *same);
            }
            body.step().with(makes.ok().map(Effect::Make)).report(event)
        }
    };
    later(step, now)
}

/// The event to report if that was the month's last autopay attempt.
fn missed(account: AccountId, before: Autopay, after: Autopay) -> Option<Report> {
    let is_over = before.tries > 0 && after.tries == 0;
    is_over.then(|| EventKind::AutopayMissed { card: before.card }.to(account)).flatten()
}

/// Keeps the next deadline in the future, so that timers that are due together run one at a time.
fn later(step: Step, now: Time) -> Step {
    let Next::Wait(Some(due)) = step.next else { return step };
    Step { next: Next::Wait(Some(due.max(now.plus_ms(1)))), ..step }
}
