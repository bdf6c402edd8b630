//! A customer's payments from the account or a card: to merchants, envelopes and other customers.

use bincode::{Decode, Encode};
use ledger::{
    AccountId, AccountKind, Amount, Currency, Effect, Limit, Making, Order, Present, Rejection,
    Spending, Step, Time,
};

use super::body::Body;
use super::counters::{Cap, Count, Origin};
use super::money;
use super::owner::Others;
use super::wallet::{Consent, Outgoing};
use crate::event::repayment::Kind;
use crate::message::consent::Payee;
use crate::message::household::LinkId;
use crate::message::service_order::Ticket;
use crate::model::calendar::BusinessDate;
use crate::model::card::CardId;
use crate::tables::Payments;
use crate::{repayment, risk};

/// The payment method, which decides the daily limit (PBoC, 银发〔2017〕296号).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Way {
    /// In an app or on a web page 线上支付.
    Online,
    /// The customer scanned a merchant's printed code 静态码.
    StaticCode,
    /// The customer scanned a code generated for this payment 动态码.
    DynamicCode,
    /// The merchant scanned the customer's code 付款码.
    PaymentCode,
}

impl Way {
    /// The daily limit of payments by this kind of code.
    pub(super) const fn limit(self, table: &Payments, is_confirmed: bool) -> Option<Cap> {
        match self {
            Self::Online => None,
            Self::StaticCode => {
                Some((Count::StaticCodes, (Limit::StaticQr, table.static_code_day_max_minor)))
            }
            Self::DynamicCode | Self::PaymentCode => {
                Some((Count::Codes, (Limit::Code, table.code_day_max(is_confirmed))))
            }
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Payment {
    /// An account, or an order such as a charge.
    pub payee: AccountId,
    pub amount: Amount,
    /// Must be the account's currency.
    pub currency: Currency,
    pub way: Way,
    /// Whether the payer was verified by a method other than the payment password. Like the
    /// password, this raises the limit for codes.
    pub is_confirmed: bool,
    /// The card that pays. `None` pays from the account.
    pub from: Option<CardId>,
    /// The log time from which the payment is rejected as expired.
    pub until: Option<Time>,
}

/// What the customer's limits do to a payment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Limits {
    Enforce,
    /// The payment settles a debt, and a limit must not cause a default.
    CountOnly,
    /// As [`Self::CountOnly`], and the holder's own freeze does not stop the wallet either.
    Collection,
}

/// Where the customer's consent to a payment comes from.
#[derive(Clone, Copy, Debug)]
pub(super) enum Grounds {
    Request,
    /// It was given when the order was confirmed. The merchant is named if it has been reported for fraud.
    ServiceOrder(Ticket, Option<AccountId>),
    Mandate(LinkId),
}

pub(super) fn requested(
    body: &mut Body,
    payment: Payment,
    customer: &Order,
    present: Present<'_>,
) -> Result<Step, Rejection> {
    pay(body, payment, Grounds::Request, Limits::Enforce, customer, present)
}

/// Makes a payment. Money from the account leaves in the entry that counts it. Money from a card is
/// first requested from its bank.
pub(super) fn pay(
    body: &mut Body,
    payment: Payment,
    grounds: Grounds,
    limits_apply: Limits,
    customer: &Order,
    present: Present<'_>,
) -> Result<Step, Rejection> {
    let Payment { payee, amount, currency, way, is_confirmed, from, until } = payment;
    let Present { now, directory, .. } = present;
    let others = Others::of(body.owner, customer, present);
    if until.is_some_and(|until| until <= now) {
        return Err(Rejection::CodeExpired);
    }
    if currency != customer.currency {
        return Err(Rejection::CurrencyMismatch);
    }
    if AccountKind::reserves(payee) {
        return Err(Rejection::AccountNotFound);
    }
    let is_protected = present.is_protected(body.account);
    let consent = match grounds {
        Grounds::ServiceOrder(..) => Consent::default(),
        Grounds::Mandate(link) => body.use_mandate(link, Payee::of(payee), amount, now)?,
        Grounds::Request => {
            Body::check_currency(customer, present)?;
            body.authorize(Payee::of(payee), amount, way, currency, present)?
        }
    };
    let is_confirmed = consent.is_verified || (is_confirmed && !is_protected);
    let table = Payments::at(directory, currency, now);
    let mut limits = Vec::with_capacity(5);
    limits.push(body.own_limit());
    limits.extend(way.limit(&table, is_confirmed));
    if from.is_none() || is_protected {
        limits.extend(body.class_limits(&table));
    }
    limits.extend(consent.limit);
    if limits_apply != Limits::Enforce {
        limits.iter_mut().for_each(|(_, (_, most))| *most = u64::MAX);
    }
    let mut counted = body.count(BusinessDate::at(now), amount.minor(), &limits, &others)?;
    if let Grounds::ServiceOrder(ticket, _) = grounds {
        counted.origin = Origin::service_order(ticket);
    }
    let outgoing = outgoing(body, payment, grounds, customer, present);
    let flag = match body.screen(&outgoing, &consent, customer, present) {
        Ok(flag) => flag,
        Err(stopped) => return Ok(stopped.into_step(customer, customer)),
    };

    let (account, note) = (body.account, counted.encode());
    let step = body.step().report(consent.event).with_all(flag);
    let Some(card) = from else {
        let is_collection = limits_apply == Limits::Collection;
        let spending =
            Spending { payer: account, payee, amount, agreed_at: None, is_collection, note };
        return Ok(step.with(Effect::Spend(spending)));
    };
    let from = Some(money::payers_card(body, card)?);
    let (kind, fee, to) = (Kind::Payment, 0, None);
    let (payee, counted) = (Some(payee), Some((customer.id, note)));
    let terms = repayment::Terms { kind, account, amount, fee, from, to, payee, counted };
    let kind = AccountKind::Repayment;
    Ok(step.with(Effect::Make(Making { kind: kind.into(), terms: terms.encode(), paid: None })))
}

fn outgoing(
    body: &Body,
    payment: Payment,
    grounds: Grounds,
    customer: &Order,
    present: Present<'_>,
) -> Outgoing {
    let Payment { payee, amount, from, .. } = payment;
    let is_debt = matches!(grounds, Grounds::ServiceOrder(..));
    let kind = if is_debt { risk::Kind::Debt } else { risk::Kind::of_paying(payee) };
    let merchant = match grounds {
        Grounds::Request => None,
        Grounds::ServiceOrder(_, merchant) => merchant,
        Grounds::Mandate(link) => body.bill_link(link).ok().map(|it| it.biller),
    };
    let paid = |source| Outgoing {
        merchant,
        ..Outgoing::new(Payee::of(payee), amount, kind, source, present.transfer())
    };
    from.map_or_else(
        || paid(risk::Source::Balance),
        |_| paid(risk::Source::Card).through_bank(customer, present),
    )
}
