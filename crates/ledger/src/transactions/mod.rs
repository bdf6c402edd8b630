//! Atomic transactions: legs between accounts of any shards, all posted or none. From feature level 3 on.
//!
//! The shard that takes the request is the *coordinator*. It runs two-phase commit over the ordinary channels:
//!
//! ```text
//! coordinator                          each other shard
//! prepares its own part    Prepare ─▶  checks its legs in order, holds what they debit, reserves what they credit
//!                          ◀─ Vote
//! decides, posts its part  Commit ──▶  posts its part, or after Abort releases it
//! gives the key an outcome ◀─ Done
//! ```
//!
//! Money between two other shards passes through the coordinator's due accounts. So a `Commit` is the only message with money
//! in it, and a cut counts it like a payment, although its amount may be negative.
//!
//! A held transaction stops after the votes. Posting it takes one more vote, in which a court's freeze can still veto it.
//! Each of its payers gets an event for each state (`events`).
//! With several payers, a `Fence` precedes the first question, and uses up the key for them (`history/other_payers.rs`).
//! A reversal is a transaction with the legs inverted. Within a group, the messages skip the channels (`apply/transaction.rs`).
//! Legs that take what their payers have need a round before all this (`sizing`).
//!
//! Invariants (I18):
//! - Only the coordinator decides, once, in its log. Until then it may time out.
//! - A prepared part never expires, keeps its accounts open, and is posted whatever has happened to them since.
//! - The reversals of a leg, with those in progress, never exceed what it paid.

mod coordinator;
mod events;
pub(crate) mod message;
pub(crate) mod open;
mod participant;
pub(crate) mod portion;
pub(crate) mod record;
pub(crate) mod reversal;
mod sizing;
