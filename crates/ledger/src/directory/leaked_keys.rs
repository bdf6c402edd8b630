//! Ends what a leaked API key may have created: sessions, merchant keys, webhook endpoints and other API keys.
//!
//! A credential does not record its issuer, and the thief can also fetch an older one's secret by repeating its request. So all that
//! the key could act for end, by a cut-off time that the shards compare with each credential's creation. Their endpoints stop too.
//!
//! An API key's secret is shown only once, so only the keys that the thief may have created are revoked.

use crate::directory::{ApiKeyRecord, Directory};
use crate::feature::Feature;
use crate::ledger::Ledger;
use crate::model::id::{TenantId, Time};
use crate::protocol::batch::Request;
use crate::protocol::directory::{Name, Record};
use crate::protocol::message::MessageKind;
use crate::protocol::rejection::Rejection;

/// The cut-off is this long after the revocation, because gateways accept the key for two more seconds.
pub const CUT_OFF_DELAY_MS: u64 = 3_000;

impl Directory {
    /// A tenant's sessions and merchant keys from before this time have ended.
    #[must_use]
    pub fn credential_cut_off(&self, tenant: TenantId) -> Time {
        let of = |whose| self.number(&Name::CredentialCutOff(whose));
        Time(of(Some(tenant)).max(of(None)).unwrap_or_default())
    }

    /// The cut-off that was written last.
    #[must_use]
    pub fn newest_cut_off(&self) -> Option<&Name> {
        let names = self.names_from(Name::CredentialCutOff(None));
        let cut_offs = names.take_while(|it| matches!(it, Name::CredentialCutOff(_)));
        cut_offs.max_by_key(|it| self.version_of(it))
    }

    /// The stored keys that an admin key may have created, also through other keys: all that are newer than its first. Creators
    /// are recorded only from this level on, so while an older key is left, any key may be one.
    fn keys_descended_from(&self, issuer: &str) -> Vec<Name> {
        let names = self.names_from(Name::ApiKey(String::new()));
        let names = names.take_while(|it| matches!(it, Name::ApiKey(_)));
        let mut keys: Vec<_> = names.filter(|it| self.get(it).is_some()).cloned().collect();
        let raised = self.version_of(&Name::Level);
        if keys.iter().all(|key| self.version_of(key) > raised) {
            let first = self.version_of(&Name::KeyIssuer(issuer.to_owned()));
            keys.retain(|key| first > 0 && self.version_of(key) > first);
        }
        keys
    }
}

impl Ledger {
    pub(super) fn revoke_leaked(
        &mut self,
        request: &Request,
        name: &Name,
    ) -> Result<(), Rejection> {
        if !self.has(Feature::LeakedKeys) {
            return Err(Rejection::InvalidCommand);
        }
        let (Name::ApiKey(leaked) | Name::RevokedKey(leaked, _)) = name else {
            return Err(Rejection::RecordNotFound);
        };
        let known = self.directory.get(name);
        let is_stored = matches!(name, Name::ApiKey(_)) && known.is_some();
        let Some(Record::ApiKey(key)) = known.or_else(|| self.directory.get(&rotated(leaked)))
        else {
            return Err(Rejection::RecordNotFound);
        };
        let whose = (key.scopes & ApiKeyRecord::ADMIN == 0).then_some(key.tenant);
        let cut_off = Name::CredentialCutOff(whose);
        if !self.directory.has_room(&cut_off) {
            return Err(Rejection::DirectoryFull);
        }
        if is_stored {
            self.write_record(name, &Record::Gone);
        }
        if whose.is_none() {
            let own = calling_key(request).map(Name::ApiKey);
            for key in self.directory.keys_descended_from(leaked) {
                if Some(&key) != own.as_ref() {
                    self.write_record(&key, &Record::Gone);
                }
            }
        }
        self.write_record(&cut_off, &Record::Number(self.now.plus_ms(CUT_OFF_DELAY_MS).0));
        Ok(())
    }

    /// Runs before a change is written, and does nothing unless that creates an API key.
    pub(super) fn note_issuer(
        &mut self,
        request: &Request,
        name: &Name,
        record: &Record,
    ) -> Result<(), Rejection> {
        let is_new_key = matches!((name, record), (Name::ApiKey(_), Record::ApiKey(_)));
        if !(is_new_key && self.has(Feature::LeakedKeys)) {
            return Ok(());
        }
        // Until then, a gateway may still accept a leaked admin key.
        if self.directory.number(&Name::CredentialCutOff(None)) > Some(self.now.0) {
            return Err(Rejection::InvalidCommand);
        }
        if let Some(issuer) = calling_key(request).map(Name::KeyIssuer)
            && self.directory.get(&issuer).is_none()
        {
            self.write_record(&issuer, &Record::Allowed);
        }
        Ok(())
    }

    /// Runs before a change is written. Keeps what a revoked key could act for, until its name is used again, because a leak may
    /// be found after the rotation.
    pub(super) fn note_rotation(&mut self, name: &Name, record: &Record) {
        let Name::ApiKey(key_name) = name else { return };
        let kept = rotated(key_name);
        if !self.has(Feature::LeakedKeys) || !self.directory.has_room(&kept) {
            return;
        }
        if let (Record::Gone, Some(Record::ApiKey(key))) = (record, self.directory.get(name)) {
            let (tenant, scopes) = (key.tenant, key.scopes);
            let reach = ApiKeyRecord { tenant, scopes, mac: [0; 32], expires: None };
            self.write_record(&kept, &Record::ApiKey(reach));
        } else if self.directory.get(&kept).is_some() {
            self.write_record(&kept, &Record::Gone);
        }
    }

    /// Sends each of a tenant's endpoints, or of every tenant's, an empty message from itself.
    pub(super) fn cut_off_endpoints(&mut self, whose: Option<TenantId>) {
        let endpoints = self.orders.endpoints(None);
        let reached = endpoints.filter(|it| whose.is_none_or(|tenant| tenant == it.tenant));
        for endpoint in reached.cloned().collect::<Vec<_>>() {
            self.send_message(&endpoint, endpoint.id, MessageKind::Sent, &[]);
        }
    }
}

/// The record of a stored key that was revoked without its credentials.
fn rotated(name: &str) -> Name {
    Name::RevokedKey(name.to_owned(), 0)
}

/// The name of the API key that sent a request.
fn calling_key(request: &Request) -> Option<String> {
    let by = request.command.attachments()?.attribution.as_ref()?;
    by.actor.strip_prefix("key:").map(str::to_owned)
}
