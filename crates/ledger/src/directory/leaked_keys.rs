//! Ends the sessions and merchant keys that a leaked API key may have created.
//!
//! A credential does not record its issuer, and the thief can also fetch an older one's secret by repeating its request. So all that
//! the key could act for end, by a cut-off time that the shards compare with each credential's creation.

use crate::directory::{ApiKeyRecord, Directory};
use crate::feature::Feature;
use crate::ledger::Ledger;
use crate::model::id::{TenantId, Time};
use crate::protocol::directory::{Name, Record};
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
}

impl Ledger {
    pub(super) fn revoke_leaked(&mut self, name: &Name) -> Result<(), Rejection> {
        if !self.has(Feature::LeakedKeys) {
            return Err(Rejection::InvalidCommand);
        }
        let Some(Record::ApiKey(key)) = self.directory.get(name) else {
            return Err(Rejection::RecordNotFound);
        };
        let whose = (key.scopes & ApiKeyRecord::ADMIN == 0).then_some(key.tenant);
        let cut_off = Name::CredentialCutOff(whose);
        if !self.directory.has_room(&cut_off) {
            return Err(Rejection::DirectoryFull);
        }
        self.write_record(name, &Record::Gone);
        self.write_record(&cut_off, &Record::Number(self.now.plus_ms(CUT_OFF_DELAY_MS).0));
        Ok(())
    }
}
