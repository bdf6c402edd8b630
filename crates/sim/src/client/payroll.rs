//! Payrolls, converted as a gateway converts them. Several copies of a batch are sent at once, with
//! differing rows and in different orders.

use std::collections::BTreeMap;

use futures::future::join_all;
use ledger::{AccountId, Outcome, Rejection, Request, TenantId};
use wire::convert::{account_name, new_payroll};
use wire::proto::v1;

use super::Client;
use crate::accounts::{self, OPENING};
use crate::work::Work;

/// The maximum number of rows in a batch.
const ROWS_MAX: u64 = 6;

impl Client {
    /// One account pays a batch. Each row is paid once, and all unchanged copies of it get the same
    /// outcome.
    pub(super) async fn payroll(&mut self) {
        if self.session.is_sdk() {
            return;
        }
        let (payer, batch) = (self.account(), format!("{}", self.fresh_number()));
        let count = self.session.rng.between(2, ROWS_MAX);
        let rows: Vec<v1::PayrollRow> = (0..count).map(|id| self.row(payer, id)).collect();
        let copies = self.session.rng.between(2, 3);
        let copies: Vec<Vec<v1::PayrollRow>> = (0..copies).map(|_| self.copy_of(&rows)).collect();
        let sending = copies.iter().map(|rows| {
            let (mut session, transfers) = (self.session.clone(), transfers(payer, &batch, rows));
            async move { session.ask_all(transfers).await }
        });
        let outcomes = join_all(sending).await;

        let mut told: BTreeMap<&str, Outcome> = BTreeMap::new();
        for (row, outcome) in copies.iter().flatten().zip(outcomes.into_iter().flatten()) {
            if outcome == Err(Rejection::KeyReused) {
                self.oracle().ended(Work::Payroll, "changed");
            } else if let Some(first) = told.insert(&row.id, outcome) {
                self.expect(first == outcome, || {
                    format!("I6: row {} of payroll {batch} was {first:?}, and {outcome:?}", row.id)
                });
                self.oracle().ended(Work::Payroll, "again");
            }
        }
    }

    /// One row in ten pays an account that does not exist.
    fn row(&mut self, payer: AccountId, id: u64) -> v1::PayrollRow {
        let receiver = self.other_than(payer);
        let is_nobody = self.session.rng.happens(100);
        let receiver = if is_nobody { accounts::nobody(receiver.slot()) } else { receiver };
        let units_minor =
            i64::try_from(self.amount(OPENING / 20).minor()).expect("the amount is small");
        v1::PayrollRow { id: id.to_string(), account: account_name(receiver), units_minor }
    }

    /// The rows in random order, possibly without one of them. One in ten has a changed amount.
    fn copy_of(&mut self, rows: &[v1::PayrollRow]) -> Vec<v1::PayrollRow> {
        let rng = &mut self.session.rng;
        let mut copy = rows.to_vec();
        copy.sort_by_cached_key(|_| rng.draw());
        if rng.happens(500) {
            copy.pop();
        }
        for row in copy.iter_mut().filter(|_| rng.happens(100)) {
            row.units_minor = row.units_minor.saturating_add(1);
        }
        copy
    }
}

fn transfers(payer: AccountId, batch: &str, rows: &[v1::PayrollRow]) -> Vec<Request> {
    let units_minor = rows.iter().map(|row| row.units_minor).sum();
    let asked = v1::SubmitPayrollRequest {
        payer_account: account_name(payer),
        batch: batch.to_owned(),
        amount: Some(v1::Money { currency_code: "CNY".to_owned(), units_minor }),
        rows: rows.to_vec(),
        ..Default::default()
    };
    let payroll = new_payroll(&asked, TenantId(0).into()).expect("the payroll is valid");
    payroll.transfers.into_iter().map(|intent| intent.request).collect()
}
