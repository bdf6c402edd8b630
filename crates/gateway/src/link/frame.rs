//! A frame: a batch of encoded records, with the call that awaits each one.

#![warn(
    clippy::wildcard_enum_match_arm,
    reason = "code that moves money must handle every new variant"
)]

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use group_commit::Lane;
use ledger::batch::{BatchError, get_record, put_record, records};
use ledger::{Answer, Plant, Rejection, Request};
use runtime::Instant;
use wire::limits::{FRAME_BYTES_MAX, FRAME_REQUESTS_MAX};
use wire::proto::cluster::FrameAnswer;
use wire::{Failure, Reply};

use crate::trace::Traced;
use crate::write::Call;

/// The most sends of one request. With backoff, this covers about ten seconds of elections.
const SENDS_MAX: u8 = 48;

/// The most trace contexts that one frame carries to the leader.
const TRACES_MAX: usize = 16;

/// The bound on a draft's preallocation, since the next frame may turn out small.
const DRAFT_BYTES_MAX: usize = 64 << 10;
const DRAFT_ENTRIES_MAX: usize = 1_024;

/// One record, and where its reply belongs.
#[derive(Clone, Debug)]
pub(super) struct Entry {
    call: Arc<Call>,
    place: usize,
    shard: u16,
    /// The end offset of its record.
    end: usize,
    /// Whether it was sent and its fate is unknown, so that it may be in a log. After that, the
    /// only truthful failure is `OUTCOME_UNKNOWN`.
    perhaps_proposed: bool,
    /// Why the last attempt was not proposed.
    failure: Option<Failure>,
    /// The request is answered, or has moved to another frame.
    settled: bool,
}

impl Entry {
    /// The failure to report when giving up: `OUTCOME_UNKNOWN` if it may have been proposed, else
    /// the last failure, or `otherwise` if it was never sent.
    fn final_failure(&self, otherwise: Failure) -> Failure {
        if self.perhaps_proposed || otherwise.is_unknown() {
            return Failure::OutcomeUnknown;
        }
        self.failure.unwrap_or(otherwise)
    }

    /// Handles a reply. `Some` is the final reply, and `None` means resend.
    fn hear(&mut self, reply: Reply, again: bool) -> Option<Reply> {
        let failure = match reply {
            Reply::Answer(_) | Reply::Share { .. } => return Some(reply),
            Reply::Failure(failure) => failure,
        };
        if failure.is_unknown() {
            self.perhaps_proposed = true;
        } else {
            self.failure = Some(failure);
        }
        if again && is_transient(failure) {
            return None;
        }
        Some(Reply::Failure(self.final_failure(failure)))
    }
}

const fn is_key_reused(reply: &Option<Reply>) -> bool {
    matches!(reply, Some(Reply::Answer(Answer { outcome: Err(Rejection::KeyReused), .. })))
}

/// Whether a prompt retry with the same key may succeed.
const fn is_transient(failure: Failure) -> bool {
    match failure {
        Failure::NoLeader
        | Failure::Overloaded
        | Failure::Draining
        | Failure::Upgrading
        | Failure::OutcomeUnknown => true,
        // These last longer than a caller waits.
        Failure::DiskFull
        | Failure::KeyFromFuture
        | Failure::Diverged
        | Failure::PeerBehind
        | Failure::RateLimited
        | Failure::TablesStale
        | Failure::LevelTooLow
        | Failure::BankSilent
        | Failure::CardsWaiting
        | Failure::RiskChallenged
        | Failure::ListsNotReady
        | Failure::ArchiveUnavailable
        | Failure::GatewayTooOld
        | Failure::RiskHeld
        | Failure::DeadlinePassed
        | Failure::InvalidRecord => false,
    }
}

/// A frame being written.
#[derive(Debug, Default)]
pub(super) struct Draft {
    lane: Lane,
    records: Vec<u8>,
    entries: Vec<Entry>,
    times: Option<Times>,
    traced: bool,
}

#[derive(Clone, Copy, Debug)]
struct Times {
    begun: Instant,
    earliest: Instant,
    latest: Instant,
}

impl Times {
    fn with(times: Option<Self>, &Call { begun, deadline, .. }: &Call) -> Self {
        times.map_or(Self { begun, earliest: deadline, latest: deadline }, |times| Self {
            begun: times.begun.min(begun),
            earliest: times.earliest.min(deadline),
            latest: times.latest.max(deadline),
        })
    }
}

