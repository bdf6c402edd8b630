//! Replicates the ledgers: Raft groups over paycore's own synced log, with checkpoints in sled or
//! redb.
//!
//! This crate decides *when* a batch is applied: after a majority of replicas has synced it, and in
//! the same order on every replica. The `ledger` crate decides what the batch does. This crate also
//! serves queries of a shard's accounts, orders and history ([`Replica`]), because they span memory
//! and disk. Callers see terms and log indexes ([`Leadership`], [`Applied`], [`ReplicaStatus`]),
//! but take no part in elections or replication.
//!
//! # Shards and groups
//!
//! A **shard** is one ledger with its history files, called *volumes*. An account's id determines
//! its shard permanently. A **group** is one Raft log that carries a contiguous range of shards. It
//! is the unit of leadership, placement and threading. Groups can be split and merged.
//!
//! The two are separate because a log entry is expensive and a request in it is cheap. An entry
//! costs a sync on three disks and a dozen task switches, whether it has one request or two
//! thousand. With a log for each of 16 shards, a cross-shard payment takes three nearly empty
//! entries: the debit, the credit and the confirmation. With one log, it is one request in a full
//! entry. So a small cluster has one group, and a large one about as many as it has busy cores.
//!
//! # The path of an entry
//!
//! ```text
//!  Group::propose ─▶ openraft ─▶ log store ─▶ one file stream and one sync for all groups of the node
//!                       ├──────▶ transport ─▶ the followers
//!                       ▼ committed
//!                    machine ─▶ apply: distribute the requests to the shards
//!                                 │  joint step   GroupEntry::apply: shard 0 debits A, shard 1 credits B
//!                                 │  rounds       Ledger::apply: the remaining messages, and their replies
//!                                 │  (before each step, a shard fetches the records it needs from its volumes)
//!                                 ├──▶ spill: a shard's recent history is written into a volume
//!                                 └──▶ checkpoint: all shards at one entry; the log is purged
//! ```
//!
//! Start reading at `group/propose.rs` and `group/apply.rs`.
//!
//! Shards exchange messages through numbered channels, whether or not they share a group. Inside a
//! group, every replica delivers the messages itself during apply. Between groups, the leader's
//! relay (in the `shard` crate) sends them into the other log. During a split or a merge a message
//! may take both routes, and is still applied only once. Most payments inside a group need no
//! message at all: see [`ledger::GroupEntry`].
//!
//! A *step* is one batch applied to one shard. A shard may take several steps in one entry, or
//! none, so it numbers them itself. Transfer names, cursors and volumes use step numbers, which
//! keep rising when the shard changes its group. Only in a group of epoch 0, which has one shard,
//! does the step number equal the log index.
//!
//! # Splits and merges
//!
//! A group never gains or loses a shard. It *ends* with an entry called its *seal*, and new groups
//! of a higher *epoch* continue from exactly that state on the same nodes. So apply, snapshots and
//! a leader's queues never deal with a changing set of shards.
//!
//! ```text
//!  epoch 1   0-15 ────────── seal
//!  epoch 2                    ├─ 0-7  ─────────────── seal ─┐
//!                             └─ 8-15 ──────── yield ───────┤
//!  epoch 3                                                  └─ 0-15 ──────▶
//! ```
//!
//! A shard never has two owners (I17), because a successor starts only from committed seals, and a
//! sealed group applies no request and confirms no read. Ordinary membership changes then move the
//! new groups to other nodes. `group/seal.rs` has the rules, `node/regroup.rs` the leaders' part,
//! and `node/hand_over.rs` every replica's part, including crash recovery.
//!
//! # Modules
//!
//! | Module | Job |
//! | --- | --- |
//! | `shard` | A ledger and its files, independent of Raft |
//! | `raft` | openraft's types made concrete, their encoding, and its log store |
//! | `group` | One group's replica: proposals, apply, reads, checkpoints, snapshots and archiving |
//! | `replica` | Queries of one shard |
//! | `peers`, `transport` | What a node knows of the other nodes, the peer protocol, and its connections |
//! | `node`, `placement` | Opens, starts, moves, splits and merges the groups of one process; places those of a new cluster |
//! | `workers`, `background`, `offload` | The threads that run groups, long reads and blocking work |
//! | `clock`, `backup` | Cluster time; backups and restores |
//! | `space`, `stop` | The disk reserve; stopping the node on a fault |
//! | `meter`, `stall`, `failpoint` | Metrics, the causes of pauses, and fault injection |
//!
//! # Invariants
//!
//! - No write is acknowledged before a majority has synced it (A8). Each entry takes effect once: a
//!   restart replays only the entries after the checkpoint that it loads.
//! - A disk error, an unreadable entry or a ledger panic stops the node, and never becomes an
//!   outcome ([`StopReason`]).
//! - A node whose peers remember a vote or an entry that its disk has lost does not start. It
//!   checks before it votes ([`Node::start`]).
//! - No openraft type is part of this crate's API.

#[cfg(test)]
extern crate self as consensus;

mod background;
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
pub use config::{
    ArchiveOptions, CheckpointOptions, NodeConfig, ScrubOptions, SpaceOptions, StoreKind, Timing,
};
pub use group::Group;
pub use group::apply::ShardEffects;
pub use group::leadership::Leadership;
pub use group::propose::{Applied, BATCH_BYTES_MAX, ProposeError, Refused, Stages};
pub use group::reads::ReadError;
pub use group::status::ReplicaStatus;
pub use meter::Meter;
pub use node::{
    AddressBook, Change, ChangeError, Changed, DrainError, Ground, Node, OpenError, Overview,
    PeerOverview, Regroup, RegroupError, Replicas, Vitals, has_roster, has_test_clock,
    recorded_shard_count,
};
pub use offload::Offload;
pub use peers::shard_lane::{BatchHandler, ShardLane, ShardLaneError};
pub use peers::witness::Forgotten;
pub use raft::DiskId;
pub use replica::Replica;
pub use replica::archive::{GiveUpError, HistoryStatus};
pub use replica::tenant_events::ListedEvent;
pub use shard::revocations::{Revocations, RevocationsAfter};
pub use stop::StopReason;
pub use storage::store::{Fill, Keep, ObjectStore};
pub use transport::{Certified, PeerService, PeerTls, Roads, tune};
pub use workers::Worker;
