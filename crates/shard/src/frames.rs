//! The frames that still wait for some of their replies.
//!
//! Each record is answered once, and its first reply wins. A frame is answered when its last record
//! is, or at its deadline.
//!
//! A record is *deferred* while it waits for another shard, or in its account's mailbox. If a frame
//! allows partial answers, its replies are sent as soon as all missing ones are deferred, so that a
//! slow record does not delay the others. Later replies are then sent as they arrive.

use std::collections::BTreeSet;
use std::time::Instant;

use group_commit::{Lane, Ticket};
use hashbrown::HashMap;
use wire::Reply;
use wire::reply::{self, REPLY_BYTES};

use crate::leader_state::{FrameIn, SessionId};

/// A frame's number within a leader term.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct FrameNo(pub(crate) u64);

/// One record that waits for its reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Waiter {
    pub(crate) frame: FrameNo,
    pub(crate) position: u32,
}

/// A full or partial answer to a frame.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Answered {
    pub session: SessionId,
    /// The gateway's id of the frame.
    pub id: u64,
    /// The replies, 24 bytes each.
    pub replies: Vec<u8>,
    /// The positions of the answered records. Empty for a full answer.
    pub places: Vec<u32>,
    /// Whether further parts follow, for the deferred records.
    pub goes_on: bool,
    /// Whether a reply is `NO_LEADER`, so that the answer should name the leader.
    pub names_leader: bool,
}

#[derive(Clone, Copy, Debug)]
enum Place {
    Missing,
    /// Missing, and waiting for something other than this shard's log.
    Deferred,
    Heard(Reply),
}

impl Place {
    const fn heard(&self) -> Option<&Reply> {
        match self {
            Self::Missing | Self::Deferred => None,
            Self::Heard(reply) => Some(reply),
        }
    }
}

#[derive(Debug)]
struct Pending {
    session: SessionId,
    id: u64,
    /// By position.
    replies: Vec<Place>,
    missing: usize,
    /// How many of the missing are deferred.
    deferred: usize,
    in_parts: bool,
    /// The positions answered since the last part. `None` until a part has been sent.
    since: Option<Vec<u32>>,
    /// Whether it is in `Frames::touched`.
    is_touched: bool,
    deadline_ms: u64,
    arrived: Instant,
    lane: Lane,
    tickets: Vec<Ticket>,
    names_leader: bool,
}

#[derive(Debug, Default)]
pub(crate) struct Frames {
    waiting: HashMap<FrameNo, Pending>,
    deadlines: BTreeSet<(u64, FrameNo)>,
    /// The frames to check for a partial answer at the end of the step.
    touched: Vec<FrameNo>,
    next: u64,
    /// A number that the planted bug reuses.
    #[cfg(feature = "planted")]
    given_up: Option<FrameNo>,
}

impl Frames {
    pub(crate) fn len(&self) -> usize {
        self.waiting.len()
    }

    /// Registers a frame that waits for `count` replies.
    pub(crate) fn begin(&mut self, frame: &FrameIn, count: usize) -> FrameNo {
        let FrameIn { session, id, deadline_ms, arrived, in_parts, lane, .. } = *frame;
        self.next = self.next.wrapping_add(1);
        let number = FrameNo(self.next);
        #[cfg(feature = "planted")]
        let number = self.given_up.take().unwrap_or(number);
        self.deadlines.insert((deadline_ms, number));
        let pending = Pending {
            session,
            id,
            replies: vec![Place::Missing; count],
            missing: count,
            deferred: 0,
            in_parts,
            since: None,
            is_touched: false,
            deadline_ms,
            arrived,
            lane,
            tickets: Vec::new(),
            names_leader: false,
        };
        self.waiting.insert(number, pending);
        number
    }

    /// Records a group commit ticket of the frame, so that its deadline can cancel the queued
    /// records.
    pub(crate) fn hold_ticket(&mut self, frame: FrameNo, ticket: Ticket) {
        if let Some(pending) = self.waiting.get_mut(&frame) {
            pending.tickets.push(ticket);
        }
    }

    pub(crate) fn is_waiting(&self, frame: FrameNo) -> bool {
        self.waiting.contains_key(&frame)
    }

    pub(crate) fn arrived(&self, frame: FrameNo) -> Option<Instant> {
        self.waiting.get(&frame).map(|pending| pending.arrived)
    }

    pub(crate) fn lane(&self, frame: FrameNo) -> Lane {
        self.waiting.get(&frame).map(|pending| pending.lane).unwrap_or_default()
    }

    /// The number of a frame's unanswered records.
    pub(crate) fn missing(&self, frame: FrameNo) -> usize {
        self.waiting.get(&frame).map_or(0, |pending| pending.missing)
    }

