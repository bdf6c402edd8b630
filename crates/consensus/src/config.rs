//! A node's startup configuration.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::num::NonZeroU64;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use ledger::{Products, Shards, Time};
use storage::log;
use storage::store::{
    Backend, DiskStore, Files, LogTimeMs, MemoryStore, ObjectStore, Periods, StateStore,
    VolumeFacts,
};

use crate::meter::Meter;
use crate::transport::PeerTls;

#[derive(Clone, Debug)]
pub struct NodeConfig {
    /// Never reused for another data directory.
    pub node_id: u64,
    /// Holds all of the node's data: `log/`, and a directory for each shard.
    pub data_dir: PathBuf,
    /// The peer address (`host:port`) of every node, including this one.
    pub peers: BTreeMap<u64, String>,
    /// Fixed when the cluster is created.
    pub shards: Shards,
    /// How many groups a new cluster has. `None`: one for each shard.
    pub groups: Option<u16>,
    /// The product rules that every ledger of the node applies. They must be the same on all nodes.
    pub products: &'static dyn Products,
    /// Replicas per group in a new cluster, capped at the number of nodes.
    pub replicas: usize,
    /// The replica count that a leader enforces: it refuses to take a group below this many voters.
    pub voters_min: usize,
    /// The zone of each node that has one.
    pub zones: BTreeMap<u64, String>,
    /// The zones that should lead, the best first. A node's *rank* is the place of its zone here, and all other nodes
    /// share the last rank.
    pub leader_zones: Vec<String>,
    /// How long a group and its nodes must be stable before its leadership moves to a less busy
    /// node, and a node before it gets a leadership for its rank. `None` disables both.
    pub spread_leaders_after: Option<Duration>,
    /// The node joins an existing cluster. It creates no group, and has no replica until a leader
    /// sends it one.
    pub joins: bool,
    /// The cluster has a test clock. In a new cluster it starts at this time.
    pub test_clock: Option<Time>,
    pub store: StoreKind,
    pub checkpoint: CheckpointOptions,
    /// Memory for pages of volumes and of the archive.
    pub cache_bytes: u64,
    pub archive: Option<ArchiveOptions>,
    pub log: log::Options,
    /// The maximum number of bytes queued for the log's writer.
    pub log_queue_bytes: u64,
    pub space: SpaceOptions,
    pub scrub: ScrubOptions,
    pub timing: Timing,
    /// TLS for outgoing peer connections. `None` means plaintext.
    pub tls: Option<PeerTls>,
    pub meter: Meter,
    /// The single-threaded runtimes that the groups are spread over. If empty, the groups run on
    /// the runtime that starts the node.
    pub workers: Vec<tokio::runtime::Handle>,
}

impl NodeConfig {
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
            voters_min: 1,
            zones: BTreeMap::new(),
            leader_zones: Vec::new(),
            spread_leaders_after: None,
            joins: false,
            test_clock: None,
            store: StoreKind::default(),
            checkpoint: CheckpointOptions::default(),
            cache_bytes: 64 << 20,
            archive: None,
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

    /// Divides a memory budget: half for recent history, an eighth for the filters of keys, and a
    /// twelfth each for the volumes' cache, the log's cache, the log's queue and the leaders'
    /// queues. The rest is left for sorting.
    pub const fn set_memory(&mut self, bytes: u64) {
        self.checkpoint.history_bytes_max = bytes / 2;
        [self.cache_bytes, self.log.cache_bytes, self.log_queue_bytes] = [bytes / 12; 3];
    }
}

/// The [rank](NodeConfig::leader_zones) of a node in this zone.
pub(crate) fn rank(leader_zones: &[String], zone: Option<&String>) -> usize {
    leader_zones.iter().position(|it| Some(it) == zone).unwrap_or(leader_zones.len())
}

/// Where old history goes, and when.
#[derive(Clone, Debug)]
pub struct ArchiveOptions {
    pub store: Arc<dyn ObjectStore>,
    /// History is archived once it is this old, in log time.
    pub after_ms: NonZeroU64,
}

impl ArchiveOptions {
    /// Longer periods make fewer objects for a statement to read, and keep more history on disk.
    const PERIOD_MS_MAX: NonZeroU64 = NonZeroU64::new(30 * 86_400_000).expect("it is not zero");

    pub(crate) fn is_external(&self) -> bool {
        self.store.location().is_some()
    }

    /// A period of whole days begins with a business day.
    pub(crate) fn periods(&self) -> Periods {
        let origin = LogTimeMs(ledger::days::Date::at(Time(86_400_000)).start().0);
        Periods { len_ms: self.after_ms.min(Self::PERIOD_MS_MAX), origin }
    }

