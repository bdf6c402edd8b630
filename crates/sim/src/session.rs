//! Sends a client's requests, and retries until each has an outcome. A client calls gateways, uses
//! an SDK session (`sdk.rs`), or sends frames directly to the presumed leader.
//!
//! Each call to a gateway has its own deadline. A retry may go to another gateway while the first
//! still has the same keys in flight. A client may abandon a request if every attempt was certainly
//! not done.

mod services;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use consensus::simulated::FaultProfile;
use futures::future::join_all;
use ledger::batch::put_record;
use ledger::{Answer, Command, Outcome, Request, Slot};
use runtime::simulated;
use shard::SessionId;
use tokio::sync::mpsc;
use wire::proto::cluster::read_request::Question;
use wire::proto::cluster::{Frame, FrameAnswer, Leader, ReadReply, ReadRequest};
use wire::{Failure, Reply};

use crate::cluster::Cluster;
use crate::driver::Ask;
use crate::gateways::Gateways;
use crate::invariants::is_ahead;
use crate::oracle::Oracle;
use crate::rng::Rng;
use crate::sdk::Sdk;

/// How long a client waits for a reply before it retries.
const PATIENCE_MS: u32 = 2_500;

/// The shortest deadline of a call to a gateway, in milliseconds. The longest is [`PATIENCE_MS`].
const WITHIN_MS_MIN: u64 = 60;

/// How long after its deadline a gateway's reply is still accepted.
const GRACE: Duration = Duration::from_millis(100);

/// In a run with gateways, the clients per thousand that connect to the nodes directly.
const DIRECT: u64 = 250;

/// The probability of abandoning a request that was certainly not done, per thousand.
const GIVES_UP: u64 = 300;

/// The id of all clients in the network's fault profile. No node has it.
pub(crate) const CLIENT_ID: u64 = 0;

/// The probability that an SDK session sends each request in its own frame, per thousand.
const FRAME_EACH: u64 = 500;

/// The number of attempts before a read is abandoned, which is always safe.
const READS_MAX: u32 = 8;

/// A client's connection to the cluster. Clones are separate streams of the same client.
#[derive(Clone)]
pub(crate) struct Session {
    pub(crate) number: u64,
    pub(crate) cluster: Cluster,
    pub(crate) oracle: Oracle,
    pub(crate) rng: Rng,
    gateways: Gateways,
    way: Way,
    /// Whether it may abandon requests that were certainly not done.
    gives_up: bool,
    /// The run's counter for unique stream ids.
    streams: Arc<AtomicU64>,
    /// The presumed leader of each shard.
    believes: BTreeMap<u16, u64>,
    /// The envelope that the current request creates before it pays.
    creation: Option<Command>,
    signature: Option<ledger::Signature>,
}

/// How a client's requests get to their shards.
#[derive(Clone)]
enum Way {
    Nodes,
    /// Calls to these gateways.
    Calls(Vec<u64>),
    Session(Sdk),
}

/// The answer to a frame: a reply for each record, and a redirect to the leader, if any.
type Heard = (Vec<Reply>, Option<Leader>);

/// The result of one attempt at a request.
enum Word {
    Outcome(Outcome),
    /// The request was certainly not done.
    NotDone,
    /// The request may have been done.
    Perhaps,
}

struct Asked {
    request: Request,
    outcome: Option<Outcome>,
    /// An earlier attempt may have been applied.
    perhaps: bool,
    is_given_up: bool,
}

impl Asked {
    const fn is_open(&self) -> bool {
        self.outcome.is_none() && !self.is_given_up
    }
}

