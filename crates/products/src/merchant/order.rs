//! The life of a charge 收款单.
//!
//! A merchant creates a charge, and a customer pays exactly that amount. The charge holds the money
//! until the next business day. With profit sharing, it holds it until the merchant asks, for at
//! most 30 days.
//!
//! ```text
//! unpaid ──pay──▶ paid ──settle──▶ settled ──a year after the payment──▶ ended
//!    └──close, or expire──▶ ended
//! ```
//!
//! A payer who scans a merchant's static code creates the charge. The merchant learns of that one
//! only when it is paid, so a payer cannot fill a merchant's events, lists and bills for free.
//!
//! Settlement waits while the merchant's account cannot be credited. A charge on another shard
//! cannot know that: it settles, and the money waits as unclaimed funds.
//!
//! A partner returns a share by a transfer to [`OrderId::return_payee`]. The charge keeps that money,
//! or passes it on to the merchant if it is settled.

use ledger::lists::Listing;
use ledger::{
    AccountId, AccountKind, Amount, Clearing, Currency, Effect, Family, Feature, FreezeScope,
    Input, Links, Movement, Order, OrderId, Parent, Payout, Present, Product, Purpose, Rejection,
    Step, TenantId, Time, Trigger, codec,
};

use super::body::{Body, State};
use super::refund::{RefundRequest, refund};
use super::terms::{Action, NewCharge, SCAN_SEED, TTL_MS_MAX, Terms, encode};
use super::{Payment, REFUNDS, bill, deposit, funded, stored};
use crate::customer::person;
use crate::event::EventKind;
use crate::event::charge::EventDetails;
use crate::model::calendar::BusinessDate;
use crate::model::charge::{PARTNERS_MAX, RECEIVERS_MAX, REFUND_DAYS};
use crate::model::rate::Rate;
use crate::model::trade_no::is_trade_no;
use crate::{feature, lists, tables};

/// A charge with profit sharing is settled at most this many days after its payment.
pub const SHARE_DAYS: u32 = 30;

pub(crate) struct Charges;

impl Product for Charges {
    fn decide(
        &self,
        order: &Order,
        trigger: Trigger<'_>,
        present: Present<'_>,
    ) -> Result<Step, Rejection> {
        let step = match trigger {
            Trigger::Made { terms, seed } => make(order, terms, seed, present),
            Trigger::Paid { payer, amount, purpose } => match purpose {
                Purpose::Payment | Purpose::Financed { .. } => {
                    return pay(order, payer, amount, purpose, present);
                }
                Purpose::ShareReturn => take_back(order, payer, amount, present),
                Purpose::RefundFunding => funded::fund_refund(order, payer, amount, present),
                Purpose::RefundDeposit => deposit::take(order, payer, amount, present),
            },
            Trigger::Asked(action) => {
                let action = codec::get_hot(action).map_err(|_| Rejection::InvalidCommand)?;
                ask(order, action, present)
            }
            Trigger::Received { .. } => bill::receive(order, None, present),
            Trigger::Undelivered { why, .. } => bill::receive(order, Some(why), present),
            Trigger::Told(_) | Trigger::Refused(_) | Trigger::Spent { .. } => {
                Err(Rejection::InvalidCommand)
            }
            Trigger::Due => on_deadline(order, present),
        }?;
        let moves_money = matches!(trigger, Trigger::Paid { .. }) || step.posts();
        Ok(if moves_money { with_transfer(step, order, present) } else { step })
    }

    fn has_text(&self, input: Input<'_>) -> bool {
        let Input::Action(action) = input else { return false };
        matches!(codec::get_hot(action), Ok(Action::RefundWith(it)) if !it.reason.is_empty())
    }

