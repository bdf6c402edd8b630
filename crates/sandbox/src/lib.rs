//! Plays abnormal payment scenarios against a merchant's webhook receiver.
//!
//! ```text
//! scenario ──HTTP API──▶ disposable cluster ──▶ tap ──▶ simulated bank
//!    │                          └──webhooks──▶ tap
//!    └──takes each webhook from the tap, and passes it on──▶ the merchant's receiver
//! ```
//!
//! The cluster is made of real processes, so the receiver gets the very bytes that a node sends. Each
//! webhook stops at a tap first. That lets a scenario lose, repeat, reorder or forge it, and ties every
//! answer of the receiver to one scenario.

mod api;
mod cluster;
mod command;
mod keys;
mod receiver;
mod report;
mod scenarios;
mod session;
mod tap;
mod wait;

pub use command::{Args, run};
