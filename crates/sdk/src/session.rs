//! Sessions: one stream with many frames of requests in flight.
//!
//! A background task owns the stream and every unanswered frame. When the stream ends, for example
//! because a gateway restarts, the task opens another and resends those frames with the same
//! idempotency keys. The caller gets an unknown outcome if the frame times out.
//!
//! For a resent frame, only the ledger's own answer is definite. If the resend was not applied, the
//! first send still may have been.
//!
//! The task also replaces a stream that works, so that gateways that were added behind a load balancer get
//! their share of sessions. It does so only when no frame is in flight, so nothing is resent.

use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use futures::future::OptionFuture;
use futures::{Stream, StreamExt};
use ledger::Plant;
use prost::Message;
use runtime::{Instant, sleep, sleep_until, timeout};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, oneshot};
use tonic::Status;
use wire::additions::Additions;
use wire::convert::Refusal;
use wire::proto::v1::{SessionRequest, SessionResponse};

use crate::client::check_size;
use crate::compatibility::{Destination, Verdict};
use crate::dial::Dial;
use crate::error::Error;
use crate::posted::Posted;
use crate::read_batch::{ReadRequest, ReadResult, check_count};
use crate::request::Request;
use crate::resolved_aliases::ResolvedAliases;
use crate::retry::Pauses;
use crate::unanswered::{Unanswered, Watch};

/// Maximum requests in flight in one session. A gateway reads no more than this from a session.
const REQUESTS_MAX: usize = 32_768;

/// Maximum frames that wait to be sent. Beyond it, [`Session::send`] waits.
const FRAMES_WAITING_MAX: usize = 64;

/// The timeout for opening a stream.
const OPEN_MAX: Duration = Duration::from_secs(5);

/// The age at which a stream is replaced. By then a gateway has asked for a new connection.
pub(crate) const STREAM_AGE_MAX: Duration = Duration::from_secs(160);

/// How long new frames wait for those in flight before a stream is replaced. One slow shard must not hold up the others.
const SETTLE_MAX: Duration = Duration::from_millis(100);

/// How much longer an old stream is used after that wait has failed.
const SETTLE_AGAIN_AFTER: Duration = Duration::from_secs(30);

type Results<T = Posted> = Vec<Result<T, Error>>;

/// A stream of requests, shared by its clones. If the stream breaks, the session reconnects and resends unanswered
/// frames with the same idempotency keys. It ends when the last clone is dropped and every frame is answered.
#[derive(Clone, Debug)]
pub struct Session {
    frames: mpsc::Sender<Frame>,
    room: Arc<Semaphore>,
    timeout: Duration,
    unanswered: Arc<Unanswered>,
    pub(crate) resolved: Arc<ResolvedAliases>,
}

/// A frame in flight. Resolves to one result per request, in order.
#[derive(Debug)]
pub struct Pending {
    results: oneshot::Receiver<Results>,
    requests: usize,
    /// `None` if the frame was refused.
    watch: Option<Watch<Arc<SessionRequest>>>,
}

/// A frame of reads in flight. Resolves to one result per read, in order.
#[derive(Debug)]
pub struct PendingReads {
    results: oneshot::Receiver<Results<ReadResult>>,
    reads: usize,
}

#[derive(Debug)]
enum Caller {
    Writer(oneshot::Sender<Results>),
    Reader(oneshot::Sender<Results<ReadResult>>),
}

/// An unanswered frame, with the channel to its caller.
#[derive(Debug)]
struct Frame {
    message: Arc<SessionRequest>,
    additions: Additions,
    deadline: Instant,
    caller: Caller,
    /// Whether it was sent on any stream, so that its requests may be in a log.
    is_sent: bool,
    /// Whether it was sent on a stream that broke. A later failure then does not prove that it was
    /// not applied.
    was_lost: bool,
    _room: OwnedSemaphorePermit,
}

impl Frame {
    fn fail(self, error: Error) {
        match self.caller {
            Caller::Writer(to) => drop(to.send(vec![Err(error); self.message.requests.len()])),
            Caller::Reader(to) => drop(to.send(vec![Err(error); self.message.reads.len()])),
        }
    }

    /// Fails with a refusal, which says nothing about an earlier send.
    fn refuse(self, refused: Error) {
        let may_be_applied = self.is_sent && self.message.reads.is_empty();
        self.fail(if may_be_applied { refused.after_unknown() } else { refused });
    }
}

impl Session {
    /// Creates a session on a custom transport, with this timeout for each frame. It cannot ask a gateway which fields it
    /// knows, so the transport must lead only to gateways that are at least as new as this SDK.
    #[must_use]
    pub fn over(dial: impl Dial, timeout: Duration) -> Self {
        Self::start(dial, |_| None, timeout, Arc::default())
    }

