//! A group's logic on one node, as a plain value. It creates a leader state for each leader term.
//!
//! Its inputs are frames, cross-shard batches, results of proposals, leadership changes and ticks.
//! It returns anything asynchronous as *work*: a future whose result the caller passes back to
//! [`GroupRuntime::done`]. That caller, the *shell*, is an actix actor in production (`actor.rs`)
//! and a loop in the simulator.
//!
//! Invariants:
//! - It holds no authoritative state (A3), and may be dropped at any moment.
//! - It decides only by the group's clock.
//! - At most one ledger is locked at a time.

mod archive;
mod batching;
mod claims;
mod entropy;
mod external_calls;
mod raise;
mod relaying;
mod revocations;
mod sealing;
mod shards;
mod tenant_webhooks;
mod webhook_rounds;
mod webhook_sweep;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;

use bytes::Bytes;
use consensus::failpoint::{Moment, Operation, Traffic};
use consensus::{Applied, Group, Leadership, ProposeError, Refused, ShardEffects};
use futures::FutureExt;
use futures::future::BoxFuture;
use group_commit::{Lane, Priority};
use ledger::batch::Batch;
use ledger::{ColdName, ColdValue, Ledger, Plant, Shards, Time};
use tokio::sync::mpsc;
use wire::Failure;
use wire::proto::cluster::{Frame, FrameAnswer, Leader};

pub use self::external_calls::ExternalCalls;
use crate::account::{AccountActor, AccountState, Activity};
use crate::cross_shard_batch::Receipt;
use crate::frames::Answered;
use crate::gateway_level::Gateways;
use crate::leader_state::{Effect, FrameIn, LeaderState, Reversal, SessionId, refuse};
use crate::meter::{Meter, Passage, WebhookBacklog};
use crate::outgoing::WholeBooks;
use crate::pace::Pace;
use crate::proposer::Entry;
use crate::relay::{Relay, Trip};
use crate::rounds::{InFlight, Rounds};
use crate::run::CrossShardBatchNo;
use crate::tally::Tally;
use crate::trace::Traces;
use crate::transport::ShardTransport;

/// An asynchronous operation. The shell starts them in order, and passes each result to
/// [`GroupRuntime::done`].
pub type Work = BoxFuture<'static, Done>;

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
    RoundLanded,
    Gathered,
    Searched {
        leader_term: u64,
        /// `None` if a volume could not be read.
        found: Option<Vec<(ColdName, ColdValue)>>,
    },
    LookedUp {
        leader_term: u64,
        reversal: Box<Reversal>,
        original: Result<ledger::archive::OriginalLookup, Failure>,
    },
    Carried {
        trip: Trip,
        receipt: Option<Receipt>,
        leader_term: u64,
    },
    Backfilled {
        shard: u16,
        leader_term: u64,
        applied: Option<Applied>,
    },
    Raised {
        leader_term: u64,
        applied: Option<Applied>,
    },
    TimePassed {
        leader_term: u64,
        result: Result<Applied, ProposeError>,
    },
    ExternalCall(external_calls::ExternalCall),
    Hashed {
        shard: u16,
        sealer: Box<books::Sealer>,
        step: sealing::Stepped,
    },
}

/// A group's connections to the rest of the cluster and to the outside.
#[derive(Clone, Debug)]
pub struct Outbound {
    pub addresses: consensus::AddressBook,
    /// The transport for cross-shard batches.
    pub transport: ShardTransport,
    /// Coordinates when the thread's groups seal their batches.
    pub rounds: Rounds,
    /// Calls banks and webhook receivers. `None` if neither is configured.
    pub external_calls: Option<Arc<dyn ExternalCalls>>,
}

