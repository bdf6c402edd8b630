//! Plays abnormal payment scenarios against a merchant's code: its client in the `exam` module, and its webhook receiver
//! in the others. The `adapter` module examines a bank adapter, and needs no cluster.
//!
//! ```text
//! scenario ──HTTP API──▶ disposable cluster ──▶ tap ──▶ simulated bank
//!    │                          └──webhooks──▶ tap
//!    └──takes each webhook from the tap, and passes it on──▶ the merchant's receiver
//! ```
//!
//! The cluster is made of real processes, so the receiver gets the exact bytes that a node sends.
//! Each webhook first stops at a *tap*, a recording proxy. That lets a scenario lose, repeat,
//! reorder or forge it, and ties every response of the receiver to one scenario.

mod adapter;
mod api;
mod cluster;
mod command;
mod exam;
mod keys;
mod process_group;
mod receiver;
mod report;
mod scenarios;
mod session;
mod tap;
mod wait;

pub use command::{Args, run};
