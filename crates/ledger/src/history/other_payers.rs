//! Makes a request with several payers use up its key for each of them.
//!
//! The outcome is stored with the first payer alone. For every other payer the ledger stores a *fence* under the same key: a rejection
//! whose fingerprint is the first payer. So a request of that payer finds its key taken, at no cost to it. A request with the same first
//! payer passes the fence, because the key in that payer's scope already lets it pay only once.

use strum::IntoEnumIterator as _;

use crate::feature::Feature;
use crate::history::fetched::Fetched;
use crate::ledger::Ledger;
use crate::model::credential::CredentialKind;
use crate::model::id::AccountId;
use crate::model::key::ScopedKey;
use crate::protocol::batch::Request;
use crate::protocol::rejection::Rejection;

impl ScopedKey {
    /// The caller's key in the scope of another payer.
    pub(crate) const fn of_payer(self, payer: AccountId) -> Self {
        Self { subject: payer.to_u128(), ..self.original() }
    }

    /// The keys whose outcomes decide whether this one can be fenced.
    pub(crate) fn read_by_fence(self) -> impl Iterator<Item = Self> {
        CredentialKind::iter().map(move |kind| self.mark(kind)).chain([self, self.spare(None)])
    }
}

impl Ledger {
    /// The keys to [fence](Self::fence) for a request's other payers on this shard.
    pub(crate) fn check_other_payers(
        &self,
        request: &Request,
        fetched: &Fetched,
    ) -> Result<Vec<ScopedKey>, Rejection> {
        let payers = request.other_payers().filter(|_| self.has(Feature::OtherPayers));
        self.keys_to_fence(request.scoped_key(), payers, fetched)
    }

    /// The keys of this shard's `payers` that have no fence of `first` yet. Fails if another request has used one.
    pub(crate) fn keys_to_fence(
        &self,
        first: ScopedKey,
        payers: impl Iterator<Item = AccountId>,
        fetched: &Fetched,
    ) -> Result<Vec<ScopedKey>, Rejection> {
        let mut free = Vec::new();
        for payer in payers.filter(|it| self.is_here(it)) {
            let key = self.payment_key(first.of_payer(payer), fetched);
            let kept = self.kept(&key, fetched);
            if self.pending(&key).is_some()
                || kept.is_some_and(|it| it.fingerprint != first.subject)
            {
                return Err(Rejection::KeyReused);
            }
            if kept.is_none() && !free.contains(&key) {
                free.push(key);
            }
        }
        Ok(free)
    }

    /// Gateways know a fence by the outcome of a payment to oneself.
    pub(crate) fn fence(&mut self, first: ScopedKey, keys: Vec<ScopedKey>) {
        for key in keys {
            self.keep_outcome(key, first.subject, Err(Rejection::SameAccount));
        }
    }

    /// A credential's rejection leaves the spare key to the tenant's payment.
    fn payment_key(&self, key: ScopedKey, fetched: &Fetched) -> ScopedKey {
        let is_left = self.kept(&key, fetched).is_some_and(|it| it.outcome.is_err())
            && CredentialKind::iter().any(|kind| self.kept(&key.mark(kind), fetched).is_some());
        if is_left { key.spare(None) } else { key }
    }
}
