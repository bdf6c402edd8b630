//! The ledger through its public API: scripts, a model, encodings, channels and cuts.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    reason = "a test that panics has failed"
)]

mod bad_inputs;
mod channels;
mod currencies;
mod denials;
mod direct_memos;
mod directory;
mod encoding;
mod group_log;
mod images;
mod initial_tables;
mod journal;
mod keys;
mod layers;
mod levels;
mod limits;
mod messages;
mod model;
mod next_level;
mod scripts;
mod state_cuts;
mod statements;
mod steps;
mod transactions;
mod value_dates;
mod whole_cuts;

mod group_replay;
mod hex;
#[path = "../layering/mod.rs"]
mod layering;
#[path = "../mutants/mod.rs"]
mod mutants;
mod net;
#[path = "../sample/properties.rs"]
mod properties;
mod receivables;
#[path = "../sample/mod.rs"]
mod sample;
mod samples;
mod wholes;
#[path = "../world/mod.rs"]
mod world;
