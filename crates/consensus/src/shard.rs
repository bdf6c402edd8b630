//! A shard on this node: its ledger in memory, and its folder of checkpoints and volumes.
//!
//! A shard is independent of Raft. Its group gives it one batch at a time, a *step*. It outlives
//! the group: a split or a merge hands the same [`Shard`] to the successor.

pub(crate) mod cold;
pub(crate) mod image;
pub(crate) mod revocations;
pub(crate) mod spill;
pub(crate) mod state;
pub(crate) mod step;

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::io;
use std::sync::{Arc, Mutex, PoisonError};

use ledger::{Ledger, Products};
use storage::store::{Checkpoints, StoreError, Volume};

use crate::offload::Offload;
use crate::shard::state::State;
use crate::stop::{StopReason, StopSwitch};

/// A handle to a shard. Clones share its state.
#[derive(Clone, Debug)]
pub(crate) struct Shard {
    pub(crate) number: u16,
    pub(crate) books: ledger::Books,
    pub(crate) state: Arc<State>,
    pub(crate) checkpoints: Arc<Checkpoints>,
    pub(crate) offload: Offload,
    pub(crate) stop: StopSwitch,
    /// Held while a checkpoint is written or installed, so that checkpoints are published in log
    /// order, even across groups.
    pub(crate) publishing: Arc<tokio::sync::Mutex<()>>,
    pub(crate) archiving: Arc<Mutex<Archiving>>,
}

/// What the archiver leaves for the leader to propose, and for the node to report.
#[derive(Debug, Default)]
pub(crate) struct Archiving {
    pub(crate) to_propose: Option<ledger::archive::ArchivedRange>,
    pub(crate) has_object_to_drop: bool,
    /// The history after the last object has nothing archivable up to this step.
    pub(crate) bare_until: Option<u64>,
    /// The last error, and the node's uptime when it was logged.
    pub(crate) error: Option<(String, u64)>,
    pub(crate) errors: u64,
    /// What is wrong with the archive for as long as the node's watch finds it so.
    pub(crate) fault: Option<String>,
    /// The objects that a read has found lost, and the watch has not looked at yet.
    pub(crate) suspects: BTreeSet<String>,
    pub(crate) given_up: BTreeSet<String>,
    /// Volumes that a snapshot has replaced by archived ones. They may be the last copy, so they
    /// stay open until the archiver has seen the objects.
    pub(crate) replaced: Vec<Arc<Volume>>,
}

impl Shard {
    /// Leaves the archiver those of the volumes from before a snapshot whose steps are now archived.
    pub(crate) fn keep_replaced(&self, before: &[Arc<Volume>]) {
        let volumes = self.checkpoints.cold().volumes();
        let end = volumes.iter().rfind(|it| it.is_archived()).map(|it| it.facts().interval.last);
        let local = before.iter().filter(|it| !it.is_archived());
        let replaced = local.filter(|it| Some(it.facts().interval.first) <= end).cloned();
        self.archiving.lock().unwrap_or_else(PoisonError::into_inner).replaced.extend(replaced);
    }

    pub(crate) fn new(
        ledger: Ledger,
        checkpoints: Checkpoints,
        products: &'static dyn Products,
        offload: Offload,
        stop: StopSwitch,
    ) -> Self {
        let books = ledger.books();
        let state = Arc::new(State::new(ledger, products));
        state.set_image_bytes(checkpoints.newest().map_or(0, |newest| newest.pages.stream_len));
        let (checkpoints, publishing) = (Arc::new(checkpoints), Arc::default());
        Self {
            number: books.shard,
            books,
            state,
            checkpoints,
            offload,
            stop,
            publishing,
            archiving: Arc::default(),
        }
    }

    /// The estimated size of its next checkpoint on disk.
    pub(crate) fn checkpoint_bytes(&self) -> u64 {
        image::disk_bytes(self.state.image_bytes(), self.state.bytes_since_history())
    }

    /// Stops the node, and returns an error that makes openraft stop the group.
    pub(crate) fn fail(&self, reason: StopReason) -> io::Error {
        let error = io::Error::other(reason.to_string());
        self.stop.stop(reason);
        error
    }

    /// Waits for all writes to its directory to end. The directory may then be opened again.
    pub(crate) async fn close(&self) {
        let checkpoints = Arc::clone(&self.checkpoints);
        self.offload.run(move || checkpoints.close()).await;
    }

    /// Stops the node for a store error. A damaged checkpoint or volume is set aside, so that the
    /// next start recovers its content from the log or a peer.
    pub(crate) fn store_failed(&self, error: StoreError) -> io::Error {
        if matches!(error, StoreError::Stopped) || self.checkpoints.is_closed() {
            // The first failure was reported already, or the shard is closed and may be erased.
            return io::Error::other(error);
        }
        self.checkpoints.disown(&error);
        self.fail(StopReason::Store { shard: self.number, error: Arc::new(error) })
    }
}
