//! The pages of the lists' state. An image of feature level 1 has none.

use std::sync::Arc;

use bincode::{Decode, Encode};

use super::{Image, Restore, page_bytes, page_name, read_page};
use crate::history::cold::Corrupt;
use crate::model::id::{OrderId, Time};
use crate::query::lists::LiveEntry;
use crate::raise::migration::Sweep;

/// Entries or ids in one page: up to 40 KiB.
const PAGE_ROWS: usize = 512;

#[derive(Encode, Decode)]
enum ListPage {
    Progress((Time, Sweep)),
    Exempt(Vec<OrderId>),
    Live(Vec<LiveEntry>),
}

impl Image {
    pub(super) fn list_pages(&self) -> impl Iterator<Item = (Vec<u8>, Vec<u8>)> {
        let live = self.live_index.iter().flat_map(|page| page.iter().flatten().copied());
        let pages = self
            .migration
            .progress
            .map(ListPage::Progress)
            .into_iter()
            .chain(paged(self.migration.exempt.iter().copied()).map(ListPage::Exempt))
            .chain(paged(live).map(ListPage::Live));
        (0_u32..).zip(pages).map(|(number, page)| (page_name(b'l', number), page_bytes(&page)))
    }
}

fn paged<T>(mut rows: impl Iterator<Item = T>) -> impl Iterator<Item = Vec<T>> {
    std::iter::from_fn(move || {
        let page: Vec<T> = rows.by_ref().take(PAGE_ROWS).collect();
        (!page.is_empty()).then_some(page)
    })
}

impl Restore {
    pub(super) fn list_page(&mut self, value: &[u8]) -> Result<(), Corrupt> {
        let ledger = &mut self.ledger;
        match read_page(value)? {
            ListPage::Progress(progress) => ledger.migration.progress = Some(progress),
            ListPage::Exempt(ids) => Arc::make_mut(&mut ledger.migration.exempt).extend(ids),
            ListPage::Live(entries) => {
                entries.into_iter().for_each(|it| ledger.live_index.insert(it));
            }
        }
        Ok(())
    }
}
