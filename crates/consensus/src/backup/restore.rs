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
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use ledger::directory::{NodeRecord, Placement};
use ledger::{Books, Ledger};

use super::{Folder, RestoreId};
use crate::checkpoint::{self, Meta};
use crate::codec;
use crate::config::{NodeConfig, StoreKind};
use crate::node::{Ground, enclosing_data_dir, group_dir, shard_count};
use crate::placement::voters;
use crate::raft::{LogId, Member, Membership, StoredMembership, log_id};
use crate::register::Register;
use crate::roster::{Known, Roster};
use storage::log::{DiskId, LogError, RealDisk, Wal};
use storage::store::{Checkpoints, Files, RealFiles, StoreError};

/// Says that a directory is only half made.
const UNFINISHED_NAME: &str = "RESTORING";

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

/// A group that was restored on a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Restored {
    /// Which one.
    pub group: u16,
    /// The last entry that its state has.
    pub index: u64,
    /// The digest of its state: the backup's, but for the meta group, whose directory names other nodes.
    pub digest: u128,
}

/// Makes one node's data directory. `folders` are those of all groups, the meta group's last. Blocks.
///
/// # Errors
/// See [`RestoreError`].
pub fn restore_node(
    config: &NodeConfig,
    id: RestoreId,
    folders: &[Folder],
) -> Result<Vec<Restored>, RestoreError> {
    let node = config.node_id;
    if !config.peers.contains_key(&node) || config.store == StoreKind::Memory {
        return Err(RestoreError::NotANode(node));
    }
    if config.test_clock.is_some() {
        return Err(RestoreError::TestClock);
    }
    let dir = &config.data_dir;
    if !RealFiles.list(dir)?.is_empty() {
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
    for (group, folder) in (0..).zip(folders) {
        if voters(group, config).contains(&node) {
            restored.push(beginning.restore_group(group, folder)?);
        }
    }
    shard_count::mark(dir, config.shards.count())?;
    beginning.keep_roster()?;
    beginning.begin_log(&restored)?;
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
    data_dir.join(UNFINISHED_NAME).exists()
}

/// What all groups of the new cluster begin with.
struct Beginning<'a> {
    config: &'a NodeConfig,
    id: RestoreId,
    folders: &'a [Folder],
}

impl Beginning<'_> {
    fn restore_group(&self, group: u16, folder: &Folder) -> Result<Restored, RestoreError> {
        let shards = self.config.shards;
        let (books, dir) = (Books { shard: group, shards }, self.group_dir(group));
        let files: Arc<dyn Files> = Arc::new(RealFiles);
        let store = self.config.store.on(&files);
        let parts = Ground::parts(files, store);
        let (checkpoints, _nothing) = checkpoint::open(&dir, parts, books)?;
        let meta = self.meta(group, folder.index());
        let mut install = checkpoints
            .install(folder.offer(self.start(folder.index()).index, codec::encode(&meta).into()))?;
        while let Some(wanted) = install.wanted() {
            install.write(&folder.chunk(wanted)?)?;
        }
        let (_published, mut ledger) =
            install.finish(|checkpoint, pages| checkpoint::read(books, checkpoint, pages))?;
        if group == shards.meta() {
            self.rewrite(&mut ledger, &checkpoints, &meta)?;
        }
        Ok(Restored { group, index: folder.index(), digest: ledger.digest() })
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
        let placement = |(group, folder): (u16, &Folder)| {
            let mut voters = voters(group, self.config);
            voters.sort_unstable();
            let (index, learners) = (self.start(folder.index()).index, Vec::new());
            (group, Placement { index, voters, learners })
        };
        let placements = (0..).zip(self.folders).map(placement);
        ledger.settle_in(&nodes.collect(), &placements.collect());
        for _ in 0..2 {
            checkpoint::write(checkpoints, ledger.freeze(), meta, || ())?;
        }
        Ok(())
    }

    fn meta(&self, group: u16, index: u64) -> Meta {
        let at = self.start(index);
        let voters: BTreeMap<u64, Member> =
            voters(group, self.config).into_iter().map(|node| (node, self.member(node))).collect();
        let ids: BTreeSet<u64> = voters.keys().copied().collect();
        let membership =
            Membership::new(vec![ids], voters).expect("every voter stands among the members");
        Meta { last_log_id: Some(at), last_membership: StoredMembership::new(Some(at), membership) }
    }

    /// The entry after which a restored group continues. No leader has term 0, so no entry of the old cluster matches it.
    fn start(&self, backup_index: u64) -> LogId {
        log_id(0, self.id.start_index(backup_index))
    }

    fn disk(&self, node: u64) -> DiskId {
        self.id.disk(node, self.folders.iter().map(Folder::digest))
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
        for (group, folder) in (0..).zip(self.folders) {
            if voters(group, config).contains(&config.node_id) {
                roster.record(group, &self.meta(group, folder.index()).last_membership);
            }
        }
        roster.settle();
        register.keep(&roster)
    }

    /// Begins a log in which everything up to the start is purged.
    fn begin_log(&self, restored: &[Restored]) -> Result<(), RestoreError> {
        let disk = RealDisk::new(self.config.data_dir.join("log"))?;
        let disk_id = self.disk(self.config.node_id);
        let (mut wal, _recovered) = Wal::open(disk, self.config.log, disk_id)?;
        for Restored { group, index, .. } in restored {
            let start = self.start(*index);
            wal.purge(u32::from(*group), start.index, codec::encode(&start));
        }
        wal.commit()?;
        Ok(())
    }

    fn group_dir(&self, group: u16) -> PathBuf {
        group_dir(Path::new(&self.config.data_dir), self.config.shards, group)
    }
}
