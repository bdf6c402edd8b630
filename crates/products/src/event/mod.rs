//! The events that accounts receive.
//!
//! A merchant gets each change of a charge, a payer each change of a repayment, a sender those of
//! an envelope, and both sides those of an offer. An account also gets its card bills, its
//! postings, and changes to its customer record, its status and its holds.

pub(crate) mod charge;
pub(crate) mod closure;
pub(crate) mod credit;
mod kind;
pub(crate) mod level;
pub(crate) mod repayment;
pub(crate) mod risk;
pub(crate) mod score;
pub(crate) mod service;
pub(crate) mod service_order;
mod stored;
pub(crate) mod wallet;

pub use kind::{EventKind, WholeEvent};
