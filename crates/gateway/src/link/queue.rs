//! One link's queue: what goes into the next frame, and which lanes are shed.
//!
//! While the leader answers quickly, everything that waits shares a frame, because each frame may cost a log entry. But a frame is
//! answered only when its last record is. So once the leader has a backlog, each lane gets frames of its own, and each priority its
//! own limit of frames in flight. The leader then decides between them, for all gateways.

use std::collections::BTreeSet;
use std::sync::Arc;

use group_commit::{Lane, Priority};
use ledger::Request;
use runtime::Instant;
use wire::Failure;

use super::frame::{Draft, Frame};
use super::lanes::Lanes;
use super::{Suspicion, Unqueued};
use crate::priority::SHED_AFTER;
use crate::write::Call;

/// This many queued requests justify another frame beside one in flight. Each frame becomes a log
/// entry, whose write, sync and messages cost a replica as much as applying some hundred requests.
const WORTHWHILE: usize = 128;

/// More queued requests than one entry takes are a backlog, whatever the leader has shown so far.
const SHARED_MAX: usize = ledger::batch::BATCH_REQUESTS_MAX;

/// Tenants with fewer queued requests share a frame even then, or thousands of them would wait for each other's round trips.
const FEW: usize = 16;

/// The requests that share frames, and a limit of frames in flight.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Window {
    All,
    Only(Priority),
}

impl Window {
    pub(super) fn has(self, priority: Priority) -> bool {
        self == Self::All || self == Self::Only(priority)
    }
}

/// The requests that wait to be sent. The gateway's budget bounds them.
#[derive(Debug, Default)]
pub(super) struct Queue {
    priorities: [Lanes; Priority::COUNT],
    /// The lanes that take no new requests. One without a tenant stands for its whole priority.
    shed: BTreeSet<Lane>,
    /// Whether a large call was queued since the last [`Self::fail_large_calls`].
    has_new_large_call: bool,
    /// A read's report that the leader may have changed.
    pub(super) suspicion: Option<Suspicion>,
}

impl Queue {
    pub(super) fn push(
        &mut self,
        shard: u16,
        request: &Request,
        priority: Priority,
        call: &Arc<Call>,
        place: usize,
    ) -> Result<(), Unqueued> {
        let lane = Lane::new(priority, request.tenant.0);
        if self.sheds(lane) {
            return Err(Unqueued::Shed);
        }
        self.has_new_large_call |= call.is_large;
        let pushed = priority.of_mut(&mut self.priorities).push(lane, shard, request, call, place);
        pushed.map_err(|_| Unqueued::TooLarge)
    }

    #[inline]
    pub(super) fn sheds(&self, lane: Lane) -> bool {
        !self.shed.is_empty()
            && (self.shed.contains(&lane) || self.shed.contains(&Lane { tenant: None, ..lane }))
    }

    pub(super) fn keep_frames_small(&mut self, is_kept: bool) {
        for lanes in &mut self.priorities {
            lanes.keeps_frames_small = is_kept;
        }
    }

    pub(super) fn push_again(&mut self, frame: Frame) {
        self.has_new_large_call |= frame.has_large_call();
        frame.lane.priority.of_mut(&mut self.priorities).push_again(frame);
    }

    pub(super) fn recall(&mut self, frame: Frame) {
        self.has_new_large_call |= frame.has_large_call();
        frame.lane.priority.of_mut(&mut self.priorities).recall(frame);
    }

    pub(super) fn take_over(&mut self, frame: Frame) {
        self.has_new_large_call |= frame.has_large_call();
        frame.lane.priority.of_mut(&mut self.priorities).take_over(frame);
    }

    pub(super) fn into_frames(self) -> impl Iterator<Item = Frame> {
        self.priorities.into_iter().flat_map(Lanes::into_frames)
    }

    /// The windows in which requests wait, most urgent first.
    pub(super) fn windows(&self, is_leader_slow: bool) -> impl Iterator<Item = Window> + use<> {
        let waits = self.priorities.each_ref().map(|it| it.unsent() > 0 || it.has_frames());
        let is_shared = !is_leader_slow && self.unsent(Window::All) <= SHARED_MAX;
        let own = Priority::ALL.into_iter().filter(move |it| !is_shared && *it.of(&waits));
        own.map(Window::Only).chain((is_shared && waits.contains(&true)).then_some(Window::All))
    }