impl Session {
    /// Creates client `number`. `through` lists the run's gateways, and the first `sessions`
    /// clients use the SDK. All clients of a run share `streams`.
    pub(crate) fn new(
        (seed, number): (u64, u64),
        (cluster, gateways, oracle): (Cluster, Gateways, Oracle),
        streams: Arc<AtomicU64>,
        (through, sessions): (&[u64], u64),
    ) -> Self {
        let rng = Rng::of(seed, &format!("client {number}"));
        let is_direct = Rng::of(seed, &format!("way of client {number}")).happens(DIRECT);
        let gives_up = !through.is_empty();
        let way = if through.is_empty() {
            Way::Nodes
        } else if number < sessions {
            let its = Rng::of(seed, &format!("session of client {number}"));
            Way::Session(Sdk::new(its, (gateways.clone(), oracle.clone()), through.to_vec()))
        } else if is_direct {
            Way::Nodes
        } else {
            Way::Calls(through.to_vec())
        };
        let believes = BTreeMap::new();
        Self {
            number,
            cluster,
            oracle,
            rng,
            gateways,
            way,
            gives_up,
            streams,
            believes,
            creation: None,
            signature: None,
        }
    }

    /// Sends all further requests as calls to one gateway.
    pub(crate) fn call_only(&mut self, gateway: u64) {
        self.way = Way::Calls(vec![gateway]);
    }

    /// Whether this client uses the SDK, whose keys must be expressible as text.
    pub(crate) const fn is_sdk(&self) -> bool {
        matches!(self.way, Way::Session(_))
    }

    /// Retries until the request has an outcome.
    pub(crate) async fn ask(&mut self, request: Request) -> Outcome {
        let outcomes = self.ask_all(vec![request]).await;
        outcomes.into_iter().next().expect("an outcome for each request")
    }

    /// Sends an envelope, in one request if it is on its sender's shard. The oracle sees two either way.
    pub(crate) async fn create_and_pay(&mut self, make: Request, pay: Request) -> Outcome {
        if self.shard_of(&make) != self.shard_of(&pay) {
            self.ask(make).await?;
            return self.ask(pay).await;
        }
        self.oracle.asks(&make);
        self.creation = Some(make.command.clone());
        let paid = self.ask(Request { key: make.key, ..pay }).await;
        self.creation = None;
        let made = self.ask(make).await;
        if paid.is_ok() && made != paid {
            self.oracle
                .report_violation(format!("A4: an envelope was {made:?}, and paid {paid:?}"));
        }
        paid
    }

    /// Sends a request with a signature, which the oracle does not see.
    pub(crate) async fn ask_signed(
        &mut self,
        request: Request,
        signature: Option<ledger::Signature>,
    ) -> Outcome {
        self.signature = signature;
        let outcome = self.ask(request).await;
        self.signature = None;
        outcome
    }

    fn as_sent(&self, request: &Request) -> Request {
        let mut sent = request.clone();
        if let Some(make) = &self.creation {
            sent.create_first(make);
        }
        if self.signature.is_some() {
            sent.attach(|it| it.signature = self.signature);
        }
        sent
    }

    /// Retries until every request has an outcome.
    pub(crate) async fn ask_all(&mut self, requests: Vec<Request>) -> Vec<Outcome> {
        let asked = self.ask_until_heard(requests, false).await;
        asked.into_iter().filter_map(|asked| asked.outcome).collect()
    }

    /// Retries until every request has an outcome or is abandoned. No other stream may send the
    /// same requests.
    pub(crate) async fn ask_or_give_up(&mut self, requests: Vec<Request>) {
        let gives_up = self.gives_up;
        let _remembered = self.ask_until_heard(requests, gives_up).await;
    }

