//! A group's checkpoint: all of its shards at one log entry, written while the group keeps running.
//!
//! openraft calls this a snapshot. The state machine freezes the images between two entries, and
//! another thread writes them shard by shard. Each shard's folder keeps its last two checkpoints,
//! each labelled with the group and the entry ([`Meta`]). After a crash halfway, every shard
//! therefore still has the previous one, and [opening](super::open) picks the newest that all
//! shards have.

use std::fmt::Debug;
use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use ledger::{GroupId, Image, Ledger};
use openraft::storage::RaftSnapshotBuilder;
use serde::{Deserialize, Serialize};
use storage::store::{Checkpoint, LogIndex};
use tokio::sync::OwnedMutexGuard;

use crate::cores;
use crate::failpoint::Operation;
use crate::group::snapshot::Source;
use crate::group::state::GroupState;
use crate::raft::{
    LogId, Membership, Snapshot, SnapshotMeta, StoredMembership, Types, codec, log_id,
};
use crate::shard::state::Writing;
use crate::shard::{Shard, image, spill};
use crate::stall::Cause;

/// The most that a checkpoint pauses in all, between the images of its shards.
const RESTS_MAX: Duration = Duration::from_secs(3);

/// The label of a checkpoint. It is equal in all shards of the group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Meta {
    pub(crate) last_log_id: Option<LogId>,
    pub(crate) last_membership: StoredMembership,
    pub(crate) group: GroupId,
    /// The epoch in which the group's last shard was split from the next one; 0 if they were never in one group.
    pub(crate) boundary: u16,
}

impl Meta {
    /// In epoch 0 only the first two fields are stored, which is the format of feature levels 1 and
    /// 2.
    pub(crate) fn encode(&self) -> Vec<u8> {
        match self.group.epoch() {
            0 => codec::encode(&(&self.last_log_id, &self.last_membership)).into(),
            _ => codec::encode(self).into(),
        }
    }

    /// Reads the label of one of `shard`'s checkpoints.
    pub(crate) fn decode(bytes: &[u8], shard: u16) -> io::Result<Self> {
        let group = GroupId::single(shard);
        Ok(match codec::decode(bytes) {
            Ok((last_log_id, last_membership)) => {
                Self { last_log_id, last_membership, group, boundary: 0 }
            }
            Err(_longer) => codec::decode(bytes)?,
        })
    }

    /// The start of a group that is created with existing state. No leader has term 0, so no other
    /// entry matches it.
    pub(crate) fn origin(group: GroupId, index: u64, membership: Membership) -> Self {
        let last_log_id = Some(log_id(0, index));
        let last_membership = StoredMembership::new(last_log_id, membership);
        Self { last_log_id, last_membership, group, boundary: 0 }
    }

    pub(crate) fn index(&self) -> u64 {
        self.last_log_id.map_or(0, |last| last.index)
    }

    /// Advances a ledger loaded from this checkpoint to the checkpoint's step, which a restore
    /// moves ahead.
    pub(crate) fn resume(&self, ledger: &mut Ledger, checkpoint: &Checkpoint) {
        if self.group.epoch() > 0 {
            ledger.skip_to(checkpoint.log_index.0);
        }
    }

    /// The last step that a shard's volumes cover at this checkpoint.
    fn step(&self, image: &Image) -> LogIndex {
        LogIndex(if self.group.epoch() == 0 { self.index() } else { image.index() })
    }
}

impl From<Meta> for SnapshotMeta {
    fn from(meta: Meta) -> Self {
        Self { last_log_id: meta.last_log_id, last_membership: meta.last_membership }
    }
}

/// An in-memory summary of a group's newest checkpoint.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Mark {
    /// The last entry that it covers.
    pub(crate) index: u64,
    /// The log may be purged up to and including this entry.
    pub(crate) purge_upto: Option<u64>,
    /// False for the state that a successor starts with, which only its predecessors' logs can reproduce.
    pub(crate) is_written: bool,
    pub(crate) meta: Meta,
}

