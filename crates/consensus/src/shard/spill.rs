//! History leaves memory between checkpoints too: whenever enough has gathered it is *spilled* into a volume, without an image.
//!
//! An image costs by the number of accounts, so a large shard takes one seldom; memory for history must not wait for that. A spill
//! promises nothing. The log stays as it is, and whoever starts again before the next checkpoint makes the same history anew: he
//! freezes it at the same entries, and so may copy the volumes that he finds.
//!
//! Applying is faster than spilling, above all of a log that is there already. So that memory has a bound, the ledger waits for a spill
//! that is late; and with it, on a leader, whoever waits for an answer.

use std::fmt::Debug;
use std::sync::Arc;
use std::time::Instant;

use ledger::History;
use storage::store::{Checkpoints, Earlier, Interval, Left, LogIndex, LogTimeMs, StoreError};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::config::CheckpointOptions;
use crate::meter::Meter;
use crate::runtime;
use crate::shard::Shard;
use crate::shard::state::Writing;
use crate::space::Room;
use crate::stall::Cause;

/// Spills the history of one shard.
#[derive(Clone, Debug)]
pub(crate) struct Spiller {
    shard: Shard,
    options: CheckpointOptions,
    /// One permit for each worker: the node's shards take turns.
    turns: Arc<Semaphore>,
    room: Room,
    meter: Meter,
    /// Taken while a spill is under way or waits, and for a moment afterwards.
    idle: Arc<Semaphore>,
}

/// A spill that has only to be written.
struct Frozen {
    history: History,
    /// The last log entry of which it has anything.
    index: u64,
    /// What may be the same, written by an earlier life.
    left: Option<Box<Left>>,
    writing: Writing,
    turn: OwnedSemaphorePermit,
}

impl Spiller {
    pub(crate) fn new(
        shard: Shard,
        options: CheckpointOptions,
        turns: Arc<Semaphore>,
        room: Room,
        meter: Meter,
    ) -> Self {
        Self { shard, options, turns, room, meter, idle: Arc::new(Semaphore::new(1)) }
    }

    /// Begins a spill if one is due, and waits only if it is late. Called between two batches.
    pub(crate) async fn keep_up(&self, step: u64) {
        let CheckpointOptions { spill_bytes, spill_bytes_max, .. } = self.options;
        match self.shard.checkpoints.spilled_earlier(LogIndex(step)) {
            Earlier::Ends(left) => self.catch_up(Some(left)).await,
            Earlier::GoesOn | Earlier::Nothing if self.has_gathered(spill_bytes_max) => {
                self.catch_up(None).await;
            }
            Earlier::Nothing if self.has_gathered(spill_bytes) => self.begin_unless_busy(),
            Earlier::GoesOn | Earlier::Nothing => {}
        }
    }

    fn has_gathered(&self, bytes: u64) -> bool {
        self.shard.state.bytes_since_history() >= bytes
    }

    fn begin_unless_busy(&self) {
        let Ok(busy) = Arc::clone(&self.idle).try_acquire_owned() else { return };
        let spiller = self.clone();
        runtime::spawn(async move {
            if let Ok(turn) = Arc::clone(&spiller.turns).acquire_owned().await
                && let Some(frozen) = spiller.freeze(turn, None).await
            {
                spiller.spill(frozen).await;
            }
            runtime::sleep(spiller.options.look_every).await;
            drop(busy);
        });
    }

    /// Waits until the spill before has left memory and the next one is frozen: for disks, and never for anything that needs the state
    /// machine. Where the disk has no room for a spill, history gathers until a checkpoint takes it or the leader stops taking requests.
    async fn catch_up(&self, left: Option<Box<Left>>) {
        let (state, begun) = (&self.shard.state, Instant::now());
        let Ok(turn) = Arc::clone(&self.turns).acquire_owned().await else { return };
        state.until_history_is_written().await;
        state.evict();
        state.put_history_first();
        if let Some(frozen) = self.freeze(turn, left).await {
            let spiller = self.clone();
            runtime::spawn(async move { spiller.spill(frozen).await });
        }
        self.meter.waited(Cause::Spill, Some(self.shard.number), begun.elapsed());
    }

    async fn freeze(&self, turn: OwnedSemaphorePermit, left: Option<Box<Left>>) -> Option<Frozen> {
        let Shard { state, stop, .. } = &self.shard;
        // It must not take the room of a checkpoint, its own shard's or another's. That there is none is said when one is due.
        let bytes = self.shard.checkpoint_bytes();
        let has_room = self.room.fits_beside(bytes).await;
        // A checkpoint may have taken it meanwhile.
        let is_due = left.is_some() || self.has_gathered(self.options.spill_bytes);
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
        match offload.run(work).await {
            Ok(()) => tracing::debug!(shard, index, took = ?begun.elapsed(), "history spilled"),
            // A snapshot came in between, and has all of it.
            Err(StoreError::Superseded) => {}
            Err(error) => drop(self.shard.store_failed(error)),
        }
        drop(turn);
    }
}

/// Writes a history that was frozen at `last`. Blocks.
#[expect(clippy::needless_pass_by_value, reason = "its memory is free only when nobody holds it")]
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
    checkpoints.spill(interval, history.records_max(), |volume| {
        history.each_record(|record| volume.add(&record.key, &record.value))?;
        Ok(history.digest())
    })
}
