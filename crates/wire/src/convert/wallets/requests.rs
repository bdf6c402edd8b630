//! Reads the requests of the `Wallets` service.

use ledger::directory::{Name, Record};
use ledger::{AccountKind, Amount, Command, Currency, Order, OrderId, Time};
use products::customer::wallet::{
    AUTHORIZED_MAX, AUTHORIZED_MS_MAX, AuthorizationId, Authorized, Method, Payee, STANDING_MS_MAX,
    Scope, Standing, StandingTerms, Verification, WalletAction,
};
use products::customer::{Action, Body, Proof};
use prost_types::Duration;

use super::{payment, views};
use crate::convert::directory::direct;
use crate::convert::fields::Fields;
use crate::convert::passwords::{password, read};
use crate::convert::requests::whole_ms;
use crate::convert::{
    Banks, Intent, Password, PasswordOwner, Refusal, TenantContext, ToIntent, customer_of, intent,
    invalid, key, timestamp,
};
use crate::proto::v1::{self, StandingScope, VerificationMethod};

/// A valid request for a bound authorization.
#[derive(Clone, Debug)]
pub struct NewAuthorization {
    /// The payer.
    pub owner: PasswordOwner,
    /// The password, unless the method is another.
    pub password: Option<Password>,
    /// Orders to create first, so that their keys can no longer be used for another receiver.
    pub orders: Vec<Intent>,
    method: Method,
    payments: Vec<(Payee, Amount)>,
    currency: Currency,
    ttl_ms: u64,
}

impl NewAuthorization {
    pub fn read(
        asked: &v1::CreateAuthorizationRequest,
        context: TenantContext<'_>,
        banks: &Banks,
    ) -> Result<Self, Refusal> {
        let about = (asked.idempotency_key.as_str(), asked.account.as_str());
        let (owner, ((method, password), ttl_ms)) = read(about, context, |fields| {
            if !(1..=AUTHORIZED_MAX).contains(&asked.payments.len()) {
                fields.wrong("payments", invalid::list(asked.payments.len(), AUTHORIZED_MAX));
            }
            let ttl_ms = ttl(fields, asked.ttl.as_ref(), AUTHORIZED_MS_MAX, "5 minutes");
            verification(fields, asked, context.is_signed()).zip(ttl_ms)
        })?;
        let (mut orders, mut payments, mut currency) = (Vec::new(), Vec::new(), Currency::CNY);
        for (place, one) in asked.payments.iter().enumerate() {
            let located = |refusal| payment::locate(refusal, place);
            let one = payment::read(one, (context, owner.account), banks).map_err(located)?;
            let (amount, own) = one.money;
            if place > 0 && own != currency {
                let why =
                    invalid::text(own.code(), "differs from the first payment's", currency.code());
                return Err(located(Refusal::field("amount.currency_code", why)));
            }
            currency = own;
            payments.push((one.payee, amount));
            orders.extend(one.make);
        }
        Ok(Self { owner, password, orders, method, payments, currency, ttl_ms })
    }

    /// Whether it creates a repayment to a raw bank token, which only the operator may do.
    #[must_use]
    pub fn pays_unbound_card(&self) -> bool {
        let mut orders =
            self.orders.iter().map(|make| OrderId::from_u128(make.request.command.subject()));
        orders.any(|order| order.kind() == Some(AccountKind::Repayment))
    }

    #[must_use]
    pub fn names_receivers(&self) -> bool {
        self.payments.iter().any(|(payee, _)| payee.receivers().is_some())
    }

    /// Gives its envelopes the form that they have below [`ledger::Feature::AuthorizedReceivers`].
    pub fn drop_receivers(&mut self) {
        for (payee, _) in &mut self.payments {
            *payee = payee.without_receivers();
        }
    }

    /// Names its envelopes as the ledger does: on the shard of their sender.
    pub fn move_envelopes(&mut self) {
        for (payee, _) in &mut self.payments {
            *payee = payee.on_shard_of(self.owner.account);
        }
    }

    /// Authorizes the offer that `make` creates under its [spare id](OrderId::spare), and returns the request that creates that.
    /// `None` if it is no offer, or if another payment of this request has the same id.
    pub fn use_spare_offer(&mut self, make: &Intent) -> Option<Intent> {
        let offer = OrderId::from_u128(make.request.command.subject());
        let mut named = self.payments.iter_mut().filter(|(it, _)| *it == Payee::of(offer.payee()));
        let (payee, _) = named.next()?;
        if offer.kind() != Some(AccountKind::Offer) || named.next().is_some() {
            return None;
        }
        *payee = Payee::of(offer.spare().payee());
        let mut spare = make.clone();
        spare.redirect(offer.spare());
        Some(spare)
    }

    /// The action, given the password's proof if there is a password.
    #[must_use]
    pub fn action(&self, proof: Option<Proof>) -> WalletAction {
        let verification = match proof {
            Some(proof) => Verification::Password(proof),
            None if self.method == Method::DeviceKey => Verification::Signed,
            None => Verification::Attested(self.method),
        };
        WalletAction::Authorize {
            nonce: nonce(self.owner),
            verification,
            payments: self.payments.clone(),
            currency: self.currency,
            ttl_ms: self.ttl_ms,
        }
    }

