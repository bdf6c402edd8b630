//! `paycore bank`, against a model of a bank that writes statements and reads payment orders.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    reason = "a test that cannot go on has failed"
)]

mod erasure;
mod model;
mod modelled;
mod month;
mod payouts;
mod restore;
mod tenant;
mod wires;
