//! A link's waiting requests of one priority. Resends go first, and then the tenants take turns.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use group_commit::{FairQueue, Lane};
use ledger::{BatchError, Request};
use runtime::Instant;
use wire::Failure;

use super::frame::{Draft, Frame};
use crate::write::Call;

/// A leader admits a frame in one piece, and a gateway answers it so. Beside urgent calls, this keeps that to a few milliseconds.
const SMALL_FRAME: usize = 2_048;

#[derive(Debug, Default)]
pub(super) struct Lanes {
    again: VecDeque<Frame>,
    sealed: FairQueue<Frame>,
    /// Each tenant's newest requests.
    drafts: BTreeMap<Lane, Draft>,
    /// The requests in all drafts.
    drafted: usize,
    /// No draft has an earlier deadline.
    draft_deadline: Option<Instant>,
    /// Whether urgent calls use the link too.
    pub(super) keeps_frames_small: bool,
}

impl Lanes {
    pub(super) fn push(
        &mut self,
        lane: Lane,
        shard: u16,
        request: &Request,
        call: &Arc<Call>,
        place: usize,
    ) -> Result<(), BatchError> {
        let draft = self.drafts.entry(lane).or_insert_with(|| Draft::of(lane));
        if (draft.is_full() || self.keeps_frames_small && draft.len() >= SMALL_FRAME)
            && let Some(frame) = draft.seal()
        {
            self.drafted = self.drafted.saturating_sub(frame.len());
            self.sealed.push(lane, frame.len(), frame);
        }
        draft.push(shard, request, call, place)?;
        self.drafted = self.drafted.saturating_add(1);
        self.draft_deadline =
            Some(self.draft_deadline.map_or(call.deadline, |it| it.min(call.deadline)));
        Ok(())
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

    /// Puts a frame from a closed stream at the front.
    pub(super) fn recall(&mut self, frame: Frame) {
        self.again.push_front(frame);
    }

    /// Appends a frame from the queue of a group that has ended. Small resends are joined, because each costs a log entry.
    pub(super) fn take_over(&mut self, mut frame: Frame) {
        frame.not_before = None;
        if frame.sends == 0 {
            self.sealed.push(frame.lane, frame.len(), frame);
            return;
        }
        let alone = match self.again.back_mut() {
            Some(last) => last.absorb(frame).err(),
            None => Some(frame),
        };
        self.again.extend(alone);
    }

    /// All queued frames, in order.
    pub(super) fn into_frames(mut self) -> impl Iterator<Item = Frame> {
        self.seal_drafts(true);
        self.again.into_iter().chain(self.sealed.remove_all(|_| true))
    }

    /// The requests that were never sent.
    pub(super) const fn unsent(&self) -> usize {
        self.sealed.size().saturating_add(self.drafted)
    }

    pub(super) fn has_frames(&self) -> bool {
        !self.again.is_empty() || !self.sealed.is_empty()
    }

    pub(super) fn sealed(&self) -> impl Iterator<Item = &Frame> {
        self.sealed.iter()
    }

    /// The first resend whose backoff has ended.
    pub(super) fn next_resend(&mut self, now: Instant) -> Option<Frame> {
        let ripe = |frame: &Frame| frame.not_before.is_none_or(|at| at <= now);
        self.again.remove(self.again.iter().position(ripe)?)
    }

    /// Gives the drafts their turns. One that has a frame ahead of it keeps growing, unless `all` are wanted.
    pub(super) fn seal_drafts(&mut self, all: bool) {
        let Self { sealed, drafts, drafted, .. } = self;
        // A draft that has just been sealed stays for one more turn, with its capacity.
        drafts.retain(|lane, draft| {
            if !all && sealed.size_of(*lane) > 0 {
                return true;
            }
            let Some(frame) = draft.seal() else { return false };
            *drafted = drafted.saturating_sub(frame.len());
            sealed.push(*lane, frame.len(), frame);
            true
        });
        if self.drafted == 0 {
            self.draft_deadline = None;
        }
    }

    /// The sealed frame whose turn it is, if it is wanted.
    pub(super) fn next_if(&mut self, is_wanted: impl FnOnce(&Frame) -> bool) -> Option<Frame> {
        self.sealed.pop_if(is_wanted)
    }

    pub(super) fn deadline(&self) -> Option<Instant> {
        let waiting = self.again.iter().chain(self.sealed.iter());
        waiting.filter_map(|frame| frame.earliest).chain(self.draft_deadline).min()
    }

    /// The earliest end of a backoff.
    pub(super) fn pause_end(&self) -> Option<Instant> {
        self.again.iter().filter_map(|frame| frame.not_before).min()
    }

    /// Fails the expired requests. Those that were never sent get `otherwise`.
    pub(super) fn expire(&mut self, now: Instant, otherwise: Failure) {
        if self.deadline().is_some_and(|earliest| earliest <= now) {
            self.settle(|frame| frame.expire(now, otherwise));
        }
    }

    /// Lets `answer` fail requests in each frame, and keeps the others.
    pub(super) fn settle(&mut self, answer: impl Fn(&mut Frame)) {
        self.seal_drafts(true);
        let rest = |mut frame: Frame| {
            answer(&mut frame);
            frame.rest()
        };
        self.again = std::mem::take(&mut self.again).into_iter().filter_map(rest).collect();
        for frame in self.sealed.remove_all(|_| true).into_iter().filter_map(rest) {
            self.sealed.push(frame.lane, frame.len(), frame);
        }
    }
}
