//! The ledger's vocabulary: ids, amounts, requests, outcomes and rejections.
//!
//! A request is an idempotency `key` and a command, and a log entry is a `batch` of requests. Each key gets one `outcome`:
//! posted, or a `rejection`.
//!
//! These values are stored in logs and volumes, which every later release must read (A10). An enum therefore grows only at
//! its end, and a struct only in ways that keep its old bytes (`extended`).

pub(crate) mod amount;
pub(crate) mod annotation;
mod asset;
pub mod batch;
pub(crate) mod blockers;
mod currencies;
pub(crate) mod event;
pub(crate) mod extended;
pub(crate) mod groups;
pub(crate) mod id;
pub(crate) mod key;
pub(crate) mod limit;
pub(crate) mod order_kind;
pub(crate) mod outcome;
pub(crate) mod rejection;
pub(crate) mod released;
pub(crate) mod service_order_state;
pub(crate) mod service_stage;
pub(crate) mod slots;
pub(crate) mod value_date;
