//! Streaming sessions: frames of requests in and frames of outcomes out, with many in flight.
//!
//! A session may outlive its caller's key, so every frame is checked against the current keyring.

use std::pin::Pin;
use std::sync::Arc;

use futures::future::OptionFuture;
use futures::{Stream, StreamExt};
use group_commit::{Lane, Priority};
use tokio::sync::{Semaphore, mpsc, oneshot, watch};
use tokio_stream::wrappers::UnboundedReceiverStream;
use tonic::{Code, Status};
use wire::convert::{Intent, Refusal, ToIntent, ViolationBudget};
use wire::proto::gateway::payments_server::SERVICE_NAME;
use wire::session::{Frame, Outcomes, Request};
use wire::status::GatewayLimit;
use wire::{Failure, status};

use crate::api::{Api, check_batch_with_reads};
use crate::auth::Grant;
use crate::calls::{Calls, OwnCall};
use crate::deadline;
use crate::priority::GATHERED_MAX;
use crate::trace::{About, TRACEPARENT};
use crate::turnstile;
use crate::write::{Caller, Finished, FrameDone, Halt, Transactions, Way, Writer};

/// The most requests that one session may have in flight or unread: four full frames. Beyond that,
/// its next frame is not read, so that one session cannot use up the gateway's budget.
const REQUESTS_IN_FLIGHT_MAX: u32 = 32_768;

/// A read counts as this many requests there, because its result is larger.
const READ_WEIGHT: usize = 8;

pub(crate) type Answers = Pin<Box<dyn Stream<Item = Result<Outcomes, Status>> + Send>>;

pub(crate) trait Frames:
    Stream<Item = Result<Frame, Status>> + Send + Unpin + 'static
{
}

impl<S> Frames for S where S: Stream<Item = Result<Frame, Status>> + Send + Unpin + 'static {}

type Told = mpsc::UnboundedSender<Result<FrameDone, Status>>;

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
    let api = api.this.upgrade().expect("the caller has it");
    let writer = Arc::clone(&api.writer);
    let reader = Reader { api, grant, proof, told, room };
    let _goes_on = runtime::spawn(reader.run(frames, draining));
    UnboundedReceiverStream::new(answers)
        .then(move |told| answer(Arc::clone(&writer), told))
        .boxed()
}

async fn answer(writer: Arc<Writer>, told: Result<FrameDone, Status>) -> Result<Outcomes, Status> {
    let mut done = told?;
    if let Some(finished) = &mut done.requests {
        writer.complete(finished).await;
    }
    let mut outcomes = Finished::answer(done.requests.as_ref(), done.id, done.calls);
    if let Some(read) = &done.reads {
        outcomes.push_results(&read.results);
    }
    Ok(outcomes)
}

/// Validates and authorizes a batch of requests. Those over the rate limit fail with
/// `RATE_LIMITED`.
pub(crate) fn read_all(
    grant: &Grant,
    requests: Vec<impl ToIntent>,
) -> impl ExactSizeIterator<Item = Result<Intent, Halt>> {
    read_except(grant, requests, Vec::new())
}

/// Like [`read_all`], but the requests that are `late` are not read.
fn read_except(
    grant: &Grant,
    requests: Vec<impl ToIntent>,
    late: Vec<bool>,
) -> impl ExactSizeIterator<Item = Result<Intent, Halt>> {
    let (admitted, mut violations) = (grant.charge(requests.len()), ViolationBudget::default());
    requests.into_iter().enumerate().map(move |(place, wanted)| {
        if place >= admitted {
            return Err(Halt::Failed(Failure::RateLimited));
        }
        if late.get(place) == Some(&true) {
            return Err(Halt::Late);
        }
        grant.read(&wanted).map_err(|refusal| Halt::Refused(violations.bound(refusal)))
    })
}

