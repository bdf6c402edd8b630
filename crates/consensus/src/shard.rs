//! A shard on this node: its ledger in memory, and its folder of checkpoints and volumes.
//!
//! A shard knows nothing of Raft. Its group gives it one batch at a time, a *step*. It outlives the group: a split or a merge hands
//! the same [`Shard`] to the successor.

pub(crate) mod cold;
pub(crate) mod image;
pub(crate) mod spill;
pub(crate) mod state;
mod step;

use std::fmt::Debug;
use std::io;
use std::sync::Arc;

use ledger::{Ledger, Products};
use storage::store::{Checkpoints, StoreError};

use crate::offload::Offload;
use crate::shard::state::State;
use crate::stop::{StopReason, StopSwitch};

/// Clones are the same shard.
#[derive(Clone, Debug)]
pub(crate) struct Shard {
    pub(crate) number: u16,
    pub(crate) books: ledger::Books,
    pub(crate) state: Arc<State>,
    pub(crate) checkpoints: Arc<Checkpoints>,
    pub(crate) offload: Offload,
    pub(crate) stop: StopSwitch,
    /// Held while a checkpoint is written or installed, so that they follow the order of the log, also across groups.
    pub(crate) publishing: Arc<tokio::sync::Mutex<()>>,
}

impl Shard {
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
        Self { number: books.shard, books, state, checkpoints, offload, stop, publishing }
    }

    /// About what its next checkpoint takes on disk.
    pub(crate) fn checkpoint_bytes(&self) -> u64 {
        image::disk_bytes(self.state.image_bytes(), self.state.bytes_since_history())
    }

    /// Stops the node, and gives openraft something to stop its group with.
    pub(crate) fn fail(&self, reason: StopReason) -> io::Error {
        let error = io::Error::other(reason.to_string());
        self.stop.stop(reason);
        error
    }

    /// Waits until nobody writes in its directory any more. Another replica of the group may be opened in it then.
    pub(crate) async fn close(&self) {
        let checkpoints = Arc::clone(&self.checkpoints);
        self.offload.run(move || checkpoints.close()).await;
    }

    /// A checkpoint or a volume that is bad is set aside, so that the next start has its content from the log or a peer.
    pub(crate) fn store_failed(&self, error: StoreError) -> io::Error {
        if matches!(error, StoreError::Stopped) {
            // The first failure was reported already, or the shard is merely closing.
            return io::Error::other(error);
        }
        self.checkpoints.disown(&error);
        self.fail(StopReason::Store { shard: self.number, error: Arc::new(error) })
    }
}
