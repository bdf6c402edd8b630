//! Charges 收款单: payments to merchants as orders of the ledger's.
//!
//! A merchant makes a charge, and somebody pays exactly that. The money waits with the charge until the merchant is settled with: on the
//! next business day, or, where parts of it are to be shared, when he says so, and after 30 days at the latest.
//!
//! ```text
//! made ──paid──▶ paid ──settled with──▶ settled ──a year after the payment──▶ over
//!   └─closed, or 7 days─▶ over
//! ```
//!
//! While his account can take nothing, it waits on; unless that is on another shard: then it is settled, and the money waits as unclaimed.
//!
//! Refunds go back to whoever paid, before and after. What the charge no longer has, its merchant pays, and of the fee that he was
//! charged its part comes back to him. A charge lives with its merchant, so all of that is one entry; or in one of his buckets, and then
//! he sends it the money (`funded.rs`).
//!
//! Whoever has a share of it gives it back by a transfer to [`OrderId::return_payee`]. The money stays with it, or goes on to its merchant
//! once he was settled with. That is never taken for its payment, nor a payment for that.

use bincode::{Decode, Encode};
use ledger::lists::Listing;
use ledger::{
    AccountId, AccountKind, Amount, Clearing, Currency, Draw, Effect, FreezeScope, Input, Links,
    Movement, Order, OrderId, Payout, Present, Product, Purpose, Rejection, Report, Step, Time,
    Trigger, codec,
};

use super::funded::{self, Funded};
use super::{PARTNERS_MAX, Payment, RECEIVERS_MAX, REFUND_DAYS};
use crate::appended::Appended;
use crate::calendar::BusinessDate;
use crate::event::Happened;
use crate::level;
use crate::lists;
use crate::rate::Rate;
use crate::tables;

/// How long a charge waits to be paid: 7 days in log time.
pub const PAY_MS: u64 = 7 * 24 * 60 * 60 * 1_000;

/// Days after its payment on which a charge is settled whose merchant shares parts of it, and does not say that he has done.
pub const SHARE_DAYS: u32 = 30;

/// Whether a text can be a merchant's order number 商户订单号: 1 to 32 letters, digits and `_-|*`. None of them needs quoting in CSV.
#[must_use]
pub fn is_trade_no(text: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"_-|*".contains(&byte);
    (1..=32).contains(&text.len()) && text.bytes().all(is_allowed)
}

/// Terms as they are encoded: followed by the merchant's order number.
pub(crate) type FullTerms = (Terms, Appended<String>);

/// What a charge is made with.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Terms {
    /// Who is paid. The charge lives with him, or in one of his buckets.
    pub merchant: AccountId,
    /// How much.
    pub amount: Amount,
    /// The part of it that the service takes, unless a table says otherwise.
    pub fee: Rate,
    /// The part of it that may be shared, unless a table says otherwise; nothing where the merchant is settled with on the next day.
    pub share_cap: Rate,
}

/// What is asked of a charge.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Action {
    /// To take no payment any more.
    Close,
    /// To give so much back to whoever paid.
    Refund(Amount),
    /// To pay parts of it to others: 1 to [`RECEIVERS_MAX`].
    Share(Vec<(AccountId, Amount)>),
    /// To settle with the merchant now.
    Settle,
}

/// Where a charge is in its life.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    /// Made, and not paid yet.
    Unpaid,
    /// Over: nobody has paid it.
    Closed,
    /// Paid, and the money waits with it.
    Paid,
    /// The merchant has his money.
    Settled,
}

/// What the ledger keeps of a charge.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Body {
    /// What it was made with.
    pub terms: Terms,
    /// Until when it waits to be paid, in log time: at this very millisecond it does not.
    pub until: Time,
    /// Who has paid it, and what has become of that.
    pub paid: Option<(AccountId, Payment)>,
    /// What the merchant was charged, and has not had back, in minor units.
    pub fee_taken: u64,
    /// Who has a share of it, and how much, in minor units: [`PARTNERS_MAX`] at the most.
    pub partners: Vec<(AccountId, u64)>,
    /// What most charges do not have: the merchant's own order number, and refunds that he has funded.
    rare: Appended<(String, Appended<Funded>)>,
}

