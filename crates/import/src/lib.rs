//! `paycore import`: a file of payments, each paid once however the file is saved, sorted or corrected.
//!
//! A payment's idempotency key is a function of what the row says (`keys`). Any run that contains the row sends the same key,
//! so the ledger pays it once, even if two importers run at the same time.
//!
//! 1. `job` reads the `map` and the file into a `plan`, whose rows wait in a `spool` on disk. Names are hashed with a `salt`.
//! 2. `resume` recognises a run that began under the `released` rules, and keeps them for it.
//! 3. `accounts` finds the accounts that the rows mean, and `overlap` stops if an earlier import (`run_log`) paid some rows.
//!    `encoding`, `keying`, `spelling`, `rounding`, `identities`, `payers`, `moved`, `label`, `repeats`, `unrecorded`, `earlier`, `recent` and
//!    `copies` stop if a paid row may have a new key. Other runs of the same payers wait for their `turn`.
//! 4. `run` opens the accounts and makes the `payments`, in batches that `settle` repeats until every outcome is known.
//!    Rows with `dates` are first put into `replay_order`. Rejected rows get new keys for their `retries`.
//! 5. `tally`, `report` and `progress` say what happened.
//!
//! Invariants:
//! - No account is opened and nothing is paid before the whole file has been read and checked.
//! - An account that the map derives is paid only if it belongs to the importing tenant.
//! - Memory grows with the number of accounts, and with the number of rows only up to a fixed limit.
//! - An unknown outcome stays unknown until the ledger answers.

mod accounts;
pub mod alias_trail;
mod annotation;
mod copies;
mod dates;
mod earlier;
mod encoding;
mod gatherer;
pub mod history;
mod identities;
mod job;
mod keying;
mod keys;
mod label;
mod map;
mod moved;
mod overlap;
mod payers;
mod payments;
mod plan;
mod progress;
mod recent;
mod released;
mod repeats;
mod replay_order;
mod report;
mod resume;
mod retries;
mod rounding;
mod row;
mod run;
mod run_log;
mod salt;
mod session;
mod settle;
mod sink;
mod spelling;
mod spool;
mod tally;
mod template;
#[cfg(test)]
mod tests;
mod turn;
mod unrecorded;

pub use job::{Import, Job, OnError, OnPaid};
pub use map::PERIODS_MAX;
pub use session::SessionSink;
pub use sink::{NoOutcome, PaymentSink, Task, TaskKind, Verdict};
pub use tally::Summary;
