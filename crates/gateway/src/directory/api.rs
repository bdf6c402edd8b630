//! The directory services: the operator's, and a tenant's for its own aliases.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use access::ApiKey;
use access::keyring::{Rate, Scope};
use ledger::directory::{Name, Record};
use ledger::{Command, Feature, Sequence, TenantId, Time};
use tonic::metadata::MetadataValue;
use tonic::{Request, Response, Status};
use wire::convert::{
    Intent, Refusal, TenantContext, ToIntent, account_name, invalid, named_account, read_alias,
};
use wire::proto::v1;
use wire::proto::v1::directory_server::Directory;
use wire::status;

use super::tables::Versions;
use crate::api::Api;
use crate::auth::Grant;
use crate::deadline;
use crate::write::{Caller, WriteError};

/// The polling interval while a call waits for the shards to apply a change: about one round trip
/// to them.
const SHARDS_POLL: Duration = Duration::from_millis(20);

#[derive(Clone, Debug)]
pub struct DirectoryApi {
    pub api: Arc<Api>,
    pub is_demo: bool,
}

impl Api {
    /// The table that is in force at a time.
    pub(crate) async fn table(
        &self,
        asked: &v1::GetTableRequest,
        deadline: runtime::Instant,
    ) -> Result<v1::Table, Status> {
        self.follower.look(deadline).await?;
        let now = self.now(deadline).await?;
        let (directory, initial) =
            (self.follower.known(), Name::Table(asked.name.clone(), Time(0)));
        let mut since = None;
        if asked.at_time.is_some() && directory.get(&initial).is_some() {
            let published = self.reads.changes(&initial, Sequence::MAX, deadline).await?;
            since = published.first().map(|it| it.sequence.at);
        }
        wire::convert::table(&directory, asked, now, since, self.tariff).map_err(refused)
    }

    /// Changes the directory, and refreshes this gateway's copy before it returns.
    pub(crate) async fn change_directory(
        &self,
        intent: Result<Intent, Refusal>,
        caller: impl Into<Caller>,
    ) -> Result<v1::Posted, Status> {
        let caller: Caller = caller.into();
        let deadline = caller.deadline;
        let posted = self.writer.write(intent, caller).await?;
        self.see(deadline).await;
        Ok(posted)
    }

    /// Waits until every shard has applied the last change of a record.
    pub(crate) async fn await_shards(
        &self,
        name: &Name,
        deadline: runtime::Instant,
    ) -> Result<(), Status> {
        self.await_shards_at(|known| known.version_of(name), deadline).await
    }

    /// Waits until every shard has applied the changes up to a version, which must be that of a record that shards get.
    pub(crate) async fn await_shards_at(
        &self,
        version: impl Fn(&ledger::Directory) -> u64,
        deadline: runtime::Instant,
    ) -> Result<(), Status> {
        let mut wanted = None;
        while runtime::Instant::now() < deadline && self.follower.look(deadline).await.is_ok() {
            let known = self.follower.known();
            let wanted = *wanted.get_or_insert_with(|| version(&known));
            let heard = |shard| known.heard().get(&shard).map_or(0, |heard| heard.version);
            if (0..self.router.shards().count()).all(|shard| heard(shard) >= wanted) {
                return Ok(());
            }
            tokio::time::sleep(SHARDS_POLL).await;
        }
        Err(status::failure(wire::Failure::OutcomeUnknown, None))
    }

    /// Resolves one of the caller's aliases, which may just have been changed through another
    /// gateway. While the meta group is unavailable, this gateway's copy is used, so that payments
    /// continue.
    async fn alias(
        &self,
        grant: &Grant,
        alias: String,
        deadline: runtime::Instant,
    ) -> Result<v1::Alias, Status> {
        let Some(name) = read_alias(&alias) else {
            return Err(refused(Refusal::field("alias", invalid::alias(&alias))));
        };
        let (name, follower) = (Name::Alias(grant.tenant, name.to_owned()), &self.follower);
        let is_known = follower.known().get(&name).is_some();
        if !(is_known && follower.shared.is_cut_off.load(Ordering::Relaxed)) {
            let now = runtime::Instant::now();
            let half = deadline.saturating_duration_since(now).checked_div(2).unwrap_or_default();
            let soon = now.checked_add(half.min(super::LOOK_MAX)).unwrap_or(now);
            if let Err(why) = follower.look(soon).await {
                tracing::debug!(%why, "an alias is resolved from the last copy of the directory");
            }
        }
        if !*follower.shared.is_read.borrow() {
            return Err(refused(Refusal::DirectoryUnread));
        }
        let directory = follower.known();
        let account = named_account("alias", &alias, TenantContext::new(grant.tenant, &directory));
        let account = account.map_err(|unknown| {
            let mut error = refused(unknown);
            if directory.version_of(&name) > 0 {
                error
                    .metadata_mut()
                    .insert(status::ALIAS_DELETED, MetadataValue::from_static("true"));
            }
            error
        })?;
        Ok(v1::Alias { alias, account: account_name(account) })
    }

