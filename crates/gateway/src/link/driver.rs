//! The task that sends a link's frames to the leader and delivers the replies.
//!
//! A frame is sent at once if none is in flight. Up to a few more are pipelined when enough
//! requests are waiting. A request that waits for another shard, or for its turn at an account,
//! gets a *deferred* reply: the rest of its frame is answered first, and the frame stops counting
//! against the in-flight limit. While the leader is slow, that limit holds for each priority (`queue.rs`).
//!
//! When a stream ends, the requests in flight are *perhaps proposed*. They are resent first on the
//! next stream with the same keys, so the outcome is the same as if the stream had not broken. A
//! stream serves one group, and is closed when that group splits or merges.
//!
//! All groups share the gateway's budget, and a few large calls can fill it. So once it is half full, they stop waiting for a group that
//! has stalled.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use futures::future::Fuse;
use futures::{FutureExt, StreamExt};
use group_commit::Lane;
use ledger::{GroupId, Plant};
use runtime::{Instant, sleep_until};
use wire::Failure;
use wire::proto::cluster::{FrameAnswer, Leader};

use super::Suspicion;
use super::frame::Frame;
use super::queue::{Queue, Window};
use super::routes::Routes;
use super::search::{Search, pause};
use crate::budget::Budget;
use crate::dial::Wire;
use crate::meter::Meter;
use crate::priority::URGENT_FOR;

/// How long to wait for replies to frames in flight after a node reports that it is not the leader.
/// A reply saves a resend, but queued requests wait meanwhile.
const LEAVE_AFTER: Duration = Duration::from_millis(50);

/// A node's timeout is shorter than the caller's by at most this margin, so that its reply arrives
/// in time.
const MARGIN_MAX: Duration = Duration::from_millis(20);

/// A stream counts as broken if a frame is unanswered this long after its last deadline. A healthy
/// node answers every frame by that deadline.
const OVERDUE: Duration = Duration::from_secs(1);

/// The longest that a small batch waits for more requests while a frame is in flight: a few round
/// trips on a fast network. On a slow one, the batch is sent before the reply arrives.
const GATHER_MAX: Duration = Duration::from_millis(10);

/// An urgent priority that shares a slow leader with others gets this many times the in-flight limit. Its frames make no
/// entries of their own there, so gathering them would only add to their wait.
pub(super) const OVERTAKING_FRAMES: usize = 4;

/// The most deferred frames, per shard of the group, that are exempt from the in-flight limit. More
/// than this means that other groups are in trouble, and more frames would not help.
const DEFERRED_FRAMES_MAX: usize = 1_024;

/// How long a leader that has stepped down is still reported as the leader. Otherwise a split of
/// the only group would make every gateway unready.
const HAND_OVER_MAX: Duration = Duration::from_secs(1);

/// A stream that has lasted this long had a real leader, even if it carried no request.
const STEADY_AFTER: Duration = Duration::from_secs(1);

/// A leader that returns no outcome for this long is asked whether it still leads. A partitioned
/// leader cannot learn of its successor from its peers.
const DOUBT_AFTER: Duration = Duration::from_secs(1);

/// The same for a stream without requests. Otherwise a gateway that is cut off together with its leaders would stay ready.
const IDLE_DOUBT_AFTER: Duration = Duration::from_secs(5);

/// A leader has a backlog if a frame takes this much longer than the stream's fastest.
const SLOW_BY: Duration = Duration::from_millis(25);

/// How long it then counts as slow.
const SLOW_FOR: Duration = Duration::from_secs(1);

/// A group that has had no leader or given no outcome for this long has stalled. An election takes less.
pub(crate) const STALLED_AFTER: Duration = Duration::from_secs(3);

/// Drives the link of the group whose first shard is `shard`. It sleeps while there is no such
/// group.
#[derive(Debug)]
pub(super) struct Driver {
    shard: u16,
    /// The group of the current or last stream.
    group: GroupId,
    routes: Arc<Routes>,
    search: Arc<Search>,
    in_flight: VecDeque<(u64, Frame)>,
    in_flight_max: usize,
    next_id: u64,
    hint: Option<Leader>,
    /// Attempts to find a leader since the last outcome.
    failed: u32,
    /// When to close a stream whose node is no longer the leader.
    leave_at: Option<Instant>,
    /// When to check on the leader, unless an outcome arrives first.
    doubt_at: Option<Instant>,
    /// When the stream was opened.
    opened: Instant,
    /// The stream's shortest round trip, which tells distance from a backlog.
    fastest: Option<Duration>,
    slow_until: Option<Instant>,
    urgent_until: Option<Instant>,
    /// Since when the driver has waited for a leader, or for the next outcome.
    waits_since: Option<Instant>,
    budget: Arc<Budget>,
    meter: Arc<Meter>,
}

