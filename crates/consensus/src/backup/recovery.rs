//! Makes a backup from the disks of stopped nodes, when no majority is left to run the cluster.
//!
//! Each group is [replayed](super::Replay) from its newest checkpoint on any disk. A checkpoint may
//! hold messages that their sender's log has lost, and no step can be undone. Such a checkpoint is
//! given up for an older one, until the shards agree. The last resort is an earlier backup.
//!
//! **Invariant:** every journal that the disks can reproduce is in the backup, or is reported as
//! [left out](super::left_out).

use std::io;
use std::path::{Path, PathBuf};

use ledger::{BookedJournal, Books, Disagreement, Products, Shards, Time};

use super::Folder;
use super::disks::{Disks, Start, copy_tree};
use super::left_out::{self, LeftOut, Reach};
use super::replay::{Replay, ReplayError};
use crate::group::open::shard_dir;

pub struct Survivors<'a> {
    /// Nodes' data directories. Nothing in them is changed.
    pub disks: &'a [PathBuf],
    /// A single backup, for when the disks hold no state in which all shards agree.
    pub earlier: Option<&'a Path>,
    pub shards: Shards,
    pub products: &'static dyn Products,
}

#[derive(Clone, Debug)]
pub struct Recovery {
    /// The meta group has the number after the last shard.
    pub shard: u16,
    pub from: PathBuf,
    /// Every request with an earlier outcome is included.
    pub complete_until: Time,
    /// The number of included entries that no disk marks as committed.
    pub unconfirmed_entries: u64,
    pub left_out: LeftOut,
    /// The shard's last step in the backup.
    step: u64,
    reach: Reach,
}

struct Search<'a> {
    survivors: &'a Survivors<'a>,
    disks: &'a Disks,
    work: PathBuf,
    /// The starts that were not given up, newest first.
    starts: Vec<Start>,
}

impl Survivors<'_> {
    /// Writes the shards' folders into `out`, and passes each journal that they lack to `report`.
    /// `work` must be empty, and needs room for one copy. Blocks.
    ///
    /// # Errors
    /// When a node still runs, a file is damaged, the disks are of different clusters or too far
    /// apart, or a shard is on none of them.
    pub fn recover(
        &self,
        work: &Path,
        out: &Path,
        report: &mut dyn FnMut(&BookedJournal) -> io::Result<()>,
    ) -> Result<Vec<Recovery>, ReplayError> {
        let disks = &Disks::open(self.disks, self.shards, work)?;
        let new_search = || Search {
            survivors: self,
            disks,
            work: work.join("replay"),
            starts: disks.starts.clone(),
        };
        let mut search = new_search();
        let mut recovered = match (search.agree(), self.earlier) {
            (Ok(replay), _) => {
                let recovered = self.shards.groups().filter_map(|it| search.describe(&replay, it));
                let recovered: Vec<_> = recovered.collect();
                replay.finish(out)?;
                recovered
            }
            (Err(ReplayError::TooFarApart(_)), Some(earlier)) => self.copy(earlier, disks, out)?,
            (Err(why), _) => return Err(why),
        };
        let mut reports: Vec<_> =
            recovered.iter_mut().map(|it| (it.reach, &mut it.left_out)).collect();
        left_out::list_requests(disks, self.shards, &mut reports)?;
        let has_gone_back = search.starts.len() < disks.starts.len();
        if has_gone_back || recovered.iter().any(|it| it.left_out.waits_for.is_some()) {
            let newest = new_search().replay(false)?;
            for (shard, recovery) in newest.shards.iter().zip(&mut recovered) {
                recovery.left_out.journals = left_out::list_journals(shard, recovery.step, report)?;
            }
        }
        Ok(recovered)
    }

    fn copy(
        &self,
        earlier: &Path,
        disks: &Disks,
        out: &Path,
    ) -> Result<Vec<Recovery>, ReplayError> {
        let shards = self.shards;
        let copy_shard = |shard| {
            let from = shard_dir(earlier, shards, shard);
            let ledger = Folder::open(&from)?.read(Books { shard, shards })?;
            if shard == shards.meta()
                && !ledger.directory().nodes().any(|(_, node)| disks.knows(node.disk))
            {
                let what = format!("{} is the backup of another cluster", earlier.display());
                return Err(ReplayError::Unusable(what));
            }
            copy_tree(&from, &shard_dir(out, shards, shard))?;
            Ok(Recovery {
                shard,
                from: earlier.to_owned(),
                complete_until: ledger.now(),
                unconfirmed_entries: 0,
                left_out: LeftOut::default(),
                step: ledger.index(),
                reach: Reach::Until(ledger.now()),
            })
        };
        shards.groups().map(copy_shard).collect()
    }
}