/// One group on this node.
pub struct GroupRuntime<A = AccountState> {
    group: Arc<Group>,
    shards: shards::GroupShards,
    shard_count: Shards,
    outbound: Outbound,
    leadership: Leadership,
    leader_terms: u64,
    leader_state: Option<LeaderState<A>>,
    /// Set from the start of a leader term until the group serves.
    raise: Option<raise::Raise>,
    gateways: Gateways,
    /// Sorted, so that a simulation ends them in the same order each time.
    sessions: BTreeMap<SessionId, mpsc::Sender<FrameAnswer>>,
    incoming: BTreeMap<CrossShardBatchNo, relaying::Incoming>,
    batches_read: u64,
    relay: Relay,
    pace: Pace,
    awaits_round: bool,
    /// Set while the relay waits for the end of a round.
    awaits_landing: bool,
    /// Set while a small batch waits for more records.
    is_gathering: bool,
    ticking: bool,
    draining: bool,
    meter: Meter,
    traces: Traces,
    /// The trace of the applied entry whose answers are being sent.
    passage: Option<Passage>,
    works: Vec<Work>,
}

impl<A> std::fmt::Debug for GroupRuntime<A> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("GroupRuntime").field("group", &self.group.id()).finish_non_exhaustive()
    }
}

impl<A: AccountActor> GroupRuntime<A> {
    /// The runtime of a group in a cluster of `shard_count` shards. It acts as a follower until
    /// [`Self::led_by`].
    #[must_use]
    pub fn new(group: Arc<Group>, shard_count: Shards, outbound: Outbound, meter: Meter) -> Self {
        Self {
            shards: shards::GroupShards::new(&group),
            group,
            shard_count,
            outbound,
            leadership: Leadership::default(),
            leader_terms: 0,
            leader_state: None,
            raise: None,
            gateways: Gateways::default(),
            sessions: BTreeMap::new(),
            incoming: BTreeMap::new(),
            batches_read: 0,
            relay: Relay::default(),
            pace: Pace::default(),
            awaits_round: false,
            awaits_landing: false,
            is_gathering: false,
            ticking: false,
            draining: false,
            meter,
            traces: Traces::default(),
            passage: None,
            works: Vec::new(),
        }
    }

    /// Handles a change of leadership, which may begin or end a leader term.
    pub fn led_by(&mut self, leadership: Leadership) -> Vec<Work> {
        let same_leader_term = leadership.leads && self.leadership.term == leadership.term;
        self.leadership = leadership;
        if self.leader_state.is_some() && !same_leader_term {
            self.end_leader_term();
        }
        if self.leadership.leads && self.leader_state.is_none() {
            self.begin_leader_term();
        }
        self.finish_step()
    }

    fn begin_leader_term(&mut self) {
        let group = self.group.id();
        self.leader_terms = self.leader_terms.saturating_add(1);
        let mut leader_state = LeaderState::open(self.leader_terms, self.shard_count, group);
        leader_state.cache_envelopes(self.group.queue_bytes());
        if self.group.clock().is_test_clock() {
            leader_state.accept_future_keys();
        }
        self.leader_state = Some(leader_state);
        self.pace = Pace::default();
        self.raise = Some(raise::Raise::default());
        self.follow_level();
        for shard in group.shards() {
            let (now, unread) = self.shards.with_ledger(shard, |it| (it.now(), it.unread()));
            // The log may hold a jump or an advance of the clock that this node has not noticed yet.
            self.group.clock().observe(now);
            if !Plant::ForgetUnread.is_on() {
                self.relay.written(shard, unread.iter().filter(|to| !group.has(*to)).collect());
            }
            tracing::info!(shard, %group, term = self.leadership.term, "leads the shard");
            let duties = &mut self.shards[shard];
            duties.revocations_noted =
                if Plant::ForgetLeases.is_on() { duties.replica.revocations().count() } else { 0 };
            // Ahead of all requests, so that a new cluster stores no text in plain.
            self.shards[shard].entropy_due_ms = 0;
            self.propose_entropy(shard);
        }
    }