struct Reader {
    api: Arc<Api>,
    grant: Grant,
    /// How the session's payer was verified.
    proof: Option<Arc<str>>,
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
            let frame = match frame {
                Some(Ok(frame)) => frame,
                // The decoder has refused a frame with an unknown field.
                Some(Err(status)) if status.code() == Code::InvalidArgument => {
                    return self.refuse(status).await;
                }
                Some(Err(_)) | None => return,
            };
            let size = check_batch_with_reads(frame.requests.len(), frame.reads.len());
            let grant = match size.and_then(|()| self.renewed()) {
                Ok(grant) => grant,
                Err(refusal) => return self.refuse(status::refusal(&refusal)).await,
            };
            if self.take(frame, grant).await.is_none() {
                return;
            }
        }
    }

    /// A session ends when its key loses the right to write. One that never had it goes on reading.
    fn renewed(&self) -> Result<Grant, Refusal> {
        let grant = self.api.access.renew(&self.grant)?;
        if self.grant.check_moves().is_ok() {
            grant.check_moves()?;
        }
        Ok(grant)
    }

    /// Starts a frame once the session has room for it. `None` if the caller has
    /// disconnected.
    async fn take(&self, frame: Frame, grant: Grant) -> Option<()> {
        let Frame { head, mut requests, reads } = frame;
        let deadline = deadline::of_frame(head.timeout_ms);
        let weight = reads.len().saturating_mul(READ_WEIGHT).saturating_add(requests.len());
        let weight = u32::try_from(weight).ok()?;
        let room = tokio::select! {
            biased;
            room = Arc::clone(&self.room).acquire_many_owned(weight) => room.ok()?,
            () = self.told.closed() => return None,
        };
        let about = || About::rpc(format!("{SERVICE_NAME}/Session frame"));
        let parent = head.traceparent.as_deref();
        let said = |name: &str| parent.filter(|_| name == TRACEPARENT);
        let trace = self.api.router.sampling().begin(said, about);
        let caller = Caller {
            deadline,
            trace: trace.clone(),
            proof: self.proof.clone(),
            operator: grant.operator_write("SessionRequest"),
            sender: Some(grant.sender()),
            signature: None,
            // Plain transfers and claims name their accounts by id.
            moved_aliases: grant
                .moved_aliases()
                .filter(|_| requests.iter().any(|it| matches!(it, Request::Message(_)))),
            is_bulk: requests.len() > GATHERED_MAX,
        };
        let (id, answers) = (head.id, self.told.clone());
        let calls = Calls::take(&mut requests, OwnCall::of);
        if reads.is_empty() && calls.is_empty() {
            self.route(requests, &grant, caller, Way::Session { id, answers, room }).await;
            return Some(());
        }
        let mut written = None;
        if !requests.is_empty() {
            let (to, finished) = oneshot::channel();
            self.route(requests, &grant, caller.clone(), Way::Once(to)).await;
            written = Some(finished);
        }
        let api = Arc::clone(&self.api);
        let _goes_on = runtime::spawn(async move {
            let calls = api.carry_out(calls, &grant, &caller).await;
            // The sender is dropped only when the gateway stops.
            let Ok(mut requests) = OptionFuture::from(written).await.transpose() else { return };
            // The reads must see the frame's writes, also those that are sent again.
            if let Some(finished) = &mut requests {
                api.writer.complete(finished).await;
            }
            let reads = Some(api.reads.many(&grant, &reads, deadline).await);
            drop(answers.send(Ok(FrameDone { id, requests, calls, reads, _room: room })));
            drop(trace);
        });
        Some(())
    }

    async fn route(&self, wanted: Vec<Request>, grant: &Grant, caller: Caller, way: Way) {
        if let Err(refusal) = grant.check_moves() {
            let refused = wanted.iter().map(|_| Err(refusal.clone().into()));
            return self.api.writer.start_frame(refused, None, false, caller, way).await;
        }
        // The frame's requests are ranked one by one later. This is a guess that needs none of them read.
        let (count, router) = (wanted.len(), &self.api.router);
        let is_bulk = count > GATHERED_MAX && !matches!(wanted.first(), Some(Request::Claim(_)));
        let priority = if is_bulk { Priority::Bulk } else { Priority::Payment };
        let late = router.late_claims(grant.tenant, wanted.iter().map(Request::claimed));
        let kept = count.saturating_sub(late.iter().filter(|is_late| **is_late).count());
        let cost = kept.max(count / turnstile::CHEAPER_REFUSED).saturating_add(turnstile::FRAME);
        let lane = Lane::new(priority, grant.tenant.0);
        let has_only_claims = wanted.iter().all(|it| it.claimed().is_some());
        // Plain transfers would all get the frame's priority, and then be refused one by one.
        let is_unwanted = router.is_shed_everywhere(lane)
            && wanted.iter().all(|it| matches!(it, Request::Transfer(_)));
        let is_shed = if is_unwanted {
            router.turnstile.pass_refusal(cost).await;
            true
        } else if has_only_claims {
            router.turnstile.pass_claims(lane, cost).await.is_err()
        } else {
            router.turnstile.pass(lane, cost).await.is_err()
        };
        let limit = if is_shed {
            Some(GatewayLimit::Priority)
        } else {
            router.is_too_full_for(grant.tenant, priority, kept).then_some(GatewayLimit::Requests)
        };
        if let Some(limit) = limit {
            return self.api.writer.shed_frame(count, priority, limit, caller, way);
        }
        let knows = |envelope, receiver| router.knows_claim(grant.tenant, envelope, receiver);
        let checks_payees = wanted.iter().any(|it| it.checks_payee(knows));
        let (writer, grant) = (Arc::clone(&self.api.writer), grant.clone());
        let start = async move {
            let needs_reads = checks_payees || wanted.iter().any(Request::needs_reads);
            let transactions = needs_reads
                .then(|| Transactions::among(wanted.iter().map(Request::transaction), &grant));
            let requests = read_except(&grant, wanted, late);
            writer.start_frame(requests, transactions, has_only_claims, caller, way).await;
        };
        // The next frames must not wait for this one's verdicts or payees.
        if checks_payees || (self.api.writer.has_risk_engine() && !has_only_claims) {
            let _goes_on = runtime::spawn(start);
        } else {
            start.await;
        }
    }

    /// Ends the session with an error, after everything in flight is answered.
    async fn refuse(&self, refusal: Status) {
        tokio::select! {
            biased;
            _ = self.room.acquire_many(REQUESTS_IN_FLIGHT_MAX) => {}
            () = self.told.closed() => {}
        }
        // The send fails only if the caller has disconnected.
        let _ = self.told.send(Err(refusal));
    }
}
