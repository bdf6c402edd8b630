//! Load tests, and the checks that decide whether a run counts.
//!
//! [`mod@bench`] sends load through the public API and compares the ledger with what callers were told. [`verify`] holds the
//! checkers, and repeats them on the files that a run kept.

pub mod bench;
pub mod verify;