    fn follow_level(&mut self) {
        let level = |shard| self.shards.with_ledger(shard, |it| it.directory().level());
        let level = self.group.id().shards().map(level).max().unwrap_or_default();
        if (1..level).contains(&std::mem::replace(&mut self.gateways.level, level)) {
            Operation::RaiseApplied.reached();
        }
        self.continue_raise();
    }

    pub fn end(&mut self) -> Vec<Work> {
        self.end_leader_term();
        self.finish_step()
    }

    /// Refuses new requests from now on.
    pub fn drain(&mut self) {
        self.draining = true;
    }

    /// Registers a gateway's stream. `out` must have room for the answers to all of its frames in
    /// progress.
    pub fn begin_session(&mut self, session: SessionId, out: mpsc::Sender<FrameAnswer>) {
        self.sessions.insert(session, out);
    }

    pub fn end_session(&mut self, session: SessionId) {
        self.sessions.remove(&session);
    }

    pub fn execute(&mut self, session: SessionId, frame: Frame) -> Vec<Work> {
        self.meter.depth().leave();
        if !frame.traceparents.is_empty() {
            self.traces.begin((session, frame.id), frame.count, frame.traceparents);
        }
        let now_ms = self.now_ms();
        let refusal = self.gateways.refusal(frame.level, now_ms);
        let frame = FrameIn {
            session,
            id: frame.id,
            count: frame.count,
            records: frame.records,
            deadline_ms: now_ms.saturating_add(u64::from(frame.timeout_ms)),
            arrived: Instant::now(),
            in_parts: frame.in_parts,
            lane: Lane { priority: Priority::from_number(frame.priority), tenant: frame.tenant },
            refusal: refusal.or_else(|| self.pause()),
        };
        if frame.lane.priority == Priority::Merchant {
            self.pace.note_merchant(now_ms);
        }
        if self.leader_state.is_some() && !self.draining {
            Traffic::of(&frame.records).reaches(Moment::Taken);
        }
        self.take_frame(&frame);
        self.finish_step()
    }

    fn take_frame(&mut self, frame: &FrameIn) {
        let now = self.log_now();
        let effects = match self.leader_state.as_mut() {
            _ if self.draining => vec![self.refuse(frame, Failure::Draining)],
            Some(full) if full.lacks_memory_for(frame.lane, self.group.queue_bytes()) => {
                vec![self.refuse(frame, Failure::Overloaded)]
            }
            Some(leader_state) => match self.shards.single() {
                // One lock serves the whole frame.
                Some(replica) => replica.with_ledger(|ledger| {
                    leader_state.take(frame, now, &WholeBooks { ledger, replica })
                }),
                None => leader_state.take(frame, now, &self.shards),
            },
            None => vec![self.refuse(frame, Failure::NoLeader)],
        };
        self.count();
        self.perform(effects);
    }

    /// Checks deadlines and timers. Call it about fifty times a second. A late tick delays an
    /// event, but never changes a decision.
    pub fn tick(&mut self) -> Vec<Work> {
        self.continue_sealing();
        if self.leader_state.is_some() {
            self.follow_level();
        }
        let (now_ms, now) = (self.now_ms(), self.log_now());
        let Some(leader_state) = self.leader_state.as_mut() else {
            return self.finish_step();
        };
        let effects = leader_state.tick(now_ms);
        let idle = leader_state.is_idle();
        self.count();
        self.perform(effects);
        self.relay.tick(now_ms);
        for shard in self.group.id().shards() {
            self.propose_entropy(shard);
            if self.raise.is_none() {
                self.continue_backfill(shard);
                self.propose_archived(shard);
                self.continue_webhook_sweep(shard, now_ms);
            }
        }
        if idle && !self.ticking && !self.draining {
            self.let_time_pass(now);
        }
        self.finish_step()
    }

