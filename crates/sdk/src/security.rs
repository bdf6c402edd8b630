//! The security status of a wallet.

use ledger::AccountId;
use wire::convert::account_name;
use wire::proto::v1::GetSecurityStatusRequest;
pub use wire::proto::v1::{CreditAutopayStatus, PasswordStatus, RiskDecision, SecurityStatus};

use crate::client::Client;
use crate::error::Error;

impl Client {
    /// Reads an account's freezes, password state, limits, cards, authorizations and last 20 risk decisions.
    ///
    /// # Errors
    /// `ACCOUNT_NOT_FOUND`, or another [`Error`] if the call fails.
    pub async fn security_status(&self, account: AccountId) -> Result<SecurityStatus, Error> {
        self.read(GetSecurityStatusRequest { account: account_name(account) }).await
    }
}
