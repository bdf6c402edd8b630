//! Keeps late claims out of the log.
//!
//! Most claims in a rush find their envelope empty. The leader refuses such a claim by itself once
//! it knows that the envelope has ended, the receiver has no share, and the key has no outcome (A4).
//! No later entry can change that answer. Until it knows, a claim may wait here:
//!
//! - It is *held* while the envelope's actor has as many claims as there are shares left.
//! - It is *looked up* if the envelope or the key may be in a volume. Payments do not wait for that.
//!
//! Invariants:
//! - A claim that is not refused goes through the envelope's actor, like any other request.
//! - A claim is held only while that actor has a request, whose completion has it judged again.
//! - An envelope's held claims leave in arrival order.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use bytes::Bytes;
use hashbrown::{HashMap, HashSet};
use ledger::batch::{Head, records};
use ledger::{
    AccountId, AccountKind, Answer, ColdName, ColdValue, Command, GroupId, Operation, OrderId,
    Plant, Rejection, Request, ScopedKey, Slot, Time,
};
use products::envelope::{self, Claims};
use wire::{Failure, Reply};

use super::{Effect, LeaderState};
use crate::account::{AccountActor, QueuedRequest};
use crate::ended_envelopes::{EndedEnvelopes, Late};
use crate::frames::Waiter;
use crate::outgoing::{Books, GroupBooks};

/// The most claims that are held, and the most that wait for the disk. More get `OVERLOADED`.
const WAITING_MAX: usize = 65_536;

/// The claims in one search of the volumes. A group runs one search at a time.
const SEARCH_MAX: usize = 2_048;

/// With fewer claims in a frame, too few cache misses overlap to repay a second pass.
const PREFETCHED_MIN: usize = 16;

/// The records to search for, by shard.
pub(crate) type Search = BTreeMap<u16, Vec<ColdName>>;

/// What a claim asks for.
#[derive(Clone, Copy, Debug)]
pub(super) struct Target {
    envelope: OrderId,
    receiver: AccountId,
}

impl Target {
    /// `None` unless the request is a well-formed claim.
    #[inline]
    pub(super) fn of(request: &Request) -> Option<Self> {
        let Command::Act { order, action } = request.command.detached() else { return None };
        let envelope = Some(*order).filter(|it| it.kind() == Some(AccountKind::Envelope))?;
        let receiver = envelope::receiver(action).filter(|it| envelope::can_receive(*it))?;
        Some(Self { envelope, receiver })
    }
}

#[derive(Debug)]
pub(super) struct Claim {
    pub(super) waiter: Waiter,
    pub(super) request: Request,
    pub(super) record: Bytes,
    pub(super) shard: u16,
    pub(super) target: Target,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Verdict {
    Refuse(Rejection),
    Submit,
    Hold,
    LookUp(Doubt),
}

/// What only the volumes can tell.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Doubt {
    Envelope,
    /// Whether the key has an outcome. If it has none, the claim gets this rejection.
    Key(Rejection),
}

impl Doubt {
    const fn name(self, claim: &Claim) -> ColdName {
        match self {
            Self::Envelope => ColdName::Order(claim.target.envelope),
            Self::Key(_) => ColdName::Outcome(claim.request.scoped_key()),
        }
    }
}

/// One envelope's held claims.
#[derive(Debug, Default)]
struct Held {
    claims: VecDeque<Claim>,
    /// How many more claims than shares may be in flight. It doubles each time that they leave a
    /// share, so that a crowd of invalid claims delays a valid one by only a few entries.
    excess: usize,
}

#[derive(Debug)]
pub(super) struct Crowd {
    /// By shard.
    ended: HashMap<u16, EndedEnvelopes>,
    /// The envelopes that have just ended, and are not in the cache yet.
    uncached: Vec<OrderId>,
    held: HashMap<OrderId, Held>,
    held_len: usize,
    /// The envelopes whose held claims must be judged again.
    changed: BTreeSet<OrderId>,
    doubts: VecDeque<(Claim, Doubt)>,
    /// How many of the doubts, from the first on, the current search covers.
    searched: usize,
}

impl Crowd {
    pub(super) fn new(group: GroupId, cache_bytes: u64) -> Self {
        let each = cache_bytes.checked_div(group.shards().count() as u64).unwrap_or(0);
        let cache = |shard| (shard, EndedEnvelopes::new(each.try_into().unwrap_or(u32::MAX)));
        Self {
            ended: group.shards().map(cache).collect(),
            uncached: Vec::new(),
            held: HashMap::new(),
            held_len: 0,
            changed: BTreeSet::new(),
            doubts: VecDeque::new(),
            searched: 0,
        }
    }

