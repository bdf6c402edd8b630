//! The state of one scenario while it is played. The proxy and the program's supervisor share it, on one thread.

use std::cell::{Cell, RefCell};
use std::time::Instant;

use tokio::sync::{Mutex, RwLock, watch};

use super::call::{Call, Request};
use super::history::{Event, History, Order};
use super::scenarios::{Fault, Scenario};
use crate::process_group::ProcessGroup;

/// An order with its history.
pub(super) struct Entry {
    pub(super) order: Order,
    pub(super) history: RefCell<History>,
    /// Whether the scenario aims at it.
    pub(super) is_target: bool,
}

impl Entry {
    pub(super) fn is_reported(&self) -> bool {
        !self.history.borrow().reports.is_empty()
    }
}

pub(super) struct Round {
    pub(super) scenario: &'static Scenario,
    pub(super) entries: Vec<Entry>,
    pub(super) began: Instant,
    /// How many of the scenario's faults have taken effect.
    pub(super) faults_done: Cell<usize>,
    /// Whether the program has connected to a gateway.
    pub(super) has_connected: Cell<bool>,
    /// The program's processes. Taking them out kills them.
    pub(super) processes: RefCell<Option<ProcessGroup>>,
    /// Whether the program has shown a sign of life after a fault killed it.
    pub(super) has_survived: Cell<bool>,
    pub(super) outage_ends: Cell<Option<Instant>>,
    pub(super) delayed: RefCell<Option<Call>>,
    /// Why a fault could not be injected.
    pub(super) error: RefCell<Option<anyhow::Error>>,
    /// The target's calls take turns, so that a quick retry cannot overtake the fault.
    pub(super) turn: Mutex<()>,
    /// Each call holds a read lock while it can change a balance.
    pub(super) in_flight: RwLock<()>,
    /// Changes when the program sends the target again, or reports it.
    pub(super) moved_on: watch::Sender<()>,
}

impl Round {
    pub(super) fn new(scenario: &'static Scenario, entries: Vec<Entry>) -> Self {
        Self {
            scenario,
            entries,
            began: Instant::now(),
            faults_done: Cell::default(),
            has_connected: Cell::default(),
            processes: RefCell::default(),
            has_survived: Cell::default(),
            outage_ends: Cell::default(),
            delayed: RefCell::default(),
            error: RefCell::default(),
            turn: Mutex::default(),
            in_flight: RwLock::default(),
            moved_on: watch::Sender::new(()),
        }
    }

    /// The call's requests that are about an order of this round.
    pub(super) fn requests_of(&self, call: &Call) -> Vec<(&Entry, Request)> {
        let with_entries = |request: Request| {
            let entries = self.entries.iter().filter(|entry| entry.order.payer == request.payer);
            entries.map(|entry| (entry, request.clone())).collect::<Vec<_>>()
        };
        call.requests().into_iter().flat_map(with_entries).collect()
    }

    pub(super) fn is_in_outage(&self) -> bool {
        self.outage_ends.get().is_some_and(|end| Instant::now() < end)
    }

    pub(super) fn unreported(&self) -> impl Iterator<Item = &Entry> {
        self.entries.iter().filter(|entry| !entry.is_reported())
    }

    pub(super) fn next_fault(&self) -> Option<Fault> {
        self.scenario.faults.get(self.faults_done.get()).copied()
    }

    /// Whether the proxy saw a transfer of every order, and the first fault took effect.
    pub(super) fn has_examined(&self) -> bool {
        self.entries.iter().all(|entry| entry.history.borrow().transfers > 0)
            && (self.scenario.faults.is_empty() || self.faults_done.get() > 0)
    }

    pub(super) fn record(&self, entry: &Entry, event: Event) {
        let is_lookup = matches!(&event, Event::Sent(attempt) if attempt.is_lookup);
        if entry.is_target && !is_lookup {
            self.moved_on.send_replace(());
        }
        entry.history.borrow_mut().record(self.began.elapsed().as_millis(), event);
    }

    /// Returns whether the program had not been killed yet.
    pub(super) fn kill_program(&self) -> bool {
        self.processes.take().is_some()
    }
}
