//! External calls: what a leader does outside the cluster for the ledger's orders: it asks a bank, or sends events to an endpoint.
//!
//! An entry says which orders have one ([`ledger::Decided::external_calls`]). The leader runs it once the entry has landed, and asks of the
//! order what came of it, like anybody else who asks something of an order. Nothing here is remembered: an external call that is lost with its
//! leader, or for want of room, is said again when the order is next due.
//!
//! An endpoint's order changes only when the ledger hears how its events were sent. That there are new ones, the leader sees in the entry that
//! brings them; until the ledger has heard of those before, they wait, so that none is sent twice without need. An order has one external call at a
//! time: what comes up meanwhile is done behind it.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt::Debug;
use std::time::Instant;

use consensus::Replica;
use futures::future::BoxFuture;
use ledger::batch::put_record;
use ledger::{
    AccountId, AccountKind, Command, EventFilter, EventId, Order, OrderId, Request, TenantId, Time,
};
use products::endpoint::tenant::part_id;
use products::endpoint::{Body, Wanted, wanted};
use products::{ExternalResult, repayment};
use wire::convert::{Annotations, endpoint_of};
use wire::proto::v1::Event;

use super::tenant_webhooks::{self, Found};
use super::{End, ShardRuntime};
use crate::account::AccountActor;
use crate::leader_state::{FrameIn, SessionId};

/// External calls of a kind that are run at once.
const RUNNING_MAX: usize = 64;

/// External calls that wait for their turn.
const WAITING_MAX: usize = 65_536;

/// How long what came of an external call may wait to be proposed.
const PATIENCE_MS: u64 = 10_000;

/// No gateway's stream: nobody waits for what the order says.
const NOBODY: SessionId = SessionId(u64::MAX);

/// Runs external calls.
pub trait ExternalCalls: Debug + Send + Sync {
    /// Asks outside what an order wants to know, or sends an endpoint its events, each with its name. Says what is then to be asked of the
    /// order, one after the other; nothing when nobody has said anything certain. `now` is the cluster's time. No result may need a
    /// feature level above `level`.
    fn run(
        &self,
        order: Order,
        events: Vec<(EventId, Event)>,
        now: Time,
        level: u32,
    ) -> BoxFuture<'static, Vec<ExternalResult>>;
}

/// The external calls of a leader term. Receivers of events may be as slow as they like: no bank waits for them.
#[derive(Debug, Default)]
pub(super) struct Queues {
    banks: Queue,
    endpoints: Queue,
}

#[derive(Debug, Default)]
struct Queue {
    waiting: VecDeque<OrderId>,
    /// The same: an order waits once, however much comes up for it meanwhile.
    queued: BTreeSet<OrderId>,
    /// Whose external calls are run, and whether something has come up since.
    running: BTreeMap<OrderId, bool>,
    /// Endpoints of whose last external call the ledger has not heard yet, and since when it is told, by the replica's clock.
    telling: BTreeMap<OrderId, u64>,
}

impl Queues {
    /// Forgets what has not begun.
    pub(super) fn clear(&mut self) {
        for queue in [&mut self.banks, &mut self.endpoints] {
            queue.waiting.clear();
            queue.queued.clear();
            queue.telling.clear();
        }
    }

    fn of(&mut self, order: OrderId) -> &mut Queue {
        if order.kind() == Some(AccountKind::Endpoint) {
            &mut self.endpoints
        } else {
            &mut self.banks
        }
    }

    /// The next external call whose turn has come.
    fn next(&mut self) -> Option<OrderId> {
        self.banks.next().or_else(|| self.endpoints.next())
    }
}

impl Queue {
    /// Lets an order wait for its turn; `false` when there is no room.
    fn push(&mut self, order: OrderId) -> bool {
        if self.waiting.len() < WAITING_MAX && self.queued.insert(order) {
            self.waiting.push_back(order);
        }
        self.queued.contains(&order)
    }

    fn next(&mut self) -> Option<OrderId> {
        while self.running.len() < RUNNING_MAX {
            let order = self.waiting.pop_front()?;
            self.queued.remove(&order);
            match self.running.get_mut(&order) {
                Some(again) => *again = true,
                None => {
                    self.running.insert(order, false);
                    return Some(order);
                }
            }
        }
        None
    }
}

