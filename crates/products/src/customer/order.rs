//! What customers ask for, and what is done for them by itself.

use bincode::{Decode, Encode};
use ledger::{
    AccountId, AccountKind, Amount, Currency, Effect, Input, Limit, Links, Next, Order, OrderId,
    Present, Product, Rejection, Report, Step, Time, Trigger, codec,
};

use super::access::AccessAction;
use super::autopay::{Autopay, Bill, End, Part, Schedule};
use super::cards::{self, CardAction};
use super::counters::{Counted, Origin};
use super::identity::Identity;
use super::owner::owner_of;
use super::password::{self, Proof};
use super::payment::{self, Limits, Payment, Way};
use super::services::{self, ServiceAction};
use super::wallet::{Payee, RequestDigest, WalletAction};
use super::{Body, CARDS_MAX, Card, CardId, DAY_MAX, LABEL_BYTES_MAX, Owner, money};
use crate::event::EventKind;
use crate::feature;
use crate::repayment::{self, CARD_BYTES_MAX, Ended, Kind, WINDOW_MS_MAX};

/// What a customer is made with.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Terms {
    /// His account.
    pub account: AccountId,
}

/// What is asked of a customer's record.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Action {
    /// To know one more card. One that is known keeps its autopay.
    Bind(Card),
    /// To call a card something else.
    Label {
        /// Which.
        card: CardId,
        /// What it is called from now on.
        label: String,
    },
    /// To forget a card. What is under way to it goes on.
    Unbind(CardId),
    /// To trust him so far, from 1 to 5.
    Trust(u8),
    /// To let him repay so much in a day at the most, in minor units; what his level allows, when absent.
    Limit(Option<u64>),
    /// To repay a card by itself from now on, or no longer.
    Autopay(CardId, Option<Schedule>),
    /// To move money between his account and a card now, or from one card to another.
    Move(Wanted),
    /// To take in what a card's bank asks for: by the shard's leader alone.
    Owes(CardId, Bill),
    /// To know another payment password from now on, or none.
    Password {
        /// The one so far; nothing is asked for when absent.
        old: Option<Proof>,
        /// The new one.
        new: Option<Proof>,
    },
    /// To say whether a payment password is right; if it is, he may pay once.
    Prove(Proof),
    /// To pay somebody now.
    Pay(Payment),
    /// To know him as this from now on.
    Identify(Identity),
    /// To remind him so many days before a card's bill is due; no longer, when 0.
    Remind(CardId, u8),
    /// As [`Self::Identify`], and to count his limits together with those of this owner's other accounts.
    IdentifyAs(Identity, Owner),
    /// As [`Self::Move`], and to keep with a repayment how he came to its amount.
    Repay(Wanted, Portion),
    /// Changes the wallet's protection or its authorizations.
    Wallet(WalletAction),
    /// To verify a card, plan its repayments or share its reminders.
    Card(CardAction),
    /// Authorizes a service, or sets the funding order.
    Service(ServiceAction),
    /// Records the owner that the account was opened with. Only a gateway sends it.
    Own(Owner),
    /// Changes the account's restricted credentials, or what payers see of it.
    Access(AccessAction),
}

/// How a customer came to the amount of a repayment 全额或部分还款. It is his word: a bill may have changed since he saw it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Portion {
    /// All that the card's bill asked for.
    Full,
    /// The least that it asked for.
    Minimum,
    /// A part of what it asked for.
    Partial,
    /// An amount of his own, whatever it asked for.
    Free,
}

impl Portion {
    /// What a repayment's terms say of it.
    #[must_use]
    pub fn of(terms: &repayment::Terms) -> Option<Self> {
        Counted::read(&terms.counted.as_ref()?.1)?.origin.portion
    }
}

/// Money that he wants to move.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Wanted {
    /// What it is.
    pub kind: Kind,
    /// The card that is repaid, that he withdraws to or tops up from.
    pub card: CardId,
    /// The card that pays a repayment; the account, when absent.
    pub from: Option<CardId>,
    /// How much.
    pub amount: Amount,
    /// In what: the account's currency, or it is refused.
    pub currency: Currency,
}

