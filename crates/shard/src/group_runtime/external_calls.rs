//! External calls: the leader's requests to banks and its webhook deliveries, on behalf of the
//! ledger's orders.
//!
//! An applied entry lists the orders that need a call
//! ([`consensus::ShardEffects::external_calls`]). The leader makes the call, and proposes its
//! result as an ordinary action on the order. Nothing here is durable: a call that is lost with its
//! leader, or to a full queue, is requested again when the order is next due.
//!
//! An order has one call at a time in each [`Lane`]; only endpoints use the second. A lane's next
//! round waits until the ledger has recorded the previous one, so that no event is sent twice
//! without need.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::sync::Arc;
use std::time::Instant;

use futures::future::BoxFuture;
use group_commit::{FairQueue, Priority};
use ledger::batch::put_record;
use ledger::{
    AccountId, AccountKind, Command, EventId, Key, Order, OrderId, Request, Sequence, TenantId,
    Time, codec,
};
use products::endpoint::tenant::part_id;
use products::endpoint::{Action, Body, Lane};
use products::{ExternalResult, repayment};
use wire::convert::endpoint_of;
use wire::proto::v1::Event;
use xxhash_rust::xxh3::xxh3_128;

use super::webhook_rounds::{Found, find};
use super::webhook_sweep::account_label;
use super::{End, GroupRuntime};
use crate::account::AccountActor;
use crate::leader_state::{FrameIn, SessionId};

/// The most concurrent calls in each of a shard's queues.
const RUNNING_MAX: usize = 64;

/// Urgent calls have this many more, so that they need not wait for a slow bank to answer others.
const RUNNING_RESERVE: usize = 16;

/// The most waiting calls in each queue. Urgent ones have as much room again.
const WAITING_MAX: usize = 65_536;

/// The deadline for proposing a call's result.
const PATIENCE_MS: u64 = 10_000;

/// A round whose result has not reached the ledger is repeated after this long.
const LOST_MS: u64 = 60_000;

/// A session id that no stream has, because no caller waits for these answers.
const NO_SESSION: SessionId = SessionId(u64::MAX);

pub trait ExternalCalls: Debug + Send + Sync {
    /// Makes an order's call to a bank, or sends events to an endpoint. Returns the actions to run
    /// on the order in sequence, or none if the result is uncertain. `now` is the cluster's time.
    /// `origin` goes with a payment to its bank.
    fn run(
        &self,
        order: Order,
        lane: Lane,
        events: Vec<(EventId, Event)>,
        origin: repayment::Origin,
        now: Time,
    ) -> BoxFuture<'static, Vec<ExternalResult>>;
}

/// One shard's external calls in a leader term. The queues are separate so that webhooks cannot
/// delay banks, nor retries new events.
#[derive(Debug, Default)]
pub(super) struct Queues {
    banks: Queue,
    endpoints: Queue,
    retries: Queue,
}

#[derive(Debug, Default)]
struct Queue {
    waiting: FairQueue<(OrderId, Priority)>,
    /// The same orders as a set, so that each is queued only once.
    queued: BTreeSet<OrderId>,
    /// The orders with a call in progress, and whether another call was requested meanwhile.
    running: BTreeMap<OrderId, bool>,
    /// The rounds whose results were proposed, and when, by the replica's clock.
    proposed: BTreeMap<OrderId, (Progress, u64)>,
}

/// The position of an endpoint's lane. Every result that the ledger records changes it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Progress {
    round: u64,
    position: Option<Sequence>,
}

impl Progress {
    fn of(body: &Body, lane: Lane) -> Self {
        let position = body.part().filter(|_| lane == Lane::Main).map(|part| part.position);
        Self { round: body.round_of(lane), position }
    }
}

impl Queues {
    /// Drops the calls that have not started.
    pub(super) fn clear(&mut self) {
        for queue in [&mut self.banks, &mut self.endpoints, &mut self.retries] {
            queue.waiting = FairQueue::default();
            queue.queued.clear();
            queue.proposed.clear();
        }
    }

    /// Whether background work should leave the remaining room to new events.
    pub(super) fn is_crowded(&self) -> bool {
        self.endpoints.waiting.size().max(self.retries.waiting.size()) >= WAITING_MAX / 2
    }

    fn of(&mut self, order: OrderId, lane: Lane) -> &mut Queue {
        match lane {
            Lane::Retry => &mut self.retries,
            Lane::Main if order.kind() == Some(AccountKind::Endpoint) => &mut self.endpoints,
            Lane::Main => &mut self.banks,
        }
    }

