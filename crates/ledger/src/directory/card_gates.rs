//! What the directory holds so that a restored cluster can ask its banks what was paid: a gate for each bank, and the key of the
//! notes that payments carry.
//!
//! Invariant: only a restore shuts a gate, and no clock opens one.

use crate::directory::{CardGate, Directory, GateState};
use crate::feature::Feature;
use crate::ledger::Ledger;
use crate::model::date::DAY_MS;
use crate::model::id::Time;
use crate::privacy::Secret;
use crate::protocol::directory::{Name, Record};
use crate::protocol::rejection::Rejection;

impl Directory {
    /// The gates by bank. A cluster that was never restored has none.
    #[inline]
    pub fn card_gates(&self) -> impl Iterator<Item = (u16, CardGate)> {
        self.card_gates.iter().map(|(bank, gate)| (*bank, *gate))
    }

    #[must_use]
    pub fn card_gate(&self, bank: u16) -> Option<CardGate> {
        self.card_gates.get(&bank).copied()
    }

    #[must_use]
    pub fn is_gate_shut(&self, bank: u16) -> bool {
        self.card_gate(bank).is_some_and(|gate| gate.opened_at().is_none())
    }

    #[inline]
    pub(crate) fn has_card_gates(&self) -> bool {
        !self.card_gates.is_empty()
    }

    /// Encrypts and authenticates a payment's note. `None` until the cluster has its key.
    #[must_use]
    pub fn seal_note(&self, note: &[u8]) -> Option<String> {
        Some(self.note_key()?.seal(note))
    }

    /// `None` unless this cluster, or the one that it was restored from, has sealed the note.
    #[must_use]
    pub fn open_note(&self, sealed: &str) -> Option<Vec<u8>> {
        self.note_key()?.open(sealed)
    }

    fn note_key(&self) -> Option<Secret> {
        if let Record::Secret(key) = self.get(&Name::NoteKey)? { Some(*key) } else { None }
    }

    /// A command can only open a gate, and only the one that it has read.
    pub(super) fn check_opening(&self, bank: u16, record: &Record) -> Result<(), Rejection> {
        let (Some(old), Record::CardGate(new)) = (self.card_gate(bank), record) else {
            return Err(Rejection::InvalidCommand);
        };
        let is_opening = new.opened_at().is_some()
            && (new.since, new.restored_at) == (old.since, old.restored_at)
            && new.epoch >= old.epoch;
        if is_opening { Ok(()) } else { Err(Rejection::InvalidCommand) }
    }
}

impl Ledger {
    /// Shuts a bank's gate in the meta group of a backup. A gate that is still shut keeps the start of its loss.
    pub fn shut_card_gate(&mut self, bank: u16, is_configured: bool, restored_at: Time) {
        if !self.has(Feature::CardRecovery) {
            return;
        }
        let before = self.directory.card_gate(bank);
        let shut = before.filter(|gate| gate.opened_at().is_none());
        let gate = CardGate {
            epoch: before.map_or(0, |gate| gate.epoch),
            since: shut.map_or_else(|| self.heard_by_all(), |gate| gate.since),
            restored_at,
            state: if is_configured { GateState::Shut } else { GateState::Dropped },
        };
        self.write_record(&Name::CardGate(bank), &Record::CardGate(gate));
    }

    /// The last heartbeat that every shard has acknowledged. A backup is a consistent cut, so it has each shard at least up to then.
    fn heard_by_all(&self) -> Time {
        let heard = |shard| {
            let at = self.directory.heard().get(&shard).map(|heard| heard.at);
            // Only a new cluster has had no heartbeat.
            at.filter(|at| *at > Time(0)).unwrap_or(self.now.minus_ms(DAY_MS))
        };
        (0..self.books.shards.count()).map(heard).min().unwrap_or_default()
    }

    pub(crate) fn needs_note_key(&self) -> bool {
        self.is_meta() && self.has(Feature::CardRecovery) && self.directory.note_key().is_none()
    }

    pub(crate) fn keep_note_key(&mut self, key: Secret) {
        self.write_record(&Name::NoteKey, &Record::Secret(key));
    }
}
