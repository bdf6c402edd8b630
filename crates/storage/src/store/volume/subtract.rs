//! Removes an archive object's records from a replica's own volumes.
//!
//! Replicas end their volumes at different steps, and a record does not say which step wrote it. So
//! the object is compared with the volumes record by record:
//!
//! ```text
//! the object     ├───────────────────────┤
//! own volumes    ├─────────┼────────┼─────────────┤
//! the result     ├─────── archived ──────┼─ rest ─┤
//! ```
//!
//! **Invariant:** a record is left out only if the object has the same key and value.

use std::path::Path;
use std::sync::Arc;

use super::filter::FilterBuilder;
use super::format::Reference;
use super::range::Cursor;
use super::{Format, Interval, LogIndex, Volume, VolumeFacts, VolumePlan, VolumeWriter};
use crate::store::{Pace, Page, Parts, StoreError};

/// The bytes of records that are packed at once, and that are compared between two calls of the pace.
const STEP_LEN: usize = 256 << 10;

/// Adds ascending records to a volume, in runs where they can be packed.
pub type Pack = fn(&[Page], &mut VolumeWriter) -> Result<(), StoreError>;

pub(in crate::store) struct Subtraction<'a> {
    pub(in crate::store) parts: &'a Parts,
    pub(in crate::store) dir: &'a Path,
    pub(in crate::store) own: &'a [Arc<Volume>],
    /// A verified copy of the object.
    pub(in crate::store) object: Arc<Volume>,
    pub(in crate::store) name: &'a str,
    pub(in crate::store) pack: Pack,
}

struct Packing {
    writer: VolumeWriter,
    records: Vec<Page>,
}

impl Subtraction<'_> {
    /// Writes the archived volume and the rest, which may be empty, under two new numbers.
    pub(in crate::store) fn write(
        &self,
        [archived, rest]: [u64; 2],
        pace: &mut Pace<'_>,
    ) -> Result<[VolumeFacts; 2], StoreError> {
        let object = self.object.facts();
        let (first, last) = self.own.first().zip(self.own.last()).ok_or_else(|| self.differs())?;
        let (first, last) = (first.facts().interval.first, last.facts());
        let early = Interval { first: first.min(object.interval.first), ..object.interval };
        let first = LogIndex(early.last.0.saturating_add(1));
        let late = Interval { first, first_ms: early.last_ms, ..last.interval };
        let mut archived = self.begin(archived, early, Format::Archived, object.filter_items)?;
        let mut rest = self.begin(rest, late, Format::Packed, last.filter_items)?;
        let filter = self.compare(&mut archived, &mut rest, pace)?;

        let digests = self.own.iter().map(|volume| volume.facts().digest);
        let digest = digests.fold(0, u128::wrapping_add).wrapping_sub(object.digest);
        let adds_up = if rest.writer.records() == 0 { digest == 0 } else { first <= late.last };
        if !adds_up {
            return Err(self.differs());
        }
        let archived = archived.writer.finish_with(object.digest, |out| {
            Ok(Some(Reference {
                object: self.name.to_owned(),
                object_len: object.len,
                format: self.object.format,
                filter: out.section(&filter.finish())?,
                index: out.section(&self.object.whole_index()?)?,
            }))
        })?;
        Ok([archived, rest.writer.finish(digest)?])
    }

    fn begin(
        &self,
        number: u64,
        interval: Interval,
        format: Format,
        filter_items_max: u64,
    ) -> Result<Packing, StoreError> {
        let Parts { filter_of, runs, ref files, .. } = *self.parts;
        let plan = VolumePlan { number, interval, filter_of, format, runs, filter_items_max };
        let mut writer = VolumeWriter::create(&**files, self.dir, plan)?;
        writer.compressor.switch_on();
        Ok(Packing { writer, records: Vec::new() })
    }

    /// Deals out the own records, and returns the filter of those that it left out.
    fn compare(
        &self,
        archived: &mut Packing,
        rest: &mut Packing,
        pace: &mut Pace<'_>,
    ) -> Result<FilterBuilder, StoreError> {
        let mut filter = FilterBuilder::new(self.object.facts().filter_items);
        let (mut object, mut cursors) = (Cursor::new(self.object.clone()), Vec::new());
        for volume in self.own {
            advance(Cursor::new(volume.clone()), &mut cursors)?;
        }
        let (mut has_more, mut len) = (object.next_record()?, 0_usize);
        while let Some(own) = cursors.pop() {
            let (key, value) = (own.key(), own.value());
            if has_more && key >= object.key() {
                if (key, value) != (object.key(), object.value()) {
                    return Err(self.differs());
                }
                if self.parts.tiers.archivable_prefix(key).is_none() {
                    archived.records.push((key.to_vec(), value.to_vec()));
                } else if let Some(sought) = (self.parts.filter_of)(key, value) {
                    filter.add(sought.item);
                }
                has_more = object.next_record()?;
            } else {
                rest.records.push((key.to_vec(), value.to_vec()));
            }
            len = len.saturating_add(key.len()).saturating_add(value.len());
            advance(own, &mut cursors)?;
            if len >= STEP_LEN || cursors.is_empty() {
                for Packing { writer, records } in [&mut *archived, &mut *rest] {
                    (self.pack)(records, writer)?;
                    records.clear();
                }
                cursors.iter_mut().chain([&mut object]).for_each(Cursor::forget_behind);
                if !pace(std::mem::take(&mut len) as u64) {
                    return Err(StoreError::GivenUp);
                }
            }
        }
        if has_more { Err(self.differs()) } else { Ok(filter) }
    }

    fn differs(&self) -> StoreError {
        StoreError::archive(self.name, "differs from this replica's history")
    }
}

/// Moves a cursor to its next record, and puts it among the others, which have the lowest key last.
fn advance(mut cursor: Cursor, others: &mut Vec<Cursor>) -> Result<(), StoreError> {
    if cursor.next_record()? {
        let is_later = |other: &Cursor| other.key() > cursor.key();
        let is_next = others.last().is_none_or(is_later);
        let place = if is_next { others.len() } else { others.partition_point(is_later) };
        others.insert(place, cursor);
    }
    Ok(())
}
