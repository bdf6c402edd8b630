//! Makes a backup from the disks of stopped nodes, when no majority is left to run the cluster.
//!
//! Opening a log or a checkpoint writes to it, so both are copied first. Each group is taken from
//! the disk with the most up-to-date log, as Raft defines it. It is [replayed](super::Replay) from
//! that disk's *older* checkpoint, because another group's log may end before the newer one.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use futures::executor::block_on;
use ledger::{Batch, GroupId, Products, Request, Shards, Time};
use openraft::EntryPayload;
use storage::log::{DiskId, Log, LogWriter, RealDisk, Wal, WriterOptions};
use storage::store::{self, Checkpoint, RealFiles};

use super::replay::{Replay, ReplayError, Replayed};
use crate::group::checkpoint::Meta;
use crate::group::open::shard_dir;
use crate::offload::Offload;
use crate::peers::register::{self, Register};
use crate::peers::roster::Known;
use crate::raft::log_store::{LogStore, READ_BYTES_MAX};
use crate::raft::{BatchBytes, LogId, codec};

/// The maximum number of omitted requests listed per shard. The rest are only counted.
const LISTED_MAX: usize = 10_000;

#[derive(Clone, Debug)]
pub struct Recovery {
    /// The meta group has the number after the last shard.
    pub shard: u16,
    pub from: PathBuf,
    /// Every request with an earlier outcome is included.
    pub complete_until: Time,
    /// The number of included entries that no disk marks as committed.
    pub unconfirmed_entries: u64,
    /// Requests that are in the shard's log but not in the backup.
    pub left_out: LeftOut,
}

/// Client requests that cannot be replayed, because they follow a message that is missing from its
/// sender's log.
#[derive(Clone, Debug, Default)]
pub struct LeftOut {
    /// The shard that sent the missing message.
    pub waits_for: Option<u16>,
    pub count: u64,
    /// The first requests, with their log times.
    pub requests: Vec<(Time, Request)>,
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

/// One disk's replica of a group.
#[derive(Clone)]
struct Source<'a> {
    dir: &'a Path,
    log: LogStore,
    last: Option<LogId>,
    /// One per shard. Empty if the log reaches back to the group's first entry.
    checkpoints: Vec<Checkpoint>,
}

/// Writes the shards' folders into `out`, and changes nothing in `dirs`. `work` must be empty, and needs room for one copy. Blocks.
///
/// # Errors
/// When a node still runs, a file is damaged, the disks are of different clusters, or a shard is on none of them.
pub fn recover(
    dirs: &[PathBuf],
    shards: Shards,
    products: &'static dyn Products,
    work: &Path,
    out: &Path,
) -> Result<Vec<Recovery>, ReplayError> {
    let open = |(number, dir): (usize, &PathBuf)| {
        let opened = Disk::open(dir, &work.join(format!("disk-{number}")));
        opened.map_err(|why| ReplayError::Unusable(format!("{}: {why}", dir.display())))
    };
    let disks = dirs.iter().enumerate().map(open).collect::<Result<Vec<_>, _>>()?;
    check_one_cluster(&disks)?;
    let sources = best_sources(&disks, shards)?;
    let groups = cover(&sources, 0, shards).map_err(|shard| {
        ReplayError::Unusable(format!(
            "no disk has a usable replica of shard {shard}; add the --data of a node that kept it"
        ))
    })?;
    let sources: Vec<_> =
        groups.iter().filter_map(|group| Some((*group, sources.get(group)?))).collect();
    for (group, source) in &sources {
        for (shard, checkpoint) in group.shards().zip(&source.checkpoints) {
            copy_checkpoint(
                checkpoint,
                &shard_dir(source.dir, shards, shard),
                &shard_dir(work, shards, shard),
            )?;
        }
    }

    let mut replay = Replay::open(work, shards, &groups, products, Time(u64::MAX))?;
    for (group, (_, source)) in replay.groups().iter_mut().zip(&sources) {
        group.committed = source.log.committed()?.map_or(0, |committed| committed.index);
    }
    loop {
        for (group, (_, source)) in replay.groups().iter_mut().zip(&sources) {
            source.refill(group)?;
        }
        if !replay.advance()? {
            break;
        }
    }
    let mut recovered = Vec::new();
    for (group, (_, source)) in replay.groups().iter_mut().zip(&sources) {
        recovered.extend(source.report(group)?);
    }
    replay.finish(out)?;
    Ok(recovered)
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

    /// `None` if the disk has no state from which the group's log continues.
    fn source(&self, group: GroupId, shards: Shards) -> io::Result<Option<Source<'_>>> {
        let log = LogStore::new(self.log.group(group.to_bits()), Offload::Inline);
        let (purged, last) = (log.purge_point()?, block_on(log.last_log_id())?);
        let mut source = Source { dir: &self.dir, log, last, checkpoints: Vec::new() };
        let Some(purged) = purged else { return Ok(last.map(|_| source)) };
        let named = |shard| store::named(&shard_dir(&self.dir, shards, shard)).unwrap_or_default();
        let named: Vec<Vec<Checkpoint>> = group.shards().map(named).collect();
        for first in named.first().into_iter().flatten() {
            let meta = Meta::decode(&first.meta, group.first())?;
            let same = named.iter().map(|its| its.iter().find(|it| it.meta == first.meta).cloned());
            if let Some(all) = same
                .collect::<Option<_>>()
                .filter(|_| meta.group == group && meta.index() >= purged.index)
            {
                source.checkpoints = all;
                return Ok(Some(source));
            }
        }
        Ok(None)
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

fn best_sources(disks: &[Disk], shards: Shards) -> io::Result<BTreeMap<GroupId, Source<'_>>> {
    let mut best = BTreeMap::<GroupId, Source<'_>>::new();
    for disk in disks {
        for group in disk.log.groups().into_iter().map(GroupId::from_bits) {
            if let Some(source) = disk.source(group, shards)?
                && best.get(&group).is_none_or(|known| known.last < source.last)
            {
                best.insert(group, source);
            }
        }
    }
    Ok(best)
}