/// Why a stream is closed.
enum Leave {
    /// The stream broke, or the node sent an invalid reply.
    Broken,
    /// The node is not the leader, or the group has ended.
    NotLeader,
}

impl Driver {
    pub(super) fn new(search: Search, budget: Arc<Budget>, meter: Arc<Meter>) -> Self {
        Self {
            shard: search.shard,
            group: GroupId::single(search.shard),
            routes: Arc::clone(&search.routes),
            in_flight: VecDeque::new(),
            in_flight_max: search.frames_in_flight,
            search: Arc::new(search),
            next_id: 0,
            hint: None,
            failed: 0,
            leave_at: None,
            doubt_at: None,
            opened: Instant::now(),
            fastest: None,
            slow_until: None,
            urgent_until: None,
            waits_since: None,
            budget,
            meter,
        }
    }

    /// Runs until it is dropped.
    pub(super) async fn run(mut self) {
        let shard = self.shard;
        loop {
            let Some((stream, group)) = self.find().await else {
                (self.failed, self.hint) = (0, None);
                self.until(None).await;
                continue;
            };
            let (node, began) = (stream.node, Instant::now());
            tracing::info!(shard, shards = %group, node, "found the group's leader");
            (self.group, self.opened, self.fastest) = (group, began, None);
            self.routes.publish(group, Some(node));
            match self.run_stream(stream).await {
                Leave::Broken => {
                    tracing::warn!(shard, node, "the stream to the leader broke");
                    self.routes.publish(group, None);
                }
                Leave::NotLeader => tracing::info!(shard, node, "the node does not lead any more"),
            }
            if Instant::now().saturating_duration_since(began) >= STEADY_AFTER {
                self.failed = 0;
            }
            self.recall();
            self.routes.disconnect(group);
        }
    }

    /// Looks for the leader until it is connected. `None` once no group begins with this shard.
    async fn find(&mut self) -> Option<(Wire, GroupId)> {
        let began = Instant::now();
        self.waits_since = Some(began);
        loop {
            let known = self.own_group()?;
            self.give_way(Instant::now());
            if Instant::now().saturating_duration_since(began) >= HAND_OVER_MAX {
                self.routes.publish(known, None);
            }
            let search = Arc::clone(&self.search);
            let looking = search.leader(self.hint.take(), self.failed);
            self.failed = self.failed.saturating_add(1);
            tokio::pin!(looking);
            let found = loop {
                tokio::select! {
                    biased;
                    found = &mut looking => break found,
                    () = self.wait_without_leader() => {}
                }
                self.own_group()?;
            };
            if let Some((stream, group)) = found {
                while self.own_group()? == group {
                    if self.routes.connect(group, stream.node) {
                        return Some((stream, group));
                    }
                    self.wait_without_leader().await;
                }
            }
            // A new group is about to elect its leader.
            if self.own_group()?.supersedes(known) {
                self.failed = 1;
            }
        }
    }

    fn own_group(&self) -> Option<GroupId> {
        Some(self.routes.group(self.shard)).filter(|group| group.first() == self.shard)
    }

    fn queue<T>(&self, take: impl FnOnce(&mut Queue) -> T) -> T {
        self.routes.with_queue(self.shard, take)
    }

    /// Waits for a wake-up or a deadline, and fails the expired requests.
    async fn wait_without_leader(&mut self) {
        let deadline = self.queue(|queue| queue.deadline());
        self.until(deadline).await;
        self.expire(Failure::NoLeader);
    }

