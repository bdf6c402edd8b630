//! Applies one committed entry to the shards of a group, and delivers the messages between them.
//!
//! An entry is one batch, with the requests for all of the group's shards. A *step* is one batch
//! applied to one shard's ledger. An entry is applied in two phases:
//!
//! 1. The shards apply the requests together, in one [joint step](GroupEntry). Most payments credit
//!    their payees directly.
//! 2. Any remaining messages are delivered in *rounds*. In each round the shards, in order of their
//!    numbers, take one more step with the messages that the group's other shards have queued for
//!    them. These payments also become final within the entry, unless they need more than
//!    [`ROUNDS_MAX`] rounds.
//!
//! A group of epoch 0 has one shard, and applies each entry as a single step.
//!
//! **Invariant:** the steps and their contents depend only on the entry and the ledgers. All limits
//! are counts or log time, never wall time. [`ROUNDS_MAX`] and [`IDLE_STEP_MS`] are part of feature
//! level 3, because transfer names contain step numbers.

use std::fmt::Debug;
use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use ledger::{
    AccountId, Answer, Batch, Decided, Ledger, OrderId, PeerSet, Posted, RequestResult, TenantId,
};
use ledger::{GroupEntry, Participant, Time};

use crate::failpoint::{Observed, Plant, ShardStep};
use crate::group::memory::GroupMemory;
use crate::group::state::GroupState;
use crate::shard::Shard;
use crate::shard::step::fetch_together;
use crate::stop::StopReason;

/// Enough rounds for a payment that passes through three orders on different shards. Remaining
/// messages are delivered with the next entry.
const ROUNDS_MAX: usize = 8;

/// A shard without requests still takes a step when its log time lags by this much, so that its
/// timers fire while other shards are busy.
const IDLE_STEP_MS: u64 = 20;

/// The size that a message adds towards the next spill and checkpoint: what it would have taken in
/// the log.
const MESSAGE_BYTES: usize = 128;

/// Apply yields the thread after this many requests, about half a millisecond of work, so that it
/// does not delay heartbeats and other groups.
const TURN_REQUESTS: usize = 2_048;

/// The size that an order settled without a request adds towards the next spill and checkpoint. It
/// has no record in the log, but takes about as much memory as a request.
const SETTLED_BYTES: usize = 256;

/// Bytes of in-memory history per log byte of a plain transfer. Converts the size of child records
/// into log bytes.
const MEMORY_PER_LOG_BYTE: usize = 4;

/// What the leader must do for one shard after a step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShardEffects {
    pub shard: u16,
    /// The shards of other groups for which this shard has new messages.
    pub sent_to: PeerSet,
    /// Those of them whose new messages a caller may be waiting for.
    pub urgent: PeerSet,
    /// The orders whose external calls are due.
    pub external_calls: Vec<OrderId>,
    /// The accounts with new events.
    pub reported: Vec<(TenantId, AccountId)>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Output {
    pub(crate) decided: Decided,
    pub(crate) effects: Vec<ShardEffects>,
}

#[derive(Debug)]
pub(crate) struct Applier {
    state: Arc<GroupState>,
    memory: GroupMemory,
    /// For each shard, the shards of this group that may have messages for it. This is only an
    /// optimization: any superset gives the same steps.
    senders: Vec<PeerSet>,
    requests_in_turn: usize,
    entry: GroupEntry,
    /// A reused buffer for the messages of one step.
    messages: Batch,
}

impl Applier {
    pub(crate) fn new(state: Arc<GroupState>, memory: GroupMemory) -> Self {
        Observed::Opened(state.id).report();
        let (entry, messages) = (GroupEntry::new(state.id), Batch::round(Time(0)));
        let mut applier =
            Self { state, memory, senders: Vec::new(), requests_in_turn: 0, entry, messages };
        applier.reset();
        applier
    }

    /// Marks every channel as possibly non-empty. Call it after the ledgers were replaced.
    pub(crate) fn reset(&mut self) {
        let id = self.state.id;
        let others = |shard| {
            id.shards().filter(|other| *other != shard && !Plant::ForgetChannels.is_on()).collect()
        };
        self.senders = id.shards().map(others).collect();
        self.note_backlog();
    }