impl Draft {
    pub(super) fn of(lane: Lane) -> Self {
        Self { lane, ..Self::default() }
    }

    /// Whether the frame must be sealed before another record is added.
    pub(super) const fn is_full(&self) -> bool {
        let bytes = self.records.len().saturating_add(ledger::batch::RECORD_BYTES_MAX);
        self.entries.len() >= FRAME_REQUESTS_MAX || bytes > FRAME_BYTES_MAX
    }

    pub(super) const fn len(&self) -> usize {
        self.entries.len()
    }

    pub(super) fn has_room_for(&self, frame: &Frame) -> bool {
        self.records.len().saturating_add(frame.records.len()) <= FRAME_BYTES_MAX
            && self.len().saturating_add(frame.len()) <= FRAME_REQUESTS_MAX
    }

    /// Adds the records of a frame that was never sent.
    pub(super) fn append(&mut self, frame: Frame) {
        let start = self.records.len();
        self.records.extend_from_slice(&frame.records);
        self.lane = self.lane.joined(frame.lane);
        self.traced |= frame.traced;
        for entry in frame.entries {
            self.times = Some(Times::with(self.times, &entry.call));
            self.entries.push(Entry { end: entry.end.saturating_add(start), ..entry });
        }
    }

    pub(super) fn push(
        &mut self,
        shard: u16,
        request: &Request,
        call: &Arc<Call>,
        place: usize,
    ) -> Result<(), BatchError> {
        put_record(request, &mut self.records)?;
        self.times = Some(Times::with(self.times, call));
        self.traced |= call.trace.is_some();
        self.entries.push(Entry {
            call: Arc::clone(call),
            place,
            shard,
            end: self.records.len(),
            perhaps_proposed: false,
            failure: None,
            settled: false,
        });
        Ok(())
    }

    /// Takes the frame, if it is not empty, and preallocates a similar size for the next.
    pub(super) fn seal(&mut self) -> Option<Frame> {
        let Times { begun, earliest, latest } = self.times.take()?;
        let bytes = self.records.len().min(DRAFT_BYTES_MAX);
        let entries = self.entries.len().min(DRAFT_ENTRIES_MAX);
        let records = std::mem::replace(&mut self.records, Vec::with_capacity(bytes)).into();
        let entries = std::mem::replace(&mut self.entries, Vec::with_capacity(entries));
        let earliest = Some(earliest);
        let traced = std::mem::take(&mut self.traced);
        let (sends, sent, not_before, is_deferred) = (0, None, None, false);
        Some(Frame {
            lane: self.lane,
            begun,
            records,
            entries,
            earliest,
            latest,
            sends,
            sent,
            is_deferred,
            not_before,
            traced,
        })
    }
}

#[derive(Clone, Debug)]
pub(super) struct Frame {
    pub(super) lane: Lane,
    /// When the oldest of its calls began.
    pub(super) begun: Instant,
    /// The records, in the log's format.
    pub(super) records: Bytes,
    entries: Vec<Entry>,
    /// The earliest deadline of the unanswered requests. `None` if all are answered.
    pub(super) earliest: Option<Instant>,
    /// The latest deadline of its requests.
    pub(super) latest: Instant,
    pub(super) sends: u8,
    pub(super) sent: Option<Instant>,
    /// Whether all its outstanding replies are deferred.
    pub(super) is_deferred: bool,
    /// The end of its backoff.
    pub(super) not_before: Option<Instant>,
    traced: bool,
}

/// A summary of the replies to a frame.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Heard {
    /// Whether the ledger answered at least one request.
    pub(super) answered: bool,
    /// Whether the node reported that it is not the leader.
    pub(super) not_leader: bool,
}

impl Frame {
    pub(super) const fn len(&self) -> usize {
        self.entries.len()
    }

    /// The traces of its calls, each with its first request's shard. Usually empty.
    pub(super) fn traces(&self) -> impl Iterator<Item = (&Arc<Traced>, u16)> {
        let entries = if self.traced { self.entries.as_slice() } else { &[] };
        let calls = entries.chunk_by(same_call).filter_map(|run| run.first());
        calls.filter_map(|entry| Some((entry.call.trace.as_ref()?, entry.shard))).take(TRACES_MAX)
    }