    /// The request for a method other than the password.
    #[must_use]
    pub fn attested(&self) -> Intent {
        act(self.owner, self.action(None))
    }

    /// The authorization that a posted outcome created.
    #[must_use]
    pub fn created(&self, posted: &v1::Posted) -> v1::Authorization {
        let ((id, expires), method) = (created(self.owner, posted, self.ttl_ms), self.method);
        let all = self.payments.iter();
        let all: Vec<_> =
            all.map(|&(payee, amount)| Authorized { id, method, payee, amount, expires }).collect();
        let shown = views::authorization(&all, (self.owner.account, self.currency));
        v1::Authorization { replayed: posted.replayed, ..shown }
    }

    /// Like [`Self::created`], but expired by `now` if the customer's `record` has none of its payments left.
    #[must_use]
    pub fn replayed(&self, posted: &v1::Posted, record: &Order, now: Time) -> v1::Authorization {
        let (id, expires) = created(self.owner, posted, self.ttl_ms);
        let is_left = Body::of(record).authorized(now).any(|it| it.id == id);
        let expires = if is_left { expires } else { expires.min(now) };
        v1::Authorization { expire_time: Some(timestamp(expires)), ..self.created(posted) }
    }
}

fn verification(
    fields: &mut Fields<'_>,
    asked: &v1::CreateAuthorizationRequest,
    is_signed: bool,
) -> Option<(Method, Option<Password>)> {
    let method = match VerificationMethod::try_from(asked.method) {
        Ok(VerificationMethod::Unspecified | VerificationMethod::DeviceKey) if is_signed => {
            Method::DeviceKey
        }
        Ok(VerificationMethod::Unspecified | VerificationMethod::Password) => {
            return Some((Method::Password, Some(password(fields, "password", &asked.password)?)));
        }
        Ok(VerificationMethod::OneTimeCode) => Method::OneTimeCode,
        Ok(VerificationMethod::Face) => Method::Face,
        Ok(VerificationMethod::Fingerprint) => Method::Fingerprint,
        Ok(VerificationMethod::DeviceKey) | Err(_) => {
            let expected = "password, one_time_code, face or fingerprint";
            fields.wrong("method", invalid::choice(asked.method, expected));
            return None;
        }
    };
    if !asked.password.is_empty() {
        fields.wrong("password", "cannot be combined with another method; omit one of them");
    }
    Some((method, None))
}

/// A valid request for a standing authorization.
#[derive(Clone, Debug)]
pub struct NewStanding {
    /// The payer.
    pub owner: PasswordOwner,
    pub password: Password,
    terms: StandingTerms,
    currency: Currency,
    ttl_ms: u64,
}

impl NewStanding {
    pub fn read(
        asked: &v1::CreateStandingAuthorizationRequest,
        context: TenantContext<'_>,
    ) -> Result<Self, Refusal> {
        let about = (asked.idempotency_key.as_str(), asked.account.as_str());
        let (owner, ((password, ttl_ms), (mut terms, currency))) =
            read(about, context, |fields| {
                let ttl_ms = ttl(fields, asked.ttl.as_ref(), STANDING_MS_MAX, "366 days");
                password(fields, "password", &asked.password).zip(ttl_ms).zip(terms(fields, asked))
            })?;
        if !asked.credit_line.is_empty() {
            if terms.scope != Scope::PaymentCode {
                return Err(Refusal::field("credit_line", "is only for payment codes; omit it"));
            }
            terms.scope =
                Scope::CreditCode(payment::own_line(&asked.credit_line, context, owner.account)?);
        }
        Ok(Self { owner, password, terms, currency, ttl_ms })
    }

    /// The action, given the password's proof.
    #[must_use]
    pub fn action(&self, proof: Proof) -> WalletAction {
        let Self { owner, terms, currency, ttl_ms, .. } = *self;
        WalletAction::AuthorizeStanding { nonce: nonce(owner), proof, terms, currency, ttl_ms }
    }

    /// The authorization that a posted outcome created.
    #[must_use]
    pub fn created(&self, posted: &v1::Posted) -> v1::StandingAuthorization {
        let (id, expires) = created(self.owner, posted, self.ttl_ms);
        let standing = Standing { id, terms: self.terms, expires };
        views::standing(&standing, 0, (self.owner.account, self.currency))
    }
}

