//! Decides when a group's checkpoint is due, and purges the log that it covers. The groups of a
//! node take turns.

use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use openraft::async_runtime::WatchReceiver;
use tokio::sync::{Notify, Semaphore, watch};

use crate::config::CheckpointOptions;
use crate::group::machine::Machine;
use crate::group::memory::HistoryBudget;
use crate::group::state::GroupState;
use crate::raft::Raft;
use crate::raft::log_store::LogStore;
use crate::runtime;
use crate::shard::{Shard, image};
use crate::space::Room;

/// The warning that a checkpoint lacks disk space is repeated after this many checks: once a
/// minute.
const SAY_AGAIN_AFTER: u32 = 240;

/// A checkpoint is taken early if each byte that it writes frees this many bytes of log. With 64
/// equally busy groups, none reaches that.
const LOG_FREED_PER_BYTE: u64 = 128;

/// openraft ignores a request for a checkpoint until it has noticed the end of the previous one.
const ASK_AGAIN_AFTER: Duration = Duration::from_secs(5);

/// With small images, a node keeps about this much log.
const LOG_HELD_BYTES_MIN: u64 = 1 << 30;

/// Work with hardly any log, such as mass expiry, must be replayed too. It counts at this fraction.
const WORK_PER_LOG_BYTE_MAX: u64 = 4;

/// Bytes since the last image, and those of the next one.
struct Gathered {
    work: u64,
    logged: u64,
    image: u64,
}

impl Gathered {
    /// Whether the interval between two checkpoints, scaled, has passed. The minimum is compared
    /// with the work to replay, and the image with the log that it would replace.
    fn is_enough(&self, options: &CheckpointOptions, scaled: impl Fn(u64) -> u64) -> bool {
        let price = self.image.saturating_mul(options.image_factor);
        self.work >= scaled(options.log_bytes_min)
            && self.logged.max(self.work / WORK_PER_LOG_BYTE_MAX) >= scaled(price)
    }
}

pub(crate) struct Keeper {
    pub(crate) state: Arc<GroupState>,
    pub(crate) raft: Raft,
    pub(crate) log: LogStore,
    pub(crate) options: CheckpointOptions,
    /// One permit per node, so that its groups take turns.
    pub(crate) turns: Arc<Semaphore>,
    pub(crate) room: Room,
    pub(crate) budget: Arc<HistoryBudget>,
    /// Wakes the volume merger after each checkpoint, and when the keeper stops.
    pub(crate) merges: Notify,
}

impl Keeper {
    /// Checks periodically whether a checkpoint is due, until the node stops.
    pub(crate) async fn run(self: Arc<Self>, stop: watch::Receiver<bool>) {
        self.look(stop).await;
        self.merges.notify_one();
    }

    async fn look(&self, mut stop: watch::Receiver<bool>) {
        let mut looks_without_room = 0_u32;
        loop {
            tokio::select! {
                biased;
                _ = stop.changed() => return,
                () = runtime::sleep(self.options.look_every) => {}
            }
            if *stop.borrow() || self.state.first().stop.is_stopped() {
                return;
            }
            let failed = if self.is_due() { self.checkpoint().await.err() } else { None };
            let is_said = looks_without_room.is_multiple_of(SAY_AGAIN_AFTER);
            let lacks_room =
                failed.as_ref().is_some_and(|error| error.kind() == io::ErrorKind::StorageFull);
            looks_without_room = if lacks_room { looks_without_room.wrapping_add(1) } else { 0 };
            self.state.set_lacks_room(lacks_room);
            if let Some(error) = failed.filter(|_| is_said || !lacks_room) {
                tracing::warn!(shard = self.state.id.first(), %error, "no checkpoint");
            }
        }
    }

    /// About how many bytes of batches make the next checkpoint due.
    fn enough(&self) -> u64 {
        self.image_bytes().saturating_mul(self.options.image_factor).max(self.options.log_bytes_min)
    }

    fn has_gathered(&self, scaled: impl Fn(u64) -> u64) -> bool {
        let work = self.state.bytes_since_image();
        let logged = self.state.logged_since_image.load(Ordering::Relaxed);
        Gathered { work, logged, image: self.image_bytes() }.is_enough(&self.options, scaled)
    }

    /// How much of the node's log the group may keep from being removed. A group keeps the log of
    /// two checkpoints, and of the time that a third takes, and the node's groups share that log.
    fn held_bytes_max(&self) -> u64 {
        self.options.log_held_bytes_max.unwrap_or_else(|| {
            let images = self.budget.for_all_shards(self.image_bytes(), self.state.shards.len());
            let interval = images.saturating_mul(self.options.image_factor);
            interval.saturating_mul(3).max(LOG_HELD_BYTES_MIN)
        })
    }

    /// Whether so much was logged since the last image that proposals must be refused.
    pub(crate) fn is_behind(&self) -> bool {
        self.state.bytes_since_image() >= self.options.gathered_bytes_max
            && self.has_gathered(|bytes| bytes.saturating_mul(2))
    }

