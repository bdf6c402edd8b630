//! What a node is told at its start.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use ledger::{Products, Shards, Time};
use storage::log;
use storage::store::{Backend, DiskStore, Files, MemoryStore, StateStore};

use crate::meter::Meter;
use crate::transport::PeerTls;

/// How a node of a cluster runs its groups.
#[derive(Clone, Debug)]
pub struct NodeConfig {
    /// This node. Never given again to another data directory.
    pub node_id: u64,
    /// Everything the node keeps: `log/`, and a directory for each shard.
    pub data_dir: PathBuf,
    /// All nodes, this one included, and where each listens for its peers (`host:port`).
    pub peers: BTreeMap<u64, String>,
    /// How many shards the cluster has, for ever.
    pub shards: Shards,
    /// How many groups a new cluster has. `None`: one for each shard.
    pub groups: Option<u16>,
    /// The product rules that every ledger of the node applies. They must be the same on all nodes.
    pub products: &'static dyn Products,
    /// Replicas of each group in a new cluster, as far as there are nodes.
    pub replicas: usize,
    /// The zone of each node that has one.
    pub zones: BTreeMap<u64, String>,
    /// How long a group and its nodes must have been stable before its lead moves to a less busy node. `None`: it never does.
    pub spread_leaders_after: Option<Duration>,
    /// The cluster exists, and the node joins it: it keeps nothing before a leader sends it something, and makes no group.
    pub joins: bool,
    /// The cluster has a test clock. In a new cluster it starts at this time.
    pub test_clock: Option<Time>,
    /// Where checkpoints are kept.
    pub store: StoreKind,
    /// When checkpoints are made.
    pub checkpoint: CheckpointOptions,
    /// The sizes of the log.
    pub log: log::Options,
    /// Bytes that may wait for the log's writer.
    pub log_queue_bytes: u64,
    /// How much of the disk stays free.
    pub space: SpaceOptions,
    /// How often everything on the disk is read again.
    pub scrub: ScrubOptions,
    /// How quickly a dead leader is noticed.
    pub timing: Timing,
    /// How peers are dialled with TLS; `None` for plaintext.
    pub tls: Option<PeerTls>,
    /// Where it counts what it does.
    pub meter: Meter,
    /// The single-threaded runtimes that the groups are spread over. Without any, they run where the node is started.
    pub workers: Vec<tokio::runtime::Handle>,
}

impl NodeConfig {
    /// A configuration with the usual sizes and times.
    #[must_use]
    pub fn new(
        node_id: u64,
        data_dir: PathBuf,
        peers: BTreeMap<u64, String>,
        shards: Shards,
        products: &'static dyn Products,
    ) -> Self {
        Self {
            node_id,
            data_dir,
            peers,
            shards,
            groups: None,
            products,
            replicas: REPLICAS,
            zones: BTreeMap::new(),
            spread_leaders_after: None,
            joins: false,
            test_clock: None,
            store: StoreKind::default(),
            checkpoint: CheckpointOptions::default(),
            log: log::Options::default(),
            log_queue_bytes: log::WriterOptions::default().queue_bytes_max,
            space: SpaceOptions::default(),
            scrub: ScrubOptions::default(),
            timing: Timing::default(),
            tls: None,
            meter: Meter::default(),
            workers: Vec::new(),
        }
    }

    /// Divides a memory budget into twelfths: eight for recent history, and one each for the log's cache, its queue and the leaders'
    /// queues. One is left for sorting a spill.
    pub const fn set_memory(&mut self, bytes: u64) {
        let twelfth = bytes / 12;
        self.checkpoint.history_bytes_max = twelfth.saturating_mul(8);
        (self.log.cache_bytes, self.log_queue_bytes) = (twelfth, twelfth);
    }
}

