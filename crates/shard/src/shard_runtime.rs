//! A shard on its node, as a plain value: it opens a leader state for each leader term, and says what its shell is to do.
//!
//! The shard runtime is told of frames, cross-shard batches, landings, leadership and time. What takes time it hands out as *work*, a future
//! whose end it wants to hear ([`ShardRuntime::done`]). In production the shell is an actix actor (`actor.rs`), in simulations a loop.
//!
//! Invariants:
//! - Nothing here holds truth (A3): a shard runtime may be dropped at any moment.
//! - Time is the replica's: nothing here decides by another clock.

mod backfill;
mod batching;
mod external_calls;
mod sealing;
mod tenant_webhooks;
mod webhook_rounds;
mod webhook_sweep;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;

use bytes::Bytes;
use consensus::failpoint::{Moment, Traffic};
use consensus::{Applied, Leadership, ProposeError, Refused, Replica};
use futures::FutureExt;
use futures::future::BoxFuture;
use ledger::batch::Batch;
use ledger::{Decided, Ledger, PeerSet, Plant, Shards, Time};
use tokio::sync::{mpsc, oneshot};
use wire::Failure;
use wire::proto::cluster::{Frame, FrameAnswer, Leader};

pub use self::external_calls::ExternalCalls;
use crate::account::{AccountActor, AccountState, Activity};
use crate::cross_shard_batch::{self, CrossShardAnswer, CrossShardBatch};
use crate::frames::Answered;
use crate::leader_state::{Effect, FrameIn, LeaderState, SessionId, refuse};
use crate::meter::{Meter, Passage};
use crate::outgoing::WholeBooks;
use crate::proposer::Entry;
use crate::rounds::{InFlight, Rounds};
use crate::run::CrossShardBatchNo;
use crate::tally::Tally;
use crate::trace::Traces;
use crate::transport::ShardTransport;

/// Cross-shard batches that may be read at once: one from each peer, and some from leaders that are none any more.
const CROSS_SHARD_BATCHES_MAX: usize = 256;

/// Something that takes time. The shell starts works in order, and hands each result to [`ShardRuntime::done`].
pub type Work = BoxFuture<'static, Done>;

/// How a work ended.
#[derive(Debug)]
pub struct Done(End);

#[derive(Debug)]
enum End {
    Landed {
        entry: Box<Entry>,
        sealed: Instant,
        in_flight: InFlight,
        result: Result<Applied, ProposeError>,
    },
    RoundBegan,
    Carried {
        peer: u16,
        applied: Option<u64>,
        leader_term: u64,
    },
    Backfilled {
        leader_term: u64,
        applied: Option<Applied>,
    },
    TimePassed {
        leader_term: u64,
        result: Result<Applied, ProposeError>,
    },
    ExternalCall(external_calls::ExternalCall),
    Hashed {
        sealer: Box<books::Sealer>,
        step: sealing::Stepped,
    },
}

/// A node's ways out: how leaders are called, how cross-shard batches go, and who runs external calls.
#[derive(Clone, Debug)]
pub struct Outbound {
    /// Where the other nodes' APIs are.
    pub addresses: consensus::AddressBook,
    /// How cross-shard batches to other shards go.
    pub transport: ShardTransport,
    /// When the node's shards seal their batches.
    pub rounds: Rounds,
    /// Who asks outside the cluster for the ledger's orders; nobody when absent.
    pub external_calls: Option<Arc<dyn ExternalCalls>>,
}

/// One shard on this node.
pub struct ShardRuntime<A = AccountState> {
    replica: Arc<Replica>,
    place: (Shards, u16),
    outbound: Outbound,
    leadership: Leadership,
    leader_terms: u64,
    leader_state: Option<LeaderState<A>>,
    /// In an order: when the shard runtime ends, whoever waits on one of them hears it in that order.
    sessions: BTreeMap<SessionId, mpsc::Sender<FrameAnswer>>,
    /// Cross-shard batches that are being read: from which shard, and who wants to know.
    cross_shard_batches: BTreeMap<CrossShardBatchNo, (u16, oneshot::Sender<CrossShardAnswer>)>,
    batches_read: u64,
    external_calls: external_calls::Queues,
    webhook_sweep: webhook_sweep::Sweep,
    sealing: sealing::Sealing,
    awaits_round: bool,
    backfilling: bool,
    ticking: bool,
    draining: bool,
    meter: Meter,
    traces: Traces,
    /// The entry that is landing, while its answers are handed out.
    passage: Option<Passage>,
    works: Vec<Work>,
}

