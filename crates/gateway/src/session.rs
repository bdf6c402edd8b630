//! Streaming sessions: frames of requests in and frames of outcomes out, with many in flight.
//!
//! A session may outlive its caller's key, so every frame is checked against the current keyring.

use std::pin::Pin;
use std::sync::Arc;

use futures::{Stream, StreamExt};
use tokio::sync::{Semaphore, mpsc, watch};
use tokio_stream::wrappers::UnboundedReceiverStream;
use tonic::Status;
use wire::convert::{Intent, Refusal, ToIntent};
use wire::proto::gateway::payments_server::SERVICE_NAME;
use wire::session::{Frame, Outcomes, Request};
use wire::{Failure, status};

use crate::api::{Api, check_batch};
use crate::auth::{Access, Grant};
use crate::call::{Caller, Finished, Way};
use crate::deadline;
use crate::reads::Reads;
use crate::risk::RiskCheck;
use crate::router::{Halt, Router};
use crate::trace::{About, TRACEPARENT};

/// The most requests that one session may have in flight or unread: four full frames. Beyond that,
/// its next frame is not read, so that one session cannot use up the gateway's budget.
const REQUESTS_IN_FLIGHT_MAX: u32 = 32_768;

pub(crate) type Answers = Pin<Box<dyn Stream<Item = Result<Outcomes, Status>> + Send>>;

pub(crate) trait Frames:
    Stream<Item = Result<Frame, Status>> + Send + Unpin + 'static
{
}

impl<S> Frames for S where S: Stream<Item = Result<Frame, Status>> + Send + Unpin + 'static {}

/// The risk check, and how the session's payer was verified.
type Judge = (RiskCheck, Option<Arc<str>>);

type Told = mpsc::UnboundedSender<Result<(u64, Finished), Status>>;

pub(crate) fn open(
    api: &Api,
    grant: Grant,
    proof: Option<Arc<str>>,
    frames: impl Frames,
    draining: watch::Receiver<bool>,
) -> Answers {
    // The channel is unbounded, but each item holds a permit of `room`, which is bounded.
    let (told, answers) = mpsc::unbounded_channel();
    let room = Arc::new(Semaphore::new(
        usize::try_from(REQUESTS_IN_FLIGHT_MAX).expect("32,768 fits in usize"),
    ));
    let (router, reads, access) =
        (Arc::clone(&api.router), Arc::clone(&api.reads), api.access.clone());
    let risk = api.risk.clone().map(|risk| (risk, proof));
    let reader = Reader { router, risk, reads, access, grant, told, room };
    let _goes_on = runtime::spawn(reader.run(frames, draining));
    let reads = Arc::clone(&api.reads);
    UnboundedReceiverStream::new(answers).then(move |told| answer(Arc::clone(&reads), told)).boxed()
}

async fn answer(
    reads: Arc<Reads>,
    told: Result<(u64, Finished), Status>,
) -> Result<Outcomes, Status> {
    let (id, mut finished) = told?;
    if finished.has_splits() {
        Box::pin(reads.explain_splits(&mut finished)).await;
    }
    Ok(finished.answer(id))
}

/// Validates and authorizes a batch of requests. Those over the rate limit fail with
/// `RATE_LIMITED`.
pub(crate) fn read_all(
    grant: &Grant,
    requests: Vec<impl ToIntent>,
) -> impl ExactSizeIterator<Item = Result<Intent, Halt>> {
    let admitted = grant.charge(requests.len());
    requests.into_iter().enumerate().map(move |(place, wanted)| {
        if place >= admitted {
            return Err(Halt::Failed(Failure::RateLimited));
        }
        grant.read(&wanted).map_err(Halt::Refused)
    })
}

struct Reader {
    router: Arc<Router>,
    risk: Option<Judge>,
    reads: Arc<Reads>,
    access: Access,
    grant: Grant,
    told: Told,
    room: Arc<Semaphore>,
}

impl Reader {
    /// Reads frames until the caller closes the stream or disconnects, or the gateway drains.
    /// Requests in flight are still answered.
    async fn run(self, mut frames: impl Frames, mut draining: watch::Receiver<bool>) {
        // Check on every pass, or a caller that always has a frame ready would never be drained.
        while !*draining.borrow() {
            let frame = tokio::select! {
                biased;
                frame = frames.next() => frame,
                () = self.told.closed() => return,
                _ = draining.wait_for(|draining| *draining) => return,
            };
            let Some(Ok(frame)) = frame else { return };
            let grant = match check_batch(frame.requests.len()).and_then(|()| self.renewed()) {
                Ok(grant) => grant,
                Err(refusal) => return self.refuse(&refusal).await,
            };
            if self.take(frame, &grant).await.is_none() {
                return;
            }
        }
    }

    fn renewed(&self) -> Result<Grant, Refusal> {
        let grant = self.access.renew(&self.grant)?;
        grant.check_moves()?;
        Ok(grant)
    }

    /// Routes a frame's requests once the session has room for them. `None` if the caller has
    /// disconnected.
    async fn take(&self, frame: Frame, grant: &Grant) -> Option<()> {
        let Frame { head, requests: wanted } = frame;
        let deadline = deadline::of_frame(head.timeout_ms);
        let requests = u32::try_from(wanted.len()).ok()?;
        let room = tokio::select! {
            biased;
            room = Arc::clone(&self.room).acquire_many_owned(requests) => room.ok()?,
            () = self.told.closed() => return None,
        };
        let way = Way::Session { id: head.id, answers: self.told.clone(), room };
        let about = || About::rpc(format!("{SERVICE_NAME}/Session frame"));
        let parent = head.traceparent.as_deref();
        let said = |name: &str| parent.filter(|_| name == TRACEPARENT);
        let trace = self.router.sampling().begin(said, about);
        let caller = Caller { trace, ..Caller::from(deadline) };
        let mut call = self.router.open(caller, wanted.len(), way);
        // Refusing must be cheap under overload, so it comes before validating the requests.
        if self.router.is_too_full_for(grant.tenant, wanted.len()) {
            call.fail(Failure::Overloaded);
            return Some(());
        }
        let has_reversal = wanted.iter().any(Request::is_reversal);
        let read = read_all(grant, wanted);
        let operator = grant.operator_write("SessionRequest");
        if has_reversal
            || self.risk.is_some()
            || operator.is_some()
            || self.reads.may_need_fitting()
        {
            let mut intents: Vec<_> = read.collect();
            self.reads.fit_to_level(&mut intents, deadline).await;
            if has_reversal {
                self.reads.resolve_reversals(&mut intents, deadline).await;
            }
            if let Some((risk, proof)) = &self.risk {
                intents = risk.judge(intents, proof.as_ref(), deadline).await;
            }
            if let Some(operator) = &operator {
                Box::pin(operator.attach_all(&mut intents, &self.reads, deadline)).await;
            }
            for (place, read) in intents.into_iter().enumerate() {
                self.router.route(&mut call, place, read);
            }
        } else {
            for (place, read) in read.enumerate() {
                self.router.route(&mut call, place, read);
            }
        }
        call.close();
        Some(())
    }

    /// Ends the session with an error, after everything in flight is answered.
    async fn refuse(&self, refusal: &Refusal) {
        tokio::select! {
            biased;
            _ = self.room.acquire_many(REQUESTS_IN_FLIGHT_MAX) => {}
            () = self.told.closed() => {}
        }
        // The send fails only if the caller has disconnected.
        let _ = self.told.send(Err(status::refusal(refusal)));
    }
}
