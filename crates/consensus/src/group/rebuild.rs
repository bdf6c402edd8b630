//! A replica that has its log and its vote, and has lost its state.
//!
//! Its log begins behind the entry up to which it was purged, and no checkpoint of its own reaches there any more. What it
//! promised is all in the log, so it stays who it is; what it lacks is what its peers have too, for a checkpoint holds
//! nothing but the effect of committed entries. So it asks one of them for its newest checkpoint, which comes the way of
//! any snapshot, and only then does its group run.
//!
//! - **Invariant:** a group that is being rebuilt gives no vote and takes no entries.
//! - **Invariant:** the log is not touched before the state is there. Where the received state contradicts entries of the
//!   log, those were never committed, and go.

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
use crate::transport::{Kind, Refusal};

/// The rebuilds that are under way, by group.
#[derive(Debug, Default)]
pub(crate) struct Rebuilds(RwLock<BTreeMap<GroupId, Arc<Rebuild>>>);

impl Rebuilds {
    pub(crate) fn get(&self, group: GroupId) -> Option<Arc<Rebuild>> {
        self.0.read().unwrap_or_else(PoisonError::into_inner).get(&group).cloned()
    }

    /// One of them, and whether nobody has what it wants; such a one before others.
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

/// How far a rebuild has come.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Progress {
    /// Messages that have come.
    pub(crate) messages: u64,
    /// All is here, and is being checked.
    pub(crate) installs: bool,
    /// The state is there.
    pub(crate) is_done: bool,
}

/// One replica's way back.
pub(crate) struct Rebuild {
    pub(crate) state: Arc<GroupState>,
    pub(crate) log: LogStore,
    /// The entry to which the state must reach at the least: the log goes on behind it.
    pub(crate) from: u64,
    receiver: tokio::sync::Mutex<Receiver>,
    pub(crate) progress: watch::Sender<Progress>,
    /// Every other replica has said that its state is lost too.
    is_lost_everywhere: AtomicBool,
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
    /// A rebuild of a replica whose state ends before its log begins; nothing, when it does not.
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
        }))
    }

    pub(crate) fn is_lost_everywhere(&self) -> bool {
        self.is_lost_everywhere.load(Ordering::Relaxed)
    }

    /// Notes what a round of asking has come to.
    pub(crate) fn set_lost_everywhere(&self, is_lost: bool) {
        self.is_lost_everywhere.store(is_lost, Ordering::Relaxed);
    }

    /// Takes a part of a node's checkpoint, or all of it.
    pub(crate) async fn answer(
        &self,
        from: u64,
        kind: Kind,
        (head, body): (&[u8], Option<&Bytes>),
    ) -> Result<Bytes, Refusal> {
        let mut receiver = self.receiver.lock().await;
        let is_last = kind == Kind::Install;
        self.progress.send_modify(|progress| {
            progress.messages = progress.messages.wrapping_add(1);
            progress.installs = is_last;
        });
        if is_last {
            let installed = self.install((from, head), &mut receiver).await;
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
            Some(_) | None => receiver.offered(&self.state, (from, head)).await,
        };
        received(&self.state, taken)
    }

    async fn install(
        &self,
        (from, head): (u64, &[u8]),
        receiver: &mut Receiver,
    ) -> Result<Bytes, Refusal> {
        if self.progress.borrow().is_done {
            return Err(Refusal::OutOfStep);
        }
        let InstallRequest { offer, vote } = read(head)?;
        let (meta, source) = receiver.finish(from, offer).ok_or(Refusal::OutOfStep)?;
        let vote = self.log.vote().ok().flatten().unwrap_or(vote);
        if meta.last_log_id.is_none_or(|last| last.index < self.from) {
            return Err(Refusal::OutOfStep);
        }
        // An error has stopped the node.
        source.install(&self.state).await.map_err(|_stopped| Refusal::NotRunning)?;
        Ok(codec::encode(&vote))
    }

    /// Drops the entries that the received state contradicts. They were acknowledged to a leader that never committed
    /// them, so nobody misses them; what follows the state comes again from whoever leads.
    pub(crate) async fn reconcile(&self) -> std::io::Result<()> {
        let mark = self.state.mark();
        let Some(last) = mark.and_then(|mark| mark.meta.last_log_id) else { return Ok(()) };
        let mut log = self.log.clone();
        let Some(own) = log.log_id_at(last.index).await? else { return Ok(()) };
        if own == last {
            return Ok(());
        }
        tracing::warn!(shard = self.state.id.first(), %own, %last, "drops entries that were never committed");
        let before =
            last.index.checked_sub(1).map(|index| crate::raft::log_id(codec::term(own), index));
        log.truncate_after(before).await
    }
}
