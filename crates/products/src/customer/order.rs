//! A customer's record as an order of the ledger: it runs each action, message and timer.

use ledger::{
    AccountId, AccountKind, Amount, Effect, Feature, Input, Limit, Links, Next, Order, OrderId,
    Present, Product, Rejection, Report, Step, Time, Trigger, codec,
};

use super::access::AccessAction;
use super::action::{Action, Portion, Terms, Wanted};
use super::autopay::{Autopay, Bill, End, Part, Schedule};
use super::body::{Body, Card};
use super::cards::{self, bind, check_label};
use super::counters::{Counted, Origin};
use super::identity::Identity;
use super::payment::{self, Payment, Way};
use super::{Owner, bill_links, money, password, services};
use crate::event::EventKind;
use crate::event::repayment::Kind;
use crate::feature;
use crate::message::consent::RequestDigest;
use crate::model::birth_date::BirthDate;
use crate::model::card::CardId;
use crate::model::closure::holds_money;
use crate::model::restore::held_until;
use crate::repayment::{Ended, Lost, wake_waiting};
use crate::tables::Cards;
use crate::tables::tariff::DAY_MAX;

impl Body {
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
                let account = body.account;
                let step = ask(body, action, order, present)?;
                if !may_lose_card {
                    return Ok(step);
                }
                // After a restore, the card's lost payments may be waiting for this customer.
                let woken = wake_waiting(account, order.id, present);
                Ok(cards::release_lost_cards(step, order).with_all(woken))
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
                let said = codec::get_hot(said).map_err(|_| Rejection::InvalidCommand)?;
                Ok(hear_of_payment(order, said, present))
            }
            Trigger::Spent { note, refused } => {
                Ok(ended(Body::of(order), note, refused.is_none(), false, now))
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
        Some(Body::account_of(order?))
    }

    fn level(&self, input: Input<'_>) -> u32 {
        feature::of_input::<Terms, Action>(input)
    }

    fn recipients(&self, input: Input<'_>, each: &mut dyn FnMut(AccountId)) {
        if let Input::Action(action) = input {
            payee(action).into_iter().for_each(each);
        }
    }

    /// The records of one owner share their limits. This runs on every change, so it decodes only the first two fields.
    fn links(&self, order: &Order) -> Links {
        let Ok((owner, account)) = codec::peek_hot::<(Option<Owner>, AccountId)>(&order.body)
        else {
            return Links::default();
        };
        Links { group: owner.map(|Owner(name)| name), record_of: Some(account), ..Links::default() }
    }

    fn privileged(&self, order: &Order, input: Input<'_>, _: bool) -> Option<ledger::Privileged> {
        super::privileged::of_input(order, input)
    }
}

fn make(order: &Order, terms: &[u8], present: Present<'_>) -> Result<Step, Rejection> {
    let Terms { account } = codec::get_hot(terms).map_err(|_| Rejection::InvalidCommand)?;
    if AccountKind::reserves(account) || OrderId::of_payee(account).is_some() {
        return Err(Rejection::AccountNotFound);
    }
    // The owner of a closed wallet binds a card to claim its money.
    let is_claimant = holds_money(account, order, present);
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
        Action::Bind(card) => {
            body.check_room_for_mark(&card, present)?;
            bind(&mut body, card)?;
        }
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
            return set_autopay(body, card, schedule, order, present);
        }
        Action::Move(wanted) => return moved(body, wanted, None, order, present),
        Action::Repay(wanted, portion) => {
            return moved(body, wanted, Some(portion), order, present);
        }
        Action::Password { old, new } => return password::change(body, old, new, present),
        Action::Wallet(action) => return action.run(body, order, present),
        Action::BillLink(action) => return action.run(body, order, present),
        Action::Prove(proof) => return password::prove(body, proof, present),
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
    if matches!(portion, Some(Portion::Full | Portion::Minimum))
        && body.is_bill_in_doubt(wanted.card, present)
    {
        return Err(Rejection::RepaymentInProgress);
    }
    Body::check_currency(order, present)?;
    let outgoing = body.outgoing(wanted, order, present);
    let consent =
        body.authorize(outgoing.payee, wanted.amount, Way::Online, order.currency, present)?;
    let origin = Origin::requested(portion);
    let makes = money::moves_within(&mut body, wanted, consent.limit, origin, order, present)?;
    Ok(match body.screen(&outgoing, &consent, order, present) {
        Ok(flag) => body.step().with(Effect::Make(makes)).report(consent.event).with_all(flag),
        Err(stopped) => stopped.into_step(order, order),
    })
}

