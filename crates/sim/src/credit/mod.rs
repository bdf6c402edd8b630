//! The checks of a credit run.
//!
//! Only a line's shard knows the order of its refunds, confirmations and timers. So the check has
//! two halves. `promises` shows that the line's statement has exactly the clients' outcomes and the
//! bank's payments. `replay` feeds that statement to a naive model, which must arrive at the same
//! bills, autopays and debt. The model's balances are then added to those of the other workloads.

#[path = "../../../products/tests/products/lines/naive/mod.rs"]
mod naive;
mod promises;
mod replay;
mod statement;

pub(crate) use replay::{LIMIT, PERIODS, WALLET};
pub(crate) use statement::{Statement, statements};
