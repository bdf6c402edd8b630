//! Limits and fees for money that moves between a customer's account and cards.

use ledger::{AccountKind, Draw, Effect, Feature, Limit, Making, Order, Present, Rejection, Time};

use super::action::Wanted;
use super::body::{Body, Card};
use super::cards::CardFunding;
use super::counters::{Cap, Count, Origin};
use super::owner::Others;
use super::wallet::{Consent, Outgoing, Stopped};
use crate::event::repayment::Kind;
use crate::message::consent::Payee;
use crate::model::calendar::BusinessDate;
use crate::model::card::CardId;
use crate::model::closure::CardPayout;
use crate::model::used::Used;
use crate::repayment::{self, BankCard};
use crate::risk;
use crate::tables::tariff::Funding;
use crate::tables::{Cards, Payments};

/// What a repayment from a card or a withdrawal would cost, in minor units.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FeeQuote {
    pub fee: u64,
    /// The monthly free quota.
    pub quota: u64,
    pub quota_left: u64,
}

impl FeeQuote {
    /// The quote for a person with these records. `None` for another kind of payment.
    #[must_use]
    pub fn new(kind: Kind, minor: u64, records: &[Body], table: &Cards, now: Time) -> Option<Self> {
        if kind == Kind::Withdrawal {
            let fee = if minor == 0 { 0 } else { table.withdrawal().on(minor) };
            return Some(Self { fee, quota: 0, quota_left: 0 });
        }
        let (today, tariffs) = (BusinessDate::at(now), table.repayment());
        let used = records.iter().map(|record| record.counters.used(Count::ByCard, today));
        let used = used.fold(Used::NONE, Used::plus);
        let cost = tariffs.cost(today, Funding::Card, minor, used, u64::MAX).ok()?;
        let quota = tariffs.on(today).map_or(0, |tariff| tariff.quota);
        let quota_left = quota.saturating_sub(used.sum());
        (kind == Kind::Repayment).then_some(Self { fee: cost.fee, quota, quota_left })
    }
}

/// An approved payout's terms and events.
type Payout = (repayment::Terms, Vec<Effect>);

impl Body {
    /// Authorizes and counts the withdrawal of a closing wallet's money, unless a risk rule stops it.
    pub(crate) fn approve_payout(
        &mut self,
        CardPayout { card, amount, currency }: CardPayout,
        record: &Order,
        present: Present<'_>,
    ) -> Result<Result<Payout, Box<Stopped>>, Rejection> {
        payers_card(self, card)?;
        let consent = self.authorize(
            Payee::Card(card),
            amount,
            super::Way::Online,
            record.currency,
            present,
        )?;
        let wanted = Wanted { kind: Kind::Withdrawal, card, from: None, amount, currency };
        let making =
            moves_within(self, wanted, consent.limit, Origin::requested(None), record, present)?;
        let terms = ledger::codec::get_hot(&making.terms).map_err(|_| Rejection::InvalidCommand)?;
        let outgoing = self.outgoing(wanted, record, present);
        // A closed wallet's money is owed to its owner.
        let is_claim = present.account(self.account).is_some_and(|it| it.closed);
        let kind = if is_claim { risk::Kind::Return } else { outgoing.kind };
        let flag = self.screen(&Outgoing { kind, ..outgoing }, &consent, record, present);
        Ok(flag.map(|flag| {
            (terms, consent.event.map(Effect::Report).into_iter().chain(flag).collect())
        }))
    }

    /// Money to or from a card, as the risk rules see it.
    pub(super) fn outgoing(
        &self,
        wanted: Wanted,
        record: &Order,
        present: Present<'_>,
    ) -> Outgoing {
        let Wanted { kind, card, from, amount, .. } = wanted;
        let source = if kind == Kind::TopUp || from.is_some() {
            risk::Source::Card
        } else {
            risk::Source::Balance
        };
        let (payee, kind) = if kind == Kind::TopUp {
            (Payee::TopUp(card), risk::Kind::TopUp)
        } else if self.card(card).is_some_and(|it| it.is_others) {
            (Payee::Card(card), risk::Kind::OthersCard)
        } else if kind == Kind::Repayment && self.card_funding(card) != Some(CardFunding::Debit) {
            (Payee::Card(card), risk::Kind::Debt)
        } else {
            (Payee::Card(card), risk::Kind::Withdrawal)
        };
        Outgoing::new(payee, amount, kind, source, present.transfer()).through_bank(record, present)
    }

    /// Whether a card's bill may include money that is on its way to the card.
    pub(super) fn is_bill_in_doubt(&self, card: CardId, present: Present<'_>) -> bool {
        present.has(Feature::ExclusiveRepayments)
            && self
                .bank_card(card)
                .is_ok_and(|(card, _)| repayment::is_under_way(self.account, &card, present))
    }

