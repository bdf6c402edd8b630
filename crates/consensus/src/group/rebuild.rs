//! Rebuilds a replica that still has its log and its vote, but has lost its state.
//!
//! The replica has no usable checkpoint that reaches the log's purge point. Its Raft promises are
//! all in the log, so it keeps its identity. A checkpoint contains only the effect of committed
//! entries, so a peer's checkpoint can replace its own. The replica requests one, receives it like
//! any snapshot, and only then starts its group.
//!
//! - **Invariant:** a group that is being rebuilt grants no vote and accepts no entries.
//! - **Invariant:** the log is not changed until the state is installed. Entries that contradict
//!   the received state were never committed, and are removed.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, PoisonError, RwLock};

use bytes::Bytes;
use ledger::GroupId;
use openraft::storage::RaftLogStorage;
use tokio::sync::watch;

use crate::group::snapshot::{InstallRequest, Receiver};
use crate::group::state::GroupState;
use crate::peers::responder::{read, received};
use crate::raft::codec;
use crate::raft::log_store::LogStore;
use crate::transport::{Kind, PeerRefusal};

#[derive(Debug, Default)]
pub(crate) struct Rebuilds(RwLock<BTreeMap<GroupId, Arc<Rebuild>>>);

impl Rebuilds {
    pub(crate) fn get(&self, group: GroupId) -> Option<Arc<Rebuild>> {
        self.0.read().unwrap_or_else(PoisonError::into_inner).get(&group).cloned()
    }

    /// The first shard of one rebuilding group, and whether its state is lost on all replicas.
    /// Groups that are lost everywhere come first.
    pub(crate) fn first(&self) -> Option<(u16, bool)> {
        let all = self.0.read().unwrap_or_else(PoisonError::into_inner);
        let all = all.iter().map(|(group, rebuild)| (group.first(), rebuild.is_lost_everywhere()));
        all.max_by_key(|(group, is_lost)| (*is_lost, std::cmp::Reverse(*group)))
    }

    pub(crate) fn groups(&self) -> Vec<GroupId> {
        self.0.read().unwrap_or_else(PoisonError::into_inner).keys().copied().collect()
    }

    pub(crate) fn begin(&self, rebuild: Arc<Rebuild>) {
        let mut all = self.0.write().unwrap_or_else(PoisonError::into_inner);
        all.insert(rebuild.state.id, rebuild);
    }

    pub(crate) fn end(&self, group: GroupId) {
        self.0.write().unwrap_or_else(PoisonError::into_inner).remove(&group);
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Progress {
    pub(crate) messages: u64,
    /// The whole checkpoint has arrived, and is being verified.
    pub(crate) installs: bool,
    /// The state is installed.
    pub(crate) is_done: bool,
}

pub(crate) struct Rebuild {
    pub(crate) state: Arc<GroupState>,
    pub(crate) log: LogStore,
    /// The received state must reach at least this entry: normally the log's purge point.
    pub(crate) from: u64,
    receiver: tokio::sync::Mutex<Receiver>,
    pub(crate) progress: watch::Sender<Progress>,
    /// Every other replica has reported that its state is lost too.
    is_lost_everywhere: AtomicBool,
    /// A leader has reported that this node is not a member, so a late message began the rejoin.
    pub(crate) is_foreign: AtomicBool,
}

impl std::fmt::Debug for Rebuild {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let mut shown = f.debug_struct("Rebuild");
        shown
            .field("shard", &self.state.id.first())
            .field("from", &self.from)
            .finish_non_exhaustive()
    }
}

impl Rebuild {
    /// Returns a rebuild if the replica's state ends before its log begins.
    pub(crate) fn of(log: &LogStore, state: &Arc<GroupState>) -> std::io::Result<Option<Self>> {
        let Some(purged) = log.purge_point()? else { return Ok(None) };
        if state.mark().is_some_and(|mark| mark.index >= purged.index) {
            return Ok(None);
        }
        Ok(Some(Self {
            state: Arc::clone(state),
            log: log.clone(),
            from: purged.index,
            receiver: tokio::sync::Mutex::default(),
            progress: watch::Sender::default(),
            is_lost_everywhere: AtomicBool::new(false),
            is_foreign: AtomicBool::new(false),
        }))
    }

    pub(crate) fn is_lost_everywhere(&self) -> bool {
        self.is_lost_everywhere.load(Ordering::Relaxed)
    }

    /// Records the result of querying all peers.
    pub(crate) fn set_lost_everywhere(&self, is_lost: bool) {
        self.is_lost_everywhere.store(is_lost, Ordering::Relaxed);
    }

    /// Handles one message of a peer's checkpoint transfer.
    pub(crate) async fn answer(
        &self,
        from: u64,
        kind: Kind,
        head: &[u8],
        body: Option<&Bytes>,
    ) -> Result<Bytes, PeerRefusal> {
        let mut receiver = self.receiver.lock().await;
        let is_last = kind == Kind::Install;
        self.progress.send_modify(|progress| {
            progress.messages = progress.messages.wrapping_add(1);
            progress.installs = is_last;
        });
        if is_last {
            let installed = self.install(from, head, &mut receiver).await;
            self.progress.send_modify(|progress| {
                progress.installs = false;
                progress.is_done |= installed.is_ok();
            });
            return installed;
        }
        let taken = match body {
            Some(body) if kind == Kind::Piece => {
                receiver.piece(&self.state, from, (head, body)).await
            }
            Some(_) | None => receiver.offered(&self.state, from, head).await,
        };
        received(&self.state, taken)
    }

    async fn install(
        &self,
        from: u64,
        head: &[u8],
        receiver: &mut Receiver,
    ) -> Result<Bytes, PeerRefusal> {
        if self.progress.borrow().is_done {
            return Err(PeerRefusal::OutOfStep);
        }
        let InstallRequest { offer, vote } = read(head)?;
        let (meta, source) = receiver.finish(from, offer).ok_or(PeerRefusal::OutOfStep)?;
        let vote = self.log.vote().ok().flatten().unwrap_or(vote);
        if meta.last_log_id.is_none_or(|last| last.index < self.from) {
            return Err(PeerRefusal::OutOfStep);
        }
        // An error has stopped the node.
        Box::pin(source.install(&self.state)).await.map_err(|_stopped| PeerRefusal::NotRunning)?;
        Ok(codec::encode(&vote))
    }

    /// Truncates the entries that contradict the received state. They were never committed, so
    /// nothing is lost. The current leader resends the entries that follow the state.
    pub(crate) async fn reconcile(&self) -> std::io::Result<()> {
        let mark = self.state.mark();
        let Some(last) = mark.and_then(|mark| mark.meta.last_log_id) else { return Ok(()) };
        let mut log = self.log.clone();
        // A log that ends before the state continues from it, even if its purge point was never
        // committed.
        let Some(own) = log.log_id_at(last.index).await? else { return log.purge(last).await };
        if own == last {
            return Ok(());
        }
        tracing::warn!(shard = self.state.id.first(), %own, %last, "dropping entries that were never committed");
        let before =
            last.index.checked_sub(1).map(|index| crate::raft::log_id(codec::term(own), index));
        log.truncate_after(before).await
    }
}
