//! Spills: writes a shard's recent history into a volume between checkpoints, without an image, to
//! free memory.
//!
//! An image's cost grows with the number of accounts, so a large shard checkpoints too rarely to
//! bound its memory. A spill adds no durability, and the log is not purged. A restart before the
//! next checkpoint regenerates the same history. It freezes that history at the same steps, and so
//! can reuse the volumes that it finds.
//!
//! A shard spills after a fixed number of bytes, or earlier when its [group's
//! memory](crate::group::memory) is short. Applying is faster than spilling, so apply waits for a
//! spill that is late.

use std::fmt::Debug;
use std::sync::Arc;
use std::time::Instant;

use ledger::runs::Stored;
use ledger::{History, HistoryBytes};
use storage::store::{Checkpoints, Earlier, Interval, Left, LogIndex, LogTimeMs, StoreError};
use storage::store::{Format, Page, Periods, Run, VolumeWriter};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::config::CheckpointOptions;
use crate::meter::Meter;
use crate::runtime;
use crate::shard::Shard;
use crate::shard::state::Writing;
use crate::space::Room;
use crate::stall::Cause;

#[derive(Clone, Debug)]
pub(crate) struct Spiller {
    shard: Shard,
    options: CheckpointOptions,
    /// One permit for each worker: the node's shards take turns.
    turns: Arc<Semaphore>,
    room: Room,
    meter: Meter,
    /// Held while a spill is running or queued, and briefly afterwards.
    idle: Arc<Semaphore>,
    /// A volume from before the restart ends at a later step, and is worth waiting for.
    is_replaying: bool,
    /// The archive's periods, and the latest that an entry had.
    periods: Option<Periods>,
    period: LogTimeMs,
}

/// The memory of a shard's history, in bytes.
pub(crate) struct Usage {
    pub(crate) staying: u64,
    /// History that a spill or a checkpoint is writing.
    pub(crate) leaving: u64,
}

/// A spill that is ready to be written.
struct Frozen {
    history: History,
    /// The last step that the history covers.
    index: u64,
    /// A volume from before the restart that may have the same content.
    left: Option<Box<Left>>,
    writing: Writing,
    turn: Option<OwnedSemaphorePermit>,
}

impl Spiller {
    pub(crate) fn new(
        shard: Shard,
        options: CheckpointOptions,
        turns: Arc<Semaphore>,
        room: Room,
        meter: Meter,
        periods: Option<Periods>,
    ) -> Self {
        let now = LogTimeMs(shard.state.ledger().now().0);
        Self {
            shard,
            options,
            turns,
            room,
            meter,
            idle: Arc::new(Semaphore::new(1)),
            is_replaying: false,
            periods,
            period: periods.map_or(now, |periods| periods.of(now)),
        }
    }

    /// Begins a spill if one is due, and waits only if it is late. Called between two batches.
    pub(crate) async fn keep_up(&mut self, step: u64) {
        let earlier = self.shard.checkpoints.spilled_earlier(LogIndex(step));
        self.is_replaying = !matches!(earlier, Earlier::Nothing);
        if let Earlier::Ends(left) = earlier {
            Box::pin(self.catch_up(Some(left))).await;
        } else if self.has_gathered(self.options.spill_bytes_max) {
            Box::pin(self.catch_up(None)).await;
        } else if self.has_gathered(self.options.spill_bytes) {
            self.begin_unless_busy();
        }
    }

    /// Whether an entry is the first of a period of the archive.
    pub(crate) fn ends_period(&mut self, at: ledger::Time) -> bool {
        let period = self.periods.map(|periods| periods.of(LogTimeMs(at.0)));
        period.filter(|it| *it > self.period).inspect(|it| self.period = *it).is_some()
    }

    /// Begins a spill out of turn, so that a period's records do not share a volume with the next
    /// period's. It waits only for a spill that is running.
    pub(crate) async fn spill_now(&self) {
        self.until_evicted().await;
        self.shard.state.put_history_first();
        if let Some(frozen) = self.freeze(None, 0, None).await {
            let spiller = self.clone();
            runtime::spawn(async move { spiller.spill(frozen).await });
        }
    }

    /// Evicts history that is written, and measures the rest. Called between two steps.
    pub(crate) fn usage(&self) -> Usage {
        let state = &self.shard.state;
        let is_writing = state.is_writing();
        state.evict();
        let HistoryBytes { open, frozen } = state.ledger().history_bytes();
        if is_writing {
            Usage { staying: open, leaving: frozen }
        } else {
            // A backup's cut freezes history too, and writes no volume.
            Usage { staying: open.saturating_add(frozen), leaving: 0 }
        }
    }

    /// Waits until the history that is being written has left memory.
    pub(crate) async fn until_evicted(&self) {
        let begun = Instant::now();
        self.shard.state.until_history_is_written().await;
        self.shard.state.evict();
        self.meter.waited(Cause::Spill, Some(self.shard.number), begun.elapsed());
    }

