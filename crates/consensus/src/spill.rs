//! History leaves memory between checkpoints too: whenever enough has gathered it is *spilled* into a volume, without an image.
//!
//! An image costs by the number of accounts, so a large shard takes one seldom; memory for history must not wait for that. A spill
//! promises nothing. The log stays as it is, and whoever starts again before the next checkpoint makes the same history anew.

use std::sync::Arc;
use std::time::Instant;

use ledger::History;
use tokio::sync::Semaphore;

use crate::checkpoint::{self, CheckpointOptions};
use crate::machine::Shard;
use crate::runtime;
use crate::space::Room;
use crate::store::{Checkpoints, Interval, LogIndex, LogTimeMs, StoreError};

/// Spills the history of one shard.
#[derive(Clone, Debug)]
pub(crate) struct Spiller {
    shard: Shard,
    options: CheckpointOptions,
    /// One permit a node: its shards take turns.
    turns: Arc<Semaphore>,
    room: Room,
    /// Taken while a spill is under way or waits, and for a moment afterwards.
    idle: Arc<Semaphore>,
}

impl Spiller {
    pub(crate) fn new(
        shard: Shard,
        options: CheckpointOptions,
        turns: Arc<Semaphore>,
        room: Room,
    ) -> Self {
        Self { shard, options, turns, room, idle: Arc::new(Semaphore::new(1)) }
    }

    /// Begins a spill if one is due and none is under way. Waits for nothing.
    pub(crate) fn begin_if_due(&self) {
        if !self.is_due() {
            return;
        }
        let Ok(busy) = Arc::clone(&self.idle).try_acquire_owned() else { return };
        let spiller = self.clone();
        runtime::spawn(async move {
            spiller.spill().await;
            runtime::sleep(spiller.options.look_every).await;
            drop(busy);
        });
    }

    fn is_due(&self) -> bool {
        self.shard.state.bytes_since_history() >= self.options.spill_bytes
    }

    async fn spill(&self) {
        let Shard { number: shard, state, checkpoints, offload, stop, .. } = &self.shard;
        let Ok(_turn) = self.turns.acquire().await else { return };
        // It must not take the room of a checkpoint, its own shard's or another's. That there is none is said when one is due.
        let bytes = checkpoint::bytes_of(state.mark().as_ref(), state.bytes_since_history());
        if !self.room.fits_beside(bytes).await {
            return;
        }
        // A checkpoint may have taken it meanwhile.
        if !self.is_due() || stop.is_stopped() {
            return;
        }
        let Some((history, index, writing)) = state.freeze_history() else { return };
        let (checkpoints, state, begun) =
            (Arc::clone(checkpoints), Arc::clone(state), Instant::now());
        let work = move || {
            write(&checkpoints, history, LogIndex(index)).map(|()| state.is_written(writing))
        };
        match offload.run(work).await {
            Ok(()) => tracing::debug!(shard, index, took = ?begun.elapsed(), "history spilled"),
            // A snapshot came in between, and has all of it.
            Err(StoreError::Superseded) => {}
            Err(error) => drop(self.shard.store_failed(error)),
        }
    }
}

/// Writes a history that was frozen at `last`. Blocks.
#[expect(clippy::needless_pass_by_value, reason = "its memory is free only when nobody holds it")]
pub(crate) fn write(
    checkpoints: &Checkpoints,
    history: History,
    last: LogIndex,
) -> Result<(), StoreError> {
    let Some((first_at, last_at)) = history.times() else { return Ok(()) };
    let first = LogIndex(checkpoints.written_upto().map_or(0, |upto| upto.0.saturating_add(1)));
    let interval =
        Interval { first, last, first_ms: LogTimeMs(first_at.0), last_ms: LogTimeMs(last_at.0) };
    checkpoints.spill(interval, history.records_max(), |volume| {
        history.each_record(|record| volume.add(&record.key, &record.value))?;
        Ok(history.digest())
    })
}