/// How an external call ended.
#[derive(Debug)]
pub(super) struct ExternalCall {
    leader_term: u64,
    order: OrderId,
    tenant: TenantId,
    heard: Vec<ExternalResult>,
}

impl<A: AccountActor> ShardRuntime<A> {
    /// Takes in the events that an entry brought: those who have an endpoint are sent them.
    pub(super) fn take_reports(&mut self, reported: &[(TenantId, AccountId)]) {
        if reported.is_empty() || self.outbound.external_calls.is_none() {
            return;
        }
        let mut accounts = reported.to_vec();
        accounts.sort_unstable();
        accounts.dedup();
        let slot = self.place.0.first_slot(self.place.1);
        let tenants = accounts.chunk_by(|one, next| one.0 == next.0).filter_map(<[_]>::first);
        let parts = tenants.map(|(tenant, _)| part_id(*tenant, slot));
        let own = accounts.iter().map(|(tenant, account)| endpoint_of(*tenant, *account));
        let endpoints = own.chain(parts);
        let mut endpoints: Vec<OrderId> = self.replica.with_ledger(|ledger| {
            endpoints.filter(|endpoint| ledger.order(endpoint).is_some()).collect()
        });
        let recent_ms = self.now_ms().saturating_sub(PATIENCE_MS);
        let telling = &self.external_calls.endpoints.telling;
        endpoints.retain(|endpoint| telling.get(endpoint).is_none_or(|since| *since < recent_ms));
        self.enqueue(&endpoints);
    }

    /// Takes in the external calls that an entry brought.
    pub(super) fn take_external_calls(&mut self, orders: &[OrderId]) {
        for order in orders {
            self.external_calls.of(*order).telling.remove(order);
        }
        self.enqueue(orders);
    }

    fn enqueue(&mut self, orders: &[OrderId]) {
        for order in orders {
            if !self.external_calls.of(*order).push(*order) {
                tracing::warn!(%order, "too many external calls are waiting; this one will be retried");
            }
        }
        self.run_external_calls();
    }

    fn run_external_calls(&mut self) {
        let Some(runner) =
            self.outbound.external_calls.clone().filter(|_| self.leader_state.is_some())
        else {
            self.external_calls.clear();
            return;
        };
        while let Some(id) = self.external_calls.next() {
            let order = self.replica.with_ledger(|ledger| ledger.order(&id).cloned());
            let Some(order) = order else {
                self.external_calls.of(id).running.remove(&id);
                continue;
            };
            let payment = repayment::errand(&order).map(|external_call| external_call.payment);
            if payment.and_then(|payment| payment.manual_since(self.log_now())).is_some() {
                self.meter.inquired_after_manual();
            }
            let (leader_term, tenant, runner) = (self.leader_terms, order.tenant, runner.clone());
            let now = self.log_now();
            let level = self.replica.with_ledger(|ledger| ledger.directory().level());
            let (replica, wanted) = (self.replica.clone(), wanted(&order, now));
            self.work(async move {
                let found = match wanted {
                    Some(wanted) => find(&replica, &order, wanted).await,
                    None => Found::Events(Vec::new()),
                };
                let heard = match found {
                    Found::Events(events) => runner.run(order, events, now, level).await,
                    Found::Skip(skip) => vec![skip],
                };
                End::ExternalCall(ExternalCall { leader_term, order: id, tenant, heard })
            });
        }
    }

    /// An external call has ended: what was heard is asked of its order, if this is still the leader term in which it began.
    pub(super) fn external_call_ended(&mut self, external_call: ExternalCall) {
        let ExternalCall { leader_term, order, tenant, heard } = external_call;
        let now_ms = self.now_ms();
        let queue = self.external_calls.of(order);
        let again = queue.running.remove(&order).unwrap_or(false);
        // Once an endpoint has heard how it went, it says itself whether there is more to do.
        let is_told = order.kind() == Some(AccountKind::Endpoint)
            && leader_term == self.leader_terms
            && !heard.is_empty();
        if is_told {
            queue.telling.insert(order, now_ms);
        } else if again {
            queue.push(order);
        }
        if self.is_late(order, &heard) {
            self.meter.answered_late();
        }
        if !heard.is_empty() && !self.draining {
            self.ask(leader_term, (order, tenant), heard);
        }
        self.run_external_calls();
    }