    /// Refreshes this gateway's copy. A failure is only logged, because it undoes no change.
    async fn see(&self, deadline: runtime::Instant) {
        if let Err(why) = self.follower.look(deadline).await {
            tracing::warn!(%why, "a change was made, but could not be read yet");
        }
    }
}

impl DirectoryApi {
    fn grant<T>(&self, call: &Request<T>) -> Result<Grant, Status> {
        let grant = self.api.authenticate(call)?;
        grant.charge_one().map_err(status::rate_limited)?;
        Ok(grant)
    }

    fn operator<T>(&self, call: &Request<T>) -> Result<Grant, Status> {
        let grant = self.grant(call)?;
        grant.check_operates().map_err(refused)?;
        Ok(grant)
    }

    /// Refuses the name of a key in this gateway's key file, because directory changes do not
    /// affect such a key.
    pub(super) fn check_key_name(
        &self,
        field: &'static str,
        name: &str,
        remedy: &str,
    ) -> Result<(), Status> {
        if self.api.access.keys.as_ref().is_some_and(|keys| keys.is_in_file(name)) {
            let cause = format!("{name:?} is a key in the gateway's key file; {remedy}");
            return Err(refused(Refusal::field(field, cause)));
        }
        Ok(())
    }

    /// The refusal of a rate limit that this gateway's key file would override.
    fn overridden_rate(&self, wanted: &v1::Tenant) -> Option<Refusal> {
        let (tenant, rate) = (TenantId(wanted.tenant), wanted.rate?);
        let Rate { per_second, burst } = self.api.access.keys.as_ref()?.rate_in_file(tenant)?;
        let is_same = (rate.requests_per_second, rate.burst) == (per_second.get(), burst.get());
        let why = format!(
            "the gateway's key file limits tenant {} to {per_second} requests a second, in bursts of {burst}; change or delete that limit there",
            tenant.0
        );
        (!is_same).then(|| Refusal::field("tenant.rate", why))
    }

    /// A key keeps the outcome that it has (A4).
    pub(super) async fn refuse_unless_answered(
        &self,
        grant: &Grant,
        asked: &(impl ToIntent + Sync),
        refusal: Refusal,
        deadline: runtime::Instant,
    ) -> Result<(), Status> {
        let key = grant.read(asked).map_err(refused)?.request.scoped_key();
        if self.api.reads.is_known(&key, deadline).await? { Ok(()) } else { Err(refused(refusal)) }
    }

