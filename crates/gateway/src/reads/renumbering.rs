//! From when an upgraded cluster has recorded the renumbering of legs. Only its audit log tells.

use ledger::{
    AuditAction, AuditRecord, Child, ChildScan, Direction, Feature, LEVEL_MAX, Privileged, Time,
    codec,
};
use runtime::Instant;
use tonic::Status;

use super::Reads;

/// Shards and gateways learn of a raise after the meta group, usually within a second.
const RAISE_SPREAD_MS: u64 = 10 * 60 * 1_000;

/// Each raise leaves at most two records.
const RECORDS_MAX: u16 = 64;

impl Reads {
    /// The log time from which every transaction has its record of renumbered legs. A restore raises
    /// the level without an audit record. Then the next raise counts, and no time before it.
    pub(crate) async fn renumbering_recorded_from(
        &self,
        deadline: Instant,
    ) -> Result<Time, Status> {
        if let Some(known) = self.renumbering_recorded_from.get() {
            return Ok(*known);
        }
        let scans =
            [ChildScan::new(AuditAction::Level.parent(), Direction::OldestFirst, RECORDS_MAX)];
        let records = self.children(self.router.shards().meta(), &scans, deadline).await?.concat();
        let raises: Vec<_> =
            (Feature::RenumberedLegs.level()..=LEVEL_MAX).map(Privileged::raise).collect();
        let is_raise = |child: &&Child| {
            codec::get_cold::<AuditRecord>(&child.value).is_ok_and(|it| raises.contains(&it.what))
        };
        let Some(raise) = records.iter().find(is_raise) else { return Ok(Time(u64::MAX)) };
        let from = raise.sequence.at.plus_ms(RAISE_SPREAD_MS);
        Ok(*self.renumbering_recorded_from.get_or_init(|| from))
    }
}
