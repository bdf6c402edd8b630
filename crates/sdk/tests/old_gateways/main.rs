//! No request reaches a gateway that would drop a part of it.

#![allow(
    clippy::arithmetic_side_effects,
    clippy::indexing_slicing,
    clippy::unwrap_used,
    reason = "a test stops at the first surprise"
)]

mod additions;
mod calls;
mod gathering;
#[path = "../support/mod.rs"]
mod support;