impl Terms {
    /// As a command carries them.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        encode(self)
    }

    /// The same with the merchant's own order number, which may be empty.
    #[must_use]
    pub fn encode_numbered(&self, out_trade_no: &str) -> Vec<u8> {
        encode(&(self, Appended(out_trade_no)))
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
    /// Reads the charge in an order.
    ///
    /// # Panics
    /// When the order is no charge.
    #[must_use]
    pub fn of(order: &Order) -> Self {
        codec::get_hot(&order.body).expect("a charge's body was written here")
    }

    /// Where the charge is at a log time.
    #[must_use]
    pub fn state(&self, order: &Order, now: Time) -> State {
        match &self.paid {
            Some((_, payment)) if payment.is_finished() => State::Settled,
            Some(_) => State::Paid,
            // It is over at its deadline, and not when the ledger gets round to it.
            None if order.ended_at.is_some() || self.until <= now => State::Closed,
            None => State::Unpaid,
        }
    }

    /// The merchant's own order number; empty when he gave none.
    #[must_use]
    pub fn out_trade_no(&self) -> &str {
        let Appended((number, _)) = &self.rare;
        number
    }

    pub(super) const fn funded_mut(&mut self) -> &mut Funded {
        let Appended((_, Appended(funded))) = &mut self.rare;
        funded
    }

    /// What of the charge's money is on its way to the payer, in minor units.
    fn owed(&self) -> u64 {
        let Appended((_, Appended(funded))) = &self.rare;
        funded.owed()
    }

    /// The merchant, if the charge lives with him. That depends on slots alone, and so is the same with any number of shards.
    fn merchant_beside(&self, charge: OrderId) -> Option<AccountId> {
        Some(self.terms.merchant).filter(|merchant| merchant.slot() == charge.slot())
    }

    /// Counts a refund. Gives what the merchant has back of the fee for it, in minor units, and what he hears.
    pub(super) fn count_refund(
        &mut self,
        amount: Amount,
        now: Time,
    ) -> Result<(u64, Option<Report>), Rejection> {
        let (payer, payment) = self.paid.ok_or(Rejection::ChargeUnpaid)?;
        // What its merchant could not take for so long can still go back.
        let today = if payment.is_finished() { BusinessDate::at(now) } else { payment.paid_on() };
        let after = payment.refund(amount, today)?;
        let fee = after.fee_back().saturating_sub(payment.fee_back());
        let fee = fee.min(self.fee_taken).min(amount.minor());
        (self.paid, self.fee_taken) = (Some((payer, after)), self.fee_taken.saturating_sub(fee));
        Ok((fee, self.report(Happened::ChargeRefunded { amount, refunded: after.refunded() })))
    }

    /// Reports to the merchant, with his order number.
    fn report(&self, happened: Happened) -> Option<Report> {
        let mut report = happened.to(self.terms.merchant)?;
        codec::put_hot(&Appended(self.out_trade_no()), &mut report.what);
        Some(report)
    }

    pub(super) fn step(&self, due: impl Into<Option<Time>>) -> Step {
        Step::new(encode(self), due)
    }
}

fn encode(content: &impl Encode) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(128);
    codec::put_hot(content, &mut bytes);
    bytes
}

/// Who is to be paid by an order that is made on these terms; `None` unless it is a charge.
#[must_use]
pub fn merchant_of(order: OrderId, terms: &[u8]) -> Option<AccountId> {
    order.kind().filter(|kind| *kind == AccountKind::Charge)?;
    let (terms, _): FullTerms = codec::get_hot(terms).ok()?;
    Some(terms.merchant)
}

/// The rules of charges.
pub(crate) struct Charges;

impl Product for Charges {
    fn decide(
        &self,
        order: &Order,
        trigger: Trigger<'_>,
        present: Present<'_>,
    ) -> Result<Step, Rejection> {
        let now = present.now;
        match trigger {
            Trigger::Made { terms, chance: _ } => make(order.id, terms, present),
            Trigger::Paid { payer, amount, purpose } => match purpose {
                Purpose::Payment => pay(order, (payer, amount), present),
                Purpose::ShareReturn => take_back(order, (payer, amount), now),
                Purpose::RefundFunding => funded::fund_refund(order, (payer, amount), now),
            },
            Trigger::Asked(action) => {
                let action = codec::get_hot(action).map_err(|_| Rejection::InvalidCommand)?;
                ask(order, action, present)
            }
            Trigger::Told(_) | Trigger::Refused(_) | Trigger::Spent { .. } => {
                Err(Rejection::InvalidCommand)
            }
            Trigger::Due => Ok(go_on(order, now)),
        }
    }

