//! Repayments: converts API requests to ledger commands, and stored repayments to API responses.

use std::collections::BTreeMap;

use ledger::{AccountId, Amount, Command, Currency, Directory, Key, Order, TenantId, Time};
use products::bank::Word;
use products::customer::{Action, CardId, Portion, Wanted};
use products::repayment::{self, Bank, BankCard, Body, CARD_BYTES_MAX, Kind, State, Terms};
use products::tables::BankDays;

use super::answers::{Made, timestamp};
use super::context::TenantContext;
use super::customers::CardNumber;
use super::derive::{customer_of, derived_repayment, late_id};
use super::envelopes::money;
use super::fields::Fields;
use super::invalid;
use super::names::{RepaymentId, account_name, counter_name, key, repayment_name};
use super::new_order::NewOrder;
use super::refusal::Refusal;
use super::requests::{Intent, ToIntent, intent};
use crate::proto::v1;

const CARD: &str = "a bound card's id, card_…, or banks/BANK/cards/TOKEN";

/// The configured banks, by name.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Banks(BTreeMap<String, KnownBank>);

/// A bank's settings, as a gateway knows them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KnownBank {
    /// The bank's permanent number in the ledger.
    pub number: u16,
    /// How long after a request the bank may still pay, in milliseconds.
    pub window_ms: u32,
}

impl FromIterator<(String, KnownBank)> for Banks {
    fn from_iter<T: IntoIterator<Item = (String, KnownBank)>>(banks: T) -> Self {
        Self(banks.into_iter().collect())
    }
}

impl Banks {
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }

    /// Parses a card's name into its bank and the bank's token.
    fn card(&self, fields: &mut Fields<'_>, name: &str) -> Option<(KnownBank, String)> {
        let plain = name.strip_prefix("banks/").unwrap_or(name);
        let parts = plain.split_once("/cards/").or_else(|| plain.split_once('/'));
        let token = |text: &str| {
            let is_short = (1..=CARD_BYTES_MAX).contains(&text.len());
            is_short && text.bytes().all(|byte| byte.is_ascii_graphic() && byte != b'/')
        };
        let Some((bank, card)) = parts.filter(|(_, card)| token(card)) else {
            fields.wrong("card", invalid::text(name, "does not name a card", CARD));
            return None;
        };
        // A card number must never reach a log. Digits that fail the Luhn check may be a
        // format-preserving token.
        if CardNumber::read(card).is_some_and(|number| number.passes_luhn()) {
            fields.wrong("card", "contains a card number; use the card's token, never its number");
            return None;
        }
        self.named(fields, "card", bank).map(|known| (known, card.to_owned()))
    }

    /// Looks up a bank by the name in a request.
    pub(super) fn named(
        &self,
        fields: &mut Fields<'_>,
        field: &'static str,
        name: &str,
    ) -> Option<KnownBank> {
        let known = self.0.get(name).copied();
        if known.is_none() {
            let names: Vec<_> = self.names().collect();
            let why = if names.is_empty() {
                let name = invalid::excerpt(name);
                format!(
                    "{name:?} is not a configured bank; add a [[banks]] section to the topology"
                )
            } else {
                invalid::text(name, "is not a configured bank", names.join(" or "))
            };
            fields.wrong(field, why);
        }
        known
    }

    /// # Errors
    /// If no bank has the name that a request has in `field`.
    pub fn known(&self, field: &'static str, name: &str) -> Result<KnownBank, Refusal> {
        let mut fields = Fields::of(TenantId(0));
        let bank = self.named(&mut fields, field, name);
        fields.done(bank)
    }

    #[must_use]
    pub fn number(&self, name: &str) -> Option<u16> {
        self.0.get(name).map(|known| known.number)
    }

    /// A bank's name, or its number if it is no longer configured.
    #[must_use]
    pub fn name(&self, number: u16) -> String {
        let known = self.0.iter().find(|(_, known)| known.number == number);
        known.map_or_else(|| number.to_string(), |(name, _)| name.clone())
    }

    pub(super) fn card_name(&self, card: Option<&BankCard>) -> String {
        let name = |BankCard { bank, card, .. }: &BankCard| {
            format!("banks/{}/cards/{card}", self.name(*bank))
        };
        card.map(name).unwrap_or_default()
    }
}

