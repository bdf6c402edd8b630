//! Sends reads to the nodes together, because a call costs both ends far more than a read.
//!
//! Reads that begin at once, such as those of a list, share a call. As with writes, those that arrive while a call is in flight share
//! the next one. They wait only for the first answer to a call that reads a single object, so a slow read holds up no other.
//!
//! A read never joins a call that has left, so it stays linearizable. Nothing is retried or cached here.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures::StreamExt;
use futures::future::{BoxFuture, join_all};
use ledger::{AccountKind, OrderId};
use metrics::Counter;
use prost::Message as _;
use tokio::sync::oneshot;
use tonic::Status;
use wire::limits::BATCH_READS_MAX;
use wire::proto::cluster::read_reply::Answer;
use wire::proto::cluster::read_request::Question;
use wire::proto::cluster::{ReadBatch, ReadReply, ReadRequest};
use wire::status::DecodedStatus;
use wire::{Failure, convert, status};

use crate::dial::Dial;

/// How long reads wait behind a call in flight, so that a silent node or group delays only its own reads.
/// This also bounds the queue, which is emptied each time.
const WAIT_MAX: Duration = Duration::from_millis(10);

/// The pause after a call with several stale views, which lets the next call carry more. A shared
/// view may be ten times as old anyway.
const CROWD_PAUSE: Duration = Duration::from_millis(2);

/// A batch ends with the read that reaches this size, well within a message.
const BATCH_BYTES: usize = 1 << 20;

/// What the reads of one call have in common, besides their node. A group is named by its first shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Class {
    /// Linearizable reads of any groups.
    Fresh,
    /// Stale reads. Any replica of their group will do, so they follow each other to one.
    Stale { group: u16 },
    /// Reads of accounts, envelopes and credentials. Below [`ledger::Feature::GatheredReads`], a node takes no others together.
    Small { group: u16, stale_ok: bool },
}

impl Class {
    /// `None` if the read travels alone.
    pub(super) fn of(
        question: &Question,
        group: u16,
        stale_ok: bool,
        is_gathered: bool,
    ) -> Option<Self> {
        match question {
            // Revocations must not wait for other reads.
            Question::Directory(_) => None,
            _ if !is_gathered => is_small(question).then_some(Self::Small { group, stale_ok }),
            _ if stale_ok => Some(Self::Stale { group }),
            _ => Some(Self::Fresh),
        }
    }
}

fn is_small(question: &Question) -> bool {
    let Question::Order(asked) = question else {
        return matches!(question, Question::Account(_) | Question::Credentials(_));
    };
    convert::sixteen(&asked.order)
        .is_some_and(|id| OrderId::from_u128(id).product() == Some(AccountKind::Envelope.into()))
}

/// A class, with the node if the class names no group.
type Queue = (Class, Option<u64>);

type Caller = oneshot::Sender<Result<ReadReply, Status>>;

#[derive(Debug)]
pub(super) struct Batcher {
    nodes: Arc<dyn Dial>,
    calls: Counter,
    /// The unsent batches of each queue that has a running task.
    queues: Mutex<BTreeMap<Queue, Vec<Batch>>>,
}

#[derive(Debug, Default)]
struct Batch {
    node: u64,
    reads: Vec<ReadRequest>,
    callers: Vec<Caller>,
    bytes: usize,
}

impl Batcher {
    pub(super) fn new(nodes: Arc<dyn Dial>, calls: Counter) -> Arc<Self> {
        Arc::new(Self { nodes, calls, queues: Mutex::default() })
    }

    /// The node of a batch that a stale read can still join.
    pub(super) fn next_node(&self, class: Class) -> Option<u64> {
        self.lock().get(&(class, None))?.iter().find(|batch| batch.has_room()).map(|it| it.node)
    }

    /// Like [`Dial::ask`].
    pub(super) async fn ask(
        self: &Arc<Self>,
        class: Class,
        node: u64,
        read: ReadRequest,
    ) -> Result<ReadReply, Status> {
        let (caller, reply) = oneshot::channel();
        let queue = (class, (class == Class::Fresh).then_some(node));
        let is_idle = {
            let mut queues = self.lock();
            let is_idle = !queues.contains_key(&queue);
            let batches = queues.entry(queue).or_default();
            if let Some(batch) = batches.iter_mut().find(|it| it.node == node && it.has_room()) {
                batch.add(read, caller);
            } else {
                batches.push_mut(Batch { node, ..Batch::default() }).add(read, caller);
            }
            is_idle
        };
        if is_idle {
            let _goes_on = runtime::spawn(Arc::clone(self).run(queue));
        }
        reply.await.unwrap_or_else(|_| Err(status::failure(Failure::DeadlinePassed, None)))
    }

