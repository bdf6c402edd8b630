//! Removes erased personal data from the node's disk.
//!
//! An erasure changes the ledgers in memory, but older checkpoints and log entries still have the
//! data. A *purge* replaces them all, hours later, so that many erasures share its cost:
//!
//! 1. Wait until other shards have taken the messages that may carry text.
//! 2. Start a new log segment.
//! 3. Take two checkpoints of each group. The second drops the log that the first covers, so it
//!    waits until followers and a continuous backup have read that far.
//! 4. Delete other copies of older state, and wait until the old files are gone.
//!
//! - **Invariant:** a purge uses only ordinary checkpoints, so a group always has an older
//!   checkpoint and the log after it to fall back on.
//! - **Invariant:** the [`Backlog`] drops an erasure only after a whole purge that began later. An
//!   interrupted purge starts again.

mod backlog;

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use ledger::{GroupId, Time};
use tokio::sync::oneshot;

pub(super) use self::backlog::Backlog;
use super::Site;
use crate::group::Group;
use crate::group::open::shard_dir;
use crate::runtime;

const HOUR_MS: u64 = 60 * 60 * 1_000;

/// The time from an erasure to its purge. The manual promises a clean disk after 24 hours.
const DELAY_MS: u64 = 12 * HOUR_MS;

/// Nodes start at different times within two hours, so that replicas do not all write at once.
const STAGGER_MS: u64 = HOUR_MS / 4;
const STAGGER_SLOTS: u64 = 8;

/// This long after the erasure, a follower or a backup that lags is no longer waited for.
const READERS_WAIT_MS: u64 = 18 * HOUR_MS;

/// Even an overdue purge waits this long for them, which is enough for healthy ones.
const READERS_WAIT_MIN: Duration = Duration::from_secs(5);

const LOOK_EVERY: Duration = Duration::from_secs(1);

/// A purge says what it waits for after this many attempts: about once a minute.
const WARN_AFTER: u32 = 60;

/// One group's part of a purge.
struct Goal {
    /// Both checkpoints must cover this entry. No later one is in an old segment.
    index: u64,
    /// Set once a checkpoint covers it: the log time then, and the end of [`READERS_WAIT_MIN`].
    covered: Option<(Time, runtime::Instant)>,
}

impl Site {
    /// Starts the task that purges, which runs until shutdown.
    pub(super) fn begin_purges(self: &Arc<Self>) {
        // Looking before the replicas catch up dates the erasures that the node has missed.
        self.erasures.look(&self.responder.hosts());
        let (site, mut going_down) = (Arc::clone(self), self.going_down.subscribe());
        runtime::spawn(async move {
            tokio::select! {
                biased;
                _ = going_down.wait_for(|is_down| *is_down) => {}
                _log_stopped = site.purge_when_due() => {}
            }
        });
    }

    async fn purge_when_due(&self) -> io::Result<()> {
        let stagger_ms = (self.config.node_id % STAGGER_SLOTS).saturating_mul(STAGGER_MS);
        loop {
            let since = self.erasures.look(&self.responder.hosts());
            self.erasures.save(self.offload).await;
            let due =
                since.filter(|it| it.plus_ms(DELAY_MS).plus_ms(stagger_ms) <= self.clock.now());
            runtime::sleep(LOOK_EVERY).await;
            if let Some(since) = due {
                self.purge(since).await?;
            }
        }
    }

    async fn purge(&self, since: Time) -> io::Result<()> {
        self.erasures.look(&self.responder.hosts());
        let begun = self.erasures.begin();
        let (mut sent, mut attempts) = (BTreeMap::new(), 0);
        while let Err(why) = self.check_ready_to_purge(&mut sent) {
            pause(&mut attempts, &why).await;
        }
        let (done, rotated) = oneshot::channel();
        self.log.rotate(Box::new(move |result| drop(done.send(result))));
        rotated.await.map_err(io::Error::other)??;
        let (segment, mut goals) = (self.log.active_segment(), BTreeMap::new());
        while let Err(why) = self.replace_files(segment, &mut goals, since).await {
            pause(&mut attempts, &why).await;
        }
        self.erasures.end(begun);
        tracing::info!("erased data was removed from the disk");
        Ok(())
    }