    /// Decodes the replies, indexed by record. `None` if the answer is invalid.
    pub(super) fn read(&self, answer: &FrameAnswer) -> Option<Vec<Option<Reply>>> {
        if answer.places.is_empty() && !answer.goes_on {
            let replies = wire::reply::decode(&answer.answers, self.len()).ok()?;
            return replies.map(|reply| reply.ok().map(Some)).collect();
        }
        let mut replies = vec![None; self.len()];
        let told = wire::reply::decode(&answer.answers, answer.places.len()).ok()?;
        for (place, reply) in answer.places.iter().zip(told) {
            *replies.get_mut(usize::try_from(*place).ok()?)? = Some(reply.ok()?);
        }
        Some(replies)
    }

    /// Handles the replies to its records, in order. Final replies go to their calls, and retryable
    /// ones stay unsettled for a resend.
    pub(super) fn hear(&mut self, replies: &[Option<Reply>], now: Instant) -> Heard {
        if replies.iter().any(is_key_reused) {
            self.hand_back_reused(replies);
        }
        let mut heard = Heard::default();
        let mut replies = replies.iter().copied();
        let sends_left = self.sends < SENDS_MAX;
        for run in self.entries.chunk_by_mut(same_call) {
            let Some(call) = run.first().map(|entry| Arc::clone(&entry.call)) else { continue };
            let again = sends_left && now < call.deadline;
            let finals = run.iter_mut().zip(&mut replies).filter_map(|(entry, reply)| {
                let reply = reply?;
                heard.answered |= reply.answer().is_some();
                heard.not_leader |= reply == Reply::Failure(Failure::NoLeader);
                if entry.settled {
                    return None;
                }
                let last = entry.hear(reply, again);
                entry.settled = last.is_some();
                last.map(|last| (entry.place, last))
            });
            call.reply(finals);
        }
        heard
    }

    /// Gives the calls their requests whose keys were reused, since some may be sent again under another key.
    #[cold]
    fn hand_back_reused(&self, replies: &[Option<Reply>]) {
        for ((entry, reply), record) in self.entries.iter().zip(replies).zip(records(&self.records))
        {
            if is_key_reused(reply)
                && !entry.settled
                && let Ok(request) = record.and_then(|record| get_record(record, 0))
            {
                entry.call.note_reused(entry.place, request);
            }
        }
    }

    /// Moves the requests with retryable replies into a new frame, to be resent while the others
    /// are still in flight.
    pub(super) fn apart(&mut self, replies: &[Option<Reply>]) -> Option<Self> {
        let is_refused =
            |(entry, reply): (&Entry, &Option<Reply>)| reply.is_some() && !entry.settled;
        if !self.entries.iter().zip(replies).any(is_refused) {
            return None;
        }
        let mut apart = self.clone();
        for ((entry, its), reply) in self.entries.iter_mut().zip(&mut apart.entries).zip(replies) {
            let goes = is_refused((entry, reply));
            its.settled = !goes;
            entry.settled |= goes;
        }
        apart.rest()
    }

    /// Marks all requests as perhaps proposed, because their stream broke after they were sent.
    pub(super) fn lose(&mut self) {
        #[cfg(feature = "planted")]
        if Plant::RecallAfresh.is_on() {
            self.take_new_keys();
        }
        if Plant::ForgetFlight.is_on() {
            return;
        }
        for entry in &mut self.entries {
            entry.perhaps_proposed = true;
        }
    }

    /// A planted bug: encodes every record again under a new key.
    #[cfg(feature = "planted")]
    fn take_new_keys(&mut self) {
        let mut records = Vec::with_capacity(self.records.len());
        for (record, entry) in ledger::batch::records(&self.records).zip(&mut self.entries) {
            let record = record.expect("this frame encoded the record");
            let mut request =
                ledger::batch::get_record(record, 0).expect("this frame encoded the record");
            request.key = ledger::Key::from_digest((!request.key.to_u128()).to_be_bytes());
            put_record(&request, &mut records).expect("a new key does not change the length");
            entry.end = records.len();
        }
        self.records = records.into();
    }

    /// Fails the expired requests, with `OUTCOME_UNKNOWN` if they may have been proposed. Those
    /// that were never sent get `otherwise`.
    pub(super) fn expire(&mut self, now: Instant, otherwise: Failure) {
        if self.earliest.is_some_and(|earliest| earliest <= now) {
            self.fail(|call| call.deadline <= now, otherwise);
        }
    }