    /// Publishes or withdraws a version of a table, after a check against its other versions.
    async fn change_table<T: ToIntent + Sync>(
        &self,
        grant: &Grant,
        call: &Request<T>,
        check: impl Fn(&Versions<'_>) -> Result<(), WriteError> + Send,
    ) -> Result<Response<v1::Posted>, Status> {
        let (api, deadline) = (&self.api, deadline::of_call(call.metadata()));
        let mut intent = grant.read(call.get_ref()).map_err(refused)?;
        api.follower.look(deadline).await?;
        let (now, directory) = (api.now(deadline).await?, api.follower.known());
        let mut initial = None;
        if let Command::Direct { name: record @ Name::Table(name, effective), .. } =
            intent.request.command.bare()
        {
            let (tariff, effective) = (api.tariff, *effective);
            check(&Versions { directory: &directory, tariff, now, name, effective })?;
            initial = (effective == Time(0)).then(|| record.clone());
        }
        if directory.has(Feature::CheckedTables) {
            intent.request.attach(|it| it.checked_version = Some(directory.version()));
        }
        let posted = api.change_directory(Ok(intent), caller(grant, call)).await?;
        // An initial table is in force at once, so every shard must have it before the call returns.
        if let Some(name) = initial {
            api.await_shards(&name, deadline).await?;
        }
        Ok(Response::new(posted))
    }

    /// Submits a change, and refreshes this gateway's copy before it returns.
    async fn change<T: ToIntent>(
        &self,
        grant: &Grant,
        call: &Request<T>,
    ) -> Result<Response<v1::Posted>, Status> {
        let intent = grant.read(call.get_ref());
        self.api.change_directory(intent, caller(grant, call)).await.map(Response::new)
    }

    /// Changes a record, and waits within the call's deadline until every shard has applied it.
    async fn change_on_shards<T: ToIntent>(
        &self,
        call: &Request<T>,
        name: &Name,
    ) -> Result<Response<v1::Posted>, Status> {
        let deadline = deadline::of_call(call.metadata());
        let posted = self.change(&self.operator(call)?, call).await?;
        self.api.await_shards(name, deadline).await.map(|()| posted)
    }
}

/// Completes a request with the tenant's current label and rate.
fn keep_omitted(request: &mut v1::PutTenantRequest, directory: &ledger::Directory) {
    if let Some(sent) = &mut request.tenant
        && let Some(Record::Tenant(known)) = directory.get(&Name::Tenant(TenantId(sent.tenant)))
    {
        if sent.label.is_empty() {
            sent.label.clone_from(&known.label);
        }
        if sent.rate.is_none() && !request.clear_rate {
            sent.rate = known
                .rate
                .map(|(requests_per_second, burst)| v1::RequestRate { requests_per_second, burst });
        }
    }
}

#[tonic::async_trait]
impl Directory for DirectoryApi {
    async fn get_directory(
        &self,
        call: Request<v1::GetDirectoryRequest>,
    ) -> Result<Response<v1::GetDirectoryResponse>, Status> {
        self.operator(&call)?;
        self.api.follower.look(deadline::of_call(call.metadata())).await?;
        Ok(Response::new(wire::convert::directory(&self.api.follower.known())))
    }

    async fn get_caller(
        &self,
        call: Request<v1::GetCallerRequest>,
    ) -> Result<Response<v1::CallerInfo>, Status> {
        let grant = self.grant(&call)?;
        let scope = match grant.scope() {
            Some(Scope::Admin) => v1::ApiKeyScope::Admin,
            Some(Scope::Tenant) => v1::ApiKeyScope::Tenant,
            Some(Scope::Lender) => v1::ApiKeyScope::Lender,
            Some(Scope::Read) | None => v1::ApiKeyScope::Read,
        };
        Ok(Response::new(v1::CallerInfo {
            tenant: grant.tenant.0,
            scope: scope.into(),
            key_name: grant.key_name().unwrap_or_default().to_owned(),
            is_demo: self.is_demo,
            day_offset: ledger::DayOffset::current().to_string(),
            credential: self
                .api
                .own_credential(&grant, crate::deadline::of_call(call.metadata()))
                .await?,
            support_url: self.api.follower.known().support_url(grant.tenant).to_owned(),
        }))
    }

    async fn put_tenant(
        &self,
        call: Request<v1::PutTenantRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, mut call) = (self.operator(&call)?, call);
        let deadline = deadline::of_call(call.metadata());
        let overridden = call.get_ref().tenant.as_ref().and_then(|it| self.overridden_rate(it));
        if let Some(refusal) = overridden {
            self.refuse_unless_answered(&grant, call.get_ref(), refusal, deadline).await?;
        }
        self.api.follower.look(deadline).await?;
        keep_omitted(call.get_mut(), &self.api.follower.known());
        self.change(&grant, &call).await
    }

    async fn set_tenant_isolation(
        &self,
        call: Request<v1::SetTenantIsolationRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.change_on_shards(&call, &Name::AllTenants).await
    }

    async fn set_tenant_pair(
        &self,
        call: Request<v1::SetTenantPairRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let pair = call.get_ref().pair.unwrap_or_default();
        let name = Name::tenant_pair(TenantId(pair.tenant), TenantId(pair.other_tenant));
        self.change_on_shards(&call, &name).await
    }

    async fn create_api_key(
        &self,
        call: Request<v1::CreateApiKeyRequest>,
    ) -> Result<Response<v1::CreateApiKeyResponse>, Status> {
        let grant = self.operator(&call)?;
        let deadline = deadline::of_call(call.metadata());
        let keyring = self.api.access.keys.as_ref();
        // Without the shared secret, other gateways could not verify the new key.
        let keyring = keyring.ok_or_else(|| refused(Refusal::KeysAbsent))?.now();
        let secret = ApiKey::random();
        let secret = secret.map_err(|_| status::failure(wire::Failure::Overloaded, None))?;
        let mac = keyring.mac(&secret);
        let key = wire::convert::untimed_key();
        let wanted = call.into_inner().api_key.unwrap_or_default();
        self.check_key_name("api_key.name", &wanted.name, "choose another name")?;
        let intent = wire::convert::api_key_intent(&wanted, *mac.bytes(), key);
        self.api.writer.write(intent.map(|it| grant.attribute(it)), deadline).await?;
        self.api.see(deadline).await;
        Ok(Response::new(v1::CreateApiKeyResponse { secret: secret.reveal() }))
    }

