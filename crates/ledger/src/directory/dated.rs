//! When a period was closed, and when an initial table was published.
//!
//! The directory has only each name's present record. A read about the past also needs the time of these two kinds of change, so
//! the meta group keeps each of them as a child record.

use crate::codec;
use crate::feature::Feature;
use crate::ledger::Ledger;
use crate::model::id::Time;
use crate::protocol::child::{Family, Parent};
use crate::protocol::directory::{Name, Record};

const CHANGES: Family = Family(97);

impl Name {
    /// The parent of the [`Record`]s that this name has had since [`Feature::DatedRecords`], if they are kept.
    #[must_use]
    pub fn changes(&self) -> Option<Parent> {
        matches!(self, Self::ClosedThrough(_) | Self::Table(_, Time(0)))
            .then(|| Parent::named(CHANGES, self))
    }
}

impl Ledger {
    pub(super) fn date_change(&mut self, name: &Name, record: &Record) {
        if let Some(parent) = name.changes().filter(|_| self.has(Feature::DatedRecords)) {
            let mut value = Vec::new();
            // A table can be larger than a child, and only its time is needed.
            if !matches!(record, Record::Table(_)) {
                codec::put_cold(record, &mut value);
            }
            self.add_child(parent, &value);
        }
    }
}
