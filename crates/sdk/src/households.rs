//! Household bills.
//!
//! A biller sends one with [`crate::ChargeRequest::for_bill_link`]. The customer pays it like any
//! charge, or gives a mandate with [`crate::NewStandingAuthorization::for_bills`].

use ledger::AccountId;
use wire::convert::account_name;
use wire::proto::v1;
pub use wire::proto::v1::{BillLink, Biller, BillerKind, Household, HouseholdBill};

use crate::call::Call;
use crate::client::Client;
use crate::error::Error;
use crate::posted::Posted;

impl Client {
    /// Registers a biller, or removes it with [`BillerKind::None`]. `key` is the idempotency key.
    ///
    /// # Errors
    /// As [`Client::send`], and `TOO_MANY_BILLERS`.
    pub async fn set_biller(
        &self,
        account: AccountId,
        kind: BillerKind,
        key: &str,
    ) -> Result<Posted, Error> {
        let message = v1::SetBillerRequest {
            idempotency_key: key.to_owned(),
            account: account_name(account),
            kind: kind.into(),
        };
        self.write(Call::of(&message)).await
    }

    /// Links a wallet's customer number at a biller.
    ///
    /// # Errors
    /// As [`Client::send`], and `NOT_A_BILLER`, `BILL_LINK_EXISTS` or `TOO_MANY_BILL_LINKS`.
    pub async fn create_bill_link(
        &self,
        wallet: AccountId,
        biller: AccountId,
        customer_number: &str,
        key: &str,
    ) -> Result<BillLink, Error> {
        let message = v1::CreateBillLinkRequest {
            idempotency_key: key.to_owned(),
            account: account_name(wallet),
            biller_account: account_name(biller),
            customer_number: customer_number.to_owned(),
        };
        self.write_and_read(Call::of(&message), Ok).await
    }

    /// Removes the link with this name, ends its mandate and closes its unpaid bills.
    ///
    /// # Errors
    /// As [`Client::send`], and `BILL_LINK_NOT_FOUND`.
    pub async fn remove_bill_link(&self, name: &str, key: &str) -> Result<Posted, Error> {
        let message =
            v1::RemoveBillLinkRequest { idempotency_key: key.to_owned(), name: name.to_owned() };
        self.write(Call::of(&message)).await
    }

    /// Reads a wallet's links with their unpaid bills, and the tenant's billers.
    ///
    /// # Errors
    /// `ACCOUNT_NOT_FOUND`, or another [`Error`] if the call fails.
    pub async fn household(&self, wallet: AccountId) -> Result<Household, Error> {
        self.read(v1::GetHouseholdRequest { account: account_name(wallet) }).await
    }
}
