//! Walks down through a volume once, for many ranges: neighbours share the reading, checking and decoding of a block.

use std::ops;

use super::{Sought, Volume};
use crate::store::{Page, StoreError};

/// The newest records of a range that somebody looks for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stretch {
    /// Records below this key,
    pub upper: Vec<u8>,
    /// down to and with this one.
    pub lower: Vec<u8>,
    /// By what all of them are sought.
    pub sought: Sought,
    /// How many at the most.
    pub limit: usize,
}

/// Stands in one block of a volume, and moves downwards only. It reads no block twice.
pub(in crate::store) struct Sweep<'a> {
    volume: &'a Volume,
    /// Blocks below this one have not been passed.
    blocks: usize,
    /// The block's keys and values, one after another.
    bytes: Vec<u8>,
    /// Where key and value lie of the block's records that have not been passed, the next at the end.
    records: Vec<(ops::Range<usize>, ops::Range<usize>)>,
}

impl<'a> Sweep<'a> {
    /// Stands above the last record.
    pub(in crate::store) fn above(volume: &'a Volume) -> Self {
        let blocks = volume.index().blocks.len();
        Self { volume, blocks, bytes: Vec::new(), records: Vec::new() }
    }

    /// Adds a stretch's records to those found of it in newer volumes, downwards, until there are enough. The stretch must
    /// lie below all that were asked for before.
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

    /// Reads the next block that may have something of a stretch; `false` when there is none. Only here is the filter
    /// asked: a block that is at hand answers for less than the filter's cache miss.
    fn descend(&mut self, stretch: &Stretch) -> Result<bool, StoreError> {
        let index = self.volume.index();
        if stretch.lower > index.last_key || !self.volume.may_contain(stretch.sought) {
            return Ok(false);
        }
        let below = index.blocks_below(&stretch.upper, false).min(self.blocks);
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
