//! The requests and answers of the `Treasury` service.

use ledger::directory::{Name, Record};
use ledger::{AMOUNT_MAX, AccountId, Command, Currency, Directory, IncomePayout, TenantId};
use products::Rate;

use super::context::TenantContext;
use super::directory::direct;
use super::fields::Fields;
use super::invalid;
use super::names::key;
use super::reads::money;
use super::refusal::Refusal;
use super::requests::{Intent, ToIntent, intent};
use crate::proto::v1;

const OPERATOR: TenantId = TenantId(0);

impl ToIntent for v1::SetOverdraftLimitRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let (context, key) = (context.into(), key(&self.idempotency_key)?);
        let mut fields = Fields::of(context);
        let account = fields.account("account", &self.account);
        let limit = read_bound(&mut fields, "limit_minor", self.limit_minor);
        let (account, limit) = fields.done(account.zip(limit))?;
        Ok(intent(key, context.tenant, Command::SetLimit { account, limit }))
    }
}

impl ToIntent for v1::SetOverdraftCapRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let key = key(&self.idempotency_key)?;
        let mut fields = Fields::of(context);
        if self.tenant.is_none() {
            fields.wrong("tenant", "missing; use the tenant's number, or 0 for the operator");
        }
        let currency = fields.currency("currency_code", &self.currency_code);
        if currency.is_some_and(Currency::is_asset) {
            let cause = "is an asset, which needs no cap";
            fields.wrong(
                "currency_code",
                invalid::text(&self.currency_code, cause, "a real currency"),
            );
        }
        let is_lending = self.lending_cap_minor.is_some();
        if is_lending && self.cap_minor.is_some() {
            fields.wrong(
                "cap_minor",
                "cannot be combined with `lending_cap_minor`; omit one of them",
            );
        }
        if is_lending && self.tenant == Some(OPERATOR.0) {
            fields.wrong("tenant", "0 is the operator, which needs no lending cap; use another");
        }
        let field = if is_lending { "lending_cap_minor" } else { "cap_minor" };
        let cap = read_bound(&mut fields, field, self.lending_cap_minor.or(self.cap_minor));
        let ((tenant, currency), cap) = fields.done(self.tenant.zip(currency).zip(cap))?;
        let name = if is_lending { Name::LendingCap } else { Name::OverdraftCap };
        Ok(direct(key, OPERATOR, name(TenantId(tenant), currency), Record::Number(cap)))
    }
}

fn read_bound(fields: &mut Fields<'_>, field: &'static str, minor: Option<i64>) -> Option<u64> {
    const EXPECTED: &str = "0 to 10^15 minor units";
    let read = minor.and_then(|it| u64::try_from(it).ok()).filter(|it| *it <= AMOUNT_MAX);
    if read.is_none() {
        let missing = || format!("missing; use {EXPECTED}");
        fields.wrong(field, minor.map_or_else(missing, |it| invalid::number(it, EXPECTED)));
    }
    read
}

impl ToIntent for v1::CreateAssetRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let (key, tenant) = (key(&self.idempotency_key)?, context.into().tenant);
        let Self { code, scale, .. } = self;
        let wrong = |cause, expected| Refusal::field("code", invalid::text(code, cause, expected));
        Currency::from_code(&format!("{code}/0"))
            .map_err(|_| wrong("is not an asset's code", "three capital letters, such as PTS"))?;
        if Currency::from_code(code).is_ok() {
            return Err(wrong("is a real currency", "other letters"));
        }
        let asset = Currency::from_code(&format!("{code}/{scale}")).map_err(|_| {
            Refusal::field(
                "scale",
                invalid::number(scale, "0 to 2, or up to 9 with a code that begins with X"),
            )
        })?;
        Ok(direct(key, tenant, Name::Asset(tenant, asset), Record::Allowed))
    }
}

/// The gateway must fill in [`IncomePayout::collected`].
impl ToIntent for v1::PayOutIncomeRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let key = key(&self.idempotency_key)?;
        let mut fields = Fields::of(context);
        let payee = fields.account("credit_account", &self.credit_account);
        let money = fields.money(self.amount.as_ref());
        let (payee, (amount, currency)) = fields.done(payee.zip(money))?;
        let payout = Box::new(IncomePayout { payee, amount, currency, collected: Vec::new() });
        Ok(intent(key, OPERATOR, Command::PayIncome { books: AccountId::from_u128(0), payout }))
    }
}

impl ToIntent for v1::SetMerchantFeeRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let (context, key) = (context.into(), key(&self.idempotency_key)?);
        let mut fields = Fields::of(context);
        let merchant = fields.account("account", &self.account);
        match (self.fee_ppm, self.remove) {
            (None, false) => fields.wrong("fee_ppm", "missing; send a rate, or `remove`"),
            (Some(_), true) => {
                fields.wrong("fee_ppm", "cannot be combined with `remove`; omit one of them");
            }
            (Some(ppm), false) if Rate::from_ppm(ppm).is_none() => {
                fields.wrong("fee_ppm", invalid::number(ppm, "0 to 1000000"));
            }
            (Some(_), false) | (None, true) => {}
        }
        let name = Name::MerchantFee(context.tenant, fields.done(merchant)?);
        let record = self.fee_ppm.map_or(Record::Gone, |ppm| Record::Number(ppm.into()));
        Ok(direct(key, OPERATOR, name, record))
    }
}

#[must_use]
pub fn assets(directory: &Directory, tenant: TenantId) -> v1::ListAssetsResponse {
    let own = directory.assets().filter(|(owner, _)| *owner == tenant);
    let assets = own.map(|(_, asset)| v1::Asset {
        currency_code: asset.code().to_owned(),
        code: asset.letters().to_owned(),
        scale: asset.exponent(),
    });
    v1::ListAssetsResponse { assets: assets.collect() }
}

#[must_use]
pub fn overdraft_caps(directory: &Directory, tenant: TenantId) -> v1::ListOverdraftCapsResponse {
    let own = directory.overdraft_caps().filter(|(owner, _)| *owner == tenant);
    let caps = own.map(|(_, currency)| {
        let (cap, used) = directory.overdraft_cap(tenant, currency);
        let [cap, used] = [cap, used].map(|minor| money(currency, minor.into()).ok());
        v1::OverdraftCap { cap, used }
    });
    let lending = directory.lending_currencies(tenant).map(|currency| {
        let money = |minor: u64| money(currency, minor.into()).ok();
        let cap = directory.lending_cap(tenant, currency).and_then(money);
        v1::LendingCap { cap, used: money(directory.lending_used(tenant, currency)) }
    });
    v1::ListOverdraftCapsResponse { caps: caps.collect(), lending_caps: lending.collect() }
}