    pub(crate) fn defer(&mut self, waiter: Waiter) {
        let Some(pending) = self.waiting.get_mut(&waiter.frame).filter(|frame| frame.in_parts)
        else {
            return;
        };
        let position = usize::try_from(waiter.position).unwrap_or(usize::MAX);
        if let Some(place @ Place::Missing) = pending.replies.get_mut(position) {
            *place = Place::Deferred;
            pending.deferred = pending.deferred.saturating_add(1);
            pending.touch(waiter.frame, &mut self.touched);
        }
    }

    /// Records a reply, and returns the frame's answer if it was the last. A reply for a frame that
    /// has ended is dropped.
    pub(crate) fn answer(&mut self, waiter: Waiter, reply: &Reply) -> Option<Answered> {
        let pending = self.waiting.get_mut(&waiter.frame)?;
        let position = usize::try_from(waiter.position).ok()?;
        let place = pending.replies.get_mut(position)?;
        match std::mem::replace(place, Place::Heard(*reply)) {
            Place::Missing => {}
            Place::Deferred => pending.deferred = pending.deferred.saturating_sub(1),
            first @ Place::Heard(_) => {
                *place = first;
                return None;
            }
        }
        pending.names_leader |= *reply == Reply::Failure(wire::Failure::NoLeader);
        pending.missing = pending.missing.saturating_sub(1);
        if let Some(since) = &mut pending.since {
            since.push(waiter.position);
        }
        if pending.missing > 0 {
            if pending.deferred > 0 {
                pending.touch(waiter.frame, &mut self.touched);
            }
            return None;
        }
        self.end(waiter.frame)
    }

    /// Gives all unanswered records of a frame the same reply.
    pub(crate) fn answer_rest(&mut self, frame: FrameNo, reply: &Reply) -> Option<Answered> {
        let count = self.waiting.get(&frame)?.replies.len();
        #[cfg(feature = "planted")]
        if ledger::Plant::StaleWaiter.is_on() {
            self.given_up = Some(frame);
        }
        let positions = 0..u32::try_from(count).unwrap_or(u32::MAX);
        positions
            .fold(None, |ended, position| self.answer(Waiter { frame, position }, reply).or(ended))
    }

    /// The partial answers to send at the end of a step.
    pub(crate) fn parts(&mut self) -> Vec<Answered> {
        let touched = std::mem::take(&mut self.touched);
        touched.into_iter().filter_map(|frame| self.waiting.get_mut(&frame)?.part()).collect()
    }

    /// The next overdue frame, with the tickets of its records that may still be queued.
    pub(crate) fn overdue(&self, now_ms: u64) -> Option<(FrameNo, Vec<Ticket>)> {
        let (deadline_ms, frame) = self.deadlines.first()?;
        if *deadline_ms > now_ms {
            return None;
        }
        let tickets = self.waiting.get(frame).map(|pending| pending.tickets.clone());
        Some((*frame, tickets.unwrap_or_default()))
    }

    pub(crate) fn any(&self) -> Option<FrameNo> {
        self.deadlines.first().map(|(_, frame)| *frame)
    }

    fn end(&mut self, frame: FrameNo) -> Option<Answered> {
        let mut pending = self.waiting.remove(&frame)?;
        self.deadlines.remove(&(pending.deadline_ms, frame));
        let places = pending.since.take();
        Some(pending.tell(places, false))
    }
}

impl Pending {
    fn touch(&mut self, frame: FrameNo, touched: &mut Vec<FrameNo>) {
        if !self.is_touched {
            self.is_touched = true;
            touched.push(frame);
        }
    }

    /// The next partial answer, if one is ready.
    fn part(&mut self) -> Option<Answered> {
        self.is_touched = false;
        if self.deferred < self.missing {
            return None;
        }
        let places = match self.since.replace(Vec::new()) {
            Some(since) if since.is_empty() => return None,
            Some(since) => since,
            None => {
                let heard =
                    self.replies.iter().zip(0..).filter(|(reply, _)| reply.heard().is_some());
                heard.map(|(_, position)| position).collect()
            }
        };
        Some(self.tell(Some(places), true))
    }

    fn tell(&mut self, places: Option<Vec<u32>>, goes_on: bool) -> Answered {
        let count = places.as_ref().map_or(self.replies.len(), Vec::len);
        let mut replies = Vec::with_capacity(count.saturating_mul(REPLY_BYTES));
        match &places {
            None => {
                let heard = self.replies.iter().filter_map(Place::heard);
                heard.for_each(|reply| reply::put(reply, &mut replies));
            }
            Some(places) => {
                let places = places.iter().filter_map(|place| usize::try_from(*place).ok());
                let heard = places.filter_map(|place| self.replies.get(place)?.heard());
                heard.for_each(|reply| reply::put(reply, &mut replies));
            }
        }
        let names_leader = std::mem::take(&mut self.names_leader);
        let places = places.unwrap_or_default();
        Answered { session: self.session, id: self.id, replies, places, goes_on, names_leader }
    }
}