    async fn ask_until_heard(&mut self, requests: Vec<Request>, may_give_up: bool) -> Vec<Asked> {
        requests.iter().for_each(|request| self.oracle.asks(request));
        let begin = |request| Asked { request, outcome: None, perhaps: false, is_given_up: false };
        let mut asked: Vec<Asked> = requests.into_iter().map(begin).collect();
        loop {
            let places = asked.iter().enumerate().filter(|(_, asked)| asked.is_open());
            let open: Vec<(usize, &Request)> =
                places.map(|(place, asked)| (place, &asked.request)).collect();
            if open.is_empty() {
                return asked;
            }
            let words = match self.way.clone() {
                Way::Nodes => self.ask_nodes(&open).await,
                Way::Calls(through) => self.ask_gateway(&through, &open).await,
                Way::Session(sdk) => self.ask_session(&sdk, &open).await,
            };
            for (place, word) in words {
                let Some(asked) = asked.get_mut(place) else { continue };
                match word {
                    Word::Outcome(outcome) => asked.outcome = Some(outcome),
                    Word::Perhaps => asked.perhaps = true,
                    Word::NotDone if may_give_up && !asked.perhaps => {
                        asked.is_given_up = self.rng.happens(GIVES_UP);
                    }
                    Word::NotDone => {}
                }
                if asked.is_given_up {
                    self.oracle.gives_up(&asked.request);
                }
            }
            if asked.iter().any(Asked::is_open) {
                let pause = self.rng.time(10, 200);
                simulated::sleep(pause).await;
            }
        }
    }

    /// Sends the requests to a random gateway, with a random deadline.
    async fn ask_gateway(
        &mut self,
        through: &[u64],
        open: &[(usize, &Request)],
    ) -> Vec<(usize, Word)> {
        let id = self.rng.pick(through).unwrap_or(0);
        let within = self.rng.time(WITHIN_MS_MIN, PATIENCE_MS.into());
        let (there, back) = self.ways(id);
        let requests = open.iter().map(|(_, request)| self.as_sent(request)).collect();
        let gateways = &self.gateways;
        let asking = async {
            simulated::sleep(there?).await;
            let replies = gateways.send(id, requests, within).await?;
            simulated::sleep(back?).await;
            Some(replies)
        };
        let replies = simulated::timeout(within.saturating_add(GRACE), asking).await.flatten();
        let mut replies = replies.into_iter().flatten();
        let word = |(place, request): &(usize, &Request)| {
            let word = replies.next().map_or(Word::Perhaps, |reply| self.hear(request, reply));
            (*place, word)
        };
        open.iter().map(word).collect()
    }

    /// Sends the requests through the SDK, in one frame or several.
    async fn ask_session(&mut self, sdk: &Sdk, open: &[(usize, &Request)]) -> Vec<(usize, Word)> {
        let size = if self.rng.happens(FRAME_EACH) { 1 } else { open.len() };
        let frames = open.chunks(size).map(|frame| frame.iter().map(|(_, request)| *request));
        let replies = sdk.send(frames.map(Iterator::collect)).await;
        let hear = |((place, request), reply): (&(usize, &Request), Reply)| {
            let word = self.hear(request, reply);
            if matches!(word, Word::Outcome(_)) {
                self.oracle.heard_in_session();
            }
            (*place, word)
        };
        open.iter().zip(replies).map(hear).collect()
    }

    /// Sends each shard's requests in one frame to its presumed leader.
    async fn ask_nodes(&mut self, open: &[(usize, &Request)]) -> Vec<(usize, Word)> {
        let mut frames: BTreeMap<u16, Vec<(usize, &Request)>> = BTreeMap::new();
        for asked in open {
            frames.entry(self.shard_of(asked.1)).or_default().push(*asked);
        }
        let attempts = frames.iter().map(|(shard, asked)| {
            let records = asked.iter().map(|(_, request)| *request);
            self.attempt(*shard, self.believed(*shard), records.collect())
        });
        let heard = join_all(attempts).await;
        let mut words = Vec::new();
        for ((shard, asked), heard) in frames.iter().zip(heard) {
            words.extend(self.hear_all(*shard, asked, heard));
        }
        words
    }

    /// The shard that takes a request, or the meta group.
    pub(crate) fn shard_of(&self, Request { command, .. }: &Request) -> u16 {
        let shards = self.cluster.plan.shards;
        if command.is_for_meta() {
            shards.meta()
        } else {
            shards.shard(Slot::of(command.subject()))
        }
    }