    async fn revoke_api_key(
        &self,
        call: Request<v1::RevokeApiKeyRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.revoke_key(&self.operator(&call)?, &call).await.map(Response::new)
    }

    async fn put_alias(
        &self,
        call: Request<v1::PutAliasRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let grant = self.grant(&call)?;
        grant.check_moves().map_err(refused)?;
        let put = grant.read(call.get_ref()).map_err(refused)?;
        let deadline = deadline::of_call(call.metadata());
        self.api.record_former_account(&put, deadline).await?;
        let posted = self.change(&grant, &call).await?;
        self.api.await_move(&put, deadline).await.map(|()| posted)
    }

    async fn delete_alias(
        &self,
        call: Request<v1::DeleteAliasRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let grant = self.grant(&call)?;
        grant.check_moves().map_err(refused)?;
        self.change(&grant, &call).await
    }

    async fn get_alias(
        &self,
        call: Request<v1::GetAliasRequest>,
    ) -> Result<Response<v1::Alias>, Status> {
        let grant = self.grant(&call)?;
        let deadline = deadline::of_call(call.metadata());
        self.api.alias(&grant, call.into_inner().alias, deadline).await.map(Response::new)
    }

    async fn list_aliases(
        &self,
        call: Request<v1::ListAliasesRequest>,
    ) -> Result<Response<v1::ListAliasesResponse>, Status> {
        let grant = self.grant(&call)?;
        if !*self.api.follower.shared.is_read.borrow() {
            return Err(refused(Refusal::DirectoryUnread));
        }
        let page = super::aliases::page(&self.api.follower.known(), grant.tenant, call.get_ref());
        page.map(Response::new).map_err(refused)
    }

    async fn publish_table(
        &self,
        call: Request<v1::PublishTableRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let grant = self.operator(&call)?;
        let v1::PublishTableRequest { table, previous_version, .. } = call.get_ref();
        let content = table.as_ref().map_or("", |table| &table.content);
        if let Err(why) = serde_json::from_str::<serde::de::IgnoredAny>(content) {
            return Err(refused(Refusal::field(
                "table.content",
                format!("is not a JSON document: {why}"),
            )));
        }
        self.change_table(&grant, &call, |it| it.check_publication(content, *previous_version))
            .await
    }

    async fn withdraw_table(
        &self,
        call: Request<v1::WithdrawTableRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.change_table(&self.operator(&call)?, &call, |it| Ok(it.check_withdrawal()?)).await
    }

    async fn get_table(
        &self,
        call: Request<v1::GetTableRequest>,
    ) -> Result<Response<v1::Table>, Status> {
        let grant = self.grant(&call)?;
        if !products::tables::is_built_in(&call.get_ref().name) {
            grant.check_operates().map_err(refused)?;
        }
        let deadline = deadline::of_call(call.metadata());
        self.api.table(call.get_ref(), deadline).await.map(Response::new)
    }

    async fn raise_level(
        &self,
        call: Request<v1::RaiseLevelRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, deadline) = (self.operator(&call)?, deadline::of_call(call.metadata()));
        let v1::RaiseLevelRequest { level, accept, .. } = call.get_ref();
        self.api.follower.look(deadline).await?;
        let checked = wire::raise::check(
            &self.api.follower.known(),
            *level,
            accept,
            self.api.passwords.is_some(),
        );
        let unlisted = || status::failure(wire::Failure::PeerBehind, None);
        checked.ok_or_else(unlisted)?.map_err(refused)?;
        let posted = self.change(&grant, &call).await?;
        for decision in wire::raise::decisions(*level, accept) {
            self.api.change_directory(grant.allow(decision), deadline).await?;
        }
        Ok(posted)
    }
}

pub(super) fn caller<T>(grant: &Grant, call: &Request<T>) -> Caller {
    let operator = grant.operator_write(std::any::type_name::<T>());
    Caller { operator, ..Caller::from(deadline::of_call(call.metadata())) }
}

#[expect(clippy::needless_pass_by_value, reason = "`map_err` passes the error by value")]
fn refused(refusal: Refusal) -> Status {
    status::refusal(&refusal)
}