/// When a group's next checkpoint is due.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CheckpointOptions {
    /// Bytes of batches since the last one, at the least. 256 MiB: half a second of writing for some seconds of replay.
    pub log_bytes_min: u64,
    /// And at the least so many times the last image: a large shard is not rewritten for every few transfers.
    pub image_factor: u64,
    /// But no more than this, or half of the image where that is more: a restart applies them again, a hundred megabytes in
    /// three seconds.
    pub replay_bytes_max: u64,
    /// In any case when the group's oldest entry keeps so many bytes of the node's log from being removed.
    pub log_held_bytes_max: u64,
    /// So many bytes of batches since the last image, and twice what makes the next one due, are all that a restart is given: then
    /// the leader takes nothing more until it is written.
    pub gathered_bytes_max: u64,
    /// Before that, history is spilled after so many bytes of batches. 32 MiB: memory has three to five times as many.
    pub spill_bytes: u64,
    /// With so many the spill is late, and nothing more is applied until the one before is written: memory has the history of twice as
    /// many at the most. 40 MiB, and no less than [`Self::spill_bytes`].
    pub spill_bytes_max: u64,
    /// Memory for the recent history of all the node's shards together.
    pub history_bytes_max: u64,
    /// How often this is looked at.
    pub look_every: Duration,
}

impl Default for CheckpointOptions {
    fn default() -> Self {
        Self {
            log_bytes_min: 256 << 20,
            image_factor: 2,
            replay_bytes_max: 320 << 20,
            log_held_bytes_max: 1 << 30,
            gathered_bytes_max: 1 << 30,
            spill_bytes: 32 << 20,
            spill_bytes_max: 40 << 20,
            history_bytes_max: 512 << 20,
            look_every: Duration::from_millis(250),
        }
    }
}

/// How much of the disk stays free. Below either bound nothing more is proposed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SpaceOptions {
    /// Bytes: a checkpoint in the making, and log segments prepared ahead. 1 GiB.
    pub free_bytes_min: u64,
    /// In a hundred: file systems grow slow and fragment when they are fuller. 5.
    pub free_percent_min: u8,
}

impl Default for SpaceOptions {
    fn default() -> Self {
        Self { free_bytes_min: 1 << 30, free_percent_min: 5 }
    }
}

/// How often everything on the disk is read again, to find what has rotted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ScrubOptions {
    /// From the beginning of a pass to that of the next, if it has ended by then. A day.
    pub every: Duration,
    /// So fast at the most; never, when it is 0. 16 MiB: a terabyte in a day, and a disk that hardly notices.
    pub bytes_per_second: u64,
}

impl Default for ScrubOptions {
    fn default() -> Self {
        Self { every: Duration::from_secs(24 * 60 * 60), bytes_per_second: 16 << 20 }
    }
}

/// One may die, and the rest still outvote it.
const REPLICAS: usize = 3;

/// The state store behind checkpoints.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum StoreKind {
    /// sled, written once and then only read.
    #[default]
    Sled,
    /// redb, used the same way. Checkpoints of either are read whatever stands here.
    Redb,
    /// Memory: for simulations and throw-away nodes. Nothing survives the process.
    Memory,
}

impl StoreKind {
    /// The store itself.
    pub(crate) fn on(self, files: &Arc<dyn Files>) -> Arc<dyn StateStore> {
        let writes = match self {
            Self::Sled => Backend::Sled,
            Self::Redb => Backend::Redb,
            Self::Memory => return Arc::new(MemoryStore::default()),
        };
        Arc::new(DiskStore::new(Arc::clone(files), writes))
    }
}

/// Raft's times.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Timing {
    /// Between two heartbeats.
    pub heartbeat_ms: u64,
    /// A follower that hears nothing stands for election after this, at the earliest: three heartbeats past half of the
    /// latest, or later. The first half is the leader's lease, and what is drawn comes on top of it.
    pub election_min_ms: u64,
    /// And after this at the latest.
    pub election_max_ms: u64,
    /// How long a follower may take to check and install a snapshot.
    pub install_snapshot_ms: u64,
}

impl Default for Timing {
    fn default() -> Self {
        Self {
            heartbeat_ms: 200,
            election_min_ms: 1_600,
            election_max_ms: 2_000,
            // 1.3 GB are written, synced and read again in 10 s on a slow disk; a shard may be some times larger.
            install_snapshot_ms: 120_000,
        }
    }
}
