//! The checks of a credit run.
//!
//! Only a line's shard knows in which order its refunds, confirmations and timers came. So the check
//! has two halves. `promises` shows that the line's statement has exactly what clients were told and
//! what the bank did. `replay` feeds that statement to a naive model, which must arrive at the same
//! bills, autopays and debt. The model's balances then join those of the other workloads.

#[path = "../../../products/tests/products/lines/naive/mod.rs"]
mod naive;
mod promises;
mod replay;
mod statement;

pub(crate) use replay::{LIMIT, PERIODS, WALLET};
pub(crate) use statement::{Statement, statements};
