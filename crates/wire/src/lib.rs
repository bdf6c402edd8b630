//! What travels: the public protobuf, the frames inside the cluster, and the one error catalogue.
//!
//! - [`proto`] is what `proto/*.proto` says, as Rust.
//! - [`convert`] turns it into the ledger's words and back. Here, at the edge, a value that does not fit is refused,
//!   never rounded, cut or replaced.
//! - [`session`] does the same for a session's frames, without a message between where nothing is unusual.
//! - [`reply`] is the fixed layout in which a shard answers a frame, 24 bytes a record.
//! - [`catalogue`] knows every code, [`Failure`] is why nobody answered for the ledger, and [`status`] alone knows how
//!   both look in gRPC, in both directions.
//!
//! Nothing here does IO, and nothing here knows who sends.

pub mod assets;
pub mod audit_log;
pub mod card_banks;
pub mod catalogue;
mod codec;
pub mod convert;
mod erased;
mod failure;
mod fixed_settings;
pub mod limits;
pub mod lists;
mod obstacle;
pub mod proto;
pub mod reply;
pub mod session;
pub mod split;
pub mod spreadsheet;
pub mod status;
pub mod transfers;

pub use erased::{Encoded, Unary};
pub use failure::Failure;
pub use fixed_settings::{ChangedSetting, FixedSettings};
pub use obstacle::Obstacle;
pub use reply::Reply;