    fn within(&self, window: Window) -> impl Iterator<Item = &Lanes> {
        let all = Priority::ALL.into_iter().zip(&self.priorities);
        all.filter_map(move |(priority, lanes)| window.has(priority).then_some(lanes))
    }

    /// The requests that were never sent.
    pub(super) fn unsent(&self, window: Window) -> usize {
        self.within(window).map(Lanes::unsent).sum()
    }

    /// Whether enough is queued for another frame, given `in_flight` requests. A group with few
    /// callers never gathers [`WORTHWHILE`] requests, and each would wait for the previous frame.
    /// So it is also enough to have as many queued as are in flight.
    pub(super) fn is_worthwhile(&self, window: Window, in_flight: usize) -> bool {
        self.within(window).any(Lanes::has_frames)
            || self.unsent(window) >= in_flight.clamp(1, WORTHWHILE)
    }

    pub(super) fn next(&mut self, window: Window, now: Instant) -> Option<Frame> {
        let all = match window {
            Window::All => &mut self.priorities[..],
            Window::Only(priority) => std::slice::from_mut(priority.of_mut(&mut self.priorities)),
        };
        if let Some(resend) = all.iter_mut().find_map(|lanes| lanes.next_resend(now)) {
            return Some(resend);
        }
        for lanes in all.iter_mut() {
            lanes.seal_drafts(window == Window::All);
        }
        let first = all.iter_mut().find_map(|lanes| lanes.next_if(|_| true))?;
        let shares = |frame: &Frame| window == Window::All || frame.len() < FEW;
        if !shares(&first) || all.iter().all(|lanes| lanes.sealed().next().is_none()) {
            return Some(first);
        }
        let mut draft = Draft::of(first.lane);
        draft.append(first);
        for lanes in all {
            while let Some(next) = lanes.next_if(|next| shares(next) && draft.has_room_for(next)) {
                draft.append(next);
            }
        }
        draft.seal()
    }

    /// Decides which lanes are shed, now that a frame of `served` that began at `served_begun` was answered. `unanswered` has the
    /// frames in flight that the leader has yet to serve. No wait counts from before `since`.
    ///
    /// A lane is shed from when a much younger frame of another lane passes it, until its old frames are answered. So a lane that is
    /// alone is never shed, and nor is any for a pause that holds up all alike.
    pub(super) fn review_shedding<'a>(
        &mut self,
        (served, served_begun): (Lane, Instant),
        unanswered: impl Iterator<Item = &'a Frame>,
        since: Instant,
        now: Instant,
    ) {
        let waiting = self.priorities.iter().flat_map(Lanes::sealed).map(|it| (it.lane, it.begun));
        let frames = waiting.chain(unanswered.map(|it| (it.lane, it.begun)));
        let shed = frames.filter(|(lane, begun)| {
            let is_old =
                |at: Instant| at.saturating_duration_since(since.max(*begun)) >= SHED_AFTER;
            let is_passed = *lane != served && is_old(served_begun);
            !lane.priority.is_urgent() && (is_passed || (is_old(now) && self.shed.contains(lane)))
        });
        self.shed = shed.map(|(lane, _)| lane).collect();
    }

    pub(super) fn is_shedding(&self) -> bool {
        !self.shed.is_empty()
    }

    pub(super) fn stop_shedding(&mut self) {
        self.shed.clear();
    }

    pub(super) fn deadline(&self) -> Option<Instant> {
        self.priorities.iter().filter_map(Lanes::deadline).min()
    }

    /// The earliest end of a backoff.
    pub(super) fn pause_end(&self, window: Window) -> Option<Instant> {
        self.within(window).filter_map(Lanes::pause_end).min()
    }

    /// Fails the requests of large calls. Those that were never sent get `otherwise`.
    pub(super) fn fail_large_calls(&mut self, otherwise: Failure) {
        if std::mem::take(&mut self.has_new_large_call) {
            for lanes in &mut self.priorities {
                lanes.settle(|frame| frame.fail(|call| call.is_large, otherwise));
            }
        }
    }

    /// Fails the expired requests. Those that were never sent get `otherwise`.
    pub(super) fn expire(&mut self, now: Instant, otherwise: Failure) {
        for lanes in &mut self.priorities {
            lanes.expire(now, otherwise);
        }
    }
}
