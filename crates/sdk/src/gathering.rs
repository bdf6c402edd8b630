//! Sends a client's concurrent repayments, top-ups, charges, payments and refunds through one session.
//!
//! Each call is a frame of its own. So it keeps its priority and its deadline, and a slow one holds up no other. What they share is
//! the stream: its headers, its authentication and its writes to the socket.
//!
//! The session makes one attempt for each call, and resends nothing. A call that it cannot take goes singly: a lone one, one with a
//! restricted credential, and any to a gateway of 0.5.0.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use runtime::{Instant, timeout};
use tokio::sync::{Mutex, mpsc, oneshot};
use tokio_stream::wrappers::UnboundedReceiverStream;
use tonic::{Status, Streaming};
use wire::proto::v1;
use wire::proto::v1::payments_client::PaymentsClient;

use crate::client::Client;
use crate::session::{STREAM_AGE_MAX, after};

/// A gateway that knows this field takes batched calls, and refuses any field of theirs that it does not know.
const ADDITION: &str = "paycore.v1.Request.call";

/// The most calls that a session has in flight, and the most that are queued behind them. Further callers wait.
const CALLS_MAX: usize = 8_192;

/// Calls wait this long for a session to open.
const OPEN_MAX: Duration = Duration::from_secs(3);

/// How long calls go singly after a session could not be opened.
const PAUSE: Duration = Duration::from_secs(10);

/// What the clones of a client share while they have the same credentials.
#[derive(Debug, Default)]
pub(crate) struct Gathering {
    /// Each call in progress holds a clone.
    callers: Arc<()>,
    /// Locked while a session opens, so that a burst of calls opens one.
    session: Mutex<Option<Session>>,
}

#[derive(Debug)]
struct Session {
    gateway: usize,
    until: Instant,
    /// `None` if it could not be opened.
    calls: Option<mpsc::Sender<Queued>>,
}

#[derive(Debug)]
struct Queued {
    call: v1::BatchedCall,
    deadline: Instant,
    outcome: oneshot::Sender<v1::Outcome>,
}

impl Gathering {
    /// Counts a call as in progress until the guard is dropped, and tells whether another one is too.
    pub(crate) fn enter(&self) -> (Arc<()>, bool) {
        let guard = Arc::clone(&self.callers);
        let has_company = Arc::strong_count(&guard) > 2;
        (guard, has_company)
    }
}

impl Session {
    fn is_current(&self, gateway: usize) -> bool {
        self.gateway == gateway
            && Instant::now() < self.until
            && self.calls.as_ref().is_none_or(|calls| !calls.is_closed())
    }
}

impl Client {
    /// Makes one attempt in the session. `None` if nothing was sent.
    pub(crate) async fn gather(
        &self,
        call: v1::BatchedCall,
        deadline: Instant,
    ) -> Option<Result<v1::Outcome, Status>> {
        let (outcome, answered) = oneshot::channel();
        self.queue_of_session().await?.send(Queued { call, deadline, outcome }).await.ok()?;
        // Even a refusal that ends the stream says nothing about the frames before it.
        Some(answered.await.map_err(|_| Status::unavailable("the session ended")))
    }

    async fn queue_of_session(&self) -> Option<mpsc::Sender<Queued>> {
        let mut session = self.gathering().session.lock().await;
        let gateway = self.gateways().current();
        if !session.as_ref().is_some_and(|session| session.is_current(gateway)) {
            let calls = timeout(OPEN_MAX, Box::pin(self.open_queue(gateway))).await.ok().flatten();
            let until = after(if calls.is_some() { STREAM_AGE_MAX } else { PAUSE });
            *session = Some(Session { gateway, until, calls });
        }
        session.as_ref()?.calls.clone()
    }

    async fn open_queue(&self, gateway: usize) -> Option<mpsc::Sender<Queued>> {
        let connection = self.confirm(gateway, &[ADDITION]).await.ok()?;
        let (frames, outgoing) = mpsc::unbounded_channel();
        let mut payments = PaymentsClient::new(self.transport(gateway));
        let answers = payments.session(UnboundedReceiverStream::new(outgoing)).await.ok()?;
        // After a reconnect, another release may have answered.
        if self.gateways().at(gateway).connections.latest() != connection {
            return None;
        }
        let (calls, queued) = mpsc::channel(CALLS_MAX);
        let _goes_on = runtime::spawn(carry(queued, frames, answers.into_inner()));
        Some(calls)
    }
}

/// Runs a session until its stream breaks, or until it has been replaced and its calls are answered. [`CALLS_MAX`] bounds `frames`.
async fn carry(
    mut queued: mpsc::Receiver<Queued>,
    frames: mpsc::UnboundedSender<v1::SessionRequest>,
    mut answers: Streaming<v1::SessionResponse>,
) {
    let mut sent = BTreeMap::<u64, oneshot::Sender<v1::Outcome>>::new();
    let (mut id, mut is_open) = (0_u64, true);
    while is_open || !sent.is_empty() {
        tokio::select! {
            biased;
            answer = answers.next() => {
                let Some(Ok(mut answer)) = answer else { return };
                if let Some((caller, outcome)) = sent.remove(&answer.id).zip(answer.outcomes.pop()) {
                    drop(caller.send(outcome));
                }
            }
            next = queued.recv(), if is_open && sent.len() < CALLS_MAX => {
                is_open = next.is_some();
                let Some(next) = next.filter(|next| !next.outcome.is_closed()) else { continue };
                id = id.wrapping_add(1);
                sent.insert(id, next.outcome);
                if frames.send(frame(id, next.call, next.deadline)).is_err() {
                    return;
                }
            }
        }
    }
}

fn frame(id: u64, call: v1::BatchedCall, deadline: Instant) -> v1::SessionRequest {
    let left = deadline.saturating_duration_since(Instant::now()).as_millis();
    v1::SessionRequest {
        id,
        requests: vec![v1::Request { command: Some(v1::request::Command::Call(call)) }],
        timeout_ms: u32::try_from(left).unwrap_or(u32::MAX).max(1),
        ..Default::default()
    }
}