impl<A> std::fmt::Debug for ShardRuntime<A> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ShardRuntime").field("shard", &self.place.1).finish_non_exhaustive()
    }
}

impl<A: AccountActor> ShardRuntime<A> {
    /// A shard runtime for a replica, which has not been told who leads.
    #[must_use]
    pub fn new(
        replica: Arc<Replica>,
        place: (Shards, u16),
        outbound: Outbound,
        meter: Meter,
    ) -> Self {
        Self {
            replica,
            place,
            outbound,
            leadership: Leadership::default(),
            leader_terms: 0,
            leader_state: None,
            sessions: BTreeMap::new(),
            cross_shard_batches: BTreeMap::new(),
            batches_read: 0,
            external_calls: external_calls::Queues::default(),
            webhook_sweep: webhook_sweep::Sweep::default(),
            sealing: sealing::Sealing::default(),
            awaits_round: false,
            backfilling: false,
            ticking: false,
            draining: false,
            meter,
            traces: Traces::default(),
            passage: None,
            works: Vec::new(),
        }
    }

    /// A leader term begins or ends.
    pub fn led_by(&mut self, leadership: Leadership) -> Vec<Work> {
        let same_leader_term = leadership.leads && self.leadership.term == leadership.term;
        self.leadership = leadership;
        if self.leader_state.is_some() && !same_leader_term {
            self.end_leader_term();
        }
        if self.leadership.leads && self.leader_state.is_none() {
            self.leader_terms = self.leader_terms.saturating_add(1);
            let mut leader_state = LeaderState::open(self.leader_terms, self.place.0, self.place.1);
            // The log may hold a jump or an advance of the clock that this node has not noticed yet.
            self.replica.clock().observe(self.replica.with_ledger(Ledger::now));
            if self.replica.clock().is_test_clock() {
                leader_state.accept_future_keys();
            }
            let effects = leader_state.begin(self.unread());
            self.leader_state = Some(leader_state);
            tracing::info!(shard = self.place.1, term = self.leadership.term, "leads the shard");
            self.perform(effects);
        }
        self.finish_step()
    }

    /// The peers that have not read everything that was written to them.
    fn unread(&self) -> PeerSet {
        if Plant::ForgetUnread.is_on() {
            return PeerSet::default();
        }
        self.replica.with_ledger(Ledger::unread)
    }

    /// There is no replica any more.
    pub fn end(&mut self) -> Vec<Work> {
        self.end_leader_term();
        self.finish_step()
    }

    /// Takes nothing new any more.
    pub fn drain(&mut self) {
        self.draining = true;
    }

    /// A gateway's stream has begun; answers go to `out`, which must have room for as many as it has frames under way.
    pub fn begin_session(&mut self, session: SessionId, out: mpsc::Sender<FrameAnswer>) {
        self.sessions.insert(session, out);
    }

    /// A gateway's stream has ended.
    pub fn end_session(&mut self, session: SessionId) {
        self.sessions.remove(&session);
    }

    /// A frame has come.
    pub fn execute(&mut self, session: SessionId, frame: Frame) -> Vec<Work> {
        self.meter.depth().leave();
        if !frame.traceparents.is_empty() {
            self.traces.begin((session, frame.id), frame.count, frame.traceparents);
        }
        let (now_ms, now) = (self.now_ms(), self.log_now());
        let frame = FrameIn {
            session,
            id: frame.id,
            count: frame.count,
            records: frame.records,
            deadline_ms: now_ms.saturating_add(u64::from(frame.timeout_ms)),
            arrived: Instant::now(),
            in_parts: frame.in_parts,
        };
        let effects = match self.leader_state.as_mut() {
            _ if self.draining => vec![self.refuse(&frame, Failure::Draining)],
            Some(leader_state) => {
                Traffic::of(&frame.records).reaches(Moment::Taken);
                let replica = &*self.replica;
                replica.with_ledger(|ledger| {
                    leader_state.take(&frame, now, &WholeBooks { ledger, replica })
                })
            }
            None => vec![self.refuse(&frame, Failure::NoLeader)],
        };
        self.count();
        self.perform(effects);
        self.finish_step()
    }

