//! Load tests, and the checks that decide whether a run is valid.
//!
//! [`mod@bench`] sends load through the public API, and compares the ledger with the outcomes that
//! callers received. [`verify`] holds the checkers, and repeats them on a run's saved files.

pub mod bench;
pub mod verify;
