//! Applies one entry to the shards of a group, and delivers the messages between them.
//!
//! An entry is one batch, with the requests of all the group's shards. It is applied in *rounds*. In each round the shards take one
//! step, in the order of their numbers: their own requests in the first round, and then whatever their neighbours' outboxes hold for
//! them. A payment and its confirmation take two rounds, so its outcome is final within the entry.
//!
//! **Invariant:** which steps are taken, and with what, follows from the entry and the ledgers alone. The bounds are counts and log
//! time. They are part of feature level 3, since other values would give other transfer names.

use std::collections::VecDeque;
use std::fmt::Debug;
use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use ledger::{
    AccountId, Answer, Batch, Decided, Ledger, OrderId, Outcome, PeerSet, Posted, Request, Said,
    ScopedKey, Slot, TenantId,
};

use crate::failpoint::{Observed, Plant, ShardStep};
use crate::group::memory::GroupMemory;
use crate::group::state::GroupState;
use crate::shard::Shard;

/// Enough for a payment that passes through three orders on different shards. What is left goes on in the next entry.
const ROUNDS_MAX: usize = 8;

/// A shard without requests takes a step when its log time is so far behind, so that its timers run while its neighbours are busy.
const IDLE_STEP_MS: u64 = 20;

/// What a message counts for towards the next spill and checkpoint: its size if it had gone through the log.
const MESSAGE_BYTES: usize = 128;

/// Requests after which others get their turn on the thread: a long run of entries, half a millisecond of
/// it, must not keep heartbeats and other groups waiting.
const TURN_REQUESTS: usize = 2_048;

/// What an order counts for that was settled unasked, among the bytes behind which a checkpoint is due: no request has announced it in
/// the log, and it takes about as much memory.
const SETTLED_BYTES: usize = 256;

/// Bytes of history in memory for each byte that a plain transfer has in the log. Child records count at that rate.
const MEMORY_PER_LOG_BYTE: usize = 4;

/// What the leader must do for one shard after a step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShardEffects {
    /// The shard.
    pub shard: u16,
    /// The shards of other groups for which it has new messages.
    pub sent_to: PeerSet,
    /// The orders whose external calls are due.
    pub external_calls: Vec<OrderId>,
    /// The accounts with new events.
    pub reported: Vec<(TenantId, AccountId)>,
}

/// What an entry brought.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Output {
    pub(crate) decided: Decided,
    pub(crate) effects: Vec<ShardEffects>,
}

/// Applies the entries of one group.
#[derive(Debug)]
pub(crate) struct Applier {
    state: Arc<GroupState>,
    memory: GroupMemory,
    /// For each shard, the neighbours that may have messages for it. It only saves looking: any superset gives the same steps.
    senders: Vec<PeerSet>,
    requests_in_turn: usize,
}

impl Applier {
    pub(crate) fn new(state: Arc<GroupState>, memory: GroupMemory) -> Self {
        Observed::Opened(state.id).report();
        let mut applier = Self { state, memory, senders: Vec::new(), requests_in_turn: 0 };
        applier.reset();
        applier
    }

    /// Call it when the ledgers were replaced: any channel may hold messages.
    pub(crate) fn reset(&mut self) {
        let id = self.state.id;
        let others = |shard| {
            id.shards().filter(|other| *other != shard && !Plant::ForgetChannels.is_on()).collect()
        };
        self.senders = id.shards().map(others).collect();
        self.note_backlog();
    }

    /// Applies the batch of entry `index`, which has `bytes` in the log.
    pub(crate) async fn apply(
        &mut self,
        index: u64,
        batch: Batch,
        bytes: usize,
    ) -> io::Result<Output> {
        let (state, mut output) = (Arc::clone(&self.state), Output::default());
        if state.id.epoch() == 0 {
            output.decided =
                self.step(state.first(), index, &batch, bytes, &mut output.effects).await?;
            return Ok(output);
        }
        let places: Vec<usize> =
            batch.requests().iter().map(|request| self.place_of(request)).collect();
        let request_bytes = bytes.checked_div(places.len()).unwrap_or(0);
        let mut batches = batch.split(state.shards.len(), &places);
        let mut replies = Vec::new();
        replies.resize_with(batches.len(), Replies::default);
        for round in 0..ROUNDS_MAX {
            let mut has_stepped = false;
            for ((shard, batch), replies) in state.shards.iter().zip(&mut batches).zip(&mut replies)
            {
                let requests = batch.requests().len();
                let step = {
                    let ledger = shard.state.ledger();
                    self.add_messages(&ledger, batch);
                    let needs_time = round == 0
                        && (places.is_empty() || ledger.now().plus_ms(IDLE_STEP_MS) <= batch.at());
                    if batch.requests().is_empty() && !needs_time && !ledger.has_messages() {
                        continue;
                    }
                    ledger.index().saturating_add(1)
                };
                let messages = batch.requests().len().saturating_sub(requests);
                let bytes = requests
                    .saturating_mul(request_bytes)
                    .saturating_add(messages.saturating_mul(MESSAGE_BYTES));
                let mut decided = self.step(shard, step, batch, bytes, &mut output.effects).await?;
                output.decided.finals.append(&mut decided.finals);
                if requests > 0 {
                    *replies = Replies {
                        answers: decided.answers,
                        shares: decided.shares.into(),
                        step,
                        next: 0,
                    };
                }
                batch.clear();
                has_stepped = true;
            }
            if !has_stepped {
                break;
            }
        }
        self.note_backlog();
        self.answer_finals(&mut replies, &mut output.decided.finals);
        interleave(&places, &mut replies, &mut output.decided);
        Ok(output)
    }

