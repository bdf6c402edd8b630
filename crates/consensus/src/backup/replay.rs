//! Replays the groups' logs on top of their checkpoints, without a cluster, up to the newest state
//! in which all channels agree.
//!
//! Groups log and checkpoint independently, so their logs may end at unrelated points. Only
//! messages connect them. An entry is therefore applied only after the senders of its messages have
//! sent them, and the groups take turns until none can advance. Each remaining entry depends on one
//! that is missing or later than the target time.
//!
//! At a seal, the successors take over the ledgers, as they do on a node. Checkpoints may come from
//! both sides of a seal. A shard then belongs to its group of the highest epoch.
//!
//! **Invariant:** no step is undone, and no marker is needed. If the checkpoints depend only on
//! entries that are in the logs, the result is a consistent cut: [`ledger::disagreements`] finds
//! nothing in it.

use std::collections::{BTreeMap, VecDeque};
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use futures::executor::block_on;
use ledger::{
    Batch, Books, Command, Disagreement, GroupId, Ledger, Products, Request, Shards, Slot, Time,
};
use openraft::EntryPayload;
use storage::store::{
    CHUNK_LEN_MAX, Checkpoints, Chunk, Files, LogIndex, Offer, Opened, RealFiles, StoreError,
};

use super::{FolderWriter, StateImage};
use crate::config::StoreKind;
use crate::group::apply::Applier;
use crate::group::checkpoint::Meta;
use crate::group::memory::{GroupMemory, HistoryBudget};
use crate::group::open::shard_dir;
use crate::group::seal::{Seal, Succession};
use crate::group::state::GroupState;
use crate::meter::Meter;
use crate::node::Ground;
use crate::offload::Offload;
use crate::raft::{BatchBytes, codec, start_level};
use crate::shard::{Shard, image, spill};
use crate::stop::StopSwitch;

/// The history that all shards together keep in memory, measured in request bytes. The real memory
/// use is about four times this.
const HISTORY_BYTES: u64 = 128 << 20;

#[derive(Debug, thiserror::Error)]
pub enum ReplayError {
    /// A checkpoint or a volume is damaged, or the disk failed.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// A file cannot be read, or an entry cannot be applied.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// The inputs are incomplete or do not belong together.
    #[error("{0}")]
    Unusable(String),
    /// The disks are intact, but hold no state in which all shards agree.
    #[error("{0}")]
    TooFarApart(String),
}

/// All ledgers of a cluster, in memory.
pub struct Replay {
    pub(super) shards: Vec<Shard>,
    pub(super) groups: Vec<Replayed>,
    /// The entries of successors that have not started yet.
    early: BTreeMap<GroupId, Vec<(u64, Bytes)>>,
    /// The folders that were opened, with their shards.
    dirs: Vec<(u16, PathBuf)>,
    until: Time,
    /// Without it, each group runs to the end of its own log, and the result is no consistent cut.
    pub(super) awaits_senders: bool,
}

pub(super) struct Replayed {
    pub(super) state: Arc<GroupState>,
    applier: Applier,
    /// The entries not yet applied, with their indexes.
    pub(super) waiting: VecDeque<(u64, Bytes)>,
    pub(super) next: u64,
    /// The last entry that is known to be committed.
    pub(super) committed: u64,
    /// Log time at the last committed entry that was applied.
    pub(super) complete_until: Time,
    /// The shard whose message the first waiting entry depends on.
    pub(super) waits_for: Option<u16>,
    /// The group has reached its seal or the target time.
    pub(super) is_over: bool,
    seal: Option<(u64, Seal)>,
}

/// Where a replay keeps a group's checkpoint of a shard.
pub(super) fn work_dir(work: &Path, group: GroupId, books: Books) -> PathBuf {
    shard_dir(&work.join(format!("group-{}", group.to_bits())), books.shards, books.shard)
}

fn open_shard(dir: &Path, books: Books) -> Result<(Checkpoints, Opened<Ledger>), ReplayError> {
    std::fs::create_dir_all(dir)?;
    let files: Arc<dyn Files> = Arc::new(RealFiles);
    let parts = Ground::parts(Arc::clone(&files), StoreKind::Sled.on(&files));
    Ok(image::open(dir, parts, books)?)
}

