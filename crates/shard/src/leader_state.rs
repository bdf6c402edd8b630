//! The leader's logic for one group and one term, as a state machine without IO. It takes events
//! and returns [`Effect`]s.
//!
//! 1. [`LeaderState::take`] checks each record of a gateway's frame, and passes it through its
//!    account's actor to the group commit.
//! 2. [`LeaderState::seal`] turns the queued records into a log entry, which the caller proposes.
//! 3. [`LeaderState::landed`] takes the entry's result and answers its records. A cross-shard
//!    payment stays pending until a later entry gives its outcome.
//!
//! The state is opened when the node becomes leader, and closed when the term ends. Closing answers
//! every waiting record, and results that arrive later are ignored.
//!
//! Invariants:
//! - Every record of every frame is answered exactly once, with an outcome or a failure.
//! - A record that may be executed can fail only with `OUTCOME_UNKNOWN`. Any other failure means
//!   that it was never proposed, or that apply left it unexecuted.
//! - Every queue is bounded (A11), and a record that does not fit is refused as `OVERLOADED`.

use std::time::Instant;

use bytes::Bytes;
use group_commit::{GroupCommit, Lane, Priority, Refused, Ticket, Weight};
use ledger::batch::{get_record, records};
use ledger::directory::TABLES_AGE_MS_MAX;
use ledger::{
    Answer, Command, Decided, GroupId, KEY_SKEW_MS, Key, Operation, Outcome, Request,
    RequestResult, ScopedKey, Shards, Slot, Time,
};
use wire::{Failure, Reply};

use self::claims::{Claim, Crowd, Target};
pub(crate) use self::reversals::Reversal;
use self::reversals::Reversals;
use crate::account::{AccountActor, AccountState, Accounts, Activity, Admission, QueuedRequest};
use crate::cross_shard_batch::CrossShardBatch;
use crate::frames::{Answered, FrameNo, Frames, Waiter};
use crate::leases::Withheld;
use crate::outgoing::{self, Away, Books, GroupBooks, Outgoing};
use crate::pending::Pending;
use crate::proposer::{
    CLIENTS_WAITING_MAX, ENTRIES_IN_FLIGHT_MAX, Entry, LANE_RESERVE, LIMITS, RESERVED_WAITING_MAX,
};
use crate::run::{CrossShardBatchNo, Gathering, Load, Requests, Run};
use crate::tally::Tally;

mod claims;
mod reversals;
#[cfg(test)]
mod tests;

/// The most waiting frames over all sessions. With one request per frame, this equals the queue's
/// capacity.
const FRAMES_MAX: usize = 65_536;

/// The memory that a waiting request takes in addition to its record: its key, its reply and its
/// place in an actor.
const REQUEST_OVERHEAD_BYTES: usize = 256;

const LENGTH_BYTES: usize = 2;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SessionId(pub u64);

/// A frame of requests from a gateway, not yet validated.
#[derive(Clone, Debug)]
pub struct FrameIn {
    pub session: SessionId,
    /// The gateway's id of the frame, unique within the session.
    pub id: u64,
    /// The number of records that the gateway declared.
    pub count: u32,
    pub records: Bytes,
    /// When the gateway stops waiting, on the clock of [`LeaderState::tick`].
    pub deadline_ms: u64,
    pub arrived: Instant,
    /// Whether the gateway accepts partial answers.
    pub in_parts: bool,
    pub lane: Lane,
    /// The failure of its records, if the group does not serve yet, its clock is stale, or the gateway is too old.
    pub refusal: Option<Failure>,
}

/// An action for the caller to perform.
#[derive(Debug)]
pub enum Effect {
    Answer(Answered),
    /// Answer the sender of a cross-shard batch.
    Delivered {
        cross_shard_batch: CrossShardBatchNo,
        /// `Ok` if the batch was applied.
        result: Result<(), Failure>,
    },
}

