//! Accounts, and the commands that move money between them.
//!
//! An `account` is a small value that is copied. A command computes each account as it would be afterwards, and any of those
//! steps may reject. Only then does it write them all, as one balanced journal, so nothing is ever rolled back. `transfer` is
//! the shortest example. `plain_transfer` is a short path to the same result.
//!
//! A `hold` reserves part of a balance until it is posted, voided or expires. `isolation` decides which tenants may pay each
//! other, and `protection` which debits need an authorization.

pub(crate) mod account;
pub(crate) mod active_holds;
pub(crate) mod buckets;
pub(crate) mod closing;
mod expiry;
#[cfg(next_level)]
pub(crate) mod extend;
pub(crate) mod freeze_orders;
pub(crate) mod funding;
pub(crate) mod hold;
mod hold_commands;
pub(crate) mod isolation;
mod lifecycle;
pub(crate) mod owner;
pub(crate) mod payment_meter;
pub(crate) mod plain_transfer;
pub(crate) mod protection;
mod reverse;
pub(crate) mod signatures;
pub(crate) mod system_rows;
pub(crate) mod total_changes;
pub(crate) mod transfer;
