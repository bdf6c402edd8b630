//! The router, through which every write passes from the API to its shard's link.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use group_commit::{Lane, Priority};
use ledger::{Answer, Command, OrderId, Request, Shards, Slot, TenantId};
use runtime::Instant;
use tokio::sync::oneshot;
use tonic::Status;
use wire::convert::{Intent, Refusal};
use wire::status::GatewayLimit;
use wire::{Failure, Reply, status};

use super::call::{Caller, Finished, Opening, Way};
use super::card_numbers::CardMask;
use super::error::Halt;
use super::payees::KnownPayees;
use crate::budget::{Budget, Permit};
use crate::cached::Cached;
use crate::ended_envelopes::EndedEnvelopes;
use crate::link::{Link, STALLED_AFTER, Unqueued};
use crate::meter::Meter;
use crate::priority;
use crate::trace::Sampling;
use crate::turnstile::{self, Shed, Turnstile};

/// The budget charge of a request without legs, in bytes: its record and its bookkeeping.
const REQUEST_BYTES: usize = 128;

/// Bytes that each leg adds.
const LEG_BYTES: usize = 40;

/// With fewer requests in flight, nothing waits for long, and it is not worth looking up which claims are late.
const BUSY_REQUESTS: usize = 4_096;

/// How often a waiting call looks whether its group has stalled.
const STALL_CHECK_EVERY: Duration = Duration::from_millis(100);

/// One of this many frames keeps its late claims even in a crowd, so that they are never all refused.
const SPARED_EVERY: usize = 16;

/// Checks requests against the gateway's bounds and hands them to their groups' links.
#[derive(Debug)]
pub struct Router {
    shards: Shards,
    links: Vec<Arc<Link>>,
    meta: Arc<Link>,
    budget: Arc<Budget>,
    pub(crate) turnstile: Turnstile,
    pub(crate) ended: Arc<EndedEnvelopes>,
    pub(crate) payees: Arc<KnownPayees>,
    crowded_frames: AtomicUsize,
    draining: AtomicBool,
    meter: Arc<Meter>,
    sampling: Sampling,
    pub(super) card_mask: CardMask,
}

impl Router {
    /// Takes the shards' links in order, and the meta group's link.
    pub(crate) fn new(
        shards: Shards,
        links: Vec<Arc<Link>>,
        meta: Arc<Link>,
        budget: Arc<Budget>,
        ended: Arc<EndedEnvelopes>,
    ) -> Self {
        let (turnstile, crowded_frames, draining, meter, sampling) = Default::default();
        Self {
            card_mask: CardMask::default(),
            shards,
            links,
            meta,
            budget,
            turnstile,
            ended,
            payees: Arc::default(),
            crowded_frames,
            draining,
            meter,
            sampling,
        }
    }

    pub(crate) fn sharing(self, payees: Arc<KnownPayees>) -> Self {
        Self { payees, ..self }
    }

    pub(crate) fn watched(self, meter: Arc<Meter>, sampling: Sampling) -> Self {
        Self { meter, sampling, ..self }
    }

    pub fn meter(&self) -> &Meter {
        &self.meter
    }

    pub const fn sampling(&self) -> Sampling {
        self.sampling
    }

    /// Refuses all new requests from now on.
    pub(crate) fn drain(&self) {
        self.draining.store(true, Ordering::Relaxed);
    }

    /// Whether this many requests would be refused because the gateway or the tenant's share is
    /// full.
    pub(crate) fn is_too_full_for(
        &self,
        tenant: TenantId,
        priority: Priority,
        requests: usize,
    ) -> bool {
        !self.budget.has_room(tenant, priority, requests)
    }

    /// Counts requests that are not yet queued against the budget. `None` if they do not fit.
    pub(crate) fn reserve(&self, tenant: TenantId, requests: usize) -> Option<Permit> {
        let mut permit = Permit::empty(Arc::clone(&self.budget));
        (0..requests).all(|_| permit.grow(tenant, Priority::default(), 0)).then_some(permit)
    }