    fn person(&self, order: Option<&Order>, input: Input<'_>) -> Option<AccountId> {
        // A charge's memo is the merchant's. A bill's and a refund's text are about the customer.
        if let Input::Terms(terms) = input {
            let NewCharge { terms, bill, .. } = codec::get_hot(terms).ok()?;
            return Some(bill.map_or(terms.merchant, |bill| bill.wallet));
        }
        let (_, _, paid) = Body::head(order?);
        paid.map(|(payer, _)| payer).or_else(|| Some(Body::of(order?).bill()?.wallet))
    }

    fn level(&self, input: Input<'_>) -> u32 {
        feature::of_input::<NewCharge, Action>(input)
    }

    /// A refund names no recipient: only the charge knows its payer.
    fn recipients(&self, input: Input<'_>, each: &mut dyn FnMut(AccountId)) {
        if let Input::Terms(terms) = input
            && let Ok(NewCharge { terms, bill, .. }) = codec::get_hot(terms)
        {
            each(terms.merchant);
            bill.into_iter().for_each(|bill| each(bill.wallet));
        } else if let Input::Action(action) = input
            && let Ok(Action::Share(shares)) = codec::get_hot(action)
        {
            shares.into_iter().for_each(|(receiver, _)| each(receiver));
        }
    }

    fn reads(&self, _: OrderId, input: Input<'_>, each: &mut dyn FnMut(Parent)) {
        if let Input::Action(action) = input
            && let Ok(Action::RefundWith(RefundRequest { number: Some(number), .. })) =
                codec::get_hot(action)
        {
            each(number.parent());
        }
    }

    /// The merchant's bucket stays open until the charge is settled and empty.
    fn links(&self, order: &Order) -> Links {
        let (terms, _, paid) = Body::head(order);
        let is_settled = paid.is_some_and(|(_, payment)| payment.is_finished());
        let bucket = AccountId::in_slot(terms.merchant.to_u128(), order.id.slot());
        Links { awaits: (!is_settled || order.balance > 0).then_some(bucket), ..Links::default() }
    }

    fn listing(&self, order: &Order) -> Option<Listing> {
        let (terms, _, paid) = Body::head(order);
        let state = match paid {
            Some((_, payment)) if payment.is_finished() => lists::CHARGE_SETTLED,
            Some(_) => lists::CHARGE_PAID,
            None if stored::is_unannounced(&order.body) => return None,
            None if order.ended_at.is_some() => lists::CHARGE_CLOSED,
            None => lists::CHARGE_UNPAID,
        };
        let payer = paid.map_or(terms.merchant, |(payer, _)| payer);
        Some(Listing { kind: lists::CHARGES, state, accounts: [terms.merchant, payer] })
    }

    fn child_listing(&self, order: &Order, family: Family) -> Option<Listing> {
        let charge = (family == REFUNDS).then(|| self.listing(order))??;
        Some(Listing { kind: lists::REFUNDS, state: lists::REFUND_MADE, ..charge })
    }

    fn level_1_time(&self, order: &Order) -> Option<Time> {
        Some(Body::of(order).created_at())
    }

    /// [`Self::links`] keeps a charge awake until it is settled.
    fn may_sleep(&self, _: &Order) -> bool {
        true
    }

    /// Reusing an order number returns the same charge, if the terms match and it can still be paid.
    fn made_again(
        &self,
        order: &Order,
        currency: Currency,
        terms: &[u8],
        present: Present<'_>,
    ) -> Result<(), Rejection> {
        let (body, asked) = (Body::of(order), read_terms(order.tenant, terms, present)?);
        if asked.out_trade_no().is_empty() || asked.out_trade_no() != body.out_trade_no() {
            return Err(Rejection::OrderExists);
        }
        // Rates are not the merchant's choice, and may have changed since.
        let chosen = |body: &Body| {
            let Terms { merchant, amount, share_cap, .. } = body.terms;
            let time = body.bill().map_or_else(|| body.ttl_ms(), |_| body.until.0);
            (merchant, amount, share_cap == Rate::ZERO, body.bill(), time)
        };
        if currency != order.currency || chosen(&asked) != chosen(&body) {
            return Err(Rejection::TradeNoConflict);
        }
        match body.state(order, present.now) {
            State::Unpaid => Ok(()),
            State::Closed => Err(Rejection::ChargeClosed),
            State::Paid | State::Settled => Err(Rejection::ChargePaid),
        }
    }
}

