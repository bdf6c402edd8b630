//! Generates payroll batches, each in two slightly different copies.

use rand::RngExt;
use rand::seq::SliceRandom;

use super::{AMOUNT_MAX, BANK, Generator};
use crate::history::Call;

const ROWS_MAX: u32 = 6;

/// One copy of a payroll.
#[derive(Clone, Debug)]
pub(crate) struct Batch {
    pub(crate) name: String,
    pub(crate) payer: String,
    /// Each row's id, payee and amount.
    pub(crate) rows: Vec<(String, String, i64)>,
}

impl Batch {
    /// The rows as the ledger and the checkers see them: transfers whose keys are derived from the
    /// batch name and the row id.
    pub(crate) fn transfers(&self) -> Vec<Call> {
        let transfer = |(id, to, amount): &(String, String, i64)| Call::Transfer {
            id: format!("{}{} {id}", crate::history::PAYROLL, self.name),
            from: self.payer.clone(),
            to: to.clone(),
            amount: *amount,
        };
        self.rows.iter().map(transfer).collect()
    }
}

impl Generator {
    /// Two copies of a new batch. The second has its rows shuffled, sometimes lacks one, and
    /// occasionally has a changed amount.
    pub(crate) fn payroll(&mut self) -> [Batch; 2] {
        let (name, payer) = (self.id("b"), self.one_of("a", BANK));
        let mut rows = Vec::new();
        for id in 0..self.rng.random_range(2..=ROWS_MAX) {
            let mut to = self.one_of("a", BANK);
            while to == payer {
                to = self.one_of("a", BANK);
            }
            rows.push((id.to_string(), to, self.rng.random_range(1..=AMOUNT_MAX / 3)));
        }
        let first = Batch { name, payer, rows };
        let mut second = first.clone();
        second.rows.shuffle(&mut self.rng);
        if self.rng.random() {
            second.rows.pop();
        }
        for (_, _, amount) in second.rows.iter_mut().filter(|_| self.rng.random_ratio(1, 10)) {
            *amount = amount.saturating_add(1);
        }
        [first, second]
    }
}