/// The event for an action that only changes a setting.
const fn changed(action: &Action) -> Option<EventKind> {
    match *action {
        Action::Bind(Card { id: card, .. }) => Some(EventKind::CardBound { card }),
        Action::Unbind(card) => Some(EventKind::CardUnbound { card }),
        Action::Label { card, .. } | Action::Remind(card, _) => {
            Some(EventKind::CardChanged { card })
        }
        Action::Trust(_)
        | Action::Limit(_)
        | Action::Identify(_)
        | Action::IdentifyAs(..)
        | Action::Attest(..) => Some(EventKind::CustomerChanged),
        Action::Autopay(..)
        | Action::Move(_)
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

fn set_autopay(
    mut body: Body,
    card: CardId,
    schedule: Option<Schedule>,
    order: &Order,
    present: Present<'_>,
) -> Result<Step, Rejection> {
    reschedule(&mut body, card, schedule, order.id, present)?;
    let most = match schedule.map(|it| it.part) {
        Some(Part::Fixed(amount)) => amount.minor(),
        Some(Part::Full | Part::Minimum) => {
            Cards::at(present.directory, order.currency, present.now).order_max(true)
        }
        Some(Part::Nothing) | None => 0,
    };
    Ok(body.schedule_step(card, most, order, present))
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
    if schedule.is_some_and(|schedule| matches!(schedule.part, Part::Fixed(_)))
        && body.has_scheduled_entries(card)
        && present.has(Feature::ExclusiveSchedules)
    {
        return Err(Rejection::ScheduleConflict);
    }
    let before = body.remove_autopay(card);
    body.autopays.extend(schedule.map(|schedule| match before {
        Some(before) => before.rescheduled(schedule, now),
        None => Autopay::new(card, schedule, now),
    }));
    body.skip_repaid_month(card);
    Ok(())
}

fn hear_of_payment(order: &Order, said: Ended, present: Present<'_>) -> Step {
    let (mut body, Ended { note, has_moved, is_kept, lost }) = (Body::of(order), said);
    if lost == Some(Lost::Started) {
        return body.start_lost(&note);
    }
    let rest = is_kept.then(|| body.count_kept(&note, order, present)).flatten();
    let mut step = ended(body, &rest.unwrap_or(note), has_moved, lost.is_some(), present.now);
    // No service order is waiting for a payment that was lost.
    step.effects.retain(|effect| lost.is_none() || !matches!(effect, Effect::Send(..)));
    step
}

/// Handles the end of one of the customer's payments or repayments.
fn ended(mut body: Body, note: &[u8], has_moved: bool, is_lost: bool, now: Time) -> Step {
    let Some(counted) = Counted::read(note) else { return body.step() };
    body.end_counted(&counted, has_moved);
    let declined =
        counted.origin.attempt.filter(|it| !has_moved && (is_lost || !body.is_replaced(*it)));
    let event = declined.and_then(|attempt| body.declined(attempt, now));
    let planned = counted.origin.entry().and_then(|entry| body.end_entry(entry, has_moved));
    let not_paid = services::not_paid(&counted).filter(|_| !has_moved);
    body.step().report(event).report(planned).with(not_paid)
}

/// Runs a due autopay, planned repayment or reminder: requests the bill, or repays.
fn on_deadline(mut body: Body, order: &Order, present: Present<'_>) -> Step {
    if let Some(step) = body.wait_for_gates(present) {
        return step;
    }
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
    let (waiting, left) = (body.wait_for_plan(before, present), body.left_for(&before, present));
    let autopay = body.autopay(card).expect("the due autopay still exists");
    if let Some(waiting) = waiting {
        *autopay = waiting;
        return later(body.step().report(missed(account, before, waiting)), now);
    }
    let step = match left {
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
            body.step().with_all(makes.unwrap_or_default()).report(event)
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