    pub(crate) async fn apply(&mut self, index: u64, bytes: &[u8]) -> io::Result<Output> {
        let (state, mut output) = (Arc::clone(&self.state), Output::default());
        state.logged_since_image.fetch_add(bytes.len() as u64, Ordering::Relaxed);
        let first = state.first();
        let unreadable =
            |error| first.fail(StopReason::Entry { shard: first.number, index, error });
        if state.id.epoch() == 0 {
            let batch = Batch::decode(bytes).map_err(unreadable)?;
            self.memory.before_entry(batch.at()).await;
            self.observe(first, index, &batch);
            let mut decided = first.step(index, &batch, &state.meter).await?;
            output.decided.answers = std::mem::take(&mut decided.answers);
            let size = Size { requests: batch.requests().len(), bytes: bytes.len() };
            self.stepped(first, index, size, decided, &mut output).await;
            return Ok(output);
        }
        self.entry.read(bytes, &first.state.ledger()).map_err(unreadable)?;
        self.entry.share_timers(state.shards.iter().map(|shard| shard.state.ledger()));
        self.memory.before_entry(self.entry.batch(0).at()).await;
        let steps = self.joint_step(index, bytes.len(), &mut output).await?;
        for _ in 0..ROUNDS_MAX {
            if !self.round(&mut output).await? {
                break;
            }
        }
        self.note_backlog();
        self.answer_finals(&steps, &mut output.decided);
        output.decided.shares.sort_unstable();
        Ok(output)
    }

    /// Applies the entry's requests. Returns each shard's step number, or `None` for a shard that
    /// took no part.
    async fn joint_step(
        &mut self,
        index: u64,
        bytes: usize,
        output: &mut Output,
    ) -> io::Result<Vec<Option<u64>>> {
        let state = Arc::clone(&self.state);
        let steps: Vec<_> = state.shards.iter().map(|shard| self.next_step(shard)).collect();
        let (mut fetched, mut missing) = (Vec::with_capacity(steps.len()), Vec::new());
        for (place, (shard, step)) in state.shards.iter().zip(&steps).enumerate() {
            let batch = self.entry.batch(place);
            fetched.push(step.map(|step| {
                self.observe(shard, step, batch);
                let (fetched, names) = shard.begin_fetch(batch);
                missing.extend((!names.is_empty()).then_some((place, shard, names)));
                fetched
            }));
        }
        if !missing.is_empty() {
            Box::pin(fetch_together(missing, &mut fetched, &state.meter)).await?;
        }
        let (answers, results) = state.first().guarded(index, &state.meter, || {
            // This cannot deadlock: no other code holds one of the group's ledgers while it locks
            // another.
            let ledgers = state.shards.iter().zip(&fetched);
            let mut ledgers: Vec<_> = ledgers
                .map(|(shard, it)| it.as_ref().map(|it| (shard.state.ledger(), it)))
                .collect();
            let shards = ledgers
                .iter_mut()
                .map(|it| it.as_mut().map(|(ledger, fetched)| Participant::new(ledger, fetched)));
            self.entry.apply(&mut shards.collect::<Vec<_>>())
        })?;
        let request_bytes = bytes.checked_div(answers.len()).unwrap_or(0);
        output.decided.answers = answers;
        let participants =
            || state.shards.iter().zip(&steps).filter_map(|(shard, step)| Some((shard, (*step)?)));
        participants().zip(&results).for_each(|((shard, _), decided)| shard.end_step(decided));
        let ended: Vec<_> = participants().collect();
        for ((shard, step), decided) in ended.into_iter().zip(results) {
            let requests = self.entry.work(self.place(shard.number));
            let size = Size { requests, bytes: requests.saturating_mul(request_bytes) };
            self.stepped(shard, step, size, decided, output).await;
        }
        Ok(steps)
    }

    /// A shard's next step number, if it takes part in the entry's joint step.
    fn next_step(&self, shard: &Shard) -> Option<u64> {
        let (ledger, place) = (shard.state.ledger(), self.place(shard.number));
        let needs_time = self.entry.requests() == 0
            || ledger.now().plus_ms(IDLE_STEP_MS) <= self.entry.batch(place).at();
        (needs_time || self.entry.work(place) > 0).then(|| ledger.index().saturating_add(1))
    }

    /// Delivers each shard's pending messages. Returns whether there were any.
    async fn round(&mut self, output: &mut Output) -> io::Result<bool> {
        let (state, mut has_stepped) = (Arc::clone(&self.state), false);
        for shard in &state.shards {
            let step = {
                let ledger = shard.state.ledger();
                self.gather_messages(&ledger);
                if self.messages.requests().is_empty() && !ledger.has_messages() {
                    continue;
                }
                ledger.index().saturating_add(1)
            };
            self.observe(shard, step, &self.messages);
            let decided = shard.step(step, &self.messages, &state.meter).await?;
            let requests = self.messages.requests().len();
            let size = Size { requests, bytes: requests.saturating_mul(MESSAGE_BYTES) };
            self.stepped(shard, step, size, decided, output).await;
            has_stepped = true;
        }
        Ok(has_stepped)
    }

