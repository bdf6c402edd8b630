//! Protected wallets and their authorizations.

mod requests;

use ledger::AccountId;
use wire::convert::account_name;
use wire::proto::v1;
pub use wire::proto::v1::{Authorization, Protection, StandingAuthorization};

pub use self::requests::{
    AttestedMethod, AuthorizedPayment, NewAuthorization, NewStandingAuthorization, Verification,
};
use crate::call::Call;
use crate::client::Client;
use crate::error::Error;
use crate::posted::Posted;

impl Client {
    /// Makes an account a protected wallet, unless it has cards whose holder is not verified. `key` is the idempotency key.
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn protect_wallet(&self, account: AccountId, key: &str) -> Result<Posted, Error> {
        self.protect(account, false, key).await
    }

    /// As [`Self::protect_wallet`], for a caller who has verified the holder of each bound card.
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn protect_wallet_keeping_cards(
        &self,
        account: AccountId,
        key: &str,
    ) -> Result<Posted, Error> {
        self.protect(account, true, key).await
    }

    async fn protect(
        &self,
        account: AccountId,
        keep_unverified_cards: bool,
        key: &str,
    ) -> Result<Posted, Error> {
        let message = v1::ProtectWalletRequest {
            idempotency_key: key.to_owned(),
            account: account_name(account),
            keep_unverified_cards,
        };
        self.write(Call::of(&message)).await
    }

    /// Switches a wallet's protection off.
    ///
    /// # Errors
    /// As [`Client::ask_password`].
    pub async fn unprotect_wallet(
        &self,
        account: AccountId,
        password: &str,
        key: &str,
    ) -> Result<Posted, Error> {
        let message = v1::UnprotectWalletRequest {
            idempotency_key: key.to_owned(),
            account: account_name(account),
            password: password.to_owned(),
        };
        self.write(Call::of(&message)).await
    }

    /// Verifies the payer and authorizes payments. Then make them with the usual calls.
    ///
    /// ```no_run
    /// # use paycore_client::*;
    /// # async fn pay(client: Client, lin: AccountId, shop: AccountId, price: Money) -> Result<(), Error> {
    /// let payment = AuthorizedPayment::to(shop, price);
    /// client.authorize(&NewAuthorization::new(lin, Verification::Password("834159"), [payment])).await?;
    /// client.send(&Request::transfer(lin, shop, price)).await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// As [`Client::ask_password`], `METHOD_NOT_ENABLED` and `TOO_MANY_AUTHORIZATIONS`.
    pub async fn authorize(&self, new: &NewAuthorization) -> Result<Authorization, Error> {
        self.write_and_read(Call::of(&new.message), Ok).await
    }

    /// Allows small payments without the password.
    ///
    /// # Errors
    /// As [`Client::authorize`], and `LIMIT_EXCEEDED` if the largest payment is above the operator's cap.
    pub async fn authorize_standing(
        &self,
        new: &NewStandingAuthorization,
    ) -> Result<StandingAuthorization, Error> {
        self.write_and_read(Call::of(&new.message), Ok).await
    }

    /// Ends the bound or standing authorization with this name.
    ///
    /// # Errors
    /// As [`Client::send`], and `AUTHORIZATION_NOT_FOUND`.
    pub async fn revoke_authorization(&self, name: &str, key: &str) -> Result<Posted, Error> {
        let message = v1::RevokeAuthorizationRequest {
            idempotency_key: key.to_owned(),
            name: name.to_owned(),
        };
        self.write(Call::of(&message)).await
    }

    /// Lets the tenant attest a method in place of the password, until the password changes.
    ///
    /// # Errors
    /// As [`Client::ask_password`].
    pub async fn enable_method(
        &self,
        account: AccountId,
        method: AttestedMethod,
        password: &str,
        key: &str,
    ) -> Result<Posted, Error> {
        let message = v1::EnableVerificationMethodRequest {
            idempotency_key: key.to_owned(),
            account: account_name(account),
            method: method.to_proto().into(),
            password: password.to_owned(),
        };
        self.write(Call::of(&message)).await
    }

    /// Disables a method, and ends the authorizations that it gave.
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn disable_method(
        &self,
        account: AccountId,
        method: AttestedMethod,
        key: &str,
    ) -> Result<Posted, Error> {
        let message = v1::DisableVerificationMethodRequest {
            idempotency_key: key.to_owned(),
            account: account_name(account),
            method: method.to_proto().into(),
        };
        self.write(Call::of(&message)).await
    }

    /// Reads whether an account is protected, its authorizations and its limits.
    ///
    /// # Errors
    /// When the account does not exist, or the cluster does not answer.
    pub async fn protection(&self, account: AccountId) -> Result<Protection, Error> {
        self.read(v1::GetProtectionRequest { account: account_name(account) }).await
    }

    /// Sets whether the tenant's new accounts are protected wallets.
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn protect_by_default(&self, is_on: bool, key: &str) -> Result<Posted, Error> {
        let message = v1::SetWalletDefaultsRequest {
            idempotency_key: key.to_owned(),
            is_protected: Some(is_on),
            support_url: None,
        };
        self.write(Call::of(&message)).await
    }

    /// Whether the tenant's new accounts are protected wallets.
    ///
    /// # Errors
    /// When the cluster does not answer.
    pub async fn is_protected_by_default(&self) -> Result<bool, Error> {
        Ok(self.read(v1::GetWalletDefaultsRequest {}).await?.is_protected)
    }
}
