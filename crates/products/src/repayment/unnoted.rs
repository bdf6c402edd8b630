//! Books a lost bank payment that has no note, because a release before [`ledger::Feature::CardRecovery`] made it, or the adapter
//! kept none. Its reference gives the wallet's slot, and the adapter may give the card.
//!
//! A debit goes to the only wallet of that slot that has the card, and otherwise to suspense. A payout always goes to suspense,
//! because it may have been a refund or a loan.
//!
//! Its key is unknown, so its retry cannot be told from a new payment. A second order, the *doubt*, therefore refuses every payment
//! that looks like it. It also [holds](liens) a payout's amount out of the wallet, until the operator has cleared the case.

use std::ops::RangeInclusive;

use bincode::{Decode, Encode};
use ledger::directory::GateState;
use ledger::{
    Account, AccountId, AccountKind, Amount, Currency, Effect, Movement, Order, OrderId, Payout,
    Present, Rejection, Slot, Step, TenantId, Time,
};

use super::course::Bank;
use super::liens;
use super::order::{BankCard, Body, DAY_MS, Terms, unrequested};
use super::recovery::Recovery;
use crate::bank::Word;
use crate::event::repayment::Kind;

/// How long a request may be the retry of a lost one.
pub const DOUBT_MS: u64 = 90 * DAY_MS;

/// How long a schedule may repeat a lost payment: less than a month, so that its next payment of that amount is made.
const SCHEDULE_DOUBT_MS: u64 = 25 * DAY_MS;

const ANY_AMOUNT: RangeInclusive<u64> = 1..=u64::MAX;

/// The orders that one step wakes. The others look by themselves.
const WAKES_MAX: usize = 64;

/// The upper bits of a doubt's group. The others have the bank, the slot and the side.
const GROUPS: u128 = 0xd0b7 << 112;

/// What the bank says of a payment without a note.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Unnoted {
    pub bank: u16,
    pub side: Bank,
    pub reference: String,
    /// `None` if the payment comes from a daily file.
    pub token: Option<String>,
    pub amount: Amount,
    pub currency: Currency,
    pub word: Word,
}

impl Unnoted {
    fn holder<'a>(&self, order: OrderId, present: Present<'a>) -> Option<&'a Account> {
        let card = (self.bank, self.token.as_deref()?);
        let holder = present.card_holder(order.slot(), card, self.side == Bank::Payers)?;
        (holder.currency == self.currency && !holder.closed).then_some(holder)
    }

    /// The wallet whose money the doubt holds. The doubt belongs to its tenant.
    pub(super) fn payer<'a>(&self, order: OrderId, present: Present<'a>) -> Option<&'a Account> {
        (self.side == Bank::Cards).then(|| self.holder(order, present)).flatten()
    }

    fn terms(&self, card: String, account: Option<&Account>, slot: Slot) -> Terms {
        let card = Some(BankCard { bank: self.bank, card, window_ms: 1 });
        let (from, to) = if self.side == Bank::Payers { (card, None) } else { (None, card) };
        let account = account.map_or_else(|| AccountId::in_slot(0, slot), |it| it.id);
        Terms {
            kind: Kind::Unasked,
            account,
            amount: self.amount,
            fee: 0,
            from,
            to,
            payee: None,
            counted: None,
        }
    }
}

/// Books the payment under the id of its reference, as reconciliation books an unknown one.
///
/// # Errors
/// [`Rejection::OrderExists`] if the cluster has it. [`Rejection::OrderNotPayable`] if the other side of the same payment has taken
/// the id. [`Rejection::BankMayStillPay`] or [`Rejection::PaymentDeclined`] if it is lost, and not paid.
pub(super) fn book(order: &Order, lost: &Unnoted, present: Present<'_>) -> Result<Step, Rejection> {
    if !order.body.is_empty() {
        return Err(why_taken(&Body::of(order).terms, lost.side));
    }
    match lost.word {
        Word::Paid => {}
        Word::Processing => return Err(Rejection::BankMayStillPay { until: present.now }),
        Word::Declined | Word::NotFound | Word::NotInFile => {
            return Err(Rejection::PaymentDeclined);
        }
    }
    let holder = lost.holder(order.id, present);
    let payee = holder.filter(|_| lost.side == Bank::Payers).map(|it| it.id);
    let terms = Terms { payee, ..lost.terms(lost.reference.clone(), holder, order.id.slot()) };
    // The order is the operator's, and the wallet may be any tenant's. Time zero predates every isolation rule.
    let movement = unrequested(&terms).agreed_at(Time(0));
    let mut recovery = Recovery::of_unnoted(false, holder);
    recovery.token.clone_from(&lost.token);
    let body = Body { recovery, ..Body::new(terms, None, present.now) };
    Ok(body.step(None).post(movement).end())
}