    /// Whether a bank's answer comes when its repayment knows already. The ledger is told all the same: it alone decides.
    fn is_late(&self, id: OrderId, heard: &[ExternalResult]) -> bool {
        let now = self.log_now();
        let are_ignored =
            |order: &Order| heard.iter().all(|it| repayment::is_ignored(order, &it.action, now));
        // What memory no longer has, has ended.
        id.kind() == Some(AccountKind::Repayment)
            && !heard.is_empty()
            && self.replica.with_ledger(|ledger| ledger.order(&id).is_none_or(are_ignored))
    }

    fn ask(
        &mut self,
        leader_term: u64,
        (order, tenant): (OrderId, TenantId),
        heard: Vec<ExternalResult>,
    ) {
        let (now_ms, now) = (self.now_ms(), self.log_now());
        let Some(leader_state) = self
            .leader_state
            .as_mut()
            .filter(|leader_state| leader_state.leader_term() == leader_term)
        else {
            return;
        };
        let (mut records, mut count) = (Vec::new(), 0_u32);
        for ExternalResult { action, key } in heard {
            let request = Request { key, tenant, command: Command::Act { order, action } };
            match put_record(&request, &mut records) {
                Ok(()) => count = count.saturating_add(1),
                Err(why) => tracing::error!(%order, %why, "what was heard cannot be written"),
            }
        }
        let frame = FrameIn {
            session: NOBODY,
            id: 0,
            count,
            records: records.into(),
            deadline_ms: now_ms.saturating_add(PATIENCE_MS),
            arrived: Instant::now(),
            in_parts: false,
        };
        let effects = self.replica.with_ledger(|ledger| leader_state.take(&frame, now, ledger));
        self.count();
        self.perform(effects);
    }
}

async fn find(replica: &Replica, endpoint: &Order, wanted: Wanted) -> Found {
    let body = Body::of(endpoint);
    let Some(part) = body.part() else {
        return Found::Events(events(replica, endpoint, wanted).await);
    };
    let found = tenant_webhooks::find(replica, endpoint.tenant, (&body, part), &wanted).await;
    found.unwrap_or(Found::Events(Vec::new()))
}

/// What an account's endpoint is to be sent now: first what is sent again, and then the new events in their order.
async fn events(replica: &Replica, endpoint: &Order, wanted: Wanted) -> Vec<(EventId, Event)> {
    let Wanted { account, late, after, filter, new_max } = wanted;
    let shard = replica.shard();
    let mut found = Vec::with_capacity(late.len().saturating_add(new_max));
    let again = late.into_iter().map(|place| (place.before(), (EventFilter::All, 1)));
    for (after, which) in again.chain([(after, (filter, new_max))]) {
        // A replica that cannot read stops; the next leader goes on.
        let Ok(events) = replica.events(account, after, which).await else { return Vec::new() };
        found.extend(events.into_iter().map(|(place, event)| {
            let id = EventId { shard, place, at: event.at };
            (id, event)
        }));
    }
    let objects = found.iter().flat_map(|(_, it)| Annotations::of_event(account, it)).collect();
    let Ok(annotations) = replica.annotations(endpoint.tenant, objects).await else {
        return Vec::new();
    };
    let (annotations, owner) = (Annotations(annotations), (account, endpoint.currency));
    found.into_iter().map(|(id, event)| (id, annotations.event((id, &event), owner))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_busy_account_takes_one_place_while_all_errands_are_slow() {
        let order = |number: usize| OrderId::from_u128(number as u128);
        let mut queue = Queue::default();
        for slow in 0..RUNNING_MAX {
            assert!(queue.push(order(slow)) && queue.next().is_some());
        }
        let (busy, other) = (order(RUNNING_MAX), order(RUNNING_MAX + 1));
        for _ in 0..WAITING_MAX {
            queue.push(busy);
        }
        assert!(queue.push(other) && queue.next().is_none());
        queue.running.clear();
        assert_eq!([queue.next(), queue.next(), queue.next()], [Some(busy), Some(other), None]);
        assert!(queue.push(busy) && queue.waiting.len() == 1, "it may wait anew");
    }
}
