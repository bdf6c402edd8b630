//! Payroll 商家转账到零钱: a named batch of transfers from one account to many wallets.

use ledger::{AccountId, Amount};
use prost::Message;
use wire::convert::account_name;
use wire::proto::v1;

use crate::call::Call;
use crate::client::{Client, check_size};
use crate::error::Error;
use crate::money::{Money, units};
use crate::posted::Posted;

/// A named batch of payouts. A row's idempotency key consists of the batch name and the row id. For as long as the
/// cluster retains keys, each row is paid once, however the rows are resent, reordered or regrouped.
#[derive(Clone, Debug, PartialEq)]
pub struct Payroll {
    message: v1::SubmitPayrollRequest,
}

impl Payroll {
    /// An empty batch whose rows must add up to `total`. The name has 1 to 64 bytes and no spaces.
    #[must_use]
    pub fn new(payer: AccountId, batch: impl Into<String>, total: Money) -> Self {
        let message = v1::SubmitPayrollRequest {
            payer_account: account_name(payer),
            batch: batch.into(),
            amount: Some(total.into()),
            rows: Vec::new(),
            allow_repeats: false,
            whole_batch: false,
        };
        Self { message }
    }

    /// Adds a row, up to 8,192. Its id, such as an employee number, has 1 to 64 bytes and no spaces.
    #[must_use]
    pub fn with_row(mut self, id: impl Into<String>, receiver: AccountId, amount: Amount) -> Self {
        let (account, units_minor) = (account_name(receiver), units(amount));
        self.message.rows.push(v1::PayrollRow { id: id.into(), account, units_minor });
        self
    }

    /// Pays new rows although they look like earlier payments.
    #[must_use]
    pub fn allowing_repeats(mut self) -> Self {
        self.message.allow_repeats = true;
        self
    }

    /// Says that this is the batch's current list, and no further part of it. A paid row under a new id is then replayed, and the
    /// batch never pays more than its largest total.
    #[must_use]
    pub fn whole_batch(mut self) -> Self {
        self.message.whole_batch = true;
        self
    }

    /// The request for the rows at these indexes. A subset gets its own total. The full set keeps
    /// the caller's total, so that the gateway can check it.
    fn part(&self, places: &[usize]) -> v1::SubmitPayrollRequest {
        let mut part = self.message.clone();
        if places.len() < part.rows.len() {
            part.rows = places.iter().filter_map(|place| part.rows.get(*place).cloned()).collect();
            if let Some(total) = &mut part.amount {
                let amounts = part.rows.iter().map(|row| row.units_minor);
                total.units_minor = amounts.fold(0, i64::saturating_add);
            }
        }
        part
    }
}

/// What has become of a payroll's row.
#[derive(Clone, Debug)]
pub struct CheckedPayrollRow {
    /// `None` if the row is still to pay.
    pub outcome: Option<Result<Posted, Error>>,
    /// Whether an earlier call had the row under another id.
    pub has_new_id: bool,
}

impl Client {
    /// Runs the checks of [`Self::send_payroll`], and changes nothing.
    ///
    /// # Errors
    /// [`Error::Refused`] if the payroll would be refused.
    pub async fn check_payroll(&self, payroll: &Payroll) -> Result<Vec<CheckedPayrollRow>, Error> {
        let request = v1::CheckPayrollRequest { payroll: Some(payroll.message.clone()) };
        let rows = self.read(request).await?.rows.into_iter().map(|row| CheckedPayrollRow {
            outcome: row.outcome.as_ref().and_then(Posted::of_any_outcome),
            has_new_id: row.has_new_id,
        });
        Ok(rows.collect())
    }

    /// Pays each row independently and returns one result per row, in order. Retries like [`Client::send`].
    ///
    /// Every row gets [`Error::Refused`] if any row is invalid, the rows do not add up, the payer cannot cover the
    /// rows not sent before, or a new row looks like an earlier payment. An earlier call may still have paid those rows: only [`Error::Rejected`] is final. An
    /// empty payroll returns a single refusal.
    pub async fn send_payroll(&self, payroll: &Payroll) -> Vec<Result<Posted, Error>> {
        let count = payroll.message.rows.len();
        if let Err(refused) = check_size(count, payroll.message.encoded_len()) {
            return vec![Err(refused); count.max(1)];
        }
        let part = |places: &[usize]| Call::of(&payroll.part(places));
        self.write_each(count, part, |answer| answer.outcomes).await
    }
}

#[cfg(test)]
mod tests {
    use ledger::Currency;

    use super::*;

    #[test]
    fn rows_that_are_sent_again_have_their_own_total() {
        let (anybody, fen) = (AccountId::from_u128(1), |minor| Amount::from_minor(minor).unwrap());
        let payroll = Payroll::new(anybody, "12", Money::minor(999, Currency::CNY).unwrap());
        let payroll = [("a", 1), ("b", 20), ("c", 300)]
            .into_iter()
            .fold(payroll, |payroll, (id, minor)| payroll.with_row(id, anybody, fen(minor)));
        let total = |places: &[usize]| payroll.part(places).amount.unwrap().units_minor;
        assert_eq!(total(&[0, 2]), 301);
        assert_eq!(total(&[0, 1, 2]), 999, "a wrong total is not corrected");
    }
}
