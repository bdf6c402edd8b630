//! Customer sessions and merchant keys: credentials that are bound to one account. They need feature level 3.
//!
//! A tenant creates one with its API key. The holder passes the secret to [`Client::with_api_key`].

use ledger::AccountId;
use wire::convert::account_name;
use wire::proto::v1::ListCredentialsRequest;
use wire::proto::v1::credentials_client::CredentialsClient;
pub use wire::proto::v1::{
    CreateCustomerSessionRequest, CreateMerchantKeyRequest, Credential, CredentialKind,
    IssuedCredential, RevokeCredentialRequest,
};

use crate::client::{Client, timed};
use crate::error::Error;
use crate::posted::Posted;

impl Client {
    /// Creates a session for a protected wallet. A retry with the same key gets the same secret. Do not log the result.
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn create_customer_session(
        &self,
        request: &CreateCustomerSessionRequest,
    ) -> Result<IssuedCredential, Error> {
        let send = |left| async move {
            let mut api = CredentialsClient::new(self.transport());
            api.create_customer_session(timed(request.clone(), left)).await
        };
        self.insist_and_read(send, Ok).await
    }

    /// Creates a key for one merchant. A retry with the same key gets the same secret. Do not log the result.
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn create_merchant_key(
        &self,
        request: &CreateMerchantKeyRequest,
    ) -> Result<IssuedCredential, Error> {
        let send = |left| async move {
            let mut api = CredentialsClient::new(self.transport());
            api.create_merchant_key(timed(request.clone(), left)).await
        };
        self.insist_and_read(send, Ok).await
    }

    /// Ends a session or a merchant key, on every gateway at once.
    ///
    /// # Errors
    /// `CREDENTIAL_NOT_FOUND`, or as [`Client::send`].
    pub async fn revoke_credential(
        &self,
        request: &RevokeCredentialRequest,
    ) -> Result<Posted, Error> {
        self.insist(|left| async move {
            let mut api = CredentialsClient::new(self.transport());
            api.revoke_credential(timed(request.clone(), left)).await
        })
        .await
    }

    /// Lists an account's valid sessions and merchant keys, the oldest first.
    ///
    /// # Errors
    /// `ACCOUNT_NOT_FOUND`, or another [`Error`] if the call fails.
    pub async fn list_credentials(&self, account: AccountId) -> Result<Vec<Credential>, Error> {
        let ask = |client: Self, request| async move {
            CredentialsClient::new(client.transport()).list_credentials(request).await
        };
        let request = ListCredentialsRequest { account: account_name(account) };
        Ok(self.read(request, ask).await?.credentials)
    }
}
