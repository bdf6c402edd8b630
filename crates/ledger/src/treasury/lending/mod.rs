//! The cap on how much of the operator's money a tenant's credit lines have out.
//!
//! The meta group keeps each cap, and hands out a part of what is free as *allowances*. A shard
//! lends from its allowance without asking, and reports afterwards. A request that exceeds the
//! allowance waits unexecuted while the meta group decides, and is then executed from the start.
//! The meta group recalls the allowances if they are in the way, so all of a cap can be used.
//!
//! Repayments return to the meta group and never to an allowance. Otherwise a shard could lend them
//! again while the tenant is above a lowered cap.
//!
//! Invariants:
//! - A shard lends only what the meta group has handed to it.
//! - The meta group hands out only the cap, less the reported use and the unreported allowances.

mod allowance;
mod pool;
mod state;
mod waiting;

pub(crate) use state::{Lending, Waiter};
