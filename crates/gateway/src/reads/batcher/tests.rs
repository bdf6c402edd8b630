//! A batcher in front of scripted nodes, in paused time.

use futures::FutureExt;
use futures::stream::{BoxStream, FuturesUnordered};
use tokio::time::{Instant, sleep};
use wire::proto::cluster::{AccountQuestion, Leader, ReadAnswer, ReadAnswers, StatementQuestion};

use super::*;
use crate::Wire;

/// A shard whose reads the nodes refuse.
const LEADERLESS: u32 = 99;

/// They answer with a read's shard as the index. A statement takes 900 ms, and any other read 3.
#[derive(Debug, Default)]
struct Nodes {
    /// The node and the number of reads of each call.
    calls: Mutex<Vec<(u64, usize)>>,
}

async fn answer(read: ReadRequest) -> Result<ReadReply, Status> {
    let is_slow = matches!(read.question, Some(Question::Statement(_)));
    sleep(Duration::from_millis(if is_slow { 900 } else { 3 })).await;
    if read.shard == LEADERLESS {
        return Err(status::failure(Failure::NoLeader, None));
    }
    Ok(ReadReply { index: read.shard.into(), ..ReadReply::default() })
}

impl Dial for Nodes {
    fn ids(&self) -> Vec<u64> {
        vec![1, 2]
    }

    fn learn(&self, _: &Leader) {}

    fn forget(&self, _: u64) {}

    fn ask(&self, node: u64, read: ReadRequest) -> BoxFuture<'static, Result<ReadReply, Status>> {
        self.calls.lock().unwrap().push((node, 1));
        answer(read).boxed()
    }

    fn ask_each(
        &self,
        node: u64,
        reads: Vec<ReadRequest>,
    ) -> BoxStream<'static, Result<ReadAnswers, Status>> {
        self.calls.lock().unwrap().push((node, reads.len()));
        let answers = (0..).zip(reads).map(|(place, read)| async move {
            Ok(ReadAnswers { answers: vec![ReadAnswer::new(place, answer(read).await)] })
        });
        answers.collect::<FuturesUnordered<_>>().boxed()
    }

    fn open(&self, _: u64, _: usize) -> BoxFuture<'static, Option<Wire>> {
        async { None }.boxed()
    }
}

/// Starts each read at its time in ms, on its node and shard. Returns the calls, and when each read ended with which index.
async fn run(reads: Vec<(u64, u64, u32, Question)>) -> (Vec<(u64, usize)>, Vec<Ended>) {
    let (nodes, began) = (Arc::new(Nodes::default()), Instant::now());
    let batcher = &Batcher::new(nodes.clone(), Counter::noop());
    let asks = reads.into_iter().map(|(at, node, shard, question)| async move {
        sleep(Duration::from_millis(at)).await;
        let class = Class::of(&question, shard.try_into().unwrap(), false, true).unwrap();
        let question = Some(question);
        let read = ReadRequest { shard, timeout_ms: 2_000, question, ..ReadRequest::default() };
        let index = batcher.ask(class, node, read).await.ok().map(|reply| reply.index);
        (began.elapsed().as_millis(), index)
    });
    let ended = join_all(asks).await;
    let calls = nodes.calls.lock().unwrap().clone();
    (calls, ended)
}

type Ended = (u128, Option<u64>);

fn account() -> Question {
    Question::Account(AccountQuestion::default())
}

fn statement() -> Question {
    Question::Statement(StatementQuestion::default())
}

#[tokio::test(start_paused = true)]
async fn a_list_of_all_groups_takes_one_call_to_each_node() {
    let list = |shard: u32| (1, 1 + u64::from(shard % 2), shard, Question::List(vec![1].into()));
    let (calls, ended) = run((0..16).map(list).collect()).await;
    assert_eq!(calls, [(1, 8), (2, 8)]);
    assert_eq!(ended, Vec::from_iter((0..16).map(|shard| (4, Some(shard)))));
}

#[tokio::test(start_paused = true)]
async fn a_read_that_is_slow_or_fails_affects_no_other() {
    let reads = vec![(1, 1, 0, statement()), (1, 1, LEADERLESS, account()), (1, 1, 2, account())];
    assert_eq!(run(reads).await, (vec![(1, 3)], vec![(901, Some(0)), (4, None), (4, Some(2))]));

    let reads = vec![(1, 1, 0, statement()), (2, 1, 1, account())];
    assert_eq!(run(reads).await.1, [(901, Some(0)), (5, Some(1))]);
}

#[tokio::test(start_paused = true)]
async fn reads_that_arrive_during_a_call_share_the_next() {
    let reads = vec![(1, 1, 0, account()), (2, 1, 1, account()), (3, 1, 2, account())];
    let ended = vec![(4, Some(0)), (7, Some(1)), (7, Some(2))];
    assert_eq!(run(reads).await, (vec![(1, 1), (1, 2)], ended));
}

#[tokio::test(start_paused = true)]
async fn large_questions_do_not_overfill_a_call() {
    let scans = |shard| (1, 1, shard, Question::Children(vec![0; 600 << 10].into()));
    assert_eq!(run((0..3).map(scans).collect()).await.0, [(1, 2), (1, 1)]);
}