    /// `sent` has each channel's last message at the start of the purge.
    fn check_ready_to_purge(&self, sent: &mut BTreeMap<(u16, u16), u64>) -> io::Result<()> {
        let mut ready = require(self.responder.has_room(), "the disk is full");
        let replicas = Arc::clone(&self.replicas.borrow());
        for (shard, replica) in replicas.iter() {
            let ledger = replica.shard.state.ledger();
            for peer in 0..self.config.shards.count() {
                let last = *sent.entry((*shard, peer)).or_insert_with(|| ledger.last_sent(peer));
                if ledger.oldest_with_text(peer).is_some_and(|number| number <= last) {
                    ready = Err(io::Error::other(format!("shard {peer} has messages to take")));
                }
            }
        }
        ready
    }

    /// Takes the next step in every group. The error says what is left to do.
    async fn replace_files(
        &self,
        segment: u32,
        goals: &mut BTreeMap<GroupId, Goal>,
        since: Time,
    ) -> io::Result<()> {
        let mut done =
            require(self.responder.rebuilds.groups().is_empty(), "a replica is being rebuilt");
        let mut groups = self.responder.hosts();
        groups.retain(|group| group.has_trace());
        for group in &groups {
            let goal = match goals.entry(group.id()) {
                Entry::Occupied(goal) => goal.into_mut(),
                Entry::Vacant(new) => {
                    let index = group.log.last_log_id().await?.map_or(0, |last| last.index);
                    new.insert(Goal { index: index.max(1), covered: None })
                }
            };
            if let Err(why) = self.replace_checkpoints(group, goal, since).await {
                done = Err(io::Error::other(format!("group {}: {why}", group.id())));
            }
        }
        done?;
        require(self.log.has_removed_before(segment), "old log segments are in use")?;
        let shards = 0..=self.config.shards.meta();
        for shard in shards.filter(|shard| !groups.iter().any(|group| group.id().has(*shard))) {
            let dir = shard_dir(&self.config.data_dir, self.config.shards, shard);
            let why = format!("{} belongs to no replica", dir.display());
            let files = Arc::clone(&self.parts.files);
            let left = self.offload.run(move || files.list(&dir)).await;
            require(!left.map_err(io::Error::other)?.iter().any(|entry| entry.is_dir), &why)?;
        }
        Ok(())
    }

    async fn replace_checkpoints(
        &self,
        group: &Group,
        goal: &mut Goal,
        since: Time,
    ) -> io::Result<()> {
        let state = &group.state;
        require(!state.is_sealed() && !state.is_settling(), "it is being split or merged")?;
        require(state.applied_index() >= goal.index, "it has entries to apply")?;
        let Some(mark) = state.mark().filter(|mark| mark.index >= goal.index) else {
            group.checkpoint().await?;
            return Err(io::Error::other("it needs a second checkpoint"));
        };
        if let Some(older) = mark.purge_upto.filter(|older| *older >= goal.index) {
            // A restart may have come between the checkpoint and this.
            group.raft.trigger().purge_log(older).await.map_err(io::Error::other)?;
        } else {
            let (at, patience) = *goal.covered.get_or_insert_with(|| {
                (state.log_time().unwrap_or_default(), runtime::instant_in(READERS_WAIT_MIN))
            });
            let is_overdue =
                runtime::is_past(patience) && since.plus_ms(READERS_WAIT_MS) <= self.clock.now();
            require(
                is_overdue || self.is_read(group, mark.index, at),
                "a follower or the backup lags",
            )?;
            group.checkpoint().await?;
            return Err(io::Error::other("it has old files"));
        }
        let _folders = state.lock_folders().await;
        for shard in &state.shards {
            let checkpoints = Arc::clone(&shard.checkpoints);
            let is_clean = self.offload.run(move || checkpoints.remove_older_state()).await;
            require(is_clean.map_err(io::Error::other)?, "an old checkpoint is in use")?;
        }
        Ok(())
    }

    /// Whether all who read a group's log from this node have it up to an entry and its time.
    fn is_read(&self, group: &Group, index: u64, at: Time) -> bool {
        let (status, backed_up_ms) =
            (group.status(), self.retention.backed_up_ms.load(Ordering::Relaxed));
        let is_replicated = status.matched.iter().all(|(_, matched)| *matched >= Some(index));
        !status.is_leader || (is_replicated && (backed_up_ms == 0 || backed_up_ms > at.0))
    }
}

fn require(holds: bool, otherwise: &str) -> io::Result<()> {
    if holds { Ok(()) } else { Err(io::Error::other(otherwise)) }
}

async fn pause(attempts: &mut u32, why: &io::Error) {
    *attempts = attempts.wrapping_add(1);
    if attempts.is_multiple_of(WARN_AFTER) {
        tracing::warn!(%why, "erased data is still on the disk");
    }
    runtime::sleep(LOOK_EVERY).await;
}
