//! The importer's interface to the ledger: it submits tasks, and gets one verdict for each.

use std::time::Duration;

use ledger::{AccountId, Amount, Annotation, Currency, ValueDate};

/// One idempotent request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Task {
    /// The idempotency key, free-form.
    pub key: String,
    pub what: TaskKind,
    pub annotation: Annotation,
}

impl Task {
    pub(crate) fn new(key: String, what: TaskKind) -> Self {
        Self { key, what, annotation: Annotation::default() }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TaskKind {
    Open {
        /// The id by which rows name it.
        named: AccountId,
        /// Its id in the ledger.
        account: AccountId,
        currency: Currency,
        opening: Option<Amount>,
    },
    Pay {
        debit: AccountId,
        credit: AccountId,
        amount: Amount,
        currency: Currency,
        /// The source line in the file.
        line: u64,
        /// Counted from 1.
        period: u32,
        /// Set if the file has value dates.
        value_date: Option<ValueDate>,
    },
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// Posted, now or by an earlier request. Final.
    Posted {
        replayed: bool,
    },
    /// Rejected by the ledger. Final.
    Rejected {
        /// A code from the error catalogue.
        code: String,
        message: String,
        /// Whether an earlier request got it.
        replayed: bool,
    },
    NoOutcome(NoOutcome),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NoOutcome {
    /// A code from the error catalogue.
    pub code: String,
    pub message: String,
    /// Whether the task may have taken effect anyway.
    pub maybe_done: bool,
    pub retryable: bool,
}

pub trait PaymentSink {
    /// Submits independent tasks, and returns their verdicts in order after at most `wait`. If the
    /// future is dropped early, any of the tasks may have taken effect.
    fn submit(&self, orders: &[Task], wait: Duration) -> impl Future<Output = Vec<Verdict>>;
}
