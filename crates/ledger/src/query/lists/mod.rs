//! The indexes behind a tenant's lists.
//!
//! An object gets its position, a [`crate::Sequence`], when it is created, and keeps it for life. A cursor is
//! such a position, so it stays valid whatever is written later, and on every replica.
//!
//! | Objects | Index |
//! | --- | --- |
//! | Holds and orders whose state can still change | In memory, like the objects themselves |
//! | Holds and orders in a final state, refunds, events | Child records |
//! | Accounts | Bitmaps over the account table, which is in the order of opening |
//!
//! Child records cannot be deleted, so an index of unpaid charges on disk would list every charge ever made. Instead
//! an object moves from memory to disk once, with its final state. Each state has an index for the tenant and one for
//! each account, and a list of all states is their union.
//!
//! A dormant order is on disk under its live state too, once for each state in which it has slept. Readers skip it in
//! the states that it has left.
//!
//! Invariant: once [`crate::Ledger::are_lists_ready`], each listed object is indexed under its state.

mod accounts;
mod indexing;
mod listing;
mod live;
mod query;
mod window;

pub(crate) use accounts::AccountIndex;
pub use listing::{ListKind, ListState, Listing, event_index};
pub(crate) use live::{LiveEntry, LiveIndex};
pub use query::Selection;
pub use window::{Slice, Window};
