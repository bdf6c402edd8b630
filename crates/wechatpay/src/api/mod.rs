//! The calls, one module for each resource of the format.
//!
//! The format has no idempotency keys: the merchant's own numbers make a repeated request safe. The ledger enforces the same
//! numbers, so each request gets a fresh key, and one that was rejected can be sent again.

pub(crate) mod certificates;
pub(crate) mod payer;
pub(crate) mod permissions;
pub(crate) mod refunds;
pub(crate) mod service_order_view;
pub(crate) mod service_orders;
pub(crate) mod transactions;