    pub(super) fn ask_alone(
        &self,
        node: u64,
        read: ReadRequest,
    ) -> BoxFuture<'static, Result<ReadReply, Status>> {
        self.calls.increment(1);
        self.nodes.ask(node, read)
    }

    async fn run(self: Arc<Self>, queue: Queue) {
        while let Some(batches) = self.take(queue) {
            let is_crowd = batches.iter().any(Batch::has_several_stale_views);
            let mut first_answers = Vec::new();
            for batch in batches {
                let (unanswered, answered) = oneshot::channel();
                first_answers.extend(batch.has_quick_read().then_some(answered));
                let _goes_on = runtime::spawn(Arc::clone(&self).send(queue.0, batch, unanswered));
            }
            let is_prompt = runtime::timeout(WAIT_MAX, join_all(first_answers)).await.is_ok();
            if is_prompt && is_crowd && !self.has_full_batch(queue) {
                runtime::sleep(CROWD_PAUSE).await;
            }
        }
    }

    fn has_full_batch(&self, queue: Queue) -> bool {
        self.lock().get(&queue).is_some_and(|batches| !batches.iter().all(Batch::has_room))
    }

    /// Empties a queue. `None` if it was empty, and its task must end.
    fn take(&self, queue: Queue) -> Option<Vec<Batch>> {
        let mut queues = self.lock();
        let batches = queues.remove(&queue).filter(|batches| !batches.is_empty())?;
        queues.insert(queue, Vec::new());
        Some(batches)
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<Queue, Vec<Batch>>> {
        self.queues.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Drops `unanswered` at the first answer.
    async fn send(self: Arc<Self>, class: Class, batch: Batch, unanswered: oneshot::Sender<()>) {
        let timeout_ms = batch.reads.iter().map(|read| read.timeout_ms).max().unwrap_or(0);
        let call = async {
            if batch.reads.len() > 1 && !matches!(class, Class::Small { .. }) {
                return self.ask_each(batch, unanswered).await;
            }
            let replies = self.ask_at_once(batch.node, batch.reads, timeout_ms).await;
            for (caller, reply) in batch.callers.into_iter().zip(replies) {
                drop(caller.send(reply));
            }
        };
        // Callers without an answer see that their channel is closed.
        let _late = runtime::timeout(Duration::from_millis(timeout_ms.into()), call).await;
    }

    async fn ask_each(&self, batch: Batch, unanswered: oneshot::Sender<()>) {
        let mut callers: Vec<Option<Caller>> = batch.callers.into_iter().map(Some).collect();
        let mut unanswered = Some(unanswered);
        self.calls.increment(1);
        let mut messages = self.nodes.ask_each(batch.node, batch.reads);
        while let Some(message) = messages.next().await {
            let answers = match message {
                Ok(message) => message.answers,
                Err(status) => {
                    for caller in callers.into_iter().flatten() {
                        drop(caller.send(Err(status.clone())));
                    }
                    return;
                }
            };
            for answer in answers {
                if let Some(caller) = callers.get_mut(answer.place as usize).and_then(Option::take)
                {
                    drop(caller.send(answer.into_result()));
                }
            }
            drop(unanswered.take());
        }
    }

    /// Asks for one read, or for small ones with one reply. A node refuses those if the group has been split, and they are then sent
    /// one by one.
    async fn ask_at_once(
        &self,
        node: u64,
        reads: Vec<ReadRequest>,
        timeout_ms: u32,
    ) -> Vec<Result<ReadReply, Status>> {
        if let [ReadRequest { level, shard, stale_ok, .. }, _, ..] = *reads.as_slice() {
            let question = Some(Question::Batch(ReadBatch { reads: reads.clone() }));
            let all =
                ReadRequest { level, may_forward: false, shard, stale_ok, timeout_ms, question };
            match self.ask_alone(node, all).await {
                Ok(ReadReply { answer: Some(Answer::Batch(batch)), .. })
                    if batch.replies.len() == reads.len() =>
                {
                    return batch.replies.into_iter().map(Ok).collect();
                }
                Err(status)
                    if DecodedStatus::read(&status).failure() != Some(Failure::InvalidRecord) =>
                {
                    return vec![Err(status); reads.len()];
                }
                Ok(_) | Err(_) => {}
            }
        }
        join_all(reads.into_iter().map(|read| self.ask_alone(node, read))).await
    }
}

impl Batch {
    const fn has_room(&self) -> bool {
        self.reads.len() < BATCH_READS_MAX && self.bytes < BATCH_BYTES
    }

    fn add(&mut self, read: ReadRequest, caller: Caller) {
        self.bytes = self.bytes.saturating_add(read.encoded_len());
        self.reads.push(read);
        self.callers.push(caller);
    }

    /// Whether it reads a single object, which needs neither a scan nor the archive.
    fn has_quick_read(&self) -> bool {
        self.reads.iter().filter_map(|read| read.question.as_ref()).any(|question| {
            matches!(
                question,
                Question::Account(_)
                    | Question::Hold(_)
                    | Question::Order(_)
                    | Question::Credentials(_)
            )
        })
    }

    fn has_several_stale_views(&self) -> bool {
        let is_view = |read: &&ReadRequest| match &read.question {
            Some(question @ Question::Order(_)) => read.stale_ok && is_small(question),
            Some(_) | None => false,
        };
        self.reads.iter().filter(is_view).nth(1).is_some()
    }
}
