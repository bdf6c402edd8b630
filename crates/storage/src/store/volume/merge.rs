//! Merges a run of neighbouring volumes into one.
//!
//! Their intervals do not overlap and no key is in two of them, so a merge only sorts. The output
//! has the same number of records as the inputs, and the same sums.

use std::{ops, path::Path, sync::Arc};

use super::{
    FilterOf, Interval, Volume, VolumeFacts, VolumePlan, VolumeWriter, format::corrupt,
    range::Cursor,
};
use crate::store::encoding::record_sum;
use crate::store::{Files, Pace, StoreError};

/// The minimum number of volumes per merge.
const RUN_LEN_MIN: usize = 8;

/// The maximum number of volumes per merge. Each holds a block in memory.
const RUN_LEN_MAX: usize = 32;

/// A run is merged when it is this many times as large as its largest volume. Sizes then need not
/// be equal, and a record is rewritten only when its volume grows fourfold.
const GROWTH_MIN: u64 = 4;

/// Volumes from this size on wait for sixteenfold growth, or for half of [`MERGED_LEN_MAX`]. Each
/// pass over a record costs about a fifth of its payment, and more volumes slow no lookup of a key.
const LARGE_LEN: u64 = 16 << 20;
const LARGE_GROWTH_MIN: u64 = 16;

/// Volumes below this size count as equal, because rewriting them is cheap.
const SMALL_LEN: u64 = 1 << 20;

/// The maximum size of a merged volume. A merge needs this much free disk while its inputs still
/// exist.
const MERGED_LEN_MAX: u64 = 8 << 30;

/// A *rush* is when volumes fill faster than this, in bytes per millisecond of log time: about
/// 50,000 transfers a second.
const RUSH_LEN_PER_MS: u64 = 8_000;

/// In a rush, volumes of this size are not merged. They were merged once already, and each pass
/// over a rush's records costs a fifth of the CPU time of the rush itself.
const MERGED_ONCE_LEN: u64 = 512 << 20;

/// In a rush, spills are merged only once there are this many, so that the result is large enough
/// to be left alone.
const RUSH_RUN_LEN_MIN: usize = 16;

/// With this many volumes no merge is deferred, because a statement may read all of
/// them. A rush at full speed takes over half an hour to get there.
const VOLUMES_PUT_OFF_MAX: usize = 64;

/// Whether the newest volumes filled so fast that optional merges should be deferred.
fn is_rush(volumes: &[VolumeFacts]) -> bool {
    let Some(newest @ [first, .., last]) = volumes.last_chunk::<RUN_LEN_MIN>() else {
        return false;
    };
    let ms = last.interval.last_ms.0.saturating_sub(first.interval.first_ms.0);
    let len = newest.iter().map(|volume| volume.len).fold(0, u64::saturating_add);
    len > ms.saturating_mul(RUSH_LEN_PER_MS)
}

/// Picks the next run to merge. It prefers the newest run, which is the smallest. Among runs with
/// the same end it prefers the longest, so that no small volume is stranded between large ones.
pub(in crate::store) fn due(volumes: &[VolumeFacts]) -> Option<ops::Range<usize>> {
    let puts_off = volumes.len() < VOLUMES_PUT_OFF_MAX && is_rush(volumes);
    let ends = (RUN_LEN_MIN..=volumes.len()).rev();
    let mut runs = ends.flat_map(|end| {
        let starts = end.saturating_sub(RUN_LEN_MAX)..=end.saturating_sub(RUN_LEN_MIN);
        starts.map(move |start| start..end)
    });
    runs.find(|run| {
        let run = volumes.get(run.clone()).unwrap_or_default();
        let lens = run.iter().map(|volume| volume.len.max(SMALL_LEN));
        let longest = lens.clone().max().unwrap_or(0);
        let len = lens.fold(0, u64::saturating_add);
        let is_too_short = longest > SMALL_LEN && run.len() < RUSH_RUN_LEN_MIN;
        let can_wait = puts_off && (longest >= MERGED_ONCE_LEN || is_too_short);
        let is_worth_it = longest < LARGE_LEN
            || run.len() == RUN_LEN_MAX
            || len >= longest.saturating_mul(LARGE_GROWTH_MIN).min(MERGED_LEN_MAX / 2);
        !can_wait
            && is_worth_it
            && (longest.saturating_mul(GROWTH_MIN)..=MERGED_LEN_MAX).contains(&len)
    })
}

/// The minimum bytes of records that one step merges.
const STEP_LEN: usize = 256 << 10;

/// A [`Pace`] that never waits or cancels.
pub fn at_once(_bytes: u64) -> bool {
    true
}

