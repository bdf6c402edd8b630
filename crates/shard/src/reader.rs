//! Runs a gateway's reads on the workers of their groups, each within its timeout.
//!
//! The reads of one call go to each worker in one task. They all ask for the leader's confirmation before any of them waits, so a group
//! confirms them in one round. Whatever is ready is sent at once, and a slow read delays no other.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use consensus::{Replica, Worker};
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use tokio::sync::mpsc;
use tonic::Status;
use wire::limits::BATCH_READS_MAX;
use wire::proto::cluster::read_request::Question;
use wire::proto::cluster::{Leader, ReadAnswer, ReadAnswers, ReadReply, ReadRequest};
use wire::status::ARCHIVE_SLOW;
use wire::{Failure, status};

use crate::actor::Addresses;
use crate::reads;
use crate::service::{Shards, not_here};

/// A read ends this long before the gateway gives up on it, so that the gateway learns why.
const ANSWER_TIME: Duration = Duration::from_millis(50);

pub(crate) struct Reader {
    pub(crate) node_id: u64,
    pub(crate) shards: Shards,
    pub(crate) addresses: Addresses,
}

/// A read, with its place in the call.
type Placed = (u32, Arc<Replica>, ReadRequest);

impl Reader {
    pub(crate) fn replica(&self, shard: u32) -> Result<Arc<Replica>, Status> {
        self.find(shard).ok_or_else(|| not_here(&self.shards, shard))
    }

    fn find(&self, shard: u32) -> Option<Arc<Replica>> {
        self.shards.borrow().get(&shard).map(|handles| Arc::clone(&handles.replica))
    }

    pub(crate) async fn read(
        self: &Arc<Self>,
        replica: Arc<Replica>,
        request: ReadRequest,
    ) -> Result<ReadReply, Status> {
        let (reader, own, timeout_ms) =
            (Arc::clone(self), Arc::clone(&replica), request.timeout_ms);
        let read = Box::pin(async move { reader.on_worker(&own, request).await });
        let result = tokio::time::timeout(limit(timeout_ms), replica.group().worker().run(read));
        self.explain(&replica, result.await.ok())
    }

    /// Starts the reads of a call. The channel closes after the last answer.
    pub(crate) fn read_each(
        self: &Arc<Self>,
        reads: Vec<ReadRequest>,
    ) -> Result<mpsc::Receiver<ReadAnswers>, Status> {
        let travels_alone = |read: &ReadRequest| {
            matches!(read.question, Some(Question::Batch(_) | Question::Directory(_)))
        };
        if reads.len() > BATCH_READS_MAX || reads.iter().any(travels_alone) {
            return Err(status::failure(Failure::InvalidRecord, None));
        }
        // No message is empty, so there is room for all.
        let (out, answers) = mpsc::channel(reads.len().max(1));
        let mut by_worker: BTreeMap<usize, (Worker, Vec<Placed>)> = BTreeMap::new();
        let mut elsewhere = Vec::new();
        for (place, read) in (0..).zip(reads) {
            match self.replica(read.shard) {
                Ok(replica) => {
                    let worker = replica.group().worker();
                    let own = by_worker.entry(worker.index());
                    let (_, own) = own.or_insert_with(|| (worker.clone(), Vec::new()));
                    own.push((place, replica, read));
                }
                Err(status) => elsewhere.push(ReadAnswer::new(place, Err(status))),
            }
        }
        send(elsewhere, &out);
        for (worker, reads) in by_worker.into_values() {
            let work = Box::pin(Arc::clone(self).answer_each(reads, out.clone()));
            tokio::spawn(async move { worker.run(work).await });
        }
        Ok(answers)
    }

    async fn answer_each(self: Arc<Self>, reads: Vec<Placed>, out: mpsc::Sender<ReadAnswers>) {
        let answers = FuturesUnordered::new();
        for read in reads {
            answers.push(self.answer(read));
        }
        send_when_ready(answers, out).await;
    }

