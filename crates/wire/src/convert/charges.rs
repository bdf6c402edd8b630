//! Charges: converts API requests to ledger commands, and stored charges to API responses.

use ledger::{AccountId, Amount, Command, Currency, Key, Order, OrderId, TenantId, Time};
use products::Rate;
use products::household::BillTerms;
use products::merchant::{Action, Body, RECEIVERS_MAX, State, TTL_MS_MAX, Terms, is_trade_no};

use super::answers::{Made, timestamp};
use super::context::TenantContext;
use super::derive::{derived_charge, numbered_charge};
use super::envelopes::money;
use super::fields::Fields;
use super::invalid;
use super::names::{ChargeId, account_name, bill_link_name, charge_name, key, transfer_name};
use super::refusal::Refusal;
use super::requests::{Intent, ToIntent, intent, whole_ms};
use crate::proto::v1;

/// The rates for a new charge. A charge keeps the rates in force at its creation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ChargeTariff {
    pub fee: Rate,
    /// The cap on profit sharing, if the charge enables it.
    pub share_cap: Rate,
}

impl ChargeTariff {
    #[must_use]
    pub const fn unshared(self) -> Self {
        Self { share_cap: Rate::ZERO, ..self }
    }
}

impl Default for ChargeTariff {
    /// WeChat Pay's usual rates: a fee of 0.6 % and a sharing cap of 30 %.
    fn default() -> Self {
        let rate = |ppm| Rate::from_ppm(ppm).expect("below one whole");
        Self { fee: rate(6_000), share_cap: rate(300_000) }
    }
}

pub fn new_charge<'a>(
    asked: &v1::CreateChargeRequest,
    context: impl Into<TenantContext<'a>>,
    tariff: ChargeTariff,
) -> Result<Intent, Refusal> {
    let context = context.into();
    let tenant = context.tenant;
    let key = key(&asked.idempotency_key)?;
    let mut fields = Fields::of(context);
    let merchant = fields.account("merchant_account", &asked.merchant_account);
    let money = fields.money(asked.amount.as_ref());
    let number = trade_no(&mut fields, &asked.out_trade_no);
    let ttl_ms = asked.ttl.as_ref().and_then(whole_ms).filter(|ms| (1..=TTL_MS_MAX).contains(ms));
    if asked.ttl.is_some() && ttl_ms.is_none() {
        fields.wrong("ttl", invalid::ttl(asked.ttl.as_ref(), "30 days"));
    }
    let bill = fields.bill_terms(asked);
    let (merchant, money) = fields.done(merchant.zip(money))?;
    let tariff = if asked.is_shared { tariff } else { tariff.unshared() };
    let (make, _) = charged((key, tenant), (merchant, number), money, tariff, ttl_ms, bill);
    make.annotated(&asked.memo, &asked.metadata)
}

/// Reads a merchant's order number, which may be empty.
pub(super) fn trade_no<'a>(fields: &mut Fields<'_>, number: &'a str) -> &'a str {
    if !number.is_empty() {
        check_trade_no(fields, number);
    }
    number
}

fn check_trade_no(fields: &mut Fields<'_>, number: &str) {
    if !is_trade_no(number) {
        let expected = "1 to 32 letters, digits or _-|*";
        let why = invalid::text(number, "is not a valid order number", expected);
        fields.wrong("out_trade_no", why);
    }
}

/// The charge that a merchant's order number names. Its id is derived, so no index is needed.
pub fn charge_by_number(
    asked: &v1::FindChargeRequest,
    context: TenantContext<'_>,
) -> Result<ChargeId, Refusal> {
    let mut fields = Fields::of(context);
    let merchant = fields.account("merchant_account", &asked.merchant_account);
    check_trade_no(&mut fields, &asked.out_trade_no);
    Ok(numbered_charge(context.tenant, fields.done(merchant)?, &asked.out_trade_no).into())
}

/// The request that creates a charge, and the charge's id. The merchant's order number may be
/// empty.
pub(super) fn charged(
    (key, tenant): (Key, TenantId),
    (merchant, number): (AccountId, &str),
    (amount, currency): (Amount, Currency),
    ChargeTariff { fee, share_cap }: ChargeTariff,
    ttl_ms: Option<u64>,
    bill: Option<BillTerms>,
) -> (Intent, ChargeId) {
    let order = if number.is_empty() {
        derived_charge(tenant, key, merchant)
    } else {
        numbered_charge(tenant, merchant, number)
    };
    let terms = Terms { merchant, amount, fee, share_cap };
    let terms = match bill {
        Some(bill) => terms.encode_bill(number, ttl_ms, bill),
        None => terms.encode_lasting(number, ttl_ms),
    };
    // A charge needs no random seed.
    let make = intent(key, tenant, Command::Make { order, currency, terms, seed: [0; 32] });
    let charge = order.into();
    (Intent { made: Some(Made::Charge(charge)), ..make }, charge)
}

impl ToIntent for v1::PayChargeRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let payer = ("payer_account", &*self.payer_account);
        pay(&self.idempotency_key, &self.name, payer, self.amount.as_ref(), OrderId::payee, context)
    }
}