    fn push(&mut self, order: OrderId, lane: Lane, turn: Turn) {
        if !self.of(order, lane).push(order, turn) {
            tracing::warn!(%order, "too many external calls are waiting; this one will be retried");
        }
    }

    fn next(&mut self) -> Option<(OrderId, Lane)> {
        match self.banks.next().or_else(|| self.endpoints.next()) {
            Some(order) => Some((order, Lane::Main)),
            None => Some((self.retries.next()?, Lane::Retry)),
        }
    }
}

impl Queue {
    /// Queues an order. Returns `false` if the queue is full.
    fn push(&mut self, order: OrderId, turn: Turn) -> bool {
        let max = if turn.priority.is_urgent() { 2 * WAITING_MAX } else { WAITING_MAX };
        if self.waiting.size() < max && self.queued.insert(order) {
            self.waiting.push(turn, 1, (order, turn.priority));
        }
        self.queued.contains(&order)
    }

    fn next(&mut self) -> Option<OrderId> {
        loop {
            let running = self.running.len();
            let (order, _) = self.waiting.pop_if(|(_, priority)| {
                running
                    < if priority.is_urgent() { RUNNING_MAX + RUNNING_RESERVE } else { RUNNING_MAX }
            })?;
            self.queued.remove(&order);
            match self.running.get_mut(&order) {
                Some(again) => *again = true,
                None => {
                    self.running.insert(order, false);
                    return Some(order);
                }
            }
        }
    }
}

/// Where a call waits in its queue. Webhooks have queues of their own, in which all take the default.
type Turn = group_commit::Lane;

/// The turn of an order's call to a bank.
fn turn_at_bank(order: &Order) -> Turn {
    use repayment::Kind;
    if order.kind() != AccountKind::Repayment {
        return Turn::default();
    }
    let terms = repayment::Body::of(order).terms;
    let paid = terms.payee.and_then(OrderId::of_payee).and_then(OrderId::kind);
    let priority = match (terms.kind, paid) {
        (Kind::Payment, Some(AccountKind::Envelope)) => Priority::Bulk,
        (Kind::Payment, None | Some(AccountKind::Offer)) | (Kind::TopUp | Kind::Withdrawal, _) => {
            Priority::Payment
        }
        (Kind::Payment | Kind::Repayment, _) => Priority::Merchant,
        (Kind::Refund | Kind::Unasked | Kind::Clearing | Kind::Unlisted | Kind::Settlement, _) => {
            Priority::Finishing
        }
    };
    Turn::new(priority, order.tenant.0)
}

/// A finished external call.
#[derive(Debug)]
pub(super) struct ExternalCall {
    shard: u16,
    leader_term: u64,
    order: OrderId,
    tenant: TenantId,
    lane: Lane,
    /// The lane's position at the start, if the order is an endpoint.
    progress: Option<Progress>,
    heard: Vec<ExternalResult>,
}

impl<A: AccountActor> GroupRuntime<A> {
    /// Queues a webhook round for each account or tenant that has new events and an endpoint.
    pub(super) fn take_reports(&mut self, shard: u16, reported: &[(TenantId, AccountId)]) {
        if reported.is_empty() || self.outbound.external_calls.is_none() {
            return;
        }
        let mut accounts = reported.to_vec();
        accounts.sort_unstable();
        accounts.dedup();
        let slot = self.shard_count.first_slot(shard);
        let tenants = accounts.chunk_by(|one, next| one.0 == next.0).filter_map(<[_]>::first);
        let parts = tenants.map(|(tenant, _)| part_id(*tenant, slot));
        let own = accounts.iter().map(|(tenant, account)| endpoint_of(*tenant, *account));
        let endpoints = own.chain(parts);
        let endpoints: Vec<OrderId> = self.shards.with_ledger(shard, |ledger| {
            endpoints.filter(|endpoint| ledger.order(endpoint).is_some()).collect()
        });
        for endpoint in endpoints {
            self.shards[shard].external_calls.push(endpoint, Lane::Main, Turn::default());
        }
        self.run_external_calls(shard);
    }

    /// Queues the external calls that an entry requested.
    pub(super) fn take_external_calls(&mut self, shard: u16, orders: &[OrderId]) {
        for &order in orders {
            let turn = self.turn_of(shard, order);
            self.shards[shard].external_calls.push(order, Lane::Main, turn);
            if order.kind() == Some(AccountKind::Endpoint) {
                self.shards[shard].external_calls.push(order, Lane::Retry, turn);
            }
        }
        self.run_external_calls(shard);
    }

