//! Consent to one request that is not a payment, such as confirming a service order.
//!
//! The gateway first sends the password with a digest of the request, and then the request itself.
//! They are two commands because a replayed key would otherwise test guesses without counting them.
//! If the request fails, what is left behind allows only that same request, for five minutes.
//!
//! A device's signature is the consent to its own request. Only a request to another shard's order sends it ahead in the same way.
//!
//! Until rules are uniform, a tenant's stored `unbound-consent` means that an API key may send a password check
//! first instead. A request that brings its own password is still bound, so that password never serves another request.

use bincode::{Decode, Encode};
use ledger::{Feature, Present, Rejection, Time};

use crate::customer::SHOWN_MS;
use crate::customer::body::Body;
use crate::message::consent::RequestDigest;

/// Maximum unused consents per record. Each is normally used at once, so a new one may evict the
/// oldest.
const CONSENTS_MAX: usize = 16;

/// A request for which the password was given.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(in crate::customer) struct Consented {
    request: RequestDigest,
    expires: Time,
}

impl Body {
    pub(super) fn add_consent(&mut self, request: RequestDigest, now: Time) {
        self.take_consent(now, |given| given == request);
        let all = &mut self.consents;
        if all.len() >= CONSENTS_MAX {
            all.remove(0);
        }
        all.push(Consented { request, expires: now.plus_ms(SHOWN_MS) });
    }

    /// Removes the first valid consent that matches, and returns whether there was one.
    fn take_consent(&mut self, now: Time, matches: impl Fn(RequestDigest) -> bool) -> bool {
        let all = &mut self.consents;
        all.retain(|one| now < one.expires);
        all.iter().position(|one| matches(one.request)).map(|place| all.remove(place)).is_some()
    }

    /// Consumes the consent to a request that needs none, and returns whether there was one.
    pub(in crate::customer) fn drop_consent(&mut self, request: RequestDigest, now: Time) -> bool {
        self.take_consent(now, |given| given == request)
    }

    /// Consumes the consent to the caller's request, in a form that this caller may use.
    pub(crate) fn use_consent(
        &mut self,
        request: RequestDigest,
        present: Present<'_>,
    ) -> Result<(), Rejection> {
        let wallet = present.account(self.account);
        if wallet.is_some_and(|wallet| present.allows_unbound_consent(wallet.tenant)) {
            self.use_consent_or_check(|given| given == request, present)
        } else {
            self.use_bound_consent(request, present)
        }
    }

    /// Consumes the consent to a request, which any account with a password needs. Below feature
    /// level 3, an unbound password check is used instead.
    pub(in crate::customer) fn use_bound_consent(
        &mut self,
        request: RequestDigest,
        present: Present<'_>,
    ) -> Result<(), Rejection> {
        if !present.has(Feature::BoundConsent) || self.password.is_none() {
            return self.use_check(present);
        }
        self.check_unlocked(present.now)?;
        let is_given = self.take_consent(present.now, |given| given == request);
        if is_given || self.signer(present)?.is_some() {
            Ok(())
        } else {
            Err(Rejection::PasswordNeeded)
        }
    }

    /// Like [`Self::use_consent`], but an unprotected account may use a password check, as it does to pay.
    pub(in crate::customer) fn confirm_schedule(
        &mut self,
        request: RequestDigest,
        present: Present<'_>,
    ) -> Result<(), Rejection> {
        match self.use_consent(request, present) {
            Err(_) if !present.is_protected(self.account) => self.use_check(present),
            result => result,
        }
    }

    /// Consumes a consent that matches, or else a password check.
    pub(in crate::customer) fn use_consent_or_check(
        &mut self,
        matches: impl Fn(RequestDigest) -> bool,
        present: Present<'_>,
    ) -> Result<(), Rejection> {
        self.check_unlocked(present.now)?;
        let is_given = self.take_consent(present.now, matches);
        if is_given || self.signer(present)?.is_some() { Ok(()) } else { self.use_check(present) }
    }
}