impl Terms {
    /// As a command carries them.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        encode(self)
    }
}

impl Action {
    /// As a command carries it.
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

    /// The autopay whose time has come could not repay its card: the other card is asked, or it is tried later. Its customer hears when that
    /// was the last time.
    fn not_paid(&mut self, now: Time) -> Option<Report> {
        let account = self.account;
        let Some(autopay) = self.due(now) else { return self.retry_plan(now) };
        let before = *autopay;
        *autopay = before.refused(now);
        let after = *autopay;
        // The step that began the cycle was dropped with its repayment.
        self.attempt(&before);
        missed(account, before, after)
    }

    /// The autopay whose time has come: the same one, as long as nothing has changed.
    fn due(&mut self, now: Time) -> Option<&mut Autopay> {
        self.autopays.iter_mut().find(|autopay| autopay.next <= now)
    }

    fn card_mut(&mut self, id: CardId) -> Result<&mut Card, Rejection> {
        self.cards.iter_mut().find(|card| card.id == id).ok_or(Rejection::CardNotFound)
    }
}

/// Whom an action pays at once.
fn payee(action: &[u8]) -> Option<AccountId> {
    match codec::get_hot(action).ok()? {
        Action::Pay(Payment { payee, from: None, .. }) => Some(payee),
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
        | Action::Wallet(_)
        | Action::Service(_)
        | Action::Own(_)
        | Action::Access(_)
        | Action::Remind(..) => None,
    }
}

/// The rules of customer records.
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
            // He has no money here.
            Trigger::Paid { .. } => Err(Rejection::OrderNotPayable),
            Trigger::Asked(action) => {
                let action = codec::get_hot(action).map_err(|_| Rejection::InvalidCommand)?;
                ask(Body::of(order), action, order, present)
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
            Trigger::Due => Ok(go_on(Body::of(order), order, present)),
            Trigger::Refused(_) => {
                let mut body = Body::of(order);
                let event = body.not_paid(now);
                Ok(later(body.step(), now).report(event))
            }
        }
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
        Action::Password { old, new } => return Ok(password::change(body, old, new, now)),
        Action::Wallet(action) => return action.run(body, order, present),
        Action::Prove(proof) => return password::prove(body, proof, now),
        Action::Pay(wanted) => {
            return payment::pay(&mut body, wanted, None, Limits::Enforce, order, present);
        }
        Action::Identify(identity) => {
            if !identity.is_sound() {
                return Err(Rejection::InvalidCommand);
            }
            body.identity = identity;
        }
        Action::IdentifyAs(identity, owner) => {
            body.own(owner, order, present)?;
            return ask(body, Action::Identify(identity), order, present);
        }
        Action::Own(owner) => body.own(owner, order, present)?,
        Action::Access(action) => return action.run(body, present),
        Action::Card(action) => return cards::ask(body, action, order, present),
        Action::Service(action) => return services::ask(body, action, order, present),
        Action::Remind(card, days) => body.set_reminder(card, days, now)?,
        Action::Owes(card, bill) => {
            let asking = body.autopays.iter_mut().find(|one| one.card == card && one.is_asking);
            if let Some(autopay) = asking {
                // It is due now, so the ledger asks at once what to do.
                *autopay = autopay.owes(bill, now);
            }
            let event = body.remind(card, bill, now);
            return Ok(body.reminder_step(event));
        }
    }
    Ok(body.step().report(changed.and_then(|changed| changed.to(body.account))))
}

/// Whether an action raises or removes a limit. A new wallet gets its class and level before it has a password.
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

