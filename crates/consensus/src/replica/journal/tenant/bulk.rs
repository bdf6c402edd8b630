//! A tenant's postings in bulk. Unlike a list, this reads neighbouring blocks in one scan, takes
//! value dates from the journal, and ends a page where a block ends.

use std::collections::BTreeSet;

use ledger::value_dates::PostingDates;
use ledger::{
    BookedJournal, Child, ChildScan, Currency, Direction, JournalBlock, Parent, Posting, Sequence,
    TenantId, TransferId, ValueDate,
};

use super::{Query, Target};
use crate::group::reads::ReadError;
use crate::replica::Replica;

/// A page of this size outweighs the cost of its call, and delays its thread by a few milliseconds.
const ROWS_WANTED: usize = 4_096;
const ROWS_MAX: usize = 2 * ROWS_WANTED;

/// Blocks in a round. The first is small, since each block may take a request to the archive.
const ROUND_MIN: usize = 8;
const ROUND_MAX: usize = 256;

/// Pointers in the first scan, which fill a page if entries are full, and in later scans.
const POINTERS_MIN: u16 = 32;
const POINTERS_MAX: u16 = 512;

/// A look-up unpacks a run of about four blocks, so scanning that many for each costs no more.
const SCANNED_PER_BLOCK: usize = 4;

type DatedRow = (Posting, Currency, Option<ValueDate>);

struct Page {
    tenant: TenantId,
    after: Sequence,
    rows: Vec<DatedRow>,
    /// The dated rows between two tenants. The journal does not say whose date it is.
    ambiguous: Vec<usize>,
}

impl Page {
    fn add(&mut self, journal: &BookedJournal) {
        for (posting, owner, currency) in journal.postings() {
            if owner == Some(self.tenant)
                && posting.sequence() > self.after
                && self.rows.len() < ROWS_MAX
                && let Some(leg) = journal.legs.get(usize::from(posting.key.line / 2))
            {
                let owners = leg.debit.owner().zip(leg.credit.owner());
                if leg.value_date.is_some() && owners.is_some_and(|(payer, payee)| payer != payee) {
                    self.ambiguous.push(self.rows.len());
                }
                self.after = posting.sequence();
                self.rows.push((posting, currency, leg.value_date));
            }
        }
    }

    /// How many blocks to read next: what should fill the page, and at most twice those read so far.
    fn next_round(&self, read: usize) -> usize {
        let missing = ROWS_WANTED.saturating_sub(self.rows.len());
        let needed = missing.saturating_mul(read).div_ceil(self.rows.len().max(1));
        needed.min(read.saturating_mul(2)).clamp(ROUND_MIN, ROUND_MAX)
    }
}

impl Replica {
    /// Up to 8,192 postings of a tenant from a sequence on, with their value dates, and whether more
    /// may follow. Once `is_late` holds, two postings are enough. The backfill must have ended.
    ///
    /// # Errors
    /// When the archive or a volume cannot be read.
    pub async fn bulk_postings(
        &self,
        tenant: TenantId,
        from: Sequence,
        is_late: &(dyn Fn() -> bool + Sync),
    ) -> Result<(Vec<DatedRow>, bool), ReadError> {
        let after = Sequence { number: from.number.saturating_sub(1), ..from };
        let (bounds, direction) = ((after, Sequence::MAX), Direction::OldestFirst);
        let (limit, is_payments) = (ROWS_WANTED, false);
        let query = Query { tenant, bounds, direction, limit, is_payments, detail: |_| () };
        let mut scan = ChildScan { limit: POINTERS_MIN, ..self.first_scan(&query) };
        let rows = Vec::with_capacity(ROWS_MAX);
        let (mut page, mut read) = (Page { tenant, after, rows, ambiguous: Vec::new() }, 0);
        let has_more = 'page: loop {
            let pointers = self.nearest_pointers(tenant, scan).await?;
            let targets = query.targets(&pointers);
            let mut left = targets.as_slice();
            while !left.is_empty() {
                let (next, later) = left.split_at(page.next_round(read).min(left.len()));
                self.add_targets(next, &mut page).await?;
                (left, read) = (later, read.saturating_add(next.len()));
                if page.rows.len() >= query.limit || (page.rows.len() > 1 && is_late()) {
                    break 'page true;
                }
            }
            if pointers.len() < scan.limit.into() {
                break false;
            }
            scan = ChildScan { limit: POINTERS_MAX, ..scan.continued(&pointers) };
        };
        self.resolve_dates(&mut page).await?;
        Ok((page.rows, has_more))
    }

    /// The first scan bounds the second, which would otherwise search all later volumes.
    async fn nearest_pointers(
        &self,
        tenant: TenantId,
        paid: ChildScan,
    ) -> Result<Vec<Child>, ReadError> {
        let mut pointers = self.children(&[paid]).await?.concat();
        let received =
            ChildScan { parent: Parent::received_by(tenant), ..paid.narrowed(&pointers) };
        paid.merge(&mut pointers, self.children(&[received]).await?.concat());
        Ok(pointers)
    }

    async fn add_targets(&self, targets: &[Target], page: &mut Page) -> Result<(), ReadError> {
        let (mut places, mut names) = (Vec::new(), BTreeSet::new());
        for target in targets {
            match *target {
                Target::Block(place) => places.push(place),
                Target::Line(sequence) => {
                    let (index, position) = sequence.journal();
                    names.insert(TransferId { shard: self.shard(), index, position });
                }
            }
        }
        self.backfilled_journals(&names).await?.values().for_each(|journal| page.add(journal));
        for block in self.blocks_at(&places).await? {
            self.decode(&block)?.iter().for_each(|journal| page.add(journal));
        }
        Ok(())
    }

    /// The blocks at ascending places: from one scan as far as it reaches, and then one by one.
    async fn blocks_at(&self, places: &[(u64, u16)]) -> Result<Vec<JournalBlock>, ReadError> {
        let Some((&first, &last)) = places.first().zip(places.last()) else {
            return Ok(Vec::new());
        };
        let limit = places.len().saturating_mul(SCANNED_PER_BLOCK).try_into().unwrap_or(u16::MAX);
        let before = JournalBlock::scan_holding(last).before;
        let scan = ChildScan { before, ..JournalBlock::scan_from(first, limit) };
        let mut blocks = self.scan_blocks(&[scan]).await?;
        blocks.retain(|block| places.binary_search(&(block.index, block.position)).is_ok());
        let rest = places.iter().skip(blocks.len()).copied();
        let scans: Vec<_> = rest.map(JournalBlock::scan_holding).collect();
        blocks.extend(self.scan_blocks(&scans).await?);
        Ok(blocks)
    }

    async fn resolve_dates(&self, page: &mut Page) -> Result<(), ReadError> {
        let scan = |row: &usize| PostingDates::scan(&[page.rows.get(*row)?.0]);
        let scans: Vec<_> = page.ambiguous.iter().filter_map(scan).collect();
        let dates = PostingDates(self.children(&scans).await?.concat());
        for row in &page.ambiguous {
            if let Some((posting, _, date)) = page.rows.get_mut(*row) {
                *date = dates.of(posting);
            }
        }
        Ok(())
    }
}