    pub fn done(&mut self, done: Done) -> Vec<Work> {
        match done.0 {
            End::Landed { entry, sealed, in_flight, result } => {
                self.gather_after(&entry, in_flight.elapsed());
                if result.is_ok() {
                    self.pace.landed(entry.count as usize, entry.bytes.len(), in_flight.elapsed());
                }
                drop(in_flight);
                self.landed(*entry, sealed, result);
                self.deliver_messages();
            }
            End::RoundBegan => self.round_began(),
            End::RoundLanded => self.round_landed(),
            End::Gathered => self.is_gathering = false,
            End::Searched { leader_term, found } => self.searched(leader_term, found),
            End::LookedUp { leader_term, reversal, original } => {
                self.looked_up(leader_term, *reversal, original);
            }
            End::Carried { trip, receipt, leader_term } => {
                self.carried(&trip, receipt.as_ref(), leader_term);
            }
            End::Backfilled { shard, leader_term, applied } => {
                self.backfilled(shard, leader_term, applied.as_ref());
            }
            End::Raised { leader_term, applied } => self.raised(leader_term, applied.as_ref()),
            End::TimePassed { leader_term, result } => self.time_passed(leader_term, result),
            End::ExternalCall(external_call) => self.external_call_ended(external_call),
            End::Hashed { shard, sealer, step } => self.hashed(shard, sealer, step),
        }
        self.finish_step()
    }

    /// Ends a step, and returns the works that it began.
    fn finish_step(&mut self) -> Vec<Work> {
        self.continue_claims();
        self.continue_reversals();
        self.carry();
        self.propose_waiting();
        std::mem::take(&mut self.works)
    }

    fn work(&mut self, work: impl Future<Output = End> + Send + 'static) {
        self.works.push(work.map(Done).boxed());
    }

    fn now_ms(&self) -> u64 {
        self.group.clock().reading().uptime_ms
    }

    /// Why the group takes no payments for now. The meta group has none, so a stale clock does not stop it.
    fn pause(&self) -> Option<Failure> {
        if self.raise.is_some() {
            return Some(Failure::Upgrading);
        }
        (self.group.clock().is_stale() && !self.is_meta()).then_some(Failure::KeyFromFuture)
    }

    /// The time at which a paused shard's log time stands, so that no timer runs.
    fn held_time(&self) -> Option<Time> {
        self.pause().filter(|_| !self.is_meta())?;
        self.group.id().shards().map(|shard| self.shards.with_ledger(shard, Ledger::now)).max()
    }

    fn is_meta(&self) -> bool {
        self.group.id().has(self.shard_count.meta())
    }

    fn log_now(&self) -> Time {
        self.held_time().unwrap_or_else(|| self.group.clock().now())
    }

    /// The leader state, if that leader term has not ended.
    fn state_of(&mut self, leader_term: u64) -> Option<&mut LeaderState<A>> {
        self.leader_state.as_mut().filter(|state| state.leader_term() == leader_term)
    }

    fn end_leader_term(&mut self) {
        // Dropping the incoming batches tells their senders to retry.
        self.incoming.clear();
        self.raise = None;
        self.relay = Relay::default();
        for shard in self.group.id().shards() {
            self.shards[shard].external_calls.clear();
            self.shards[shard].webhook_sweep = webhook_sweep::Sweep::default();
            self.meter.webhook_backlog(shard, WebhookBacklog::default());
        }
        if let Some(mut leader_state) = self.leader_state.take() {
            let effects = leader_state.close(Failure::NoLeader);
            self.meter.take(&leader_state.tally());
            self.perform(effects);
        }
        self.meter.depth().wait(0);
        self.meter.accounts(Activity::default());
    }

