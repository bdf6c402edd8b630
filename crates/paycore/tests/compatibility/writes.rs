//! What a write answers and how often it pays, by entry point, credential, retry and feature level.
//!
//! The tests start from a release's stored cluster, raise its level and let a day pass. They use only the public API, so
//! `PAYCORE_TEST_BINARY` can run them on another build.

mod answers;
#[allow(dead_code, reason = "only its gRPC call is needed here")]
#[path = "../system/writes/connection.rs"]
mod connection;
mod entry;
mod late;
mod races;
mod resends;
mod scene;
mod script;
mod site;
