//! Where payments go, as the importer sees it: orders in, one verdict for each out.

use std::time::Duration;

use ledger::{AccountId, Amount, Currency, ValueDate};

/// Something that is to be done once.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Task {
    /// The idempotency key, free-form.
    pub key: String,
    /// What is to be done.
    pub what: TaskKind,
}

/// What is to be done.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TaskKind {
    /// Open an account.
    Open {
        /// The id by which rows name it.
        named: AccountId,
        /// Its id in the ledger.
        account: AccountId,
        /// Its currency.
        currency: Currency,
        /// What it begins with.
        opening: Option<Amount>,
    },
    /// Pay.
    Pay {
        /// Who pays.
        debit: AccountId,
        /// Who is paid.
        credit: AccountId,
        /// How much.
        amount: Amount,
        /// In what.
        currency: Currency,
        /// The line of the file that says so.
        line: u64,
        /// For which period, from 1 on.
        period: u32,
        /// The day on which it counts, if the file says.
        value_date: Option<ValueDate>,
    },
}

/// What became of an order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// Done. Final.
    Posted {
        /// Whether it had been done before.
        replayed: bool,
    },
    /// The ledger said no. Final.
    Rejected {
        /// Why: a code of the catalogue.
        code: String,
        /// The same for a person.
        message: String,
    },
    /// Nobody answered for the ledger.
    NoOutcome(NoOutcome),
}

/// Why nobody answered for the ledger.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NoOutcome {
    /// Why: a code of the catalogue.
    pub code: String,
    /// The same for a person.
    pub message: String,
    /// Whether it may have been done all the same.
    pub maybe_done: bool,
    /// Whether sending it again makes sense.
    pub retryable: bool,
}

/// Where payments go.
pub trait PaymentSink {
    /// Sends orders, each by itself, and waits for their verdicts no longer than `wait`: one for each, in their order.
    /// Dropped before it is done, it may have done any of them.
    fn submit(&self, orders: &[Task], wait: Duration) -> impl Future<Output = Vec<Verdict>>;
}
