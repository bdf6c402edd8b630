//! Revokes an API key of the directory or of the key file.

use std::time::Duration;

use access::keyring::{KeyEntry, Scope};
use ledger::directory::{ApiKeyRecord, CUT_OFF_DELAY_MS, Name, Record};
use ledger::{Command, Feature, Key, Rejection};
use runtime::Instant;
use tonic::{Code, Request, Status};
use wire::convert::{Intent, Refusal, scope, untimed_key};
use wire::limits::CREDENTIAL_LEASE_MS;
use wire::proto::v1;

use super::api::{DirectoryApi, caller};
use crate::api::refused;
use crate::auth::Grant;
use crate::deadline;
use crate::write::{Caller, WriteResult};

impl DirectoryApi {
    pub(super) async fn revoke_key(
        &self,
        grant: &Grant,
        call: &Request<v1::RevokeApiKeyRequest>,
    ) -> Result<v1::Posted, Status> {
        let (api, asked, deadline) =
            (&self.api, call.get_ref(), deadline::of_call(call.metadata()));
        let intent = grant.read(asked).map_err(refused)?;
        let mut in_file = api.access.keys.as_ref().and_then(|keys| keys.in_file(&asked.name));
        if in_file.is_some() && !api.reads.has(Feature::LeakedKeys, &[], deadline).await? {
            in_file = None;
        }
        self.check_choice(grant, asked, in_file.as_ref(), deadline).await?;
        let is_leaked = asked.credentials() == v1::CredentialAction::End;
        let posted = if let Some(key) = &in_file {
            self.revoke_in_file(&intent, key, is_leaked, caller(grant, call)).await?
        } else {
            let revoked = api.change_directory(Ok(intent), caller(grant, call)).await;
            if !revoked.as_ref().is_err_and(|why| why.code() != Code::NotFound) {
                let remedy = "below level 6, it stays valid until `paycore keys revoke --credentials keep --file` has removed it there, on every gateway";
                self.check_key_name("name", &asked.name, remedy)?;
            }
            revoked?
        };
        if is_leaked {
            self.await_cut_off(posted.replayed, deadline).await?;
        }
        api.follower.check_reach(api.router.shards().meta()).await?;
        Ok(posted)
    }

    /// Neither default is safe for what a key has created: a rotation must keep it, and a leak must end it.
    async fn check_choice(
        &self,
        grant: &Grant,
        asked: &v1::RevokeApiKeyRequest,
        in_file: Option<&KeyEntry>,
        deadline: Instant,
    ) -> Result<(), Status> {
        let api = &self.api;
        match asked.credentials() {
            v1::CredentialAction::Keep => return Ok(()),
            v1::CredentialAction::End => {
                return api.reads.require(Feature::LeakedKeys, deadline).await;
            }
            v1::CredentialAction::Unspecified => api.follower.look(deadline).await?,
        }
        let (directory, name) = (api.follower.known(), &asked.name);
        let (is_admin, moves) = match (in_file, directory.get(&Name::ApiKey(name.clone()))) {
            (Some(key), _) => (key.scopes.allow(Scope::Admin), key.scopes.allow(Scope::Tenant)),
            (None, Some(Record::ApiKey(key))) => {
                let scope = scope(key.scopes);
                (scope == v1::ApiKeyScope::Admin, scope == v1::ApiKeyScope::Tenant)
            }
            (None, _) => return Ok(()),
        };
        let can_issue = is_admin || (moves && (api.passwords.is_some() || api.callbacks.is_some()));
        if !(can_issue && directory.has(Feature::LeakedKeys)) {
            return Ok(());
        }
        let why = format!(
            "is missing, so {name:?} is still valid. It may have created credentials and webhooks: choose `keep` for a rotation, or `end` if it has leaked"
        );
        self.refuse_unless_answered(grant, asked, Refusal::field("credentials", why), deadline)
            .await
    }

    /// Has the directory name the key, so that every gateway refuses it, whatever its own file says. `stored` would revoke a
    /// stored key of that name.
    async fn revoke_in_file(
        &self,
        stored: &Intent,
        key: &KeyEntry,
        is_leaked: bool,
        caller: Caller,
    ) -> Result<v1::Posted, Status> {
        let change = |key: Key, name: Name, record: Record| {
            let mut intent = stored.clone();
            intent.request.key = key;
            if let Command::Direct { name: to, record: with, .. } =
                intent.request.command.bare_mut()
            {
                (*to, *with) = (name, record);
            }
            intent
        };
        // A stored key of that name would become valid when the file's entry is deleted.
        let hidden = change(untimed_key(), Name::ApiKey(key.name.clone()), Record::Gone);
        self.api.writer.send(hidden, caller.deadline).await.or_ignore(Rejection::RecordNotFound)?;

        let (tenant, mac) = (key.tenant, *key.mac.bytes());
        let scopes = if key.scopes.allow(Scope::Admin) { ApiKeyRecord::ADMIN } else { 0 };
        let start = mac.first_chunk().map_or(0, |start| u64::from_be_bytes(*start));
        let name = Name::RevokedKey(key.name.clone(), start);
        let mut record = Record::ApiKey(ApiKeyRecord { tenant, scopes, mac, expires: None });
        if is_leaked {
            self.api
                .writer
                .send(change(untimed_key(), name.clone(), record), caller.deadline)
                .await?;
            record = Record::Leaked;
        }
        self.api.change_directory(Ok(change(stored.request.key, name, record)), caller).await
    }

    /// Waits until no gateway admits a credential that a leaked key has ended, and new ones are valid.
    async fn await_cut_off(&self, is_replayed: bool, deadline: Instant) -> Result<(), Status> {
        self.api.follower.look(deadline).await?;
        let newest = self.api.follower.known().newest_cut_off().cloned();
        if let Some(name) = newest {
            self.api.await_shards(&name, deadline).await?;
        }
        // A caller with a short deadline gets its answer by a retry.
        let wait_ms = if is_replayed { CREDENTIAL_LEASE_MS } else { CUT_OFF_DELAY_MS };
        runtime::sleep(Duration::from_millis(wait_ms)).await;
        Ok(())
    }
}
