//! The directory of a cluster that is restored from a backup. These changes precede its first log entry.

use std::collections::BTreeMap;

use crate::directory::{Directory, NodeRecord, Placement};
use crate::feature::Feature;
use crate::ledger::Ledger;
use crate::model::id::Time;
use crate::protocol::directory::{Name, Record};

impl Directory {
    /// A number that differs after each restore, or 0 if there was none.
    #[must_use]
    pub fn restore(&self) -> u64 {
        self.number(&Name::Restore).unwrap_or(0)
    }

    /// When the log with this index was restored, if that was below [`Feature::CardRecovery`], and 0 otherwise. Such a cluster has no
    /// gates, so its cards go by the clock, also after a raise.
    #[inline]
    #[must_use]
    pub fn restored_by_clock(&self, index: u64, now: Time) -> Time {
        let at = Time::of_restore(index, now);
        if at > Time(0) && self.restore() == 0 { at } else { Time(0) }
    }
}

impl Ledger {
    /// Records a restore's number in the meta group.
    pub fn mark_restore(&mut self, number: u64) {
        if self.has(Feature::RestoredAccess) {
            self.write_record(&Name::Restore, &Record::Number(number));
        }
    }

    /// Replaces the meta group's nodes and placements. Nodes that are not in `nodes` are retired.
    /// The changes are sent to every shard, and no money moves.
    pub fn replace_nodes(
        &mut self,
        nodes: &BTreeMap<u64, NodeRecord>,
        placements: &BTreeMap<u16, Placement>,
    ) {
        let old: Vec<(u64, NodeRecord)> = self
            .directory
            .nodes()
            .filter(|(node, record)| !nodes.contains_key(node) && !record.is_retired)
            .map(|(node, record)| (node, NodeRecord { is_retired: true, ..record.clone() }))
            .collect();
        for (node, record) in old.iter().map(|(node, record)| (node, record)).chain(nodes) {
            self.write_record(&Name::Node(*node), &Record::Node(record.clone()));
        }
        for (group, placement) in placements {
            self.write_record(&Name::Shard(*group), &Record::Placement(placement.clone()));
        }
    }

    /// Raises the meta group to a feature's level at the time of the restore, unless it has the feature.
    pub(super) fn raise_restored(&mut self, feature: Feature, at: Time) {
        if !self.has(feature) {
            let record = Record::Level(feature.level());
            self.open_census(&Name::Level, &record);
            self.begin_envelope_move(&Name::Level, &record, at);
            self.write_record(&Name::Level, &record);
        }
    }

    /// Gives a shard the meta group's newer records at once. Over the channel they would arrive
    /// after its first deadlines have run. The shard ignores the copies that still come that way.
    pub fn adopt_directory(&mut self, meta: &Self) {
        let newer = meta.directory.changes(self.directory.version());
        for (version, name, record) in newer.filter(|(_, name, _)| name.is_for_shards()) {
            self.take_record(name, version, record);
        }
    }
}
