//! What callers ask of payrolls: a batch, of which several have copies that are not quite alike.

use rand::RngExt;
use rand::seq::SliceRandom;

use super::{AMOUNT_MAX, BANK, Generator};
use crate::history::Call;

/// Rows of a batch at the most.
const ROWS_MAX: u32 = 6;

/// A payroll as one of its senders has it.
#[derive(Clone, Debug)]
pub(crate) struct Batch {
    /// Its name.
    pub(crate) name: String,
    /// Who pays.
    pub(crate) payer: String,
    /// Each row's id, who is paid, and how much.
    pub(crate) rows: Vec<(String, String, i64)>,
}

impl Batch {
    /// What each row is to the ledger, and so to the checkers: a transfer under a key that the batch's name and its id make.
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
    /// Two copies of a new batch. The second has its rows in another order, perhaps one less, and now and then one that was corrected.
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
