//! What this crate needs from the cluster. The SDK provides it, and so does the model bank's ledger in memory.

mod calls;
mod sdk;

pub use calls::{Cluster, Command, Hold, Outcome, Posting, Text};
pub(crate) use sdk::Sdk;
