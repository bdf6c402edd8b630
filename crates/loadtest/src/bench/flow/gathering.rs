//! Sends the calls of a connection's customers through one session.
//!
//! Each call is a frame of its own, as the SDKs send it. When the stream breaks, its open calls have unknown outcomes, and the next
//! call reconnects.

use std::collections::HashMap;

use bytes::Bytes;
use prost::Message;
use tokio::sync::{mpsc, oneshot};
use wire::proto::v1;
use wire::proto::v1::request::Command;

use crate::bench::answers::{AttemptResult, FrameAnswer};
use crate::bench::gate::GatewayAddress;
use crate::bench::grpc::{Channel, MethodHead, put_message};
use crate::bench::lane::ANSWER_TIMEOUT;
use crate::bench::session::PATH;

/// The most calls that share one write to the stream. That is about a quarter of a megabyte.
const WRITE_CALLS_MAX: usize = 1_024;

type Answer = Result<v1::Posted, AttemptResult>;

/// A session, which ends with its last clone. Each customer queues one call at a time, which bounds the queue.
#[derive(Clone, Debug)]
pub(super) struct Gathering {
    queue: mpsc::UnboundedSender<Queued>,
}

#[derive(Debug)]
struct Queued {
    command: Command,
    caller: oneshot::Sender<Answer>,
}

impl Gathering {
    /// Connects on first use. Must be called within a `LocalSet`.
    pub(super) fn to(gate: &GatewayAddress) -> anyhow::Result<Self> {
        let (queue, queued) = mpsc::unbounded_channel();
        let _ends_by_itself =
            tokio::task::spawn_local(run(gate.clone(), MethodHead::new(gate, PATH)?, queued));
        Ok(Self { queue })
    }

    /// Makes one attempt at a batched call.
    pub(super) async fn call(&self, command: Command) -> Answer {
        let (caller, answered) = oneshot::channel();
        self.queue.send(Queued { command, caller }).map_err(|_| AttemptResult::not_connected())?;
        answered.await.unwrap_or_else(|_| Err(AttemptResult::nothing()))
    }
}

async fn run(
    gate: GatewayAddress,
    method: MethodHead,
    mut queued: mpsc::UnboundedReceiver<Queued>,
) {
    let mut unsent = Vec::new();
    while queued.recv_many(&mut unsent, WRITE_CALLS_MAX).await > 0 {
        if let Ok(channel) = Channel::connect(&gate).await {
            carry(&channel, &method, &mut queued, &mut unsent).await;
        }
        for call in unsent.drain(..) {
            drop(call.caller.send(Err(AttemptResult::not_connected())));
        }
    }
}

/// Runs one stream until it breaks, or no customer is left.
async fn carry(
    channel: &Channel,
    method: &MethodHead,
    queued: &mut mpsc::UnboundedReceiver<Queued>,
    unsent: &mut Vec<Queued>,
) {
    let Ok((mut send, mut answers)) = channel.stream(method).await else { return };
    let mut open = HashMap::<u64, oneshot::Sender<Answer>>::new();
    let mut id = 0_u64;
    loop {
        let mut bytes = Vec::new();
        for Queued { command, caller } in unsent.drain(..) {
            id = id.saturating_add(1);
            open.insert(id, caller);
            let requests = vec![v1::Request { command: Some(command) }];
            let frame = v1::SessionRequest { id, requests, ..Default::default() };
            put_message(&mut bytes, |to| frame.encode(to).expect("a vector grows"));
        }
        if !bytes.is_empty() && send.send_data(Bytes::from(bytes), false).is_err() {
            return;
        }
        tokio::select! {
            biased;
            message = answers.next() => {
                let Ok(Some(message)) = message else { return };
                let Ok(frame) = FrameAnswer::decode(message) else { return };
                let Some(caller) = open.remove(&frame.id) else { return };
                drop(caller.send(read(&frame.outcomes)));
            }
            count = queued.recv_many(unsent, WRITE_CALLS_MAX) => {
                if count == 0 {
                    return;
                }
            }
            () = tokio::time::sleep(ANSWER_TIMEOUT), if !open.is_empty() => return,
        }
    }
}

fn read(outcomes: &[Bytes]) -> Answer {
    let [outcome] = outcomes else { return Err(AttemptResult::nonsense()) };
    match v1::Outcome::decode(outcome.clone()).map(|outcome| outcome.result) {
        Ok(Some(v1::outcome::Result::Posted(posted))) => Ok(posted),
        _ => Err(AttemptResult::outcome(outcome)),
    }
}