    fn level(&self, input: Input<'_>) -> u32 {
        level::of_input::<FullTerms, Action>(input)
    }

    /// A refund names no recipient: only the charge knows its payer.
    fn recipients(&self, input: Input<'_>, each: &mut dyn FnMut(AccountId)) {
        if let Input::Terms(terms) = input
            && let Ok((terms, _)) = codec::get_hot::<FullTerms>(terms)
        {
            each(terms.merchant);
        } else if let Input::Action(action) = input
            && let Ok(Action::Share(shares)) = codec::get_hot(action)
        {
            shares.into_iter().for_each(|(receiver, _)| each(receiver));
        }
    }

    /// The merchant's bucket stays open until the charge is settled and empty.
    fn links(&self, order: &Order) -> Links {
        let Body { terms, paid, .. } = Body::of(order);
        let is_settled = paid.is_some_and(|(_, payment)| payment.is_finished());
        let bucket = AccountId::in_slot(terms.merchant.to_u128(), order.id.slot());
        Links { awaits: (!is_settled || order.balance > 0).then_some(bucket), ..Links::default() }
    }

    fn listing(&self, order: &Order) -> Option<Listing> {
        let Body { terms, paid, .. } = Body::of(order);
        let state = match paid {
            Some((_, payment)) if payment.is_finished() => lists::CHARGE_SETTLED,
            Some(_) => lists::CHARGE_PAID,
            None if order.ended_at.is_some() => lists::CHARGE_CLOSED,
            None => lists::CHARGE_UNPAID,
        };
        let payer = paid.map_or(terms.merchant, |(payer, _)| payer);
        Some(Listing { kind: lists::CHARGES, state, accounts: [terms.merchant, payer] })
    }

    fn level_1_time(&self, order: &Order) -> Option<Time> {
        Some(Body::of(order).until.minus_ms(PAY_MS))
    }

    /// [`Self::links`] keeps a charge awake until it is settled.
    fn may_sleep(&self, _: &Order) -> bool {
        true
    }

    /// Reusing an order number returns the same charge, if the terms match and it can still be paid.
    fn made_again(
        &self,
        order: &Order,
        (currency, terms): (Currency, &[u8]),
        present: Present<'_>,
    ) -> Result<(), Rejection> {
        let (body, (terms, out_trade_no)) = (Body::of(order), read_terms(terms, present)?);
        if out_trade_no.0.is_empty() || out_trade_no.0 != body.out_trade_no() {
            return Err(Rejection::OrderExists);
        }
        // Rates are not the merchant's choice, and may have changed since.
        let chosen = |terms: Terms| (terms.merchant, terms.amount, terms.share_cap == Rate::ZERO);
        if currency != order.currency || chosen(terms) != chosen(body.terms) {
            return Err(Rejection::TradeNoConflict);
        }
        match body.state(order, present.now) {
            State::Unpaid => Ok(()),
            State::Closed => Err(Rejection::ChargeClosed),
            State::Paid | State::Settled => Err(Rejection::ChargePaid),
        }
    }
}

/// The terms with the rates that are in force, and the merchant's order number.
fn read_terms(terms: &[u8], present: Present<'_>) -> Result<FullTerms, Rejection> {
    let (mut terms, out_trade_no): FullTerms =
        codec::get_hot(terms).map_err(|_| Rejection::InvalidCommand)?;
    if !out_trade_no.0.is_empty() && !is_trade_no(&out_trade_no.0) {
        return Err(Rejection::InvalidCommand);
    }
    if let Some((fee, share_cap)) = tables::Charges::at(present.directory, present.now) {
        terms.fee = fee;
        // A charge that is not shared stays so.
        terms.share_cap = if terms.share_cap == Rate::ZERO { Rate::ZERO } else { share_cap };
    }
    Ok((terms, out_trade_no))
}

