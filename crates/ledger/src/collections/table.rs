//! A table of records by id, in pages that it shares with checkpoints.
//!
//! A page has [`PAGE_ROWS`] records. An *image* of the table copies only the page handles, so
//! taking one of ten million accounts costs a few milliseconds. While an image holds a page, writes
//! to it go into a separate patch ([`leaf`]).

use std::hash::Hash;
use std::sync::Arc;

use crate::collections::index::{Index, Place};
use crate::collections::prefetch::{Depth, prefetch};

mod leaf;

use leaf::Leaf;

/// Rows in a page: 12 KiB of accounts.
pub(crate) const PAGE_ROWS: usize = 128;

/// A row is `None` after its record was removed.
pub(crate) type Page<V> = Vec<Option<V>>;

pub(crate) trait Record: Clone {
    type Id: Hash + Eq + Copy;

    fn id(&self) -> Self::Id;
}

/// Records by id. Iteration follows row numbers, and never depends on hashes.
#[derive(Clone, Debug)]
pub(crate) struct Table<V> {
    index: Index,
    pages: Vec<Leaf<V>>,
    free: Vec<u32>,
    len: usize,
}

impl<V: Record> Table<V> {
    pub(crate) fn new() -> Self {
        Self { index: Index::new(0), pages: Vec::new(), free: Vec::new(), len: 0 }
    }

    /// Preallocates the index.
    pub(crate) fn with_room(records: usize) -> Self {
        Self { index: Index::grown_for(records), ..Self::new() }
    }

    pub(crate) const fn len(&self) -> usize {
        self.len
    }

    pub(crate) fn contains(&self, id: &V::Id) -> bool {
        self.get(id).is_some()
    }

    pub(crate) fn get(&self, id: &V::Id) -> Option<&V> {
        self.find(id).map(|(_, record)| record)
    }

    /// Like [`Self::get`], and faster if the record is in this row.
    #[inline]
    pub(crate) fn get_near(&self, row: u32, id: &V::Id) -> Option<&V> {
        self.in_row(row).filter(|it| it.id() == *id).or_else(|| self.get(id))
    }

    /// The row that most likely has an id, found without reading it.
    #[inline]
    pub(crate) fn likely_row(&self, id: Place) -> Option<u32> {
        self.index.find(id, |_| true)
    }

    #[inline(always)]
    pub(crate) fn prefetch(&self, id: Place, depth: Depth) {
        match depth {
            Depth::Slot => self.index.prefetch(&[id]),
            Depth::Row => self.likely_row(id).into_iter().for_each(|row| self.prefetch_row(row)),
            Depth::Behind => {}
        }
    }

    #[inline]
    pub(crate) fn prefetch_row(&self, row: u32) {
        let (page, inside) = place(row);
        if let Some(cell) = self.pages.get(page).and_then(|page| page.cell(inside)) {
            prefetch(cell);
        }
    }

    /// Inserts or replaces a record.
    ///
    /// # Panics
    /// At 2^32 records.
    pub(crate) fn put(&mut self, record: V) {
        self.change(record.id(), |_| record);
    }

    /// Adds a record unless its id is in the table, and returns whether it did.
    ///
    /// # Panics
    /// At 2^32 records.
    #[inline]
    pub(crate) fn put_new(&mut self, record: V) -> bool {
        // Every row is either free or has a record.
        let (id, pages) = (record.id(), &self.pages);
        let row = self.free.last().copied().unwrap_or_else(|| row_number(0, self.len));
        let is_it = |row| {
            let (page, inside) = place(row);
            let cell = pages.get(page).and_then(|page| page.cell(inside));
            cell.and_then(Option::as_ref).is_some_and(|it| it.id() == id)
        };
        if self.index.find_or_insert(Place::of(&id), is_it, row).is_some() {
            return false;
        }
        self.len = self.len.saturating_add(1);
        if self.free.pop().is_some() {
            *self.cell(row) = Some(record);
        } else {
            self.page_with_room();
            self.pages.last_mut().expect("a page was just ensured").page_mut().push(Some(record));
        }
        true
    }

    #[inline]
    fn add_row(&mut self, id: &V::Id) -> u32 {
        let row = self.free_row();
        self.index.insert(Place::of(id), row);
        self.len = self.len.saturating_add(1);
        row
    }

    /// Adds records without a lookup. Their ids must not be in the table.
    ///
    /// # Panics
    /// At 2^32 records.
    pub(crate) fn append(&mut self, records: Vec<V>) {
        let places: Vec<Place> = records.iter().map(|record| Place::of(&record.id())).collect();
        self.index.prefetch(&places);
        let mut records = records.into_iter().zip(places);
        while records.len() > 0 {
            let before = self.page_with_room().saturating_mul(PAGE_ROWS);
            let page = self.pages.last_mut().expect("a page was just ensured").page_mut();
            let room = PAGE_ROWS.saturating_sub(page.len());
            for (record, place) in records.by_ref().take(room) {
                self.index.insert(place, row_number(before, page.len()));
                self.len = self.len.saturating_add(1);
                page.push(Some(record));
            }
        }
    }

    /// Inserts or updates a record with a single lookup.
    ///
    /// # Panics
    /// At 2^32 records.
    pub(crate) fn change(&mut self, id: V::Id, becomes: impl FnOnce(Option<&V>) -> V) {
        self.change_near(None, id, becomes);
    }