pub struct LeaderState<A = AccountState> {
    leader_term: u64,
    shards: Shards,
    group_id: GroupId,
    /// The latest time against which a key was checked. Entries are stamped no earlier, even if the
    /// clock is set back, so that a key is never more than ten minutes ahead of its entry.
    judged_at: Time,
    refuses_future_keys: bool,
    group: GroupCommit<Run>,
    frames: Frames,
    accounts: Accounts<A>,
    /// The requests that account actors have released during this step.
    released: Vec<QueuedRequest>,
    crowd: Crowd,
    reversals: Reversals,
    pending: Pending,
    pub(crate) withheld: Withheld,
    outgoing: Outgoing,
    effects: Vec<Effect>,
    tally: Tally,
}

impl<A: AccountActor> LeaderState<A> {
    #[must_use]
    pub fn open(leader_term: u64, shards: Shards, group_id: GroupId) -> Self {
        Self {
            leader_term,
            shards,
            group_id,
            judged_at: Time(0),
            refuses_future_keys: true,
            group: GroupCommit::new(LIMITS),
            frames: Frames::default(),
            accounts: Accounts::default(),
            released: Vec::new(),
            crowd: Crowd::new(group_id, 0),
            reversals: Reversals::default(),
            pending: Pending::default(),
            withheld: Withheld::default(),
            outgoing: Outgoing::default(),
            effects: Vec::new(),
            tally: Tally::default(),
        }
    }

    /// Accepts keys with any timestamp. Under a test clock, clients still create their keys by the
    /// real clock.
    ///
    /// Lookups compare a key's time only with other keys' times, so such a key is still executed
    /// once.
    pub const fn accept_future_keys(&mut self) {
        self.refuses_future_keys = false;
    }

    /// Takes the counts of outcomes since the last call.
    pub fn tally(&mut self) -> Tally {
        self.tally.take()
    }

    /// The number of requests that wait to be proposed.
    #[must_use]
    pub fn waiting(&self) -> usize {
        self.group.waiting().items
    }

    #[must_use]
    pub const fn leader_term(&self) -> u64 {
        self.leader_term
    }

    /// Whether no request is queued and no entry is in flight.
    #[must_use]
    pub fn is_idle(&self) -> bool {
        self.group.in_flight() == 0 && self.group.waiting().items == 0
    }

    pub(crate) fn entries_in_flight(&self) -> usize {
        self.group.in_flight()
    }

    /// Checks and queues a frame's records. `now` is the cluster's time, against which keys'
    /// timestamps are checked.
    pub fn take(&mut self, frame: &FrameIn, now: Time, books: &impl GroupBooks) -> Vec<Effect> {
        let count = usize::try_from(frame.count).unwrap_or(usize::MAX);
        if count == 0 || count > wire::limits::FRAME_REQUESTS_MAX || self.frames.len() >= FRAMES_MAX
        {
            let failure = if count == 0 || count > wire::limits::FRAME_REQUESTS_MAX {
                Failure::InvalidRecord
            } else {
                Failure::Overloaded
            };
            self.tally.count_failed(failure, count.min(wire::limits::FRAME_REQUESTS_MAX));
            return vec![refuse(frame, failure)];
        }
        self.judged_at = self.judged_at.max(now);
        let number = self.frames.begin(frame, count);
        self.prefetch_claims(&frame.records, books);
        let admitted = self.sort(number, count, frame, now, books);
        self.queue(admitted);
        self.take_effects()
    }

    /// The number of queued records, if there are any and another entry may be in flight.
    #[must_use]
    pub fn sealable(&self) -> Option<usize> {
        let waiting = self.waiting();
        (waiting > 0 && self.group.in_flight() < ENTRIES_IN_FLIGHT_MAX).then_some(waiting)
    }

    /// Seals the next entry, if it is [sealable](Self::sealable). The caller proposes it, and reports to [`Self::landed`].
    pub fn seal(&mut self, now: Time) -> Option<Entry> {
        self.seal_at(usize::MAX, now)
    }

