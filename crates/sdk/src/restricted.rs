//! Customer sessions and merchant keys: credentials that are bound to one account.
//!
//! A tenant creates one with its API key. The holder passes the secret to [`Client::with_api_key`].

use ledger::AccountId;
use wire::convert::account_name;
use wire::proto::v1::ListCredentialsRequest;
pub use wire::proto::v1::{
    ConfirmMerchantKeyRequest, CreateCustomerSessionRequest, CreateMerchantKeyRequest, Credential,
    CredentialKind, IssuedCredential, RevokeCredentialRequest,
};

use crate::call::Call;
use crate::client::Client;
use crate::error::Error;
use crate::posted::Posted;

impl Client {
    /// Creates a session for a protected wallet. A retry with the same key gets the same secret.
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn create_customer_session(
        &self,
        request: &CreateCustomerSessionRequest,
    ) -> Result<IssuedCredential, Error> {
        self.write_and_read(Call::of(request), Ok).await
    }

    /// Creates a key for one merchant. A retry with the same key gets the same secret.
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn create_merchant_key(
        &self,
        request: &CreateMerchantKeyRequest,
    ) -> Result<IssuedCredential, Error> {
        self.write_and_read(Call::of(request), Ok).await
    }

    /// Ends a session or a merchant key, on every gateway at once.
    ///
    /// # Errors
    /// `CREDENTIAL_NOT_FOUND`, or as [`Client::send`].
    pub async fn revoke_credential(
        &self,
        request: &RevokeCredentialRequest,
    ) -> Result<Posted, Error> {
        self.write(Call::of(request)).await
    }

    /// Gives a merchant key from before a restore all its rights again.
    ///
    /// # Errors
    /// `CREDENTIAL_NOT_FOUND`, or as [`Client::send`].
    pub async fn confirm_merchant_key(
        &self,
        request: &ConfirmMerchantKeyRequest,
    ) -> Result<Posted, Error> {
        self.write(Call::of(request)).await
    }

    /// Lists an account's valid sessions and merchant keys, the oldest first.
    ///
    /// # Errors
    /// `ACCOUNT_NOT_FOUND`, or another [`Error`] if the call fails.
    pub async fn list_credentials(&self, account: AccountId) -> Result<Vec<Credential>, Error> {
        let request = ListCredentialsRequest { account: account_name(account) };
        Ok(self.read(request).await?.credentials)
    }
}