    fn believed(&self, shard: u16) -> u64 {
        self.believes.get(&shard).copied().unwrap_or(1)
    }

    /// Processes the answer to a frame. Returns the results with the requests' positions.
    fn hear_all(
        &mut self,
        shard: u16,
        asked: &[(usize, &Request)],
        heard: Option<Heard>,
    ) -> Vec<(usize, Word)> {
        let Some((replies, leader)) = heard else {
            self.doubt(shard, None);
            return asked.iter().map(|(place, _)| (*place, Word::Perhaps)).collect();
        };
        let is_elsewhere =
            |reply: &Reply| matches!(reply, Reply::Failure(Failure::NoLeader | Failure::Draining));
        let is_led = !replies.iter().any(is_elsewhere);
        let words = asked.iter().zip(replies);
        let words =
            words.map(|((place, request), reply)| (*place, self.hear(request, reply))).collect();
        if !is_led {
            self.doubt(shard, leader);
        }
        words
    }

    fn hear(&self, request: &Request, reply: Reply) -> Word {
        let (key, number) = (request.key.to_u128(), self.number);
        let trace = &self.cluster.plan.trace;
        let answer = match reply {
            Reply::Answer(answer) => {
                if answer.outcome.is_ok() {
                    self.oracle.gave(request, 0);
                }
                answer
            }
            Reply::Share { posted, replayed, share } => {
                self.oracle.gave(request, share);
                Answer { outcome: Ok(posted), replayed }
            }
            // The key is still free, so the oracle expects its outcome later.
            Reply::Failure(Failure::RiskChallenged) => {
                return Word::Outcome(Err(ledger::Rejection::RiskChallenged));
            }
            Reply::Failure(failure) => {
                if !matches!(self.way, Way::Nodes) {
                    trace.note(format_args!("client {number}: {key:032x} {}", failure.code()));
                }
                self.take(failure);
                return if failure.is_unknown() { Word::Perhaps } else { Word::NotDone };
            }
        };
        if !answer.outcome.is_err_and(|why| why.is_of_signature()) {
            self.oracle.heard(request, answer.outcome, answer.replayed);
        }
        if let Ok(posted) = answer.outcome
            && is_ahead(&self.cluster, posted.at)
        {
            self.oracle.report_violation(format!("A7: {posted:?}, which is ahead of every clock"));
        }
        let (outcome, replayed) =
            (if answer.outcome.is_ok() { "posted" } else { "rejected" }, answer.replayed);
        trace.note(format_args!("client {number}: {key:032x} {outcome} (replayed: {replayed})"));
        Word::Outcome(answer.outcome)
    }

    /// Reports a violation if no injected fault can explain this failure.
    fn take(&self, failure: Failure) {
        match failure {
            Failure::DiskFull => self.oracle.heard_full(),
            // A shard's clock may skip days before the shard learns that the meta group's clock has
            // skipped too.
            Failure::TablesStale | Failure::KeyFromFuture if self.cluster.plan.calendar.skips => {}
            Failure::ArchiveUnavailable if self.cluster.plan.archive.is_some() => {
                self.oracle.ended("archive", "reversal-refused");
            }
            Failure::NoLeader
            | Failure::Draining
            | Failure::Overloaded
            | Failure::DeadlinePassed
            | Failure::OutcomeUnknown
            | Failure::PeerBehind => {}
            Failure::KeyFromFuture
            | Failure::Diverged
            | Failure::InvalidRecord
            | Failure::RateLimited
            | Failure::TablesStale
            | Failure::LevelTooLow
            | Failure::BankSilent
            | Failure::CardsWaiting
            | Failure::RiskChallenged
            | Failure::ListsNotReady
            | Failure::ArchiveUnavailable
            | Failure::Upgrading
            | Failure::GatewayTooOld
            | Failure::RiskHeld => {
                self.oracle.report_violation(format!("a client got {failure:?}"));
            }
        }
    }