/// Adds the step's transfer to the charge's list, if its payment started one.
fn with_transfer(step: Step, order: &Order, present: Present<'_>) -> Step {
    let mut body = Body::read(step.body.as_deref().unwrap_or(&order.body));
    if body.transfers().is_empty() {
        return step;
    }
    body.add_transfer(present.transfer());
    Step { body: Some(encode(&body)), ..step }
}

/// The new charge that encoded terms describe, with the rates in force.
fn read_terms(tenant: TenantId, terms: &[u8], present: Present<'_>) -> Result<Body, Rejection> {
    let NewCharge { mut terms, out_trade_no, ttl_ms, bill } =
        codec::get_hot(terms).map_err(|_| Rejection::InvalidCommand)?;
    let is_number_valid = out_trade_no.is_empty() || is_trade_no(&out_trade_no);
    if !is_number_valid || ttl_ms.is_some_and(|ms| !(1..=TTL_MS_MAX).contains(&ms)) {
        return Err(Rejection::InvalidCommand);
    }
    if let Some((fee, share_cap)) = tables::Charges::at(present.directory, present.now) {
        terms.fee = fee;
        // A charge created without profit sharing stays without it.
        terms.share_cap = if terms.share_cap == Rate::ZERO { Rate::ZERO } else { share_cap };
    }
    terms.fee = tables::own_fee(present.directory, tenant, terms.merchant).unwrap_or(terms.fee);
    let mut body = Body::new(terms, out_trade_no, ttl_ms, present);
    if let Some(bill) = bill {
        body.set_bill(bill, present);
    }
    Ok(body)
}

fn make(
    order: &Order,
    terms: &[u8],
    seed: &[u8; 32],
    present: Present<'_>,
) -> Result<Step, Rejection> {
    let (id, mut body) = (order.id, read_terms(order.tenant, terms, present)?);
    body.is_unannounced = *seed == SCAN_SEED && present.has(Feature::UnannouncedScans);
    let Terms { merchant, amount, .. } = body.terms;
    if AccountKind::reserves(merchant) || OrderId::of_payee(merchant).is_some() {
        return Err(Rejection::AccountNotFound);
    }
    if !merchant.all_buckets().any(|bucket| bucket.slot() == id.slot()) {
        return Err(Rejection::InvalidCommand);
    }
    let event = body.report(EventKind::ChargeCreated { amount });
    let owner = body.merchant_beside(id).map(Effect::RequireOwner);
    let step = body.step(body.until).with(owner).report(event);
    let Some(bill) = &body.bill else { return Ok(step) };
    bill.issue(step, &body, order, present)
}

/// Accepts one payment of the exact amount, from any account but the merchant's.
fn pay(
    order: &Order,
    payer: AccountId,
    amount: Amount,
    purpose: Purpose,
    present: Present<'_>,
) -> Result<Step, Rejection> {
    let (mut body, now) = (Body::upgraded(order, present), present.now);
    let Terms { merchant, fee, share_cap, .. } = body.terms;
    let is_undelivered = body.bill.as_ref().is_some_and(|bill| bill.request.is_some());
    if body.paid.is_some()
        || body.until <= now
        || is_undelivered
        || payer == merchant
        || amount != body.terms.amount
    {
        return Err(Rejection::OrderNotPayable);
    }
    if present.freeze(merchant, order.tenant) == Some(FreezeScope::All) {
        return Err(Rejection::AccountFrozen);
    }
    let today = BusinessDate::at(now);
    let mut fee = fee.of(amount.minor());
    if let Purpose::Financed { lender, fee: instalment_fee } = purpose {
        if present.has(Feature::OnePerson)
            && person::is_same(order.tenant, payer, merchant, present)
        {
            return Err(Rejection::PurchaseFromSelf);
        }
        // A shard that is still below level 2 could not send refunds to the line.
        if !body.has_details {
            return Err(Rejection::OrderNotPayable);
        }
        body.lender = Some(lender);
        fee = fee.saturating_add(instalment_fee).min(amount.minor());
    }
    let payment = Payment::new(amount, today, fee, share_cap);
    let is_news = std::mem::take(&mut body.is_unannounced);
    let created = is_news.then(|| body.report(EventKind::ChargeCreated { amount })).flatten();
    let event = body.report(EventKind::ChargePaid { payer, amount });
    body.paid = Some((payer, payment));
    body.paid_at = body.has_details.then_some(now);
    if present.has(Feature::ChargeTransfers) {
        body.add_transfer(present.transfer());
    }
    let subject = Effect::NameSubject { wallet: payer, reader: merchant };
    let subject = body.merchant_beside(order.id).is_none().then_some(subject);
    let step = body.step(settlement(&payment)).with(subject);
    Ok(body.end_bill(step.report(created).report(event), order))
}

