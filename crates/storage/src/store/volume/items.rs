//! Lists the filter items of the records that stay on a node's disk, for the key index.

use std::sync::Arc;

use super::range::Cursor;
use super::{FilterItem, FilterOf, Volume};
use crate::store::StoreError;

pub(in crate::store) struct Items {
    volume: Arc<Volume>,
    cursor: Cursor,
    filter_of: FilterOf,
    /// The last prefix whose blocks were skipped.
    skipped: &'static [u8],
}

impl Items {
    pub(in crate::store) fn of(volume: &Arc<Volume>, filter_of: FilterOf) -> Self {
        Self {
            volume: volume.clone(),
            cursor: Cursor::new(volume.clone()),
            filter_of,
            skipped: &[],
        }
    }

    /// Passes the items of the next record or run to `each`. `false` at the end.
    pub(in crate::store) fn next(
        &mut self,
        mut each: impl FnMut(FilterItem),
    ) -> Result<bool, StoreError> {
        let Self { volume, cursor, filter_of, skipped } = self;
        if !cursor.advance()? {
            volume.forget(0, volume.facts().len);
            return Ok(false);
        }
        let mut add = |key: &[u8], value: &[u8]| {
            filter_of(key, value).into_iter().for_each(|sought| each(sought.item));
        };
        if let Some(prefix) = volume.tiers.archivable_prefix(cursor.key()) {
            if std::mem::replace(skipped, prefix) != prefix {
                cursor.skip_to(&[prefix, &[u8::MAX; 8]].concat())?;
            }
        } else if let Some(run) = cursor.entries.run() {
            (volume.runs.filter_keys)(run.first, run.packed, &mut add)
                .ok_or_else(|| cursor.undecodable())?;
        } else {
            add(cursor.key(), cursor.value());
        }
        Ok(true)
    }
}
