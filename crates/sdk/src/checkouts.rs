//! What a payer sees before paying: the payee's name, and a charge's checkout.

use std::fmt::Display;

use wire::convert::{ChargeId, charge_name};
pub use wire::proto::v1::{Checkout, Payee, SetPayeeRequest};
use wire::proto::v1::{FindPayeeRequest, GetCheckoutRequest, GetPayeeRequest, SetHandleRequest};

use crate::call::Call;
use crate::client::Client;
use crate::error::Error;
use crate::posted::Posted;

impl Client {
    /// Sets the name that payers see for an account, or the address to which its checkout returns.
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn set_payee(&self, request: &SetPayeeRequest) -> Result<Posted, Error> {
        self.write(Call::of(request)).await
    }

    /// Reads what payers see of an account, given by its id or an alias.
    ///
    /// # Errors
    /// `ACCOUNT_NOT_FOUND`, or another [`Error`] if the call fails.
    pub async fn payee(&self, account: impl Display) -> Result<Payee, Error> {
        self.read(GetPayeeRequest { account: account.to_string() }).await
    }

    /// Sets the phone number or handle by which payers find a wallet. An empty one removes it.
    /// `key` is the idempotency key.
    ///
    /// # Errors
    /// `HANDLE_TAKEN`, or as [`Client::send`].
    pub async fn set_handle(
        &self,
        wallet: impl Display,
        handle: &str,
        key: &str,
    ) -> Result<Posted, Error> {
        let request = SetHandleRequest {
            idempotency_key: key.to_owned(),
            account: wallet.to_string(),
            handle: Some(handle.to_owned()),
        };
        self.write(Call::of(&request)).await
    }

    /// Finds the wallet that has a phone number or handle.
    ///
    /// # Errors
    /// `HANDLE_NOT_FOUND`, `TOO_MANY_LOOKUPS` for a session, or another [`Error`] if the call fails.
    pub async fn find_payee(&self, handle: &str) -> Result<Payee, Error> {
        self.read(FindPayeeRequest { handle: handle.to_owned() }).await
    }

    /// Reads what payers see of a charge.
    ///
    /// # Errors
    /// `ORDER_NOT_FOUND`, or another [`Error`] if the call fails.
    pub async fn checkout(&self, charge: ChargeId) -> Result<Checkout, Error> {
        self.read(GetCheckoutRequest { charge: charge_name(charge) }).await
    }
}
