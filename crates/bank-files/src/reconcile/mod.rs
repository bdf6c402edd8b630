//! Reconciles the mirror with the bank's files. Only certainty moves money:
//!
//! 1. The statement is the truth, and its balance is a limit (`balance`).
//! 2. An entry is its place in the chain of statements (`chain`, `identity`, `batches`). A notification books early only
//!    what its statement will be recognised by (`notifications`).
//! 3. A payout ends only on evidence about that payout (`evidence`, `statuses`, `restore`).
//! 4. A rule matches the sender's own words, and books only what that sender sent (`rules`).
//! 5. Doubt is listed with its candidates (`findings`), and one command settles it (`settle`).
//!
//! `books` reads the mirror and the payouts. `plan` decides from that without IO, with the help of `postings` for what the
//! books have already. Its decisions are committed to the register before `booking` moves any money. `run` repeats these
//! steps until nothing more is certain.

mod balance;
mod batches;
mod booking;
mod books;
mod chain;
mod evidence;
mod findings;
mod gaps;
mod identity;
mod notifications;
mod plan;
mod postings;
mod report;
mod restore;
mod rules;
mod run;
mod settle;
mod statuses;

pub use report::Report;
pub use run::reconcile;
pub use settle::{Answer, settle};
