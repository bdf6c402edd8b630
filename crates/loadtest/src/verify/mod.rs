//! `paycore verify`: re-checks what a run kept, without a cluster.
//!
//! A run keeps two kinds of facts: what its callers were *told* ([`facts::Ending`]), and what the ledger's own record
//! *says* ([`facts::Line`], balances). The checkers are plain values that compare the two; `bench` feeds them while it
//! reads the ledger, `verify` feeds them from files, and both get the same [`Verdict`].
//!
//! - [`once`]: each acknowledged request is found exactly once, as it was asked; no refused one is found.
//! - [`balances`]: every balance is what the record makes of it, none is negative, and their sum is what there was.
//! - [`chain`]: every line of a statement continues the one before.
//! - [`shares`]: everybody has the share of an envelope that he was told of, and nobody two.
//! - [`history`]: the same for a `history.jsonl`, and what reads in between saw.

mod balances;
mod chain;
mod command;
mod facts;
mod history;
mod kept;
mod legs;
mod once;
mod read;
mod shares;
mod transfer_index;
mod verdict;

pub(crate) use crate::bench::{Claim, Intents};
pub(crate) use balances::Balances;
pub(crate) use chain::Chain;
pub use command::{Args, run};
pub(crate) use command::{check, conclude, report_shared};
pub(crate) use facts::{Ending, Line, Requests, TransferNumber, Wanted};
pub(crate) use history::Event;
pub(crate) use history::{Call, Grab, JournalLine, Sent, envelope_account};
pub(crate) use kept::{Kept, RushRecord, StatementWriter, write_envelopes, write_shares};
pub(crate) use legs::Legs;
pub(crate) use once::Once;
pub(crate) use shares::Envelope;
pub(crate) use shares::Shares;
pub(crate) use transfer_index::TransferIndex;
pub(crate) use verdict::{Check, Verdict};