    fn turn_of(&self, shard: u16, order: OrderId) -> Turn {
        self.shards
            .with_ledger(shard, |ledger| ledger.order(&order).map(turn_at_bank))
            .unwrap_or_default()
    }

    pub(super) fn repeat_lost_rounds(&mut self, shard: u16, now_ms: u64) {
        let Queues { endpoints, retries, .. } = &self.shards[shard].external_calls;
        let proposed = endpoints.proposed.iter().chain(&retries.proposed);
        let lost = proposed.filter(|(_, (_, at_ms))| at_ms.saturating_add(LOST_MS) <= now_ms);
        let lost: Vec<OrderId> = lost.map(|(order, _)| *order).collect();
        self.take_external_calls(shard, &lost);
    }

    fn run_external_calls(&mut self, shard: u16) {
        let serves = self.leader_state.is_some() && self.raise.is_none();
        let Some(runner) = self.outbound.external_calls.clone().filter(|_| serves) else {
            self.shards[shard].external_calls.clear();
            return;
        };
        while let Some((id, lane)) = self.shards[shard].external_calls.next() {
            if self.start_external_call(shard, id, lane, Arc::clone(&runner)).is_none() {
                self.shards[shard].external_calls.of(id, lane).running.remove(&id);
            }
        }
    }

    /// `None` if the order has nothing to do in this lane now.
    fn start_external_call(
        &mut self,
        shard: u16,
        id: OrderId,
        lane: Lane,
        runner: Arc<dyn ExternalCalls>,
    ) -> Option<()> {
        let order = self.shards.with_ledger(shard, |ledger| ledger.order(&id).cloned())?;
        let (now_ms, now) = (self.now_ms(), self.log_now());
        let (level, applied_at) =
            self.shards.with_ledger(shard, |ledger| (ledger.directory().level(), ledger.now()));
        // An order that the ledger has found due counts as due, even if this node's clock is
        // behind.
        let due_by = now.max(applied_at);
        let call = repayment::bank_call(&order);
        if call.as_ref().and_then(|call| call.payment.manual_since(now)).is_some() {
            self.meter.inquired_after_manual();
        }
        let origin = call.map_or_else(repayment::Origin::default, |call| {
            self.shards
                .with_ledger(shard, |it| repayment::Origin::of(&order, &call, it.directory()))
        });
        let (mut progress, mut task) = (None, None);
        if order.kind() == AccountKind::Endpoint {
            let body = Body::of(&order);
            let current = Progress::of(&body, lane);
            let proposed = &mut self.shards[shard].external_calls.of(id, lane).proposed;
            if let Some(&(before, at_ms)) = proposed.get(&id)
                && before == current
                && now_ms < at_ms.saturating_add(PATIENCE_MS)
            {
                return None;
            }
            proposed.remove(&id);
            (progress, task) = (Some(current), Some(body.task(lane, due_by, level)?));
        }
        let (leader_term, tenant) = (self.leader_terms, order.tenant);
        let replica = Arc::clone(&self.shards[shard].replica);
        self.work(async move {
            let found = match task {
                Some(task) => find(&replica, &order, lane, task, due_by).await,
                None => Some(Found::Events(Vec::new())),
            };
            let heard = match found {
                Some(Found::Events(events)) => runner.run(order, lane, events, origin, now).await,
                Some(Found::Action(action)) => {
                    // The action names its round, so its hash can serve as the key. A random key
                    // would make simulations differ.
                    let action = action.encode();
                    let key = Key::from_digest(xxh3_128(&action).to_be_bytes());
                    vec![ExternalResult { action, key }]
                }
                None => Vec::new(),
            };
            End::ExternalCall(ExternalCall {
                shard,
                leader_term,
                order: id,
                tenant,
                lane,
                progress,
                heard,
            })
        });
        Some(())
    }

