//! Builds a node's data directory from a backup, before the node's first start.
//!
//! All initial voters of a group start at the same entry, in term 0, with a membership that lists
//! them and their disk ids. The entry's index and the disk ids are derived from the [`RestoreId`].
//! So every node knows the others before any has started, and refuses nodes of the old cluster or
//! of another restore.
//!
//! A marker file keeps a node from starting on a partly restored directory, which would otherwise
//! look like a new node's.
//!
//! The meta group's directory is updated for the new cluster: the old nodes are retired, the new
//! ones are added with their disk ids, and placement follows the topology. Shards learn of this
//! like any other directory change, except that a [`Raise`] and the restore's number are written into
//! their ledgers too. They also [end the access](Ledger::end_old_access) that may have been revoked.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use ledger::Feature;
use ledger::directory::{NodeRecord, Placement};
use ledger::{Books, GroupId, Ledger, Standing, Time};
use storage::log::{DiskId, LogError, LogWriter, RealDisk, Wal, WriterOptions};
use storage::store::{Files, LogIndex, RealFiles, StoreError};

use super::{Folder, RestoreId};
use crate::config::{NodeConfig, StoreKind};
use crate::group::checkpoint::Meta;
use crate::group::open::{Folders, shard_dir};
use crate::node::{Ground, OpenError, enclosing_data_dir, shard_count};
use crate::offload::Offload;
use crate::peers::register::Register;
use crate::peers::roster::{Known, Roster};
use crate::placement::{fingerprint, voters};
use crate::raft::log_store::LogStore;
use crate::raft::{LogId, Member, Membership, codec, log_id};
use crate::shard::image;
use crate::stop::StopSwitch;

/// A marker file for a data directory whose restore has not finished.
pub(crate) const UNFINISHED_NAME: &str = "RESTORING";

/// The name prefix of a replay's working directory, which may be inside the directory being
/// restored.
pub const WORK_PREFIX: &str = ".paycore-work-";

/// The prefix of a marker file, followed by a node id. The first start waits for that node, whose
/// restore created the [`RestoreId`].
const AWAITS_PREFIX: &str = "AWAITS-NODE-";

/// Why a restore failed. Remove the partial data directory before retrying.
#[derive(Debug, thiserror::Error)]
pub enum RestoreError {
    #[error("{} is not empty", .0.display())]
    NotEmpty(PathBuf),
    /// The directory lies inside a node's data directory.
    #[error("--data lies inside the data directory {}; choose a directory outside it", .0.display())]
    Nested(PathBuf),
    /// The configuration does not name the node, or keeps its checkpoints in memory.
    #[error("node {0} of this configuration cannot be restored")]
    NotANode(u64),
    /// The configuration has a test clock, which only a new cluster can have.
    #[error(
        "a backup cannot be restored into a cluster with a test clock; remove [test_clock] from the topology"
    )]
    TestClock,
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error("the log: {0}")]
    Log(#[from] LogError),
    #[error("the data directory: {0}")]
    Disk(#[from] io::Error),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Restored {
    pub group: u16,
    /// The last log index that the state covers.
    pub index: u64,
    /// The digest of the restored state, which is the same on every node.
    pub digest: u128,
}

/// What a cluster that will serve has from its first entry: the level of [`Self::RULES`], and a shut gate for each bank. It must be the same on all nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Raise {
    /// The time of the restore. The backup's counts if it is later.
    pub at: Time,
    /// The number of every bank that the cluster has had, and whether the topology still has it.
    pub banks: BTreeMap<u16, bool>,
}

impl Raise {
    /// The newest rules that a restore depends on.
    pub const RULES: Feature = Feature::CardRecovery;
}

/// Builds one node's data directory. `folders` has one folder per shard, with the meta group's
/// last. `finish` adds the caller's own files before the directory is marked complete. Blocks.
pub fn restore_node(
    config: &NodeConfig,
    id: RestoreId,
    folders: &[Folder],
    raise: Option<&Raise>,
    finish: impl FnOnce() -> io::Result<()>,
) -> Result<Vec<Restored>, RestoreError> {
    let node = config.node_id;
    if !config.peers.contains_key(&node) || config.store == StoreKind::Memory {
        return Err(RestoreError::NotANode(node));
    }
    if config.test_clock.is_some() {
        return Err(RestoreError::TestClock);
    }
    let dir = &config.data_dir;
    if RealFiles.list(dir)?.iter().any(|entry| !entry.name.starts_with(WORK_PREFIX)) {
        return Err(RestoreError::NotEmpty(dir.clone()));
    }
    if let Some(other) = enclosing_data_dir(dir) {
        return Err(RestoreError::Nested(other));
    }
    let books = Books { shard: config.shards.meta(), shards: config.shards };
    let mut meta = folders.last().ok_or(RestoreError::NotANode(node))?.read(books)?;
    begin_meta(&mut meta, id, raise);
    let beginning = Beginning { config, id, folders, raise, meta };
    RealFiles.create_dir(dir)?;
    let unfinished = dir.join(UNFINISHED_NAME);
    RealFiles.create(&unfinished)?.sync()?;
    RealFiles.sync_dir(dir)?;
    let mut restored = Vec::new();
    for group in beginning.own_groups() {
        for (shard, folder) in beginning.folders_of(group) {
            restored.push(beginning.restore_shard(group, shard, folder)?);
        }
    }
    shard_count::mark(dir, config.shards.count())?;
    if let Some(first) = id.first_node(config.peers.keys().copied()).filter(|first| *first != node)
    {
        RealFiles.create(&dir.join(format!("{AWAITS_PREFIX}{first}")))?.sync()?;
    }
    beginning.keep_roster()?;
    beginning.begin_log()?;
    finish()?;
    RealFiles.sync_dir(dir)?;
    RealFiles.remove(&unfinished)?;
    RealFiles.sync_dir(dir)?;
    if let Some(above) = dir.parent().filter(|above| !above.as_os_str().is_empty()) {
        RealFiles.sync_dir(above)?;
    }
    Ok(restored)
}

