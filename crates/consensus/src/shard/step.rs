//! One step of a shard: fetches the records that the batch needs from the volumes, then applies it.
//!
//! Records leave memory only between two steps, so the fetch stays valid until the apply. Any error
//! stops the node: a disk error must never become an outcome, or replicas would diverge.

use std::any::Any;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Instant;

use ledger::{Batch, ColdName, Decided, Fetched, LevelUnknown, ScopedKey};

use crate::backup::StateImage;
use crate::meter::Meter;
use crate::shard::Shard;
use crate::shard::cold::{filter_of_name, look_up, may_have_outcome};
use crate::stall::Cause;
use crate::stop::StopReason;

impl Shard {
    /// Applies a batch as step `index`.
    pub(crate) async fn step(
        &self,
        index: u64,
        batch: &Batch,
        meter: &Meter,
    ) -> io::Result<Decided> {
        let fetched = self.fetch(batch, meter).await?;
        let decided =
            self.guarded(index, meter, || self.state.ledger().try_apply(index, batch, &fetched))?;
        self.end_step(&decided);
        Ok(decided)
    }

    /// Runs apply, and stops the node if it fails.
    pub(crate) fn guarded<T>(
        &self,
        index: u64,
        meter: &Meter,
        apply: impl FnOnce() -> Result<T, LevelUnknown>,
    ) -> io::Result<T> {
        let (shard, begun) = (self.number, Instant::now());
        // Nothing else changes a ledger, and it is not used again after a panic. Release builds abort on a panic.
        let applied = catch_unwind(AssertUnwindSafe(apply)).map_err(|panic| {
            self.fail(StopReason::Ledger { shard, index, why: words(panic.as_ref()).into() })
        })?;
        meter.waited(Cause::Apply, Some(shard), begun.elapsed());
        applied.map_err(|unknown| self.too_old(index, unknown))
    }

    /// Call it right after apply, before anything is awaited.
    pub(crate) fn end_step(&self, decided: &Decided) {
        if let Some((order, why)) = decided.failed_step {
            let (shard, index) = (self.number, self.state.ledger().index());
            tracing::warn!(shard, index, %order, code = why.code(), "an order could not take its step");
        }
        self.look_for_state_cut();
    }

    /// Stops the node at an entry that brings a feature level which this release does not know.
    pub(crate) fn too_old(&self, index: u64, unknown: LevelUnknown) -> io::Error {
        self.fail(StopReason::Newer { shard: self.number, index, unknown })
    }

    /// Keeps the image if the batch just applied made a state cut. Its volumes are pinned now,
    /// because a later checkpoint may add others before the backup asks.
    fn look_for_state_cut(&self) {
        let state = &self.state;
        let (now, taken) = {
            let mut ledger = state.ledger();
            (ledger.now(), ledger.take_state_image())
        };
        state.pass_state_image(now);
        let Some((cut, image)) = taken else { return };
        match StateImage::new((self.number, cut), image, &self.checkpoints.cold().volumes()) {
            Some(image) => state.keep_state_image(image),
            None => {
                let shard = self.number;
                tracing::warn!(shard, cut, "no state for a backup here: its volumes are not known");
            }
        }
    }

    /// Reads the records that a batch needs and that are not in memory. Most batches need none, and
    /// do not wait.
    pub(crate) async fn fetch(&self, batch: &Batch, meter: &Meter) -> io::Result<Fetched> {
        self.state.evict();
        let cold = self.checkpoints.cold();
        let maybe = |name: &ColdName| cold.maybe(filter_of_name(name));
        let newest = cold.newest();
        let may_be_cold = |scoped: &ScopedKey| may_have_outcome(&cold, newest, scoped);
        let mut names = Vec::new();
        let mut fetched = {
            let ledger = self.state.ledger();
            ledger.missing_among(batch, may_be_cold, |name| {
                if maybe(&name) {
                    names.push(name);
                }
            });
            ledger.begin_fetch()
        };
        if names.is_empty() {
            return Ok(fetched);
        }
        let begun = Instant::now();
        let found = self.offload.run(move || look_up(&cold, names)).await;
        meter.waited(Cause::Fetch, Some(self.number), begun.elapsed());
        for (name, value) in found.map_err(|error| self.store_failed(error))? {
            let shard = self.number;
            fetched
                .put(name, &value)
                .map_err(|error| self.fail(StopReason::Record { shard, error }))?;
        }
        Ok(fetched)
    }
}

/// A panic's message.
fn words(panic: &(dyn Any + Send)) -> &str {
    let owned = || panic.downcast_ref::<String>().map(String::as_str);
    panic.downcast_ref::<&str>().copied().or_else(owned).unwrap_or("nothing")
}
