//! Stores the outcome of each idempotency key, and finds it again (A4).

use crate::feature::Feature;
use crate::history::cold::KeptOutcome;
use crate::history::fetched::Fetched;
use crate::ledger::Ledger;
use crate::model::credential::CredentialKind;
use crate::model::key::ScopedKey;
use crate::plant::Plant;
use crate::protocol::batch::{Command, Request};
use crate::protocol::outcome::Outcome;
use crate::protocol::rejection::Rejection;

impl Ledger {
    #[inline]
    pub(crate) fn keep_outcome(&mut self, scoped: ScopedKey, fingerprint: u128, outcome: Outcome) {
        self.recent.keep_outcome(scoped, KeptOutcome { fingerprint, outcome, at: self.now });
    }

    /// A key's outcome, from memory or a volume.
    pub(crate) fn kept(&self, scoped: &ScopedKey, fetched: &Fetched) -> Option<KeptOutcome> {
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
