//! Lists across shards, on real processes whose history is partly in volumes.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    reason = "a test that cannot go on has failed"
)]

mod filters;
mod paging;
mod polling;
mod writer;
