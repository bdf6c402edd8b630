//! A real bank account, by its files: statements in, payment orders out.
//!
//! An external account, the *mirror*, follows the bank account. This crate uses only the public API and keeps nothing on
//! the local disk. Each decision is first written to a bookmark, which can be written only once, and then carried out under
//! an idempotency key that follows from it. So a run may be killed, repeated, or raced by another.
//!
//! Invariants:
//! - All files of a run are checked before any money moves.
//! - A movement at the bank is booked at most once, and only on proof or a person's word. All else is listed.
//! - A payout is in one payment order, and its money is held before that order is written.
//! - A payout is returned at most once, and only after its payer has paid it.
//! - No bookmark holds a name, an account number or a wire's text. Those are on holds and transfers, which erasure reaches.

#![allow(
    clippy::arithmetic_side_effects,
    reason = "amounts of at most 10^15 are added as i128, and counts are bounded by file sizes"
)]

pub mod cluster;
mod day;
mod formats;
mod mirror;
mod payouts;
mod profile;
mod reconcile;
mod register;
mod statement;
mod text;
mod wording;

pub use day::Day;
pub use formats::{BankFile, Content};
pub use mirror::Mirror;
pub use payouts::{Filing, PayoutReport, pay_out, read_payouts};
pub use profile::Profile;
pub use reconcile::{Acceptance, Answer, Kind, Report, reconcile, settle};
pub use statement::{Entry, Statement};
