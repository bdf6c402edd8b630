//! The actions and events of wallet protection.

use bincode::{Decode, Encode};
use ledger::{
    AccountId, Amount, Currency, DeviceKeyId, Effect, Limit, Order, Present, Rejection, Report,
    Signed, Step, TenantId, Time,
};

use super::Outgoing;
use super::{
    AUTHORIZED_MAX, AUTHORIZED_MS_MAX, Authorized, Device, DeviceKey, STANDING_MAX,
    STANDING_MS_MAX, Scope, Standing, StandingTerms,
};
use crate::customer::body::Body;
use crate::customer::{Proof, password};
use crate::event::EventKind;
use crate::event::wallet::WalletEvent;
use crate::message::consent::{AuthorizationId, Method, Payee, RequestDigest};
use crate::tables::Authorizations;

/// How a request shows that the payer was verified.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Verification {
    Password(Proof),
    /// Any other method, attested by the tenant. The wallet must have enabled it.
    Attested(Method),
    /// The request's own signature.
    Signed,
}

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum WalletAction {
    Protect,
    Unprotect(Proof),
    /// Authorizes each of the listed payments once.
    Authorize {
        /// See [`AuthorizationId::new`].
        nonce: u64,
        verification: Verification,
        payments: Vec<(Payee, Amount)>,
        /// The wallet's currency.
        currency: Currency,
        /// The lifetime, up to [`AUTHORIZED_MS_MAX`].
        ttl_ms: u64,
    },
    /// Creates a standing authorization, replacing any with the same scope.
    AuthorizeStanding {
        /// See [`AuthorizationId::new`].
        nonce: u64,
        proof: Proof,
        terms: StandingTerms,
        /// The wallet's currency.
        currency: Currency,
        /// The lifetime, up to [`STANDING_MS_MAX`].
        ttl_ms: u64,
    },
    /// Ends an authorization of any kind.
    Revoke(AuthorizationId),
    /// Gives the password for one request.
    Consent(Proof, RequestDigest),
    /// Enrols a device's key.
    Enrol {
        /// See [`DeviceKey::new`].
        nonce: u64,
        proof: Proof,
        device: Device,
    },
    RevokeKey(DeviceKeyId),
    /// Gives the signature of this action as the consent to a request.
    SignedConsent(RequestDigest),
    /// Lets the tenant attest a method.
    EnableMethod(Proof, Method),
    DisableMethod(Method),
}

impl WalletEvent {
    pub(super) fn to(self, account: AccountId) -> Option<Report> {
        EventKind::Wallet(self).to(account)
    }
}

impl WalletAction {
    pub(crate) const fn proof(&self) -> Option<Proof> {
        match *self {
            Self::Unprotect(proof)
            | Self::Consent(proof, _)
            | Self::EnableMethod(proof, _)
            | Self::AuthorizeStanding { proof, .. }
            | Self::Enrol { proof, .. }
            | Self::Authorize { verification: Verification::Password(proof), .. } => Some(proof),
            Self::Protect
            | Self::Revoke(_)
            | Self::Authorize { .. }
            | Self::RevokeKey(_)
            | Self::DisableMethod(_)
            | Self::SignedConsent(_) => None,
        }
    }

    /// A wrong password is counted, and nothing else changes.
    pub(in crate::customer) fn run(
        self,
        mut body: Body,
        record: &Order,
        present: Present<'_>,
    ) -> Result<Step, Rejection> {
        body.drop_expired(present.now);
        match self.proof() {
            Some(proof) => {
                password::verify(body, proof, present, |body| self.change(body, record, present))
            }
            None => self.change(body, record, present),
        }
    }

    fn change(
        self,
        mut body: Body,
        record: &Order,
        present: Present<'_>,
    ) -> Result<Step, Rejection> {
        let now = present.now;
        let event = match self {
            Self::Protect => return Ok(switch(&body, true, present)),
            Self::Unprotect(_) => {
                body.revoke_all();
                body.end_methods(present);
                let revoked = body.access.end_sessions(body.account);
                let ended = body.end_device_keys();
                return Ok(switch(&body, false, present).with_all(ended).with(revoked));
            }
            Self::Authorize { nonce, verification, payments, currency, ttl_ms } => {
                let expires = expiry(record, currency, now, ttl_ms, AUTHORIZED_MS_MAX)?;
                let (id, method) = (
                    AuthorizationId::new(nonce, now),
                    method(&body, verification, record.tenant, present)?,
                );
                let bound = payments.into_iter().map(|(payee, amount)| Authorized {
                    id,
                    method,
                    payee: body.placed(payee, present),
                    amount,
                    expires,
                });
                let bound = bound.collect();
                add_bound(&mut body, bound)?;
                WalletEvent::Created(id, method)
            }
            Self::AuthorizeStanding { nonce, proof: _, terms, currency, ttl_ms } => {
                let expires = expiry(record, currency, now, ttl_ms, STANDING_MS_MAX)?;
                let id = AuthorizationId::new(nonce, now);
                add_standing(&mut body, Standing { id, terms, expires }, currency, present)?;
                body.ended_mandates.retain(|link| terms.scope != Scope::Bills(*link));
                let step =
                    body.step().report(WalletEvent::Created(id, Method::Password).to(body.account));
                let Scope::Bills(link) = terms.scope else { return Ok(step) };
                return Ok(body.bill_link(link)?.wake_bills(step));
            }
            Self::Consent(_, request) => {
                return Ok(give_consent(body, request, None, record, present));
            }
            Self::SignedConsent(request) => {
                body.signer(present)?.ok_or(Rejection::PasswordNeeded)?;
                let signed = present.signed_by(body.account);
                return Ok(give_consent(body, request, signed, record, present));
            }
            Self::Enrol { nonce, proof: _, device } => {
                if body.is_retired(record, present) {
                    return Err(Rejection::AccountClosed);
                }
                let events = body.enrol(DeviceKey::new(nonce, device, now))?;
                return Ok(body.step().with_all(events));
            }
            Self::RevokeKey(id) => {
                let events = body.remove_device_keys(|key| key.id == id);
                events.first().ok_or(Rejection::DeviceKeyNotFound)?;
                return Ok(body.step().with_all(events));
            }
            Self::EnableMethod(_, method) | Self::DisableMethod(method) => {
                let is_on = matches!(self, Self::EnableMethod(..));
                body.switch_method(method, is_on, record.tenant, present.directory)?;
                return Ok(body.step().report(EventKind::CustomerChanged.to(body.account)));
            }
            Self::Revoke(id) => {
                revoke(&mut body, id)?;
                WalletEvent::Revoked(id)
            }
        };
        Ok(body.step().report(event.to(body.account)))
    }
}