/// The id of a bound card, given as `card_…` or by its full name.
fn bound_card(name: &str) -> Option<CardId> {
    name.rsplit('/').next()?.parse().ok().filter(|_| !name.starts_with("banks/"))
}

/// Parses a request to create a repayment. A bound card is repaid through the payer's customer
/// record, which creates and pays the repayment in one step and counts it against the limits.
pub fn new_repayment<'a>(
    asked: &v1::CreateRepaymentRequest,
    context: impl Into<TenantContext<'a>>,
    banks: &Banks,
) -> Result<NewOrder, Refusal> {
    let context = context.into();
    let tenant = context.tenant;
    let key = key(&asked.idempotency_key)?;
    let mut fields = Fields::of(context);
    let payer = fields.account("payer_account", &asked.payer_account);
    let from = bound_card(&asked.from_card);
    if from.is_none() && !asked.from_card.is_empty() {
        fields.wrong("from_card", invalid::card(&asked.from_card));
    }
    let portion =
        v1::RepaymentPortion::try_from(asked.portion).map(read_portion).unwrap_or_else(|_| {
            fields
                .wrong("portion", invalid::choice(asked.portion, "full, minimum, partial or free"));
            None
        });
    if let Some(card) = bound_card(&asked.card) {
        let money = fields.money(asked.amount.as_ref());
        let (payer, money) = fields.done(payer.zip(money))?;
        let pay = moves((key, tenant), payer, (Kind::Repayment, card, from), (money, portion));
        return Ok(NewOrder { make: None, pay });
    }
    if from.is_some() {
        fields.wrong(
            "from_card",
            "is allowed only when repaying a bound card; omit it or bind the card",
        );
    }
    if portion.is_some() {
        fields.wrong(
            "portion",
            "is allowed only when repaying a bound card; omit it or bind the card",
        );
    }
    let card = banks.card(&mut fields, &asked.card);
    let money = fields.money(asked.amount.as_ref());
    let ((payer, (known, card)), (amount, currency)) = fields.done(payer.zip(card).zip(money))?;

    let order = derived_repayment(tenant, key, payer);
    let KnownBank { number: bank, window_ms } = known;
    let to = Some(BankCard { bank, card, window_ms });
    let (kind, fee, from, payee, counted) = (Kind::Repayment, 0, None, None, None);
    let terms = Terms { kind, account: payer, amount, fee, from, to, payee, counted }.encode();
    // A repayment needs no random seed.
    let make = intent(key, tenant, Command::Make { order, currency, terms, seed: [0; 32] });
    let (debit, credit) = (payer, order.payee());
    let pay = intent(key, tenant, Command::Transfer { debit, credit, amount, currency });
    let made = Some(Made::Repayment(order.into()));
    Ok(NewOrder { make: Some(make), pay: Intent { made, ..pay } })
}

/// The request that moves money to or from a card through a customer record.
fn moves(
    (key, tenant): (Key, TenantId),
    account: AccountId,
    (kind, card, from): (Kind, CardId, Option<CardId>),
    ((amount, currency), portion): ((Amount, Currency), Option<Portion>),
) -> Intent {
    let wanted = Wanted { kind, card, from, amount, currency };
    let action = portion.map_or(Action::Move(wanted), |portion| Action::Repay(wanted, portion));
    let (order, action) = (customer_of(tenant, account), action.encode());
    let moves = intent(key, tenant, Command::Act { order, action });
    Intent { made: Some(Made::RepaymentIn(account.slot())), payer: Some(account), ..moves }
}

/// Parses a top-up or a withdrawal.
fn own<'a>(
    kind: Kind,
    idempotency_key: &str,
    card: &str,
    amount: Option<&v1::Money>,
    context: impl Into<TenantContext<'a>>,
) -> Result<Intent, Refusal> {
    let context = context.into();
    let tenant = context.tenant;
    let key = key(idempotency_key)?;
    let mut fields = Fields::of(context);
    let card = fields.card("card", card);
    let money = fields.money(amount);
    let ((account, card), money) = fields.done(card.zip(money))?;
    Ok(moves((key, tenant), account, (kind, card, None), (money, None)))
}