/// Writes the records that every shard must have before its first entry.
fn begin_meta(meta: &mut Ledger, id: RestoreId, raise: Option<&Raise>) {
    if let Some(Raise { at, banks }) = raise {
        meta.shut_card_gates(banks.clone(), meta.now().max(*at));
    }
    meta.mark_restore(id.number());
}

/// Loads a restored directory's groups one by one, as a starting node does, which audits each
/// ledger. A group without a usable checkpoint is missing from the result. Blocks.
pub fn open_restored(config: &NodeConfig) -> Result<BTreeMap<u16, Standing>, OpenError> {
    let disk = RealDisk::new(config.data_dir.join("log"))?;
    let (wal, _recovered) = Wal::open(disk, config.log, DiskId::default())?;
    let (log, _writes_nothing) = LogWriter::inline(wal, WriterOptions::default());
    let files: Arc<dyn Files> = Arc::new(RealFiles);
    let (parts, offload) =
        (Ground::parts(Arc::clone(&files), config.store.on(&files)), Offload::Inline);
    let folders = Folders { config: config.clone(), parts, offload, stop: StopSwitch::new() };
    let mut standings = BTreeMap::new();
    for group in log.groups() {
        let log = LogStore::new(log.group(group), offload);
        let state = folders.open(GroupId::from_bits(group), &log, false)?;
        let loaded = state.shards.iter().filter(|_| state.mark().is_some());
        standings.extend(loaded.map(|shard| (shard.number, shard.state.ledger().standing())));
    }
    Ok(standings)
}

pub(crate) fn is_unfinished(data_dir: &Path) -> bool {
    let is_work =
        |entry: std::fs::DirEntry| entry.file_name().to_string_lossy().starts_with(WORK_PREFIX);
    let has_only_work =
        |entries: std::fs::ReadDir| entries.flatten().map(is_work).reduce(|all, one| all && one);
    data_dir.join(UNFINISHED_NAME).exists()
        || data_dir.read_dir().ok().and_then(has_only_work) == Some(true)
}

/// The node that a restored node must reach before its first start, and the path of the marker
/// file.
pub(crate) fn await_mark(data_dir: &Path) -> Option<(u64, PathBuf)> {
    data_dir.read_dir().ok()?.flatten().find_map(|entry| {
        Some((entry.file_name().to_str()?.strip_prefix(AWAITS_PREFIX)?.parse().ok()?, entry.path()))
    })
}

/// The inputs from which the initial state of every group is derived.
struct Beginning<'a> {
    config: &'a NodeConfig,
    id: RestoreId,
    folders: &'a [Folder],
    raise: Option<&'a Raise>,
    /// The meta group after [`begin_meta`]. A node needs that even if it has no replica of it.
    meta: Ledger,
}

