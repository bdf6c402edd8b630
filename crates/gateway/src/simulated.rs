//! A gateway for simulations: session door, router, budget and links as they are, over whatever networks reach it and its
//! dial reaches.

use std::future::Future;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use futures::stream::BoxStream;
use futures::{FutureExt, Stream, StreamExt};
use ledger::{Request, Shards};
use prost::Message;
use runtime::Instant;
use tokio::sync::watch;
use tonic::Status;
use wire::Reply;
use wire::convert::{Intent, Refusal};
use wire::proto::v1::{SessionRequest, SessionResponse};

use crate::auth::Access;
use crate::budget::Budget;
use crate::call::Finished;
use crate::config::Limits;
use crate::dial::Dial;
use crate::link;
use crate::router::Router;
use crate::session;

/// A gateway without listeners. Whoever reaches it is the operator.
#[derive(Debug)]
pub struct Edge {
    router: Arc<Router>,
    budget: Arc<Budget>,
    access: Access,
    /// Tells each session that the gateway drains. They do not share a channel, for it would wake them in an order that no
    /// seed decides.
    sessions: Mutex<Vec<watch::Sender<bool>>>,
}

impl Edge {
    /// Begins one within the life that is running now.
    ///
    /// # Panics
    /// Outside a run.
    #[must_use]
    pub fn begin(shards: Shards, dial: &Arc<dyn Dial>, limits: Limits) -> Self {
        let budget = Budget::new(limits.requests_in_flight, limits.bytes_in_flight);
        let meter = Arc::default();
        let begin = |group: u16| {
            let (link, driving) = link::begin(group, dial, limits.frames_in_flight, &meter);
            runtime::spawn(driving);
            link
        };
        let links: Vec<_> = (0..shards.count()).map(begin).collect();
        let router = Router::new(shards, (links, begin(shards.meta())), Arc::clone(&budget));
        let (_, directory) = watch::channel(Arc::default());
        let access = Access { keys: None, directory, is_directory_read: watch::channel(true).1 };
        Self { router: Arc::new(router), budget, access, sessions: Mutex::default() }
    }

    /// Opens a session within the life that is running now: frames in, answers out.
    ///
    /// # Panics
    /// Outside a run.
    pub fn session(
        &self,
        frames: impl Stream<Item = Result<SessionRequest, Status>> + Send + Unpin + 'static,
    ) -> BoxStream<'static, Result<SessionResponse, Status>> {
        let grant = self.access.grant(None, None).expect("without keys everybody is let in");
        let (drain, draining) = watch::channel(false);
        let mut sessions = self.sessions();
        sessions.retain(|session| !session.is_closed());
        sessions.push(drain);
        drop(sessions);
        let frames = frames.map(|frame| frame.map(|frame| over_the_wire(&frame)));
        let caller = (self.access.clone(), grant);
        let answers =
            session::open((Arc::clone(&self.router), None, None), caller, frames, draining);
        answers.map(|answer| answer.map(|answer| over_the_wire(&answer))).boxed()
    }

    /// From now on nothing new is taken. Sessions answer what is under way, and end.
    pub fn drain(&self) {
        self.router.drain();
        for session in &*self.sessions() {
            session.send_replace(true);
        }
    }

    /// Sends the requests of one call on their way, for a caller who waits that long. A reply to each, in order; `None`
    /// when the gateway ends before.
    pub fn send(
        &self,
        deadline: Instant,
        requests: Vec<Request>,
    ) -> impl Future<Output = Option<Vec<Reply>>> + Send + use<> {
        let intent = |request| Ok::<_, Refusal>(Intent { request, made: None, payer: None });
        let finished = self.router.send(deadline, requests.into_iter().map(intent));
        finished.map(|finished| finished.ok().as_ref().map(Finished::replies))
    }

    /// Requests that wait for their replies.
    #[must_use]
    pub fn requests_in_flight(&self) -> usize {
        self.budget.requests_taken()
    }

    fn sessions(&self) -> MutexGuard<'_, Vec<watch::Sender<bool>>> {
        // Each use leaves it whole: a panic elsewhere leaves nothing half done.
        self.sessions.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A message as the other side reads it.
fn over_the_wire<T: Message + Default>(sent: &impl Message) -> T {
    T::decode(sent.encode_to_vec().as_slice()).expect("both sides have the same protobuf")
}
