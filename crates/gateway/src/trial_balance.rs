//! A tenant's trial balance, built from reads alone so that it costs a payment nothing.
//!
//! All tenants share a shard's system accounts, so a tenant's own accounts do not add up to zero.
//! The other half of its books is the *counterparts* of its postings: opening balances, products,
//! banks and other tenants. The two halves come from different records, which makes their
//! agreement a real check:
//!
//! 1. A cut gives a place in each shard's journal. No money has arrived before it that left after it.
//! 2. The accounts are read in pages, each with the balances of a later step.
//! 3. The tenant's postings are read. Those after the cut or the period are taken back out of the
//!    accounts' balances. The others are added to their counterparts.
//!
//! Both postings of a payment between the tenant's own accounts have the counterpart `in_transit`,
//! and cancel out once both are booked.

mod carried;
mod reporter;
mod scan;
mod worksheet;

pub(crate) use self::reporter::Reporter;
pub(crate) use self::scan::Scan;
pub(crate) use self::worksheet::Worksheet;
