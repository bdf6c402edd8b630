//! Sends small reads to the nodes together, because a call costs both ends far more than a read.
//!
//! As with writes, a lone read leaves at once, and those that arrive while it is in flight share the
//! next call. A read never joins a call that has left, so it stays linearizable. Nothing is retried
//! here.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures::future::join_all;
use tokio::sync::oneshot;
use tonic::Status;
use wire::limits::BATCH_READS_MAX;
use wire::proto::cluster::read_reply::Answer;
use wire::proto::cluster::read_request::Question;
use wire::proto::cluster::{ReadBatch, ReadReply, ReadRequest};
use wire::status::DecodedStatus;
use wire::{Failure, status};

use crate::dial::Dial;

/// How long reads wait behind a call in flight, so that a silent node delays only its own reads.
/// This also bounds the queue, which is emptied each time.
const WAIT_MAX: Duration = Duration::from_millis(10);

/// The pause after a call with several stale views, which lets the next call carry more. A shared
/// view may be ten times as old anyway.
const CROWD_PAUSE: Duration = Duration::from_millis(2);

/// What the reads of one call have in common, besides their node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Class {
    /// The first shard of their group.
    pub(super) group: u16,
    pub(super) stale_ok: bool,
}

#[derive(Debug)]
pub(super) struct Batcher {
    nodes: Arc<dyn Dial>,
    /// The unsent batches of each class that has a running task.
    queues: Mutex<BTreeMap<Class, Vec<Batch>>>,
}

#[derive(Debug)]
struct Batch {
    node: u64,
    reads: Vec<ReadRequest>,
    callers: Vec<oneshot::Sender<Result<ReadReply, Status>>>,
}

impl Batcher {
    pub(super) fn new(nodes: Arc<dyn Dial>) -> Arc<Self> {
        Arc::new(Self { nodes, queues: Mutex::default() })
    }

    /// The node of a batch that a read can still join.
    pub(super) fn next_node(&self, class: Class) -> Option<u64> {
        self.lock().get(&class)?.iter().find(|batch| batch.has_room()).map(|batch| batch.node)
    }

    /// Like [`Dial::ask`].
    pub(super) async fn ask(
        self: &Arc<Self>,
        class: Class,
        node: u64,
        read: ReadRequest,
    ) -> Result<ReadReply, Status> {
        let (caller, reply) = oneshot::channel();
        let is_idle = {
            let mut queues = self.lock();
            let is_idle = !queues.contains_key(&class);
            let queue = queues.entry(class).or_default();
            if let Some(batch) = queue.iter_mut().find(|it| it.node == node && it.has_room()) {
                batch.reads.push(read);
                batch.callers.push(caller);
            } else {
                queue.push(Batch { node, reads: vec![read], callers: vec![caller] });
            }
            is_idle
        };
        if is_idle {
            let _goes_on = runtime::spawn(Arc::clone(self).run(class));
        }
        reply.await.unwrap_or_else(|_| Err(status::failure(Failure::DeadlinePassed, None)))
    }

    async fn run(self: Arc<Self>, class: Class) {
        while let Some(batches) = self.take(class) {
            let is_crowd = class.stale_ok && batches.iter().any(Batch::has_several_views);
            let calls = batches.into_iter().map(|batch| batch.send(Arc::clone(&self.nodes)));
            let mut calls = join_all(calls);
            if runtime::timeout(WAIT_MAX, &mut calls).await.is_err() {
                let _goes_on = runtime::spawn(calls);
            } else if is_crowd && !self.has_full_batch(class) {
                runtime::sleep(CROWD_PAUSE).await;
            }
        }
    }

    fn has_full_batch(&self, class: Class) -> bool {
        self.lock().get(&class).is_some_and(|queue| !queue.iter().all(Batch::has_room))
    }

    /// Empties a queue. `None` if it was empty, and its task must end.
    fn take(&self, class: Class) -> Option<Vec<Batch>> {
        let mut queues = self.lock();
        let batches = queues.remove(&class).filter(|batches| !batches.is_empty())?;
        queues.insert(class, Vec::new());
        Some(batches)
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<Class, Vec<Batch>>> {
        self.queues.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Batch {
    const fn has_room(&self) -> bool {
        self.reads.len() < BATCH_READS_MAX
    }

    fn has_several_views(&self) -> bool {
        let is_view = |read: &&ReadRequest| matches!(read.question, Some(Question::Order(_)));
        self.reads.iter().filter(is_view).nth(1).is_some()
    }

    async fn send(self, nodes: Arc<dyn Dial>) {
        let timeout_ms = self.reads.iter().map(|read| read.timeout_ms).max().unwrap_or(0);
        let replies = exchange(&*nodes, self.node, self.reads, timeout_ms);
        let replies = runtime::timeout(Duration::from_millis(timeout_ms.into()), replies).await;
        for (caller, reply) in self.callers.into_iter().zip(replies.unwrap_or_default()) {
            drop(caller.send(reply));
        }
    }
}

/// A node refuses a batch if the group has been split. Its reads are then sent one by one.
async fn exchange(
    nodes: &dyn Dial,
    node: u64,
    reads: Vec<ReadRequest>,
    timeout_ms: u32,
) -> Vec<Result<ReadReply, Status>> {
    if let [ReadRequest { shard, stale_ok, .. }, _, ..] = *reads.as_slice() {
        let question = Some(Question::Batch(ReadBatch { reads: reads.clone() }));
        match nodes
            .ask(
                node,
                ReadRequest {
                    level: ledger::LEVEL_MAX,
                    may_forward: false,
                    shard,
                    stale_ok,
                    timeout_ms,
                    question,
                },
            )
            .await
        {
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
    join_all(reads.into_iter().map(|read| nodes.ask(node, read))).await
}
