//! Marks the first day on which new envelopes are on their senders' shards.
//!
//! On that day a caller may still retry a call that created an envelope elsewhere and did not pay
//! it. Gateways then look for that envelope first, which costs them a read.

use crate::directory::Directory;
use crate::feature::Feature;
use crate::ledger::Ledger;
use crate::model::date::DAY_MS;
use crate::protocol::directory::{Name, Record};

impl Directory {
    /// Whether every open envelope is on its sender's shard.
    #[must_use]
    pub fn has_only_local_envelopes(&self) -> bool {
        self.has(Feature::LocalEnvelopes) && self.get(&Name::EnvelopesMoved).is_none()
    }
}

impl Ledger {
    /// Must precede the level's record, so that no gateway has the level without the mark.
    pub(super) fn begin_envelope_move(&mut self, name: &Name, record: &Record) {
        if let (Name::Level, Record::Level(level)) = (name, record)
            && Feature::LocalEnvelopes.is_on_at(*level)
            && !self.has(Feature::LocalEnvelopes)
        {
            let until = Record::AllowedUntil(self.now.plus_ms(DAY_MS));
            self.write_record(&Name::EnvelopesMoved, &until);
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
