//! The calls of the public API, one file for each product or family. The gRPC and HTTP listeners share them.

mod annotations;
pub(crate) mod audit;
mod audit_log;
mod bill_rows;
pub(crate) mod bills;
mod bookmarks;
pub(crate) mod buckets;
pub(crate) mod cards;
pub(crate) mod charges;
mod clock;
mod closures;
mod credit;
pub(crate) mod customers;
mod dispatch;
pub(crate) mod envelopes;
pub(crate) mod events;
mod lists;
pub(crate) mod offers;
mod onboarding;
pub(crate) mod passwords;
pub(crate) mod payments;
pub(crate) mod payroll;
pub(crate) mod read_all;
mod refunds;
pub(crate) mod repayments;
mod scores;
mod security;
mod service_orders;
pub(crate) mod suspense;
pub(crate) mod turn;
mod wallets;

pub(crate) use dispatch::Services;
mod transfers;