    /// Like [`Self::seal`], but the entry ends with the run that brings it to `enough` records.
    pub(crate) fn seal_at(&mut self, enough: usize, now: Time) -> Option<Entry> {
        let batch = self.group.drive()?.seal_at(enough)?;
        Some(Entry::new(self.leader_term, now.max(self.judged_at), batch))
    }

    /// Whether the requests that wait to be proposed leave no memory for a frame of this lane. A lane with nothing queued may
    /// exceed `bytes_max` by a quarter.
    pub(crate) fn lacks_memory_for(&self, lane: Lane, bytes_max: u64) -> bool {
        let Weight { items, bytes } = self.group.waiting();
        let taken = items.saturating_mul(REQUEST_OVERHEAD_BYTES).saturating_add(bytes) as u64;
        taken >= bytes_max
            && (self.group.waiting_in(lane) > 0 || taken >= bytes_max.saturating_add(bytes_max / 4))
    }

    /// Whether the group commit takes `count` more requests of a lane.
    fn has_room_for(&self, lane: Lane, count: usize) -> bool {
        let after = self.waiting().saturating_add(count);
        // Many tenants' backlogs could fill the reserves, so half of them are for urgent lanes alone.
        let reserved_max = if lane.priority.is_urgent() {
            RESERVED_WAITING_MAX
        } else {
            RESERVED_WAITING_MAX.midpoint(CLIENTS_WAITING_MAX)
        };
        after <= CLIENTS_WAITING_MAX
            || (after <= reserved_max
                && self.group.waiting_in(lane).saturating_add(count) <= LANE_RESERVE)
    }

    pub(crate) fn take_activity(&mut self) -> Activity {
        self.accounts.take_activity()
    }

    /// Queues the requests that account actors have released, unless their frame has already ended.
    fn queue_released(&mut self) {
        while !self.released.is_empty() {
            let (live, late): (Vec<_>, Vec<_>) = std::mem::take(&mut self.released)
                .into_iter()
                .partition(|request| self.frames.is_waiting(request.waiter.frame));
            for request in late {
                self.outgoing.end(&request.away);
                self.land(&request.key, request.waiter, Reply::Failure(Failure::DeadlinePassed));
            }
            self.queue(live);
        }
    }

    /// Queues a cross-shard batch from another group.
    pub fn deliver(
        &mut self,
        number: CrossShardBatchNo,
        cross_shard_batch: CrossShardBatch,
    ) -> Vec<Effect> {
        let CrossShardBatch { count, records, .. } = cross_shard_batch;
        self.join(Lane::INTERNAL, Run { load: Load::CrossShardBatch(number), count, records });
        self.take_effects()
    }

    /// Handles an entry that was applied, or whose proposal failed.
    pub fn landed(&mut self, entry: Entry, result: Result<&Decided, Failure>) -> Vec<Effect> {
        assert_eq!(entry.leader_term, self.leader_term, "the entry belongs to another leader term");
        let mut answers = result.map(said);
        for run in entry.sealed.items {
            match (&mut answers, run.load) {
                (Ok(answers), Load::Requests(requests)) => {
                    self.requests_landed(requests, &run.records, answers);
                }
                (Ok(answers), Load::CrossShardBatch(cross_shard_batch)) => {
                    self.cross_shard_batch_landed(answers.by_ref().take(run.count));
                    self.effects.push(Effect::Delivered { cross_shard_batch, result: Ok(()) });
                }
                (Err(failure), load) => self.fail_load(load, *failure),
            }
        }
        if let Ok(decided) = result {
            self.follow(decided);
        }
        drop(entry.sealed.flight.land());
        self.take_effects()
    }

    /// Handles an applied empty batch, whose timers may have given pending requests their outcomes.
    pub fn time_passed(&mut self, decided: &Decided) -> Vec<Effect> {
        self.follow(decided);
        self.take_effects()
    }

    /// Ends a step, and returns its effects.
    fn take_effects(&mut self) -> Vec<Effect> {
        self.queue_released();
        let parts = self.frames.parts();
        self.effects.extend(parts.into_iter().map(Effect::Answer));
        std::mem::take(&mut self.effects)
    }

