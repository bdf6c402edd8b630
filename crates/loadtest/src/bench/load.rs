//! The request scheduler that all connections of a run share. It hands out requests and records
//! their outcomes.
//!
//! A connection takes a request and sends it. The request then gets a final outcome, or is handed
//! back to be retried under the same key, by any connection. A request with an unanswered attempt
//! may have taken effect, so it stays open until it has a final outcome. One that was certainly
//! never proposed can be dropped when the run ends.
//!
//! The measurement ends when no request is open. Requests that are still open [`LIVENESS`] after
//! the last new one are given up, and stay unknown.
//!
//! A request that cannot be sent on time waits here, and that counts in its latency. Those of a
//! surge are dropped instead, since their backlog would carry the overload past its end.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::num::NonZeroU64;
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use super::answers::AttemptResult;
use super::codes::Codes;
use super::failover::Failovers;
use super::flood::{Queues, Traffic};
use super::history::Calls;
use super::intents::Intents;
use super::keys::Keys;
use super::pauses::Pauses;
use super::plan::Until;
use super::reads::EnvelopeAnswer;
use super::rhythm::{Part, RateSchedule};
use super::rush::{self, Envelopes, Rush, Slot, View};
use super::steering::{Press, Steering};
use super::tally::{Second, Slow, Tally, Took, count_in};
use super::template::{Claim, Template, Transfer};
use super::trace::TraceId;
use crate::verify::{Ending, Wanted};

/// All requests must be answered within this time after the last new one. The fault suite gives a
/// healed cluster the same time.
pub(super) const LIVENESS: Duration = Duration::from_secs(60);

/// The pause before a retry. An election takes about a second, and faster retries would only take
/// CPU from it.
const RETRY_AFTER_NS: u64 = 100_000_000;

/// A request that starts at most this late counts as on time.
const ON_TIME_NS: u64 = 5_000_000;

/// The longest that a request of a surge waits for its frame to fill. Frames of whatever is due would be so small that the surge
/// tested the cost of frames, and not the batches that were asked for.
const GATHER_NS: u64 = 4_000_000;

/// A request of a surge is dropped when it has waited this long to be sent.
const SURGE_WAIT_NS: u64 = 500_000_000;

/// The polling interval for a claim whose envelope is not ready.
const CLAIM_AFTER_NS: u64 = 1_000_000;

/// Late claims are numbered from here, so that their keys differ from those of stored requests.
const FIRST_LATE: u64 = 1_000_000_000_000;

pub(super) fn nanos(time: Duration) -> u64 {
    u64::try_from(time.as_nanos()).unwrap_or(u64::MAX)
}

/// Measures the time since the run started.
#[derive(Clone, Copy, Debug)]
pub(super) struct Clock {
    began: Instant,
}

impl Clock {
    pub(super) fn start() -> Self {
        Self { began: Instant::now() }
    }

    pub(super) fn now(self) -> u64 {
        u64::try_from(self.began.elapsed().as_nanos()).unwrap_or(u64::MAX)
    }

    pub(super) fn now_ms(self) -> u64 {
        self.now() / 1_000_000
    }

    /// Like [`Self::sleep_until`], but skips the timer if the time has passed.
    pub(super) async fn sleep_until_later(self, ns: u64) {
        if ns > self.now() {
            self.sleep_until(ns).await;
        }
    }

    /// Sleeps until `ns` nanoseconds after the start.
    pub(super) async fn sleep_until(self, ns: u64) {
        if let Some(then) = self.began.checked_add(Duration::from_nanos(ns)) {
            tokio::time::sleep_until(then.into()).await;
        }
    }
}

/// An open request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Item {
    pub(super) n: u64,
    /// The scheduled time of the first attempt. Latency is measured from here.
    pub(super) start: u64,
    /// Whether an earlier attempt may have taken effect.
    pub(super) may_be_done: bool,
    /// The frame of the last attempt, if it was traced.
    pub(super) traced_in: Option<NonZeroU64>,
    /// The shard that receives it.
    home: u16,
    /// The envelope of a late claim, whose outcome is not stored.
    late: Option<u32>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Turn {
    /// Send the requests that were taken.
    Send,
    /// Wait until this time.
    Wait(u64),
    /// No requests are left, unless one is handed back.
    Over,
}

#[derive(Clone, Debug)]
pub(super) struct Pace {
    pub(super) until: Until,
    /// The start times in an open loop. `None` for a closed loop.
    pub(super) rhythm: Option<RateSchedule>,
    /// Whether to retry requests that certainly had no effect.
    pub(super) retries: bool,
    /// Requests that start before this time count in no latency.
    pub(super) warm_up: u64,
}