    /// Returns when a large call that waits for a slot's group should give its room to others, as its requests would.
    pub(crate) async fn must_give_way(&self, slot: Slot) {
        let began = Instant::now();
        loop {
            runtime::sleep(STALL_CHECK_EVERY).await;
            let is_stalled = self.link(slot).leader().borrow().is_none()
                || Instant::now().saturating_duration_since(began) >= STALLED_AFTER;
            if is_stalled && self.budget.is_crowded() {
                return;
            }
        }
    }

    /// Whether the links of all shards refuse a lane's new requests.
    pub(crate) fn is_shed_everywhere(&self, lane: Lane) -> bool {
        self.links.iter().all(|link| link.sheds(lane))
    }

    /// Counts a request that is refused under overload before it is routed, and returns its error.
    pub(crate) fn shed(&self, priority: Priority, limit: GatewayLimit) -> Status {
        self.meter.shed(priority, 1);
        status::exceeded(limit, None)
    }

    /// Waits until the thread has time for a single call.
    pub(crate) async fn take_turn(
        &self,
        tenant: TenantId,
        priority: Priority,
    ) -> Result<(), Status> {
        let turn = self.turnstile.pass(Lane::new(priority, tenant.0), turnstile::SINGLE_CALL);
        turn.await.map_err(|Shed| self.shed(priority, GatewayLimit::Priority))
    }

    /// Which requests of a frame to refuse unread, given the envelopes that they claim. Usually none, and the list is empty.
    ///
    /// A frame is answered as a whole, so its late claims cannot wait behind the rest of it. Instead they give way while payments
    /// or sends are shed.
    pub(crate) fn late_claims(
        &self,
        tenant: TenantId,
        claimed: impl Iterator<Item = Option<OrderId>>,
    ) -> Vec<bool> {
        if !self.turnstile.is_crowded()
            || self.crowded_frames.fetch_add(1, Ordering::Relaxed).is_multiple_of(SPARED_EVERY)
        {
            return Vec::new();
        }
        claimed.map(|envelope| envelope.is_some_and(|id| self.ended.has(tenant, id))).collect()
    }

    /// An empty share of the budget.
    pub(crate) fn permit(&self) -> Permit {
        Permit::empty(Arc::clone(&self.budget))
    }

    pub(super) fn open(&self, caller: impl Into<Caller>, requests: usize, way: Way) -> Opening {
        Opening::new(caller, requests, self.permit(), Arc::clone(&self.meter), way)
    }

    /// Routes a call's requests. The receiver yields the finished call.
    pub(super) fn send(
        &self,
        caller: impl Into<Caller>,
        requests: impl ExactSizeIterator<Item = Result<Intent, Halt>>,
    ) -> oneshot::Receiver<Finished> {
        let (to, finished) = oneshot::channel();
        let caller @ Caller { is_bulk, .. } = caller.into();
        self.submit(caller, requests, Way::Once(to), is_bulk);
        finished
    }

    /// Has it mask card numbers, from the level on that this directory shows.
    pub(crate) fn following(self, directory: Cached<Arc<ledger::Directory>>) -> Self {
        Self { card_mask: CardMask(Some(directory)), ..self }
    }

    /// Routes a call's requests. The finished call arrives at `way`.
    pub(super) fn submit(
        &self,
        caller: Caller,
        requests: impl ExactSizeIterator<Item = Result<Intent, Halt>>,
        way: Way,
        is_bulk: bool,
    ) {
        let mut opening = self.open(caller, requests.len(), way);
        let highest = if is_bulk { Priority::Bulk } else { Priority::Finishing };
        let mut ranking = Ranking { highest, is_busy: None };
        for (place, mut read) in requests.enumerate() {
            if let Ok(Intent { request, .. }) = &mut read
                && request.command.attachments().is_some()
            {
                self.card_mask.apply(&mut opening, place, request);
            }
            self.route(&mut opening, &mut ranking, place, read);
        }
        opening.close();
    }

