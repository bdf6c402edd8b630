//! Scans of child records, over memory and the volumes.

use std::fmt::Debug;

use ledger::{Child, ChildScan, ColdName, Corrupt, Direction, Parent, Sequence, Time};
use storage::store::{Cold, Interval, ReadAhead, StoreError, Volume};

use crate::group::reads::ReadError;
use crate::replica::Replica;
use crate::shard::cold::filter_of_name;

#[derive(Debug, thiserror::Error)]
enum ScanError {
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Record(#[from] Corrupt),
}

impl Replica {
    /// The result of each scan. It has every child that was applied before this call.
    ///
    /// # Errors
    /// When a volume cannot be read; the node then stops.
    pub async fn children(&self, scans: &[ChildScan]) -> Result<Vec<Vec<Child>>, ReadError> {
        // Read memory first. A record that is evicted meanwhile is already in a volume.
        let mut results: Vec<Vec<Child>> = self
            .with_ledger(|ledger| scans.iter().map(|scan| ledger.recent_children(scan)).collect());
        let shard = &self.shard;
        let cold = shard.checkpoints.cold();
        let backfilled = self.with_ledger(|ledger| ledger.backfill().map(|backfill| backfill.at));
        let volumes = cold.volumes();
        let may_be_stored = |(scan, found): (&ChildScan, &Vec<Child>)| {
            let rest = scan.narrowed(found);
            // Most reads of recent history begin after the newest volume, and need no filter.
            volumes.last().is_some_and(|newest| begins_by_end(&rest, newest))
                && cold.maybe(filter_of_name(&ColdName::Newest(scan.parent)))
                && volumes.iter().rev().any(|volume| overlaps(volume, &rest))
        };
        let is_open: Vec<bool> = scans.iter().zip(&results).map(may_be_stored).collect();
        drop(volumes);
        if !is_open.contains(&true) {
            return Ok(results);
        }
        let scans = scans.to_vec();
        let read = shard.offload.run(move || {
            read_journal_ahead(&cold, &scans);
            for ((scan, found), is_open) in scans.iter().zip(&mut results).zip(is_open) {
                if is_open {
                    scan_volumes(&cold, scan, backfilled, found)?;
                }
            }
            Ok(results)
        });
        read.await.map_err(|error| match error {
            ScanError::Store(error) => self.failed(error),
            ScanError::Record(error) => self.corrupt(error),
        })
    }
}

/// A child can be backdated, so a volume's times bound its children only from above.
fn overlaps(volume: &Volume, scan: &ChildScan) -> bool {
    scan.after < scan.before
        && begins_by_end(scan, volume)
        && (scan.parent != Parent::JOURNAL || volume.facts().interval.first.0 <= scan.before.index)
}

/// Whether a scan begins no later than a volume ends. If not, that holds for all older volumes too.
fn begins_by_end(scan: &ChildScan, volume: &Volume) -> bool {
    let Interval { last, last_ms, .. } = volume.facts().interval;
    // Journal blocks have no time, but each lies in the volume of its log index.
    scan.after.at.0 <= last_ms.0 && (scan.parent != Parent::JOURNAL || scan.after.index <= last.0)
}

/// Whether a scan ends before an archivable family's first child in a volume. Those children have
/// the time of their entry, except the journal's and those that the backfill wrote.
fn ends_before(scan: &ChildScan, volume: &Volume, backfilled: Option<Time>) -> bool {
    scan.parent.family != Parent::JOURNAL.family
        && backfilled < Some(scan.after.at)
        && scan.before.at.0 < volume.facts().interval.first_ms.0
}

/// No child of an archivable family in the volume comes after this.
pub(super) fn end_of(volume: &Volume) -> Sequence {
    let Interval { last, last_ms, .. } = volume.facts().interval;
    Sequence { at: Time(last_ms.0), index: last.0, number: u32::MAX }
}

/// The key at which a scan begins.
fn start_of(scan: &ChildScan) -> Vec<u8> {
    let (lower, upper) = scan.key_range();
    if scan.direction == Direction::OldestFirst { lower } else { upper }
}

/// Asks the archive at once for all blocks of the journal that the scans name.
fn read_journal_ahead(cold: &Cold, scans: &[ChildScan]) {
    let volumes = cold.volumes();
    let archived = volumes.split_at(volumes.partition_point(|it| it.is_archived())).0;
    let names_block =
        |scan: &&ChildScan| scan.parent == Parent::JOURNAL && scan.after.index == scan.before.index;
    for scan in scans.iter().filter(names_block) {
        if let Some(volume) = archived.iter().find(|volume| overlaps(volume, scan)) {
            volume.read_ahead(&start_of(scan), filter_of_name(&ColdName::Newest(scan.parent)));
        }
    }
}

fn scan_volumes(
    cold: &Cold,
    scan: &ChildScan,
    backfilled: Option<Time>,
    found: &mut Vec<Child>,
) -> Result<(), ScanError> {
    let sought = filter_of_name(&ColdName::Newest(scan.parent));
    let mut volumes = cold.candidates(sought)?;
    if scan.direction == Direction::OldestFirst {
        volumes.reverse();
    }
    let mut ahead = ReadAhead::default();
    for (place, volume) in volumes.iter().enumerate() {
        let rest = scan.narrowed(found);
        let is_within = |volume: &Volume| {
            let is_beside =
                || ends_before(&rest, volume, backfilled) || end_of(volume) <= rest.after;
            overlaps(volume, &rest) && !(sought.is_archivable && is_beside())
        };
        if !is_within(volume) || sought.is_archivable && !volume.may_contain(sought)? {
            continue;
        }
        ahead.reach(&volumes, place, |volume| {
            if is_within(volume) {
                volume.read_ahead(&start_of(&rest), sought);
            }
        });
        let ((lower, upper), limit) = (rest.key_range(), usize::from(scan.limit));
        let records: Result<Vec<_>, StoreError> = match scan.direction {
            Direction::OldestFirst => volume.range(&lower, &upper).take(limit).collect(),
            Direction::NewestFirst => volume.range_rev(&upper, &lower).take(limit).collect(),
        };
        let children = records?.into_iter().map(|(key, value)| Child::from_cold(&key, &value));
        scan.merge(found, children.collect::<Result<Vec<_>, _>>()?);
    }
    Ok(())
}
