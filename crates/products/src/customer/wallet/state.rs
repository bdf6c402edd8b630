//! A wallet's authorizations, and how a payment or a change of settings uses one.

use bincode::{Decode, Encode};
use ledger::{Amount, Currency, Effect, Feature, Limit, Present, Rejection, Report, Time};

use super::guard::Revocable;
use super::limits::attested_limit;
use super::{Authorized, Scope, Standing};
use crate::customer::body::Body;
use crate::customer::counters::Cap;
use crate::customer::{Count, Way};
use crate::envelope::{self, Division, Share};
use crate::event::wallet::WalletEvent;
use crate::message::consent::{AuthorizationId, CreditTerms, Method, Payee};
use crate::message::household::LinkId;
use crate::risk;

/// The part of a customer's record that protects the wallet.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(in crate::customer) struct Wallet {
    /// Oldest first.
    pub(super) authorized: Vec<Authorized>,
    pub(super) standing: Vec<Standing>,
    pub(super) revocable: Vec<Revocable>,
}

/// The owner's consent to one payment.
pub(in crate::customer) struct Consent {
    /// Whether the payer was verified for it.
    pub(in crate::customer) is_verified: bool,
    /// The limit that comes with the authorization.
    pub(in crate::customer) limit: Option<Cap>,
    /// The event that reports which authorization was used.
    pub(in crate::customer) event: Option<Report>,
    pub(in crate::customer) method: risk::Method,
    /// The bound authorization that was used.
    pub(in crate::customer) authorization: Option<AuthorizationId>,
    /// When the device's key was enrolled, if one has approved it.
    pub(in crate::customer) device_enrolled: Option<Time>,
}

impl Default for Consent {
    /// A consent that was given in advance.
    fn default() -> Self {
        Self {
            is_verified: false,
            limit: None,
            event: None,
            method: risk::Method::Automatic,
            authorization: None,
            device_enrolled: None,
        }
    }
}

impl From<Method> for risk::Method {
    fn from(method: Method) -> Self {
        match method {
            Method::Password => Self::Password,
            Method::OneTimeCode => Self::OneTimeCode,
            Method::Face => Self::Face,
            Method::Fingerprint => Self::Fingerprint,
            Method::DeviceKey => Self::DeviceKey,
        }
    }
}

/// The shares of an envelope for named receivers, if the payee is one.
pub(super) fn named_shares(payee: Payee, present: Present<'_>) -> Option<Vec<Share>> {
    let id = payee.envelope().filter(|_| present.has(Feature::AuthorizedReceivers))?;
    let body = envelope::Body::of(present.open_order(id)?);
    let Division::Directed(named) = body.envelope.division() else { return None };
    Some(named.clone())
}

impl Body {
    /// The payments that are authorized and not yet made, the oldest first.
    pub fn authorized(&self, now: Time) -> impl Iterator<Item = &Authorized> {
        self.wallet.authorized.iter().filter(move |one| now < one.expires)
    }

    /// The standing authorizations in force, besides scheduled repayments.
    pub fn standing(&self, now: Time) -> impl Iterator<Item = &Standing> {
        self.wallet.standing.iter().filter(move |one| now < one.expires)
    }

    /// A payee under the id that a new payment gives it.
    pub(super) fn placed(&self, payee: Payee, present: Present<'_>) -> Payee {
        if present.has(Feature::LocalEnvelopes) { payee.on_shard_of(self.account) } else { payee }
    }

    /// Consumes the authorization for a payment. An unprotected account does not need one.
    pub(in crate::customer) fn authorize(
        &mut self,
        payee: Payee,
        amount: Amount,
        way: Way,
        currency: Currency,
        present: Present<'_>,
    ) -> Result<Consent, Rejection> {
        let (now, account) = (present.now, self.account);
        self.check_unlocked(now)?;
        self.drop_expired(now);
        if let Some(key) = self.signer(present)? {
            let event = WalletEvent::Signed { key, payee, amount }.to(account);
            let device_enrolled =
                self.device_keys.iter().find(|it| it.id == key).map(|it| it.created);
            let method = risk::Method::DeviceKey;
            return Ok(Consent {
                is_verified: true,
                event,
                method,
                device_enrolled,
                ..Consent::default()
            });
        }
        let used = |id, method| WalletEvent::Used { id, method, payee, amount }.to(account);
        let place = self.find_authorized(payee, amount, present);
        let authorized = &mut self.wallet.authorized;
        if let Some(Authorized { id, method, .. }) = place.map(|place| authorized.remove(place)) {
            let limit = attested_limit(method, present.directory, currency, now);
            // An authorization does not say which key gave it, so the newest is assumed.
            let key = self.device_keys.last().filter(|_| method == Method::DeviceKey);
            return Ok(Consent {
                is_verified: true,
                limit,
                event: used(id, Some(method)),
                method: method.into(),
                authorization: Some(id),
                device_enrolled: key.map(|it| it.created),
            });
        }
        if !present.is_protected(account) {
            let is_verified = way != Way::PaymentCode && self.use_password(now)?;
            return Ok(Consent { is_verified, ..Consent::default() });
        }
        self.password.ok_or(Rejection::PasswordNotSet)?;
        let covers = |Standing { terms, .. }: &&Standing| {
            amount.minor() <= terms.payment_max.minor()
                && match terms.scope {
                    Scope::PaymentCode => way == Way::PaymentCode && payee.credit().is_none(),
                    Scope::CreditCode(line) => {
                        way == Way::PaymentCode
                            && payee.credit() == Some(CreditTerms { line, plan: None })
                    }
                    Scope::Account(named) => payee == Payee::Account(named),
                    Scope::Bills(_) => false,
                }
        };
        let Standing { id, terms, .. } =
            *self.standing(now).find(covers).ok_or_else(|| self.unauthorized(present))?;
        let limit = Some((Count::Standing(id), (Limit::Day, terms.day_max.minor())));
        Ok(Consent {
            limit,
            event: used(id, None),
            method: risk::Method::Standing,
            ..Consent::default()
        })
    }

