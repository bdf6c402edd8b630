//! What a node keeps on disk: the segment [`log`], and the [`store`] of checkpoints and volumes.
//!
//! Entries, keys and values are opaque bytes here. The crate knows neither Raft nor the ledger, and depends on no other
//! crate of the workspace. Every disk operation goes through a trait, so tests and the simulator can crash at each one.

pub mod failpoint;
pub mod log;
mod page_cache;
mod reclaim;
#[cfg(test)]
#[path = "../../ledger/tests/sample/mod.rs"]
mod sample;
pub mod store;