    /// A request's priority. It is never above that of an earlier request of its call, which it may depend on. Claims stand apart.
    #[inline]
    fn rank(
        &self,
        call: &mut Opening,
        ranking: &mut Ranking,
        place: usize,
        request: &Request,
    ) -> Priority {
        let Some(envelope) = priority::claimed(&request.command) else {
            if ranking.highest < Priority::Bulk {
                ranking.highest = ranking.highest.max(priority::of(&request.command));
            }
            return ranking.highest;
        };
        let is_busy =
            || self.budget.requests_taken() >= BUSY_REQUESTS || self.turnstile.is_crowded();
        if *ranking.is_busy.get_or_insert_with(is_busy) {
            if self.ended.has(request.tenant, envelope) {
                return Priority::View;
            }
            call.note_claim(place, request.tenant, envelope);
        }
        Priority::Payment
    }

    /// Queues one request of a call, or stores at its place why it is not sent.
    fn route(
        &self,
        call: &mut Opening,
        ranking: &mut Ranking,
        place: usize,
        read: Result<Intent, Halt>,
    ) {
        let Intent { request, made, payer } = match read {
            Ok(intent) => intent,
            Err(Halt::Refused(refusal)) => return call.refuse(place, refusal),
            Err(Halt::Rejected(rejection)) => {
                let answer = Answer { outcome: Err(rejection), replayed: false };
                return call.call().reply([(place, Reply::Answer(answer))]);
            }
            Err(Halt::Late) => return call.shed(place, Priority::View, GatewayLimit::Priority),
            Err(Halt::Failed(failure)) => {
                return call.call().reply([(place, Reply::Failure(failure))]);
            }
        };
        if let Err(failure) = self.admit(call) {
            return call.call().reply([(place, Reply::Failure(failure))]);
        }
        let priority = self.rank(call, ranking, place, &request);
        if !call.grow(request.tenant, priority, weight(&request.command)) {
            return call.shed(place, priority, GatewayLimit::Requests);
        }
        call.note(place, made, payer);
        match request.command.bare() {
            Command::MultiTransfer { legs, .. } => {
                call.note_split(place, request.scoped_key(), legs.len());
            }
            Command::Open { account, .. } => {
                self.payees.spenders.forget(request.tenant, account.to_u128());
            }
            Command::Close { account } => {
                self.payees.accounts.forget(request.tenant, account.to_u128());
            }
            _ => {}
        }
        let link = if request.command.is_for_meta() {
            &self.meta
        } else {
            self.link(Slot::of(request.command.subject()))
        };
        match link.push(&request, priority, call.call(), place) {
            Ok(()) => call.note_queued(priority),
            Err(Unqueued::Shed) => call.shed(place, priority, GatewayLimit::Priority),
            Err(Unqueued::TooLarge) => {
                call.refuse(
                    place,
                    Refusal::field("legs", "the request is too large; send fewer legs"),
                );
            }
        }
    }

    pub(crate) const fn shards(&self) -> Shards {
        self.shards
    }

    pub(crate) fn link(&self, slot: Slot) -> &Arc<Link> {
        let shard = usize::from(self.shards.shard(slot));
        self.links.get(shard).expect("the configuration places every shard")
    }

    pub(crate) const fn meta(&self) -> &Arc<Link> {
        &self.meta
    }

    fn admit(&self, call: &Opening) -> Result<(), Failure> {
        if self.draining.load(Ordering::Relaxed) {
            return Err(Failure::Draining);
        }
        if call.is_late() {
            return Err(Failure::DeadlinePassed);
        }
        Ok(())
    }
}

/// What the priority of a call's next request depends on.
struct Ranking {
    highest: Priority,
    /// Whether the gateway is busy. It is looked up once, for the first claim.
    is_busy: Option<bool>,
}