    fn is_due(&self) -> bool {
        let state = &self.state;
        if state.is_sealed() || state.is_settling() {
            return false;
        }
        let mark = state.mark();
        // The first checkpoint comes early, at a different point on each replica, so that they do
        // not all write at once.
        let staggered = |bytes| if mark.is_some() { bytes } else { self.part_of(bytes) };
        // An idle group still pins the segments that other groups have filled since.
        let cost = image::disk_bytes(self.image_bytes(), state.bytes_since_image());
        let worth = cost.saturating_mul(LOG_FREED_PER_BYTE).max(self.options.log_bytes_min);
        let holds_too_much = self.log.bytes_held() >= worth.min(self.held_bytes_max());
        let purge_upto = mark.as_ref().and_then(|mark| mark.purge_upto);
        let could_let_go = purge_upto < Some(state.applied_index());
        self.has_gathered(staggered) || (holds_too_much && could_let_go)
    }

    /// This replica's fraction of `bytes`: a third for the first of three voters, and all of it for
    /// the last.
    fn part_of(&self, bytes: u64) -> u64 {
        let metrics = self.raft.server_metrics();
        let metrics = metrics.borrow_watched();
        let voters: Vec<u64> = metrics.membership_config.membership().voter_ids().collect();
        let before = voters.iter().filter(|voter| **voter < metrics.id).count() as u64;
        let parts = (voters.len() as u64).max(1);
        bytes
            .checked_div(parts)
            .unwrap_or(bytes)
            .saturating_mul(before.saturating_add(1).min(parts))
    }

    /// The estimated disk space for the next checkpoint. Older ones are removed only after it is
    /// written.
    pub(crate) fn bytes_needed(&self) -> u64 {
        self.state.shards.iter().map(Shard::checkpoint_bytes).fold(0, u64::saturating_add)
    }

    /// The estimated size of the next checkpoint when it becomes due.
    pub(crate) fn bytes_when_due(&self) -> u64 {
        image::disk_bytes(self.image_bytes(), self.enough())
    }

    fn image_bytes(&self) -> u64 {
        self.state.shards.iter().map(|shard| shard.state.image_bytes()).fold(0, u64::saturating_add)
    }

    /// Takes a checkpoint now, and returns the log index that it covers.
    ///
    /// # Errors
    /// `StorageFull`, before anything is written, if the disk has no room for it. Other errors if
    /// the group is sealed or stops.
    pub(crate) async fn checkpoint(&self) -> io::Result<u64> {
        let turn = self.turns.acquire().await.map_err(io::Error::other)?;
        let bytes = self.bytes_needed();
        if !self.room.fits(bytes).await {
            let why = format!("the disk has no room for a checkpoint of about {bytes} bytes");
            return Err(io::Error::new(io::ErrorKind::StorageFull, why));
        }
        if self.state.is_sealed() {
            return Err(io::Error::other("the group is sealed"));
        }
        for shard in &self.state.shards {
            shard.state.make_way_for_image().await;
        }
        let mut written = self.state.checkpoint_ended.subscribe();
        let mut running = self.raft.server_metrics();
        // A follower's metrics change with every message from its leader, which must not restart
        // the wait below.
        let mut stopped = pin!(async { while running.changed().await.is_ok() {} });
        self.raft.trigger().snapshot().await.map_err(io::Error::other)?;
        loop {
            tokio::select! {
                biased;
                _ = written.changed() => break,
                () = &mut stopped => return Err(io::Error::other("the group has stopped")),
                () = runtime::sleep(ASK_AGAIN_AFTER) => {
                    self.raft.trigger().snapshot().await.map_err(io::Error::other)?;
                }
            }
        }
        drop(turn);
        let evicted = self.raft.with_state_machine(|machine: &mut Machine| {
            machine.evict();
            Box::pin(std::future::ready(()))
        });
        evicted.await.map_err(io::Error::other)?;
        let mark = self.state.mark().ok_or_else(|| io::Error::other("no checkpoint"))?;
        if let Some(up_to) = mark.purge_upto {
            self.raft.trigger().purge_log(up_to).await.map_err(io::Error::other)?;
        }
        self.merges.notify_one();
        Ok(mark.index)
    }
}

#[cfg(test)]
mod tests {
    use super::{CheckpointOptions, Gathered};

    #[test]
    fn a_large_image_waits_for_the_log_that_pays_for_it() {
        let is_due = |(work, logged): (u64, u64)| {
            let gathered = Gathered { work: work << 30, logged: logged << 30, image: 1 << 30 };
            gathered.is_enough(&CheckpointOptions::default(), |bytes| bytes)
        };
        assert_eq!([(3, 1), (3, 2), (7, 0), (8, 0)].map(is_due), [false, true, false, true]);
    }
}
