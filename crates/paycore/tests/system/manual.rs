//! Tests of the manual: its examples run, its links resolve, and it uses standard terms.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    reason = "a test that cannot go on has failed"
)]

mod demo;
mod examples;
mod links;
mod page;
mod runbooks;
mod sdk_example;
mod shell;
mod tutorial;
mod webhook_example;
mod wechatpay_example;
mod wording;
