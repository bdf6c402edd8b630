//! The applied state of a group's replica. The state machine writes it, and the rest of the node
//! reads it.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use ledger::{GroupId, Time};
use tokio::sync::{OwnedMutexGuard, watch};

use crate::failpoint::Plant;
use crate::group::checkpoint::Mark;
use crate::group::digest::{Compared, Verdict};
use crate::group::seal::Sealed;
use crate::meter::Meter;
use crate::peers::messages::DigestAt;
use crate::shard::Shard;

/// A group's shards, and their position in its log.
#[derive(Debug)]
pub(crate) struct GroupState {
    pub(crate) id: GroupId,
    /// Ordered by shard number, and never empty.
    pub(crate) shards: Vec<Shard>,
    pub(crate) meter: Meter,
    /// The newest checkpoint.
    mark: Mutex<Option<Mark>>,
    /// The term of the last entry applied.
    pub(crate) applied_term: watch::Sender<u64>,
    /// The last term in which this node gave up leadership because it was
    /// [unfit](crate::peers::fitness).
    pub(crate) given_up_term: watch::Sender<u64>,
    applied_index: AtomicU64,
    /// Held while an entry is applied. Its steps may await, and the ledgers are then ahead of the
    /// applied index.
    pub(crate) applying: tokio::sync::Mutex<()>,
    /// Changes when a checkpoint was written or declined.
    pub(crate) checkpoint_ended: watch::Sender<()>,
    /// Bytes of batches applied since the last checkpoint began.
    pub(crate) bytes_since_image: AtomicU64,
    /// The entries alone. A request between two shards counts once here, and twice above.
    pub(crate) logged_since_image: AtomicU64,
    /// Set once, when the group's seal is applied.
    pub(crate) sealed: watch::Sender<Option<Sealed>>,
    /// The group's predecessors are not retired yet on this node. A restart would replay them.
    pub(crate) is_settling: AtomicBool,
    /// The last entry left messages undelivered after its final round.
    pub(crate) has_backlog: AtomicBool,
    digests: Mutex<Compared>,
    voters: Mutex<BTreeSet<u64>>,
    /// No majority agrees on the digests, so proposals are refused.
    is_disputed: AtomicBool,
    /// A checkpoint is due, and the disk has no room for it.
    lacks_room: AtomicBool,
}

impl GroupState {
    pub(crate) fn new(
        id: GroupId,
        shards: Vec<Shard>,
        mark: Option<Mark>,
        meter: Meter,
    ) -> Arc<Self> {
        Arc::new(Self {
            id,
            shards,
            meter,
            mark: Mutex::new(mark),
            applied_term: watch::Sender::default(),
            given_up_term: watch::Sender::default(),
            applied_index: AtomicU64::default(),
            applying: tokio::sync::Mutex::default(),
            checkpoint_ended: watch::Sender::default(),
            bytes_since_image: AtomicU64::default(),
            logged_since_image: AtomicU64::default(),
            sealed: watch::Sender::default(),
            is_settling: AtomicBool::default(),
            has_backlog: AtomicBool::default(),
            digests: Mutex::default(),
            voters: Mutex::default(),
            is_disputed: AtomicBool::default(),
            lacks_room: AtomicBool::default(),
        })
    }

    /// The first shard, which identifies the group in errors and metrics.
    pub(crate) fn first(&self) -> &Shard {
        self.shards.first().expect("a group has a shard")
    }

    pub(crate) fn is_sealed(&self) -> bool {
        self.sealed.borrow().is_some()
    }

    pub(crate) fn is_settling(&self) -> bool {
        self.is_settling.load(Ordering::Acquire)
    }

    /// Whether the group still owns its shards.
    pub(crate) fn is_serving(&self) -> bool {
        !self.is_sealed() || Plant::ServeSealed.is_on()
    }

    /// See [`Meta::boundary`](super::checkpoint::Meta::boundary).
    pub(crate) fn boundary(&self) -> u16 {
        self.mark().map_or(0, |mark| mark.meta.boundary)
    }

    /// The latest log time of its shards.
    pub(crate) fn log_time(&self) -> Option<Time> {
        self.shards.iter().filter_map(|shard| shard.state.log_time()).max()
    }

    /// Locks the shards' folders, waiting for any checkpoint that is being written or installed.
    pub(crate) async fn lock_folders(&self) -> Vec<OwnedMutexGuard<()>> {
        let mut locks = Vec::with_capacity(self.shards.len());
        for shard in &self.shards {
            locks.push(Arc::clone(&shard.publishing).lock_owned().await);
        }
        locks
    }

    /// Closes its shards' folders, so that another group may open them.
    pub(crate) async fn close(&self) {
        for shard in &self.shards {
            shard.close().await;
        }
    }

    pub(crate) fn mark(&self) -> Option<Mark> {
        self.mark.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Records a checkpoint, unless a newer one is known. A snapshot may overtake a checkpoint that
    /// is published but still cleaning up.
    pub(crate) fn set_mark(&self, mark: Mark) {
        let mut newest = self.mark.lock().unwrap_or_else(PoisonError::into_inner);
        if newest.as_ref().is_none_or(|newest| newest.index <= mark.index) {
            *newest = Some(mark);
        }
    }

    pub(crate) fn digests(&self) -> MutexGuard<'_, Compared> {
        // Each update is self-contained, so a poisoned lock still guards a valid state.
        self.digests.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Records another node's digests, and compares them with this replica's.
    pub(crate) fn compare(&self, own: u64, node: u64, theirs: &[DigestAt]) -> Verdict {
        let voters = self.voters.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let mut digests = self.digests();
        digests.note(node, theirs);
        let verdict = digests.verdict(own, &voters);
        if let Verdict::NoMajority { .. } = verdict {
            self.is_disputed.store(true, Ordering::Release);
        }
        verdict
    }

    pub(crate) fn set_voters(&self, voters: BTreeSet<u64>) {
        *self.voters.lock().unwrap_or_else(PoisonError::into_inner) = voters;
    }

    pub(crate) fn is_disputed(&self) -> bool {
        self.is_disputed.load(Ordering::Acquire)
    }

    pub(crate) fn lacks_room(&self) -> bool {
        self.lacks_room.load(Ordering::Relaxed)
    }

    pub(crate) fn set_lacks_room(&self, lacks_room: bool) {
        self.lacks_room.store(lacks_room, Ordering::Relaxed);
    }

    pub(crate) fn applied(&self, term: u64, index: u64) {
        self.stands_at(term, index);
        // After the seal, the successors may be changing the shards.
        if super::digest::is_compared(index) && !self.is_sealed() {
            let digest =
                self.shards.iter().map(|shard| self.digest_of(shard)).fold(0, u128::wrapping_add);
            self.digests().ledgers.note_own(DigestAt { index, digest });
        }
    }

    /// A shard's digest. After epoch 0 the step number differs from the log index, so the digest
    /// includes it.
    fn digest_of(&self, shard: &Shard) -> u128 {
        let ledger = shard.state.ledger();
        let step = if self.id.epoch() == 0 { 0 } else { ledger.index() };
        ledger.digest() ^ u128::from(step)
    }

    pub(crate) fn stands_at(&self, term: u64, index: u64) {
        self.applied_index.store(index, Ordering::Release);
        self.applied_term.send_if_modified(|shown| std::mem::replace(shown, term) != term);
    }

    pub(crate) fn applied_index(&self) -> u64 {
        self.applied_index.load(Ordering::Acquire)
    }

    pub(crate) fn bytes_since_image(&self) -> u64 {
        self.bytes_since_image.load(Ordering::Relaxed)
    }
}
