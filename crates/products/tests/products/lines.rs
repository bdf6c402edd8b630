//! Credit lines: golden scripts, invariants, and a comparison with a naive model.

#![allow(
    clippy::unwrap_used,
    clippy::arithmetic_side_effects,
    clippy::indexing_slicing,
    reason = "a panic fails the test"
)]

mod invariants;
mod naive;
pub(crate) mod scripts;
mod year;

use std::collections::BTreeMap;

use products::credit::line::{
    Account, Funds, Grant, Line, LineRefusal, Operation, Options, Outcome, Receipt, Record,
};
use products::{BusinessDate, Rate};

fn ppm(parts: u32) -> Rate {
    Rate::from_ppm(parts).unwrap()
}

fn grant(limit: u64) -> Grant {
    Grant { limit, exposure_elsewhere: 0 }
}

/// A line and the accounts that it posts to, reconciled after every step.
#[derive(Clone, Debug, PartialEq)]
struct Books {
    line: Line,
    /// Debits less credits.
    balances: BTreeMap<Account, i128>,
    /// The steps that posted, announced or recorded something.
    steps: Vec<Outcome>,
    /// The card repayments, each with the line before and after it.
    repayments: Vec<(Receipt, Line, Line)>,
}

impl Books {
    fn open(
        options: Options,
        bill_day: u8,
        limit: u64,
        date: BusinessDate,
    ) -> Result<Self, LineRefusal> {
        let line = Line::open(options, bill_day, grant(limit), date)?.line;
        Ok(Self { line, balances: BTreeMap::new(), steps: Vec::new(), repayments: Vec::new() })
    }

    fn balance(&self, account: Account) -> i128 {
        self.balances.get(&account).copied().unwrap_or(0)
    }

    fn commit(&mut self, outcome: Outcome) {
        let accounts = [Account::Principal, Account::Interest, Account::Fees, Account::Expense];
        for entry in &outcome.entries {
            *self.balances.entry(entry.debit).or_default() += i128::from(entry.amount);
            *self.balances.entry(entry.credit).or_default() -= i128::from(entry.amount);
            assert!(!accounts.contains(&entry.credit) || self.balance(entry.credit) >= 0);
        }
        for record in &outcome.records {
            if let Record::Repaid(receipt @ Receipt { funds: Funds::Card, .. }) = record {
                self.repayments.push((*receipt, self.line.clone(), outcome.line.clone()));
            }
        }
        self.line = outcome.line.clone();
        let owed = self.line.receivables();
        let owed = [owed.principal, owed.interest, owed.fees, self.line.written_off()];
        assert_eq!(accounts.map(|account| self.balance(account)), owed.map(i128::from));
        if outcome.entries.len() + outcome.events.len() + outcome.records.len() > 0 {
            self.steps.push(outcome);
        }
    }

    fn reach(&mut self, date: BusinessDate) {
        while self.line.today() < date {
            self.commit(self.line.advance(date));
        }
    }

    fn apply(&mut self, operation: Operation) -> Result<(), LineRefusal> {
        self.line.apply(self.line.today(), operation).map(|outcome| self.commit(outcome))
    }
}