impl Mark {
    pub(crate) fn new(meta: Meta, purge_upto: Option<u64>) -> Self {
        Self { index: meta.index(), purge_upto, is_written: true, meta }
    }

    pub(crate) fn into_snapshot(self, state: &Arc<GroupState>) -> Snapshot {
        Snapshot { meta: self.meta.into(), snapshot: Source::Here(Arc::clone(state)) }
    }
}

/// Writes one checkpoint.
#[derive(Debug)]
pub(crate) struct Builder {
    state: Arc<GroupState>,
    meta: Meta,
    frozen: Vec<(Image, Writing)>,
    locks: Vec<OwnedMutexGuard<()>>,
}

impl Builder {
    /// Freezes the images. The state machine calls it between two entries.
    pub(crate) async fn new(state: Arc<GroupState>, meta: Meta) -> Self {
        let begun = Instant::now();
        let locks = state.lock_folders().await;
        let mut frozen = Vec::with_capacity(state.shards.len());
        for shard in &state.shards {
            frozen.push(shard.state.freeze().await);
        }
        state.bytes_since_image.store(0, Ordering::Relaxed);
        state.logged_since_image.store(0, Ordering::Relaxed);
        state.meter.waited(Cause::Checkpoint, Some(state.id.first()), begun.elapsed());
        Self { state, meta, frozen, locks }
    }
}

impl RaftSnapshotBuilder<Types> for Builder {
    type SnapshotData = Source;

    async fn build_snapshot(&mut self) -> io::Result<Snapshot> {
        let (state, meta, begun) = (Arc::clone(&self.state), self.meta.clone(), Instant::now());
        let frozen = std::mem::take(&mut self.frozen);
        let writing = move || write(&state.shards, frozen, &meta);
        self.state.first().offload.run_on_own_thread(writing).await?;

        let state = &self.state;
        let previous = state.mark().filter(|mark| mark.is_written).map(|mark| mark.index);
        let mark = Mark::new(self.meta.clone(), previous);
        let took = begun.elapsed();
        state.id.shards().for_each(|shard| state.meter.checkpoint(shard, took));
        tracing::info!(shard = state.id.first(), index = mark.index, ?took, "checkpoint");
        state.set_mark(mark.clone());
        self.locks.clear();
        state.checkpoint_ended.send_replace(());
        Ok(mark.into_snapshot(state))
    }
}

/// Blocks. The history of all shards is written first, because a shard's next spill waits for it.
fn write(shards: &[Shard], frozen: Vec<(Image, Writing)>, meta: &Meta) -> io::Result<()> {
    let mut images = Vec::with_capacity(shards.len());
    for (shard, (mut image, writing)) in shards.iter().zip(frozen) {
        let spilled =
            spill::write(&shard.checkpoints, image.take_history(), meta.step(&image), None);
        spilled.map_err(|error| shard.store_failed(error))?;
        shard.state.is_written(writing);
        images.push(image);
    }
    let waited = || cores::times().unwrap_or_default().waited;
    let (mut rests_left, mut waited_before) = (RESTS_MAX, waited());
    for (shard, image) in shards.iter().zip(images) {
        // Where cores are short, the payments that an image has delayed catch up before the next.
        let rest = waited().saturating_sub(waited_before).saturating_mul(2).min(rests_left);
        shard.offload.rest(rest);
        (rests_left, waited_before) = (rests_left.saturating_sub(rest), waited());
        let step = meta.step(&image);
        let published = image::write(&shard.checkpoints, image, step, meta.encode());
        let published = published.map_err(|error| shard.store_failed(error))?;
        shard.state.set_image_bytes(published.checkpoint.pages.stream_len);
        if shard.number != meta.group.last() {
            Operation::RegroupCheckpointing.reached();
        }
    }
    Ok(())
}
