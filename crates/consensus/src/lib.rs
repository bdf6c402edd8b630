//! Replicates the ledgers: Raft groups over a synced log of our own, with checkpoints in sled.
//!
//! This crate decides *when* a ledger's one function is called: once a majority of replicas has the batch on disk, and in the same
//! order everywhere. It knows no accounts and no money, and the crates above it know nothing of votes and log entries.
//!
//! # Shards and groups
//!
//! A **shard** is a ledger, with its history files. An account's id fixes its shard for ever. A **group** is one Raft log that carries
//! a run of neighbouring shards. It is the unit of leadership, placement and threads, and it can change.
//!
//! The two are apart because a log entry is expensive and a request in it is cheap. An entry costs a sync on three disks and a dozen
//! task switches, whether it has one request or two thousand. With a log for each of 16 shards, a payment takes three nearly empty
//! entries: the debit, the credit and the confirmation. With one log, it takes a place in one full entry. So a small cluster has one
//! group, and a large one about as many as it has busy cores.
//!
//! # The way of an entry
//!
//! ```text
//!  Group::propose ─▶ openraft ─▶ log store ─▶ one file stream and one sync for all groups of the node
//!                       ├──────▶ transport ─▶ the followers
//!                       ▼ committed
//!                    machine ─▶ apply: deal the requests out to the shards
//!                                 │  joint step   shard 0 debits A, and shard 1 credits B
//!                                 │  rounds       any messages that are left, and their answers
//!                                 ▼
//!                    each step of a shard: fetch what memory lacks ─▶ Ledger::apply
//!                                 ├──▶ spill: the shard's history goes into a volume
//!                                 └──▶ checkpoint: all shards at one entry; the log is purged
//! ```
//!
//! Shards talk through numbered channels, whether or not they share a group. Inside a group, every replica moves the messages itself
//! while it applies. Between groups, the leader relays them into the other log. A message that a regrouping sends both ways is applied
//! once. Most payments inside a group need no message at all: see [`ledger::GroupEntry`].
//!
//! A shard may take several *steps* in one entry, or none, so it counts them itself. Transfer names, cursors and volumes use steps, and
//! keep rising when the shard changes its group. Only in a group of epoch 0, which has one shard, is the step the log index.
//!
//! # Splits and merges
//!
//! A group never gains or loses a shard. It *ends*, with an entry called its seal, and new groups on the same nodes go on from exactly
//! that state. So apply, snapshots and a leader's queues never deal with a changing set of shards.
//!
//! ```text
//!  epoch 1   0-15 ────────── seal
//!  epoch 2                    ├─ 0-7  ─────────────── seal ─┐
//!                             └─ 8-15 ──────── yield ───────┤
//!  epoch 3                                                  └─ 0-15 ──────▶
//! ```
//!
//! A shard never has two owners, because a successor starts only from committed seals, and a sealed group applies no request and
//! confirms no read. Ordinary changes of membership then move the new groups to other nodes. `group/seal.rs` has the rules,
//! `node/regroup.rs` the leaders' part, and `node/hand_over.rs` what every replica does, and how it recovers from a crash.
//!
//! # Modules
//!
//! | Module | Job |
//! | --- | --- |
//! | `shard` | A ledger and its files. Knows nothing of Raft |
//! | `raft` | openraft's types made concrete, their encoding, and its log store |
//! | `group` | One group's replica: proposals, apply, reads, checkpoints and snapshots |
//! | `replica` | Queries of one shard |
//! | `peers`, `transport` | What nodes know of each other and tell each other, and how it travels |
//! | `node` | Opens, starts, moves, splits and merges the groups of one process |
//! | `workers`, `stall` | Which thread runs a group; what it waited for in a pause |
//! | `clock`, `backup` | The cluster's time; state cuts and restores |
//!
//! # Invariants
//!
//! - Nothing is answered before a majority has synced it (A8), and nothing is applied twice.
//! - A disk error, an unreadable entry or a panic of a ledger stops the node, and never becomes an outcome ([`StopReason`]).
//! - A node that has forgotten a vote or an entry takes no part. It asks its peers before it votes ([`Node::start`]).
//! - No type of openraft leaves this crate.

#[cfg(test)]
extern crate self as consensus;

pub mod backup;
mod clock;
mod config;
mod cores;
pub mod failpoint;
mod group;
pub mod meter;
#[cfg(test)]
#[path = "../../ledger/tests/mutants/mod.rs"]
mod mutants;
mod node;
mod offload;
mod peers;
mod placement;
mod raft;
mod replica;
mod runtime;
mod shard;
#[cfg(feature = "simulated")]
pub mod simulated;
mod space;
mod stall;
mod stop;
mod transport;
mod workers;

pub use clock::{
    Clock, ClockAlarm, ClusterClock, Jump, OtherJump, Reading, SystemClocks, TimeSource,
};
pub use config::{CheckpointOptions, NodeConfig, ScrubOptions, SpaceOptions, StoreKind, Timing};
pub use group::Group;
pub use group::apply::ShardEffects;
pub use group::leadership::Leadership;
pub use group::propose::{Applied, BATCH_BYTES_MAX, ProposeError, Refused, Stages};
pub use group::reads::ReadError;
pub use group::status::ReplicaStatus;
pub use meter::Meter;
pub use node::{
    AddressBook, Change, ChangeError, Changed, DrainError, Ground, Node, OpenError, Overview,
    PeerOverview, Regroup, RegroupError, Replicas, Vitals, has_test_clock, recorded_shard_count,
};
pub use offload::Offload;
pub use peers::shard_lane::{BatchHandler, ShardLane, ShardLaneError};
pub use peers::witness::Forgotten;
pub use raft::DiskId;
pub use replica::Replica;
pub use stop::StopReason;
pub use transport::{Certified, PeerService, PeerTls, Roads, tune};
pub use workers::Worker;
