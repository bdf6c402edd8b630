//! A cluster of real processes: nodes and a gateway, each the binary itself, with files on the disk.
//! Start one with [`Cluster::builder`].

#![allow(
    dead_code,
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    reason = "a test that cannot go on has failed; each test file uses its part"
)]

pub(crate) mod bank;
pub(crate) mod bucket;
pub(crate) mod collector;
pub(crate) mod mock_server;
pub(crate) mod payments;
pub(crate) mod proxy;
pub(crate) mod receiver;
#[path = "../../../ledger/tests/sample/mod.rs"]
pub(crate) mod sample;
pub(crate) mod sim;

mod builder;
mod cluster;
mod commands;
mod demo;
mod http;
mod shared;
mod status;
mod topology;
mod wait;

#[allow(unused_imports, reason = "each test binary uses its part")]
pub(crate) use self::{
    builder::Builder,
    cluster::Cluster,
    http::{ask, get, late_claim, post, post_without_key},
    shared::Shared,
    topology::free,
    wait::{PATIENCE, until},
};

/// The binary under test. Clusters run `PAYCORE_TEST_BINARY` instead, if that is set.
pub(crate) const BINARY: &str = env!("CARGO_BIN_EXE_paycore");