    /// Proposes a finished call's results, if the leader term in which it began has not ended.
    pub(super) fn external_call_ended(&mut self, external_call: ExternalCall) {
        let ExternalCall { shard, leader_term, order, tenant, lane, progress, heard } =
            external_call;
        let now_ms = self.now_ms();
        let queue = self.shards[shard].external_calls.of(order, lane);
        let again = queue.running.remove(&order).unwrap_or(false);
        // Once the ledger has recorded a round's result, the endpoint itself requests any further
        // round.
        if let Some(progress) = progress
            && let Some(result) = heard.first()
            && leader_term == self.leader_terms
            && self.leader_state.is_some()
        {
            queue.proposed.insert(order, (progress, now_ms));
            self.count_round(shard, order, &result.action);
        } else if again {
            let turn = self.turn_of(shard, order);
            self.shards[shard].external_calls.of(order, lane).push(order, turn);
        }
        if self.is_late(shard, order, &heard) {
            self.meter.answered_late();
        }
        if !heard.is_empty() && !self.draining && self.state_of(leader_term).is_some() {
            self.ask(order, tenant, heard);
        }
        self.run_external_calls(shard);
    }

    /// Counts and logs the effects of a round's result. This runs before the result is proposed, so
    /// that no event is abandoned without a report.
    fn count_round(&self, shard: u16, id: OrderId, action: &[u8]) {
        let (endpoint, level) = self
            .shards
            .with_ledger(shard, |ledger| (ledger.order(&id).cloned(), ledger.directory().level()));
        let (Some(endpoint), Ok(action)) = (endpoint, codec::get_hot::<Action>(action)) else {
            return;
        };
        let mut body = Body::of(&endpoint);
        let Some(recorded) = body.record(&action, self.log_now(), level) else { return };
        self.meter.webhook_round(&recorded);
        if let Some(oldest) = recorded.given_up.iter().min() {
            let (tenant, account) = (endpoint.tenant.0, account_label(body.account));
            let events = recorded.given_up.len();
            tracing::warn!(tenant, %account, events, %oldest, "webhook events were given up");
        }
    }

    /// Whether a bank's answer comes too late to change its repayment. It is proposed anyway,
    /// because only the ledger decides.
    fn is_late(&self, shard: u16, id: OrderId, heard: &[ExternalResult]) -> bool {
        let now = self.log_now();
        let are_ignored =
            |order: &Order| heard.iter().all(|it| repayment::is_ignored(order, &it.action, now));
        // An order that has left memory has ended.
        id.kind() == Some(AccountKind::Repayment)
            && !heard.is_empty()
            && self.shards.with_ledger(shard, |ledger| ledger.order(&id).is_none_or(are_ignored))
    }

    fn ask(&mut self, order: OrderId, tenant: TenantId, heard: Vec<ExternalResult>) {
        let (mut records, mut count) = (Vec::new(), 0_u32);
        for ExternalResult { action, key } in heard {
            let request = Request { key, tenant, command: Command::Act { order, action } };
            match put_record(&request, &mut records) {
                Ok(()) => count = count.saturating_add(1),
                Err(why) => {
                    tracing::error!(%order, %why, "cannot encode the result of an external call");
                }
            }
        }
        let frame = FrameIn {
            session: NO_SESSION,
            id: 0,
            count,
            records: records.into(),
            deadline_ms: self.now_ms().saturating_add(PATIENCE_MS),
            arrived: Instant::now(),
            in_parts: false,
            lane: Turn::INTERNAL,
            refusal: None,
        };
        self.take_frame(&frame);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_busy_account_is_queued_once_while_all_calls_are_slow() {
        let order = |number: usize| OrderId::from_u128(number as u128);
        let mut queue = Queue::default();
        for slow in 0..RUNNING_MAX {
            assert!(queue.push(order(slow), Turn::default()) && queue.next().is_some());
        }
        let (busy, other) = (order(RUNNING_MAX), order(RUNNING_MAX + 1));
        for _ in 0..WAITING_MAX {
            queue.push(busy, Turn::default());
        }
        assert!(queue.push(other, Turn::default()) && queue.next().is_none());
        queue.running.clear();
        assert_eq!([queue.next(), queue.next(), queue.next()], [Some(busy), Some(other), None]);
        assert!(
            queue.push(busy, Turn::default()) && queue.waiting.size() == 1,
            "it can be queued again"
        );
    }

    #[test]
    fn a_repayment_reaches_the_bank_while_envelopes_fill_the_queue() {
        let mut queue = Queue::default();
        let mut orders = (0..).map(OrderId::from_u128);
        while queue.push(orders.next().unwrap(), Turn::new(Priority::Bulk, 1)) {
            queue.next();
        }
        assert_eq!((queue.running.len(), queue.next()), (RUNNING_MAX, None));
        let repayment = orders.next().unwrap();
        assert!(queue.push(repayment, Turn::new(Priority::Merchant, 1)));
        assert_eq!([queue.next(), queue.next()], [Some(repayment), None]);
    }
}
