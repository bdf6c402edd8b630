//! The session door: frames of requests in, frames of outcomes out, many in flight.
//!
//! A session may outlive its caller's key: every frame is judged by the keyring of its moment.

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

/// Requests that one session may have in flight or unread: four full frames. Past that its next frame is not read, and
/// its sender waits. One session alone cannot use up the gateway's budget.
const REQUESTS_IN_FLIGHT_MAX: u32 = 32_768;

/// A session's answers.
pub(crate) type Answers = Pin<Box<dyn Stream<Item = Result<Outcomes, Status>> + Send>>;

/// A session's frames, as a network brings them.
pub(crate) trait Frames:
    Stream<Item = Result<Frame, Status>> + Send + Unpin + 'static
{
}

impl<S> Frames for S where S: Stream<Item = Result<Frame, Status>> + Send + Unpin + 'static {}

/// Who judges a session's payments, and how their payer has proven who he is.
type Judge = (RiskCheck, Option<Arc<str>>);

type Told = mpsc::UnboundedSender<Result<(u64, Finished), Status>>;

/// Opens a session.
pub(crate) fn open(
    api: &Api,
    grant: Grant,
    proof: Option<Arc<str>>,
    frames: impl Frames,
    draining: watch::Receiver<bool>,
) -> Answers {
    // Unbounded in itself; what is in it holds room, and room is bounded.
    let (told, answers) = mpsc::unbounded_channel();
    let room = Arc::new(Semaphore::new(
        usize::try_from(REQUESTS_IN_FLIGHT_MAX).expect("32,768 fit everywhere"),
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

/// Reads requests on a caller's behalf. Those past the tenant's rate go no further.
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
    /// Absent in the simulator, whose gateways do not read.
    reads: Arc<Reads>,
    access: Access,
    grant: Grant,
    told: Told,
    room: Arc<Semaphore>,
}

impl Reader {
    /// Reads frames until the caller ends, hangs up, or the gateway drains. What is in flight is still answered.
    async fn run(self, mut frames: impl Frames, mut draining: watch::Receiver<bool>) {
        // Who always has a frame ready is told to go too.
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

    /// Sends a frame's requests on their way, once there is room for them; `None` when nobody listens any more.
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
        let caller = Caller { deadline, trace, proof: None, operator: None };
        let mut call = self.router.open(caller, wanted.len(), way);
        // Refusing must cost little when there is most to refuse: nobody reads what the frame asks for.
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
        // Whoever hung up needs no error.
        let _ = self.told.send(Err(status::refusal(refusal)));
    }
}
