//! One link's queue. Resends go before new requests.

use std::collections::VecDeque;
use std::sync::Arc;

use ledger::{BatchError, Request};
use runtime::Instant;
use wire::Failure;

use super::Suspicion;
use super::frame::{Draft, Frame};
use crate::write::Call;

/// This many queued requests justify another frame beside one in flight. Each frame becomes a log
/// entry, whose write, sync and messages cost a replica as much as applying some hundred requests.
const WORTHWHILE: usize = 128;

/// The requests that wait to be sent. The gateway's budget bounds them.
#[derive(Debug, Default)]
pub(super) struct Queue {
    again: VecDeque<Frame>,
    sealed: VecDeque<Frame>,
    draft: Draft,
    /// A read's report that the leader may have changed.
    pub(super) suspicion: Option<Suspicion>,
}

impl Queue {
    pub(super) fn push(
        &mut self,
        shard: u16,
        request: &Request,
        call: &Arc<Call>,
        place: usize,
    ) -> Result<(), BatchError> {
        if self.draft.is_full() {
            self.sealed.extend(self.draft.seal());
        }
        self.draft.push(shard, request, call, place)
    }

    /// Queues a frame for resending. Frames in backoff are merged, because many small frames would
    /// add to an overloaded node's load.
    pub(super) fn push_again(&mut self, frame: Frame) {
        let pausing = self.again.back_mut().filter(|last| last.not_before.is_some());
        let alone = match pausing {
            Some(last) => last.absorb(frame).err(),
            None => Some(frame),
        };
        self.again.extend(alone);
    }

    /// Puts a frame from a closed stream at the front of the queue.
    pub(super) fn recall(&mut self, frame: Frame) {
        self.again.push_front(frame);
    }

    /// All queued frames, in order.
    pub(super) fn into_frames(mut self) -> impl Iterator<Item = Frame> {
        let draft = self.draft.seal();
        self.again.into_iter().chain(self.sealed).chain(draft)
    }

    /// Appends a frame from the queue of a group that has ended. Small frames are joined, because each costs a log entry.
    pub(super) fn take_over(&mut self, mut frame: Frame) {
        frame.not_before = None;
        let frames = if frame.sends > 0 { &mut self.again } else { &mut self.sealed };
        let alone = match frames.back_mut() {
            Some(last) => last.absorb(frame).err(),
            None => Some(frame),
        };
        frames.extend(alone);
    }

    /// Whether enough is queued for another frame, given `in_flight` requests. A group with few
    /// callers never gathers [`WORTHWHILE`] requests, and each would wait for the previous frame.
    /// So it is also enough to have as many queued as are in flight.
    pub(super) fn is_worthwhile(&self, in_flight: usize) -> bool {
        let enough = in_flight.clamp(1, WORTHWHILE);
        !self.again.is_empty() || !self.sealed.is_empty() || self.draft.len() >= enough
    }

    pub(super) const fn has_draft(&self) -> bool {
        self.draft.len() > 0
    }

    pub(super) fn next(&mut self, now: Instant) -> Option<Frame> {
        let ripe = |frame: &Frame| frame.not_before.is_none_or(|at| at <= now);
        if let Some(first) = self.again.iter().position(ripe) {
            return self.again.remove(first);
        }
        self.sealed.pop_front().or_else(|| self.draft.seal())
    }

    pub(super) fn deadline(&self) -> Option<Instant> {
        let waiting = self.again.iter().chain(&self.sealed);
        waiting.filter_map(|frame| frame.earliest).chain(self.draft.earliest()).min()
    }

    /// The earliest end of a backoff.
    pub(super) fn pause_end(&self) -> Option<Instant> {
        self.again.iter().filter_map(|frame| frame.not_before).min()
    }

    /// Fails the expired requests. Those that were never sent get `otherwise`.
    pub(super) fn expire(&mut self, now: Instant, otherwise: Failure) {
        if self.deadline().is_none_or(|earliest| earliest > now) {
            return;
        }
        self.sealed.extend(self.draft.seal());
        for frames in [&mut self.again, &mut self.sealed] {
            let left = std::mem::take(frames).into_iter().filter_map(|mut frame| {
                frame.expire(now, otherwise);
                frame.rest()
            });
            *frames = left.collect();
        }
    }
}
