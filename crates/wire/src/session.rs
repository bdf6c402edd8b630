//! The gateway's fast path for session frames and batches.
//!
//! On the wire these types are identical to [`SessionRequest`](crate::proto::v1::SessionRequest)
//! and [`SessionResponse`](crate::proto::v1::SessionResponse). But a plain transfer, claim or read is decoded
//! straight from the received bytes into the ledger's types, and its outcome is encoded directly,
//! without an intermediate message. All other requests use the generated types.

mod batched;
mod frame;
mod outcomes;
mod plain;
mod reads;
#[cfg(test)]
mod tests;

pub use batched::{batched, batched_methods};
pub use frame::{Frame, Request, SubmitBatchRequest};
pub use outcomes::Outcomes;
pub use reads::{Query, Read, ReadResult, batch_response};

/// The metadata with which a key that cannot write opens a session. Released clients expect such a
/// session to be refused when it opens. The value is ignored.
pub const READS_HEADER: &str = "paycore-reads";