    /// `destination` tells where the stream leads that `dial` has just opened.
    pub(crate) fn start<D: Dial>(
        dial: D,
        destination: fn(&mut D) -> Option<Destination>,
        timeout: Duration,
        unanswered: Arc<Unanswered>,
    ) -> Self {
        let (frames, incoming) = mpsc::channel(FRAMES_WAITING_MAX);
        let driver = Driver { incoming, is_open: true, unanswered: BTreeMap::new(), next_id: 0 };
        let _goes_on = runtime::spawn(driver.run(dial, destination));
        Self {
            frames,
            room: Arc::new(Semaphore::new(REQUESTS_MAX)),
            timeout,
            unanswered,
            resolved: Arc::default(),
        }
    }

    /// Queues a frame of 1 to 8,192 requests, waiting for capacity if necessary. Await the returned [`Pending`] for the
    /// results. Frames may complete in any order. If the gateways are too old for one request, the frame is not sent.
    ///
    /// # Errors
    /// [`Error::Refused`] if the frame is empty, has too many requests, exceeds 4 MiB, or names an account that
    /// [`crate::Client::alias`] has looked up or [`crate::Client::with_aliases`] has named.
    pub async fn send(&self, requests: &[Request]) -> Result<Pending, Error> {
        self.send_frame(requests, None).await
    }

    /// Like [`Session::send`], with a W3C Trace Context `traceparent`. The gateway ignores it if it is invalid or
    /// tracing is off.
    ///
    /// # Errors
    /// As [`Session::send`].
    pub async fn send_traced(
        &self,
        requests: &[Request],
        traceparent: impl Into<String>,
    ) -> Result<Pending, Error> {
        self.send_frame(requests, Some(traceparent.into())).await
    }

    /// Queues a frame of 1 to 256 reads, waiting for capacity if necessary. It may overtake earlier frames: to see a
    /// write, await its result first.
    ///
    /// # Errors
    /// [`Error::Refused`] if the frame is empty or has too many reads.
    pub async fn read(&self, reads: &[ReadRequest]) -> Result<PendingReads, Error> {
        check_count(reads.len())?;
        let message = SessionRequest {
            reads: reads.iter().map(ReadRequest::message).collect(),
            ..Default::default()
        };
        let (sender, results) = oneshot::channel();
        self.queue(Arc::new(message), reads.len(), Caller::Reader(sender)).await?;
        Ok(PendingReads { results, reads: reads.len() })
    }

    async fn send_frame(
        &self,
        requests: &[Request],
        traceparent: Option<String>,
    ) -> Result<Pending, Error> {
        let count = requests.len();
        let message = SessionRequest {
            id: 0,
            requests: requests.iter().map(Request::message).collect(),
            timeout_ms: 0,
            traceparent,
            reads: Vec::new(),
        };
        // An oversized frame would end the stream for all other frames too.
        check_size(count, message.encoded_len())?;
        if let Some((alias, _)) = self.resolved.named_by(&message).first() {
            let why = format!(
                "one has the account of {alias}, and a frame cannot be checked for a move of that alias; \
                 use `send_batch`, or store the id with each key and look aliases up with `alias_state`"
            );
            return Err(Error::of_status(&wire::status::refusal(&Refusal::field("requests", why))));
        }
        let (sender, results) = oneshot::channel();
        let message = Arc::new(message);
        if let Err(refusals) = self.unanswered.check(&message) {
            drop(sender.send(refusals.into_iter().map(Err).collect()));
            return Ok(Pending { results, requests: count, watch: None });
        }
        self.queue(Arc::clone(&message), count, Caller::Writer(sender)).await?;
        Ok(Pending { results, requests: count, watch: Some(self.unanswered.watch(message)) })
    }

    async fn queue(
        &self,
        message: Arc<SessionRequest>,
        count: usize,
        caller: Caller,
    ) -> Result<(), Error> {
        let stopped =
            || Error::NotConnected { message: "the session's task was stopped".to_owned() };
        let permits = u32::try_from(count).expect("at most 8,192");
        let room = Arc::clone(&self.room).acquire_many_owned(permits).await;
        let frame = Frame {
            additions: Additions::of(&*message),
            message,
            deadline: after(self.timeout),
            caller,
            is_sent: false,
            was_lost: false,
            _room: room.map_err(|_| stopped())?,
        };
        self.frames.send(frame).await.map_err(|_| stopped())
    }
}

impl Future for Pending {
    type Output = Results;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Results> {
        let results = ready!(Pin::new(&mut self.results).poll(context));
        let results = results.unwrap_or_else(|_| stopped(self.requests));
        if let Some(watch) = &mut self.watch {
            watch.end(&results);
        }
        Poll::Ready(results)
    }
}

