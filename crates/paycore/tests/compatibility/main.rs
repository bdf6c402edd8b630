//! The two release promises: a program that follows the last release's manual keeps working, and the data of every release opens.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    reason = "a test that cannot go on has failed"
)]

mod cli_json;
mod config_keys;
mod http;
mod metrics;
mod pin_rules;
mod pins;
mod protos;
mod sdk;
mod stored;
mod upgrade;
mod wechatpay_routes;
mod writes;

#[path = "../system/phone.rs"]
#[allow(dead_code, reason = "the system tests use the rest")]
mod phone;
#[path = "../support/mod.rs"]
mod support;
