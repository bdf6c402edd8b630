//! Reports on a tenant's books.

use ledger::ValueDate;
use wire::convert::value_date_text;
use wire::proto::v1::GetTrialBalanceRequest;
pub use wire::proto::v1::{CurrencyTrialBalance, TrialBalance, TrialBalanceLine};

use crate::call::Call;
use crate::client::Client;
use crate::error::Error;

impl Client {
    /// Reads the trial balance at the end of the day `to`, or else now. The turnover begins on
    /// `from`, or else on that same day. `group_by` is a metadata key of the accounts.
    ///
    /// # Errors
    /// When a date is in the future, the key has too many values, or the timeout is too short.
    pub async fn trial_balance(
        &self,
        from: Option<ValueDate>,
        to: Option<ValueDate>,
        group_by: Option<&str>,
    ) -> Result<TrialBalance, Error> {
        self.read_trial_balance(from, to, group_by, false).await
    }

    /// As [`Self::trial_balance`], but if the archive cannot be read, the line `brought_forward` stands for the postings before
    /// `from`, and `is_balanced` is false.
    ///
    /// # Errors
    /// As [`Self::trial_balance`].
    pub async fn unchecked_trial_balance(
        &self,
        from: Option<ValueDate>,
        to: Option<ValueDate>,
        group_by: Option<&str>,
    ) -> Result<TrialBalance, Error> {
        self.read_trial_balance(from, to, group_by, true).await
    }

    async fn read_trial_balance(
        &self,
        from: Option<ValueDate>,
        to: Option<ValueDate>,
        group_by: Option<&str>,
        allow_unchecked: bool,
    ) -> Result<TrialBalance, Error> {
        let request = GetTrialBalanceRequest {
            allow_unchecked,
            from: value_date_text(from),
            to: value_date_text(to),
            group_by: group_by.unwrap_or_default().to_owned(),
        };
        self.read_at_length(Call::of(&request), |request| self.unary(request)).await
    }
}
