//! The leader's side of a group of shards: everything between a gateway and the Raft log.
//!
//! Requests arrive in *frames*, each a message with one or more encoded requests, called *records*.
//! Every record passes three stages:
//!
//! 1. The *actor of its account* (`account.rs`), which orders the account's requests, joins
//!    duplicates and limits a flood.
//! 2. The *group commit*, which gathers the requests of all accounts, on all the group's shards.
//!    Under overload it serves them by priority and by tenant, as their frames state.
//! 3. A *round* (`rounds.rs`), in which the groups of a thread seal their batches into log entries.
//!
//! A claim that comes too late for its envelope is refused before the first stage
//! (`leader_state/claims.rs`).
//!
//! Apply delivers the messages between the group's own shards, so they never come here. Other
//! groups send *cross-shard batches*, which join the group commit like a frame's records. The
//! *relay* (`relay.rs`) sends this group's own, one at a time to each group.
//!
//! The logic of one leader term is a state machine without IO, the [`LeaderState`]. The
//! [`GroupRuntime`] creates one for each term, and actix only drives that (`actor.rs`). Nothing
//! here is authoritative (A3): when a term ends, its state is dropped. Every waiting caller is then
//! told either that the outcome is unknown or that nothing was proposed.

mod account;
mod actor;
mod cross_shard_batch;
mod ended_envelopes;
mod flow;
mod forward;
mod frame_guard;
mod frames;
mod gateway_level;
mod group_runtime;
mod leader_state;
mod leases;
pub mod meter;
#[cfg(test)]
#[path = "../../ledger/tests/mutants/mod.rs"]
mod mutants;
mod operations;
mod outgoing;
mod pace;
mod pending;
mod proposer;
mod reader;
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
pub use reads::{answer as answer_read, answer_any as answer_reads};
pub use registrar::Registrar;
pub use rounds::Rounds;
pub use run::{CrossShardBatchNo, Run};
pub use service::{ShardHandle, Shards, shard_server};
pub use tally::Tally;
pub use transport::{ShardTransport, mailbox, no_leader_answer};
