//! `paycore sandbox adapter`: examines a bank adapter from outside, as `docs/reference/bank-protocol.md` describes it.
//!
//! The check plays a cluster, also one that is restored or forged. It shares no request with a real one, so that it tests the page.
//!
//! Invariant: it never fences a real cluster. Every payment and every recovery names a cluster of the check's own, except in the one
//! scenario that `--unnamed fence` asks for.

mod check;
mod command;
mod connection;
mod daily_file;
mod payments;
mod recovery;

pub(crate) use command::{Args, examine};