    /// A cross-shard batch has come from another shard. The answer is as it travels.
    pub fn deliver(&mut self, bytes: &Bytes) -> (Vec<Work>, BoxFuture<'static, Bytes>) {
        let leader = self.leadership.leader;
        let at_once = |answer: CrossShardAnswer| std::future::ready(answer.write()).boxed();
        let Some(leader_state) = self.leader_state.as_mut() else {
            return (Vec::new(), at_once(CrossShardAnswer::NotLeader(leader)));
        };
        let cross_shard_batch = CrossShardBatch::read(bytes, self.place);
        let Some(cross_shard_batch) =
            cross_shard_batch.filter(|_| self.cross_shard_batches.len() < CROSS_SHARD_BATCHES_MAX)
        else {
            tracing::warn!(
                shard = self.place.1,
                "a cross-shard batch cannot be read, or too many are waiting"
            );
            return (Vec::new(), at_once(CrossShardAnswer::Again));
        };
        let traffic = Traffic::of(&cross_shard_batch.records);
        traffic.reaches(Moment::Taken);
        self.batches_read = self.batches_read.wrapping_add(1);
        let number = CrossShardBatchNo(self.batches_read);
        let (writer, answer) = oneshot::channel();
        self.cross_shard_batches.insert(number, (cross_shard_batch.from, writer));
        let effects = leader_state.deliver(number, cross_shard_batch);
        self.perform(effects);
        let answer = answer.map(move |answer| {
            if answer.is_ok() {
                traffic.reaches(Moment::Told);
            }
            answer.unwrap_or(CrossShardAnswer::NotLeader(None)).write()
        });
        (self.finish_step(), answer.boxed())
    }

    /// Time has passed. To be told some fifty times a second: a late look delays a notice, never a decision.
    pub fn tick(&mut self) -> Vec<Work> {
        let (now_ms, now) = (self.now_ms(), self.log_now());
        self.continue_sealing();
        let Some(leader_state) = self.leader_state.as_mut() else {
            return self.finish_step();
        };
        let effects = leader_state.tick(now_ms);
        let idle = leader_state.is_idle();
        self.count();
        self.perform(effects);
        self.continue_backfill();
        self.continue_webhook_sweep(now_ms);
        if idle && !self.ticking && !self.draining {
            self.let_time_pass(now);
        }
        self.finish_step()
    }

    /// A work has ended.
    pub fn done(&mut self, done: Done) -> Vec<Work> {
        match done.0 {
            End::Landed { entry, sealed, in_flight, result } => {
                drop(in_flight);
                self.landed(*entry, sealed, result);
                self.deliver_messages();
            }
            End::RoundBegan => self.round_began(),
            End::Carried { peer, applied, leader_term } => {
                self.carried((peer, applied), leader_term);
            }
            End::Backfilled { leader_term, applied } => {
                self.backfilled(leader_term, applied.as_ref());
            }
            End::TimePassed { leader_term, result } => self.time_passed(leader_term, result),
            End::ExternalCall(external_call) => self.external_call_ended(external_call),
            End::Hashed { sealer, step } => self.hashed(sealer, step),
        }
        self.finish_step()
    }

    /// Ends a step, and returns the works that it began.
    fn finish_step(&mut self) -> Vec<Work> {
        self.propose_waiting();
        std::mem::take(&mut self.works)
    }

    fn work(&mut self, work: impl Future<Output = End> + Send + 'static) {
        self.works.push(work.map(Done).boxed());
    }

    fn now_ms(&self) -> u64 {
        self.replica.clock().reading().uptime_ms
    }

    fn log_now(&self) -> Time {
        self.replica.clock().now()
    }

    fn end_leader_term(&mut self) {
        // Whoever wrote them hears that they have to be written again.
        self.cross_shard_batches.clear();
        self.external_calls.clear();
        self.webhook_sweep = webhook_sweep::Sweep::default();
        self.meter.webhook_backlog(0, 0);
        if let Some(mut leader_state) = self.leader_state.take() {
            let effects = leader_state.close(Failure::NoLeader);
            self.meter.take(&leader_state.tally());
            self.perform(effects);
        }
        self.meter.depth().wait(0);
        self.meter.accounts(Activity::default());
    }