    /// Answers the pending requests that became final. Partial answers are sent only at the end of
    /// the step, so a request that is settled within its own entry causes none.
    fn follow(&mut self, decided: &Decided) {
        self.crowd.note_ended(&decided.ended_envelopes);
        for (key, outcome) in &decided.finals {
            self.became_final(key, *outcome);
        }
    }

    fn requests_landed(
        &mut self,
        requests: Requests,
        run: &[u8],
        answers: &mut impl Iterator<Item = (RequestResult, u32)>,
    ) {
        self.outgoing.end(&requests.away);
        for (place, (key, waiter)) in requests.keys.iter().zip(requests.waiters).enumerate() {
            match answers.next().expect("one answer for each request") {
                (RequestResult::Now(answer), share) => {
                    self.land(key, waiter, Reply::of(answer, share));
                }
                (RequestResult::Later { replayed }, _) => self.wait(key, (waiter, replayed)),
                (RequestResult::CardsWaiting, _) => {
                    self.land(key, waiter, Reply::Failure(Failure::CardsWaiting));
                }
                (RequestResult::NeedsOriginal, _) => self.await_original(waiter, run, place),
            }
        }
    }

    fn cross_shard_batch_landed(&mut self, answers: impl Iterator<Item = (RequestResult, u32)>) {
        for answer in answers.filter_map(|(said, _)| said.now()) {
            // A duplicate message does not count as an idempotency hit.
            let answer = Answer { replayed: false, ..answer };
            self.tally.count(Some(Operation::Deliver), &Reply::Answer(answer));
        }
    }

    /// Sends the replies that have waited for leases, and answers the frames whose deadline has passed.
    pub fn tick(&mut self, now_ms: u64) -> Vec<Effect> {
        for (waiter, operation, reply) in self.withheld.release(now_ms) {
            self.answer(waiter, operation, &reply);
        }
        let mut have_gone = false;
        while let Some((frame, tickets)) = self.frames.overdue(now_ms) {
            for ticket in tickets {
                if let Some(run) = self.group.cancel(ticket) {
                    self.fail_load(run.load, Failure::DeadlinePassed);
                }
            }
            self.give_up(frame);
            have_gone = true;
        }
        if have_gone {
            self.pending.drop_ended_frames(|frame| self.frames.is_waiting(frame));
        }
        self.take_effects()
    }

    /// Ends the term. Queued records fail with `never_proposed` and can be retried at once. All
    /// others get `OUTCOME_UNKNOWN`.
    #[must_use]
    pub fn close(&mut self, never_proposed: Failure) -> Vec<Effect> {
        for run in self.group.close() {
            self.fail_load(run.load, never_proposed);
        }
        while let Some(frame) = self.frames.any() {
            self.give_up(frame);
        }
        self.released.clear();
        self.take_effects()
    }

    /// Answers a frame's remaining records with `OUTCOME_UNKNOWN`.
    fn give_up(&mut self, frame: FrameNo) {
        self.tally.count_failed(Failure::OutcomeUnknown, self.frames.missing(frame));
        let answered = self.frames.answer_rest(frame, &Reply::Failure(Failure::OutcomeUnknown));
        self.send(answered);
    }

