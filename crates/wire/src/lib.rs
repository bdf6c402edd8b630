//! The wire formats: the public protobuf API, the frames inside the cluster, and the error
//! catalogue.
//!
//! - [`proto`] has the Rust types generated from the `.proto` files.
//! - [`convert`] converts between those types and the ledger's. An invalid value is refused, never
//!   rounded, truncated or replaced.
//! - [`session`] is a fast path for session frames, which skips the generated types for plain
//!   transfers, claims and reads.
//! - [`reply`] is the fixed layout of a shard's response to a frame, with 24 bytes for each record.
//! - [`catalogue`] lists every error code, and [`Failure`] explains an attempt without an outcome.
//! - [`strict`] refuses a write with a field or an enum value that this release does not know.
//! - [`additions`] finds what an older gateway would drop from a request.
//! - [`raise`] has the questions that the operator must answer before a raise of the feature level.
//! - [`status`] converts all errors to and from gRPC statuses.
//!
//! This crate does no IO, and does not authenticate callers.

pub mod additions;
mod admin_error;
pub mod audit_log;
pub mod card_banks;
pub mod catalogue;
mod codec;
pub mod command_lock;
pub mod convert;
mod envelope_view;
mod erased;
mod failure;
mod fixed_settings;
pub mod limits;
pub mod lists;
pub mod proto;
pub mod raise;
mod read_answers;
pub mod reply;
pub mod session;
pub mod signature;
pub mod split;
pub mod spreadsheet;
pub mod status;
pub mod strict;
pub mod transfers;
pub mod trial_balance;

pub use admin_error::AdminError;
pub use envelope_view::EnvelopeView;
pub use erased::{Encoded, Streamed, Unary};
pub use failure::Failure;
pub use fixed_settings::{
    CLUSTER_NAME, ChangedSetting, FixedSettings, PASSWORDS_SECRET, RISK_HOOK,
};
pub use reply::Reply;
