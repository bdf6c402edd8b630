//! One node's data directory, made from a backup before the node's first start.
//!
//! All first voters of a group begin at the same entry, in term 0, with a membership that names them and their data
//! directories. The entry's index and the directories' ids follow from the [`RestoreId`]. So every node knows the others
//! before any has started, and refuses a node of the old cluster or of another restore.
//!
//! While a directory is being made, a file in it says so, and no node starts from it: half of a node would take itself for
//! a new one.
//!
//! The meta group's directory is brought up to what is so now: nodes of the old cluster are retired, the new ones stand
//! there with their directories, and who keeps what is as the topology says. Shards hear of it as of any other change.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use ledger::Feature;
use ledger::directory::{NodeRecord, Placement};
use ledger::{Books, GroupId, Ledger};
use storage::log::{DiskId, LogError, RealDisk, Wal};
use storage::store::{Checkpoints, Files, LogIndex, RealFiles, StoreError};

use super::{Folder, RestoreId};
use crate::config::{NodeConfig, StoreKind};
use crate::group::checkpoint::Meta;
use crate::group::open::shard_dir;
use crate::node::{Ground, enclosing_data_dir, shard_count};
use crate::peers::register::Register;
use crate::peers::roster::{Known, Roster};
use crate::placement::voters;
use crate::raft::{LogId, Member, Membership, codec, log_id};
use crate::shard::image;

/// Says that a directory is only half made.
pub(crate) const UNFINISHED_NAME: &str = "RESTORING";

/// What the name of a replay's working directory begins with. One may lie in the directory that is being restored.
pub const WORK_PREFIX: &str = ".paycore-work-";

/// With a node's id behind it: the first start waits for that node, whose restore made the [`RestoreId`].
const AWAITS_PREFIX: &str = "AWAITS-NODE-";

/// Why a data directory was not made. What was begun of it is of no use: remove it before you try again.
#[derive(Debug, thiserror::Error)]
pub enum RestoreError {
    /// The directory has something in it. Give one that is empty, or not there.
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
    /// Groups of several shards need feature level 3.
    #[error(
        "the backup is at feature level {0}, and `groups` needs level 3; restore it without that key, raise the level, and run `paycore cluster scale`"
    )]
    LevelTooLow(u32),
    /// The disk, or the backup; see there.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The log; see there.
    #[error("the log: {0}")]
    Log(#[from] LogError),
    /// The system refuses.
    #[error("the data directory: {0}")]
    Disk(#[from] io::Error),
}

/// A shard that was restored on a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Restored {
    /// Which one.
    pub group: u16,
    /// The last entry that its state has.
    pub index: u64,
    /// The digest of its state: the backup's, but for the meta group, whose directory names other nodes.
    pub digest: u128,
}

/// Makes one node's data directory. `folders` are those of all groups, the meta group's last. `finish` adds the caller's own
/// files, before a node can start from it. Blocks.
///
/// # Errors
/// See [`RestoreError`].
pub fn restore_node(
    config: &NodeConfig,
    id: RestoreId,
    folders: &[Folder],
    finish: impl FnOnce() -> io::Result<()>,
) -> Result<Vec<Restored>, RestoreError> {
    let node = config.node_id;
    if !config.peers.contains_key(&node) || config.store == StoreKind::Memory {
        return Err(RestoreError::NotANode(node));
    }
    if config.test_clock.is_some() {
        return Err(RestoreError::TestClock);
    }
    let has_groups = config.groups.is_some_and(|groups| groups < config.shards.count());
    if let Some(level) =
        folders.last().map(Folder::level).filter(|level| has_groups && !Feature::Scaling.is_on_at(*level))
    {
        return Err(RestoreError::LevelTooLow(level));
    }
    let dir = &config.data_dir;
    if RealFiles.list(dir)?.iter().any(|entry| !entry.name.starts_with(WORK_PREFIX)) {
        return Err(RestoreError::NotEmpty(dir.clone()));
    }
    if let Some(other) = enclosing_data_dir(dir) {
        return Err(RestoreError::Nested(other));
    }
    RealFiles.create_dir(dir)?;
    let unfinished = dir.join(UNFINISHED_NAME);
    RealFiles.create(&unfinished)?.sync()?;
    RealFiles.sync_dir(dir)?;
    let beginning = Beginning { config, id, folders };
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

/// Whether somebody has begun to make a data directory from a backup, and has not finished.
pub(crate) fn is_unfinished(data_dir: &Path) -> bool {
    let is_work =
        |entry: std::fs::DirEntry| entry.file_name().to_string_lossy().starts_with(WORK_PREFIX);
    let has_only_work =
        |entries: std::fs::ReadDir| entries.flatten().map(is_work).reduce(|all, one| all && one);
    data_dir.join(UNFINISHED_NAME).exists()
        || data_dir.read_dir().ok().and_then(has_only_work) == Some(true)
}

/// The node that a restored one must hear before its first start, and the file that says so.
pub(crate) fn await_mark(data_dir: &Path) -> Option<(u64, PathBuf)> {
    data_dir.read_dir().ok()?.flatten().find_map(|entry| {
        Some((entry.file_name().to_str()?.strip_prefix(AWAITS_PREFIX)?.parse().ok()?, entry.path()))
    })
}

/// What all groups of the new cluster begin with.
struct Beginning<'a> {
    config: &'a NodeConfig,
    id: RestoreId,
    folders: &'a [Folder],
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
            self.rewrite(&mut ledger, &checkpoints, &meta)?;
        }
        Ok(Restored { group: shard, index: folder.index(), digest: ledger.digest() })
    }

    /// Brings the directory up to what is so now. Two checkpoints are kept, so it is written twice: there must be none to
    /// fall back to that has the old one.
    fn rewrite(
        &self,
        ledger: &mut Ledger,
        checkpoints: &Checkpoints,
        meta: &Meta,
    ) -> Result<(), StoreError> {
        // Every node must write the same records, whichever release restores it. Each reports the
        // level that it really knows when it starts.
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
        ledger.settle_in(&nodes.collect(), &placements.collect());
        for _ in 0..2 {
            image::write(checkpoints, ledger.freeze(), LogIndex(meta.index()), meta.encode())?;
        }
        Ok(())
    }

    fn meta(&self, group: GroupId) -> Meta {
        let voters: BTreeMap<u64, Member> =
            voters(group, self.config).into_iter().map(|node| (node, self.member(node))).collect();
        let ids: BTreeSet<u64> = voters.keys().copied().collect();
        let membership =
            Membership::new(vec![ids], voters).expect("every voter stands among the members");
        Meta::origin(group, self.start(group).index, membership)
    }

    /// The entry after which a restored group continues. No leader has term 0, so no entry of the old cluster matches it.
    fn start(&self, group: GroupId) -> LogId {
        let backup_index =
            self.folders_of(group).map(|(_, folder)| folder.index()).max().unwrap_or(0);
        log_id(0, self.id.start_index(backup_index))
    }

    /// Nodes that were restored into different groups must refuse each other too, or a shard could have two owners.
    fn disk(&self, node: u64) -> DiskId {
        let groups = self
            .groups()
            .filter(|group| group.epoch() > 0)
            .map(|group| u128::from(group.to_bits()));
        self.id.disk(node, self.folders.iter().map(Folder::digest).chain(groups))
    }

    fn member(&self, node: u64) -> Member {
        let address = self.config.peers.get(&node).cloned().unwrap_or_default();
        Member::new(address, self.disk(node))
    }

    /// Writes down whom the node knows: everybody, and that the cluster exists.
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

    /// Begins a log in which everything up to the start is purged.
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
