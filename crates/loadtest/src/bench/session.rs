//! One connection to the `Session` API: a stream of frames, with a bounded number in flight.
//!
//! When the connection breaks, its open requests have unknown outcomes. They are handed back, and
//! retried under the same keys on any connection.

use std::collections::{HashMap, VecDeque};
use std::num::NonZeroU64;

use h2::SendStream;
use prost::Message;

use super::answers::{AttemptResult, FrameAnswer};
use super::gate::GatewayAddress;
use super::grpc::{Answers, CallError, Channel, MethodHead, put_message};
use super::lane::{ANSWER_TIMEOUT, RECONNECT_AFTER};
use super::load::{Item, SharedLoad, Turn};
use super::template::Template;
use super::trace::TraceId;
use super::unary::MESSAGE_BYTES;

pub(super) const PATH: &str = "/paycore.v1.Payments/Session";

/// As [`ANSWER_TIMEOUT`], on the run's clock.
const ANSWER_TIMEOUT_NS: u64 = ANSWER_TIMEOUT.as_secs() * 1_000_000_000;

#[derive(Clone, Debug)]
pub(super) struct SendMode {
    pub(super) gate: GatewayAddress,
    /// Maximum requests per frame.
    pub(super) batch: usize,
    /// Frames in flight.
    pub(super) inflight: usize,
    /// Frames in flight while requests are overdue.
    pub(super) inflight_max: usize,
    pub(super) is_traced: bool,
}

/// Sends requests until the run ends, and reconnects as needed.
pub(super) async fn run(load: SharedLoad, send_mode: SendMode) {
    loop {
        if let Ok(mut session) = Session::open(&load, &send_mode).await {
            let end = session.drive().await;
            session.hand_back();
            if matches!(end, Ok(End::Over)) {
                return;
            }
        }
        if load.lock().is_over() {
            return;
        }
        tokio::time::sleep(RECONNECT_AFTER).await;
    }
}

/// Creates a frame's trace id, and records it in the frame's requests.
fn trace(seed: u64, items: &mut [Item]) -> TraceId {
    let frame = NonZeroU64::MIN.saturating_add(items.first().map_or(0, |item| item.n));
    for item in items {
        item.traced_in = Some(frame);
    }
    TraceId { seed, frame }
}

enum End {
    Over,
    GivenUp,
}

struct Session<'a> {
    load: &'a SharedLoad,
    send_mode: &'a SendMode,
    send: SendStream<bytes::Bytes>,
    answers: Answers,
    template: Template,
    open: HashMap<u64, Vec<Item>>,
    /// Frame ids with their send times, oldest first. Answered frames are removed lazily.
    sent: VecDeque<(u64, u64)>,
    next_id: u64,
    _channel: Channel,
}

impl<'a> Session<'a> {
    async fn open(load: &'a SharedLoad, send_mode: &'a SendMode) -> anyhow::Result<Self> {
        let channel = Channel::connect(&send_mode.gate).await?;
        let (send, answers) = channel.stream(&MethodHead::new(&send_mode.gate, PATH)?).await?;
        Ok(Self {
            load,
            send_mode,
            send,
            answers,
            template: Template::framed(),
            open: HashMap::new(),
            sent: VecDeque::new(),
            next_id: 1,
            _channel: channel,
        })
    }

    async fn drive(&mut self) -> Result<End, CallError> {
        loop {
            let turn = self.fill()?;
            if turn == Turn::Over && self.open.is_empty() {
                self.send.send_data(bytes::Bytes::new(), true)?;
                return Ok(End::Over);
            }
            let (clock, gives_up) = {
                let load = self.load.lock();
                (load.clock, load.gives_up())
            };
            let wake = self.wake(turn, gives_up);
            tokio::select! {
                biased;
                message = self.answers.next() => {
                    let message = message?.ok_or(CallError::Nonsense("the stream ended"))?;
                    self.take(message)?;
                }
                () = clock.sleep_until(wake) => {
                    let now = clock.now();
                    if self.load.lock().gives_up().is_some_and(|gives_up| now >= gives_up) {
                        return Ok(End::GivenUp);
                    }
                    if self.oldest().is_some_and(|sent| now >= sent.saturating_add(ANSWER_TIMEOUT_NS)) {
                        return Err(CallError::Nonsense("timed out"));
                    }
                }
            }
        }
    }

