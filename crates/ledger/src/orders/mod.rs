//! Orders: money that a product keeps for a while, such as a red envelope or a charge.
//!
//! To the ledger, an `order` is a balance, a deadline and opaque bytes. On each trigger it asks the
//! `product` for a `step`: the next bytes and a list of effects. `execution` checks the step and
//! carries it out. A product never writes an account, so a mistake in a business rule cannot
//! unbalance the books.
//!
//! Invariant: each control account's balance is the sum of its open orders' balances (I5).

pub(crate) mod dormancy;
pub(crate) mod execution;
pub(crate) mod mailbox;
pub(crate) mod movement;
pub(crate) mod new_share;
pub(crate) mod open_orders;
pub(crate) mod order;
pub(crate) mod product;
pub(crate) mod receivables;
pub(crate) mod sent;
pub(crate) mod step;
pub mod unclaimed;