impl Future for PendingReads {
    type Output = Results<ReadResult>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let reads = self.reads;
        Pin::new(&mut self.results)
            .poll(context)
            .map(|results| results.unwrap_or_else(|_| stopped(reads)))
    }
}

fn stopped<T: Clone>(count: usize) -> Results<T> {
    vec![Err(unknown("the session's task was stopped")); count]
}

fn unknown(why: &str) -> Error {
    Error::Unknown { message: why.to_owned() }
}

/// The background task, which owns every unanswered frame.
struct Driver {
    incoming: mpsc::Receiver<Frame>,
    /// Whether more frames may come.
    is_open: bool,
    /// The unanswered frames by id, which is the order in which they were sent.
    unanswered: BTreeMap<u64, Frame>,
    next_id: u64,
}

enum Ended {
    /// All handles were dropped, and every frame is answered.
    Done,
    /// The stream is old, and no frame is in flight.
    Aged,
    Broken,
}

impl Driver {
    async fn run<D: Dial>(mut self, mut dial: D, destination: fn(&mut D) -> Option<Destination>) {
        let (mut pauses, mut has_aged) = (Pauses::default(), false);
        loop {
            let is_replacement = std::mem::take(&mut has_aged);
            // Open a stream only when there is a frame to send.
            if self.unanswered.is_empty() {
                let Some(frame) = self.incoming.recv().await else { return };
                self.take(frame);
            }
            match self.while_disconnected(open(&mut dial)).await {
                Ok((frames, answers)) => {
                    let answered_before = self.next_id;
                    let ended = self.run_stream(frames, answers, destination(&mut dial)).await;
                    if matches!(ended, Ended::Done) {
                        return;
                    }
                    if self.next_id != answered_before {
                        pauses = Pauses::default();
                    }
                    if matches!(ended, Ended::Aged) {
                        has_aged = true;
                        continue;
                    }
                }
                Err(refused @ Error::Refused { .. }) => self.give_up(&refused),
                // The old connection has turned the stream away, and the next attempt opens a new one.
                Err(Error::NotConnected { .. }) if is_replacement => continue,
                Err(_) => {}
            }
            self.while_disconnected(sleep(pauses.draw())).await;
        }
    }

    /// Awaits a future while no stream is open. It keeps accepting new frames and timing out old
    /// ones.
    async fn while_disconnected<T>(&mut self, something: impl Future<Output = T>) -> T {
        tokio::pin!(something);
        loop {
            let due = self.earliest();
            tokio::select! {
                biased;
                done = &mut something => return done,
                frame = self.incoming.recv(), if self.is_open => {
                    self.accept_frame(frame);
                }
                () = until(due) => self.expire(),
            }
        }
    }

    /// Fails all unanswered frames after the gateway has refused the session, because a retry would
    /// be refused too.
    fn give_up(&mut self, refused: &Error) {
        for frame in std::mem::take(&mut self.unanswered).into_values() {
            frame.refuse(refused.clone());
        }
    }

    /// Sends the unanswered frames and then new ones, until the stream ends.
    async fn run_stream(
        &mut self,
        frames: mpsc::Sender<SessionRequest>,
        mut answers: impl Stream<Item = Result<SessionResponse, Status>> + Send + Unpin,
        destination: Option<Destination>,
    ) -> Ended {
        let mut unsent: Vec<u64> = self.unanswered.keys().copied().rev().collect();
        // The check of the next frame's additions, and the last frame that passed one.
        let (mut check, mut passed) = (None, None);
        let may_be_balanced = destination.as_ref().is_some_and(Destination::may_be_balanced);
        let mut old_at = may_be_balanced.then(|| after(STREAM_AGE_MAX));
        loop {
            if !self.is_open && self.unanswered.is_empty() {
                return Ended::Done;
            }
            let (next, due) = (unsent.last().copied(), self.earliest());
            if check.is_none() && next != passed {
                let frame = next.and_then(|id| self.unanswered.get(&id));
                check = frame.and_then(|frame| destination.as_ref()?.check(&frame.additions));
            }
            let is_checking = check.is_some();
            tokio::select! {
                biased;
                answer = answers.next() => match answer {
                    Some(Ok(answer)) => self.answer(answer),
                    Some(Err(_)) | None => return Ended::Broken,
                },
                Some(verdict) = OptionFuture::from(check.as_mut()) => {
                    check = None;
                    match verdict {
                        Verdict::Send => passed = next,
                        Verdict::Reopen => {
                            let _settled_or_resent = timeout(SETTLE_MAX, self.settle(&mut answers)).await;
                            return Ended::Broken;
                        }
                        Verdict::Refuse(refused) => {
                            if let Some(frame) = unsent.pop().and_then(|id| self.unanswered.remove(&id)) {
                                frame.refuse(refused);
                            }
                        }
                    }
                }
                room = frames.reserve(), if next.is_some() && !is_checking => {
                    let Ok(room) = room else { return Ended::Broken };
                    if let Some(message) = unsent.pop().and_then(|id| self.message(id)) {
                        room.send(message);
                    }
                }
                frame = self.incoming.recv(), if self.is_open && next.is_none() => {
                    unsent.extend(self.accept_frame(frame));
                    if self.is_open && old_at.is_some_and(|at| at <= Instant::now()) {
                        match timeout(SETTLE_MAX, self.settle(&mut answers)).await {
                            Ok(ended) => return ended,
                            Err(_) => old_at = Some(after(SETTLE_AGAIN_AFTER)),
                        }
                    }
                }
                () = until(due) => self.expire(),
            }
        }
    }