/// Picks groups that cover each shard from `first` on exactly once, preferring the newest epochs.
/// The error is a missing shard.
fn cover(
    sources: &BTreeMap<GroupId, Source<'_>>,
    first: u16,
    shards: Shards,
) -> Result<Vec<GroupId>, u16> {
    if first > shards.meta() {
        return Ok(Vec::new());
    }
    let mut groups: Vec<GroupId> =
        sources.keys().copied().filter(|group| group.first() == first).collect();
    groups.sort_by_key(|group| Reverse(group.epoch()));
    let mut missing = first;
    for group in groups {
        match cover(sources, group.last().saturating_add(1), shards) {
            Ok(rest) => return Ok([vec![group], rest].concat()),
            Err(shard) => missing = missing.max(shard),
        }
    }
    Err(missing)
}

impl Source<'_> {
    /// Queues a group's next entries once it has applied the previous ones.
    fn refill(&self, group: &mut Replayed) -> io::Result<()> {
        if group.waiting.is_empty() && !group.is_over {
            group.waiting.extend(block_on(self.log.bodies(group.next..u64::MAX, READ_BYTES_MAX))?);
            group.next =
                group.waiting.back().map_or(group.next, |(last, _)| last.saturating_add(1));
        }
        Ok(())
    }

    fn report(&self, group: &mut Replayed) -> io::Result<Vec<Recovery>> {
        let applied =
            group.waiting.front().map_or(group.next, |(index, _)| *index).saturating_sub(1);
        let recovery = |shard| Recovery {
            shard,
            from: self.dir.to_owned(),
            complete_until: group.complete_until,
            unconfirmed_entries: applied.saturating_sub(group.committed),
            left_out: LeftOut { waits_for: group.waits_for, ..LeftOut::default() },
        };
        let mut shards: Vec<Recovery> = group.state.id.shards().map(recovery).collect();
        while let Some((index, body)) = group.waiting.pop_front() {
            if let EntryPayload::Normal(BatchBytes(bytes)) =
                codec::decode_entry(index, &body)?.payload
                && let Ok(batch) = Batch::decode(&bytes)
            {
                for request in batch.requests().iter().filter(|it| !it.command.is_internal()) {
                    let shard = group.shard_of(request);
                    for Recovery { left_out, .. } in
                        shards.iter_mut().filter(|it| it.shard == shard)
                    {
                        left_out.count = left_out.count.saturating_add(1);
                        if left_out.requests.len() < LISTED_MAX {
                            left_out.requests.push((batch.at(), request.clone()));
                        }
                    }
                }
            }
            self.refill(group)?;
        }
        Ok(shards)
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

fn copy_tree(from: &Path, to: &Path) -> io::Result<()> {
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
