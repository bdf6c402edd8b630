//! Stores the outcome of each idempotency key, and finds it again (A4).

use crate::feature::Feature;
use crate::history::cold::KeptOutcome;
use crate::history::fetched::Fetched;
use crate::ledger::Ledger;
use crate::model::credential::CredentialKind;
use crate::model::key::{KEY_SKEW_MS, ScopedKey};
use crate::plant::Plant;
use crate::protocol::batch::{Command, Request};
use crate::protocol::outcome::Outcome;
use crate::protocol::rejection::Rejection;

impl Ledger {
    #[inline]
    pub(crate) fn keep_outcome(
        &mut self,
        mut scoped: ScopedKey,
        fingerprint: u128,
        outcome: Outcome,
    ) {
        if let Some(time) = scoped.key.time()
            && time > self.now.plus_ms(KEY_SKEW_MS)
            && self.has(Feature::EarlyKeys)
        {
            self.early_keys.add(time);
            scoped = scoped.untimed();
        }
        self.recent.keep_outcome(scoped, KeptOutcome { fingerprint, outcome, at: self.now });
    }

    /// The other key under which a key's outcome may be stored, because its time was in the future. Whatever looks for an outcome
    /// in the volumes must look for both.
    #[inline]
    #[must_use]
    pub fn key_alias(&self, scoped: &ScopedKey) -> Option<ScopedKey> {
        self.early_keys.alias(scoped)
    }

    /// A key's outcome, from memory or a volume.
    #[inline]
    pub(crate) fn kept(&self, scoped: &ScopedKey, fetched: &Fetched) -> Option<KeptOutcome> {
        self.kept_under(scoped, fetched)
            .or_else(|| self.kept_under(&self.key_alias(scoped)?, fetched))
    }

    #[inline(always)]
    fn kept_under(&self, scoped: &ScopedKey, fetched: &Fetched) -> Option<KeptOutcome> {
        let cold = || {
            let kept = fetched.outcome(scoped).filter(|kept| !self.retention.forgets(kept.at));
            kept.filter(|_| !Plant::DropOutcomes.is_on()).copied()
        };
        self.recent.outcome(scoped).or_else(cold)
    }

    /// The restricted credential that sent a command, if one did.
    #[inline]
    pub(crate) fn credential_of(&self, command: &Command) -> Option<CredentialKind> {
        command.attachments()?.credential.filter(|_| self.has(Feature::RestrictedCredentials))
    }

    /// Leaves a [mark](ScopedKey::mark) if a restricted credential sent the request.
    #[inline]
    pub(crate) fn mark_key(&mut self, request: &Request) {
        if let Some(kind) = self.credential_of(&request.command) {
            self.keep_outcome(request.scoped_key().mark(kind), 0, Err(Rejection::KeyReused));
        }
    }
}