/// A partner returns part of a share. After settlement it is passed on to the merchant at once.
fn take_back(
    order: &Order,
    partner: AccountId,
    amount: Amount,
    present: Present<'_>,
) -> Result<Step, Rejection> {
    let mut body = Body::upgraded(order, present);
    let (payer, payment) = body.paid.ok_or(Rejection::OrderNotPayable)?;
    let share = body.partners.iter_mut().find(|(account, _)| *account == partner);
    let (_, has) = share.ok_or(Rejection::OrderNotPayable)?;
    *has = has.checked_sub(amount.minor()).ok_or(Rejection::OrderNotPayable)?;
    body.partners.retain(|(_, has)| *has > 0);
    let after = payment.take_back(amount);
    let event_kind = EventKind::ShareReturned { partner, amount, shared: after.shared() };
    let (due, owner, net) = if payment.is_finished() {
        (Some(present.now), body.merchant_beside(order.id), amount.minor().cast_signed())
    } else {
        (order.due, None, 0)
    };
    let event = body.report_with(event_kind, EventDetails { net, ..EventDetails::default() });
    body.paid = Some((payer, after));
    Ok(body.step(due).with(owner.map(Effect::RequireOwner)).report(event))
}

fn ask(order: &Order, action: Action, present: Present<'_>) -> Result<Step, Rejection> {
    let (body, now) = (Body::upgraded(order, present), present.now);
    let has_ended = order.ended_at.is_some();
    match (action, body.paid) {
        (Action::Refund(amount), _) => refund(order, body, amount.into(), present),
        (Action::RefundWith(request), _) => refund(order, body, request, present),
        (Action::Close, None) if has_ended => Ok(Step::unchanged(order)),
        (Action::Close, None) => Ok(body.close(order, now)),
        (Action::Close, Some(_)) => Err(Rejection::ChargePaid),
        (Action::Share(_) | Action::Settle, None) => Err(Rejection::ChargeUnpaid),
        (Action::Share(_) | Action::Settle, _) if has_ended => Err(Rejection::SharingFinished),
        (Action::Share(shares), Some((payer, payment))) => {
            body.check_unfrozen(order, present)?;
            share(order, body, payer, payment, shares)
        }
        (Action::Settle, Some((payer, payment))) => settle(order, body, payer, payment, now),
    }
}

