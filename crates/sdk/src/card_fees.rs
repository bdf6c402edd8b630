//! Fee quotes for card repayments and withdrawals.

use ledger::{AccountId, Amount};
use wire::convert::account_name;
use wire::proto::v1;
pub use wire::proto::v1::CardFee;

use crate::client::Client;
use crate::error::Error;
use crate::money::units;

impl Client {
    /// Quotes the fee for a repayment funded by another card, and the month's free quota. Without
    /// an amount, it returns only the quota. Repaying from the account is free.
    ///
    /// # Errors
    /// `ACCOUNT_NOT_FOUND`, or another [`Error`] if the call fails.
    pub async fn repayment_fee(
        &self,
        account: AccountId,
        amount: Option<Amount>,
    ) -> Result<CardFee, Error> {
        self.card_fee(account, v1::RepaymentKind::Repayment, amount).await
    }

    /// Quotes the fee of a withdrawal to a card.
    ///
    /// # Errors
    /// As [`Client::repayment_fee`].
    pub async fn withdrawal_fee(
        &self,
        account: AccountId,
        amount: Amount,
    ) -> Result<CardFee, Error> {
        self.card_fee(account, v1::RepaymentKind::Withdrawal, Some(amount)).await
    }

    async fn card_fee(
        &self,
        account: AccountId,
        kind: v1::RepaymentKind,
        amount: Option<Amount>,
    ) -> Result<CardFee, Error> {
        let request = v1::GetCardFeeRequest {
            account: account_name(account),
            kind: kind.into(),
            amount_minor: amount.map_or(0, units),
        };
        self.read(request).await
    }
}
