//! Records that never change: outcomes, journals, events, ended holds and orders, and child
//! records.
//!
//! History grows without bound, so it leaves memory. Apply appends to `recent`. From time to time
//! that is `frozen`, written to a volume as `cold` records, and evicted. Apply does no IO: the
//! records that a batch needs are `fetched` before it runs.
//!
//! Invariant: neither an answer nor the digest depends on whether a record is in memory or in a
//! volume. Each replica can thus write its volumes on its own schedule.

mod annotate;
pub(crate) mod annotated;
pub mod archive;
pub(crate) mod audit_log;
pub(crate) mod children;
pub(crate) mod cold;
pub mod days;
pub(crate) mod early_keys;
pub(crate) mod fetched;
mod forget;
pub(crate) mod frozen;
pub(crate) mod journal;
mod other_payers;
mod outcomes;
pub(crate) mod recent;
mod references;
mod reports;
pub(crate) mod retention;
pub mod runs;
