//! Credit lines on real processes. `products` tests the rules, and `manual` runs the tour.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    reason = "a test that cannot go on has failed"
)]

mod access;
mod berka;
mod caps;
mod cards;
mod http;
mod ids;
mod lending;
mod person;
mod rates;
mod scene;
mod servicing;
