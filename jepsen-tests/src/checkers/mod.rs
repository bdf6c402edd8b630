//! The checkers. Each reads a history and reports its violations, without knowing how the cluster
//! works.
//!
//! Before a run, all checkers are tested on histories with [`planted`] errors. If one is missed,
//! the run does not start.

mod alive;
mod cards;
mod charges;
mod codes;
mod conservation;
mod credit;
mod devices;
mod envelopes;
mod feed;
mod holds;
mod limits;
mod linear;
mod offers;
mod once;
mod passwords;
mod planted;
mod repayments;
mod snapshots;
mod statements;
mod transactions;

use serde::{Deserialize, Serialize};

use crate::history::History;

pub(crate) use alive::DIED;
#[cfg(test)]
pub(crate) use planted::Story;
pub(crate) use planted::self_test;

/// Maximum findings kept per checker. A broken cluster tends to repeat the same violation.
const FINDINGS_MAX: usize = 50;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Verdict {
    pub(crate) checker: String,
    /// The property that is checked.
    pub(crate) promise: String,
    /// The number of facts checked.
    pub(crate) checked: u64,
    /// Descriptions of the first violations.
    pub(crate) findings: Vec<String>,
    /// The total number of violations.
    pub(crate) found: u64,
    /// The checks that were inconclusive.
    pub(crate) undecided: Vec<String>,
}

impl Verdict {
    fn new(checker: &str, promise: &str) -> Self {
        let (checker, promise) = (checker.to_owned(), promise.to_owned());
        Self { checker, promise, ..Self::default() }
    }

    fn checked(&mut self) {
        self.checked = self.checked.saturating_add(1);
    }

    fn found(&mut self, what: String) {
        self.found = self.found.saturating_add(1);
        if self.findings.len() < FINDINGS_MAX {
            self.findings.push(what);
        }
    }

    /// Counts a checked fact, and records a violation unless it `holds`.
    fn expect(&mut self, holds: bool, what: impl FnOnce() -> String) {
        self.checked();
        if !holds {
            self.found(what());
        }
    }
}

type Checker = fn(&History) -> Verdict;

const ALL: &[Checker] = &[
    once::check,
    conservation::check,
    linear::check,
    holds::check,
    envelopes::check,
    charges::check,
    repayments::check,
    offers::check,
    limits::check,
    credit::check,
    cards::check,
    codes::check,
    passwords::check,
    transactions::check,
    devices::check,
    feed::check,
    statements::check,
    snapshots::check,
    alive::check,
];

pub(crate) fn judge(history: &History) -> Vec<Verdict> {
    ALL.iter().map(|check| check(history)).collect()
}