/// Puts a shard's checkpoint into a replay's working directory. `open` returns the pages for file
/// 0, and the volumes from file 1 on.
///
/// # Errors
/// If a file does not match the offer.
pub fn install(
    work: &Path,
    group: GroupId,
    books: Books,
    offer: Offer,
    mut open: impl FnMut(usize) -> io::Result<Box<dyn Read>>,
) -> Result<(), ReplayError> {
    let (checkpoints, _nothing) = open_shard(&work_dir(work, group, books), books)?;
    let mut install = checkpoints.install(offer)?;
    while let Some(wanted) = install.wanted() {
        let mut file = open(usize::try_from(wanted.file.0).unwrap_or(usize::MAX))?;
        for offset in (0..wanted.len).step_by(CHUNK_LEN_MAX) {
            let left = usize::try_from(wanted.len.saturating_sub(offset)).unwrap_or(usize::MAX);
            let mut bytes = vec![0; left.min(CHUNK_LEN_MAX)];
            file.read_exact(&mut bytes)?;
            install.write(&Chunk::new(wanted.file, offset, bytes))?;
        }
    }
    install.finish(|_, pages| pages.try_for_each(|page| page.map(drop)))?;
    Ok(())
}

impl Replay {
    /// Loads the checkpoints in `work`. A group without one starts empty. No entry later than `until` will be applied.
    ///
    /// # Errors
    /// When a checkpoint is damaged, or is another group's.
    pub fn open(
        work: &Path,
        shards: Shards,
        groups: &[GroupId],
        products: &'static dyn Products,
        until: Time,
    ) -> Result<Self, ReplayError> {
        let mut replay = Self::new(until);
        for group in groups {
            replay.load(work, shards, *group, products)?;
        }
        if !replay.shards.iter().map(|shard| shard.number).eq(shards.groups()) {
            return Err(ReplayError::Unusable("the groups do not cover every shard".to_owned()));
        }
        Ok(replay)
    }

    pub(super) fn new(until: Time) -> Self {
        let (shards, groups, early, dirs) = Default::default();
        Self { shards, groups, early, dirs, until, awaits_senders: true }
    }

    pub(super) fn load(
        &mut self,
        work: &Path,
        shards: Shards,
        group: GroupId,
        products: &'static dyn Products,
    ) -> Result<(), ReplayError> {
        let (mut members, mut next) = (Vec::new(), 0);
        for shard in group.shards() {
            let books = Books { shard, shards };
            let dir = work_dir(work, group, books);
            let (checkpoints, opened) = open_shard(&dir, books)?;
            let ledger = match opened.image {
                Some((checkpoint, mut ledger)) => {
                    let meta = Meta::decode(&checkpoint.meta, shard)?;
                    if meta.group != group {
                        return Err(ReplayError::Unusable(format!(
                            "the checkpoint of shard {shard} is not of group {group}"
                        )));
                    }
                    meta.resume(&mut ledger, &checkpoint);
                    next = meta.index().saturating_add(1);
                    ledger
                }
                None => Ledger::new(books),
            };
            members.push(Shard::new(
                ledger,
                checkpoints,
                products,
                Offload::Inline,
                StopSwitch::new(),
            ));
            self.dirs.push((shard, dir));
        }
        self.start(Replayed::new(GroupState::new(group, members, None, Meter::default()), next));
        Ok(())
    }

    fn start(&mut self, group: Replayed) {
        let id = group.state.id;
        self.groups.push(group);
        self.groups.sort_by_key(|group| group.state.id.epoch());
        let mut newest = BTreeMap::new();
        for shard in self.groups.iter().flat_map(|group| &group.state.shards) {
            newest.insert(shard.number, shard.clone());
        }
        self.shards = newest.into_values().collect();
        for (index, body) in self.early.remove(&id).unwrap_or_default() {
            self.add(id, index, body);
        }
    }