    /// Hands on what the leader state has counted.
    fn count(&mut self) {
        let Some(leader_state) = self.leader_state.as_mut() else { return };
        self.meter.take(&leader_state.tally());
        self.meter.depth().wait(leader_state.waiting());
        self.meter.accounts(leader_state.take_activity());
    }

    fn perform(&mut self, effects: Vec<Effect>) {
        for effect in effects {
            match effect {
                Effect::Answer(answered) => self.answer(answered),
                Effect::Carry { peer, after } => self.carry((peer, after)),
                Effect::Delivered { cross_shard_batch, result } => {
                    self.delivered(cross_shard_batch, result);
                }
            }
        }
    }

    fn answer(&mut self, answered: Answered) {
        let Answered { session, id, replies, places, goes_on, names_leader } = answered;
        if !goes_on && !self.traces.is_empty() {
            let passage =
                self.passage.map(|passage| Passage { replied: Instant::now(), ..passage });
            self.traces.end((session, id), self.place.1, passage.as_ref());
        }
        let leader = names_leader.then(|| self.leader()).flatten();
        let answer = FrameAnswer { id, answers: Bytes::from(replies), leader, places, goes_on };
        // A stream takes no more requests than its channel has room for answers, so only a stream that has ended refuses.
        let ended = self.sessions.get(&session).is_none_or(|out| out.try_send(answer).is_err());
        if ended {
            self.sessions.remove(&session);
        }
    }

    fn leader(&self) -> Option<Leader> {
        let node_id = self.leadership.leader?;
        let address = self.outbound.addresses.get(node_id)?;
        Some(Leader { node_id, address })
    }

    fn propose(&mut self, entry: Entry) {
        let sealed = Instant::now();
        self.meter.proposed(entry.count);
        let replica = Arc::clone(&self.replica);
        let bytes = entry.bytes.clone();
        let (entry, in_flight) = (Box::new(entry), self.outbound.rounds.enter());
        self.work(async move {
            let result = replica.group().propose(bytes).await;
            if result.is_ok() {
                Traffic::of_batch(&entry.bytes).reaches(Moment::Applied);
            }
            End::Landed { entry, sealed, in_flight, result }
        });
    }

    fn landed(&mut self, entry: Entry, sealed: Instant, result: Result<Applied, ProposeError>) {
        let arrived = entry.arrived.unwrap_or(sealed);
        let kinds = entry.kinds();
        let result = result.map_err(|error| failure(&error));
        self.passage = result.as_ref().ok().map(|applied: &Applied| Passage {
            arrived,
            sealed,
            stages: applied.stages,
            replied: Instant::now(),
        });
        let decided = result.as_ref().map(|applied| &applied.decided);
        self.hand_out(entry, decided.map_err(|failure| *failure));
        self.count();
        if let Some(passage) = self.passage.take() {
            self.meter.passed(&Passage { replied: Instant::now(), ..passage }, &kinds);
        }
    }

    fn hand_out(&mut self, entry: Entry, result: Result<&Decided, Failure>) {
        let Some(leader_state) = self
            .leader_state
            .as_mut()
            .filter(|leader_state| leader_state.leader_term() == entry.leader_term)
        else {
            // Another leader term's: whoever waited has been told that the outcome is unknown.
            return;
        };
        let effects = leader_state.landed(entry, result);
        self.perform(effects);
        if let Ok(decided) = result {
            self.take_external_calls(&decided.errands);
            self.take_reports(&decided.reported);
        }
    }

    /// Writes to a peer what it has not applied, and sends the cross-shard batch on its way.
    fn carry(&mut self, (peer, after): (u16, u64)) {
        let cross_shard_batch =
            self.replica.with_ledger(|ledger| cross_shard_batch::write(ledger, peer, after));
        let Some(cross_shard_batch) = cross_shard_batch else {
            if let Some(leader_state) = self.leader_state.as_mut() {
                leader_state.wrote_nothing(peer);
            }
            return;
        };
        let traffic = cross_shard_batch::traffic(&cross_shard_batch);
        traffic.reaches(Moment::Written);
        let (transport, leader_term) = (self.outbound.transport.clone(), self.leader_terms);
        self.work(async move {
            let applied = transport.carry(peer, cross_shard_batch).await;
            if applied.is_some() {
                traffic.reaches(Moment::Heard);
            }
            End::Carried { peer, applied, leader_term }
        });
    }