impl ToIntent for v1::ReturnShareRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let partner = ("account", &*self.account);
        pay(
            &self.idempotency_key,
            &self.name,
            partner,
            self.amount.as_ref(),
            OrderId::return_payee,
            context,
        )
    }
}

/// A transfer to a charge. `payee` selects its purpose: the payment, or a returned share.
fn pay<'a>(
    idempotency_key: &str,
    name: &str,
    (field, payer): (&'static str, &str),
    amount: Option<&v1::Money>,
    payee: fn(OrderId) -> AccountId,
    context: impl Into<TenantContext<'a>>,
) -> Result<Intent, Refusal> {
    let context = context.into();
    let tenant = context.tenant;
    let key = key(idempotency_key)?;
    let mut fields = Fields::of(context);
    let charge = fields.charge("name", name);
    let payer = fields.account(field, payer);
    let money = fields.money(amount);
    let ((charge, debit), (amount, currency)) = fields.done(charge.zip(payer).zip(money))?;
    let credit = payee(charge.order());
    Ok(intent(key, tenant, Command::Transfer { debit, credit, amount, currency }))
}

impl ToIntent for v1::CloseChargeRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        ask(&self.idempotency_key, &self.name, context, |_| Some(Action::Close))
    }
}

impl ToIntent for v1::SettleChargeRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        ask(&self.idempotency_key, &self.name, context, |_| Some(Action::Settle))
    }
}

impl ToIntent for v1::ShareChargeRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        ask(&self.idempotency_key, &self.name, context, |fields| {
            read_shares(fields, &self.shares).map(Action::Share)
        })
    }
}

/// Parses an action on a charge. `read` parses the action's own fields.
fn ask<'a>(
    idempotency_key: &str,
    name: &str,
    context: impl Into<TenantContext<'a>>,
    read: impl FnOnce(&mut Fields<'a>) -> Option<Action>,
) -> Result<Intent, Refusal> {
    let context = context.into();
    let tenant = context.tenant;
    let key = key(idempotency_key)?;
    let mut fields = Fields::of(context);
    let charge = fields.charge("name", name);
    let action = read(&mut fields);
    let (charge, action) = fields.done(charge.zip(action))?;
    Ok(intent(key, tenant, Command::Act { order: charge.order(), action: action.encode() }))
}

fn read_shares(
    fields: &mut Fields<'_>,
    shares: &[v1::ChargeShare],
) -> Option<Vec<(AccountId, Amount)>> {
    if !(1..=RECEIVERS_MAX).contains(&shares.len()) {
        fields.wrong("shares", invalid::list(shares.len(), RECEIVERS_MAX));
        return None;
    }
    let mut read = Vec::with_capacity(shares.len());
    for (place, share) in shares.iter().enumerate() {
        let receiver = fields.account(format!("shares[{place}].account"), &share.account);
        let amount = fields.amount(format!("shares[{place}].units_minor"), share.units_minor);
        read.extend(receiver.zip(amount));
    }
    Some(read)
}

pub fn charge_id(field: &'static str, name: &str) -> Result<ChargeId, Refusal> {
    let mut fields = Fields::of(TenantId(0));
    let id = fields.charge(field, name);
    fields.done(id)
}

/// The view of a charge at a log time, without its memo and metadata.
#[must_use]
pub fn charge(order: &Order, now: Time, position: v1::Position) -> v1::Charge {
    let body = Body::of(order);
    let state = match body.state(order, now) {
        State::Unpaid => v1::ChargeState::Unpaid,
        State::Closed => v1::ChargeState::Closed,
        State::Paid => v1::ChargeState::Paid,
        State::Settled => v1::ChargeState::Settled,
    };
    let money = |minor| Some(money(order.currency, minor));
    let payment = body.paid.map(|(_, payment)| payment);
    v1::Charge {
        name: charge_name(order.id.into()),
        merchant_account: account_name(body.terms.merchant),
        amount: money(body.terms.amount.minor()),
        state: state.into(),
        payer_account: body.paid.map(|(payer, _)| account_name(payer)).unwrap_or_default(),
        refunded: money(payment.map_or(0, |payment| payment.refunded())),
        shared: money(payment.map_or(0, |payment| payment.shared())),
        fee: money(body.fee_taken),
        expire_time: Some(timestamp(body.until)),
        position: Some(position),
        out_trade_no: body.out_trade_no().to_owned(),
        ttl: std::time::Duration::from_millis(body.ttl_ms()).try_into().ok(),
        create_time: Some(timestamp(body.created_at())),
        fee_ppm: body.terms.fee.ppm(),
        pay_time: body.paid_at().map(timestamp),
        transfers: body.transfers().iter().copied().map(transfer_name).collect(),
        bill_link: body.bill().map(|it| bill_link_name(it.wallet, it.link)).unwrap_or_default(),
        due_date: body.bill().map(|it| it.due.to_string()).unwrap_or_default(),
        ..v1::Charge::default()
    }
}