    /// Switches to the named leader, or else to a random node.
    fn doubt(&mut self, shard: u16, named: Option<Leader>) {
        let anybody = self.rng.pick(&self.cluster.ids()).unwrap_or(1);
        self.believes.insert(shard, named.map_or(anybody, |leader| leader.node_id));
    }

    /// Sends a frame. `None` if no answer came.
    async fn attempt(&self, shard: u16, node: u64, requests: Vec<&Request>) -> Option<Heard> {
        let mut records = Vec::new();
        for request in &requests {
            put_record(&self.as_sent(request), &mut records).expect("a client's records are short");
        }
        let frame = Frame {
            id: 1,
            shard: shard.into(),
            timeout_ms: PATIENCE_MS,
            count: u32::try_from(requests.len()).unwrap_or(u32::MAX),
            records: Bytes::from(records),
            level: ledger::LEVEL_MAX,
            ..Frame::default()
        };
        let answer = self.exchange(frame, node, shard).await?;
        let replies = wire::reply::decode(&answer.answers, requests.len()).ok()?;
        Some((replies.collect::<Result<_, _>>().ok()?, answer.leader))
    }

    async fn exchange(&self, frame: Frame, node: u64, shard: u16) -> Option<FrameAnswer> {
        let stream = SessionId(self.streams.fetch_add(1, Ordering::Relaxed));
        let inbox = self.cluster.inbox(node, shard)?;
        let (out, mut answers) = mpsc::channel(1);
        let (there, back) = self.ways(node);
        let asking = async {
            simulated::sleep(there?).await;
            inbox.send(Ask::Begin(stream, out)).await.ok()?;
            inbox.send(Ask::Frame(stream, frame)).await.ok()?;
            let answer = answers.recv().await?;
            simulated::sleep(back?).await;
            Some(answer)
        };
        let answer = simulated::timeout(Duration::from_millis(PATIENCE_MS.into()), asking).await;
        // The driver may have ended.
        let _gone = inbox.try_send(Ask::End(stream));
        answer.flatten()
    }

    /// The delays of a request to a node or a gateway, and of its reply. `None` means lost.
    fn ways(&self, node: u64) -> (Option<Duration>, Option<Duration>) {
        let network_faults = &self.cluster.network_faults;
        let there = network_faults.passage(CLIENT_ID, node).copies.first().copied();
        (there, network_faults.passage(node, CLIENT_ID).copies.first().copied())
    }

    /// Reads from the shard's leader, with retries. `None` if every attempt failed.
    pub(crate) async fn read(&mut self, shard: u16, question: Question) -> Option<ReadReply> {
        for _ in 0..READS_MAX {
            let node = self.believed(shard);
            if let Some(reply) = self.read_once(node, shard, question.clone()).await {
                return Some(reply);
            }
            self.doubt(shard, None);
            let pause = self.rng.time(10, 200);
            simulated::sleep(pause).await;
        }
        None
    }

    async fn read_once(&self, node: u64, shard: u16, question: Question) -> Option<ReadReply> {
        let host = self.cluster.host(node)?;
        let replica = host.node.replica(shard)?;
        let (there, back) = self.ways(node);
        let request = ReadRequest {
            level: ledger::LEVEL_MAX,
            may_forward: false,
            shard: shard.into(),
            stale_ok: false,
            timeout_ms: PATIENCE_MS,
            question: Some(question),
        };
        let reading = host.life.live(async move {
            simulated::sleep(there?).await;
            let reply = shard::answer_read((node, None), &replica, request).await.ok()?;
            simulated::sleep(back?).await;
            Some(reply)
        });
        let patience = Duration::from_millis(PATIENCE_MS.into());
        simulated::timeout(patience, reading).await.flatten()
    }
}