    /// The group that has a shard's newest state.
    pub(super) fn owner(&self, shard: u16) -> Option<&Replayed> {
        self.groups.iter().rfind(|group| group.state.id.has(shard))
    }

    /// Whether one of a group's shards has not reached that group yet.
    fn is_ahead(&self, group: GroupId) -> bool {
        group.shards().filter_map(|shard| self.owner(shard)).any(|it| group.supersedes(it.state.id))
    }

    /// Adds an entry of a group, if it is the next one. Runs of entries may overlap.
    pub fn add(&mut self, id: GroupId, index: u64, body: Bytes) {
        if let Some(group) = self.groups.iter_mut().find(|group| group.state.id == id) {
            if group.next == index && !group.is_over {
                group.waiting.push_back((index, body));
                group.next = index.saturating_add(1);
            }
        } else if self.is_ahead(id) {
            self.early.entry(id).or_default().push((index, body));
        }
    }

    /// The size of the entries that are blocked on another group.
    #[must_use]
    pub fn waiting_bytes(&self) -> usize {
        let waiting = self.groups.iter().flat_map(|group| &group.waiting);
        waiting.chain(self.early.values().flatten()).map(|(_, body)| body.len()).sum()
    }

    /// Applies every entry that can be applied, and returns whether there was any. Blocks.
    pub fn advance(&mut self) -> Result<bool, ReplayError> {
        let mut has_moved = false;
        loop {
            let mut moves = self.hand_over();
            let senders = if self.awaits_senders { &self.shards[..] } else { &[] };
            for group in &mut self.groups {
                while group.step(senders, self.until)? {
                    moves = true;
                }
            }
            if !moves {
                return Ok(has_moved);
            }
            has_moved = true;
        }
    }

    /// Completes one split or merge whose groups are all sealed. Returns whether there was one.
    fn hand_over(&mut self) -> bool {
        let is_sealed =
            |id: &GroupId| self.groups.iter().any(|it| it.state.id == *id && it.seal.is_some());
        let ready = self.groups.iter().find_map(|group| match &group.seal {
            Some((index, Seal::Replace(next))) if next.donors.iter().all(is_sealed) => {
                Some((group.state.id, next.origin_index(*index), next.clone()))
            }
            _ => None,
        });
        let Some((sealed, origin, Succession { donors, mut successors, .. })) = ready else {
            return false;
        };
        successors.retain(|successor| self.is_ahead(*successor));
        let has_ended = |it: &mut Replayed| it.state.id == sealed || donors.contains(&it.state.id);
        let ended: Vec<_> = self.groups.extract_if(.., has_ended).collect();
        for id in successors {
            let shards = ended.iter().flat_map(|group| &group.state.shards);
            let mut shards: Vec<_> = shards.filter(|it| id.has(it.number)).cloned().collect();
            shards.sort_by_key(|shard| shard.number);
            let state = GroupState::new(id, shards, None, Meter::default());
            self.start(Replayed {
                complete_until: ended.iter().map(|it| it.complete_until).min().unwrap_or_default(),
                ..Replayed::new(state, origin.saturating_add(1))
            });
        }
        true
    }

    pub(super) fn disagreements(&self) -> Vec<Disagreement> {
        let standings = self.shards.iter().map(|it| (it.number, it.state.ledger().standing()));
        ledger::disagreements(&standings.collect())
    }

    /// Writes each shard's folder into `dir`, and empties the working directory as it goes. Blocks.
    pub fn finish(self, dir: &Path) -> Result<(), ReplayError> {
        drop(self.groups);
        for shard in self.shards {
            let (image, _writing) = block_on(shard.state.freeze());
            let image =
                StateImage::new((shard.number, 0), image, &shard.checkpoints.cold().volumes());
            let image =
                image.ok_or(StoreError::Refused { what: "a ledger does not match its volumes" })?;
            let mut writer =
                FolderWriter::create(&shard_dir(dir, shard.books.shards, shard.number))?;
            let mut written = Ok(());
            image.send(|piece| {
                written = writer.take(&piece);
                written.is_ok()
            })?;
            written?;
            writer.finish()?;
            for (_, dir) in self.dirs.iter().filter(|(of, _)| *of == shard.number) {
                std::fs::remove_dir_all(dir)?;
            }
        }
        Ok(())
    }
}

