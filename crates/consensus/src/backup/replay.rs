//! Replays the groups' logs on top of their checkpoints, without a cluster, up to the newest state
//! in which all channels agree.
//!
//! Groups log and checkpoint independently, so their logs may end at unrelated points. Only
//! messages connect them. An entry is therefore applied only after the senders of its messages have
//! sent them, and the groups take turns until none can advance. Each remaining entry depends on one
//! that is missing or later than the target time.
//!
//! **Invariant:** no step is undone, and no marker is needed. If the checkpoints depend only on
//! entries that are in the logs, the result is a consistent cut: [`ledger::disagreements`] finds
//! nothing in it.

use std::collections::VecDeque;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use futures::executor::block_on;
use ledger::{Batch, Books, Command, GroupId, Ledger, Products, Request, Shards, Slot, Time};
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
use crate::group::seal::Seal;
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
}

/// All ledgers of a cluster, in memory.
pub struct Replay {
    shards: Vec<Shard>,
    groups: Vec<Replayed>,
    work: PathBuf,
    until: Time,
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
}

fn open_shard(work: &Path, books: Books) -> Result<(Checkpoints, Opened<Ledger>), StoreError> {
    let files: Arc<dyn Files> = Arc::new(RealFiles);
    let parts = Ground::parts(Arc::clone(&files), StoreKind::Sled.on(&files));
    image::open(&shard_dir(work, books.shards, books.shard), parts, books)
}

/// Puts a shard's checkpoint into a replay's working directory. `open` returns the pages for file
/// 0, and the volumes from file 1 on.
///
/// # Errors
/// If a file does not match the offer.
pub fn install(
    work: &Path,
    books: Books,
    offer: Offer,
    mut open: impl FnMut(usize) -> io::Result<Box<dyn Read>>,
) -> Result<(), ReplayError> {
    let (checkpoints, _nothing) = open_shard(work, books)?;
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
        let mut replay =
            Self { shards: Vec::new(), groups: Vec::new(), work: work.to_owned(), until };
        for group in groups {
            let (mut members, mut next) = (Vec::new(), 0);
            for shard in group.shards() {
                let books = Books { shard, shards };
                let (checkpoints, opened) = open_shard(work, books)?;
                let ledger = match opened.image {
                    Some((checkpoint, mut ledger)) => {
                        let meta = Meta::decode(&checkpoint.meta, shard)?;
                        if meta.group != *group {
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
            }
            replay.shards.extend(members.iter().cloned());
            replay.groups.push(Replayed::new(
                GroupState::new(*group, members, None, Meter::default()),
                next,
            ));
        }
        if !replay.shards.iter().map(|shard| shard.number).eq(shards.groups()) {
            return Err(ReplayError::Unusable(
                "the groups do not cover every shard once".to_owned(),
            ));
        }
        Ok(replay)
    }

    /// Adds an entry of a group, if it is the next one. Runs of entries may overlap.
    pub fn add(&mut self, group: GroupId, index: u64, body: Bytes) {
        let is_next = |it: &&mut Replayed| it.state.id == group && it.next == index && !it.is_over;
        if let Some(group) = self.groups.iter_mut().find(is_next) {
            group.waiting.push_back((index, body));
            group.next = index.saturating_add(1);
        }
    }

    /// The size of the entries that are blocked on another group.
    #[must_use]
    pub fn waiting_bytes(&self) -> usize {
        self.groups.iter().flat_map(|group| &group.waiting).map(|(_, body)| body.len()).sum()
    }

    /// Applies every entry that can be applied, and returns whether there was any. Blocks.
    pub fn advance(&mut self) -> Result<bool, ReplayError> {
        let mut has_moved = false;
        loop {
            let mut moves = false;
            for group in &mut self.groups {
                while group.step(&self.shards, self.until)? {
                    moves = true;
                }
            }
            if !moves {
                return Ok(has_moved);
            }
            has_moved = true;
        }
    }

    pub(super) fn groups(&mut self) -> &mut [Replayed] {
        &mut self.groups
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
            std::fs::remove_dir_all(shard_dir(&self.work, shard.books.shards, shard.number))?;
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
                let batch = Seal::decode(&bytes).is_none().then(|| Batch::decode(&bytes));
                let batch = batch.transpose().map_err(io::Error::other)?;
                let Some(batch) = batch.filter(|batch| batch.at() <= until) else {
                    self.is_over = true;
                    self.waiting.clear();
                    return Ok(false);
                };
                self.waits_for =
                    batch.requests().iter().find_map(|request| self.missing_sender(request, all));
                if self.waits_for.is_some() {
                    return Ok(false);
                }
                block_on(self.applier.apply(index, &bytes))?;
                self.spill(all.len())?;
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
        let (sender, to) = (all.get(usize::from(*from))?, self.shard_of(request));
        (!sender.state.ledger().vouches_for(to, *acked, message.as_ref())).then_some(*from)
    }

    /// The shard that applies a request of this group's log.
    pub(super) fn shard_of(&self, request: &Request) -> u16 {
        let shard = self.state.first().books.shards.shard(Slot::of(request.command.subject()));
        if self.state.id.has(shard) { shard } else { self.state.id.first() }
    }

    fn spill(&self, shards: usize) -> Result<(), StoreError> {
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