/// The scheduler's state and the outcomes so far.
#[derive(Debug)]
pub(super) struct Load {
    pub(super) intents: Intents,
    pub(super) keys: Keys,
    pub(super) tally: Tally,
    pub(super) codes: Codes,
    /// The history of calls. Only small runs keep it.
    pub(super) calls: Calls,
    pub(super) envelopes: Envelopes,
    pub(super) steering: Steering,
    pub(super) failovers: Failovers,
    pub(super) clock: Clock,
    /// Whether requests go on past the planned duration.
    pub(super) is_prolonged: bool,
    /// Requests of the surge that were skipped.
    pub(super) dropped: u64,
    pace: Pace,
    pauses: Pauses,
    queues: Queues,
    told: Vec<u64>,
    retries: BinaryHeap<Reverse<(u64, Item)>>,
    open: u64,
    /// When the last final outcome arrived.
    last_final: u64,
    /// When open requests are given up. Set once no new requests are made.
    gives_up: Option<u64>,
    /// The start and end of each injected fault, in nanoseconds since the run started.
    troubles: Vec<(u64, Option<u64>)>,
    /// Whether a fault has been healed, but requests still start late because of it.
    heals: bool,
}

/// Shared by all connections, on all threads.
#[derive(Clone, Debug)]
pub(super) struct SharedLoad(Arc<Mutex<Load>>);