/// Writes the union of a run, given in log order, to a new file in `dir`. `pace` is called before
/// each step. If it returns false, or two volumes share a key, the new file is removed.
pub(in crate::store) fn merge(
    files: &dyn Files,
    dir: &Path,
    run: &[Arc<Volume>],
    number: u64,
    filter_of: FilterOf,
    pace: &mut Pace<'_>,
) -> Result<VolumeFacts, StoreError> {
    let interval = run.iter().map(|volume| volume.facts().interval).reduce(Interval::until);
    merge_as(files, dir, run, (number, interval), filter_of, pace)
}

/// Like [`merge`], into a volume with this number and interval. The interval must have the same
/// records as the run's.
pub(in crate::store) fn merge_as(
    files: &dyn Files,
    dir: &Path,
    run: &[Arc<Volume>],
    (number, interval): (u64, Option<Interval>),
    filter_of: FilterOf,
    pace: &mut Pace<'_>,
) -> Result<VolumeFacts, StoreError> {
    let facts = || run.iter().map(|volume| *volume.facts());
    let Some((interval, densest)) = interval.zip(run.iter().max_by_key(|volume| volume.format))
    else {
        return Err(corrupt(dir, 0, "nothing was to be merged"));
    };
    let filter_items_max = facts().fold(0_u64, |sum, facts| sum.saturating_add(facts.filter_items));
    let (format, runs) = (densest.format, densest.runs);
    let plan = VolumePlan { number, interval, filter_of, format, runs, filter_items_max };
    let mut writer = VolumeWriter::create(files, dir, plan)?;
    writer.compressor.switch_on();
    let mut sum = facts().fold(0, |sum: u128, facts| sum.wrapping_add(facts.sum));
    if let Err(error) = add_all(&mut writer, run, &mut sum, pace) {
        drop(writer);
        if matches!(error, StoreError::GivenUp | StoreError::Unsorted { .. }) {
            files.remove(&dir.join(plan.file_name()))?;
        }
        return Err(error);
    }
    let records = facts().fold(0_u64, |sum, facts| sum.saturating_add(facts.records));

    if (writer.records(), writer.sum()) != (records, sum) {
        return Err(corrupt(dir, 0, "a merged volume is not the union of its run"));
    }
    writer.finish(facts().fold(0, |digest: u128, facts| digest.wrapping_add(facts.digest)))
}

/// Merges all records into `writer`, and corrects the expected `sum` for the runs that it has to
/// unpack.
fn add_all(
    writer: &mut VolumeWriter,
    run: &[Arc<Volume>],
    sum: &mut u128,
    pace: &mut Pace<'_>,
) -> Result<(), StoreError> {
    let mut cursors = Vec::with_capacity(run.len());
    for volume in run {
        let mut cursor = Cursor::new(volume.clone());
        if cursor.advance()? {
            cursors.push(cursor);
        }
    }
    // Highest key first: the next record is at the end, and finding a cursor's new place takes few
    // comparisons.
    cursors.sort_by(|a, b| b.key().cmp(a.key()));
    let mut added = 0;
    while !cursors.is_empty() {
        if !pace(added as u64) {
            return Err(StoreError::GivenUp);
        }
        added = add_some(writer, &mut cursors, sum)?;
        cursors.iter_mut().for_each(Cursor::forget_behind);
    }
    Ok(())
}

/// One step: adds records until it has [`STEP_LEN`] bytes or none are left. Returns their size.
fn add_some(
    writer: &mut VolumeWriter,
    cursors: &mut Vec<Cursor>,
    sum: &mut u128,
) -> Result<usize, StoreError> {
    let mut added = 0_usize;
    while let Some(mut cursor) = cursors.pop() {
        // Keep taking from one cursor, since an account's records and most outcomes are consecutive
        // within a volume.
        let has_more = loop {
            if let Some(run) = cursor.entries.run()
                && cursors.last().is_some_and(|other| other.key() <= run.last)
            {
                // Another volume's record belongs in between.
                *sum = sum.wrapping_sub(record_sum(run.first, run.packed));
                cursor.unpack(|key, value| *sum = sum.wrapping_add(record_sum(key, value)))?;
            }
            let (key, value) = (cursor.key(), cursor.value());
            match cursor.entries.run() {
                Some(run) => writer.add_run(run)?,
                None => writer.add(key, value)?,
            }
            added = added.saturating_add(key.len()).saturating_add(value.len());
            if !cursor.advance()? {
                break false;
            }
            if added >= STEP_LEN || cursors.last().is_some_and(|other| other.key() < cursor.key()) {
                break true;
            }
        };
        if has_more {
            let place = cursors.partition_point(|other| other.key() > cursor.key());
            cursors.insert(place, cursor);
        }
        if added >= STEP_LEN {
            break;
        }
    }
    Ok(added)
}