impl Replayed {
    fn new(state: Arc<GroupState>, next: u64) -> Self {
        let memory = GroupMemory::new(HistoryBudget::new(HISTORY_BYTES), Vec::new());
        Self {
            applier: Applier::new(Arc::clone(&state), memory),
            complete_until: state.log_time().unwrap_or_default(),
            state,
            waiting: VecDeque::new(),
            next,
            committed: u64::MAX,
            waits_for: None,
            is_over: false,
            seal: None,
        }
    }

    /// Applies the next entry, if it can be applied now.
    fn step(&mut self, all: &[Shard], until: Time) -> Result<bool, ReplayError> {
        let Some((index, body)) = self.waiting.front().cloned() else { return Ok(false) };
        match codec::decode_entry(index, &body).map_err(io::Error::from)?.payload {
            EntryPayload::Membership(membership) if index == 0 => {
                for shard in &self.state.shards {
                    let started = shard.state.ledger().start_at_level(start_level(&membership));
                    started.map_err(|unknown| shard.too_old(index, unknown))?;
                }
            }
            EntryPayload::Blank | EntryPayload::Membership(_) => {}
            EntryPayload::Normal(BatchBytes(bytes)) => {
                if let Some(seal) = Seal::decode(&bytes) {
                    if self.state.id.epoch() == 0 {
                        // As in `Machine::seal`: the successors' step numbers depend on it.
                        self.state.first().state.ledger().skip_to(index);
                    }
                    self.seal = Some((index, seal));
                    self.end_before(index.saturating_add(1));
                    return Ok(true);
                }
                let batch = Batch::decode(&bytes).map_err(io::Error::other)?;
                if batch.at() > until {
                    self.end_before(index);
                    return Ok(false);
                }
                self.waits_for =
                    batch.requests().iter().find_map(|request| self.missing_sender(request, all));
                if self.waits_for.is_some() {
                    return Ok(false);
                }
                block_on(self.applier.apply(index, &bytes))?;
                self.spill()?;
                if index <= self.committed {
                    self.complete_until = self.complete_until.max(batch.at());
                }
            }
        }
        self.waiting.pop_front();
        Ok(true)
    }

    /// The sender of the request's message, if the replay of that shard has not sent it yet.
    fn missing_sender(&self, request: &Request, all: &[Shard]) -> Option<u16> {
        let Command::Deliver { from, acked, message, .. } = &request.command else { return None };
        let sender = all.get(usize::from(*from))?;
        let to = shard_of(request, self.state.id, sender.books.shards);
        (!sender.state.ledger().vouches_for(to, *acked, message.as_ref())).then_some(*from)
    }

    fn end_before(&mut self, index: u64) {
        (self.is_over, self.next) = (true, index);
        self.waiting.clear();
    }

    /// The first entry that was not applied.
    pub(super) fn unapplied(&self) -> u64 {
        self.waiting.front().map_or(self.next, |(index, _)| *index)
    }

    fn spill(&self) -> Result<(), StoreError> {
        let shards = self.state.first().books.shards.groups().count();
        let share = HISTORY_BYTES.checked_div(shards as u64).unwrap_or(0);
        for shard in self.state.shards.iter().filter(|it| it.state.bytes_since_history() >= share) {
            if let Some((history, step, writing)) = shard.state.freeze_history() {
                spill::write(&shard.checkpoints, history, LogIndex(step), None)?;
                shard.state.is_written(writing);
                shard.state.evict();
            }
        }
        Ok(())
    }
}

/// The shard that applies a request of a group's log.
pub(super) fn shard_of(request: &Request, group: GroupId, shards: Shards) -> u16 {
    let shard = shards.shard(Slot::of(request.command.subject()));
    if group.has(shard) { shard } else { group.first() }
}
