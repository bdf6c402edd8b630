//! The simulated webhook receiver, shared by all endpoints. It is sometimes unreachable, refuses
//! some events, and accepts others without replying. It records what it has accepted.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use ledger::{EventId, EventPlace, Order, OrderId};
use products::ExternalResult;
use products::endpoint::{Body, DeliveryFailure, DeliveryResult, Lane};
use runtime::simulated;
use wire::proto::v1::Event;

use crate::rng::Rng;

/// Per thousand delivery rounds: how many are never sent, and how many are never reported to the
/// ledger.
const UNSENT: u64 = 50;
const UNHEARD: u64 = 50;

/// Per thousand events: how many are refused, and how many are accepted without a reply.
const REFUSED: u64 = 100;
const UNANSWERED: u64 = 100;

/// The maximum duration of a round, in milliseconds.
const ROUND_MS: u64 = 300;

/// A handle to the receiver. Clones share its state.
#[derive(Clone, Debug)]
pub(crate) struct Receiver(Arc<Mutex<State>>);

#[derive(Debug)]
struct State {
    rng: Rng,
    taken: BTreeMap<OrderId, BTreeSet<EventPlace>>,
    rounds: u64,
}

impl Receiver {
    pub(crate) fn new(seed: u64) -> Self {
        let (rng, taken) = (Rng::of(seed, "receiver"), BTreeMap::new());
        Self(Arc::new(Mutex::new(State { rng, taken, rounds: 0 })))
    }

    /// The events of an endpoint that the receiver has accepted.
    pub(crate) fn taken(&self, endpoint: &OrderId) -> BTreeSet<EventPlace> {
        self.lock().taken.get(endpoint).cloned().unwrap_or_default()
    }

    /// Performs a leader's external call: delivers the events, and usually returns the result for
    /// the ledger.
    pub(crate) async fn run(
        self,
        order: &Order,
        lane: Lane,
        events: Vec<(EventId, Event)>,
    ) -> Vec<ExternalResult> {
        if events.is_empty() {
            return Vec::new();
        }
        let (pause, is_unsent) = {
            let rng = &mut self.lock().rng;
            (rng.time(0, ROUND_MS), rng.happens(UNSENT))
        };
        simulated::sleep(pause).await;
        if is_unsent { Vec::new() } else { self.lock().take(order, lane, &events) }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn take(
        &mut self,
        order: &Order,
        lane: Lane,
        events: &[(EventId, Event)],
    ) -> Vec<ExternalResult> {
        let attempts = events.iter().map(|(event, _)| {
            let (is_refused, is_silent) = (self.rng.happens(REFUSED), self.rng.happens(UNANSWERED));
            if !is_refused {
                self.taken.entry(order.id).or_default().insert(event.place);
            }
            let status = match (is_silent, is_refused) {
                (true, _) => Err(DeliveryFailure::Timeout),
                (false, true) => Ok(503),
                (false, false) => Ok(204),
            };
            DeliveryResult { event: *event, status }
        });
        let attempts = attempts.collect();
        self.rounds = self.rounds.saturating_add(1);
        if self.rng.happens(UNHEARD) {
            return Vec::new();
        }
        // The round number makes the key unique.
        let key = wire::convert::key(&format!("{} {}", order.id, self.rounds));
        let action = Body::of(order).report(lane, attempts, 0).encode();
        key.ok().map(|key| ExternalResult { action, key }).into_iter().collect()
    }
}
