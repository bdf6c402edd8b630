//! A model of a borrower, computed one day at a time. It shares no code with the product, and has
//! its own calendar.
//!
//! Bills are due after 8 days, the daily rates are 500 ppm, the minimum is 10 %, and costs are
//! capped at 24 %. The simulator checks its credit lines against this model too.

#![allow(dead_code, reason = "the simulator uses only a part")]
#![allow(
    clippy::unwrap_used,
    clippy::arithmetic_side_effects,
    clippy::indexing_slicing,
    reason = "a panic fails the check"
)]

mod borrower;
mod plan;

pub(crate) use borrower::{Borrower, Rules};
pub(crate) use plan::{Early, Price};