    /// Publishes the leader state's counts as metrics.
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
            self.traces.end((session, id), self.group.id().first(), passage.as_ref());
        }
        let leader = names_leader.then(|| self.leader()).flatten();
        let (answers, group_id) = (Bytes::from(replies), Some(self.group.id().to_bits()));
        let answer = FrameAnswer { id, answers, leader, places, goes_on, group_id };
        // Flow control leaves room in the channel for every answer, so a send fails only if the
        // stream has ended.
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
        let group = Arc::clone(&self.group);
        let bytes = entry.bytes.clone();
        let (entry, in_flight) = (Box::new(entry), self.outbound.rounds.enter());
        self.work(async move {
            let result = group.propose(bytes).await;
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
        self.note_revocations();
        // If its leader term has ended, the callers were already told that the outcome is unknown.
        if let Some(leader_state) = self.state_of(entry.leader_term) {
            let decided = result.as_ref().map(|applied| &applied.decided);
            let effects = leader_state.landed(entry, decided.map_err(|failure| *failure));
            self.perform(effects);
            if let Ok(applied) = &result {
                self.follow(applied);
            }
        }
        self.count();
        if let Some(passage) = self.passage.take() {
            self.meter.passed(&Passage { replied: Instant::now(), ..passage }, &kinds);
        }
    }

    /// Starts the relaying and the external calls that an applied entry requires.
    fn follow(&mut self, applied: &Applied) {
        for ShardEffects { shard, sent_to, urgent, external_calls, reported } in &applied.effects {
            self.relay.written(*shard, *urgent);
            self.relay.written_unawaited(*shard, sent_to.without(*urgent));
            self.take_external_calls(*shard, external_calls);
            self.take_reports(*shard, reported);
        }
    }

    fn refuse(&mut self, frame: &FrameIn, failure: Failure) -> Effect {
        let count = usize::try_from(frame.count).unwrap_or(usize::MAX);
        let mut tally = Tally::default();
        tally.count_failed(failure, count.min(wire::limits::FRAME_REQUESTS_MAX));
        self.meter.take(&tally);
        refuse(frame, failure)
    }

    /// Messages between orders, or between the group's shards, do not wait for the next tick, because a caller may be waiting for them.
    fn deliver_messages(&mut self) {
        let is_idle = self.leader_state.as_ref().is_some_and(LeaderState::is_idle);
        if is_idle
            && !self.ticking
            && !self.draining
            && (self.group.has_backlog() || self.shards.any_ledger(Ledger::has_messages))
        {
            self.let_time_pass(self.log_now());
        }
    }

    /// Proposes an empty batch to advance log time when a timer is due, a day has ended or the
    /// clock has jumped.
    fn let_time_pass(&mut self, now: Time) {
        let is_due = |ledger: &Ledger| {
            ledger.next_timer().is_some_and(|due| due <= now)
                || (ledger.index() > 0 && ledger.is_new_day(now))
        };
        let needs_stamp =
            |shard| self.group.clock().needs_stamp(self.shards.with_ledger(shard, Ledger::now));
        let is_late =
            || self.shards.any_ledger(is_due) || self.group.id().shards().any(needs_stamp);
        if !(self.group.has_backlog() || (self.held_time().is_none() && is_late())) {
            return;
        }
        self.ticking = true;
        let group = Arc::clone(&self.group);
        let empty = Bytes::copy_from_slice(&Batch::head(now, 0));
        let leader_term = self.leader_terms;
        self.work(async move {
            let result = group.propose(empty).await;
            End::TimePassed { leader_term, result }
        });
    }

    /// Acts on the timers that ran in an entry without clients' requests.
    fn follow_timers(&mut self, leader_term: u64, applied: &Applied) {
        self.note_revocations();
        // A later leader term picks this work up from the ledger when it begins.
        let Some(leader_state) = self.state_of(leader_term) else { return };
        let effects = leader_state.time_passed(&applied.decided);
        self.perform(effects);
        self.follow(applied);
    }

    fn time_passed(&mut self, leader_term: u64, result: Result<Applied, ProposeError>) {
        self.ticking = false;
        match result {
            Ok(applied) => {
                self.follow_timers(leader_term, &applied);
                self.deliver_messages();
            }
            Err(error) => {
                tracing::debug!(%error, "a timer's batch was not applied; the next tick tries again");
            }
        }
    }
}

/// Converts a proposal's error into the failure that the caller gets.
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
