//! A shard's ledger, shared between its single writer and its readers.

use std::fmt::Debug;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use ledger::{CUT_IMAGE_MS_MAX, History, Image, Ledger, Products, Time};
use tokio::sync::OwnedMutexGuard;

use crate::backup::StateImage;
use crate::shard::revocations::Revocations;

/// The ledger, and the bookkeeping for its spills and checkpoints.
///
/// The lock is held for one batch or one read at a time, and never across an await. Only the state
/// machine's task changes the ledger, so there is almost no contention.
#[derive(Debug)]
pub(crate) struct State {
    ledger: Mutex<Ledger>,
    /// The product rules, for a ledger that replaces this one.
    products: &'static dyn Products,
    /// A generation counter that changes when a snapshot replaces the ledger. History frozen in an
    /// earlier generation is stale.
    life: AtomicU64,
    /// A snapshot's volumes may be in place while its ledger is not.
    is_installing: AtomicBool,
    /// Held from freezing a history until it is written. A second freeze meanwhile would contain
    /// the same records.
    writing: Arc<tokio::sync::Mutex<()>>,
    /// An image is about to be taken. No spill may start, because the shard would have to wait for
    /// it.
    is_image_wanted: AtomicBool,
    /// The generation and the number of a history that is now in a volume, and can be evicted.
    written: Mutex<Option<(u64, u64)>>,
    /// The size of the newest checkpoint's image. The store has it too, but behind a lock that it
    /// holds during disk IO.
    image_bytes: AtomicU64,
    /// Bytes of requests applied since history was last frozen.
    bytes_since_history: AtomicU64,
    /// The image of the last state cut, until it expires.
    state_image: Mutex<Option<Arc<StateImage>>>,
    pub(crate) revocations: Revocations,
}

impl State {
    pub(crate) fn new(ledger: Ledger, products: &'static dyn Products) -> Self {
        let revocations = Revocations::default();
        if ledger.index() > 0 {
            revocations.skip();
        }
        Self {
            revocations,
            ledger: Mutex::new(ledger.with_products(products)),
            products,
            life: AtomicU64::new(0),
            is_installing: AtomicBool::new(false),
            writing: Arc::default(),
            is_image_wanted: AtomicBool::new(false),
            written: Mutex::new(None),
            image_bytes: AtomicU64::new(0),
            bytes_since_history: AtomicU64::new(0),
            state_image: Mutex::default(),
        }
    }

