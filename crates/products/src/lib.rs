//! The rules of the wallet products, and the values that they work on. No IO, no clock and no
//! randomness (A1).
//!
//! A product first computes what would happen, and changes its state only when nothing can fail any
//! more. As in the ledger, a rejection changes nothing. Time is the log time that the caller passes
//! in. Random values are derived from a seed that came with a command.
//!
//! Amounts are whole minor units and rates are whole parts per million, so that every replica
//! rounds alike. Decimals are parsed at the API boundary, and must convert exactly.

#![warn(
    clippy::wildcard_enum_match_arm,
    reason = "a new variant must be decided wherever money is"
)]

pub mod bank;
pub mod bookmark;
mod business;
pub mod closure;
pub mod credit;
pub mod customer;
pub mod division;
pub mod endpoint;
pub mod envelope;
mod event;
mod feature;
pub mod handle;
pub mod lists;
mod loan;
pub mod merchant;
mod message;
mod model;
pub mod offer;
pub mod repayment;
pub mod risk;
pub mod score;
pub mod service;
pub mod service_order;
mod stored;
pub mod tables;

pub use business::{Business, has_merchant, merchant_of, recipients};
pub use event::risk::Judged;
pub use event::{EventKind, WholeEvent};
pub use message::household;
pub use model::calendar::{BusinessDate, Month};
pub use model::external::ExternalResult;
pub use model::pause::LastRestore;
pub use model::rate::{Fee, PPM, Rate, RateError};
pub use model::refused::Refused;
pub use model::restore::may_be_lost;
pub use model::used::Used;
