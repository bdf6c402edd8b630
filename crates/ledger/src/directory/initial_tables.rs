//! Initial tables: a new cluster's replacements for the built-in fees and limits.
//!
//! Every other table needs an hour's notice. One with the effective time 0 needs none, but only
//! during the first minutes of a cluster that was created at feature level 2 or later.

use crate::feature::Feature;
use crate::history::cold::ColdName;
use crate::history::fetched::Fetched;
use crate::ledger::Ledger;
use crate::model::id::Time;
use crate::protocol::child::{Family, Parent};
use crate::protocol::directory::Name;

/// How long after its creation a cluster accepts initial tables: enough for a provisioning script.
const SETUP_MS: u64 = 10 * 60 * 1_000;

/// Its only child holds the log time of the meta group's first batch.
const CREATED: Parent = Parent { family: Family(56), owner: 0 };

impl Ledger {
    /// Called before each heartbeat. The first call records the creation time.
    pub(super) fn note_creation(&mut self) {
        if self.is_being_created() {
            self.add_child(CREATED, &self.now.0.to_le_bytes());
        }
    }

    /// The record that [`Self::is_initial_table`] reads.
    pub(crate) fn missing_creation(name: &Name) -> Option<ColdName> {
        matches!(name, Name::Table(_, Time(0))).then_some(ColdName::Newest(CREATED))
    }

    /// Whether a table with this effective time needs no notice.
    pub(super) fn is_initial_table(&self, effective: Time, fetched: &Fetched) -> bool {
        let is_new = || {
            let created = self.newest_child(CREATED, fetched).and_then(<[u8]>::first_chunk);
            created.is_some_and(|ms| self.now < Time(u64::from_le_bytes(*ms)).plus_ms(SETUP_MS))
        };
        effective == Time(0) && (self.is_being_created() || is_new())
    }

    fn is_being_created(&self) -> bool {
        self.directory.told() == Time(0) && self.has(Feature::InitialTables)
    }
}