    /// The place of a request's shard in the group. A request that names none of them, as an operator's audit record, goes to the first.
    fn place_of(&self, request: &Request) -> usize {
        let shard = self.state.first().books.shards.shard(Slot::of(request.command.subject()));
        if self.state.id.has(shard) { self.place(shard) } else { 0 }
    }

    fn place(&self, shard: u16) -> usize {
        shard.wrapping_sub(self.state.id.first()).into()
    }

    /// Appends the neighbours' messages that a ledger has not applied, as far as the batch has room.
    fn add_messages(&mut self, to: &Ledger, batch: &mut Batch) {
        let (shard, place) = (to.books().shard, self.place(to.books().shard));
        let has_more = |from: &u16| {
            self.state.shards.get(self.place(*from)).is_some_and(|sender| {
                !batch.add_deliveries(sender.state.ledger().deliveries(shard, to.inbox(*from)))
            })
        };
        let left =
            self.senders.get(place).copied().unwrap_or_default().iter().filter(has_more).collect();
        if let Some(senders) = self.senders.get_mut(place) {
            *senders = left;
        }
    }

    /// Answers the payments that began and were posted in this entry in place, which saves the leader looking each up by its key.
    fn answer_finals(&self, replies: &mut [Replies], finals: &mut Vec<(ScopedKey, Outcome)>) {
        // A repetition waits under its key, and needs the final outcome there.
        if replies.iter().any(|shard| shard.answers.contains(&Said::Later { replayed: true })) {
            return;
        }
        finals.retain(|&(_, outcome)| {
            if let Ok(Posted { transfer, .. }) = outcome
                && let Some(shard) = replies.get_mut(self.place(transfer.shard))
                && shard.step == transfer.index
                && let Some(said @ Said::Later { .. }) =
                    shard.answers.get_mut(usize::from(transfer.position))
            {
                *said = Said::Now(Answer { outcome, replayed: false });
                return false;
            }
            true
        });
    }

    fn note_backlog(&self) {
        let has_backlog = self.senders.iter().any(|senders| !senders.is_empty());
        self.state.has_backlog.store(has_backlog, Ordering::Release);
    }

    async fn step(
        &mut self,
        shard: &Shard,
        step: u64,
        batch: &Batch,
        bytes: usize,
        effects: &mut Vec<ShardEffects>,
    ) -> io::Result<Decided> {
        let (group, at, requests) = (self.state.id, batch.at(), batch.requests().len());
        Observed::Stepped(ShardStep { group, shard: shard.number, index: step, at, requests })
            .report();
        let mut decided = shard.step(step, batch, &self.state.meter).await?;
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
            effects.push(ShardEffects { shard: shard.number, sent_to, external_calls, reported });
        }

        let settled = usize::from(decided.settled);
        let unlogged = settled
            .saturating_mul(SETTLED_BYTES)
            .saturating_add(decided.child_bytes / MEMORY_PER_LOG_BYTE);
        let bytes = bytes.saturating_add(unlogged) as u64;
        shard.state.add_history(bytes);
        self.state.bytes_since_image.fetch_add(bytes, Ordering::Relaxed);
        self.memory.stepped(self.place(shard.number), step, bytes).await;
        let work = decided.answers.len().saturating_add(settled).saturating_add(1);
        self.requests_in_turn = self.requests_in_turn.saturating_add(work);
        if self.state.shards.len() > 1 {
            self.share_thread().await;
        }
        Ok(decided)
    }

    /// Lets the thread's other tasks run, if this one has had its turn.
    pub(crate) async fn share_thread(&mut self) {
        if self.requests_in_turn >= TURN_REQUESTS {
            self.requests_in_turn = 0;
            tokio::task::yield_now().await;
        }
    }
}

/// One shard's replies to its part of an entry.
#[derive(Default)]
struct Replies {
    answers: Vec<Said>,
    shares: VecDeque<(u16, u32)>,
    /// The step that had the requests.
    step: u64,
    next: u16,
}

/// Puts the shards' replies back into the order of the entry.
fn interleave(places: &[usize], replies: &mut [Replies], into: &mut Decided) {
    into.answers.reserve(places.len());
    for (place, position) in places.iter().zip(0..) {
        let Some(Replies { answers, shares, next, .. }) = replies.get_mut(*place) else { continue };
        into.answers.extend(answers.get(usize::from(*next)));
        into.shares
            .extend(shares.pop_front_if(|(at, _)| at == next).map(|(_, share)| (position, share)));
        *next = next.saturating_add(1);
    }
}
