//! What the directory holds so that a restored cluster can ask its banks what was paid: a gate for each bank, and the key of the
//! notes that payments carry.
//!
//! Invariant: only a restore shuts a gate, and no clock opens one.

use crate::directory::{CardGate, Directory, GateState, Loss};
use crate::feature::Feature;
use crate::ledger::Ledger;
use crate::model::date::DAY_MS;
use crate::model::id::Time;
use crate::model::key::RETENTION_MS;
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

    /// Whether the gate is shut and a recovery can open it, which it cannot for a bank that the topology has dropped.
    #[must_use]
    pub fn awaits_recovery(&self, bank: u16) -> bool {
        self.card_gate(bank).is_some_and(|gate| gate.state == GateState::Shut)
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
            && (new.loss, new.restored_at) == (old.loss, old.restored_at)
            && new.epoch >= old.epoch;
        if is_opening { Ok(()) } else { Err(Rejection::InvalidCommand) }
    }
}

impl CardGate {
    /// A gate that was forced open can still be booked, while the ledger would recognise the payments that it has.
    #[must_use]
    pub fn is_unbooked(&self, now: Time) -> bool {
        match self.state {
            GateState::Shut | GateState::Dropped => true,
            GateState::Forced(_) => now < self.loss.since.plus_ms(RETENTION_MS / 2),
            GateState::Opened(_) => false,
        }
    }
}

impl Ledger {
    /// Raises the meta group of a backup to [`Feature::CardRecovery`], and shuts the gates. Each bank comes with whether the topology
    /// still has it. An earlier loss that is not booked yet stays part of this one.
    pub fn shut_card_gates(
        &mut self,
        banks: impl IntoIterator<Item = (u16, bool)>,
        restored_at: Time,
    ) {
        let has_unnamed = !self.has(Feature::CardRecovery);
        self.raise_restored(Feature::CardRecovery, restored_at);
        self.derive_note_key();
        for (bank, is_configured) in banks {
            let before = self.directory.card_gate(bank);
            let epoch = before.map_or(0, |gate| gate.epoch);
            let loss = before.filter(|gate| gate.is_unbooked(restored_at)).map_or_else(
                || Loss { since: self.heard_by_all(), epoch, has_unnamed },
                |gate| gate.loss,
            );
            let state = if is_configured { GateState::Shut } else { GateState::Dropped };
            let gate = CardGate { epoch, loss, restored_at, state };
            self.write_record(&Name::CardGate(bank), &Record::CardGate(gate));
        }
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