    /// Sends frames and receives replies until the stream must be closed.
    async fn run_stream(&mut self, mut stream: Wire) -> Leave {
        self.queue(|queue| queue.suspicion = None);
        self.expect_decision(Instant::now());
        let mut doubt = Fuse::terminated();
        loop {
            let now = Instant::now();
            if self.doubt_at.is_some_and(|at| at <= now) {
                self.expect_decision(now);
                let (search, node) = (Arc::clone(&self.search), stream.node);
                doubt = async move { search.has_stepped_down(node).await }.boxed().fuse();
            }
            if let Some(leave) = self.turn(&stream, now) {
                return leave;
            }
            tokio::select! {
                biased;
                answer = stream.answers.next() => match answer {
                    Some(Ok(answer)) => {
                        if self.handle_answer(&answer).is_none() {
                            return Leave::Broken;
                        }
                    }
                    Some(Err(_)) | None => return Leave::Broken,
                },
                has_stepped_down = &mut doubt => if has_stepped_down {
                    return Leave::NotLeader;
                },
                () = self.until(self.due(now)) => {}
            }
        }
    }

    fn expect_decision(&mut self, now: Instant) {
        let after = if self.in_flight.is_empty() { IDLE_DOUBT_AFTER } else { DOUBT_AFTER };
        self.doubt_at = now.checked_add(after);
    }

    /// Expires requests, checks the stream's health, and sends what is ready. `Some` closes the
    /// stream.
    fn turn(&mut self, stream: &Wire, now: Instant) -> Option<Leave> {
        if self.in_flight.is_empty() {
            self.waits_since = None;
        }
        self.expire(Failure::DeadlinePassed);
        self.heed_suspicion(stream.node);
        if self.routes.group(self.shard) != self.group {
            self.leave(None, now);
        }
        let overdue = |(_, frame): &(u64, Frame)| {
            frame.latest.checked_add(OVERDUE).is_some_and(|at| at <= now)
        };
        if self.in_flight.iter().any(overdue) {
            return Some(Leave::Broken);
        }
        match self.leave_at {
            Some(at) if at <= now || self.in_flight.is_empty() => return Some(Leave::NotLeader),
            Some(_) => return None,
            None => {}
        }
        while let Some(frame) = self.next_frame(now) {
            if let Some(leave) = self.send(stream, frame, now) {
                return Some(leave);
            }
        }
        None
    }

    fn next_frame(&self, now: Instant) -> Option<Frame> {
        let mut open = self.windows(now).filter(|window| self.may_send(*window, now));
        open.find_map(|window| self.queue(|queue| queue.next(window, now)))
    }

    fn windows(&self, now: Instant) -> impl Iterator<Item = Window> {
        let is_slow = self.is_slow(now);
        self.queue(|queue| queue.windows(is_slow))
    }

    fn is_slow(&self, now: Instant) -> bool {
        self.slow_until.is_some_and(|until| now < until)
            || self.slow_at().is_some_and(|at| at <= now)
    }

    /// When the oldest frame that the leader works on shows that it has a backlog.
    fn slow_at(&self) -> Option<Instant> {
        let (_, oldest) = self.in_flight.iter().find(|(_, frame)| !frame.is_deferred)?;
        oldest.sent?.checked_add(self.fastest.unwrap_or_default().saturating_add(SLOW_BY))
    }

    fn in_flight(&self, window: Window) -> impl DoubleEndedIterator<Item = &Frame> + Clone {
        self.in_flight
            .iter()
            .map(|(_, frame)| frame)
            .filter(move |frame| window.has(frame.lane.priority))
    }

    /// The number of a window's frames that count against the in-flight limit, and when the last one was sent.
    fn worked_on(&self, window: Window) -> (usize, Option<Instant>) {
        let frames = self.in_flight(window);
        let (all, deferred) = frames.clone().fold((0_usize, 0_usize), |(all, deferred), frame| {
            (all.saturating_add(1), deferred.saturating_add(frame.is_deferred.into()))
        });
        let deferred_max = DEFERRED_FRAMES_MAX.saturating_mul(self.group.shards().len());
        let last = frames.rev().find(|frame| !frame.is_deferred).and_then(|frame| frame.sent);
        (all.saturating_sub(deferred.min(deferred_max)), last)
    }

    /// Whether to send another frame: at once if none is in flight, else when enough is queued or
    /// the reply is slow.
    fn may_send(&self, window: Window, now: Instant) -> bool {
        match self.worked_on(window) {
            (0, _) => true,
            (count, _) if self.overtakes(window) => {
                count < self.in_flight_max.saturating_mul(OVERTAKING_FRAMES)
            }
            (count, _) if count >= self.in_flight_max => false,
            (_, last) => {
                let is_late = last.and_then(|last| last.checked_add(GATHER_MAX)) <= Some(now);
                let frames = self.in_flight(window).filter(|frame| !frame.is_deferred);
                let requests = frames.map(Frame::len).sum();
                is_late || self.queue(|queue| queue.is_worthwhile(window, requests))
            }
        }
    }

