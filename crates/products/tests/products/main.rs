//! The product rules on real ledgers, one module for each product.

mod annotations;
mod another_day;
mod audit_log;
mod bad_inputs;
mod buckets;
mod card_payments;
mod charges;
mod closures;
mod credit;
mod customers;
mod dormancy;
mod encoding;
mod endpoints;
mod envelopes;
mod handles;
mod holds;
mod households;
mod joint_steps;
mod layers;
mod layouts;
mod level_5;
mod lines;
mod lists;
mod midnight;
mod next_level;
mod offers;
mod onboarding;
mod payments;
mod recovery;
mod references;
mod repayments;
mod replay;
mod restrictions;
mod risk;
mod schedules;
mod scores;
mod senders;
mod service_orders;
mod transactions;
mod treasury;
mod unclaimed;
mod wallets;
mod worked_examples;

mod cluster;
#[path = "../../../ledger/tests/ledger/group_replay.rs"]
mod group_replay;
#[path = "../../../ledger/tests/ledger/hex.rs"]
#[allow(clippy::unwrap_used, reason = "a test that panics has failed")]
mod hex;
#[path = "../../../ledger/tests/layering/mod.rs"]
mod layering;
#[path = "../../../ledger/tests/mutants/mod.rs"]
mod mutants;
mod operations;
#[path = "../../../ledger/tests/sample/properties.rs"]
mod properties;
#[path = "../../../ledger/tests/sample/mod.rs"]
mod sample;
mod scene;
#[path = "../../../ledger/tests/world/mod.rs"]
mod world;
