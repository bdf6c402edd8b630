//! What the disks of stopped nodes hold: checkpoints to start from, and each group's log.
//!
//! Opening a log or a checkpoint writes to it, so both are copied first.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use futures::executor::block_on;
use ledger::{Books, GroupId, Shards};
use storage::log::{DiskId, Log, LogWriter, RealDisk, Wal, WriterOptions};
use storage::store::{self, Checkpoint, RealFiles};

use super::replay::{ReplayError, work_dir};
use crate::group::checkpoint::Meta;
use crate::group::open::shard_dir;
use crate::offload::Offload;
use crate::peers::register::{self, Register};
use crate::peers::roster::Known;
use crate::raft::log_store::{LogStore, READ_BYTES_MAX};
use crate::raft::{LogId, codec};

pub(super) struct Disks {
    disks: Vec<Disk>,
    pub(super) logs: BTreeMap<GroupId, JoinedLog>,
    /// Newest first.
    pub(super) starts: Vec<Start>,
}

/// A stopped node's directory, with a copy of its log.
struct Disk {
    dir: PathBuf,
    log: Log,
    id: DiskId,
    known: Known,
    /// Keeps the node from starting during the recovery.
    _lock: File,
}

/// A state from which a group can be replayed.
#[derive(Clone)]
pub(super) struct Start {
    pub(super) group: GroupId,
    pub(super) dir: PathBuf,
    /// The first entry that it does not cover.
    pub(super) next: u64,
    /// One per shard. Empty for the state before a group's first entry.
    checkpoints: Vec<Checkpoint>,
}

/// A group's replicas, the most up-to-date first, as Raft defines it.
#[derive(Default)]
pub(super) struct JoinedLog(Vec<ReplicaLog>);

struct ReplicaLog {
    dir: PathBuf,
    log: LogStore,
    purged: Option<LogId>,
    committed: u64,
    last: LogId,
}

impl Disks {
    pub(super) fn open(dirs: &[PathBuf], shards: Shards, work: &Path) -> Result<Self, ReplayError> {
        let open = |(number, dir): (usize, &PathBuf)| {
            let opened = Disk::open(dir, &work.join(format!("disk-{number}")));
            opened.map_err(|why| ReplayError::Unusable(format!("{}: {why}", dir.display())))
        };
        let disks = dirs.iter().enumerate().map(open).collect::<Result<Vec<_>, _>>()?;
        check_one_cluster(&disks)?;

        let (mut logs, mut starts) = (BTreeMap::<_, JoinedLog>::new(), Vec::new());
        for disk in &disks {
            for group in disk.log.groups().into_iter().map(GroupId::from_bits) {
                starts.extend(disk.checkpoints(group, shards)?);
                let Some(replica) = disk.replica(group)? else { continue };
                if replica.purged.is_none() {
                    starts.push(Start {
                        group,
                        dir: disk.dir.clone(),
                        next: 0,
                        checkpoints: Vec::new(),
                    });
                }
                logs.entry(group).or_default().0.push(replica);
            }
        }
        logs.values_mut().for_each(|log| log.0.sort_by_key(|replica| Reverse(replica.last)));
        starts.sort_by_key(|start| Reverse((start.group.epoch(), start.next)));
        Ok(Self { disks, logs, starts })
    }

    /// Whether a disk id is of this cluster.
    pub(super) fn knows(&self, id: DiskId) -> bool {
        self.disks.iter().any(|disk| disk.id == id || disk.known.owner_of(id).is_some())
    }
}

impl Disk {
    fn open(dir: &Path, copy: &Path) -> Result<Self, ReplayError> {
        if !dir.join(register::NAME).is_file() {
            return Err(ReplayError::Unusable("this is not a node's data directory".to_owned()));
        }
        let lock = File::open(dir.join("log"))?;
        lock.try_lock()
            .map_err(|_| ReplayError::Unusable("its node is running; stop it first".to_owned()))?;
        copy_tree(&dir.join("log"), &copy.join("log"))?;
        copy_tree(&dir.join(register::NAME), &copy.join(register::NAME))?;
        let (_, known) = Register::open(copy, Arc::new(RealFiles), false)?;
        let opened =
            Wal::open(RealDisk::new(copy.join("log"))?, Default::default(), DiskId::default());
        let (wal, recovered) = opened.map_err(io::Error::other)?;
        let (log, _writes_nothing) = LogWriter::inline(wal, WriterOptions::default());
        Ok(Self { dir: dir.to_owned(), log, id: recovered.disk_id, known, _lock: lock })
    }

    fn replica(&self, group: GroupId) -> io::Result<Option<ReplicaLog>> {
        let log = LogStore::new(self.log.group(group.to_bits()), Offload::Inline);
        let (purged, last) = (log.purge_point()?, block_on(log.last_log_id())?);
        let committed = log.committed()?.max(purged).map_or(0, |committed| committed.index);
        Ok(last.map(|last| ReplicaLog { dir: self.dir.clone(), log, purged, committed, last }))
    }