    /// Admits each record of a frame, and returns those to propose now. The others are answered at
    /// once, joined to an original, or left in an account's mailbox.
    fn sort(
        &mut self,
        number: FrameNo,
        count: usize,
        frame: &FrameIn,
        now: Time,
        books: &impl GroupBooks,
    ) -> Vec<QueuedRequest> {
        let mut go = Vec::with_capacity(count);
        let (mut read, mut offset) = (0_u32, 0_usize);
        for record in records(&frame.records).take(count) {
            let Ok(record) = record else { break };
            let waiter = Waiter { frame: number, position: read };
            read = read.saturating_add(1);
            let start = offset;
            offset = offset.saturating_add(LENGTH_BYTES).saturating_add(record.len());
            let Ok(request) = get_record(record, 0) else {
                self.reply(waiter, None, Failure::InvalidRecord);
                continue;
            };
            let (key, record) = (request.scoped_key(), frame.records.slice(start..offset));
            let shard = match self.shard_of(&request) {
                Ok(shard) => shard,
                Err(failure) => {
                    self.reply(waiter, Some(key.operation), failure);
                    continue;
                }
            };
            if let Some(failure) = frame.refusal
                && !is_exempt(&request.command, failure)
            {
                self.reply(waiter, Some(key.operation), failure);
                continue;
            }
            let target = Target::of(&request).filter(|_| !self.is_from_future(key.key, now));
            go.extend(if let Some(target) = target {
                let claim = Claim { waiter, request, record, shard, target };
                books.with_shard(shard, |books| self.take_claim(claim, now, books))
            } else {
                let priority = frame.lane.priority;
                let admitted =
                    books.with_shard(shard, |it| self.admit(&request, shard, priority, now, it));
                self.submit(waiter, key, record, admitted)
            });
        }
        // A malformed frame may have fewer records than it declares.
        let answered = self.answer_unread(number, read, frame.count);
        self.send(answered);
        go
    }

    /// Answers a request that was not admitted, or sends it to its actor. Returns it if it is to be
    /// proposed now.
    #[inline]
    fn submit(
        &mut self,
        waiter: Waiter,
        key: ScopedKey,
        record: Bytes,
        admitted: Result<Away, Reply>,
    ) -> Option<QueuedRequest> {
        let away = admitted.inspect_err(|reply| self.answer(waiter, key.operation, reply)).ok()?;
        match self.accounts.submit(QueuedRequest { waiter, key, record, away }) {
            Admission::Propose(request) => {
                self.outgoing.begin(&request.away);
                return Some(request);
            }
            Admission::Wait(away) => {
                self.outgoing.begin(&away);
                self.frames.defer(waiter);
            }
            Admission::Join => {}
            Admission::Refuse => self.reply(waiter, Some(key.operation), Failure::Overloaded),
        }
        None
    }

    fn is_from_future(&self, key: Key, now: Time) -> bool {
        self.refuses_future_keys && key.time().is_some_and(|made| made > now.plus_ms(KEY_SKEW_MS))
    }

    /// The shard of a request, if it is in this group. A gateway that has missed a split may send
    /// others.
    fn shard_of(&self, request: &Request) -> Result<u16, Failure> {
        let (command, meta) = (&request.command, self.shards.meta());
        let is_meta = self.group_id.first() == meta;
        if command.is_for_meta() != is_meta {
            return Err(Failure::InvalidRecord);
        }
        let shard = if is_meta { meta } else { self.shards.shard(Slot::of(command.subject())) };
        if self.group_id.has(shard) { Ok(shard) } else { Err(Failure::NoLeader) }
    }

    /// Returns a request's payments to other shards, or its reply if it is not to be proposed.
    fn admit(
        &self,
        request: &Request,
        shard: u16,
        priority: Priority,
        now: Time,
        books: &impl Books,
    ) -> Result<Away, Reply> {
        let away = self.check(request, shard, priority, now, books).map_err(Reply::Failure)?;
        match books.permanent_refusal(request) {
            Some(refusal) => Err(Reply::Answer(Answer { outcome: Err(refusal), replayed: false })),
            // Refuse it here, so that it does not fail an entry that also has a freeze or an audit.
            None if !books.has_room() && !request.command.may_use_reserve() => {
                Err(Reply::Failure(Failure::DiskFull))
            }
            None => Ok(away),
        }
    }