fn make(id: OrderId, terms: &[u8], present: Present<'_>) -> Result<Step, Rejection> {
    let now = present.now;
    let (terms, out_trade_no) = read_terms(terms, present)?;
    let Terms { merchant, .. } = terms;
    if AccountKind::reserves(merchant) || OrderId::of_payee(merchant).is_some() {
        return Err(Rejection::AccountNotFound);
    }
    if !merchant.all_buckets().any(|bucket| bucket.slot() == id.slot()) {
        return Err(Rejection::InvalidCommand);
    }
    let until = now.plus_ms(PAY_MS);
    let rare = Appended((out_trade_no.0, Appended::default()));
    let body = Body { terms, until, paid: None, fee_taken: 0, partners: Vec::new(), rare };
    let event = body.report(Happened::ChargeCreated { amount: terms.amount });
    Ok(body.step(until).with(body.merchant_beside(id).map(Effect::RequireOwner)).report(event))
}

/// Anybody else pays exactly what it asks for, once.
fn pay(
    order: &Order,
    (payer, amount): (AccountId, Amount),
    present: Present<'_>,
) -> Result<Step, Rejection> {
    let (body, now) = (Body::of(order), present.now);
    let Terms { merchant, fee, share_cap, .. } = body.terms;
    if body.paid.is_some() || body.until <= now || payer == merchant || amount != body.terms.amount
    {
        return Err(Rejection::OrderNotPayable);
    }
    if present.freeze(merchant, order.tenant) == Some(FreezeScope::All) {
        return Err(Rejection::AccountFrozen);
    }
    let today = BusinessDate::at(now);
    let payment = Payment::new((amount, today), fee.of(amount.minor()), share_cap);
    let event = body.report(Happened::ChargePaid { payer, amount });
    let step = Body { paid: Some((payer, payment)), ..body }.step(settlement(&payment));
    Ok(step.report(event))
}

/// Somebody gives back something of his share. What comes after the merchant was settled with goes on to him at once.
fn take_back(
    order: &Order,
    (partner, amount): (AccountId, Amount),
    now: Time,
) -> Result<Step, Rejection> {
    let mut body = Body::of(order);
    let (payer, payment) = body.paid.ok_or(Rejection::OrderNotPayable)?;
    let share = body.partners.iter_mut().find(|(account, _)| *account == partner);
    let (_, has) = share.ok_or(Rejection::OrderNotPayable)?;
    *has = has.checked_sub(amount.minor()).ok_or(Rejection::OrderNotPayable)?;
    body.partners.retain(|(_, has)| *has > 0);
    let after = payment.take_back(amount);
    let happened = Happened::ShareReturned { partner, amount, shared: after.shared() };
    let event = body.report(happened);
    let (due, owner) = if payment.is_finished() {
        (Some(now), body.merchant_beside(order.id))
    } else {
        (order.due, None)
    };
    body.paid = Some((payer, after));
    Ok(body.step(due).with(owner.map(Effect::RequireOwner)).report(event))
}

fn ask(order: &Order, action: Action, present: Present<'_>) -> Result<Step, Rejection> {
    let (body, now) = (Body::of(order), present.now);
    let Some((payer, payment)) = body.paid else {
        return match action {
            // Closing what is over changes nothing.
            Action::Close if order.ended_at.is_some() => Ok(Step::unchanged(order)),
            Action::Close => Ok(close(&body, now)),
            Action::Refund(_) | Action::Share(_) | Action::Settle => Err(Rejection::ChargeUnpaid),
        };
    };
    let is_over = order.ended_at.is_some();
    // Pending money is the merchant's, so a freeze holds it like the balance.
    let is_frozen = present.freeze(body.terms.merchant, order.tenant).is_some();
    match action {
        Action::Close => Err(Rejection::ChargePaid),
        Action::Refund(_) if is_over => Err(Rejection::RefundTooLate),
        Action::Share(_) | Action::Settle if is_over => Err(Rejection::SharingFinished),
        Action::Refund(_) | Action::Share(_) if is_frozen => Err(Rejection::AccountFrozen),
        Action::Refund(amount) => refund(order, body, (payer, amount), now),
        Action::Share(shares) => share(order, body, (payer, payment), shares),
        Action::Settle => settle(order, body, (payer, payment), now),
    }
}

/// Nobody has paid it, and nobody can any more.
fn close(body: &Body, now: Time) -> Step {
    body.step(now).report(body.report(Happened::ChargeClosed)).end()
}