    /// The checkpoints that all of a group's shards have.
    fn checkpoints(&self, group: GroupId, shards: Shards) -> io::Result<Vec<Start>> {
        let named = |shard| store::named(&shard_dir(&self.dir, shards, shard)).unwrap_or_default();
        let named: Vec<Vec<Checkpoint>> = group.shards().map(named).collect();
        let mut starts = Vec::new();
        for first in named.first().into_iter().flatten() {
            let meta = Meta::decode(&first.meta, group.first())?;
            let same = named.iter().map(|its| its.iter().find(|it| it.meta == first.meta).cloned());
            if let Some(checkpoints) = same.collect::<Option<_>>().filter(|_| meta.group == group) {
                let next = meta.index().saturating_add(1);
                starts.push(Start { group, dir: self.dir.clone(), next, checkpoints });
            }
        }
        Ok(starts)
    }
}

fn check_one_cluster(disks: &[Disk]) -> Result<(), ReplayError> {
    let Some((first, others)) = disks.split_first() else { return Ok(()) };
    let is_stranger =
        |other: &&Disk| first.known.owner_of(other.id).or(other.known.owner_of(first.id)).is_none();
    others.iter().find(is_stranger).map_or(Ok(()), |other| {
        let (one, other) = (first.dir.display(), other.dir.display());
        Err(ReplayError::Unusable(format!("{one} and {other} belong to different clusters")))
    })
}

impl JoinedLog {
    pub(super) fn committed(&self) -> u64 {
        self.0.iter().map(|replica| replica.committed).max().unwrap_or(0)
    }

    /// The disk that an entry is read from.
    pub(super) fn dir_of(&self, index: u64) -> Option<&Path> {
        self.holding(index).next().map(|replica| replica.dir.as_path())
    }

    fn holding(&self, index: u64) -> impl Iterator<Item = &ReplicaLog> {
        self.0.iter().filter(move |replica| (replica.first()..=replica.last.index).contains(&index))
    }

    /// Some entries from `next` on, or none if no disk has that one.
    ///
    /// A lagging replica fills in what the newest has purged, but its last entries may have been
    /// overwritten elsewhere. They count if they are marked as committed, or if their leader also
    /// wrote the purge point.
    pub(super) fn read(&self, next: u64) -> io::Result<Vec<(u64, Bytes)>> {
        let Some(newest) = self.0.first() else { return Ok(Vec::new()) };
        for replica in self.holding(next) {
            let precedes_purge = |id: LogId| {
                newest.purged.is_some_and(|at| codec::term(at) == codec::term(id) && id <= at)
            };
            let mut bodies = block_on(replica.log.bodies(next..u64::MAX, READ_BYTES_MAX))?;
            while let Some((index, body)) = bodies.last()
                && replica.last != newest.last
                && *index > replica.committed
                && !precedes_purge(codec::decode_entry(*index, body)?.log_id)
            {
                bodies.pop();
            }
            if !bodies.is_empty() {
                return Ok(bodies);
            }
        }
        Ok(Vec::new())
    }

    /// Where the log continues after an entry that no disk has.
    pub(super) fn after_gap(&self, missing: u64) -> Option<u64> {
        self.0.iter().map(ReplicaLog::first).filter(|first| *first > missing).min()
    }
}

impl ReplicaLog {
    fn first(&self) -> u64 {
        self.purged.map_or(0, |purged| purged.index.saturating_add(1))
    }
}

impl Start {
    pub(super) fn copy_to(&self, work: &Path, shards: Shards) -> Result<(), ReplayError> {
        self.group.shards().zip(&self.checkpoints).try_for_each(|(shard, checkpoint)| {
            let to = work_dir(work, self.group, Books { shard, shards });
            copy_checkpoint(checkpoint, &shard_dir(&self.dir, shards, shard), &to)
        })
    }
}

/// Copies a shard's folder with one of its checkpoints, which becomes the newest.
fn copy_checkpoint(checkpoint: &Checkpoint, from: &Path, to: &Path) -> Result<(), ReplayError> {
    fs::create_dir_all(to)?;
    let volumes = checkpoint.volumes.iter().map(|volume| volume.file_name());
    for name in volumes.chain([checkpoint.dir_name(), "CURRENT".to_owned()]) {
        copy_tree(&from.join(&name), &to.join(&name))?;
    }
    if store::named(to)?.last() != Some(checkpoint) {
        store::roll_back(&RealFiles, to)?;
    }
    Ok(())
}

pub(super) fn copy_tree(from: &Path, to: &Path) -> io::Result<()> {
    let named = |why: io::Error| io::Error::new(why.kind(), format!("{}: {why}", from.display()));
    if !from.is_dir() {
        // Not `fs::copy`, which would keep a read-only mode.
        return io::copy(&mut File::open(from).map_err(named)?, &mut File::create(to)?)
            .map(drop)
            .map_err(named);
    }
    fs::create_dir_all(to)?;
    fs::read_dir(from).map_err(named)?.try_for_each(|entry| {
        let name = entry?.file_name();
        copy_tree(&from.join(&name), &to.join(&name))
    })
}