    async fn answer(&self, (place, replica, request): Placed) -> ReadAnswer {
        let limit = limit(request.timeout_ms);
        let result = tokio::time::timeout(limit, self.on_worker(&replica, request)).await;
        ReadAnswer::new(place, self.explain(&replica, result.ok()))
    }

    /// A read accesses the ledger several times, and assumes that no step runs in between unless the
    /// read awaits. That is true on the group's thread, until a successor group moves the ledger to
    /// another thread.
    async fn on_worker(
        &self,
        replica: &Replica,
        request: ReadRequest,
    ) -> Result<ReadReply, Failure> {
        let is_status = matches!(request.question, Some(Question::Status(_)));
        let leader = if is_status { self.leader(replica) } else { None };
        let find = |shard| self.find(shard);
        let reply = reads::answer_any(self.node_id, leader, replica, find, request).await;
        if is_status || !replica.group().is_ending() { reply } else { Err(Failure::NoLeader) }
    }

    /// Gives a failure its cause or a hint at the leader. `result` is `None` if the read ran out of time.
    fn explain(
        &self,
        replica: &Replica,
        result: Option<Result<ReadReply, Failure>>,
    ) -> Result<ReadReply, Status> {
        let slow = || status::failure_because(Failure::DeadlinePassed, ARCHIVE_SLOW);
        let failed = |failure| status::failure(failure, self.leader(replica).as_ref());
        match result {
            Some(Ok(reply)) => Ok(reply),
            Some(Err(failure @ Failure::ArchiveUnavailable)) => {
                Err(status::failure_because(failure, &replica.archive_error()))
            }
            Some(Err(Failure::DeadlinePassed)) => Err(slow()),
            None if replica.is_archive_awaited() => Err(slow()),
            Some(Err(failure)) => Err(failed(failure)),
            None => Err(failed(Failure::DeadlinePassed)),
        }
    }

    fn leader(&self, replica: &Replica) -> Option<Leader> {
        let node_id = replica.group().leadership().borrow().leader?;
        let address = self.addresses.get(node_id)?;
        Some(Leader { node_id, address })
    }
}

/// How long a read may take.
fn limit(timeout_ms: u32) -> Duration {
    let timeout = Duration::from_millis(u64::from(timeout_ms.max(1)));
    timeout.saturating_sub(ANSWER_TIME.min(timeout.checked_div(10).unwrap_or_default()))
}

/// Sends the answers that are ready together, until all are sent or the gateway has gone.
async fn send_when_ready<F: Future<Output = ReadAnswer>>(
    answers: FuturesUnordered<F>,
    out: mpsc::Sender<ReadAnswers>,
) {
    let count = answers.len().max(1);
    let mut ready = answers.ready_chunks(count);
    while !out.is_closed()
        && let Some(answers) = ready.next().await
    {
        send(answers, &out);
    }
}

fn send(answers: Vec<ReadAnswer>, out: &mpsc::Sender<ReadAnswers>) {
    for message in ReadAnswers::pack(answers) {
        // The gateway may have gone.
        let _ = out.try_send(message);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn ready_answers_share_a_message_and_wait_for_no_slow_read() {
        let read = |(place, ms): (u32, u64)| async move {
            if ms > 0 {
                tokio::time::sleep(Duration::from_millis(ms)).await;
            }
            ReadAnswer::new(place, Ok(ReadReply::default()))
        };
        let ((out, mut answers), began) = (mpsc::channel(3), tokio::time::Instant::now());
        tokio::spawn(send_when_ready((0..).zip([900, 0, 0]).map(read).collect(), out));
        let mut seen = Vec::new();
        while let Some(message) = answers.recv().await {
            let places = Vec::from_iter(message.answers.iter().map(|answer| answer.place));
            seen.push((began.elapsed().as_millis(), places));
        }
        assert_eq!(seen, [(0, vec![1, 2]), (900, vec![0])]);
    }
}