/// Gives money back to who paid: first what the charge still has, then the fee's part, then what the merchant has.
fn refund(
    order: &Order,
    mut body: Body,
    (payer, amount): (AccountId, Amount),
    now: Time,
) -> Result<Step, Rejection> {
    let (fee, event) = body.count_refund(amount, now)?;
    let (available, requested) = (order.balance.saturating_sub(body.owed()), amount.minor());
    let missing = requested.saturating_sub(fee).saturating_sub(available);
    let merchant =
        body.merchant_beside(order.id).ok_or(Rejection::Insufficient { available, requested });
    let draw = |amount| merchant.map(|payer| Draw { payer, amount });
    let back = |amount| Clearing { debit: Some(AccountKind::Fees), credit: None, amount };
    let refund = Movement::refund([Payout { receiver: payer, amount }])
        .after_drawing(some(missing).map(draw).transpose()?)
        .after_clearing(some(fee).map(back));
    Ok(body.step(order.due).post(refund.strict()).report(event))
}

fn share(
    order: &Order,
    mut body: Body,
    (payer, payment): (AccountId, Payment),
    shares: Vec<(AccountId, Amount)>,
) -> Result<Step, Rejection> {
    if shares.len() > RECEIVERS_MAX {
        return Err(Rejection::TooManyShares);
    }
    let is_nobody =
        |receiver| AccountKind::reserves(receiver) || OrderId::of_payee(receiver).is_some();
    if shares.iter().any(|(receiver, _)| is_nobody(*receiver)) {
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
    let pays = shares.into_iter().map(|(receiver, amount)| Payout { receiver, amount });
    let body = Body { paid: Some((payer, after)), ..body };
    let event = body.report(Happened::ChargeShared { shared: after.shared() });
    Ok(body.step(order.due).post(Movement::pay(pays).strict()).report(event))
}

/// The merchant has what is left, less the fee, and with it what he had to add to refunds while others had their shares.
fn settle(
    order: &Order,
    body: Body,
    (payer, payment): (AccountId, Payment),
    now: Time,
) -> Result<Step, Rejection> {
    let (after, fee) = payment.finish()?;
    let net = order.balance.saturating_sub(body.owed()).saturating_sub(fee);
    // Log time may have jumped beyond its end already.
    let due = if body.owed() > 0 { now } else { over(&payment).max(now.plus_ms(1)) };
    let receiver = body.terms.merchant;
    let earned = |amount| Clearing { debit: None, credit: Some(AccountKind::Fees), amount };
    let body = Body { paid: Some((payer, after)), fee_taken: fee, ..body };
    let payout = Movement::pay(some(net).map(|amount| Payout { receiver, amount }))
        .after_clearing(some(fee).map(earned));
    let settled = body.report(Happened::ChargeSettled { net, fee });
    Ok(body.step(due).post(payout.strict()).report(settled))
}

/// When a payment is settled, unless its merchant asks before.
fn settlement(payment: &Payment) -> Time {
    let days = if payment.share_cap == Rate::ZERO { 1 } else { SHARE_DAYS };
    payment.paid_on().plus_days(days).start()
}

/// From when on nobody can have a settled payment refunded.
fn over(payment: &Payment) -> Time {
    payment.paid_on().plus_days(REFUND_DAYS.saturating_add(1)).start()
}

/// Its time has come: nobody has paid it, its payer or its merchant is to have his money, or it can no longer be refunded.
fn go_on(order: &Order, now: Time) -> Step {
    let body = Body::of(order);
    match body.paid {
        Some((payer, payment)) if body.owed() > 0 => {
            // A share may have come back meanwhile, to a charge that is settled.
            let next = if payment.is_finished() { now } else { settlement(&payment) };
            funded::pay_out(body, payer, next.max(now.plus_ms(1)))
        }
        Some((payer, payment)) if !payment.is_finished() => {
            settle(order, body, (payer, payment), now).expect("it was not settled yet")
        }
        Some((_, payment)) => {
            // A share that came back is the merchant's. What he cannot take waits for him.
            let receiver = body.terms.merchant;
            let pays = some(order.balance).map(|amount| Payout { receiver, amount });
            // What was paid a year ago is over, and nobody has to hear it.
            let over = over(&payment);
            let step = if over <= now { Step::END } else { Step::wait(over) };
            step.post(Movement::pay(pays))
        }
        None => close(&body, now),
    }
}

fn some(minor: u64) -> Option<Amount> {
    Amount::from_minor(minor).ok()
}
