//! Tests the gateway between its callers and a cluster. All tests share one binary, because
//! compiling and linking a gateway takes longer than most of them run.

#![allow(
    clippy::arithmetic_side_effects,
    clippy::indexing_slicing,
    clippy::unwrap_used,
    clippy::too_many_lines,
    reason = "a test stops at the first surprise, and a script is as long as its story"
)]

mod aliases;
mod bad_calls;
mod batched_calls;
mod both_apis;
mod buckets;
mod connections;
mod console;
mod conventions;
mod crowd;
mod derived;
mod directory;
mod envelope_ids;
mod events;
mod faults;
mod grpc;
mod http;
mod keys;
mod late;
#[path = "../../../ledger/tests/mutants/mod.rs"]
mod mutants;
mod openapi;
mod payroll;
mod pools;
mod readiness;
mod renewal;
mod risk;
mod sdk;
mod shares;
mod statements;
mod support;
mod threads;
mod trade_numbers;
mod unknown_fields;
mod validation;
mod wallets;