    /// Like [`Self::change`], and faster if the record is in the given row. Returns its row.
    pub(crate) fn change_near(
        &mut self,
        row: Option<u32>,
        id: V::Id,
        becomes: impl FnOnce(Option<&V>) -> V,
    ) -> u32 {
        let row = row.filter(|row| self.in_row(*row).is_some_and(|it| it.id() == id));
        let row = row.or_else(|| self.row(&id)).unwrap_or_else(|| self.add_row(&id));
        let cell = self.cell(row);
        *cell = Some(becomes(cell.as_ref()));
        row
    }

    /// The caller must not change the record's id.
    pub(crate) fn get_mut(&mut self, id: &V::Id) -> Option<&mut V> {
        let row = self.row(id)?;
        self.cell(row).as_mut()
    }

    pub(crate) fn remove(&mut self, id: &V::Id) -> Option<V> {
        let row = self.row(id)?;
        self.index.remove(Place::of(id), row);
        self.free.push(row);
        self.len = self.len.saturating_sub(1);
        self.cell(row).take()
    }

    /// All records, in the order of their rows.
    pub(crate) fn values(&self) -> impl Iterator<Item = &V> {
        self.pages.iter().flat_map(Leaf::cells).flatten()
    }

    /// A cheap snapshot of the pages, which later writes do not affect.
    pub(crate) fn image(&mut self) -> Vec<Arc<Page<V>>> {
        self.pages.iter_mut().map(Leaf::share).collect()
    }

    fn row(&self, id: &V::Id) -> Option<u32> {
        self.find(id).map(|(row, _)| row)
    }

    #[inline(always)]
    pub(crate) fn in_row(&self, row: u32) -> Option<&V> {
        let (page, inside) = place(row);
        self.pages.get(page)?.cell(inside)?.as_ref()
    }

    /// The caller must not change the record's id.
    #[inline(always)]
    pub(crate) fn in_row_mut(&mut self, row: u32) -> Option<&mut V> {
        self.cell(row).as_mut()
    }

    #[inline]
    pub(crate) fn find(&self, id: &V::Id) -> Option<(u32, &V)> {
        if self.len == 0 {
            return None;
        }
        self.index.find_map(Place::of(id), |row| {
            let (page, inside) = place(row);
            let record = self.pages.get(page)?.cell(inside)?.as_ref()?;
            (record.id() == *id).then_some((row, record))
        })
    }

    fn free_row(&mut self) -> u32 {
        if let Some(row) = self.free.pop() {
            return row;
        }
        let before = self.page_with_room().saturating_mul(PAGE_ROWS);
        let page = self.pages.last_mut().expect("a page was just ensured").page_mut();
        let row = row_number(before, page.len());
        page.push(None);
        row
    }

    /// Ensures that the last page has room for a row, and returns its number.
    fn page_with_room(&mut self) -> usize {
        let is_full = self.pages.last().is_none_or(|leaf| leaf.len() == PAGE_ROWS);
        if is_full {
            self.pages.push(Leaf::new());
        }
        self.pages.len().saturating_sub(1)
    }

    #[inline(always)]
    fn cell(&mut self, row: u32) -> &mut Option<V> {
        let (page, row) = place(row);
        let page = self.pages.get_mut(page).expect("a row lies in a page");
        page.cell_mut(row)
    }
}

pub(crate) fn in_row<V>(image: &[Arc<Page<V>>], row: u32) -> Option<&V> {
    let (page, row) = place(row);
    image.get(page)?.get(row)?.as_ref()
}

/// The records of an image, each with its row.
pub(crate) fn rows<V>(image: &[Arc<Page<V>>]) -> impl Iterator<Item = (u32, &V)> {
    // Every page but the last one is full.
    let rows = image.iter().flat_map(|page| page.iter());
    (0_u32..).zip(rows).filter_map(|(row, record)| Some((row, record.as_ref()?)))
}

fn row_number(before: usize, in_page: usize) -> u32 {
    let row = before.saturating_add(in_page);
    u32::try_from(row).expect("a shard holds fewer than 2^32 records of a kind")
}

fn place(row: u32) -> (usize, usize) {
    let row = usize::try_from(row).expect("32 bits fit");
    (row / PAGE_ROWS, row % PAGE_ROWS)
}

#[cfg(test)]
mod tests {
    use super::*;

    impl Record for (u32, u32) {
        type Id = u32;

        fn id(&self) -> u32 {
            self.0
        }
    }

    #[test]
    fn what_is_appended_is_found_like_what_is_put() {
        let mut table = Table::new();
        table.put((1_000, 0));
        for first in [0, 100, 300] {
            table.append((first..first + 90).map(|id| (id, id * 2)).collect());
        }
        assert_eq!((table.len(), table.values().count()), (271, 271));
        assert_eq!((table.get(&1_000), table.get(&389)), (Some(&(1_000, 0)), Some(&(389, 778))));
        table.put((389, 1));
        assert_eq!((table.len(), table.get(&389), table.get(&390)), (271, Some(&(389, 1)), None));
    }

    #[test]
    fn an_image_does_not_see_what_is_written_later() {
        let mut table = Table::new();
        for id in 0..300_u32 {
            table.put((id, id));
        }
        let image = table.image();
        table.put((7, 1_000));
        table.remove(&200);
        table.put((999, 999));
        let seen = image.iter().flat_map(|page| page.iter().flatten().map(|(_, value)| *value));
        assert_eq!(seen.collect::<Vec<_>>(), (0..300).collect::<Vec<_>>());
        assert_eq!(table.get(&7), Some(&(7, 1_000)));
        assert_eq!(table.get(&200), None);
        assert_eq!(table.get(&999), Some(&(999, 999)));
        let rows: usize = table.image().iter().map(|page| page.len()).sum();
        assert_eq!(rows, 300, "the freed row is used again");
        assert_eq!(table.len(), 300);
        assert_eq!(table.values().count(), 300);
    }
}
