//! Links against scripted nodes, in paused time.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use futures::future::{BoxFuture, OptionFuture};
use futures::{FutureExt, StreamExt};
use group_commit::Priority;
use ledger::batch::{get_record, records};
use ledger::{
    AccountId, Answer, Command, GroupId, Key, Posted, Request, Shards, TenantId, Time, TransferId,
};
use runtime::{Instant, sleep};
use tokio::sync::{mpsc, oneshot, watch};
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;
use wire::proto::cluster::{
    Frame, FrameAnswer, Leader, ReadReply, ReadRequest, ReplicaStatus, read_reply,
};
use wire::proto::v1::outcome;
use wire::{Failure, Reply, status};

use super::{Link, Unqueued};
use crate::budget::Budget;
use crate::dial::{Dial, Wire};
use crate::write::{Finished, test_call};

const SHARDS: u16 = 8;
const ALL_POSTED: [&str; 8] = ["posted"; 8];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Role {
    Leads,
    Follows,
    /// Takes frames and never answers.
    Hangs,
    /// Believes that it leads, but has no majority.
    Stale,
}

#[derive(Debug, Default)]
struct State {
    known: BTreeSet<u64>,
    replicas: Vec<(u64, GroupId, Role)>,
    questions: Vec<u64>,
    /// How long a frame of each priority takes.
    delays: BTreeMap<Priority, Duration>,
    /// The number of requests in each unanswered frame.
    unanswered: Vec<u32>,
    /// The shard and key of each applied record, frame by frame.
    applied: Vec<Vec<(u16, u128)>>,
}

impl State {
    fn replica(&self, node: u64, shard: u32) -> Result<(GroupId, Role), Status> {
        let shard = u16::try_from(shard).unwrap();
        let mut replicas = self.replicas.iter().filter(|replica| replica.1.has(shard));
        let other = replicas
            .clone()
            .next()
            .map(|replica| Leader { node_id: replica.0, address: String::new() });
        let own = replicas.find(|replica| replica.0 == node).map(|replica| (replica.1, replica.2));
        own.ok_or_else(|| status::failure(Failure::NoLeader, other.as_ref()))
    }

    fn read(&mut self, node: u64, request: &ReadRequest) -> Result<ReadReply, Status> {
        self.questions.push(node);
        let (group, role) = self.replica(node, request.shard)?;
        if !request.stale_ok && role != Role::Leads {
            return Err(status::failure(Failure::NoLeader, None));
        }
        let status = ReplicaStatus {
            leads: role != Role::Follows,
            group_id: reported(group),
            ..Default::default()
        };
        Ok(ReadReply { answer: Some(read_reply::Answer::Status(status)), ..Default::default() })
    }

    fn answer(&mut self, node: u64, frame: &Frame) -> Result<Option<FrameAnswer>, Status> {
        let (group, role) = self.replica(node, frame.shard)?;
        if matches!(role, Role::Hangs | Role::Stale) {
            self.unanswered.push(frame.count);
            return Ok(None);
        }
        let (mut applied, mut replies) = (Vec::new(), Vec::new());
        for record in records(&frame.records) {
            let request = get_record(record.unwrap(), 0).unwrap();
            let shard = u16::try_from(request.tenant.0).unwrap();
            replies.push(if role == Role::Leads && group.has(shard) {
                applied.push((shard, request.key.to_u128()));
                let transfer = TransferId { shard: 0, index: 1, position: 0 };
                Reply::Answer(Answer {
                    outcome: Ok(Posted { transfer, at: Time(1) }),
                    replayed: false,
                })
            } else {
                Reply::Failure(Failure::NoLeader)
            });
        }
        self.applied.push(applied);
        let answers = wire::reply::encode(replies.iter()).into();
        Ok(Some(FrameAnswer {
            id: frame.id,
            answers,
            group_id: reported(group),
            ..Default::default()
        }))
    }
}

/// Groups of epoch 0 answer as released nodes do.
fn reported(group: GroupId) -> Option<u32> {
    (group.epoch() > 0).then_some(group.to_bits())
}

#[derive(Clone, Debug, Default)]
struct Nodes(Arc<Mutex<State>>);

