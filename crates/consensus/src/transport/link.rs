//! The link to one peer: sends requests, and matches replies to them by number.
//!
//! A link has four lanes, each of which is up or down. A lane that is down fails a request at once,
//! so that the caller can apply its own backoff. When a lane breaks, all its pending requests fail
//! at once. The link never retries, because only the caller knows whether that is safe.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use ledger::GroupId;
use tokio::sync::{mpsc, oneshot, watch};

use super::bundle::OpenBundle;
use super::{Kind, Lane, Message, PeerRefusal, QUEUE_MESSAGES_MAX};
use crate::peers::detour;
use crate::peers::fitness::Silence;
use crate::peers::roster::TurnedAway;
use crate::raft::DiskId;
use crate::runtime;

/// The maximum number of pending requests on one lane. Callers limit themselves to far fewer.
const OUTSTANDING_MAX: usize = 65_536;

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum CallError {
    /// Nothing was sent.
    #[error("the peer cannot be reached")]
    Unreachable,
    /// The request may have arrived.
    #[error("the connection broke before the answer")]
    Broken,
    /// The request may have arrived.
    #[error("no answer in time")]
    TimedOut,
    #[error(transparent)]
    Refused(#[from] PeerRefusal),
    #[error("the answer cannot be decoded")]
    Unreadable,
}

/// This node's outgoing connections to one peer.
#[derive(Debug)]
pub(crate) struct Link {
    pub(crate) peer: u64,
    next_request: AtomicU64,
    lanes: [Mutex<Option<Connection>>; 4],
    is_turned_away: AtomicBool,
    /// The result of the last handshake: the peer's disk id, or why it was refused.
    found: Mutex<Option<Result<DiskId, TurnedAway>>>,
    /// The peer's last report of whether it may lead.
    may_lead: AtomicBool,
    /// The peer's machine has refused a connection since a lane was last opened.
    is_refused: watch::Sender<bool>,
    /// See [`crate::peers::proximity`].
    is_near: watch::Sender<bool>,
    /// The time since the peer last answered one of this node's heartbeats.
    pub(crate) unanswered: Silence,
    /// The time since the peer's last heartbeat.
    pub(crate) unheard: Silence,
    /// The time since the peer last missed a heartbeat, or was unfit to lead.
    pub(crate) steady: Silence,
    /// Picks the neighbour for the next [detour](crate::peers::detour) to the peer.
    failed_detours: AtomicUsize,
}

/// One lane while it is up.
#[derive(Clone, Debug)]
struct Connection {
    queue: mpsc::Sender<Message>,
    waiting: Arc<Waiting>,
    bundle: OpenBundle,
}

/// A connection's pending requests, by number. `None` after the connection has ended, which fails
/// them in order.
#[derive(Debug)]
pub(super) struct Waiting(Mutex<Option<BTreeMap<u64, oneshot::Sender<Message>>>>);

impl Waiting {
    fn new() -> Self {
        Self(Mutex::new(Some(BTreeMap::new())))
    }

    fn lock(&self) -> MutexGuard<'_, Option<BTreeMap<u64, oneshot::Sender<Message>>>> {
        // Each change is a single call, so a poisoned lock still guards a valid map.
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn enter(&self, request: u64) -> Option<oneshot::Receiver<Message>> {
        let mut waiting = self.lock();
        let waiting = waiting.as_mut().filter(|waiting| waiting.len() < OUTSTANDING_MAX)?;
        let (sender, answer) = oneshot::channel();
        waiting.insert(request, sender);
        Some(answer)
    }

    #[cfg(test)]
    pub(super) fn waiting(&self) -> usize {
        self.lock().as_ref().map_or(0, BTreeMap::len)
    }

    fn leave(&self, request: u64) -> Option<oneshot::Sender<Message>> {
        self.lock().as_mut()?.remove(&request)
    }

    /// Passes a reply to its caller, if that is still waiting.
    pub(super) fn resolve(&self, answer: Message) {
        if let Some(waiter) = self.leave(answer.request) {
            let _gone = waiter.send(answer);
        }
    }
}

/// A request in flight. Dropping it discards the reply.
#[derive(Debug)]
pub(crate) struct Asked {
    request: u64,
    waiting: Arc<Waiting>,
    answer: oneshot::Receiver<Message>,
}

impl Asked {
    /// Waits for the reply, and returns its `head`.
    pub(crate) async fn answer(&mut self) -> Result<Bytes, CallError> {
        let answer = (&mut self.answer).await.map_err(|_| CallError::Broken)?;
        match Kind::from_repr(answer.kind) {
            Some(Kind::Answer) => Ok(answer.head),
            Some(Kind::Refusal) => {
                let refusal = answer.head.first().copied().and_then(PeerRefusal::from_repr);
                Err(refusal.map_or(CallError::Unreadable, CallError::Refused))
            }
            _ => Err(CallError::Unreadable),
        }
    }
}

impl Drop for Asked {
    fn drop(&mut self) {
        self.waiting.leave(self.request);
    }
}

impl Link {
    pub(crate) fn new(peer: u64) -> Self {
        Self {
            peer,
            next_request: AtomicU64::new(1),
            lanes: [const { Mutex::new(None) }; 4],
            is_turned_away: AtomicBool::new(false),
            found: Mutex::new(None),
            may_lead: AtomicBool::new(true),
            is_refused: watch::Sender::new(false),
            is_near: watch::Sender::new(true),
            unanswered: Silence::default(),
            unheard: Silence::default(),
            steady: Silence::default(),
            failed_detours: AtomicUsize::new(0),
        }
    }

    pub(crate) fn is_up(&self, lane: Lane) -> bool {
        self.lane(lane).is_some()
    }

    /// The peer's disk id, or why it was refused. `None` before the first handshake.
    pub(crate) fn found(&self) -> Option<Result<DiskId, TurnedAway>> {
        *self.found.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn set_found(&self, found: Result<DiskId, TurnedAway>) {
        *self.found.lock().unwrap_or_else(PoisonError::into_inner) = Some(found);
    }

    /// Whether the peer last reported that it may lead.
    pub(crate) fn may_lead(&self) -> bool {
        self.may_lead.load(Ordering::Acquire)
    }

    pub(crate) fn set_may_lead(&self, may_lead: bool) {
        self.may_lead.store(may_lead, Ordering::Release);
    }

    /// Changes when the peer's machine starts or stops refusing connections.
    pub(crate) fn watch_refused(&self) -> watch::Receiver<bool> {
        self.is_refused.subscribe()
    }

    pub(super) fn set_refused(&self, is_refused: bool) {
        self.is_refused.send_if_modified(|was| std::mem::replace(was, is_refused) != is_refused);
    }

    pub(crate) fn is_near(&self) -> bool {
        *self.is_near.borrow()
    }

    pub(super) fn watch_near(&self) -> watch::Receiver<bool> {
        self.is_near.subscribe()
    }

    pub(crate) fn set_near(&self, is_near: bool) {
        self.is_near.send_if_modified(|was| std::mem::replace(was, is_near) != is_near);
    }

    pub(crate) fn failed_detours(&self) -> usize {
        self.failed_detours.load(Ordering::Relaxed)
    }

    pub(crate) fn fail_detour(&self) {
        self.failed_detours.fetch_add(1, Ordering::Relaxed);
    }

    /// The peer knows this node with another data directory.
    pub(crate) fn is_turned_away(&self) -> bool {
        self.is_turned_away.load(Ordering::Acquire)
    }

    pub(super) fn set_turned_away(&self) {
        self.is_turned_away.store(true, Ordering::Release);
    }

    /// Sends a request, waiting only for room in the queue. Requests on one lane arrive in the
    /// order of these calls.
    pub(crate) async fn ask(&self, lane: Lane, mut question: Message) -> Result<Asked, CallError> {
        let Connection { queue, waiting, .. } = self.connection(lane)?;
        let asked = self.expect_answer(waiting)?;
        question.request = asked.request;
        queue.send(question).await.map_err(|_| CallError::Unreachable)?;
        Ok(asked)
    }

    /// Sends a cross-shard batch in the next [bundle](super::bundle). Calls `on_message` unless it joins a message that others began.
    pub(crate) async fn call_bundled(
        &self,
        shard: u16,
        batch: Bytes,
        on_message: impl FnOnce(),
    ) -> Result<Bytes, CallError> {
        let Connection { queue, waiting, bundle } = self.connection(Lane::CrossShard)?;
        let mut asked = self.expect_answer(waiting)?;
        match bundle.add(asked.request, shard, batch, &queue) {
            Ok(false) => {}
            Ok(true) => on_message(),
            Err(batch) => {
                on_message();
                let alone = detour::delivery(GroupId::single(shard), batch);
                let sent = queue.send(Message { request: asked.request, ..alone }).await;
                sent.map_err(|_| CallError::Unreachable)?;
            }
        }
        drop(queue);
        asked.answer().await
    }

    fn connection(&self, lane: Lane) -> Result<Connection, CallError> {
        self.lane(lane).clone().ok_or(CallError::Unreachable)
    }

    fn expect_answer(&self, waiting: Arc<Waiting>) -> Result<Asked, CallError> {
        let request = self.next_request.fetch_add(1, Ordering::Relaxed);
        let answer = waiting.enter(request).ok_or(CallError::Unreachable)?;
        Ok(Asked { request, waiting, answer })
    }

    pub(crate) async fn call(
        &self,
        lane: Lane,
        question: Message,
        within: Duration,
    ) -> Result<Bytes, CallError> {
        let both = async { self.ask(lane, question).await?.answer().await };
        runtime::timeout(within, both).await.unwrap_or(Err(CallError::TimedOut))
    }

    /// Marks a lane as up. The caller forwards the returned queue to the peer, and the peer's
    /// replies to [`Waiting::resolve`]. It calls [`Self::disconnect`] when the connection ends.
    pub(super) fn connect(&self, lane: Lane) -> (mpsc::Receiver<Message>, Arc<Waiting>) {
        let (queue, outbound) = mpsc::channel(QUEUE_MESSAGES_MAX);
        let waiting = Arc::new(Waiting::new());
        *self.lane(lane) = Some(Connection {
            queue,
            waiting: Arc::clone(&waiting),
            bundle: OpenBundle::default(),
        });
        self.set_refused(false);
        (outbound, waiting)
    }

    /// Marks a lane as down, and fails its pending requests.
    pub(super) fn disconnect(&self, lane: Lane) {
        let connection = self.lane(lane).take();
        if let Some(connection) = connection {
            connection.waiting.lock().take();
        }
    }

    fn lane(&self, lane: Lane) -> MutexGuard<'_, Option<Connection>> {
        let [bulk, control, snapshot, cross_shard] = &self.lanes;
        let slot = match lane {
            Lane::Bulk => bulk,
            Lane::Control => control,
            Lane::Snapshot => snapshot,
            Lane::CrossShard => cross_shard,
        };
        slot.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
