//! One step of a shard: fetches the records that the batch needs from the volumes, then applies it.
//!
//! Records leave memory only between two steps, so the fetch stays valid until the apply. Any error
//! stops the node: a disk error must never become an outcome, or replicas would diverge.

use std::any::Any;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Instant;

use futures::future::join_all;
use ledger::{Batch, ColdName, Decided, Fetched, LevelUnknown, ScopedKey};

use crate::backup::StateImage;
use crate::meter::Meter;
use crate::shard::Shard;
use crate::shard::cold::{Found, Reach, filter_of_name, look_up, may_have_outcome};
use crate::stall::Cause;
use crate::stop::StopReason;

/// Shards share a thread until they have this many names. Handing work to a thread costs as much as
/// several reads from the page cache, but reads from a disk should overlap.
const NAMES_PER_THREAD: usize = 32;

impl Shard {
    /// Applies a batch as step `index`.
    pub(crate) async fn step(
        &self,
        index: u64,
        batch: &Batch,
        meter: &Meter,
    ) -> io::Result<Decided> {
        let (mut fetched, names) = self.begin_fetch(batch);
        if !names.is_empty() {
            let (cold, begun) = (self.checkpoints.cold(), Instant::now());
            let found = self.offload.run(move || look_up(&cold, names, Reach::Disk)).await;
            meter.waited(Cause::Fetch, Some(self.number), begun.elapsed());
            self.put(found, &mut fetched)?;
        }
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
        decided.revoked.iter().for_each(|it| self.state.revocations.add(*it));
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

    /// Names the records that a batch needs and that may be on disk.
    pub(crate) fn begin_fetch(&self, batch: &Batch) -> (Fetched, Vec<ColdName>) {
        self.state.evict();
        let cold = self.checkpoints.cold();
        let maybe = |name: &ColdName| cold.maybe(filter_of_name(name));
        let newest = cold.newest();
        let may_be_cold = |scoped: &ScopedKey| may_have_outcome(&cold, newest, scoped);
        let mut names = Vec::new();
        let ledger = self.state.ledger();
        ledger.missing_among(batch, may_be_cold, |name| {
            // The ledger has already asked the filters about each key.
            if matches!(name, ColdName::Outcome(_)) || maybe(&name) {
                names.push(name);
            }
        });
        (ledger.begin_fetch(), names)
    }

    fn put(&self, found: Found, fetched: &mut Fetched) -> io::Result<()> {
        for (name, value) in found.map_err(|error| self.store_failed(error))? {
            let shard = self.number;
            fetched
                .put(name, &value)
                .map_err(|error| self.fail(StopReason::Record { shard, error }))?;
        }
        Ok(())
    }
}

/// Reads the missing records of several shards at once. Each shard comes with its place in `fetched`.
pub(crate) async fn fetch_together(
    mut missing: Vec<(usize, &Shard, Vec<ColdName>)>,
    fetched: &mut [Option<Fetched>],
    meter: &Meter,
) -> io::Result<()> {
    let (mut reads, mut batch, mut len) = (Vec::new(), Vec::new(), 0_usize);
    let (last, begun) = (missing.last().map(|(_, shard, _)| shard.number), Instant::now());
    for (_, shard, names) in &mut missing {
        len = len.saturating_add(names.len());
        batch.push((shard.checkpoints.cold(), std::mem::take(names)));
        if len >= NAMES_PER_THREAD || Some(shard.number) == last {
            let found = std::mem::take(&mut batch).into_iter();
            reads.push(shard.offload.run(|| {
                found.map(|(cold, names)| look_up(&cold, names, Reach::Disk)).collect::<Vec<_>>()
            }));
            len = 0;
        }
    }
    let found = join_all(reads).await.into_iter().flatten();
    meter.waited(Cause::Fetch, last, begun.elapsed());
    missing.into_iter().zip(found).try_for_each(|((place, shard, _), found)| {
        let fetched = fetched.get_mut(place).and_then(Option::as_mut);
        shard.put(found, fetched.expect("a shard that misses a record takes a step"))
    })
}

/// A panic's message.
fn words(panic: &(dyn Any + Send)) -> &str {
    let owned = || panic.downcast_ref::<String>().map(String::as_str);
    panic.downcast_ref::<&str>().copied().or_else(owned).unwrap_or("nothing")
}