    /// Waits for the answers to the frames that were sent.
    async fn settle(
        &mut self,
        answers: &mut (impl Stream<Item = Result<SessionResponse, Status>> + Send + Unpin),
    ) -> Ended {
        while self.unanswered.values().any(|frame| frame.is_sent) {
            let Some(Ok(answer)) = answers.next().await else { return Ended::Broken };
            self.answer(answer);
        }
        Ended::Aged
    }

    /// Accepts a frame from a caller. `None` means that all handles were dropped.
    fn accept_frame(&mut self, frame: Option<Frame>) -> Option<u64> {
        self.is_open = frame.is_some();
        frame.map(|frame| self.take(frame))
    }

    fn take(&mut self, frame: Frame) -> u64 {
        let id = self.next_id;
        self.next_id = id.wrapping_add(1);
        self.unanswered.insert(id, frame);
        id
    }

    /// Marks a frame as sent, and returns its message with the remaining timeout.
    fn message(&mut self, id: u64) -> Option<SessionRequest> {
        let frame = self.unanswered.get_mut(&id)?;
        // A frame is sent once per stream, so an earlier send means that a stream broke.
        frame.was_lost |= frame.is_sent;
        frame.is_sent = true;
        let left = frame.deadline.saturating_duration_since(Instant::now()).as_millis();
        let timeout_ms = u32::try_from(left).unwrap_or(u32::MAX).max(1);
        Some(SessionRequest { id, timeout_ms, ..SessionRequest::clone(&frame.message) })
    }

    fn answer(&mut self, answer: SessionResponse) {
        // The frame may have timed out already.
        let Some(frame) = self.unanswered.remove(&answer.id) else { return };
        if answer.outcomes.len() != frame.message.requests.len()
            || answer.results.len() != frame.message.reads.len()
        {
            return frame.fail(unknown("the response has the wrong number of outcomes"));
        }
        match frame.caller {
            Caller::Writer(to) => {
                let results = answer.outcomes.iter().map(Posted::of_outcome);
                let doubts = frame.was_lost && !Plant::TrustResent.is_on();
                let meaning = |error: Error| if doubts { error.after_unknown() } else { error };
                drop(to.send(results.map(|result| result.map_err(meaning)).collect()));
            }
            Caller::Reader(to) => {
                drop(to.send(answer.results.into_iter().map(ReadResult::read).collect()));
            }
        }
    }

    /// The earliest deadline. All frames have the same timeout, so it is the oldest frame's.
    fn earliest(&self) -> Option<Instant> {
        self.unanswered.first_key_value().map(|(_, frame)| frame.deadline)
    }

    fn expire(&mut self) {
        let now = Instant::now();
        while self.earliest().is_some_and(|deadline| deadline <= now) {
            let Some((_, frame)) = self.unanswered.pop_first() else { return };
            frame.fail(unknown("no answer came in time"));
        }
    }
}

/// Opens a stream. Returns the sender of frames and the stream of responses.
async fn open<D: Dial>(dial: &mut D) -> Result<(mpsc::Sender<SessionRequest>, D::Answers), Error> {
    let (frames, outgoing) = mpsc::channel(FRAMES_WAITING_MAX);
    let late = |_| Error::NotConnected { message: "no stream was opened in time".to_owned() };
    let answers = timeout(OPEN_MAX, dial.open(outgoing)).await.map_err(late)?;
    Ok((frames, answers.map_err(|status| Error::of_status(&status))?))
}

pub(crate) fn after(wait: Duration) -> Instant {
    let now = Instant::now();
    now.checked_add(wait).unwrap_or(now)
}

async fn until(due: Option<Instant>) {
    match due {
        Some(at) => sleep_until(at).await,
        None => std::future::pending().await,
    }
}
