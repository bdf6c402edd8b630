//! The product rules on real ledgers, one module for each product.

mod annotations;
mod audit_log;
mod bad_inputs;
mod buckets;
mod charges;
mod closures;
mod credit;
mod customers;
mod dormancy;
mod encoding;
mod endpoints;
mod envelopes;
mod lines;
mod lists;
mod next_level;
mod offers;
mod onboarding;
mod payments;
mod repayments;
mod restrictions;
mod schedules;
mod scores;
mod senders;
mod service_orders;
mod unclaimed;
mod wallets;
mod worked_examples;

mod cluster;
#[path = "../../../ledger/tests/mutants/mod.rs"]
mod mutants;
mod operations;
mod scene;
#[path = "../../../ledger/tests/world/mod.rs"]
mod world;
