//! A table's page, either owned or shared with an image that must not see later writes.
//!
//! Under load each page of a large table is written within a second or two, and an image takes
//! longer than that to reach the disk. Copy-on-write would thus double the table at each
//! checkpoint. Instead, written rows go into a patch, which is merged into the page once the image
//! has released it.

use std::sync::Arc;

use super::{PAGE_ROWS, Page};

/// The largest patch. Beyond it, the page is copied.
const PATCHED_MAX: usize = PAGE_ROWS / 2;

const _: () = assert!(PAGE_ROWS <= u128::BITS as usize, "a patch has a bit for each row");

#[derive(Clone, Debug)]
pub(super) enum Leaf<V> {
    /// Not behind an `Arc`, which would cost one more cache miss in a large table.
    Own(Page<V>),
    /// Shared with an image, which may have been dropped since.
    Shared(Arc<Page<V>>),
    /// Shared, and written since.
    Patched(Box<Patch<V>>),
}

/// A shared page, and the rows in which the table differs from it.
#[derive(Clone, Debug)]
pub(super) struct Patch<V> {
    page: Arc<Page<V>>,
    /// A bit for each row that differs.
    rows: u128,
    /// Those rows, in row order.
    cells: Vec<Option<V>>,
}

impl<V: Clone> Leaf<V> {
    pub(super) fn new() -> Self {
        Self::Own(Vec::with_capacity(PAGE_ROWS))
    }

    /// The number of rows, including empty ones.
    pub(super) fn len(&self) -> usize {
        match self {
            Self::Own(page) => page.len(),
            Self::Shared(page) => page.len(),
            Self::Patched(patch) => patch.page.len(),
        }
    }

    #[inline(always)]
    pub(super) fn cell(&self, row: usize) -> Option<&Option<V>> {
        if let Self::Own(page) = self { page.get(row) } else { self.shared_cell(row) }
    }

    #[inline(never)]
    fn shared_cell(&self, row: usize) -> Option<&Option<V>> {
        match self {
            Self::Own(page) => page.get(row),
            Self::Shared(page) => page.get(row),
            Self::Patched(patch) => patch.cell(row),
        }
    }

    pub(super) fn cells(&self) -> impl Iterator<Item = &Option<V>> {
        (0..PAGE_ROWS).map_while(|row| self.cell(row))
    }

    #[inline(always)]
    pub(super) fn cell_mut(&mut self, row: usize) -> &mut Option<V> {
        match self {
            Self::Own(page) => page.get_mut(row).expect("a row lies in its page"),
            Self::Shared(_) | Self::Patched(_) => self.shared_cell_mut(row),
        }
    }

    #[inline(never)]
    fn shared_cell_mut(&mut self, row: usize) -> &mut Option<V> {
        self.make_writable();
        let cell = match self {
            Self::Own(page) => page.get_mut(row),
            Self::Patched(patch) => patch.cell_mut(row),
            Self::Shared(_) => unreachable!("it was made writable"),
        };
        cell.expect("a row lies in its page")
    }

    /// The whole page, which is copied if an image still has it.
    #[inline]
    pub(super) fn page_mut(&mut self) -> &mut Page<V> {
        if !matches!(self, Self::Own(_)) {
            *self = Self::Own(self.take());
        }
        let Self::Own(page) = self else { unreachable!("it was taken back") };
        page
    }

    /// The current page, shared for an image.
    pub(super) fn share(&mut self) -> Arc<Page<V>> {
        if let Self::Shared(page) = self {
            return Arc::clone(page);
        }
        let page = Arc::new(self.take());
        *self = Self::Shared(Arc::clone(&page));
        page
    }

    fn make_writable(&mut self) {
        let is_held = |page: &Arc<Page<V>>| Arc::strong_count(page) > 1;
        match self {
            Self::Shared(page) if is_held(page) => {
                let patch = Patch { page: Arc::clone(page), rows: 0, cells: Vec::new() };
                *self = Self::Patched(Box::new(patch));
            }
            Self::Patched(patch) if is_held(&patch.page) && patch.cells.len() < PATCHED_MAX => {}
            Self::Own(_) | Self::Shared(_) | Self::Patched(_) => *self = Self::Own(self.take()),
        }
    }

    fn take(&mut self) -> Page<V> {
        match std::mem::replace(self, Self::Own(Vec::new())) {
            Self::Own(page) => page,
            Self::Shared(page) => Arc::unwrap_or_clone(page),
            Self::Patched(patch) => patch.applied(),
        }
    }
}

impl<V: Clone> Patch<V> {
    fn cell(&self, row: usize) -> Option<&Option<V>> {
        self.place(row).map_or_else(|_| self.page.get(row), |place| self.cells.get(place))
    }

    fn cell_mut(&mut self, row: usize) -> Option<&mut Option<V>> {
        let place = match self.place(row) {
            Ok(place) => place,
            Err(place) => {
                self.cells.insert(place, self.page.get(row)?.clone());
                self.rows |= 1 << row;
                place
            }
        };
        self.cells.get_mut(place)
    }

    /// A row's position in `cells`, or its insertion point.
    const fn place(&self, row: usize) -> Result<usize, usize> {
        let bit = 1_u128 << row;
        let before = (self.rows & bit.wrapping_sub(1)).count_ones() as usize;
        if self.rows & bit == 0 { Err(before) } else { Ok(before) }
    }

    fn applied(self) -> Page<V> {
        let (mut page, mut rows) = (Arc::unwrap_or_clone(self.page), self.rows);
        for cell in self.cells {
            let row = rows.trailing_zeros() as usize;
            *page.get_mut(row).expect("only rows of the page are patched") = cell;
            rows &= rows.wrapping_sub(1);
        }
        page
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    fn full() -> Leaf<usize> {
        Leaf::Own((0..PAGE_ROWS).map(Some).collect())
    }

    #[test]
    fn a_page_is_not_copied_for_a_few_writes() {
        let mut leaf = full();
        let image = leaf.share();
        let lies_at = image.as_ptr();
        (0..PATCHED_MAX).for_each(|row| *leaf.cell_mut(row * 2) = None);
        assert!(matches!(leaf, Leaf::Patched(_)));
        drop(image);
        *leaf.cell_mut(1) = None;
        assert!(matches!(&leaf, Leaf::Own(page) if page.as_ptr() == lies_at));
    }

    proptest! {
        #[test]
        fn table_and_images_each_see_their_own(steps in vec((0..40, 0..PAGE_ROWS, any::<Option<usize>>()), 0..200)) {
            let mut leaf = full();
            let mut model: Page<usize> = leaf.cells().copied().collect();
            let mut images = Vec::new();
            for (step, row, value) in steps {
                match step {
                    0 => images.push((leaf.share(), model.clone())),
                    1 => drop(images.pop()),
                    _ => prop_assert_eq!(
                        std::mem::replace(leaf.cell_mut(row), value),
                        std::mem::replace(&mut model[row], value)
                    ),
                }
                prop_assert!(leaf.cells().eq(&model));
                prop_assert!(images.iter().all(|(image, was)| **image == *was));
            }
        }
    }
}
