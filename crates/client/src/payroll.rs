//! Payroll 商家转账到零钱: a named batch of transfers from one account to many wallets.

use std::time::Duration;

use ledger::{AccountId, Amount};
use prost::Message;
use wire::convert::account_name;
use wire::proto::v1;

use crate::client::{Client, check_size, each_of, timed};
use crate::error::Error;
use crate::money::{Money, units};
use crate::posted::Posted;

/// A named batch. A row's key is the batch's name and the row's id: so however often it is sent, in whichever order and beside whichever other
/// rows, it is paid once, for as long as the cluster keeps keys.
#[derive(Clone, Debug, PartialEq)]
pub struct Payroll {
    message: v1::SubmitPayrollRequest,
}

impl Payroll {
    /// A batch without rows, which are to add up to `total`. Its name has 1 to 64 bytes, and no spaces.
    #[must_use]
    pub fn new(payer: AccountId, batch: impl Into<String>, total: Money) -> Self {
        let message = v1::SubmitPayrollRequest {
            payer_account: account_name(payer),
            batch: batch.into(),
            amount: Some(total.into()),
            rows: Vec::new(),
        };
        Self { message }
    }

    /// The same with one more row, of 8,192 at the most. Its id, such as an employee's number, is written as the batch's name is.
    #[must_use]
    pub fn with_row(mut self, id: impl Into<String>, receiver: AccountId, amount: Amount) -> Self {
        let (account, units_minor) = (account_name(receiver), units(amount));
        self.message.rows.push(v1::PayrollRow { id: id.into(), account, units_minor });
        self
    }

    /// Only the rows at these places. While that is all of them, the total stays the caller's: it is there to be compared.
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

impl Client {
    /// Pays a payroll's rows, each by itself. Gives one result for each, in order; those that failed for now are sent again, as by
    /// [`Client::send`].
    ///
    /// Every row is [`Error::Refused`] when one of them cannot be read, they do not add up, or the payer lacks the money for those that were
    /// not sent before. That says nothing of what an earlier call has paid: only [`Error::Rejected`] is final. A payroll without
    /// rows has one result, which refuses it.
    pub async fn send_payroll(&self, payroll: &Payroll) -> Vec<Result<Posted, Error>> {
        let count = payroll.message.rows.len();
        if let Err(refused) = check_size(count, payroll.message.encoded_len()) {
            return vec![Err(refused); count.max(1)];
        }
        let attempt = |places: &[usize], left: Duration| {
            let (mut door, message) = (self.charges_door(), payroll.part(places));
            async move {
                let count = message.rows.len();
                let answer = door.submit_payroll(timed(message, left)).await;
                each_of(count, answer.map(|answer| answer.into_inner().outcomes))
            }
        };
        self.insist_on_each(count, attempt).await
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
        assert_eq!(total(&[0, 1, 2]), 999, "a wrong total is not put right");
    }
}
