//! Reconciles the mirror with the bank's files.
//!
//! `identity` decides which entries describe a movement that is known already. `matching` decides what each new one is:
//! a posting in the books, a payout, or a wire that a rule books. Both are pure, and their results are committed to the
//! register before `booking` moves any money. `run` puts the steps in order.

mod booking;
mod books;
mod gaps;
mod identity;
mod item;
mod matching;
mod open_payouts;
mod report;
mod run;
#[cfg(test)]
mod tests;

pub use report::Report;
pub use run::reconcile;