impl Search<'_> {
    fn start_of(&self, shard: u16) -> Option<&Start> {
        self.starts.iter().find(|start| start.group.has(shard))
    }

    /// The newest state in which all shards agree. Each attempt gives up at least one start.
    fn agree(&mut self) -> Result<Replay, ReplayError> {
        loop {
            let replay = self.replay(true)?;
            let conflicts = replay.disagreements().into_iter().filter_map(|found| match found {
                Disagreement::NotSent { from, to, .. } => Some((to, from)),
                Disagreement::NotApplied { from, to, .. } => Some((from, to)),
                Disagreement::NoAnswer { .. } => None,
            });
            let conflicts = conflicts
                .filter_map(|(ahead, behind)| Some((self.start_of(ahead)?.clone(), ahead, behind)));
            let conflicts: Vec<_> = conflicts.collect();
            if conflicts.is_empty() {
                return Ok(replay);
            }
            for (start, ahead, behind) in conflicts {
                self.starts.retain(|it| (it.group, it.next) != (start.group, start.next));
                if start.group.shards().any(|shard| self.start_of(shard).is_none()) {
                    let time = |shard| replay.owner(shard).map_or(0, |it| it.complete_until.0);
                    return Err(ReplayError::TooFarApart(format!(
                        "the log of shard {behind} ends {} ms before the oldest state of shard {ahead}, in {}, which depends on what that log lacks",
                        time(ahead).saturating_sub(time(behind)),
                        start.dir.display()
                    )));
                }
            }
        }
    }

    fn replay(&mut self, awaits_senders: bool) -> Result<Replay, ReplayError> {
        let mut replay = self.load()?;
        replay.awaits_senders = awaits_senders;
        loop {
            for group in replay.groups.iter_mut().filter(|it| it.waiting.is_empty() && !it.is_over)
            {
                let Some(log) = self.disks.logs.get(&group.state.id) else { continue };
                group.committed = log.committed();
                group.waiting.extend(log.read(group.next)?);
                group.next = group.next.saturating_add(group.waiting.len() as u64);
            }
            if !replay.advance()? {
                return Ok(replay);
            }
        }
    }

    /// Loads each shard's newest start. As on a node, a damaged one is passed over if its disk has another.
    fn load(&mut self) -> Result<Replay, ReplayError> {
        let Survivors { shards, products, .. } = *self.survivors;
        if self.work.exists() {
            std::fs::remove_dir_all(&self.work)?;
        }
        let mut replay = Replay::new(Time(u64::MAX));
        for shard in shards.groups() {
            let start = self.start_of(shard).cloned().ok_or_else(|| {
                ReplayError::Unusable(format!(
                    "no disk has a usable replica of shard {shard}; add the --data of a node that kept it"
                ))
            })?;
            if replay.groups.iter().any(|group| group.state.id == start.group) {
                continue;
            }
            let copied = start.copy_to(&self.work, shards);
            if let Err(why) =
                copied.and_then(|()| replay.load(&self.work, shards, start.group, products))
            {
                let is_beside = |it: &Start| it.group == start.group && it.dir == start.dir;
                self.starts.retain(|it| !is_beside(it) || it.next != start.next);
                drop(replay);
                return if self.starts.iter().any(is_beside) { self.load() } else { Err(why) };
            }
        }
        Ok(replay)
    }

    fn describe(&self, replay: &Replay, shard: u16) -> Option<Recovery> {
        let group = replay.owner(shard)?;
        let (id, applied) = (group.state.id, group.unapplied().saturating_sub(1));
        let from = self.disks.logs.get(&id).and_then(|log| log.dir_of(applied));
        Some(Recovery {
            shard,
            from: from.unwrap_or(&self.start_of(shard)?.dir).to_owned(),
            complete_until: group.complete_until,
            unconfirmed_entries: applied.saturating_sub(group.committed),
            left_out: LeftOut { waits_for: group.waits_for, ..LeftOut::default() },
            step: replay.shards.get(usize::from(shard))?.state.ledger().index(),
            reach: Reach::Before(id, group.unapplied()),
        })
    }
}