    /// # Panics
    /// If the ledger has panicked. It may then hold a partial change, and must not be read.
    pub(crate) fn ledger(&self) -> MutexGuard<'_, Ledger> {
        self.ledger.lock().expect("a ledger that panicked stops the node")
    }

    /// The ledger's log time. `None` if the ledger has panicked.
    pub(crate) fn log_time(&self) -> Option<ledger::Time> {
        self.ledger.lock().ok().map(|ledger| ledger.now())
    }

    /// The step of the ledger's latest erasure, and its log time now. `None` if it has panicked.
    pub(crate) fn erased_at(&self) -> Option<(Option<u64>, Time)> {
        self.ledger.lock().ok().map(|ledger| (ledger.erased_at(), ledger.now()))
    }

    pub(crate) fn image_bytes(&self) -> u64 {
        self.image_bytes.load(Ordering::Relaxed)
    }

    pub(crate) fn set_image_bytes(&self, bytes: u64) {
        self.image_bytes.store(bytes, Ordering::Relaxed);
    }

    pub(crate) fn add_history(&self, bytes: u64) {
        self.bytes_since_history.fetch_add(bytes, Ordering::Relaxed);
    }

    pub(crate) fn bytes_since_history(&self) -> u64 {
        self.bytes_since_history.load(Ordering::Relaxed)
    }

    /// Waits for the current spill, and blocks new ones until the next image, so that
    /// [`Self::freeze`] delays no batch.
    pub(crate) async fn make_way_for_image(&self) {
        self.is_image_wanted.store(true, Ordering::Release);
        self.until_history_is_written().await;
    }

    /// Allows spills although an image is wanted. Images are taken only between two runs of
    /// entries, and a run during catch-up may be a gigabyte.
    pub(crate) fn put_history_first(&self) {
        self.is_image_wanted.store(false, Ordering::Release);
    }

    pub(crate) fn is_writing(&self) -> bool {
        self.writing.try_lock().is_err()
    }

    /// Waits until any frozen history is in a volume or abandoned.
    pub(crate) async fn until_history_is_written(&self) {
        drop(self.writing.lock().await);
    }

    /// Takes an image, once no spill is being written. Called between two batches.
    pub(crate) async fn freeze(&self) -> (Image, Writing) {
        let turn = Arc::clone(&self.writing).lock_owned().await;
        self.is_image_wanted.store(false, Ordering::Release);
        self.evict();
        let image = self.ledger().freeze();
        let writing = self.begin_writing(image.history(), turn);
        (image, writing)
    }

    /// Freezes history without an image, and returns its last step. `None` while the previous
    /// history is being written or is still in memory, or an image is wanted.
    pub(crate) fn freeze_history(&self) -> Option<(History, u64, Writing)> {
        let turn = Arc::clone(&self.writing).try_lock_owned().ok()?;
        if self.written().is_some() || self.is_image_wanted.load(Ordering::Acquire) {
            return None;
        }
        let mut ledger = self.ledger();
        let history = ledger.freeze_history();
        let writing = self.begin_writing(&history, turn);
        Some((history, ledger.index(), writing))
    }

    fn begin_writing(&self, history: &History, turn: OwnedMutexGuard<()>) -> Writing {
        self.bytes_since_history.store(0, Ordering::Relaxed);
        Writing { life: self.life.load(Ordering::Acquire), history: history.number(), _turn: turn }
    }

    /// Keeps a state cut's image, unless a later cut's is already kept.
    pub(crate) fn keep_state_image(&self, image: StateImage) {
        let mut slot = self.state_image_slot();
        let is_later = |kept: &Arc<StateImage>| kept.cut() > image.cut();
        if !slot.as_ref().is_some_and(is_later) {
            let gone = slot.replace(Arc::new(image));
            drop((slot, gone));
        }
    }

    /// Drops the state cut's image once it has expired. Readers keep their references.
    pub(crate) fn pass_state_image(&self, now: Time) {
        let mut slot = self.state_image_slot();
        let is_over = |kept: &Arc<StateImage>| kept.at().plus_ms(CUT_IMAGE_MS_MAX) <= now;
        let gone = if slot.as_ref().is_some_and(is_over) { slot.take() } else { None };
        drop((slot, gone));
    }

    pub(crate) fn state_image(&self, cut: u64) -> Option<Arc<StateImage>> {
        self.state_image_slot().clone().filter(|kept| kept.cut() == cut)
    }

    fn state_image_slot(&self) -> MutexGuard<'_, Option<Arc<StateImage>>> {
        // The value is replaced whole, so a poisoned lock still guards a valid state.
        self.state_image.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Records that a history is readable from a volume, so that it can be evicted between two
    /// batches.
    pub(crate) fn is_written(&self, writing: Writing) {
        *self.written() = Some((writing.life, writing.history));
        drop(writing);
    }

    fn written(&self) -> MutexGuard<'_, Option<(u64, u64)>> {
        self.written.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Evicts the history that is written. Called between two batches, so that no record leaves
    /// memory between a batch's fetch and its apply.
    pub(crate) fn evict(&self) {
        let mut written = self.written();
        if let Some((life, history)) = written.take()
            && life == self.life.load(Ordering::Acquire)
        {
            self.ledger().evict(history);
        }
    }

    /// `None` if the read overlaps the time from [`Self::begin_install`] until the ledger is replaced.
    pub(crate) async fn consistent<T>(&self, read: impl Future<Output = T>) -> Option<T> {
        let life = || {
            (!self.is_installing.load(Ordering::Acquire)).then(|| self.life.load(Ordering::Acquire))
        };
        let before = life()?;
        let result = read.await;
        (life() == Some(before)).then_some(result)
    }

    pub(crate) fn begin_install(&self) {
        self.is_installing.store(true, Ordering::Release);
    }

    /// Replaces the ledger, after a snapshot.
    pub(crate) fn replace(&self, ledger: Ledger) {
        // Change the generation under the ledger's lock, so that a freeze sees a matching pair.
        let mut current = self.ledger();
        *current = ledger.with_products(self.products);
        self.revocations.skip();
        self.life.fetch_add(1, Ordering::AcqRel);
        self.is_installing.store(false, Ordering::Release);
        self.bytes_since_history.store(0, Ordering::Relaxed);
    }
}

/// A guard for a history that is being written. No other history is frozen while it exists.
#[derive(Debug)]
pub(crate) struct Writing {
    life: u64,
    history: u64,
    _turn: OwnedMutexGuard<()>,
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;
    use ledger::{Books, Shards};

    use super::*;

    fn state() -> State {
        State::new(
            Ledger::new(Books { shard: 0, shards: Shards::new(1).unwrap() }),
            &ledger::NoProducts,
        )
    }

    #[test]
    fn no_history_is_frozen_while_memory_has_the_one_before() {
        let state = state();
        let (.., writing) = state.freeze_history().unwrap();
        assert!(state.freeze_history().is_none() && state.freeze().now_or_never().is_none());
        state.is_written(writing);
        assert!(state.freeze_history().is_none());
        state.evict();
        assert!(state.freeze_history().is_some());
    }

    #[test]
    fn a_checkpoint_waits_for_a_spill_so_that_the_shard_need_not() {
        let state = state();
        let (.., writing) = state.freeze_history().unwrap();
        assert!(state.make_way_for_image().now_or_never().is_none());
        drop(writing);
        assert!(state.freeze_history().is_none(), "no other begins");
        assert!(state.freeze().now_or_never().is_some());
        assert!(state.freeze_history().is_some());
    }

    #[test]
    fn history_does_not_wait_for_an_image_without_end() {
        let state = state();
        assert!(state.make_way_for_image().now_or_never().is_some());
        state.put_history_first();
        assert!(state.freeze_history().is_some());
    }
}