fn share(
    order: &Order,
    mut body: Body,
    payer: AccountId,
    payment: Payment,
    shares: Vec<(AccountId, Amount)>,
) -> Result<Step, Rejection> {
    if shares.len() > RECEIVERS_MAX {
        return Err(Rejection::TooManyShares);
    }
    let is_not_account =
        |receiver| AccountKind::reserves(receiver) || OrderId::of_payee(receiver).is_some();
    if shares.iter().any(|(receiver, _)| is_not_account(*receiver)) {
        return Err(Rejection::AccountNotFound);
    }
    let amounts: Vec<Amount> = shares.iter().map(|(_, amount)| *amount).collect();
    let after = payment.share(&amounts)?;
    for (receiver, amount) in &shares {
        match body.partners.iter_mut().find(|(partner, _)| partner == receiver) {
            Some((_, has)) => *has = has.saturating_add(amount.minor()),
            None => body.partners.push((*receiver, amount.minor())),
        }
    }
    if body.partners.len() > PARTNERS_MAX {
        return Err(Rejection::TooManyShares);
    }
    let subjects =
        shares.iter().map(|&(reader, _)| Effect::NameSubject { wallet: payer, reader }).collect();
    let pays = shares.into_iter().map(|(receiver, amount)| Payout { receiver, amount });
    body.paid = Some((payer, after));
    let event = body.report(EventKind::ChargeShared { shared: after.shared() });
    Ok(body.step(order.due).with_all(subjects).post(Movement::pay(pays).strict()).report(event))
}

/// Pays the merchant what the charge holds of its payment, less the fee.
fn settle(
    order: &Order,
    mut body: Body,
    payer: AccountId,
    payment: Payment,
    now: Time,
) -> Result<Step, Rejection> {
    let (after, fee) = payment.finish()?;
    let net = body.pending(order).saturating_sub(fee);
    // Log time may already be past the end of the refund period.
    let due = if body.owed() > 0 { now } else { over(&payment).max(now.plus_ms(1)) };
    let receiver = body.terms.merchant;
    let earned = |amount| Clearing { debit: None, credit: Some(AccountKind::Fees), amount };
    (body.paid, body.fee_taken) = (Some((payer, after)), fee);
    let payout = Movement::pay(some(net).map(|amount| Payout { receiver, amount }))
        .after_clearing(some(fee).map(earned));
    let settled = body.report(EventKind::ChargeSettled { net, fee });
    Ok(body.step(due).post(payout.strict()).report(settled))
}

/// When a payment is settled, unless its merchant requests that earlier.
fn settlement(payment: &Payment) -> Time {
    let days = if payment.share_cap == Rate::ZERO { 1 } else { SHARE_DAYS };
    payment.paid_on().plus_days(days).start()
}

/// The end of a payment's refund period.
fn over(payment: &Payment) -> Time {
    payment.paid_on().plus_days(REFUND_DAYS.saturating_add(1)).start()
}

/// The step at a deadline. A step has one journal, so a second payout waits for the next millisecond.
fn on_deadline(order: &Order, present: Present<'_>) -> Result<Step, Rejection> {
    let (body, now) = (Body::upgraded(order, present), present.now);
    let Some((payer, payment)) = body.paid else {
        return Ok(match body.bill.as_deref() {
            Some(&bill) if now < body.until => bill.collect(body, order, present),
            Some(_) | None => body.close(order, now),
        });
    };
    let next = if payment.is_finished() { now } else { settlement(&payment) };
    let soon = next.max(now.plus_ms(1));
    if body.deposit.is_some_and(|held| held.until <= now) {
        let due = if body.owed() > 0 { now.plus_ms(1) } else { soon };
        return Ok(deposit::give_back(body, due));
    }
    if body.owed() > 0 {
        return Ok(funded::pay_out(body, payer, soon));
    }
    if next > now {
        // The deadline belonged to a deposit that a refund has since used.
        return Ok(body.step(next));
    }
    if !payment.is_finished() {
        return settle(order, body, payer, payment, now);
    }
    let step = match (body.deposit, over(&payment)) {
        (Some(held), _) => Step::wait(held.until),
        (None, over) if over > now => Step::wait(over),
        (None, _) => Step::END,
    };
    let receiver = body.terms.merchant;
    let returned_shares = some(body.pending(order)).map(|amount| Payout { receiver, amount });
    Ok(step.post(Movement::pay(returned_shares)))
}

fn some(minor: u64) -> Option<Amount> {
    Amount::from_minor(minor).ok()
}
