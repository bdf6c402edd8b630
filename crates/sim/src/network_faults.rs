//! The network's fault profile: message delay, loss, duplication, reordering and partitions.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use consensus::simulated::{FaultProfile, Passage};

use crate::rng::Rng;
use crate::trace::Trace;
use crate::zones::Zones;

/// The current fault rates, per thousand messages.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Season {
    pub(crate) lost: u64,
    pub(crate) doubled: u64,
    pub(crate) overtaking: u64,
    /// The maximum extra delay of most messages, in milliseconds.
    pub(crate) late_ms: u64,
}

/// Counts of messages, and of the faults applied to them.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct FaultCounts {
    pub(crate) sent: u64,
    pub(crate) lost: u64,
    pub(crate) doubled: u64,
    pub(crate) overtaken: u64,
    pub(crate) cut: u64,
}

/// A handle to a run's fault profile. Clones share it.
#[derive(Clone)]
pub(crate) struct NetworkFaults(Arc<Mutex<State>>, Trace);

struct State {
    rng: Rng,
    season: Season,
    /// Distance is no fault, and is never healed.
    zones: Option<Zones>,
    /// The cut links, by sender and receiver.
    cut: BTreeSet<(u64, u64)>,
    /// Extra delays, by sender and receiver.
    slow: BTreeMap<(u64, u64), Duration>,
    /// Nodes whose ports drop new connections.
    closed: BTreeSet<u64>,
    bites: FaultCounts,
}

impl NetworkFaults {
    /// A healthy network.
    pub(crate) fn new(rng: Rng, zones: Option<Zones>, trace: Trace) -> Self {
        let (season, cut, bites) = (Season::default(), BTreeSet::new(), FaultCounts::default());
        Self(
            Arc::new(Mutex::new(State {
                rng,
                season,
                zones,
                cut,
                slow: BTreeMap::new(),
                closed: BTreeSet::new(),
                bites,
            })),
            trace,
        )
    }

    /// Sets the fault rates.
    pub(crate) fn set(&self, season: Season) {
        self.lock().season = season;
    }

    /// Cuts the link in one direction.
    pub(crate) fn cut(&self, from: u64, to: u64) {
        self.lock().cut.insert((from, to));
    }

    pub(crate) fn close_port(&self, node: u64) {
        self.lock().closed.insert(node);
    }

    /// Delays every message from one node to another, without changing their order.
    pub(crate) fn slow_down(&self, from: u64, to: u64, by: Duration) {
        self.lock().slow.insert((from, to), by);
    }

    /// Heals all network faults.
    pub(crate) fn clear_up(&self) {
        let mut state = self.lock();
        (state.season, state.cut) = (Season::default(), BTreeSet::new());
        state.slow.clear();
        state.closed.clear();
    }

    pub(crate) fn bites(&self) -> FaultCounts {
        self.lock().bites
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn passage(&mut self, from: u64, to: u64) -> Passage {
        self.bites.sent = self.bites.sent.saturating_add(1);
        if self.cut.contains(&(from, to)) {
            self.bites.cut = self.bites.cut.saturating_add(1);
            return Passage::default();
        }
        if let Some(delay) = self.slow.get(&(from, to)) {
            return Passage { copies: vec![*delay], overtakes: false };
        }
        let Season { lost, doubled, overtaking, late_ms } = self.season;
        if self.rng.happens(lost) {
            self.bites.lost = self.bites.lost.saturating_add(1);
            return Passage::default();
        }
        let mut copies = vec![self.delay(late_ms)];
        if self.rng.happens(doubled) {
            self.bites.doubled = self.bites.doubled.saturating_add(1);
            copies.push(self.delay(late_ms));
        }
        if let Some(zones) = self.zones {
            copies.iter_mut().for_each(|late| *late = late.saturating_add(zones.delay(from, to)));
        }
        let overtakes = self.rng.happens(overtaking);
        self.bites.overtaken = self.bites.overtaken.saturating_add(u64::from(overtakes));
        Passage { copies, overtakes }
    }

    /// A base delay of 0.2 to 1.2 ms, plus up to `late_ms`.
    fn delay(&mut self, late_ms: u64) -> Duration {
        let usual = Duration::from_micros(self.rng.between(200, 1_200));
        usual.saturating_add(self.rng.time(0, late_ms))
    }
}

impl FaultProfile for NetworkFaults {
    fn is_open(&self, from: u64, to: u64) -> bool {
        !self.lock().cut.contains(&(from, to))
    }

    fn accepts(&self, node: u64) -> bool {
        !self.lock().closed.contains(&node)
    }

    fn passage(&self, from: u64, to: u64) -> Passage {
        let passage = self.lock().passage(from, to);
        self.1.message(from, to, passage.copies.len());
        passage
    }
}
