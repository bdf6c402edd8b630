//! Reads of the ledger, and the indexes that apply keeps for them.
//!
//! A read answers as of log time: a hold whose deadline has passed is expired, even if no entry has touched it yet. It sees
//! only memory. The caller reads older records from the volumes and merges the two.

mod events;
pub mod lists;
mod lookups;
pub(crate) mod risk_history;
