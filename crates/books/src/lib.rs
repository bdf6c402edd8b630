//! Tamper-evident books: the daily hash chain, its export format and its verifier.
//!
//! The ledger stores journals, audit records and each day's trial balance as child records. Three
//! parts work on them, and share one definition of the hash (`hash.rs`):
//!
//! | Part | Runs in | Does |
//! | --- | --- | --- |
//! | [`Sealer`] | Every replica | Hashes the open day in bounded steps, and compares with the seal |
//! | [`Export`] | A gateway | Writes sealed days as JSON Lines. It copies hashes and balances, and computes none |
//! | [`Verifier`] | The auditor's machine | Recomputes hashes and balances from those lines alone |
//!
//! The crate does no IO: records come through a [`Source`]. `docs/reference/books-format.md`
//! specifies the format.

#![warn(
    clippy::wildcard_enum_match_arm,
    reason = "a new variant must be decided wherever money is"
)]

mod balances;
mod convert;
mod export;
mod format;
mod gaps;
mod hash;
mod sealer;
mod source;
#[cfg(test)]
mod tests;
mod text;
mod verify;

pub use export::Export;
pub use gaps::{Gap, gaps};
pub use hash::Hash;
pub use sealer::{Comparison, Sealer, Step};
pub use source::{ReadError, Source, audit_records, seals};
pub use verify::{Fault, ShardSummary, Verifier};