impl Nodes {
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap()
    }

    /// Replaces every replica. Node 1 leads the meta group.
    fn set(&self, replicas: &[(u64, GroupId, Role)]) {
        let meta = (1, GroupId::single(SHARDS), Role::Leads);
        self.state().replicas = replicas.iter().copied().chain([meta]).collect();
    }
}

impl Dial for Nodes {
    fn ids(&self) -> Vec<u64> {
        self.state().known.iter().copied().collect()
    }

    fn learn(&self, named: &Leader) {
        self.state().known.insert(named.node_id);
    }

    fn forget(&self, node: u64) {
        self.state().known.remove(&node);
    }

    fn ask(
        &self,
        node: u64,
        request: ReadRequest,
    ) -> BoxFuture<'static, Result<ReadReply, Status>> {
        assert!(self.state().known.contains(&node));
        let nodes = self.clone();
        sleep(ms(1)).map(move |()| nodes.state().read(node, &request)).boxed()
    }

    fn open(&self, node: u64, frames: usize) -> BoxFuture<'static, Option<Wire>> {
        let (frames, sent) = mpsc::channel::<Frame>(frames);
        let nodes = self.clone();
        let answers = ReceiverStream::new(sent).map(move |frame| {
            let nodes = nodes.clone();
            async move {
                let delay =
                    nodes.state().delays.get(&Priority::from_number(frame.priority)).copied();
                OptionFuture::from(delay.map(sleep)).await;
                nodes.state().answer(node, &frame).transpose()
            }
        });
        let answers = answers.buffer_unordered(64).filter_map(std::future::ready);
        std::future::ready(Some(Wire { node, frames, answers: answers.boxed() })).boxed()
    }
}

fn ms(ms: u64) -> Duration {
    Duration::from_millis(ms)
}

fn group(shards: RangeInclusive<u16>, epoch: u16) -> GroupId {
    GroupId::new(shards, epoch).unwrap()
}

async fn start(known: u64, replicas: &[(u64, GroupId, Role)]) -> (Nodes, Vec<Arc<Link>>) {
    let nodes = Nodes::default();
    nodes.state().known = (1..=known).collect();
    nodes.set(replicas);
    let dial: Arc<dyn Dial> = Arc::new(nodes.clone());
    let (_, directory) = watch::channel(Arc::default());
    let shards = Shards::new(SHARDS).unwrap();
    let budget = Budget::new(100, 100);
    let (links, _) =
        super::begin(shards, &dial, &directory, 4, &budget, &Arc::default(), &mut |task| {
            drop(tokio::spawn(task));
        });
    sleep(ms(2_000)).await;
    (nodes, links)
}

/// One call with a request to each shard. The tenant tells the scripted nodes the shard.
fn send(links: &[Arc<Link>], key: u128, within_ms: u64) -> oneshot::Receiver<Finished> {
    let deadline = Instant::now().checked_add(ms(within_ms)).unwrap();
    let (call, finished) = test_call(links.len(), deadline);
    for (place, link) in links.iter().enumerate() {
        let command = Command::Close { account: AccountId::from_u128(1) };
        let request =
            Request { key: Key::from_u128(key), tenant: TenantId(link.shard().into()), command };
        link.push(&request, Priority::Payment, &call, place).unwrap();
    }
    finished
}

async fn codes(finished: oneshot::Receiver<Finished>) -> Vec<String> {
    let outcomes = finished.await.unwrap().outcomes().into_iter();
    let codes = outcomes.map(|outcome| match outcome.result.unwrap() {
        outcome::Result::Posted(_) => "posted".to_owned(),
        outcome::Result::Rejected(rejected)
        | outcome::Result::KeyInUse(rejected)
        | outcome::Result::PartlyPaid(rejected) => rejected.code,
        outcome::Result::Failed(failed) => failed.code,
    });
    codes.collect()
}

