//! Marks the time after a raise in which gateways still allow for sends in the forms of the earlier level.
//!
//! For a day after new envelopes move to their senders' shards, a caller may retry a call that created an envelope elsewhere and did
//! not pay it. Gateways then look for that envelope first, which costs them a read. And for some minutes after the ledger begins to
//! check a payment's other key, a payment that names none may still be on its way.

use crate::directory::Directory;
use crate::feature::Feature;
use crate::ledger::Ledger;
use crate::model::date::DAY_MS;
use crate::model::id::Time;
use crate::protocol::directory::{Name, Record};

/// Well above the longest deadline of a call.
const IN_FLIGHT_MS: u64 = 10 * 60 * 1_000;

impl Directory {
    /// Whether every open envelope is on its sender's shard, and no send from before the last raise is in flight.
    #[must_use]
    pub fn has_only_local_envelopes(&self) -> bool {
        self.has(Feature::LocalEnvelopes) && self.get(&Name::EnvelopesMoved).is_none()
    }
}

impl Ledger {
    /// Must precede the level's record, so that no gateway has the level without the mark.
    pub(super) fn begin_envelope_move(&mut self, name: &Name, record: &Record, at: Time) {
        let (Name::Level, Record::Level(level)) = (name, record) else { return };
        let is_new = |feature: Feature| feature.is_on_at(*level) && !self.has(feature);
        let until = if is_new(Feature::LocalEnvelopes) {
            at.plus_ms(DAY_MS)
        } else if is_new(Feature::OtherScopes) {
            at.plus_ms(IN_FLIGHT_MS)
        } else {
            return;
        };
        let running = self.directory.get(&Name::EnvelopesMoved);
        if !matches!(running, Some(Record::AllowedUntil(end)) if *end >= until) {
            self.write_record(&Name::EnvelopesMoved, &Record::AllowedUntil(until));
        }
    }

    pub(super) fn end_envelope_move(&mut self) {
        if let Some(Record::AllowedUntil(end)) = self.directory.get(&Name::EnvelopesMoved)
            && *end < self.now
        {
            self.write_record(&Name::EnvelopesMoved, &Record::Gone);
        }
    }
}