    /// Sends frames up to the in-flight limit, in one write.
    fn fill(&mut self) -> Result<Turn, CallError> {
        let mut bytes = Vec::new();
        let mut turn = Turn::Send;
        while self.open.len() < self.send_mode.inflight_max {
            let mut items = Vec::new();
            let mut load = self.load.lock();
            if self.open.len() >= self.send_mode.inflight {
                // Until a request is overdue, it is left to a connection that has room.
                turn = load.overdue();
                if turn != Turn::Send {
                    break;
                }
            }
            turn = load.take(self.send_mode.batch, &mut items);
            if turn != Turn::Send {
                break;
            }
            let id = self.next_id;
            self.next_id = id.saturating_add(1);
            bytes.reserve(items.len().saturating_mul(MESSAGE_BYTES));
            let trace = self.send_mode.is_traced.then(|| trace(load.intents.seed, &mut items));
            put_message(&mut bytes, |to| {
                prost::encoding::uint64::encode(1, &id, to);
                if let Some(trace) = trace {
                    prost::encoding::string::encode(4, &trace.parent(), to);
                }
                for item in &items {
                    load.put(item, &self.template, to);
                }
            });
            self.sent.push_back((id, load.clock.now()));
            self.open.insert(id, items);
        }
        if !bytes.is_empty() {
            self.send.send_data(bytes.into(), false)?;
        }
        Ok(turn)
    }

    fn take(&mut self, message: bytes::Bytes) -> Result<(), CallError> {
        let nonsense = CallError::Nonsense("malformed response frame");
        let Ok(FrameAnswer { id, outcomes }) = FrameAnswer::decode(message) else {
            return Err(nonsense);
        };
        let items = self.open.remove(&id).ok_or(CallError::Nonsense("unknown frame id"))?;
        if items.len() != outcomes.len() {
            self.open.insert(id, items);
            return Err(CallError::Nonsense("wrong number of outcomes"));
        }
        // A refused frame repeats one outcome thousands of times, just when CPU is scarce, so equal
        // outcomes are decoded once. Decoding does not hold the scheduler's lock.
        let decoded: Vec<_> = outcomes
            .chunk_by(PartialEq::eq)
            .filter_map(|same| Some((AttemptResult::outcome(same.first()?), same.len())))
            .collect();
        let mut load = self.load.lock();
        let now = load.clock.now();
        let mut items = items.into_iter();
        for (heard, count) in &decoded {
            items.by_ref().take(*count).for_each(|item| load.answered(item, heard, now));
        }
        Ok(())
    }

    /// The send time of the oldest open frame.
    fn oldest(&mut self) -> Option<u64> {
        while let Some((id, sent)) = self.sent.front() {
            if self.open.contains_key(id) {
                return Some(*sent);
            }
            self.sent.pop_front();
        }
        None
    }

    /// When to wake up if no response arrives.
    fn wake(&mut self, turn: Turn, gives_up: Option<u64>) -> u64 {
        let late = self.oldest().map(|sent| sent.saturating_add(ANSWER_TIMEOUT_NS));
        let next = match turn {
            Turn::Wait(then) => Some(then),
            Turn::Send | Turn::Over => None,
        };
        [late, next, gives_up].into_iter().flatten().min().unwrap_or(u64::MAX)
    }

    /// Hands all open requests back with an unknown outcome.
    fn hand_back(&mut self) {
        let mut load = self.load.lock();
        let now = load.clock.now();
        for item in self.open.drain().flat_map(|(_, items)| items) {
            load.answered(item, &AttemptResult::nothing(), now);
        }
    }
}