    fn overtakes(&self, window: Window) -> bool {
        let is_passed = |frame: &Frame| !frame.is_deferred && !frame.lane.priority.is_urgent();
        matches!(window, Window::Only(priority) if priority.is_urgent())
            && self.in_flight(Window::All).any(is_passed)
    }

    /// Sends a frame. `Some` if the stream does not accept it.
    fn send(&mut self, stream: &Wire, mut frame: Frame, now: Instant) -> Option<Leave> {
        self.next_id = self.next_id.wrapping_add(1);
        if frame.lane.priority.is_urgent() {
            self.urgent_until = now.checked_add(URGENT_FOR);
        }
        self.queue(|queue| queue.keep_frames_small(self.urgent_until > Some(now)));
        let left = frame.latest.saturating_duration_since(now);
        let margin = left.checked_div(10).unwrap_or(left).min(MARGIN_MAX);
        let left = left.saturating_sub(margin).as_millis();
        let message = wire::proto::cluster::Frame {
            id: self.next_id,
            shard: self.shard.into(),
            timeout_ms: u32::try_from(left).unwrap_or(u32::MAX),
            count: u32::try_from(frame.len()).expect("a frame has a bound"),
            records: frame.records.clone(),
            traceparents: frame.traces().filter_map(|(traced, _)| traced.parent()).collect(),
            in_parts: true,
            priority: frame.lane.priority.number(),
            tenant: frame.lane.tenant,
            level: ledger::LEVEL_MAX,
        };
        self.meter.sent(if frame.sends > 0 { frame.len() } else { 0 });
        frame.sends = frame.sends.saturating_add(1);
        frame.sent = Some(now);
        self.waits_since.get_or_insert(now);
        self.in_flight.push_back((self.next_id, frame));
        self.doubt_at = self.doubt_at.into_iter().chain(now.checked_add(DOUBT_AFTER)).min();
        stream.frames.try_send(message).err().map(|_| Leave::Broken)
    }

    /// Handles a full or partial reply. `None` if it is invalid, which breaks the stream.
    fn handle_answer(&mut self, answer: &FrameAnswer) -> Option<()> {
        let is_its = |(id, _): &(u64, Frame)| *id == answer.id || Plant::AnswerInTurn.is_on();
        let at = self.in_flight.iter().position(is_its)?;
        let (_, frame) = self.in_flight.get_mut(at)?;
        let replies = frame.read(answer)?;

        let now = Instant::now();
        let served = (frame.lane, frame.begun);
        if let Some(sent) = frame.sent.filter(|_| !frame.is_deferred) {
            let took = now.saturating_duration_since(sent);
            let fastest = *self.fastest.insert(self.fastest.map_or(took, |it| it.min(took)));
            if took > fastest.saturating_add(SLOW_BY) {
                self.slow_until = now.checked_add(SLOW_FOR);
            }
            self.meter.heard(took);
            frame.traces().for_each(|(traced, shard)| traced.heard(sent, frame.sends, shard));
        }
        let heard = frame.hear(&replies, now);
        let rest = if answer.goes_on {
            frame.is_deferred = true;
            frame.apart(&replies)
        } else {
            self.in_flight.remove(at)?.1.rest()
        };
        if heard.answered {
            self.failed = 0;
            self.expect_decision(now);
            self.waits_since = Some(now);
        }
        self.review_shedding(served, now);
        let is_regrouped = answer.group_id.is_some_and(|bits| bits != self.group.to_bits());
        if is_regrouped {
            self.routes.learn(self.shard, answer.group_id);
        }
        if heard.not_leader || is_regrouped {
            self.leave(answer.leader.clone(), now);
        }
        if let Some(mut rest) = rest {
            // Back off unless the leader has changed, because the node is overloaded or draining.
            let wait = if heard.not_leader { Duration::ZERO } else { pause(rest.sends.into()) };
            rest.not_before = now.checked_add(wait);
            self.routes.requeue(rest, Queue::push_again);
        }
        Some(())
    }