impl ToIntent for v1::CreateTopUpRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        own(Kind::TopUp, &self.idempotency_key, &self.card, self.amount.as_ref(), context)
    }
}

impl ToIntent for v1::CreateWithdrawalRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        own(Kind::Withdrawal, &self.idempotency_key, &self.card, self.amount.as_ref(), context)
    }
}

impl ToIntent for v1::ResolveRepaymentRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let context = context.into();
        let tenant = context.tenant;
        let key = key(&self.idempotency_key)?;
        let mut fields = Fields::of(context);
        let repayment = fields.repayment("name", &self.name);
        let side = if self.is_funding { Bank::Payers } else { Bank::Cards };
        let action = match v1::BankVerdict::try_from(self.verdict) {
            Ok(v1::BankVerdict::Paid) => Some(repayment::Action::Hear(side, Word::Paid)),
            Ok(v1::BankVerdict::NotPaid) => Some(repayment::Action::NotPaid(side)),
            Ok(v1::BankVerdict::Unspecified) | Err(_) => {
                fields.wrong("verdict", invalid::choice(self.verdict, "paid or not_paid"));
                None
            }
        };
        let (repayment, action) = fields.done(repayment.zip(action))?;
        let action = action.encode();
        Ok(intent(key, tenant, Command::Act { order: repayment.order(), action }))
    }
}

/// Books a payment that a bank reports after its repayment has ended; `None` when there is nothing to book.
#[must_use]
pub fn late_payment(key: Key, ended: &Order, side: Bank) -> Option<Intent> {
    let terms = repayment::late(ended, side)?.encode();
    let (order, currency) = (late_id(ended.id, side), ended.currency);
    Some(intent(key, ended.tenant, Command::Make { order, currency, terms, seed: [0; 32] }))
}

pub fn repayment_id(field: &'static str, name: &str) -> Result<RepaymentId, Refusal> {
    let mut fields = Fields::of(TenantId(0));
    let id = fields.repayment(field, name);
    fields.done(id)
}

#[must_use]
pub fn repayment(
    (order, now): (&Order, Time),
    position: v1::Position,
    (banks, directory): (&Banks, &Directory),
) -> v1::Repayment {
    let Body { terms, course, until, progress, .. } = Body::of(order);
    let state = match course.map(|course| course.state()) {
        None if terms.kind == Kind::Clearing => {
            order.ended_at.map_or(v1::RepaymentState::Unpaid, |_| v1::RepaymentState::Done)
        }
        // These kinds only book a journal, so they are done at once.
        None if matches!(terms.kind, Kind::Unasked | Kind::Unlisted | Kind::Settlement) => {
            v1::RepaymentState::Done
        }
        None if order.ended_at.is_none() && now < until => v1::RepaymentState::Unpaid,
        None | Some(State::NotFunded | State::Refunded) => v1::RepaymentState::Refunded,
        Some(State::Funding | State::UnderWay | State::Paying) => v1::RepaymentState::UnderWay,
        Some(State::Done) => v1::RepaymentState::Done,
    };
    let payment = course.and_then(|course| course.payment(course.asked()));
    // A refunded repayment has no value date.
    let counts = course.filter(|course| course.state() != State::Refunded);
    let repaying = counts.and_then(|course| course.payment(Bank::Cards));
    let value_date =
        repaying.map(|payment| BankDays::value_date(directory, payment.asked_at()).to_string());
    v1::Repayment {
        name: repayment_name(order.id.into()),
        payer_account: match terms.kind {
            Kind::Unasked | Kind::Unlisted | Kind::Settlement => String::new(),
            Kind::Clearing if order.ended_at.is_none() => String::new(),
            Kind::Clearing
            | Kind::Repayment
            | Kind::Withdrawal
            | Kind::TopUp
            | Kind::Payment
            | Kind::Refund => account_name(terms.account),
        },
        card: banks.card_name(terms.to.as_ref()),
        amount: Some(money(order.currency, terms.amount.minor())),
        state: state.into(),
        pay_time: course.map(|course| timestamp(course.made_at())),
        inquiries: payment.map_or(0, |payment| payment.inquiries()),
        position: Some(position),
        kind: repayment_kind(terms.kind).into(),
        from_card: banks.card_name(terms.from.as_ref()),
        fee: Some(money(order.currency, terms.fee)),
        payee: terms
            .payee
            .filter(|_| terms.kind != Kind::Withdrawal)
            .map(counter_name)
            .unwrap_or_default(),
        value_date: value_date.unwrap_or_default(),
        progress: progress.into_iter().map(reached).collect(),
        manual_time: payment.and_then(|payment| payment.manual_since(now)).map(timestamp),
        portion: write_portion(Portion::of(&terms)).into(),
    }
}