impl Beginning<'_> {
    fn groups(&self) -> impl Iterator<Item = GroupId> {
        self.config.shards.first_groups(self.config.groups).into_iter()
    }

    fn own_groups(&self) -> impl Iterator<Item = GroupId> {
        self.groups().filter(|group| voters(*group, self.config).contains(&self.config.node_id))
    }

    fn folders_of(&self, group: GroupId) -> impl Iterator<Item = (u16, &Folder)> {
        (0..).zip(self.folders).filter(move |(shard, _)| group.has(*shard))
    }

    fn restore_shard(
        &self,
        group: GroupId,
        shard: u16,
        folder: &Folder,
    ) -> Result<Restored, RestoreError> {
        let shards = self.config.shards;
        let (books, dir) =
            (Books { shard, shards }, shard_dir(&self.config.data_dir, shards, shard));
        let files: Arc<dyn Files> = Arc::new(RealFiles);
        let store = self.config.store.on(&files);
        let parts = Ground::parts(files, store);
        let (checkpoints, _nothing) = image::open(&dir, parts, books)?;
        let meta = self.meta(group);
        let mut install = checkpoints.install(folder.offer(meta.index(), meta.encode()))?;
        while let Some(wanted) = install.wanted() {
            install.write(&folder.chunk(wanted)?)?;
        }
        let (_published, mut ledger) =
            install.finish(|checkpoint, pages| image::read(books, checkpoint, pages))?;
        if shard == shards.meta() {
            begin_meta(&mut ledger, self.id, self.raise);
            self.replace_nodes(&mut ledger);
        } else {
            // A raise sends messages to some orders, and must know their products.
            if !ledger.directory().has(Raise::RULES) {
                ledger = ledger.with_products(self.config.products);
            }
            ledger.adopt_directory(&self.meta);
        }
        if let Some(guard) = self.config.products.guard() {
            ledger.end_old_access(guard);
        }
        // Two checkpoints are kept, and the fallback must not have the old state.
        for _ in 0..2 {
            image::write(&checkpoints, ledger.freeze(), LogIndex(meta.index()), meta.encode())?;
        }
        Ok(Restored { group: shard, index: folder.index(), digest: ledger.digest() })
    }

    fn replace_nodes(&self, ledger: &mut Ledger) {
        // Every node must write the same records, whichever release restores it. Each node reports
        // its real maximum level when it starts.
        let level_max = ledger.directory().level();
        let record = |(node, member): (u64, Member)| {
            let Member { address, disk, .. } = member;
            (node, NodeRecord { disk, address, level_max, is_retired: false })
        };
        let nodes = self.config.peers.keys().map(|node| record((*node, self.member(*node))));
        let placement = |group: GroupId| {
            let mut voters = voters(group, self.config);
            voters.sort_unstable();
            let (index, learners) = (self.start(group).index, Vec::new());
            group.shards().zip(std::iter::repeat(Placement { index, voters, learners }))
        };
        let placements = self.groups().flat_map(placement);
        ledger.replace_nodes(&nodes.collect(), &placements.collect());
    }

    fn meta(&self, group: GroupId) -> Meta {
        let voters: BTreeMap<u64, Member> =
            voters(group, self.config).into_iter().map(|node| (node, self.member(node))).collect();
        let ids: BTreeSet<u64> = voters.keys().copied().collect();
        let membership = Membership::new(vec![ids], voters).expect("every voter is a member");
        Meta::origin(group, self.start(group).index, membership)
    }

    /// The entry after which a restored group continues. No leader has term 0, so no entry of the old cluster matches it.
    fn start(&self, group: GroupId) -> LogId {
        let backup_index =
            self.folders_of(group).map(|(_, folder)| folder.index()).max().unwrap_or(0);
        log_id(0, self.id.start_index(backup_index))
    }

    /// The disk id of a restored node. Nodes that were restored into different groups, placements,
    /// levels or gates must refuse each other too, or a shard could have two owners or two states.
    fn disk(&self, node: u64) -> DiskId {
        let groups = self
            .groups()
            .filter(|group| group.epoch() > 0)
            .map(|group| u128::from(group.to_bits()));
        let banks = self.raise.iter().flat_map(|raise| &raise.banks);
        let gates =
            banks.map(|(bank, is_configured)| u128::from(*bank) << 1 | u128::from(*is_configured));
        let level = self.raise.map(|_| u128::from(Raise::RULES.level()));
        let layout = groups.chain(level).chain(gates).chain([fingerprint(self.config).into()]);
        self.id.disk(node, self.folders.iter().map(Folder::digest).chain(layout))
    }

    fn member(&self, node: u64) -> Member {
        let address = self.config.peers.get(&node).cloned().unwrap_or_default();
        Member::new(address, self.disk(node))
    }

    /// Writes the roster: all nodes are known, and the cluster already exists.
    fn keep_roster(&self) -> Result<(), StoreError> {
        let (config, files) = (self.config, Arc::new(RealFiles));
        let (register, _nothing) = Register::open(&config.data_dir, files, true)?;
        let configured = (config.shards, config.peers.clone());
        let disk = self.disk(config.node_id);
        let roster = Roster::new(config.node_id, disk, configured, Known::default());
        roster.hear(config.peers.keys().map(|node| (*node, self.member(*node))).collect());
        self.own_groups().for_each(|group| roster.record(group, &self.meta(group).last_membership));
        roster.settle();
        register.keep(&roster)
    }

    /// Creates a log in which everything up to the start entry is purged.
    fn begin_log(&self) -> Result<(), RestoreError> {
        let disk = RealDisk::new(self.config.data_dir.join("log"))?;
        let disk_id = self.disk(self.config.node_id);
        let (mut wal, _recovered) = Wal::open(disk, self.config.log, disk_id)?;
        for group in self.own_groups() {
            let start = self.start(group);
            wal.purge(group.to_bits(), start.index, codec::encode(&start));
        }
        wal.commit()?;
        Ok(())
    }
}