    /// Checks that a request may be proposed, and returns its payments to other shards.
    fn check(
        &self,
        request: &Request,
        shard: u16,
        priority: Priority,
        now: Time,
        books: &impl Books,
    ) -> Result<Away, Failure> {
        let command = &request.command;
        if !ledger::feature::allows(books.level(), || command.level(&products::Business)) {
            return Err(Failure::LevelTooLow);
        }
        if command.asks_tables() && books.told().plus_ms(TABLES_AGE_MS_MAX) < now {
            return Err(Failure::TablesStale);
        }
        // Internal commands are never accepted in a frame, from any sender.
        if request.command.is_internal() {
            return Err(Failure::InvalidRecord);
        }
        // While the clock is behind, fresh keys show that their payments would be dated in the past.
        if self.is_from_future(request.key, now)
            && books.is_clock_behind()
            && !is_exempt(command, Failure::KeyFromFuture)
        {
            return Err(Failure::KeyFromFuture);
        }
        if outgoing::waits_for_messages(command, books) {
            return Err(Failure::PeerBehind);
        }
        let mut away = outgoing::away(command, (self.shards, shard), books);
        if !self.outgoing.has_room(&away, priority, books) {
            return Err(Failure::PeerBehind);
        }
        // A single payment within the group is settled in its own entry, so it reserves no room in
        // the channel.
        if matches!(away.as_slice(), [(channel, 1)] if self.group_id.has(channel.to)) {
            away.clear();
        }
        Ok(away)
    }

    /// Puts requests into the group commit. Consecutive requests of one frame form runs.
    fn queue(&mut self, requests: Vec<QueuedRequest>) {
        let mut requests = requests.into_iter();
        while let Some(first) = requests.next() {
            let frame = first.waiter.frame;
            let mut run = Gathering::new(&first, requests.as_slice());
            while requests.as_slice().first().is_some_and(|next| run.takes(next)) {
                run.push(&requests.next().expect("it was seen"));
            }
            let run = run.finish(self.frames.arrived(frame));
            let lane = self.frames.lane(frame);
            if !self.has_room_for(lane, run.count) {
                self.fail_load(run.load, Failure::Overloaded);
            } else if let Some(ticket) = self.join(lane, run) {
                self.frames.hold_ticket(frame, ticket);
            }
        }
    }

    fn join(&mut self, lane: Lane, run: Run) -> Option<Ticket> {
        let weight = Weight { items: run.count, bytes: run.records.len() };
        match self.group.join_lane(lane, run, weight) {
            Ok(joined) => return Some(joined.ticket),
            Err(Refused::Full(run)) => self.fail_load(run.load, Failure::Overloaded),
            Err(Refused::Closed(run) | Refused::TooLarge(run)) => {
                self.fail_load(run.load, Failure::InvalidRecord);
            }
        }
        None
    }

    /// Answers a request that was in flight, and the duplicates that joined it.
    fn land(&mut self, key: &ScopedKey, waiter: Waiter, reply: Reply) {
        let joined = self.complete(key, waiter);
        self.pending.discard_early(key);
        self.conclude(waiter, key, &reply);
        for other in joined {
            self.conclude(other, key, &repeated(reply));
        }
    }

    /// Marks a request and its duplicates as pending on another shard. `replayed` is true if the
    /// key was already pending, from an earlier leader or a caller that timed out.
    fn wait(&mut self, key: &ScopedKey, (waiter, replayed): (Waiter, bool)) {
        let joined = self.complete(key, waiter);
        let joined = joined.into_iter().map(|other| (other, true));
        let waiters = std::iter::once((waiter, replayed)).chain(joined);
        let waiters = waiters.inspect(|(waiter, _)| self.frames.defer(*waiter));
        if let Some(outcome) = self.pending.wait(*key, waiters) {
            self.became_final(key, outcome);
        }
    }

    /// Answers every caller that waits for a key's outcome.
    fn became_final(&mut self, key: &ScopedKey, outcome: Outcome) {
        let waiters = self.pending.became_final(key, outcome, self.accounts.has(*key));
        for (waiter, replayed) in waiters {
            self.conclude(waiter, key, &Reply::Answer(Answer { outcome, replayed }));
        }
    }