    fn place(&self, shard: u16) -> usize {
        shard.wrapping_sub(self.state.id.first()).into()
    }

    /// Collects the messages from the group's other shards that `to` has not applied, as many as
    /// fit into a batch.
    fn gather_messages(&mut self, to: &Ledger) {
        let (shard, place) = (to.books().shard, self.place(to.books().shard));
        let Self { state, senders, messages, entry, .. } = self;
        messages.reset(entry.batch(place).at());
        let has_more = |from: &u16| {
            state.shards.get(usize::from(from.wrapping_sub(state.id.first()))).is_some_and(
                |sender| {
                    !messages
                        .add_deliveries(sender.state.ledger().deliveries(shard, to.inbox(*from)))
                },
            )
        };
        if let Some(senders) = senders.get_mut(place) {
            *senders = senders.iter().filter(has_more).collect();
        }
    }

    /// Moves the outcomes of payments that began and were posted in this entry from `finals` into
    /// `answers`. This saves the leader a lookup by key for each.
    fn answer_finals(&self, steps: &[Option<u64>], Decided { answers, finals, .. }: &mut Decided) {
        // A retry of a pending request waits under its key, so it needs the outcome in `finals`.
        if finals.is_empty() || answers.contains(&RequestResult::Later { replayed: true }) {
            return;
        }
        finals.retain(|&(_, outcome)| {
            if let Ok(Posted { transfer, .. }) = outcome
                && steps.get(self.place(transfer.shard)) == Some(&Some(transfer.index))
                && let Some(said @ RequestResult::Later { .. }) =
                    answers.get_mut(usize::from(transfer.position))
            {
                *said = RequestResult::Now(Answer { outcome, replayed: false });
                return false;
            }
            true
        });
    }

    fn note_backlog(&self) {
        let has_backlog = self.senders.iter().any(|senders| !senders.is_empty());
        self.state.has_backlog.store(has_backlog, Ordering::Release);
    }

    fn observe(&self, shard: &Shard, index: u64, batch: &Batch) {
        let (group, at, requests) = (self.state.id, batch.at(), batch.requests().len());
        Observed::Stepped(ShardStep { group, shard: shard.number, index, at, requests }).report();
    }

    /// Adds a step's result to the entry's output, and accounts for the history that it created.
    async fn stepped(
        &mut self,
        shard: &Shard,
        step: u64,
        size: Size,
        mut decided: Decided,
        output: &mut Output,
    ) {
        output.decided.finals.append(&mut decided.finals);
        output.decided.shares.append(&mut decided.shares);
        output.decided.ended_envelopes.append(&mut decided.ended_envelopes);
        let mut sent_to = PeerSet::default();
        for peer in decided.sent_to.iter() {
            let place = self.place(peer);
            match self.senders.get_mut(place) {
                Some(senders) => senders.insert(shard.number),
                None => sent_to.insert(peer),
            }
        }
        let external_calls = std::mem::take(&mut decided.external_calls);
        let reported = std::mem::take(&mut decided.reported);
        if !(sent_to.is_empty() && external_calls.is_empty() && reported.is_empty()) {
            output.effects.push(ShardEffects {
                shard: shard.number,
                sent_to,
                urgent: sent_to.without(decided.can_wait),
                external_calls,
                reported,
            });
        }

        let settled = usize::from(decided.settled);
        let unlogged = settled
            .saturating_mul(SETTLED_BYTES)
            .saturating_add(decided.child_bytes / MEMORY_PER_LOG_BYTE);
        let bytes = size.bytes.saturating_add(unlogged) as u64;
        shard.state.add_history(bytes);
        self.state.bytes_since_image.fetch_add(bytes, Ordering::Relaxed);
        self.memory.stepped(self.place(shard.number), step, bytes).await;
        let work = size.requests.saturating_add(settled).saturating_add(1);
        self.requests_in_turn = self.requests_in_turn.saturating_add(work);
        if self.state.shards.len() > 1 {
            self.share_thread().await;
        }
    }

    /// Yields to the thread's other tasks after [`TURN_REQUESTS`] requests.
    pub(crate) async fn share_thread(&mut self) {
        if self.requests_in_turn >= TURN_REQUESTS {
            self.requests_in_turn = 0;
            tokio::task::yield_now().await;
        }
    }
}

#[derive(Clone, Copy)]
struct Size {
    requests: usize,
    /// The size that the requests have, or would have, in the log.
    bytes: usize,
}