/// The consent to a reported merchant's service order is screened, because no rule can stop the debits that follow.
fn give_consent(
    mut body: Body,
    request: RequestDigest,
    signed: Option<Signed>,
    record: &Order,
    present: Present<'_>,
) -> Step {
    body.add_consent(request, present.now);
    let Some(it) = present.reported_payee(request.order_id()) else { return body.step() };
    let outgoing = Outgoing::of_service(it.order, it.payee, it.amount, present);
    match body.screen_consent(outgoing, signed, record, present) {
        Ok(flag) => body.step().with_all(flag),
        Err(stopped) => stopped.into_step(record, record),
    }
}

/// When an authorization ends. It must be in the wallet's currency.
fn expiry(
    record: &Order,
    currency: Currency,
    now: Time,
    ttl_ms: u64,
    max_ms: u64,
) -> Result<Time, Rejection> {
    if currency != record.currency {
        return Err(Rejection::CurrencyMismatch);
    }
    (1..=max_ms).contains(&ttl_ms).then(|| now.plus_ms(ttl_ms)).ok_or(Rejection::InvalidCommand)
}

fn switch(body: &Body, is_on: bool, present: Present<'_>) -> Step {
    if present.is_protected(body.account) == is_on {
        return body.step();
    }
    let event = if is_on { WalletEvent::Protected } else { WalletEvent::Unprotected };
    body.step().with(Effect::Protect(body.account, is_on)).report(event.to(body.account))
}

/// An attested method stands in for the password, which must be set and not locked.
fn method(
    body: &Body,
    verification: Verification,
    tenant: TenantId,
    present: Present<'_>,
) -> Result<Method, Rejection> {
    body.password.ok_or(Rejection::PasswordNotSet)?;
    body.check_unlocked(present.now)?;
    match verification {
        Verification::Password(_) => Ok(Method::Password),
        Verification::Signed => {
            body.signer(present)?.map(|_| Method::DeviceKey).ok_or(Rejection::PasswordNeeded)
        }
        Verification::Attested(Method::Password | Method::DeviceKey) => {
            Err(Rejection::InvalidCommand)
        }
        Verification::Attested(method) => {
            let mut enabled = body.enabled_methods(tenant, present.directory);
            enabled.find(|one| *one == method).ok_or(Rejection::MethodNotEnabled)
        }
    }
}

fn add_bound(body: &mut Body, payments: Vec<Authorized>) -> Result<(), Rejection> {
    payments.first().ok_or(Rejection::InvalidCommand)?;
    for payment in &payments {
        if let Payee::Card(card) | Payee::TopUp(card) | Payee::CardOnCredit(card, _) = payment.payee
        {
            body.card(card).ok_or(Rejection::CardNotFound)?;
        }
    }
    body.answer_challenges(&payments);
    let authorized = &mut body.wallet.authorized;
    authorized.extend(payments);
    if authorized.len() > AUTHORIZED_MAX { Err(Rejection::TooManyAuthorizations) } else { Ok(()) }
}

fn add_standing(
    body: &mut Body,
    new: Standing,
    currency: Currency,
    present: Present<'_>,
) -> Result<(), Rejection> {
    let left =
        Authorizations::at(present.directory, currency, present.now).standing_payment_max_minor;
    if new.terms.payment_max.minor() > left {
        return Err(Rejection::LimitExceeded { left, limit: Limit::Single });
    }
    body.drop_standing(|old| old.terms.scope == new.terms.scope);
    let standing = &mut body.wallet.standing;
    standing.push(new);
    if standing.len() > STANDING_MAX { Err(Rejection::TooManyAuthorizations) } else { Ok(()) }
}

fn revoke(body: &mut Body, id: AuthorizationId) -> Result<(), Rejection> {
    let before = body.clone();
    body.wallet.authorized.retain(|one| one.id != id);
    body.drop_standing(|one| one.id == id);
    body.unschedule(id);
    if *body == before { Err(Rejection::AuthorizationNotFound) } else { Ok(()) }
}