    pub(super) fn note_ended(&mut self, envelopes: &[OrderId]) {
        self.uncached.extend(envelopes);
    }

    /// Call it when a request on a subject is no longer in flight.
    #[inline]
    pub(super) fn note_completed(&mut self, subject: u128) {
        let id = OrderId::from_u128(subject);
        if self.held_len > 0 && self.held.contains_key(&id) {
            self.changed.insert(id);
        }
    }

    fn cache(&mut self, shard: u16) -> &mut EndedEnvelopes {
        self.ended.get_mut(&shard).expect("the shard is in the group")
    }

    /// `rivals` counts the claims that the envelope's actor has, less any excess.
    fn judge(
        &mut self,
        claim: &Claim,
        rivals: impl FnOnce() -> usize,
        books: &impl Books,
    ) -> Verdict {
        let (Target { envelope, receiver }, tenant) = (claim.target, claim.request.tenant);
        let cache = self.cache(claim.shard);
        let mut late = cache.judge(envelope, tenant, receiver);
        if late.is_none() {
            match books.order(&envelope) {
                Some(order) if order.ended_at.is_some() => cache.insert(order),
                Some(order) => {
                    let rivals = rivals();
                    let is_taken = rivals > 0
                        && Claims::of(order).shares_left().is_some_and(|left| rivals >= left);
                    return if is_taken { Verdict::Hold } else { Verdict::Submit };
                }
                None if books.may_be_stored(&ColdName::Order(envelope)) => {
                    return Verdict::LookUp(Doubt::Envelope);
                }
                None => return Verdict::Submit,
            }
            late = cache.judge(envelope, tenant, receiver);
        }
        let Some(Late::Refused(why)) = late else { return Verdict::Submit };
        let key = claim.request.scoped_key();
        if books.may_remember(&key) {
            Verdict::Submit
        } else if books.may_be_stored(&ColdName::Outcome(key)) && !Plant::RefuseUsedKey.is_on() {
            Verdict::LookUp(Doubt::Key(why))
        } else {
            Verdict::Refuse(why)
        }
    }
}

impl<A: AccountActor> LeaderState<A> {
    /// Sets the memory for the cache of ended envelopes. Call it before the first frame.
    pub fn cache_envelopes(&mut self, bytes: u64) {
        self.crowd = Crowd::new(self.group_id, bytes);
    }

    /// Loads what judging a frame's leading claims will read. A late claim otherwise spends most of its time on five cache misses in turn.
    pub(super) fn prefetch_claims(&self, frame: &[u8], books: &impl GroupBooks) {
        let heads = records(frame).map_while(|record| Head::peek(record.ok()?));
        let mut keys: Vec<_> = heads
            .take_while(|it| OrderId::from_u128(it.subject).kind() == Some(AccountKind::Envelope))
            .map(|Head { key, tenant, subject }| ScopedKey {
                key,
                subject,
                tenant,
                operation: Operation::Act,
            })
            .collect();
        if keys.len() < PREFETCHED_MIN {
            return;
        }
        let shard_of = |key: &ScopedKey| self.shards.shard(Slot::of(key.subject));
        keys.sort_unstable_by_key(shard_of);
        for keys in keys.chunk_by(|one, next| shard_of(one) == shard_of(next)) {
            let cached = keys.first().and_then(|it| self.crowd.ended.get_key_value(&shard_of(it)));
            let Some((shard, cache)) = cached else { continue };
            books.with_shard(*shard, |books| books.prefetch_keys(keys));
            cache.prefetch(keys.iter().map(|key| OrderId::from_u128(key.subject)));
        }
    }

    /// Admits a claim, and returns it if it is to be proposed now.
    pub(super) fn take_claim(
        &mut self,
        claim: Claim,
        now: Time,
        books: &impl Books,
    ) -> Option<QueuedRequest> {
        let envelope = claim.target.envelope;
        let verdict = if self.crowd.held.contains_key(&envelope) {
            Verdict::Hold
        } else {
            self.crowd.judge(&claim, || self.accounts.open(envelope.to_u128()), books)
        };
        self.follow_verdict(claim, verdict, now, books)
    }