    /// Whether a request of a large call waits in it.
    pub(super) fn has_large_call(&self) -> bool {
        self.entries.iter().any(|it| it.call.is_large && !it.settled)
    }

    /// Fails the waiting requests of some calls, as if their deadlines had passed.
    pub(super) fn fail(&mut self, is_failed: impl Fn(&Call) -> bool, otherwise: Failure) {
        let mut earliest: Option<Instant> = None;
        for run in self.entries.chunk_by_mut(same_call) {
            let Some(call) = run.first().map(|entry| Arc::clone(&entry.call)) else { continue };
            let mut waiting = run.iter_mut().filter(|entry| !entry.settled).peekable();
            if !is_failed(&call) {
                let next = waiting.peek().map(|entry| entry.call.deadline);
                earliest = earliest.into_iter().chain(next).min();
                continue;
            }
            call.reply(waiting.map(|entry| {
                entry.settled = true;
                (entry.place, Reply::Failure(entry.final_failure(otherwise)))
            }));
        }
        self.earliest = earliest;
    }

    /// Appends another frame's records. Returns that frame if the result would be too large.
    #[expect(clippy::result_large_err, reason = "the rare error returns the frame unchanged")]
    pub(super) fn absorb(&mut self, other: Self) -> Result<(), Self> {
        let bytes = self.records.len().saturating_add(other.records.len());
        let entries = self.len().saturating_add(other.len());
        if bytes > FRAME_BYTES_MAX || entries > FRAME_REQUESTS_MAX {
            return Err(other);
        }
        let start = self.records.len();
        self.records = [self.records.as_ref(), other.records.as_ref()].concat().into();
        self.entries.extend(other.entries.into_iter().map(|entry| {
            let end = entry.end.saturating_add(start);
            Entry { end, ..entry }
        }));
        self.earliest = self.earliest.into_iter().chain(other.earliest).min();
        self.latest = self.latest.max(other.latest);
        (self.lane, self.begun) = (self.lane.joined(other.lane), self.begun.min(other.begun));
        self.sends = self.sends.max(other.sends);
        self.not_before = self.not_before.max(other.not_before);
        self.traced |= other.traced;
        Ok(())
    }

    /// Splits the frame by group. Records keep their order and their `perhaps_proposed` flag.
    pub(super) fn split(self, mut group_of: impl FnMut(u16) -> u16) -> Vec<(u16, Self)> {
        let Self { lane, records, entries, sends, not_before, .. } = self;
        let mut drafts: BTreeMap<u16, Draft> = BTreeMap::new();
        let mut start = 0;
        for entry in entries {
            let draft = drafts.entry(group_of(entry.shard)).or_insert_with(|| Draft::of(lane));
            draft.records.extend_from_slice(records.get(start..entry.end).unwrap_or_default());
            start = entry.end;
            draft.times = Some(Times::with(draft.times, &entry.call));
            draft.traced |= entry.call.trace.is_some();
            draft.entries.push(Entry { end: draft.records.len(), ..entry });
        }
        let parts = drafts.into_iter().filter_map(|(group, mut draft)| {
            Some((group, Self { sends, not_before, ..draft.seal()? }))
        });
        parts.collect()
    }

    /// The unsettled requests as a frame to resend. Records are copied, not encoded again.
    pub(super) fn rest(mut self) -> Option<Self> {
        self.is_deferred = false;
        let settled = self.entries.iter().filter(|entry| entry.settled).count();
        if settled == 0 {
            return Some(self);
        }
        if settled == self.entries.len() {
            return None;
        }
        let mut start = 0;
        let mut records = Vec::with_capacity(self.records.len());
        let mut times = None;
        self.entries.retain_mut(|entry| {
            let record = self.records.get(start..entry.end).unwrap_or_default();
            start = entry.end;
            if !entry.settled {
                records.extend_from_slice(record);
                entry.end = records.len();
                times = Some(Times::with(times, &entry.call));
            }
            !entry.settled
        });
        let Times { begun, earliest, latest } = times?;
        Some(Self { records: records.into(), begun, earliest: Some(earliest), latest, ..self })
    }
}

fn same_call(one: &Entry, next: &Entry) -> bool {
    Arc::ptr_eq(&one.call, &next.call)
}

#[cfg(test)]
mod tests;