fn weight(command: &Command) -> usize {
    let legs = if let Command::MultiTransfer { legs, .. } = command.bare() {
        legs.len()
    } else if let Command::Transaction { action, .. } = command.bare() {
        action.legs().len()
    } else {
        0
    };
    let text = command.attachments().map_or(0, |attachments| attachments.annotation.text_bytes());
    legs.saturating_mul(LEG_BYTES).saturating_add(REQUEST_BYTES).saturating_add(text)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use ledger::{AccountId, AccountKind, Key, Rejection};
    use runtime::Instant;

    use super::*;

    /// Sends a valid and an invalid request in one call, and checks that the valid one fails with
    /// `code`.
    async fn check(router: &Router, left: Duration, code: &str) {
        let command = Command::Close { account: AccountId::from_u128(1) };
        let request = Request { key: Key::from_u128(1), tenant: TenantId(0), command };
        let reads = [Ok(Intent::from(request)), Err(Refusal::MissingKey.into())];
        let deadline = Instant::now().checked_add(left).expect("soon");
        let finished = router.send(deadline, reads.into_iter()).await.expect("it finishes");
        let codes = finished.outcomes().into_iter().map(|outcome| match outcome.result {
            Some(wire::proto::v1::outcome::Result::Failed(failed)) => failed.code,
            other => panic!("{other:?}"),
        });
        assert_eq!(codes.collect::<Vec<_>>(), [code, "MISSING_KEY"]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_request_that_cannot_be_admitted_fails_at_once() {
        let shards = Shards::new(1).expect("one");
        let router_with = |budget| {
            let (links, meta) = crate::link::handles(shards);
            Router::new(shards, links, meta, budget, Arc::default())
        };
        let router = router_with(Budget::new(0, 1_000));
        check(&router, Duration::from_secs(1), "OVERLOADED").await;
        let router = router_with(Budget::new(10, 100));
        check(&router, Duration::from_secs(1), "OVERLOADED").await;
        let router = router_with(Budget::new(10, 1_000));
        check(&router, Duration::ZERO, "DEADLINE_PASSED").await;
        router.drain();
        check(&router, Duration::from_secs(1), "DRAINING").await;
    }

    #[tokio::test(start_paused = true)]
    async fn a_crowded_thread_refuses_most_claims_of_envelopes_that_were_found_empty() {
        let (shards, tenant) = (Shards::new(1).expect("one"), TenantId(1));
        let (links, meta) = crate::link::handles(shards);
        let router = Router::new(shards, links, meta, Budget::new(10, 1_000), Arc::default());
        let [empty, open] =
            [1, 2].map(|it| OrderId::new(AccountKind::Envelope, it << 80, Slot::of(0)));
        let (to, finished) = oneshot::channel();
        let mut call = router.open(Instant::now(), 2, Way::Once(to));
        let answers = [(empty, Rejection::EnvelopeEmpty), (open, Rejection::KeyReused)];
        for (place, (envelope, why)) in answers.into_iter().enumerate() {
            call.note_claim(place, tenant, envelope);
            let answer = Answer { outcome: Err(why), replayed: false };
            call.call().reply([(place, Reply::Answer(answer))]);
        }
        call.close();
        for (tenant, envelope) in finished.await.expect("it finishes").ended_envelopes() {
            router.ended.note(tenant, envelope);
        }
        let late = |tenant| router.late_claims(tenant, [Some(empty), Some(open), None].into_iter());
        assert!((0..SPARED_EVERY).all(|_| late(tenant).is_empty()), "nothing waits yet");

        let lanes = [1, 2].repeat(9).into_iter().map(|tenant| Lane::new(Priority::Bulk, tenant));
        let sends = Vec::from_iter(lanes.map(|lane| router.turnstile.pass(lane, 1 << 20)));
        tokio::task::yield_now().await;
        tokio::time::advance(priority::SHED_AFTER).await;
        futures::future::join_all(sends).await;
        let refusing = (0..=SPARED_EVERY).filter(|_| late(tenant) == [true, false, false]);
        assert_eq!(refusing.count(), SPARED_EVERY - 1);
        assert_eq!(late(TenantId(2)), [false; 3]);
    }
}
