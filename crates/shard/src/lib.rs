//! A group of shards on its leader: account actors, proposer, waiters, relay, timer.
//!
//! This crate is what lies between a gateway and the log.
//! Requests come in frames, one message a frame, and every record of a frame passes three stages:
//!
//! 1. The *actor of its account* (`account.rs`), which orders the account's requests, joins duplicates and limits a flood.
//! 2. The *group commit*, which gathers the requests of all accounts, on all the group's shards.
//! 3. A *round* (`rounds.rs`), in which the groups of a thread seal their batches into log entries.
//!
//! Messages between the group's own shards never come here: apply delivers them. Other groups send *cross-shard batches*, which
//! join the group commit like a frame's records. The *relay* (`relay.rs`) sends this group's own, one at a time to each group.
//!
//! The logic of one leader term is a plain value, the [`LeaderState`]: it is told what happened and returns effects. The
//! [`GroupRuntime`] makes one for each term and is a plain value too; actix is only its shell (`actor.rs`). Nothing here holds
//! truth (A3): when a term ends its state is dropped, and no money has moved. Every waiting caller is then told either that
//! the outcome is unknown or that nothing was proposed.

mod account;
mod actor;
mod cross_shard_batch;
mod flow;
mod frame_guard;
mod frames;
mod group_runtime;
mod leader_state;
pub mod meter;
#[cfg(test)]
#[path = "../../ledger/tests/mutants/mod.rs"]
mod mutants;
mod operations;
mod outgoing;
mod pending;
mod proposer;
mod reads;
mod recorder;
mod registrar;
mod relay;
mod rounds;
mod run;
mod search;
mod service;
mod tally;
mod trace;
mod transport;

pub use account::{AccountActor, AccountState};
pub use actor::{Addresses, Drain, GroupActor, NodeContext};
pub use cross_shard_batch::CrossShardBatch;
pub use flow::ANSWERS_MAX;
pub use frames::Answered;
pub use group_runtime::{Done, ExternalCalls, GroupRuntime, Outbound, Work};
pub use leader_state::{Effect, FrameIn, LeaderState, SessionId};
pub use meter::{Depth, Meter};
pub use operations::{Process, SettingsRecord, cluster_server};
pub use outgoing::{Books, GroupBooks};
pub use proposer::Entry;
pub use reads::answer as answer_read;
pub use registrar::Registrar;
pub use rounds::Rounds;
pub use run::{CrossShardBatchNo, Run};
pub use service::{ShardHandle, Shards, shard_server};
pub use tally::Tally;
pub use transport::{ShardTransport, mailbox, nobody_leads};