impl SharedLoad {
    pub(super) fn new(load: Load) -> Self {
        Self(Arc::new(Mutex::new(load)))
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, Load> {
        // A thread that panics fails the run anyway.
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// `None` while it is still shared.
    pub(super) fn into_inner(self) -> Option<Load> {
        Arc::into_inner(self.0)?.into_inner().ok()
    }
}

impl Load {
    pub(super) fn new(
        intents: Intents,
        envelopes: Envelopes,
        keys: Keys,
        pace: Pace,
        calls: Calls,
        clock: Clock,
    ) -> Self {
        let parts = pace.rhythm.as_ref().map_or(0, |rhythm| rhythm.parts().len());
        Self {
            envelopes,
            intents,
            keys,
            tally: Tally::new(parts),
            codes: Codes::default(),
            calls,
            clock,
            steering: Steering::none(),
            failovers: Failovers::default(),
            is_prolonged: false,
            dropped: 0,
            pace,
            pauses: Pauses::of(intents.shards),
            queues: Queues::default(),
            told: Vec::new(),
            retries: BinaryHeap::new(),
            open: 0,
            last_final: 0,
            gives_up: None,
            troubles: Vec::new(),
            heals: false,
        }
    }

    /// Takes up to `max` requests that are due.
    pub(super) fn take(&mut self, max: usize, items: &mut Vec<Item>) -> Turn {
        let now = self.clock.now();
        if self.is_given_up(now) {
            return Turn::Over;
        }
        self.drop_overdue(now);
        self.take_retries(now, max, items);
        if let Some(then) = self.gathered_at(max).filter(|then| *then > now && items.is_empty()) {
            return self.or_next_retry(Turn::Wait(then));
        }
        while items.len() < max {
            match self.next_start(now) {
                Turn::Wait(start) if start <= now => items.push(self.begin(start, now)),
                turn if items.is_empty() => return self.or_next_retry(turn),
                Turn::Wait(_) | Turn::Over | Turn::Send => break,
            }
        }
        Turn::Send
    }

    /// When the next frame of a surge leaves: once it has `max` requests, or after [`GATHER_NS`].
    fn gathered_at(&self, max: usize) -> Option<u64> {
        let (rhythm, surge) = self.pace.rhythm.as_ref().zip(self.surge())?;
        let next = self.scheduled();
        let first = Some(rhythm.start(next)).filter(|first| surge.contains(first))?;
        let last = rhythm.start(next.saturating_add(max as u64).saturating_sub(1));
        Some(last.min(first.saturating_add(GATHER_NS)))
    }

    /// As [`Self::take_ahead`], for a caller of one kind of traffic. Requests of the other kind that come first are queued.
    pub(super) fn take_for(&mut self, traffic: Traffic) -> Result<Item, Turn> {
        if self.intents.flood_from.is_none() {
            return self.take_ahead();
        }
        let now = self.clock.now();
        if self.is_given_up(now) {
            return Err(Turn::Over);
        }
        let flood_begins = self.evening().1.last().map_or(0, |during| during.begins);
        if traffic == Traffic::Flood && now < flood_begins {
            return Err(Turn::Wait(flood_begins));
        }
        loop {
            if let Some(item) = self.queues.of(traffic).pop_front() {
                return Ok(item);
            }
            let item = self.take_ahead()?;
            self.queues.of(self.intents.traffic(item.n)).push_back(item);
        }
    }

    /// Takes one request, even if it is not due yet. The caller must wait until its start.
    fn take_ahead(&mut self) -> Result<Item, Turn> {
        let now = self.clock.now();
        let mut items = Vec::new();
        if self.is_given_up(now) {
            return Err(Turn::Over);
        }
        self.drop_overdue(now);
        self.take_retries(now, 1, &mut items);
        if let Some(item) = items.pop() {
            return Ok(item);
        }
        match self.next_start(now) {
            Turn::Wait(start) => Ok(self.begin(start, now)),
            turn @ (Turn::Over | Turn::Send) => Err(self.or_next_retry(turn)),
        }
    }

    /// `Send` if the next new request is no longer on time, or else when to look again.
    pub(super) fn overdue(&mut self) -> Turn {
        let now = self.clock.now();
        match self.next_start(now) {
            Turn::Wait(start) if start.saturating_add(ON_TIME_NS) <= now => Turn::Send,
            Turn::Wait(start) => Turn::Wait(start.max(now).saturating_add(ON_TIME_NS)),
            turn @ (Turn::Send | Turn::Over) => turn,
        }
    }

    fn drop_overdue(&mut self, now: u64) {
        let Some((rhythm, surge)) = self.pace.rhythm.as_ref().zip(self.surge()) else { return };
        let next = self.scheduled();
        if surge.contains(&rhythm.start(next)) {
            let stale = rhythm.due_by(now.saturating_sub(SURGE_WAIT_NS).min(surge.end));
            self.dropped = self.dropped.saturating_add(stale.saturating_sub(next));
        }
    }

    /// The time of the surge, in nanoseconds after the start.
    pub(super) fn surge(&self) -> Option<Range<u64>> {
        self.pace.rhythm.as_ref()?.surge_time()
    }

    fn take_retries(&mut self, now: u64, max: usize, items: &mut Vec<Item>) {
        while items.len() < max && self.retries.peek().is_some_and(|Reverse((due, _))| *due <= now)
        {
            items.extend(self.retries.pop().map(|Reverse((_, item))| item));
            self.tally.retries = self.tally.retries.saturating_add(1);
        }
    }

    /// `Wait` with the start time of the next new request, or `Over` if there is none.
    fn next_start(&mut self, now: u64) -> Turn {
        if self.gives_up.is_some() {
            return Turn::Over;
        }
        let next = self.scheduled();
        let planned = self.pace.rhythm.as_ref();
        let start = planned.map_or(now, |planned| self.steering.start(planned, next, now));
        let over = match self.pace.until {
            Until::Count(count) => next >= count,
            // Requests that are overdue at the end are dropped, so that the run keeps its duration.
            Until::Time(length) => now.max(start) >= nanos(length) && !self.is_prolonged,
        };
        // A workload that is verified from its history ends when the history is full.
        let needs_history = self.intents.flow.is_some() || self.intents.is_wallet;
        let over = over || needs_history && !self.calls.takes(next);
        let liveness = nanos(LIVENESS);
        // Give up on a cluster that has stopped responding. Otherwise a run with `--count` would
        // never end.
        let is_dead = !self.steering.is_paused() && now.saturating_sub(self.last_final) > liveness;
        if !over && !is_dead {
            let may_begin = self.intents.rush.is_none_or(|rush| self.may_claim(rush, now));
            return Turn::Wait(if may_begin { start } else { now.saturating_add(CLAIM_AFTER_NS) });
        }
        self.gives_up = Some(if is_dead { now } else { now.saturating_add(liveness) });
        Turn::Over
    }

    /// Whether the claim's envelope has been sent. In a closed loop, the viewers must also have
    /// caught up.
    fn may_claim(&self, rush: Rush, now: u64) -> bool {
        let slot = self.slot(now);
        self.envelopes.may_claim(rush, &self.intents, slot)
            && (slot.is_open_loop || !self.envelopes.are_looked_at_too_late())
    }

    const fn slot(&self, now: u64) -> Slot {
        Slot { now, dropped: self.dropped, is_open_loop: self.pace.rhythm.is_some() }
    }

    /// Whether nothing is left that could be sent.
    pub(super) fn is_over(&mut self) -> bool {
        let now = self.clock.now();
        let no_more = self.next_start(now) == Turn::Over;
        no_more && (self.open == 0 || self.is_given_up(now))
    }

    /// Takes the next retry into account, which may be due before the next new request or after the
    /// last one.
    fn or_next_retry(&self, turn: Turn) -> Turn {
        let due = self.retries.peek().map(|Reverse((due, _))| *due);
        match (turn, due) {
            (Turn::Wait(start), Some(due)) => Turn::Wait(start.min(due)),
            (Turn::Over, Some(due)) => Turn::Wait(due),
            (Turn::Send, Some(_)) | (Turn::Wait(_) | Turn::Over | Turn::Send, None) => turn,
        }
    }

    fn begin(&mut self, start: u64, now: u64) -> Item {
        let is_on_time = self.pace.rhythm.is_some() && now.saturating_sub(start) < ON_TIME_NS;
        if self.heals && is_on_time {
            self.end_trouble(now);
        }
        let late = self.envelopes.take_late_claim(&self.intents, self.slot(now));
        let (n, home) = match late.zip(self.intents.rush) {
            Some((envelope, rush)) => (
                FIRST_LATE.saturating_add(self.envelopes.late_claims),
                self.intents.shard(rush.sender(envelope, self.intents.accounts)),
            ),
            None => {
                let n = self.store_next(now);
                (n, self.intents.home(n))
            }
        };
        self.pauses.begun(home, start);
        self.open = self.open.saturating_add(1);
        Item { n, start, may_be_done: false, traced_in: None, home, late }
    }

    /// Makes room for the next request's outcome, and returns its number.
    fn store_next(&mut self, now: u64) -> u64 {
        let n = self.count();
        let now_ms = self.intents.began_ms.saturating_add(now / 1_000_000);
        self.keys.sent(n, now_ms);
        self.told.push(Ending::Unknown.to_u64());
        self.calls.begin(n, now);
        if self.intents.rush.is_some() {
            self.envelopes.claimed();
        }
        n
    }

    pub(super) fn answered(&mut self, item: Item, heard: &AttemptResult, now: u64) {
        self.tally.attempts = self.tally.attempts.saturating_add(1);
        if let Some(envelope) = item.late {
            self.envelopes.check_late_claim(envelope, heard);
        }
        match heard {
            AttemptResult::Posted { transfer, share, .. } => {
                self.envelopes.told(&self.intents, item.n, *share, now);
                self.tally.shared = self.tally.shared.saturating_add((*share).into());
                self.tally.posted = self.tally.posted.saturating_add(1);
                let part = self.part_at(now);
                count_in(&mut self.tally.parts_posted, part);
                self.failovers.posted(item.home, item.start, now);
                self.end(item, Ending::Posted(*transfer), now);
            }
            AttemptResult::Rejected { code, .. } => {
                self.tally.count_rejected(code);
                let code = self.codes.number(code);
                self.end(item, Ending::Rejected(code), now);
            }
            AttemptResult::Failed { code, unknown, retryable } => {
                self.tally.count_failed(code);
                let item = Item { may_be_done: item.may_be_done || *unknown, ..item };
                let code = self.codes.number(code);
                if item.may_be_done || (*retryable && self.pace.retries) {
                    self.hand_back(item, code, now);
                } else {
                    self.end(item, Ending::NotDone(code), now);
                }
            }
        }
    }

    /// Queues a request for a retry, or ends it if the run has given up.
    fn hand_back(&mut self, item: Item, code: u16, now: u64) {
        if !self.is_given_up(now) {
            self.retries.push(Reverse((now.saturating_add(RETRY_AFTER_NS), item)));
            return;
        }
        let ending = if item.may_be_done { Ending::Unknown } else { Ending::NotDone(code) };
        self.end(item, ending, now);
    }

    fn end(&mut self, item: Item, ending: Ending, now: u64) {
        self.open = self.open.saturating_sub(1);
        self.calls.end(item.n, ending, now);
        self.pauses.ended(item.home, now);
        if item.late.is_none() {
            let told = usize::try_from(item.n).ok().and_then(|n| self.told.get_mut(n));
            *told.expect("the request has started") = ending.to_u64();
        }
        match ending {
            Ending::Posted(_) | Ending::Rejected(_) => {
                self.last_final = now;
                // In a closed loop, the first outcome after healing ends the fault's period.
                if self.heals && self.pace.rhythm.is_none() {
                    self.end_trouble(now);
                }
                self.time(item, now);
            }
            Ending::Unknown => self.tally.unknown = self.tally.unknown.saturating_add(1),
            Ending::NotDone(_) => {
                self.tally.not_done = self.tally.not_done.saturating_add(1);
                let part = self.part_at(item.start);
                count_in(&mut self.tally.parts_shed, part);
            }
        }
        if self.open == 0 {
            self.tally.ended_at = now;
        }
    }

    /// Records the latency of a request that got its outcome.
    fn time(&mut self, item: Item, now: u64) {
        let took_us = now.saturating_sub(item.start) / 1_000;
        if item.start < self.pace.warm_up {
            return self.tally.took_in_warm_up(took_us);
        }
        let is_beside = self.intents.hot > 0 && !self.intents.is_hot(item.n);
        let is_flood = self.intents.traffic(item.n) == Traffic::Flood;
        let part = self.part_at(item.start).filter(|_| !is_flood);
        let trace = item.traced_in.map(|frame| TraceId { seed: self.intents.seed, frame });
        let at_ms = item.start / 1_000_000;
        self.tally.note(Slow { request: item.n, at_ms, took_us, trace });
        let is_calm = !self.is_troubled(item.start, now);
        self.tally.took(took_us, Took { is_beside, is_flood, part, is_calm });
    }

    fn part_at(&self, ns: u64) -> Option<usize> {
        self.pace.rhythm.as_ref().map(|rhythm| rhythm.part_at(ns))
    }

    /// Starts a phase whose time was not known in advance.
    pub(super) fn begin_part(&mut self, name: &'static str) {
        if let Some(rhythm) = &mut self.pace.rhythm {
            rhythm.split(name, self.clock.now());
            self.tally.add_part();
        }
    }

    /// Applies a key press. Only an open loop can be steered.
    pub(super) fn steer(&mut self, press: Press) {
        self.steer_at(press, self.clock.now());
    }

    fn steer_at(&mut self, press: Press, now: u64) {
        let Some(planned) = &self.pace.rhythm else { return };
        if self.steering.is_paused() {
            // Nothing was sent during the pause, so it must not count as an unresponsive cluster.
            self.last_final = now;
        }
        let next = self.scheduled();
        self.steering.take(press, planned, next, now);
        if press == Press::Stop {
            self.pace.until = Until::Time(Duration::from_nanos(now));
        }
    }

    /// Records that a fault was injected or healed. Its period ends once it no longer delays
    /// requests.
    pub(super) fn trouble(&mut self, begins: bool) {
        let now = self.clock.now();
        if begins {
            self.end_trouble(now);
            self.troubles.push((now, None));
        }
        self.heals = !begins;
    }

    fn end_trouble(&mut self, now: u64) {
        if let Some((_, end @ None)) = self.troubles.last_mut() {
            *end = Some(now);
        }
        self.heals = false;
    }

    /// Whether the interval overlaps a fault's period.
    fn is_troubled(&self, start: u64, end: u64) -> bool {
        self.troubles.iter().any(|(from, to)| *from <= end && to.is_none_or(|to| start < to))
    }

    /// The planned duration and phases of the run.
    pub(super) fn evening(&self) -> (Duration, &[Part]) {
        let length = match self.pace.until {
            Until::Time(length) => length,
            Until::Count(_) => Duration::ZERO,
        };
        (length, self.pace.rhythm.as_ref().map_or(&[], |rhythm| rhythm.parts()))
    }

    /// Ends the requests that still await a retry, after all connections have stopped.
    pub(super) fn close(&mut self) {
        let now = self.clock.now();
        self.gives_up = Some(0);
        let code = self.codes.number("GIVEN_UP");
        while let Some(Reverse((_, item))) = self.retries.pop() {
            self.hand_back(item, code, now);
        }
        for item in self.queues.take_all() {
            self.hand_back(item, code, now);
        }
        self.tally.pause_max_us = self.pauses.longest() / 1_000;
    }

    /// Closes the current second.
    pub(super) fn tick(&mut self) -> Second {
        let now = self.clock.now();
        self.tally.offered = self.offered(now);
        self.tally.tick(now / 1_000_000)
    }

    /// The requests that were due by `now`. A closed loop offers only what it sends.
    fn offered(&self, now: u64) -> u64 {
        let due_by = |ns| self.steering.due_by(self.pace.rhythm.as_ref()?, ns);
        let due = match self.pace.until {
            Until::Time(length) => due_by(now.min(u64::try_from(length.as_nanos()).unwrap_or(now))),
            Until::Count(count) => due_by(now).min(Some(count)),
        };
        due.unwrap_or(0).max(self.scheduled())
    }

    /// The requests that are due by now. `None` for a closed loop.
    pub(super) fn due(&self) -> Option<u64> {
        self.pace.rhythm.as_ref().map(|_| self.offered(self.clock.now()))
    }

    /// The place of the next request in the schedule.
    pub(super) fn scheduled(&self) -> u64 {
        self.requests().saturating_add(self.dropped)
    }

    /// All requests that have started.
    pub(super) fn requests(&self) -> u64 {
        self.count().saturating_add(self.envelopes.late_claims)
    }

    /// The requests whose outcomes are stored: all but the preset's late claims.
    pub(super) fn count(&self) -> u64 {
        u64::try_from(self.told.len()).expect("a count fits 64 bits")
    }

    /// The number of requests without a final outcome.
    pub(super) const fn open(&self) -> u64 {
        self.open
    }

    /// When open requests are given up, if that is already decided.
    pub(super) const fn gives_up(&self) -> Option<u64> {
        self.gives_up
    }

    fn is_given_up(&self, now: u64) -> bool {
        self.gives_up.is_some_and(|then| now >= then)
    }

    /// Each request's encoded [`Ending`].
    pub(super) fn told(&self) -> &[u64] {
        &self.told
    }

    /// Appends the encoded request to `to`.
    pub(super) fn put(&self, item: &Item, template: &Template, to: &mut Vec<u8>) {
        match self.claim_of(item) {
            Some(claim) => template.put_claim(&claim, to),
            None => template.put(&self.transfer(item.n), to),
        }
    }

    /// An open request's claim, in an envelope workload.
    pub(super) fn claim_of(&self, &Item { n, late, .. }: &Item) -> Option<Claim> {
        match late.zip(self.intents.rush) {
            Some((envelope, rush)) => self.with_ids(
                n,
                rush.late_claim(envelope, self.intents.mark(n), self.intents.accounts),
            ),
            None => self.claim(n),
        }
    }

    /// The claim of request `n`, in an envelope workload.
    pub(super) fn claim(&self, n: u64) -> Option<Claim> {
        self.with_ids(n, self.intents.rush?.claim(n, self.intents.accounts))
    }

    fn with_ids(&self, n: u64, claim: rush::Claim) -> Option<Claim> {
        Some(Claim {
            key: self.keys.of(n),
            envelope: self.envelopes.get(claim.envelope)?,
            receiver: self.intents.account(claim.receiver),
        })
    }

    /// Fills `views` up to `max` with those that are due. Returns whether any are left to send, now
    /// or later.
    pub(super) fn take_views(&mut self, max: usize, views: &mut Vec<View>) -> bool {
        let (now, surge) = (self.clock.now(), self.surge().unwrap_or_default());
        if self.is_given_up(now) {
            return false;
        }
        let wait = |start| if surge.contains(&start) { SURGE_WAIT_NS } else { nanos(LIVENESS) };
        self.envelopes.drop_views(|start| now.saturating_sub(start) > wait(start));
        let due = std::iter::from_fn(|| self.envelopes.take_view(&self.intents));
        views.extend(due.take(max.saturating_sub(views.len())));
        !views.is_empty() || !self.is_over()
    }

    /// Records answered views, which count towards the run's duration. Failed ones are not retried.
    pub(super) fn viewed<'a>(
        &mut self,
        views: impl IntoIterator<Item = (View, &'a EnvelopeAnswer)>,
    ) {
        let now = self.clock.now();
        for (View { envelope, start }, seen) in views {
            self.envelopes.saw(envelope, seen);
            self.tally.ended_at = now;
            if start >= self.pace.warm_up && !self.is_troubled(start, now) {
                self.tally.latency_views.saturating_record(now.saturating_sub(start) / 1_000);
            }
        }
    }

    /// Records the latency of an envelope's send that began at `start`.
    pub(super) fn sent(&mut self, start: u64) {
        let now = self.clock.now();
        if start >= self.pace.warm_up && !self.is_troubled(start, now) {
            self.tally.latency_sends.saturating_record(now.saturating_sub(start) / 1_000);
        }
    }

    pub(super) fn transfer(&self, n: u64) -> Transfer {
        let Wanted { debit, credit, amount } = self.intents.wanted(n);
        Transfer {
            key: self.keys.of(n),
            debit: self.intents.account(debit),
            credit: self.intents.account(credit),
            amount,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::args::KeyOrder;
    use super::*;
    use crate::verify::TransferNumber;

    const NS_PER_S: u64 = 1_000_000_000;

    fn load(until: Until, rate: Option<u64>) -> Load {
        let intents = Intents { seed: 1, accounts: 10, ..Intents::default() };
        let keys = Keys::new(KeyOrder::Ordered, intents);
        Load::new(
            intents,
            Envelopes::none(),
            keys,
            Pace { until, rhythm: rate.map(RateSchedule::steady), retries: true, warm_up: 0 },
            Calls::up_to(0),
            Clock::start(),
        )
    }

    fn posted(n: u64) -> AttemptResult {
        AttemptResult::Posted { transfer: TransferNumber::from_u64(n), replayed: false, share: 0 }
    }

    fn failed(unknown: bool) -> AttemptResult {
        AttemptResult::Failed { code: "NO_LEADER".to_owned(), unknown, retryable: true }
    }

    #[test]
    fn a_closed_loop_makes_what_it_may_and_no_more() {
        let mut load = load(Until::Count(5), None);
        let mut items = Vec::new();
        assert_eq!(load.take(3, &mut items), Turn::Send);
        assert_eq!(load.take(8, &mut items), Turn::Send);
        assert_eq!(items.iter().map(|item| item.n).collect::<Vec<_>>(), [0, 1, 2, 3, 4]);
        assert_eq!(load.take(9, &mut Vec::new()), Turn::Over);
        for item in items {
            load.answered(item, &posted(item.n), 7_000);
        }
        assert_eq!((load.open(), load.tally.posted, load.tally.ended_at), (0, 5, 7_000));
    }

    #[test]
    fn an_open_loop_makes_requests_on_time() {
        let mut load = load(Until::Count(2), Some(1));
        assert_eq!(load.take_ahead().unwrap().start, 0);
        assert_eq!(load.take(9, &mut Vec::new()), Turn::Wait(NS_PER_S));
        let second = load.take_ahead().unwrap();
        assert_eq!((second.n, second.start), (1, NS_PER_S));
        assert_eq!(load.take_ahead(), Err(Turn::Over));
    }

    #[test]
    fn an_unsent_flood_neither_delays_the_others_nor_counts_in_their_latency() {
        let length = Duration::from_secs(1_000);
        let mut load = load(Until::Time(length), None);
        load.pace.rhythm = Some(RateSchedule::flood(1, length));
        load.tally = Tally::new(3);
        load.intents.flood_from = Some(500);
        assert_eq!(load.take_for(Traffic::Flood), Err(Turn::Wait(500 * NS_PER_S)));
        for second in 0..1_000 {
            let item = load.take_for(Traffic::Ordinary).unwrap();
            let Wanted { debit, credit, .. } = load.intents.wanted(item.n);
            assert!(item.start == second * NS_PER_S && debit < 9 && credit < 9, "{item:?}");
            load.answered(item, &posted(item.n), item.start);
        }
        assert_eq!(load.take_for(Traffic::Ordinary), Err(Turn::Over));

        let item = load.queues.of(Traffic::Flood).pop_front().unwrap();
        assert_eq!(load.intents.wanted(item.n).debit, 9);
        load.answered(item, &posted(item.n), item.start);
        let ended: Vec<u64> = load.tally.parts.iter().map(hdrhistogram::Histogram::len).collect();
        assert_eq!((ended, load.tally.latency_flood.len()), (vec![100, 400, 500], 1));
        load.close();
        assert_eq!((load.open(), load.tally.not_done), (0, 4_999));
    }

    #[test]
    fn a_timed_run_sends_only_what_is_due_before_its_end() {
        for (now, due) in [(1_499_999_999, 3_000), (1_500_000_000, 0)] {
            let mut load = load(Until::Time(Duration::from_millis(1_500)), Some(2_000));
            while let Turn::Wait(start) = load.next_start(now) {
                load.begin(start, now);
            }
            assert_eq!(load.count(), due);
            assert_eq!(load.offered(9 * NS_PER_S), 3_000);
        }
    }

    #[test]
    fn only_a_surge_drops_what_has_waited_too_long() {
        let mut load = load(Until::Time(Duration::from_secs(80)), None);
        load.pace.rhythm = Some(RateSchedule::surge(1, 1_000, Duration::from_secs(80)));
        let mut next_ms = |now_s: u64| {
            load.drop_overdue(now_s * NS_PER_S);
            let Turn::Wait(start) = load.next_start(0) else { panic!("the run goes on") };
            load.begin(start, start).start / 1_000_000
        };
        assert_eq!((0..10).map(|_| next_ms(30)).last(), Some(9_000));
        assert_eq!([30, 30, 75, 75].map(next_ms), [29_500, 29_501, 70_000, 71_000]);
        assert_eq!((load.requests(), load.dropped), (14, 59_998));
    }

    #[test]
    fn only_a_surge_waits_for_full_frames() {
        let mut load = load(Until::Time(Duration::from_secs(80)), None);
        load.pace.rhythm = Some(RateSchedule::surge(1, 1_000, Duration::from_secs(80)));
        assert_eq!(load.gathered_at(64), None);
        load.dropped = 10;
        let waits_ms = |max| load.gathered_at(max).map(|at| (at - 10 * NS_PER_S) / 1_000_000);
        assert_eq!([1, 3, 64].map(waits_ms), [Some(0), Some(2), Some(4)]);
    }

    #[test]
    fn the_warm_up_is_left_out_of_the_latencies_but_not_of_the_pauses() {
        let mut load = load(Until::Count(2), Some(1));
        load.pace.warm_up = NS_PER_S;
        for (start, end) in [(0, NS_PER_S / 2), (NS_PER_S, NS_PER_S + 7_000)] {
            let item = load.begin(start, start);
            load.answered(item, &posted(item.n), end);
        }
        load.close();
        let Tally { posted, latency, slowest, pause_max_us, .. } = &load.tally;
        assert_eq!((*posted, latency.max(), slowest.len(), *pause_max_us), (2, 7, 1, 500_000));
        assert!(load.tick().max_us >= 500_000);
    }

    #[test]
    fn an_open_loop_keeps_its_mix_when_no_envelope_can_be_sent() {
        let festival = Some(rush::Festival::new(Some(1), 20, rush::Lateness::MINUTE, None));
        let rush = Rush { shares: 1, claims: 20, views: 10, together: 1, festival };
        let started = |rate| {
            let mut load = load(Until::Count(1_000), rate);
            load.intents.rush = Some(rush);
            let sent =
                ledger::OrderId::new(ledger::AccountKind::Envelope, 1 << 80, ledger::Slot::of(0));
            load.envelopes = Envelopes::new(vec![sent.into()]);
            let first = load.begin(0, 0);
            load.answered(first, &posted(0), 0);
            let mut go_on = || {
                matches!(load.next_start(0), Turn::Wait(at) if at != CLAIM_AFTER_NS)
                    .then(|| load.begin(0, 0))
            };
            std::iter::from_fn(&mut go_on).for_each(drop);
            (load.requests(), load.envelopes.views_offered)
        };
        assert_eq!(started(None), (1, 10), "a closed loop waits");
        // One claim in ten should have raced, and each of those brings five views.
        assert_eq!(started(Some(7)), (1_000, 10 + 99 * 5));
    }

    #[test]
    fn a_steered_run_pauses_changes_its_rate_and_stops_without_giving_anything_up() {
        let mut load = load(Until::Time(Duration::from_secs(600)), Some(4));
        let open = load.begin(0, 0);
        load.steer_at(Press::Pause, 1);
        let later = 100 * NS_PER_S;
        assert!(matches!(load.next_start(later), Turn::Wait(then) if then > later));
        load.steer_at(Press::Faster, later);
        load.steer_at(Press::Pause, later);
        let Turn::Wait(start) = load.next_start(later) else {
            panic!("a pause must not end the run")
        };
        assert!(start > later, "paused requests are not caught up");
        load.begin(start, start);
        assert_eq!(load.next_start(start), Turn::Wait(start + NS_PER_S / 5));

        load.steer_at(Press::Stop, start);
        assert_eq!(load.next_start(start), Turn::Over);
        load.answered(open, &failed(true), start);
        assert_eq!((load.open(), load.retries.len(), load.tally.unknown), (2, 1, 0));

        let mut summary = crate::bench::summary::Summary::default();
        summary.steered = load.steering.steered().to_vec();
        let json = serde_json::to_value(&summary).unwrap();
        let percents = [0, 1, 2, 3].map(|n| json["steered"][n]["rate_percent"].as_u64().unwrap());
        assert_eq!(percents, [0, 0, 125, 0]);
        let objective: crate::bench::slo::Objective = "unknown<=0".parse().unwrap();
        assert!(objective.missed(&summary).unwrap().contains("steered"));
    }

    #[test]
    fn an_unknown_outcome_is_retried_and_stays_unknown() {
        let mut load = load(Until::Count(1), None);
        let mut items = Vec::new();
        load.take(1, &mut items);
        load.answered(items[0], &failed(true), 0);
        assert_eq!((load.open(), load.told()[0]), (1, Ending::Unknown.to_u64()));
        let due = RETRY_AFTER_NS;
        assert_eq!(load.or_next_retry(Turn::Over), Turn::Wait(due));
        items.clear();
        load.take_retries(due, 9, &mut items);
        assert!(items[0].may_be_done);
        // A later "not proposed" does not resolve the first attempt's unknown outcome.
        load.answered(items[0], &failed(false), due);
        items.clear();
        load.take_retries(due * 2, 9, &mut items);
        assert!(items[0].may_be_done);
        load.answered(items[0], &posted(3), due * 2);
        assert_eq!((load.open(), load.tally.retries, load.tally.unknown), (0, 2, 0));
        assert_eq!(load.tally.attempts, 3);
    }

    #[test]
    fn without_retries_only_what_may_have_been_done_is_sent_again() {
        let mut load = load(Until::Count(2), None);
        load.pace.retries = false;
        let mut items = Vec::new();
        load.take(2, &mut items);
        load.answered(items[0], &failed(false), 0);
        load.answered(items[1], &failed(true), 0);
        assert_eq!((load.open(), load.tally.not_done, load.retries.len()), (1, 1, 1));
    }

    #[test]
    fn a_run_without_responses_ends() {
        let mut load = load(Until::Count(1), None);
        assert!(!load.is_over());
        let long_after = u64::try_from(LIVENESS.as_nanos()).unwrap() + 1;
        assert_eq!(load.next_start(long_after), Turn::Over);
        assert!(load.is_over());
    }

    #[test]
    fn abandoned_requests_end_as_unknown_or_not_done() {
        let mut load = load(Until::Count(2), None);
        let mut items = Vec::new();
        load.take(2, &mut items);
        load.answered(items[0], &failed(true), 0);
        load.answered(items[1], &failed(false), 0);
        load.close();
        assert_eq!((load.open(), load.tally.unknown, load.tally.not_done), (0, 1, 1));
        assert_eq!(load.told()[0], Ending::Unknown.to_u64());
        assert!(matches!(Ending::from_u64(load.told()[1]), Ending::NotDone(_)));
    }
}
