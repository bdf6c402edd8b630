//! `paycore verify`: rechecks a run's saved files, without a cluster.
//!
//! A run saves two kinds of facts: the outcomes that callers received ([`facts::Ending`]), and the
//! ledger's own record ([`facts::Line`] and balances). The checkers compare the two, without IO.
//! `bench` feeds them while it reads the ledger, `verify` feeds them from files, and both get the
//! same [`Verdict`].
//!
//! - [`once`]: each acknowledged request is posted exactly once and as requested, and no refused
//!   one is posted.
//! - [`balances`]: every balance equals the sum of its postings, none is negative, and their total
//!   is unchanged.
//! - [`chain`]: every line of a statement continues the previous one.
//! - [`shares`]: every acknowledged envelope share exists, and no account has two of one envelope.
//! - [`history`]: the same checks for a `history.jsonl`, plus checks of its reads.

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