    fn has_gathered(&self, bytes: u64) -> bool {
        self.shard.state.bytes_since_history() >= bytes
    }

    pub(crate) fn begin_unless_busy(&self) {
        if self.is_replaying {
            return;
        }
        let Ok(busy) = Arc::clone(&self.idle).try_acquire_owned() else { return };
        let (spiller, gathered) = (self.clone(), self.shard.state.bytes_since_history());
        runtime::spawn(async move {
            if let Ok(turn) = Arc::clone(&spiller.turns).acquire_owned().await
                && let Some(frozen) = spiller.freeze(Some(turn), gathered, None).await
            {
                spiller.spill(frozen).await;
            }
            runtime::sleep(spiller.options.look_every).await;
            drop(busy);
        });
    }

    /// Waits until the previous spill has left memory and the next one is frozen. It waits only for
    /// disks, never for the state machine. If the disk has no room for a spill, history accumulates
    /// until a checkpoint writes it or the leader refuses requests.
    pub(crate) async fn catch_up(&self, left: Option<Box<Left>>) {
        let (state, begun) = (&self.shard.state, Instant::now());
        let gathered = state.bytes_since_history();
        let Ok(turn) = Arc::clone(&self.turns).acquire_owned().await else { return };
        state.until_history_is_written().await;
        state.evict();
        state.put_history_first();
        if let Some(frozen) = self.freeze(Some(turn), gathered, left).await {
            let spiller = self.clone();
            runtime::spawn(async move { spiller.spill(frozen).await });
        }
        self.meter.waited(Cause::Spill, Some(self.shard.number), begun.elapsed());
    }

    async fn freeze(
        &self,
        turn: Option<OwnedSemaphorePermit>,
        gathered: u64,
        left: Option<Box<Left>>,
    ) -> Option<Frozen> {
        let Shard { state, stop, .. } = &self.shard;
        // A spill must not use the space that any shard's checkpoint needs. The keeper reports the
        // lack of space when a checkpoint is due.
        let bytes = self.shard.checkpoint_bytes();
        let has_room = self.room.fits_beside(bytes).await;
        // A checkpoint or another spill may have written the history meanwhile.
        let is_due = left.is_some() || self.has_gathered(gathered);
        if !has_room || !is_due || stop.is_stopped() {
            return None;
        }
        let (history, index, writing) = state.freeze_history()?;
        Some(Frozen { history, index, left, writing, turn })
    }

    async fn spill(&self, Frozen { history, index, left, writing, turn }: Frozen) {
        let Shard { number: shard, state, checkpoints, offload, .. } = &self.shard;
        let (checkpoints, state, begun) =
            (Arc::clone(checkpoints), Arc::clone(state), Instant::now());
        let work = move || {
            write(&checkpoints, history, LogIndex(index), left.as_deref())
                .map(|()| state.is_written(writing))
        };
        match offload.run_on_own_thread(work).await {
            Ok(()) => tracing::debug!(shard, index, took = ?begun.elapsed(), "history spilled"),
            // A snapshot was installed meanwhile, and includes this history.
            Err(StoreError::Superseded) => {}
            Err(error) => drop(self.shard.store_failed(error)),
        }
        drop(turn);
    }
}

/// Writes a history that was frozen at `last`. Blocks.
#[expect(clippy::needless_pass_by_value, reason = "dropping it frees its memory")]
pub(crate) fn write(
    checkpoints: &Checkpoints,
    history: History,
    last: LogIndex,
    left: Option<&Left>,
) -> Result<(), StoreError> {
    let Some((first_at, last_at)) = history.times() else { return Ok(()) };
    let first = LogIndex(checkpoints.written_upto().map_or(0, |upto| upto.0.saturating_add(1)));
    let interval =
        Interval { first, last, first_ms: LogTimeMs(first_at.0), last_ms: LogTimeMs(last_at.0) };
    if let Some(left) = left
        && checkpoints.spill_again(interval, history.digest(), left)?
    {
        tracing::debug!(index = last.0, "history was spilled before, and is copied");
        return Ok(());
    }
    let format = if history.is_packed() { Format::Packed } else { Format::Plain };
    checkpoints.spill(interval, format, history.filter_items_max(), |volume| {
        history.store(|stored| add(volume, stored))?;
        Ok(history.digest())
    })
}

/// Adds records that were read from other volumes.
pub(crate) fn repack(records: &[Page], volume: &mut VolumeWriter) -> Result<(), StoreError> {
    ledger::runs::repack(records, |stored| add(volume, stored))
}

#[inline]
fn add(volume: &mut VolumeWriter, stored: Stored<'_>) -> Result<(), StoreError> {
    match stored {
        Stored::Record { key, value } => volume.add(key, value),
        Stored::Run { first, last, records, packed, keys } => {
            volume.add_run_with_keys(Run { first, last, records, packed }, keys)
        }
    }
}