#[tokio::test(start_paused = true)]
async fn each_group_gets_one_frame_through_merges_splits_and_restores() {
    let released: Vec<_> =
        (0..SHARDS).map(|shard| (1, GroupId::single(shard), Role::Leads)).collect();
    let (nodes, links) = start(3, &released).await;
    for layout in [
        released.clone(),
        vec![(1, group(0..=7, 1), Role::Leads)],
        vec![(1, group(0..=3, 2), Role::Leads), (2, group(4..=7, 2), Role::Leads)],
        vec![(3, group(0..=1, 5), Role::Leads), (1, group(2..=7, 4), Role::Leads)],
        vec![(2, group(0..=7, 1), Role::Leads)],
        released,
    ] {
        nodes.set(&layout);
        assert_eq!(codes(send(&links, 1, 50)).await, ALL_POSTED, "{layout:?}");
        sleep(ms(50)).await;
        assert_eq!(std::mem::take(&mut nodes.state().applied).concat().len(), 8);
        assert_eq!(codes(send(&links, 2, 1)).await, ALL_POSTED);
        assert_eq!(std::mem::take(&mut nodes.state().applied).len(), layout.len(), "{layout:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_frame_goes_beside_others_once_as_many_requests_wait_as_are_in_flight() {
    for (calls, frames) in [
        // Each call has eight requests.
        ([1, 1], vec![8, 8]),
        ([2, 1], vec![16]),
        ([5, 4], vec![40]),
        ([5, 5], vec![40, 40]),
        ([20, 15], vec![160]),
        ([20, 16], vec![160, 128]),
    ] {
        let (nodes, links) = start(3, &[(1, group(0..=7, 1), Role::Hangs)]).await;
        let mut waiting = Vec::new();
        for count in calls {
            waiting.extend((0..count).map(|key| send(&links, key, 500)));
            sleep(ms(1)).await;
        }
        assert_eq!(nodes.state().unanswered, frames, "{calls:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn requests_go_on_within_50_ms_of_the_election_and_the_gateway_stays_ready() {
    let (nodes, links) = start(3, &[(1, group(0..=7, 1), Role::Leads)]).await;
    let halves = |role| [(1, group(0..=3, 2), role), (2, group(4..=7, 2), role)];
    nodes.set(&halves(Role::Follows));
    let call = send(&links, 1, 250);
    sleep(ms(200)).await;
    assert!(links.iter().all(|link| link.leader().borrow().is_some()));
    nodes.set(&halves(Role::Leads));
    assert_eq!(codes(call).await, ALL_POSTED);
    assert_eq!(links.last().unwrap().wait_for_leader().await, 2);

    nodes.set(&halves(Role::Follows));
    assert_eq!(codes(send(&links, 2, 2_000)).await, ["NO_LEADER"; 8]);
    assert!(links.iter().all(|link| link.leader().borrow().is_none()));
}

#[tokio::test(start_paused = true)]
async fn requests_in_flight_at_a_split_keep_their_place_and_stay_unknown() {
    let (nodes, links) = start(3, &[(1, group(0..=7, 1), Role::Hangs)]).await;
    let in_flight = send(&links, 1, 500);
    sleep(ms(10)).await;
    nodes.set(&[(1, group(0..=3, 2), Role::Follows), (2, group(4..=7, 2), Role::Leads)]);
    let refused = send(&links, 2, 500);
    sleep(ms(10)).await;
    let queued = send(&links, 3, 500);
    for (call, failure) in
        [(in_flight, "OUTCOME_UNKNOWN"), (refused, "NO_LEADER"), (queued, "NO_LEADER")]
    {
        assert_eq!(codes(call).await, [[failure; 4], ["posted"; 4]].concat());
    }
    let mut applied = nodes.state().applied.concat();
    applied.retain(|(shard, _)| *shard == 6);
    assert_eq!(applied, [(6, 1), (6, 2), (6, 3)]);
}

#[tokio::test(start_paused = true)]
async fn a_stale_leader_or_an_invalid_group_takes_no_shards() {
    let upper = (2, group(4..=7, 2), Role::Leads);
    let (nodes, links) = start(3, &[(2, group(0..=3, 2), Role::Leads), upper]).await;
    nodes.set(&[(1, group(0..=7, 1), Role::Stale), (3, group(0..=99, 9), Role::Leads), upper]);
    codes(send(&links, 1, 500)).await;
    assert_eq!(codes(send(&links, 2, 500)).await, [["NO_LEADER"; 4], ["posted"; 4]].concat());
}

#[tokio::test(start_paused = true)]
async fn a_dead_group_does_not_hide_one_that_split_off_unnoticed() {
    let (nodes, links) = start(3, &[(1, group(0..=7, 1), Role::Leads)]).await;
    nodes.set(&[(2, group(4..=7, 2), Role::Leads)]);
    assert_eq!(
        codes(send(&links, 1, 5_000)).await,
        [["OUTCOME_UNKNOWN"; 4], ["posted"; 4]].concat()
    );
}

#[tokio::test(start_paused = true)]
async fn a_few_questions_find_a_group_on_a_new_node_of_a_large_cluster() {
    let (nodes, links) = start(127, &[(100, group(0..=7, 1), Role::Leads)]).await;
    assert!(std::mem::take(&mut nodes.state().questions).len() <= 90);
    nodes.set(&[(128, group(0..=7, 1), Role::Leads)]);
    assert_eq!(codes(send(&links, 1, 20)).await, ALL_POSTED);
    assert!(nodes.state().questions.len() <= 10);
}

/// Queues `count` requests for shard 0.
fn push(
    links: &[Arc<Link>],
    priority: Priority,
    count: usize,
) -> Result<oneshot::Receiver<Finished>, Unqueued> {
    let (call, finished) = test_call(count, Instant::now().checked_add(ms(60_000)).unwrap());
    let command = Command::Close { account: AccountId::from_u128(1) };
    let request = Request { key: Key::from_u128(1), tenant: TenantId(0), command };
    (0..count).try_for_each(|place| links[0].push(&request, priority, &call, place))?;
    Ok(finished)
}

#[tokio::test(start_paused = true)]
async fn priorities_share_a_frame_while_the_leader_is_quick() {
    let (nodes, links) = start(3, &[(1, group(0..=7, 1), Role::Leads)]).await;
    for call in Priority::ALL.map(|priority| push(&links, priority, 20).unwrap()) {
        assert_eq!(codes(call).await, ["posted"; 20]);
    }
    assert_eq!(Vec::from_iter(nodes.state().applied.iter().map(Vec::len)), [100]);
}

#[tokio::test(start_paused = true)]
async fn a_checkout_passes_a_backlog_which_is_shed_only_then_and_until_it_is_served() {
    let (nodes, links) = start(3, &[(1, group(0..=7, 1), Role::Leads)]).await;
    nodes.state().delays = [(Priority::Bulk, ms(400)), (Priority::Merchant, ms(5))].into();
    let batches = [(); 12].map(|()| push(&links, Priority::Bulk, 8_192).unwrap());
    sleep(ms(700)).await;
    let last = push(&links, Priority::Bulk, 1).expect("nothing else waits");

    let began = Instant::now();
    assert_eq!(codes(push(&links, Priority::Merchant, 1).unwrap()).await, ["posted"]);
    assert_eq!(began.elapsed(), ms(5));
    assert_eq!(push(&links, Priority::Bulk, 1).err(), Some(Unqueued::Shed));
    assert_eq!(codes(push(&links, Priority::View, 1).unwrap()).await, ["posted"]);

    for batch in batches.into_iter().chain([last]) {
        assert!(codes(batch).await.iter().all(|code| code == "posted"));
    }
    assert_eq!(codes(push(&links, Priority::Bulk, 1).unwrap()).await, ["posted"]);
}

#[tokio::test(start_paused = true)]
async fn checkouts_beside_a_backlog_do_not_wait_for_each_other() {
    let (nodes, links) = start(3, &[(1, group(0..=7, 1), Role::Leads)]).await;
    nodes.state().delays = [(Priority::Bulk, ms(400)), (Priority::Merchant, ms(40))].into();
    let _batch = push(&links, Priority::Bulk, 8_192).unwrap();
    sleep(ms(100)).await;
    let checkout = async |after_ms| {
        sleep(ms(after_ms)).await;
        let began = Instant::now();
        assert_eq!(codes(push(&links, Priority::Merchant, 1).unwrap()).await, ["posted"]);
        began.elapsed()
    };
    assert_eq!(futures::future::join_all((0..12).map(checkout)).await, [ms(40); 12]);
}