    /// When all of a volume's period is old enough.
    pub(crate) fn due(&self, volume: &VolumeFacts) -> Time {
        let periods = self.periods();
        let start = Time(periods.of(volume.interval.last_ms).0);
        start.plus_ms(periods.len_ms.get()).plus_ms(self.after_ms.get())
    }
}

/// When a group's next checkpoint is due.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CheckpointOptions {
    /// The minimum size of the batches between two checkpoints. Default 256 MiB: half a second of
    /// writing saves several seconds of replay.
    pub log_bytes_min: u64,
    /// The batches must also reach this multiple of the last image's size. A store writes about 1.5
    /// bytes for each byte of an image, so with 2 the checkpoints cost less than the log.
    pub image_factor: u64,
    /// A checkpoint is always due when the group's oldest entry keeps this many bytes of the node's
    /// log from being removed. `None` lets the bound follow the size of the node's images.
    pub log_held_bytes_max: Option<u64>,
    /// Bounds the replay at a restart. The leader refuses proposals while the batches since the
    /// last image exceed both this and twice the checkpoint threshold.
    pub gathered_bytes_max: u64,
    /// Between checkpoints, history is spilled after this many bytes of batches. Default 32 MiB,
    /// which takes three to five times as much memory.
    pub spill_bytes: u64,
    /// At this many bytes, apply waits until the previous spill is written. Memory thus holds the
    /// history of at most twice this amount. Default 40 MiB. Must be at least
    /// [`Self::spill_bytes`].
    pub spill_bytes_max: u64,
    /// Memory for the recent history of all the node's shards together.
    pub history_bytes_max: u64,
    /// How often to check whether a checkpoint is due.
    pub look_every: Duration,
}

impl Default for CheckpointOptions {
    fn default() -> Self {
        Self {
            log_bytes_min: 256 << 20,
            image_factor: 2,
            log_held_bytes_max: None,
            gathered_bytes_max: 1 << 30,
            spill_bytes: 32 << 20,
            spill_bytes_max: 40 << 20,
            history_bytes_max: 512 << 20,
            look_every: Duration::from_millis(250),
        }
    }
}

/// The free disk space to preserve. Proposals are refused below either bound.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SpaceOptions {
    /// Covers a checkpoint in progress and preallocated log segments. Default 1 GiB.
    pub free_bytes_min: u64,
    /// Nearly full file systems become slow and fragmented. Default 5.
    pub free_percent_min: u8,
}

impl Default for SpaceOptions {
    fn default() -> Self {
        Self { free_bytes_min: 1 << 30, free_percent_min: 5 }
    }
}

/// The schedule of the scrub, which rereads everything on disk to find bit rot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ScrubOptions {
    /// The minimum time between the starts of two passes. Default one day.
    pub every: Duration,
    /// The maximum read rate; 0 disables the scrub. Default 16 MiB, which covers a terabyte a day
    /// with little load.
    pub bytes_per_second: u64,
}

impl Default for ScrubOptions {
    fn default() -> Self {
        Self { every: Duration::from_secs(24 * 60 * 60), bytes_per_second: 16 << 20 }
    }
}

/// Tolerates one failed node.
const REPLICAS: usize = 3;

/// The state store behind checkpoints.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum StoreKind {
    /// sled, written once and then only read.
    #[default]
    Sled,
    /// redb, used the same way. Checkpoints of both kinds are readable regardless of this setting.
    Redb,
    /// Memory: for simulations and throw-away nodes. Nothing survives the process.
    Memory,
}

impl StoreKind {
    pub(crate) fn on(self, files: &Arc<dyn Files>) -> Arc<dyn StateStore> {
        let writes = match self {
            Self::Sled => Backend::Sled,
            Self::Redb => Backend::Redb,
            Self::Memory => return Arc::new(MemoryStore::default()),
        };
        Arc::new(DiskStore::new(Arc::clone(files), writes))
    }
}

/// Raft's timeouts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Timing {
    pub heartbeat_ms: u64,
    /// The minimum time without a message from a leader before a follower starts an election. Must
    /// be at least half of the maximum plus three heartbeats: that half is the leader's lease, and
    /// the random timeout is added to it.
    pub election_min_ms: u64,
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
            // A slow disk writes, syncs and rereads 1.3 GB in 10 s, and a shard may be several
            // times larger.
            install_snapshot_ms: 120_000,
        }
    }
}