    /// Tells a request's actor that it is no longer in flight, and returns the callers of its
    /// duplicates.
    fn complete(&mut self, key: &ScopedKey, waiter: Waiter) -> Vec<Waiter> {
        let completed = self.accounts.complete(*key, waiter);
        self.crowd.note_completed(key.subject);
        self.released.extend(completed.released);
        completed.copies
    }

    fn fail_load(&mut self, load: Load, failure: Failure) {
        match load {
            Load::Requests(Requests { keys, waiters, away, .. }) => {
                self.outgoing.end(&away);
                for (key, waiter) in keys.iter().zip(waiters) {
                    self.land(key, waiter, Reply::Failure(failure));
                }
            }
            Load::CrossShardBatch(cross_shard_batch) => {
                self.effects.push(Effect::Delivered { cross_shard_batch, result: Err(failure) });
            }
        }
    }

    fn reply(&mut self, waiter: Waiter, kind: Option<Operation>, failure: Failure) {
        let reply = Reply::Failure(failure);
        self.tally.count(kind, &reply);
        let answered = self.frames.answer(waiter, &reply);
        self.send(answered);
    }

    /// Answers a request that was proposed, unless a gateway may still trust a credential that it has ended.
    #[inline]
    fn conclude(&mut self, waiter: Waiter, key: &ScopedKey, reply: &Reply) {
        if self.withheld.keep(key, waiter, reply) {
            self.frames.defer(waiter);
        } else {
            self.answer(waiter, key.operation, reply);
        }
    }

    fn answer(&mut self, waiter: Waiter, kind: Operation, reply: &Reply) {
        self.tally.count(Some(kind), reply);
        let answered = self.frames.answer(waiter, reply);
        self.send(answered);
    }

    /// Answers the records from `read` on, which could not be split, as invalid. Earlier records
    /// are unaffected.
    fn answer_unread(&mut self, frame: FrameNo, read: u32, count: u32) -> Option<Answered> {
        let reply = Reply::Failure(Failure::InvalidRecord);
        let unread = usize::try_from(count.saturating_sub(read)).unwrap_or(usize::MAX);
        self.tally.count_failed(Failure::InvalidRecord, unread);
        (read..count).fold(None, |ended, position| {
            self.frames.answer(Waiter { frame, position }, &reply).or(ended)
        })
    }

    fn send(&mut self, answered: Option<Answered>) {
        self.effects.extend(answered.map(Effect::Answer));
    }
}

/// Whether a command is proposed although its frame is refused. A backup goes on through an upgrade, and under a stale clock so do
/// audits and freezes. None of them moves money.
#[cold]
fn is_exempt(command: &Command, refusal: Failure) -> bool {
    matches!(command, Command::StateCut { .. })
        || (refusal == Failure::KeyFromFuture && command.may_use_reserve())
}

/// Each request's result, with its envelope share or 0.
fn said(decided: &Decided) -> impl Iterator<Item = (RequestResult, u32)> {
    let mut shares = decided.shares.iter().peekable();
    decided.answers.iter().zip(0_u16..).map(move |(said, position)| {
        let share = shares.next_if(|(at, _)| *at == position).map_or(0, |(_, share)| *share);
        (*said, share)
    })
}

/// The reply for a duplicate: the original's, marked as replayed.
fn repeated(reply: Reply) -> Reply {
    match reply {
        Reply::Answer(answer) => Reply::Answer(Answer { replayed: true, ..answer }),
        Reply::Share { posted, share, .. } => Reply::Share { posted, replayed: true, share },
        Reply::Failure(_) => reply,
    }
}

pub(crate) fn refuse(frame: &FrameIn, failure: Failure) -> Effect {
    let count = usize::try_from(frame.count).unwrap_or(0).min(wire::limits::FRAME_REQUESTS_MAX);
    let replies = wire::reply::encode(std::iter::repeat_n(&Reply::Failure(failure), count));
    Effect::Answer(Answered {
        session: frame.session,
        id: frame.id,
        replies,
        places: Vec::new(),
        goes_on: false,
        names_leader: failure == Failure::NoLeader,
    })
}