fn terms(
    fields: &mut Fields<'_>,
    asked: &v1::CreateStandingAuthorizationRequest,
) -> Option<(StandingTerms, Currency)> {
    let scope = match asked.scope() {
        StandingScope::Account => fields.account("payee", &asked.payee).map(Scope::Account),
        StandingScope::PaymentCode => Some(Scope::PaymentCode),
        StandingScope::Bills => {
            fields.bill_link("payee", &asked.payee).map(|(_, link)| Scope::Bills(link))
        }
        StandingScope::Unspecified | StandingScope::Autopay | StandingScope::RepaymentPlan => {
            fields.wrong(
                "scope",
                "must be payment_code, account or bills; schedule repayments on the card",
            );
            None
        }
    };
    if scope == Some(Scope::PaymentCode) && !asked.payee.is_empty() {
        fields.wrong("payee", "a payment code pays any merchant; omit it");
    }
    let is_monthly = asked.scope() == StandingScope::Bills;
    if is_monthly && asked.day_max.is_some() {
        fields.wrong("day_max", "is not for bills, whose payment_max caps each month; omit it");
    }
    let mut money = |(field, code): (&'static str, &'static str), money: Option<&v1::Money>| {
        let Some(money) = money else {
            fields.wrong(field, "missing; send an amount and its currency");
            return None;
        };
        let amount = fields.amount(format!("{field}.units_minor"), money.units_minor);
        amount.zip(fields.currency(code, &money.currency_code))
    };
    let single = money(("payment_max", "payment_max.currency_code"), asked.payment_max.as_ref());
    let day = if is_monthly {
        single
    } else {
        money(("day_max", "day_max.currency_code"), asked.day_max.as_ref())
    };
    let ((payment_max, currency), (day_max, day_currency)) = single.zip(day)?;
    if day_currency != currency || day_max.minor() < payment_max.minor() {
        fields.wrong("day_max", "must be at least payment_max, and in the same currency");
    }
    Some((StandingTerms { scope: scope?, payment_max, day_max }, currency))
}

/// Parses a lifetime. The maximum is also the default.
pub(in crate::convert) fn ttl(
    fields: &mut Fields<'_>,
    ttl: Option<&Duration>,
    max: u64,
    words: &str,
) -> Option<u64> {
    ttl.map_or(Some(max), whole_ms).filter(|ms| (1..=max).contains(ms)).or_else(|| {
        fields.wrong("ttl", invalid::ttl(ttl, words));
        None
    })
}

fn nonce(owner: PasswordOwner) -> u64 {
    let hash = crate::convert::payments::derived(b"paycore/auth", &[owner.key.to_u128()]);
    u64::try_from(hash.to_u128() >> 64).unwrap_or_default()
}

/// The id and the expiry that the ledger has given an authorization.
fn created(owner: PasswordOwner, posted: &v1::Posted, ttl_ms: u64) -> (AuthorizationId, Time) {
    let at = post_time(posted);
    (AuthorizationId::new(nonce(owner), at), at.plus_ms(ttl_ms))
}

pub(super) fn post_time(posted: &v1::Posted) -> Time {
    let prost_types::Timestamp { seconds, nanos } = posted.post_time.unwrap_or_default();
    Time(whole_ms(&Duration { seconds, nanos }).unwrap_or_default())
}

/// An action without a password. One with a password goes through [`PasswordOwner::asks`].
pub(super) fn act(
    PasswordOwner { tenant, account, key }: PasswordOwner,
    action: WalletAction,
) -> Intent {
    let (order, action) = (customer_of(tenant, account), Action::Wallet(action).encode());
    intent(key, tenant, Command::Act { order, action })
}

pub fn unprotect_wallet(
    asked: &v1::UnprotectWalletRequest,
    context: TenantContext<'_>,
) -> Result<(PasswordOwner, Password), Refusal> {
    read((&asked.idempotency_key, &asked.account), context, |fields| {
        password(fields, "password", &asked.password)
    })
}

impl ToIntent for v1::ProtectWalletRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let (owner, ()) = read((&self.idempotency_key, &self.account), context, |_| Some(()))?;
        Ok(act(owner, WalletAction::Protect))
    }
}

impl ToIntent for v1::RevokeAuthorizationRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let parts = self.name.rsplit_once("/authorizations/");
        let parts = parts.and_then(|(account, id)| Some((account, AuthorizationId::read(id)?)));
        let (account, id) = parts.ok_or_else(|| {
            let expected = "accounts/acc_…/authorizations/auth_…";
            Refusal::field(
                "name",
                invalid::text(&self.name, "is not an authorization's name", expected),
            )
        })?;
        let (owner, ()) = read((&self.idempotency_key, account), context, |_| Some(()))?;
        Ok(act(owner, WalletAction::Revoke(id)))
    }
}

impl ToIntent for v1::SetWalletDefaultsRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let (key, tenant) = (key(&self.idempotency_key)?, context.into().tenant);
        if let Some(url) = &self.support_url {
            if self.is_protected.is_some() {
                let why = "cannot be set together with `is_protected`; send two requests";
                return Err(Refusal::field("support_url", why));
            }
            return Ok(direct(key, tenant, Name::SupportUrl(tenant), Record::Table(url.clone())));
        }
        let missing = || Refusal::field("is_protected", "missing; send true or false");
        let record = Record::Switch(self.is_protected.ok_or_else(missing)?);
        Ok(direct(key, tenant, Name::ProtectedByDefault(tenant), record))
    }
}