    fn follow_verdict(
        &mut self,
        claim: Claim,
        verdict: Verdict,
        now: Time,
        books: &impl Books,
    ) -> Option<QueuedRequest> {
        let (waiter, crowd) = (claim.waiter, &mut self.crowd);
        match verdict {
            Verdict::Submit => {
                let priority = self.frames.lane(waiter.frame).priority;
                let admitted = self.admit(&claim.request, claim.shard, priority, now, books);
                return self.submit(waiter, claim.request.scoped_key(), claim.record, admitted);
            }
            Verdict::Refuse(why) => {
                let answer = Answer { outcome: Err(why), replayed: false };
                self.answer(waiter, Operation::Act, &Reply::Answer(answer));
            }
            Verdict::Hold if crowd.held_len < WAITING_MAX => {
                crowd.held_len = crowd.held_len.saturating_add(1);
                crowd.held.entry(claim.target.envelope).or_default().claims.push_back(claim);
            }
            Verdict::LookUp(doubt) if crowd.doubts.len() < WAITING_MAX => {
                crowd.doubts.push_back((claim, doubt));
                self.frames.defer(waiter);
            }
            Verdict::Hold | Verdict::LookUp(_) => {
                self.reply(waiter, Some(Operation::Act), Failure::Overloaded);
            }
        }
        None
    }

    /// Whether [`Self::resume_claims`] has anything to do.
    pub(crate) fn has_envelope_news(&self) -> bool {
        !(self.crowd.changed.is_empty() && self.crowd.uncached.is_empty())
    }

    /// Caches the envelopes that have ended, and judges held claims again. Call it after any other event.
    pub fn resume_claims(&mut self, now: Time, books: &impl GroupBooks) -> Vec<Effect> {
        while let Some(id) = self.crowd.uncached.pop() {
            let shard = self.shards.shard(id.slot());
            let cache = self.crowd.cache(shard);
            books.with_shard(shard, |books| books.order(&id).map(|order| cache.insert(order)));
        }
        while let Some(envelope) = self.crowd.changed.pop_first() {
            let shard = self.shards.shard(envelope.slot());
            let admitted = books.with_shard(shard, |books| self.release(envelope, now, books));
            self.queue(admitted);
            self.queue_released();
        }
        self.take_effects()
    }

    fn release(&mut self, envelope: OrderId, now: Time, books: &impl Books) -> Vec<QueuedRequest> {
        let (subject, mut admitted) = (envelope.to_u128(), Vec::new());
        let Held { mut claims, mut excess } = self.crowd.held.remove(&envelope).unwrap_or_default();
        while let Some(claim) = claims.pop_front() {
            let rivals = || self.accounts.open(subject).saturating_sub(excess);
            let verdict = self.crowd.judge(&claim, rivals, books);
            if verdict == Verdict::Hold {
                claims.push_front(claim);
                if !admitted.is_empty() {
                    excess = excess.saturating_mul(2).max(1);
                }
                self.crowd.held.insert(envelope, Held { claims, excess });
                break;
            }
            self.crowd.held_len = self.crowd.held_len.saturating_sub(1);
            if self.frames.is_waiting(claim.waiter.frame) {
                admitted.extend(self.follow_verdict(claim, verdict, now, books));
            }
        }
        admitted
    }

    /// The next search of the volumes, unless one is running. Report its result to [`Self::searched`].
    pub(crate) fn next_search(&mut self) -> Option<Search> {
        let Crowd { doubts, searched, .. } = &mut self.crowd;
        if *searched > 0 || doubts.is_empty() {
            return None;
        }
        *searched = doubts.len().min(SEARCH_MAX);
        let (mut search, mut named) = (Search::new(), HashSet::new());
        for (claim, doubt) in doubts.iter().take(SEARCH_MAX) {
            if self.frames.is_waiting(claim.waiter.frame) && named.insert(doubt.name(claim)) {
                search.entry(claim.shard).or_default().push(doubt.name(claim));
            }
        }
        Some(search)
    }

    /// Goes on with the claims that waited for a search. `found` has every record that exists.
    pub(crate) fn searched(
        &mut self,
        found: Vec<(ColdName, ColdValue)>,
        now: Time,
        books: &impl GroupBooks,
    ) -> Vec<Effect> {
        let (found, mut admitted): (HashMap<_, _>, _) = (found.into_iter().collect(), Vec::new());
        for _ in 0..std::mem::take(&mut self.crowd.searched) {
            let Some((claim, doubt)) = self.crowd.doubts.pop_front() else { break };
            if !self.frames.is_waiting(claim.waiter.frame) {
                continue;
            }
            admitted.extend(books.with_shard(claim.shard, |books| {
                let verdict = match (doubt, found.get(&doubt.name(&claim))) {
                    // The key was not in memory before the search, so it had no outcome then.
                    (Doubt::Key(why), None) => Verdict::Refuse(why),
                    (Doubt::Envelope, Some(ColdValue::Order(order))) => {
                        self.crowd.cache(claim.shard).insert(order);
                        self.crowd.judge(&claim, || 0, books)
                    }
                    _ => Verdict::Submit,
                };
                self.follow_verdict(claim, verdict, now, books)
            }));
        }
        self.queue(admitted);
        self.take_effects()
    }
}
