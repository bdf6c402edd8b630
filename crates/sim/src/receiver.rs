//! Whoever is sent the events of accounts: one for all endpoints. He is not always there, refuses some events, takes others without saying so,
//! and remembers what he has taken.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use ledger::{EventId, EventPlace, Order, OrderId};
use products::ExternalResult;
use products::endpoint::{Body, DeliveryFailure, DeliveryResult, Lane};
use runtime::simulated;
use wire::proto::v1::Event;

use crate::rng::Rng;

/// Of a thousand rounds, so many are never sent, and of so many the ledger does not hear.
const UNSENT: u64 = 50;
const UNHEARD: u64 = 50;

/// Of a thousand events, so many are not taken, and so many are taken without an answer.
const REFUSED: u64 = 100;
const UNANSWERED: u64 = 100;

/// How long a round takes at the most, in milliseconds.
const ROUND_MS: u64 = 300;

/// The receiver. Clones are the same one.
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

    /// What he has taken of an endpoint's events.
    pub(crate) fn taken(&self, endpoint: &OrderId) -> BTreeSet<EventPlace> {
        self.lock().taken.get(endpoint).cloned().unwrap_or_default()
    }

    /// Runs a leader's errand: he is sent events, and the ledger perhaps hears how that went.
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
        // Nobody has used this key.
        let key = wire::convert::key(&format!("{} {}", order.id, self.rounds));
        let action = Body::of(order).report(lane, attempts, 0).encode();
        key.ok().map(|key| ExternalResult { action, key }).into_iter().collect()
    }
}