    /// Resends and deferred requests wait for one account or one peer, and say nothing about their lane.
    fn review_shedding(&self, served: (Lane, Instant), now: Instant) {
        let is_slow = self.is_slow(now);
        let unanswered = self.in_flight(Window::All).filter(|it| !it.is_deferred && it.sends == 1);
        self.queue(|queue| {
            if is_slow || queue.is_shedding() {
                queue.review_shedding(served, unanswered, self.opened, now);
            }
        });
    }

    /// Stops sending to a node that is not the leader, and schedules the stream's closing.
    fn leave(&mut self, instead: Option<Leader>, now: Instant) {
        self.hint = instead.or_else(|| self.hint.take());
        if self.leave_at.is_none() {
            self.leave_at = now.checked_add(LEAVE_AFTER);
        }
    }

    fn heed_suspicion(&mut self, node: u64) {
        let suspicion = self.queue(|queue| queue.suspicion.take());
        if let Some(Suspicion { node: suspect, instead }) = suspicion
            && suspect == node
        {
            self.leave(instead, Instant::now());
        }
    }

    /// Requeues the frames that were in flight on a closed stream.
    fn recall(&mut self) {
        (self.leave_at, self.doubt_at) = (None, None);
        self.queue(Queue::stop_shedding);
        while let Some((_, mut frame)) = self.in_flight.pop_back() {
            frame.lose();
            if let Some(rest) = frame.rest() {
                self.routes.requeue(rest, Queue::recall);
            }
        }
    }

    /// Fails the expired requests. Those that were never sent get `otherwise`.
    fn expire(&mut self, otherwise: Failure) {
        let now = Instant::now();
        for (_, frame) in &mut self.in_flight {
            frame.expire(now, if_in_flight());
        }
        self.queue(|queue| queue.expire(now, otherwise));
        self.give_way(now);
    }

    /// Fails the requests of large calls if the group has stalled, and other groups need their room.
    fn give_way(&mut self, now: Instant) {
        let is_stalled = |since| now.saturating_duration_since(since) >= STALLED_AFTER;
        if self.waits_since.is_some_and(is_stalled)
            && self.budget.is_crowded()
            && self.routes.has_other_leader(self.shard)
        {
            for (_, frame) in &mut self.in_flight {
                frame.fail(|call| call.is_large, if_in_flight());
            }
            self.queue(|queue| queue.fail_large_calls(Failure::NoLeader));
        }
    }

    /// The next time at which a timer of the open stream is due.
    fn due(&self, now: Instant) -> Option<Instant> {
        let frames = self.in_flight(Window::All);
        let deadlines = frames.clone().filter_map(|frame| frame.earliest);
        let overdue = frames.filter_map(|frame| frame.latest.checked_add(OVERDUE));
        let sends = self.windows(now).filter_map(|window| self.next_send(window));
        let own = self.leave_at.into_iter().chain(self.doubt_at).chain(sends);
        deadlines.chain(overdue).chain(own).chain(self.queue(|queue| queue.deadline())).min()
    }

    /// When a window in which requests wait may send, even without a reply.
    fn next_send(&self, window: Window) -> Option<Instant> {
        let (worked_on, last) = self.worked_on(window);
        if self.leave_at.is_some() {
            return None;
        }
        // At the in-flight limit, the end of a backoff changes nothing. But a shared window divides when the leader is slow.
        if worked_on >= self.in_flight_max {
            return self.slow_at().filter(|_| window == Window::All);
        }
        let (pause_end, unsent) =
            self.queue(|queue| (queue.pause_end(window), queue.unsent(window)));
        let gathered = last.filter(|_| unsent > 0).and_then(|last| last.checked_add(GATHER_MAX));
        pause_end.into_iter().chain(gathered).min()
    }

    /// Sleeps until `due`, or until a request is queued.
    async fn until(&self, due: Option<Instant>) {
        let then = async {
            match due {
                Some(at) => sleep_until(at).await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            biased;
            () = self.routes.signals(self.shard).wake.notified() => {}
            () = then => {}
        }
    }
}

/// The failure for a request that expires in flight.
fn if_in_flight() -> Failure {
    if Plant::ExpireFlight.is_on() { Failure::DeadlinePassed } else { Failure::OutcomeUnknown }
}