    fn carried(&mut self, (peer, applied): (u16, Option<u64>), leader_term: u64) {
        let now_ms = self.now_ms();
        let Some(leader_state) = self
            .leader_state
            .as_mut()
            .filter(|leader_state| leader_state.leader_term() == leader_term)
        else {
            return;
        };
        match applied {
            Some(applied) => {
                let effects = leader_state.carried(peer, applied);
                self.perform(effects);
            }
            None => leader_state.not_carried(peer, now_ms),
        }
    }

    /// Tells a cross-shard batch's writer what became of it.
    fn delivered(&mut self, cross_shard_batch: CrossShardBatchNo, result: Result<(), Failure>) {
        let Some((from, writer)) = self.cross_shard_batches.remove(&cross_shard_batch) else {
            return;
        };
        let answer = match result {
            Ok(()) => CrossShardAnswer::Read(self.replica.with_ledger(|ledger| ledger.inbox(from))),
            Err(Failure::NoLeader) => CrossShardAnswer::NotLeader(self.leadership.leader),
            Err(_) => CrossShardAnswer::Again,
        };
        // A writer that is gone asks again.
        let _gone = writer.send(answer);
    }

    fn refuse(&mut self, frame: &FrameIn, failure: Failure) -> Effect {
        let count = usize::try_from(frame.count).unwrap_or(usize::MAX);
        let mut tally = Tally::default();
        tally.count_failed(failure, count.min(wire::limits::FRAME_REQUESTS_MAX));
        self.meter.take(&tally);
        refuse(frame, failure)
    }

    /// Messages between orders do not wait for the next tick, because a caller may be waiting for them.
    fn deliver_messages(&mut self) {
        let is_idle = self.leader_state.as_ref().is_some_and(LeaderState::is_idle);
        if is_idle
            && !self.ticking
            && !self.draining
            && self.replica.with_ledger(ledger::Ledger::has_messages)
        {
            self.let_time_pass(self.log_now());
        }
    }

    /// Proposes an empty batch when something has fallen due, a day has ended or the clock has jumped, and no request carries the time.
    fn let_time_pass(&mut self, now: Time) {
        let (timer, log_time) =
            self.replica.with_ledger(|ledger| (ledger.next_timer(), ledger.now()));
        let is_due = timer.is_some_and(|due| due <= now)
            || self.replica.with_ledger(|ledger| ledger.index() > 0 && ledger.is_new_day(now));
        if !is_due && !self.replica.clock().needs_stamp(log_time) {
            return;
        }
        self.ticking = true;
        let replica = Arc::clone(&self.replica);
        let empty = Bytes::copy_from_slice(&Batch::head(now, 0));
        let leader_term = self.leader_terms;
        self.work(async move {
            let result = replica.group().propose(empty).await;
            End::TimePassed { leader_term, result }
        });
    }

    /// Acts on the timers that ran in an entry without clients' requests.
    fn follow_timers(&mut self, leader_term: u64, decided: &Decided) {
        // A later leader term has begun with all that was written before it.
        let Some(leader_state) = self
            .leader_state
            .as_mut()
            .filter(|leader_state| leader_state.leader_term() == leader_term)
        else {
            return;
        };
        let effects = leader_state.time_passed(decided);
        self.perform(effects);
        self.take_external_calls(&decided.errands);
        self.take_reports(&decided.reported);
    }

    fn time_passed(&mut self, leader_term: u64, result: Result<Applied, ProposeError>) {
        self.ticking = false;
        match result {
            Ok(applied) => {
                self.follow_timers(leader_term, &applied.decided);
                self.deliver_messages();
            }
            Err(error) => {
                tracing::debug!(%error, "a timer's batch was not applied; the next tick tries again");
            }
        }
    }
}

/// Why a proposal brought no outcome, in the words of the wire.
fn failure(error: &ProposeError) -> Failure {
    match error {
        ProposeError::NotProposed { why, .. } => match why {
            Refused::NotLeader | Refused::LeaderChanging => Failure::NoLeader,
            Refused::DiskFull => Failure::DiskFull,
            Refused::Behind => Failure::Overloaded,
            Refused::Diverged => Failure::Diverged,
            Refused::TooLarge => Failure::InvalidRecord,
        },
        ProposeError::Unknown => Failure::OutcomeUnknown,
    }
}