/// What a customer hears of an action that only sets something.
const fn changed(action: &Action) -> Option<EventKind> {
    match *action {
        Action::Bind(Card { id: card, .. }) => Some(EventKind::CardBound { card }),
        Action::Unbind(card) => Some(EventKind::CardUnbound { card }),
        Action::Label { card, .. } | Action::Autopay(card, _) | Action::Remind(card, _) => {
            Some(EventKind::CardChanged { card })
        }
        Action::Trust(_) | Action::Limit(_) | Action::Identify(_) | Action::IdentifyAs(..) => {
            Some(EventKind::CustomerChanged)
        }
        Action::Move(_)
        | Action::Repay(..)
        | Action::Owes(..)
        | Action::Password { .. }
        | Action::Prove(_)
        | Action::Wallet(_)
        | Action::Service(_)
        | Action::Card(_)
        | Action::Own(_)
        | Action::Access(_)
        | Action::Pay(_) => None,
    }
}

/// A card has another autopay from now on, or none.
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
        // Nobody takes money from another's card.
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
        // What was another's stays so: less may be moved then.
        let is_others = known.is_others || card.is_others;
        *known = Card { is_others, ..card };
        return Ok(());
    }
    if body.cards.len() >= CARDS_MAX {
        return Err(Rejection::TooManyCards);
    }
    body.cards.push(card);
    Ok(())
}

/// One of his payments or repayments has ended.
fn ended(mut body: Body, note: &[u8], has_moved: bool, now: Time) -> Step {
    let Some(counted) = Counted::read(note) else { return body.step() };
    body.counters.end(&counted, has_moved);
    let declined = counted.origin.attempt.filter(|_| !has_moved);
    let event = declined.and_then(|attempt| body.declined(attempt, now));
    let planned = counted.origin.entry().and_then(|entry| body.end_entry(entry, has_moved));
    let not_paid = services::not_paid(&counted).filter(|_| !has_moved);
    body.step().report(event).report(planned).with(not_paid)
}

/// The time of an autopay, a planned repayment or a reminder has come: to ask for the bill, or to repay.
fn go_on(mut body: Body, order: &Order, present: Present<'_>) -> Step {
    let (now, account) = (present.now, body.account);
    let Some(autopay) = body.due(now) else {
        if let Some(step) = body.run_plan(order, present) {
            return later(step, now);
        }
        let is_asking = body.ask_for_reminders(now);
        return body.step().with(is_asking.then_some(Effect::ExternalCall));
    };
    let (card, before) = (autopay.card, *autopay);
    let attempt = body.attempt(&before);
    let autopay = body.autopay(card).expect("it was there");
    let step = match before.amount() {
        None => {
            let tried = before.tried(now);
            // After the last try of a month nobody is asked.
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
        Some(minor) => {
            *autopay = before.ended(End::Repaid, now);
            let from = before.schedule.or_card.filter(|_| before.is_by_card);
            let amount = Amount::from_minor(minor).map_err(|_| Rejection::InvalidAmount);
            let makes = amount.and_then(|amount| {
                let (kind, currency) = (Kind::Repayment, order.currency);
                let wanted = Wanted { kind, card, from, amount, currency };
                // What is refused has taken nothing of any limit.
                let mut after = body.clone();
                let origin = Origin::autopay(attempt);
                let makes = money::moves(&mut after, wanted, origin, order, present)?;
                after.repaid(card);
                body = after;
                Ok(makes)
            });
            let mut event = None;
            if makes.is_err() {
                let same = body.autopay(card).expect("it was there");
                *same = before.refused(now);
                event = missed(account, before, *same);
            }
            body.step().with(makes.ok().map(Effect::Make)).report(event)
        }
    };
    later(step, now)
}

/// What the customer hears when a month's autopay was tried for the last time.
fn missed(account: AccountId, before: Autopay, after: Autopay) -> Option<Report> {
    let is_over = before.tries > 0 && after.tries == 0;
    is_over.then(|| EventKind::AutopayMissed { card: before.card }.to(account)).flatten()
}

/// Several may have come due at once: they are seen to one after the other.
fn later(step: Step, now: Time) -> Step {
    let Next::Wait(Some(due)) = step.next else { return step };
    Step { next: Next::Wait(Some(due.max(now.plus_ms(1)))), ..step }
}
