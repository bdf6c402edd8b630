//! Multi-node tests. They share one binary, because compiling and linking a node takes longer than
//! most of them.

#![allow(
    clippy::arithmetic_side_effects,
    clippy::indexing_slicing,
    clippy::unwrap_used,
    reason = "tests, and what they share"
)]

mod cluster;
mod groups;
mod history;
mod leaders;
mod membership;
mod recovery;
mod support;
