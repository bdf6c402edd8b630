//! What a log entry holds, and what applying it answers.
//!
//! A request is an idempotency key and a command, and a log entry is a `batch` of requests. Each key
//! gets one `outcome`: posted, or a `rejection`. Shards send each other a `message` over their
//! channels. Nothing here reads or changes a ledger.
//!
//! These values are stored in logs and volumes, which every later release must read (A10). An enum
//! therefore grows only at its end, and a struct only in ways that keep its old bytes.

pub(crate) mod archive;
pub(crate) mod audit;
pub(crate) mod backfill;
pub mod batch;
pub(crate) mod child;
pub(crate) mod directory;
pub(crate) mod message;
pub(crate) mod outcome;
pub(crate) mod rejection;
pub(crate) mod risk;
pub(crate) mod setting;
pub(crate) mod transaction;
pub(crate) mod treasury;