    fn bank_card(&self, id: CardId) -> Result<(BankCard, bool), Rejection> {
        let Card { bank, token, window_ms, is_others, .. } =
            self.card(id).ok_or(Rejection::CardNotFound)?.clone();
        Ok((BankCard { bank, card: token, window_ms }, is_others))
    }
}

/// Looks up the card to debit. Another person's card cannot be debited.
pub(super) fn payers_card(body: &Body, card: CardId) -> Result<BankCard, Rejection> {
    match body.bank_card(card)? {
        (_, true) => Err(Rejection::LimitExceeded { left: 0, limit: Limit::Single }),
        (card, false) => Ok(card),
    }
}

/// Builds a scheduled repayment, which the schedule itself authorizes. It waits while a protected
/// wallet is locked.
pub(super) fn moves(
    body: &mut Body,
    wanted: Wanted,
    origin: Origin,
    customer: &Order,
    present: Present<'_>,
) -> Result<Vec<Effect>, Rejection> {
    if present.is_protected(body.account) {
        body.check_unlocked(present.now)?;
    }
    let making = moves_within(body, wanted, None, origin, customer, present)?;
    let outgoing = body.outgoing(wanted, customer, present);
    let mut effects =
        body.screen(&outgoing, &Consent::default(), customer, present).map_err(|it| it.why())?;
    effects.insert(0, Effect::Make(making));
    Ok(effects)
}

/// Builds the order that moves the money. Money sent to a card counts against the customer's
/// limits, and against the monthly quota if another card funds it. The ledger applies the counters
/// and the order atomically.
pub(super) fn moves_within(
    body: &mut Body,
    wanted: Wanted,
    consent_limit: Option<Cap>,
    origin: Origin,
    customer: &Order,
    present: Present<'_>,
) -> Result<Making, Rejection> {
    let Wanted { kind, card, from, amount, .. } = wanted;
    if wanted.currency != customer.currency {
        return Err(Rejection::CurrencyMismatch);
    }
    let Present { now, directory, .. } = present;
    let others = Others::of(body.owner, customer, present);
    let (account, requested, today) = (body.account, amount.minor(), BusinessDate::at(now));
    let table = Cards::at(directory, customer.currency, now);
    let (named, is_others) = body.bank_card(card)?;
    let most = table.order_max(is_others);
    if requested > most {
        return Err(Rejection::LimitExceeded { left: most, limit: Limit::Single });
    }
    let (from, to, fee) = match kind {
        Kind::TopUp => (Some(payers_card(body, card)?), None, 0),
        Kind::Withdrawal => (None, Some(named), table.withdrawal().on(requested)),
        Kind::Repayment => {
            let from = from.map(|from| payers_card(body, from)).transpose()?;
            let funding = if from.is_some() { Funding::Card } else { Funding::Wallet };
            let before =
                body.counters.used(Count::ByCard, today).plus(others.used(Count::ByCard, today));
            let cost = table.repayment().cost(today, funding, requested, before, most)?;
            (from, Some(named), cost.fee)
        }
        // These kinds need a payee, and are created elsewhere.
        Kind::Payment
        | Kind::Unasked
        | Kind::Refund
        | Kind::Clearing
        | Kind::Unlisted
        | Kind::Settlement => {
            return Err(Rejection::InvalidCommand);
        }
    };
    let (_, by_level) = body.allowed(&table.day_max_minor);
    let others_max = (Limit::Month, table.others_month_max_minor);
    let limits = [
        (to.is_some(), body.own_limit()),
        (to.is_some(), (Count::Moved, (Limit::Day, by_level))),
        (to.is_some() && from.is_some(), (Count::ByCard, (Limit::Month, u64::MAX))),
        (to.is_some() && is_others, (Count::Others, others_max)),
    ];
    let limits = limits.into_iter().filter_map(|(counts, limit)| counts.then_some(limit));
    let mut limits: Vec<_> = limits.chain(consent_limit).collect();
    if present.is_protected(account) {
        let of_class = if to.is_some() { Body::class_limits } else { Body::top_up_limits };
        limits.extend(of_class(body, &Payments::at(directory, customer.currency, now)));
    }
    let mut counted = body.count(today, requested, &limits, &others)?;
    counted.origin = origin;

    let is_paid = from.is_none();
    let counted = (!limits.is_empty()).then(|| (customer.id, counted.encode()));
    let payee = None;
    let terms = repayment::Terms { kind, account, amount, fee, from, to, payee, counted };
    let paid = is_paid.then(|| terms.whole()).transpose()?;
    let paid = paid.map(|amount| Draw { payer: account, amount });
    Ok(Making { kind: AccountKind::Repayment.into(), terms: terms.encode(), paid })
}