/// The rejection of a lost payment whose id has an order with these terms.
pub(super) fn why_taken(terms: &Terms, side: Bank) -> Rejection {
    let is_other_side = terms.kind == Kind::Unasked && terms.card(side).is_none();
    if is_other_side { Rejection::OrderNotPayable } else { Rejection::OrderExists }
}

/// Creates the doubt of a payment that is booked, or that the bank may still make.
pub(super) fn doubt(
    order: &Order,
    lost: &Unnoted,
    present: Present<'_>,
) -> Result<Step, Rejection> {
    if !order.body.is_empty() {
        return Err(Rejection::OrderExists);
    }
    let payer = lost.payer(order.id, present);
    let terms = lost.terms(lost.token.clone().unwrap_or_default(), payer, order.id.slot());
    let until = present.now.plus_ms(DOUBT_MS);
    let body =
        Body { recovery: Recovery::of_unnoted(true, payer), ..Body::new(terms, None, until) };
    Ok(liens::secure(order, &body, present))
}

/// Hears whose payment it was. What the doubt holds pays the case if it is that wallet's, and goes back otherwise.
pub(super) fn assign(
    order: &Order,
    account: AccountId,
    case: OrderId,
    present: Present<'_>,
) -> Result<Step, Rejection> {
    let mut body = Body::of(order);
    if !body.recovery.is_doubt || order.ended_at.is_some() {
        return Err(Rejection::OrderNotFound);
    }
    body.recovery.case = Some(case);
    let step = if body.terms.account == account {
        liens::secure(order, &body, present)
    } else {
        // Only the operator's word says that it is this wallet's, so the doubt takes nothing from it.
        let back = release(order, &body);
        (body.terms.account, body.recovery.tenant) = (account, None);
        body.step(body.until).post(back)
    };
    let keepers =
        in_slot(order.id.slot(), present).filter(|it| Body::of(it).recovery.keeps_refunds);
    Ok(step.with_all(keepers.take(WAKES_MAX).map(|it| Effect::Tell(it.id, Vec::new())).collect()))
}

/// Returns what an order holds of a wallet.
pub(super) fn release(order: &Order, body: &Body) -> Movement {
    let held = Amount::from_minor(order.balance).ok();
    Movement::refund(held.map(|amount| Payout { receiver: body.terms.account, amount }))
}

/// The tenant of a new doubt.
pub(super) fn tenant_of(lost: &Unnoted, order: OrderId, present: Present<'_>) -> Option<TenantId> {
    lost.payer(order, present).map(|payer| payer.tenant)
}

fn group_of(bank: u16, slot: Slot, side: Bank) -> u128 {
    GROUPS
        | u128::from(bank) << 32
        | u128::from(slot.number()) << 1
        | u128::from(side == Bank::Payers)
}

/// The [group](ledger::Links::group) of an order, if it is a doubt or an announcement, or waits after a recovery.
pub(super) fn group(order: OrderId, body: &Body) -> Option<u128> {
    let Body { terms, recovery, .. } = body;
    let side = if terms.from.is_some() { Bank::Payers } else { Bank::Cards };
    terms
        .card(side)
        .filter(|_| {
            recovery.is_doubt
                || recovery.keeps_refunds
                || body.is_unbooked()
                || body.announces_return()
        })
        .map(|card| group_of(card.bank, order.slot(), side))
}

/// The orders of a slot that have a [`group`].
fn in_slot(slot: Slot, present: Present<'_>) -> impl Iterator<Item = &Order> {
    let groups = present.directory.card_gates().flat_map(move |(bank, _)| {
        [Bank::Payers, Bank::Cards].map(|side| group_of(bank, slot, side))
    });
    let orders = groups.flat_map(move |group| present.group(group));
    orders.filter(|order| order.id.kind() == Some(AccountKind::Repayment))
}

/// Those of one wallet.
pub(super) fn waiting(account: AccountId, present: Present<'_>) -> impl Iterator<Item = &Order> {
    in_slot(account.slot(), present).filter(move |order| Body::of(order).terms.account == account)
}

/// The effects with which an order makes them look again. There are none in a cluster that was never restored.
pub(crate) fn wake_waiting(account: AccountId, by: OrderId, present: Present<'_>) -> Vec<Effect> {
    let others = waiting(account, present).filter(|order| order.id != by).take(WAKES_MAX);
    others.map(|order| Effect::Tell(order.id, Vec::new())).collect()
}

