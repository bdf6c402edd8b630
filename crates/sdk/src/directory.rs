//! The cluster's directory: tenants, API keys, aliases, tables and the feature level.
//!
//! The caller supplies each change's idempotency key, and retryable failures are retried. These
//! administrative calls use the protobuf messages directly.

use ledger::AccountId;
use tonic::Response;
use wire::proto::v1;
use wire::status::ALIAS_DELETED;

use crate::call::{Call, timed};
use crate::client::Client;
use crate::error::Error;
use crate::posted::Posted;

/// The state of one of the tenant's aliases.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AliasState {
    /// It names this account.
    Account(AccountId),
    /// It has been deleted.
    Deleted,
    /// It has never existed.
    Unknown,
}

impl Client {
    /// Creates or updates a tenant's label and rate limit. Operators only.
    ///
    /// # Errors
    /// A rejection, refusal or failure. After [`Error::Unknown`], send the same request again.
    pub async fn put_tenant(&self, request: v1::PutTenantRequest) -> Result<Posted, Error> {
        Posted::read(&self.read(request).await?)
    }

    /// Isolates tenants from each other, or lets them all pay each other. Needs an admin key.
    ///
    /// # Errors
    /// A rejection, refusal or failure. After [`Error::Unknown`], send the same request again.
    pub async fn set_tenant_isolation(
        &self,
        request: v1::SetTenantIsolationRequest,
    ) -> Result<Posted, Error> {
        Posted::read(&self.read(request).await?)
    }

    /// Allows or disallows payments between two tenants. Needs an admin key.
    ///
    /// # Errors
    /// A rejection, refusal or failure. After [`Error::Unknown`], send the same request again.
    pub async fn set_tenant_pair(
        &self,
        request: v1::SetTenantPairRequest,
    ) -> Result<Posted, Error> {
        Posted::read(&self.read(request).await?)
    }

    /// Revokes an API key. Operators only.
    ///
    /// # Errors
    /// A rejection, refusal or failure. After [`Error::Unknown`], send the same request again.
    pub async fn revoke_api_key(&self, request: v1::RevokeApiKeyRequest) -> Result<Posted, Error> {
        Posted::read(&self.read(request).await?)
    }

    /// Creates an alias that the tenant can use in place of an account id.
    ///
    /// # Errors
    /// A rejection, refusal or failure. After [`Error::Unknown`], send the same request again.
    pub async fn put_alias(&self, request: v1::PutAliasRequest) -> Result<Posted, Error> {
        Posted::read(&self.read(request).await?)
    }

    /// Deletes an alias.
    ///
    /// # Errors
    /// A rejection, refusal or failure. After [`Error::Unknown`], send the same request again.
    pub async fn delete_alias(&self, request: v1::DeleteAliasRequest) -> Result<Posted, Error> {
        Posted::read(&self.read(request).await?)
    }

    /// Publishes a table. Operators only.
    ///
    /// # Errors
    /// A rejection, refusal or failure. After [`Error::Unknown`], send the same request again.
    pub async fn publish_table(&self, request: v1::PublishTableRequest) -> Result<Posted, Error> {
        Posted::read(&self.read(request).await?)
    }

    /// Withdraws a table. Operators only.
    ///
    /// # Errors
    /// A rejection, refusal or failure. After [`Error::Unknown`], send the same request again.
    pub async fn withdraw_table(&self, request: v1::WithdrawTableRequest) -> Result<Posted, Error> {
        Posted::read(&self.read(request).await?)
    }

    /// Raises the feature level. Operators only.
    ///
    /// # Errors
    /// A rejection, refusal or failure. After [`Error::Unknown`], send the same request again.
    pub async fn raise_level(&self, request: v1::RaiseLevelRequest) -> Result<Posted, Error> {
        Posted::read(&self.read(request).await?)
    }

    /// Creates an API key and returns its secret. Operators only.
    ///
    /// # Errors
    /// A rejection, refusal or failure. The call is not retried. After [`Error::Unknown`], revoke the key by name and
    /// create another.
    pub async fn create_api_key(&self, wanted: v1::ApiKey) -> Result<String, Error> {
        let request = v1::CreateApiKeyRequest { api_key: Some(wanted) };
        Ok(self.once(|| self.unary(timed(Call::of(&request), self.timeout()))).await?.secret)
    }

    /// Resolves one of the tenant's aliases to its account. This client and its clones remember it, so that a call with that
    /// account pays once under its key even if the alias has moved.
    ///
    /// # Errors
    /// [`Error::Refused`] with `ALIAS_NOT_FOUND`, or another [`Error`] if the call fails.
    pub async fn alias(&self, alias: &str) -> Result<AccountId, Error> {
        let request = v1::GetAliasRequest { alias: alias.to_owned() };
        let answer = self.read(request).await?;
        let account = wire::convert::account_id("account", &answer.account);
        let account = account.map_err(|_| Error::Unreadable("alias"))?;
        self.resolved.remember(alias, account);
        Ok(account)
    }

    /// Like [`Self::alias`], but remembers nothing, and distinguishes a deleted alias from one that never existed.
    ///
    /// # Errors
    /// An [`Error`] if the call is refused or fails.
    pub async fn alias_state(&self, alias: &str) -> Result<AliasState, Error> {
        let request = v1::GetAliasRequest { alias: alias.to_owned() };
        let attempt = |request| async move {
            match self.unary::<v1::Alias>(request).await {
                Ok(found) => Ok(Response::new(Some(found.into_inner().account))),
                Err(status) if status.metadata().contains_key(ALIAS_DELETED) => {
                    Ok(Response::new(None))
                }
                Err(status) => Err(status),
            }
        };
        let answer: Result<Option<String>, Error> =
            self.read_with(Call::of(&request), attempt).await;
        match answer {
            Ok(Some(account)) => wire::convert::account_id("account", &account)
                .map(AliasState::Account)
                .map_err(|_| Error::Unreadable("alias")),
            Ok(None) => Ok(AliasState::Deleted),
            Err(error) if error.code() == Some("ALIAS_NOT_FOUND") => Ok(AliasState::Unknown),
            Err(error) => Err(error),
        }
    }

    /// Returns the published table in effect at a given time, or else the built-in one. Custom tables are for
    /// operators only.
    ///
    /// # Errors
    /// [`Error::Refused`] with `TABLE_NOT_FOUND`, or another [`Error`] if the call fails.
    pub async fn table(&self, request: v1::GetTableRequest) -> Result<v1::Table, Error> {
        self.read(request).await
    }

    /// Reads the cluster directory, excluding aliases. Operators only.
    ///
    /// # Errors
    /// An [`Error`] if the call is refused or fails.
    pub async fn directory(&self) -> Result<v1::GetDirectoryResponse, Error> {
        self.read(v1::GetDirectoryRequest {}).await
    }
}
