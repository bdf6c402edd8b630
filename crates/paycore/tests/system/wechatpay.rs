//! The WeChat Pay API v3 listener, as a process of its own in front of a real cluster.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    reason = "a test that cannot go on has failed"
)]

mod certificates;
mod formats;
mod notifications;
mod requests;
mod sdks;
mod site;