/// The end and the case of each payout that may have gone to this card, and whose doubt does not hold all of it.
pub(super) fn unsecured_payouts(
    account: AccountId,
    card: &BankCard,
    present: Present<'_>,
) -> Vec<(Time, Option<OrderId>)> {
    let unsecured = |order: &Order| {
        let doubt = Body::of(order);
        let is_open = doubt.recovery.is_doubt
            && present.now < doubt.until
            && order.balance < doubt.terms.amount.minor()
            && doubt.terms.to.as_ref().is_some_and(|to| to.bank == card.bank)
            && is_of_card(&doubt, Bank::Cards, account, card)
            && (doubt.recovery.case.is_none() || doubt.terms.account == account);
        is_open.then_some((doubt.until, doubt.recovery.case))
    };
    in_slot(account.slot(), present).filter_map(unsecured).collect()
}

/// A doubt without a token stands for every card of its slot, until the operator names its wallet.
fn is_of_card(doubt: &Body, side: Bank, account: AccountId, card: &BankCard) -> bool {
    match doubt.terms.card(side).map_or("", |it| &it.card) {
        "" => doubt.recovered_for().is_none_or(|named| named == account),
        token => token == card.card,
    }
}

/// A new bank payment, which may be the repeat of a lost one.
#[derive(Clone, Debug)]
pub(crate) struct Repeat<'a> {
    pub(crate) account: AccountId,
    pub(crate) card: &'a BankCard,
    pub(crate) side: Bank,
    /// What the lost payment would have been. A fee or interest may have changed since.
    pub(crate) amounts: RangeInclusive<u64>,
    pub(crate) is_scheduled: bool,
}

/// # Errors
/// [`Rejection::PossibleRepeat`] if a doubt stands for such a payment. [`Rejection::PaymentDeclined`] if its bank was dropped, and so
/// cannot say what it has paid.
pub(crate) fn check_repeat(new: &Repeat<'_>, present: Present<'_>) -> Result<(), Rejection> {
    let Some(gate) = present.directory.card_gate(new.card.bank) else { return Ok(()) };
    if gate.state == GateState::Dropped {
        return Err(Rejection::PaymentDeclined);
    }
    let until = alike(new, present).map(|(_, until)| until).max();
    until.map_or(Ok(()), |until| Err(Rejection::PossibleRepeat { until }))
}

/// The sum of a card's debits that may have paid a debt already, in minor units. Autopay takes that much less from the card.
pub(crate) fn doubted_debits(account: AccountId, card: &BankCard, present: Present<'_>) -> u64 {
    let any = Repeat { account, card, side: Bank::Payers, amounts: ANY_AMOUNT, is_scheduled: true };
    alike(&any, present).map(|(amount, _)| amount.minor()).fold(0, u64::saturating_add)
}

/// The amount and the end of each doubt that stands for such a payment.
fn alike(new: &Repeat<'_>, present: Present<'_>) -> impl Iterator<Item = (Amount, Time)> {
    let doubts = present.group(group_of(new.card.bank, new.account.slot(), new.side));
    let doubts =
        doubts.filter(|order| order.id.kind() == Some(AccountKind::Repayment)).map(Body::of);
    let is_alike = move |doubt: &Body| {
        is_of_card(doubt, new.side, new.account, new.card)
            && new.amounts.contains(&doubt.terms.amount.minor())
    };
    let shorter = if new.is_scheduled { DOUBT_MS - SCHEDULE_DOUBT_MS } else { 0 };
    let ends = move |doubt: Body| {
        let of_doubt = doubt.recovery.is_doubt.then(|| doubt.until.minus_ms(shorter));
        Some((doubt.terms.amount, of_doubt.or_else(|| doubt.refuses_repeats_until())?))
    };
    doubts.filter(is_alike).filter_map(ends).filter(move |(_, until)| present.now < *until)
}

/// [`check_repeat`] for each card of a payment that is being created.
pub(super) fn check_terms(terms: &Terms, present: Present<'_>) -> Result<(), Rejection> {
    let (account, amount, whole) = (terms.account, terms.amount.minor(), terms.whole()?.minor());
    let is_scheduled = terms.kind == Kind::Repayment && present.receipt().is_none();
    // One card that repays another pays a fee of a fraction of a percent, which depends on the month's quota.
    let most = if terms.to.is_some() { whole.saturating_add(amount.div_ceil(100)) } else { whole };
    // Refunds that arrive together leave as one, and an envelope's rest may differ.
    let payouts = if terms.kind == Kind::Refund { ANY_AMOUNT } else { amount..=amount };
    for (side, amounts) in [(Bank::Payers, amount..=most), (Bank::Cards, payouts)] {
        if let Some(card) = terms.card(side) {
            check_repeat(&Repeat { account, card, side, amounts, is_scheduled }, present)?;
        }
    }
    Ok(())
}
