//! Scans many ranges in one descending pass over a volume. Neighbouring ranges share the reading,
//! checking and decoding of a block.

use std::ops;

use super::{Sought, Volume};
use crate::store::{Page, StoreError};

/// A request for the newest records of a key range.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stretch {
    /// The exclusive upper bound.
    pub upper: Vec<u8>,
    /// The inclusive lower bound.
    pub lower: Vec<u8>,
    /// The filter item that all the range's records share.
    pub sought: Sought,
    pub limit: usize,
}

/// A descending cursor over a volume. It reads no block twice.
pub(in crate::store) struct Sweep<'a> {
    volume: &'a Volume,
    /// Blocks below this one have not been read yet.
    blocks: usize,
    /// The block's keys and values, one after another.
    bytes: Vec<u8>,
    /// The key and value ranges of the block's remaining records, with the next one last.
    records: Vec<(ops::Range<usize>, ops::Range<usize>)>,
}

impl<'a> Sweep<'a> {
    /// A cursor after the last record, for ranges with keys like `key`.
    pub(in crate::store) fn above(volume: &'a Volume, key: &[u8]) -> Self {
        let volume = volume.archived_part(key).map_or(volume, |part| part);
        let blocks = volume.index.blocks;
        Self { volume, blocks, bytes: Vec::new(), records: Vec::new() }
    }

    /// Appends a range's records to those found in newer volumes, in descending order and up to its
    /// limit. The range must be below all earlier ones.
    pub(in crate::store) fn take(
        &mut self,
        stretch: &Stretch,
        found: &mut Vec<Page>,
    ) -> Result<(), StoreError> {
        while found.len() < stretch.limit {
            let Some((key, value)) = self.records.last() else {
                if self.descend(stretch)? {
                    continue;
                }
                break;
            };
            let key = self.bytes.get(key.clone()).unwrap_or_default();
            if key < stretch.lower.as_slice() {
                break;
            }
            if key < stretch.upper.as_slice() {
                if found.last().is_some_and(|(newer, _)| newer.as_slice() <= key) {
                    return Err(self.volume.unsorted());
                }
                let value = self.bytes.get(value.clone()).unwrap_or_default();
                found.push((key.to_vec(), value.to_vec()));
            }
            self.records.pop();
        }
        Ok(())
    }

    /// Reads the next block that may overlap the range. `false` if there is none. The filter is
    /// consulted only here, because searching a loaded block is cheaper than the filter's cache
    /// miss.
    fn descend(&mut self, stretch: &Stretch) -> Result<bool, StoreError> {
        if stretch.lower > self.volume.index.last_key || !self.volume.may_contain(stretch.sought)? {
            return Ok(false);
        }
        let below = self.volume.blocks_below(&stretch.upper, false)?.min(self.blocks);
        let Some(number) = below.checked_sub(1) else { return Ok(false) };
        self.blocks = number;
        self.bytes.clear();
        self.volume.visit(number, &[]..&stretch.upper, |key, value| {
            let places = [key, value].map(|part| {
                let start = self.bytes.len();
                self.bytes.extend_from_slice(part);
                start..self.bytes.len()
            });
            self.records.push(places.into());
        })?;
        Ok(true)
    }
}
