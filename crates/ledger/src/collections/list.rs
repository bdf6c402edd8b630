//! An append-only list in segments, which grows without moving its rows.
//!
//! A plain vector of a million rows stalls when it grows, because it copies a hundred megabytes.

use crate::collections::prefetch::prefetch;

/// The same for all kinds of row, so that any list can reuse the memory that another has freed.
const SEGMENT_BYTES: usize = 16 << 10;

#[derive(Clone, Debug)]
pub(crate) struct List<T> {
    full: Vec<Vec<T>>,
    /// The last segment, which a push reaches without reading the list of the others.
    open: Vec<T>,
}

impl<T> Default for List<T> {
    fn default() -> Self {
        Self::new()
    }
}

impl<T> List<T> {
    const SEGMENT_ROWS: usize = SEGMENT_BYTES / size_of::<T>();

    pub(crate) const fn new() -> Self {
        Self { full: Vec::new(), open: Vec::new() }
    }

    pub(crate) const fn len(&self) -> usize {
        self.full.len().wrapping_mul(Self::SEGMENT_ROWS).wrapping_add(self.open.len())
    }

    /// Appends a row and returns its number.
    #[inline(always)]
    pub(crate) fn push(&mut self, row: T) -> usize {
        let number = self.len();
        if self.open.len() == self.open.capacity().min(Self::SEGMENT_ROWS) {
            self.grow();
        }
        self.open.push(row);
        // A group appends to more lists in turn than the hardware prefetcher can track.
        prefetch(self.open.as_ptr_range().end.wrapping_add(1));
        number
    }

    /// The first segment quadruples up to its full size, because many lists stay short.
    #[cold]
    fn grow(&mut self) {
        let room = Self::SEGMENT_ROWS.saturating_sub(self.open.len());
        if room > 0 {
            self.open.reserve_exact(self.open.len().saturating_mul(3).max(4).min(room));
        } else {
            self.full
                .push(std::mem::replace(&mut self.open, Vec::with_capacity(Self::SEGMENT_ROWS)));
        }
    }

    #[inline(always)]
    pub(crate) fn get(&self, number: usize) -> Option<&T> {
        match self.full.get(number.checked_div(Self::SEGMENT_ROWS)?) {
            Some(rows) => rows.get(number.checked_rem(Self::SEGMENT_ROWS)?),
            None => {
                self.open.get(number.wrapping_sub(self.full.len().wrapping_mul(Self::SEGMENT_ROWS)))
            }
        }
    }

    pub(crate) fn get_mut(&mut self, number: usize) -> Option<&mut T> {
        let in_full = self.full.len().wrapping_mul(Self::SEGMENT_ROWS);
        match self.full.get_mut(number.checked_div(Self::SEGMENT_ROWS)?) {
            Some(rows) => rows.get_mut(number.checked_rem(Self::SEGMENT_ROWS)?),
            None => self.open.get_mut(number.wrapping_sub(in_full)),
        }
    }

    /// Prefetches the place of the next row.
    #[inline]
    pub(crate) fn prefetch_end(&self) {
        prefetch(self.open.as_ptr_range().end);
    }

    pub(crate) fn last(&self) -> Option<&T> {
        self.open.last()
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &T> {
        self.full.iter().flatten().chain(&self.open)
    }

    /// The rows in slices, which a loop reads faster than [`Self::iter`].
    pub(crate) fn segments(&self) -> impl Iterator<Item = &[T]> {
        self.full.iter().chain([&self.open]).map(Vec::as_slice)
    }

    /// Like [`slice::partition_point`].
    pub(crate) fn partition_point(&self, is_before: impl Fn(&T) -> bool) -> usize {
        let segment = self.full.partition_point(|rows| rows.last().is_some_and(&is_before));
        let rows = self.full.get(segment).unwrap_or(&self.open);
        segment.saturating_mul(Self::SEGMENT_ROWS).saturating_add(rows.partition_point(is_before))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_are_found_by_number_and_by_search() {
        let mut list = List::new();
        assert_eq!(list.partition_point(|row: &usize| *row < 5), 0);
        for row in 0..10_000 {
            assert_eq!(list.push(row * 2), row);
        }
        assert_eq!(list.len(), 10_000);
        assert_eq!(list.get(9_999), Some(&19_998));
        assert_eq!(list.get(10_000), None);
        assert_eq!(list.iter().count(), 10_000);
        for target in [0, 1, 8_190, 8_192, 8_193, 19_998] {
            assert_eq!(list.partition_point(|row| *row < target), target.div_ceil(2));
        }
        assert_eq!(list.partition_point(|row| *row < 50_000), 10_000);
    }

    #[test]
    fn no_segment_is_larger_than_the_others() {
        let mut list = List::new();
        for _ in 0..500 {
            list.push([0_u8; 100]);
        }
        assert_eq!(list.full.iter().map(Vec::capacity).collect::<Vec<_>>(), [163; 3]);
    }
}
