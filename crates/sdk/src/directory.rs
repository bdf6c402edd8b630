//! The cluster's directory: tenants, API keys, aliases, tables and the feature level.
//!
//! The caller supplies each change's idempotency key, and retryable failures are retried. These
//! administrative calls use the protobuf messages directly.

use ledger::AccountId;
use tonic::Response;
use wire::proto::v1;
use wire::status::ALIAS_DELETED;

use crate::client::{Client, timed};
use crate::error::Error;
use crate::posted::Posted;

/// The state of one of the tenant's aliases.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AliasState {
    /// It names this account.
    Account(AccountId),
    /// It has been deleted. Gateways before 0.3.0 report this as [`Self::Unknown`].
    Deleted,
    /// It has never existed.
    Unknown,
}

/// Defines a method that changes the directory, with retries.
macro_rules! change {
    ($(#[$doc:meta])* $name:ident($request:ty)) => {
        $(#[$doc])*
        ///
        /// # Errors
        /// A rejection, refusal or failure. After [`Error::Unknown`], send the same request again.
        pub async fn $name(&self, request: $request) -> Result<Posted, Error> {
            let ask = |client: Self, request| async move {
                client.directory_api().$name(request).await
            };
            Posted::read(&self.read(request, ask).await?)
        }
    };
}

impl Client {
    change! {
        /// Creates or updates a tenant's label and rate limit. Operators only.
        put_tenant(v1::PutTenantRequest)
    }
    change! {
        /// Isolates tenants from each other, or lets them all pay each other. Needs an admin key.
        set_tenant_isolation(v1::SetTenantIsolationRequest)
    }
    change! {
        /// Allows or disallows payments between two tenants. Needs an admin key.
        set_tenant_pair(v1::SetTenantPairRequest)
    }
    change! {
        /// Revokes an API key. Operators only.
        revoke_api_key(v1::RevokeApiKeyRequest)
    }
    change! {
        /// Creates an alias that the tenant can use in place of an account id.
        put_alias(v1::PutAliasRequest)
    }
    change! {
        /// Deletes an alias.
        delete_alias(v1::DeleteAliasRequest)
    }
    change! {
        /// Publishes a table. Operators only.
        publish_table(v1::PublishTableRequest)
    }
    change! {
        /// Withdraws a table. Operators only.
        withdraw_table(v1::WithdrawTableRequest)
    }
    change! {
        /// Raises the feature level. Operators only.
        raise_level(v1::RaiseLevelRequest)
    }

    /// Creates an API key and returns its secret. Operators only.
    ///
    /// # Errors
    /// A rejection, refusal or failure. The call is not retried. After [`Error::Unknown`], revoke the key by name and
    /// create another.
    pub async fn create_api_key(&self, wanted: v1::ApiKey) -> Result<String, Error> {
        let request = v1::CreateApiKeyRequest { api_key: Some(wanted) };
        let answer = self.directory_api().create_api_key(timed(request, self.timeout())).await;
        let answer = answer.map_err(|status| Error::of_status(&status))?;
        Ok(answer.into_inner().secret)
    }

    /// Resolves one of the tenant's aliases to its account.
    ///
    /// # Errors
    /// [`Error::Refused`] with `ALIAS_NOT_FOUND`, or another [`Error`] if the call fails.
    pub async fn alias(&self, alias: &str) -> Result<AccountId, Error> {
        let request = v1::GetAliasRequest { alias: alias.to_owned() };
        let ask =
            |client: Self, request| async move { client.directory_api().get_alias(request).await };
        let answer = self.read(request, ask).await?;
        let account = wire::convert::account_id("account", &answer.account);
        account.map_err(|_| Error::Unreadable("alias"))
    }

    /// Like [`Self::alias`], but tells a deleted alias from one that never existed.
    ///
    /// # Errors
    /// An [`Error`] if the call is refused or fails.
    pub async fn alias_state(&self, alias: &str) -> Result<AliasState, Error> {
        let request = v1::GetAliasRequest { alias: alias.to_owned() };
        let ask = |client: Self, request: tonic::Request<v1::GetAliasRequest>| async move {
            match client.directory_api().get_alias(request).await {
                Ok(found) => Ok(Response::new(Some(found.into_inner().account))),
                Err(status) if status.metadata().contains_key(ALIAS_DELETED) => {
                    Ok(Response::new(None))
                }
                Err(status) => Err(status),
            }
        };
        let answer: Result<Option<String>, Error> = self.read(request, ask).await;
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
        let ask =
            |client: Self, request| async move { client.directory_api().get_table(request).await };
        self.read(request, ask).await
    }

    /// Reads the cluster directory, excluding aliases. Operators only.
    ///
    /// # Errors
    /// An [`Error`] if the call is refused or fails.
    pub async fn directory(&self) -> Result<v1::GetDirectoryResponse, Error> {
        let ask = |client: Self, request| async move {
            client.directory_api().get_directory(request).await
        };
        self.read(v1::GetDirectoryRequest {}, ask).await
    }
}