    /// The place of the bound authorization that a payment would use.
    pub(super) fn find_authorized(
        &self,
        payee: Payee,
        amount: Amount,
        present: Present<'_>,
    ) -> Option<usize> {
        let receivers = named_shares(payee, present).map(|named| envelope::digest_of(&named));
        // Newest first, because a payer who hits one method's limit verifies again with another.
        let find = |payee| {
            self.wallet.authorized.iter().rposition(|one| {
                one.amount == amount
                    && one.payee.receivers() == receivers
                    && self.placed(one.payee.without_receivers(), present)
                        == self.placed(payee, present)
            })
        };
        find(payee)
            .or_else(|| find(payee.spare().filter(|_| present.has(Feature::MarkedPayments))?))
    }

    /// The standing authorization that pays a link's bills.
    #[must_use]
    pub fn mandate(&self, link: LinkId, now: Time) -> Option<&Standing> {
        self.standing(now).find(|one| one.terms.scope == Scope::Bills(link))
    }

    pub(in crate::customer) fn use_mandate(
        &self,
        link: LinkId,
        payee: Payee,
        amount: Amount,
        now: Time,
    ) -> Result<Consent, Rejection> {
        let Standing { id, terms, .. } =
            *self.mandate(link, now).ok_or(Rejection::AuthorizationNeeded)?;
        self.check_unlocked(now)?;
        Ok(Consent {
            limit: Some((Count::Bills(link), (Limit::Month, terms.payment_max.minor()))),
            event: WalletEvent::Used { id, method: None, payee, amount }.to(self.account),
            ..Consent::default()
        })
    }

    /// A protected wallet needs one password check for each change that loosens its protection.
    pub(crate) fn confirm_loosening(&mut self, present: Present<'_>) -> Result<(), Rejection> {
        if present.is_protected(self.account) { self.use_check(present) } else { Ok(()) }
    }

    /// Uses up a password check, if the account has a password. A protected wallet must have one.
    pub(super) fn use_check(&mut self, present: Present<'_>) -> Result<(), Rejection> {
        if self.use_password(present.now)? || !present.is_protected(self.account) {
            Ok(())
        } else {
            Err(Rejection::PasswordNotSet)
        }
    }

    /// Ends everything that the password has authorized. A password change does this because the
    /// old one may have been stolen.
    pub(in crate::customer) fn revoke_all(&mut self) {
        self.wallet.authorized.clear();
        self.consents.clear();
        self.drop_standing(|_| true);
    }

    /// Ends every authorization but the standing ones that name their payee.
    pub(in crate::customer) fn end_open_authorizations(&mut self) {
        self.wallet.authorized.clear();
        self.consents.clear();
        self.drop_standing(|one| {
            matches!(one.terms.scope, Scope::PaymentCode | Scope::CreditCode(_))
        });
    }

    /// A standing authorization pays while nobody looks, so its end is reported.
    pub(in crate::customer) fn revoke_all_and_report(
        &mut self,
        present: Present<'_>,
    ) -> Vec<Effect> {
        let ended = self.standing(present.now).filter(|_| present.has(Feature::EndedMandates));
        let mut effects = Vec::new();
        for Standing { id, terms, .. } in ended.copied().collect::<Vec<_>>() {
            let report = match terms.scope {
                Scope::Bills(link) => self.end_mandate(link),
                Scope::PaymentCode | Scope::CreditCode(_) | Scope::Account(_) => {
                    WalletEvent::Revoked(id).to(self.account)
                }
            };
            effects.extend(report.map(Effect::Report));
        }
        self.revoke_all();
        self.end_methods(present);
        effects.extend(self.end_device_keys());
        effects
    }

    pub(super) fn drop_expired(&mut self, now: Time) {
        let wallet = &mut self.wallet;
        wallet.authorized.retain(|one| now < one.expires);
        wallet.revocable.retain(|one| now < one.until);
        self.drop_standing(|one| one.expires <= now);
        self.access.drop_expired(now);
        self.drop_stops(now);
    }

    /// Removes standing authorizations with their counters.
    pub(in crate::customer) fn drop_standing(&mut self, is_dropped: impl Fn(&Standing) -> bool) {
        let dropped = self.wallet.standing.extract_if(.., |one| is_dropped(one));
        dropped.for_each(|one| self.counters.remove(Count::Standing(one.id)));
    }
}