/// Converts from the protobuf enum. `None` for `Unspecified`.
#[must_use]
pub const fn read_portion(portion: v1::RepaymentPortion) -> Option<Portion> {
    match portion {
        v1::RepaymentPortion::Unspecified => None,
        v1::RepaymentPortion::Full => Some(Portion::Full),
        v1::RepaymentPortion::Minimum => Some(Portion::Minimum),
        v1::RepaymentPortion::Partial => Some(Portion::Partial),
        v1::RepaymentPortion::Free => Some(Portion::Free),
    }
}

#[must_use]
pub const fn write_portion(portion: Option<Portion>) -> v1::RepaymentPortion {
    match portion {
        None => v1::RepaymentPortion::Unspecified,
        Some(Portion::Full) => v1::RepaymentPortion::Full,
        Some(Portion::Minimum) => v1::RepaymentPortion::Minimum,
        Some(Portion::Partial) => v1::RepaymentPortion::Partial,
        Some(Portion::Free) => v1::RepaymentPortion::Free,
    }
}

#[must_use]
pub const fn repayment_kind(kind: Kind) -> v1::RepaymentKind {
    match kind {
        Kind::Repayment => v1::RepaymentKind::Repayment,
        Kind::Withdrawal => v1::RepaymentKind::Withdrawal,
        Kind::TopUp => v1::RepaymentKind::TopUp,
        Kind::Payment => v1::RepaymentKind::Payment,
        Kind::Unasked => v1::RepaymentKind::Unasked,
        Kind::Refund => v1::RepaymentKind::Refund,
        Kind::Clearing => v1::RepaymentKind::Clearing,
        Kind::Unlisted => v1::RepaymentKind::Unlisted,
        Kind::Settlement => v1::RepaymentKind::Settlement,
    }
}

fn reached((state, at): (State, Time)) -> v1::RepaymentProgress {
    let stage = match state {
        State::Funding => v1::RepaymentStage::Funding,
        State::NotFunded => v1::RepaymentStage::NotFunded,
        State::UnderWay => v1::RepaymentStage::UnderWay,
        State::Paying => v1::RepaymentStage::Paying,
        State::Done => v1::RepaymentStage::Done,
        State::Refunded => v1::RepaymentStage::Refunded,
    };
    v1::RepaymentProgress { stage: stage.into(), reach_time: Some(timestamp(at)) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn banks() -> Banks {
        let known = KnownBank { number: 7, window_ms: 60_000 };
        [("sim".to_owned(), known)].into_iter().collect()
    }

    fn read(name: &str) -> Result<(KnownBank, String), Refusal> {
        let mut fields = Fields::of(TenantId(0));
        let card = banks().card(&mut fields, name);
        fields.done(card)
    }

    #[test]
    fn a_card_is_named_by_its_bank_and_never_by_its_number() {
        for name in ["banks/sim/cards/tok_1", "sim/tok_1"] {
            assert_eq!(read(name).map(|(bank, card)| (bank.number, card)), Ok((7, "tok_1".into())));
        }
        // The card networks' test numbers.
        for number in ["4111111111111111", "4111-1111-1111-1111", "6200000000000005"] {
            let refused = read(&format!("sim/{number}")).unwrap_err();
            assert!(!refused.to_string().contains("1111"), "{refused}");
        }
        assert!(read("sim/4111111111111112").is_ok(), "no card has this number");
        for bad in ["", "sim", "sim/", "sim/a b", "sim/a/b", "other/tok_1", "/tok_1"] {
            assert!(read(bad).is_err(), "{bad}");
        }
    }
}
