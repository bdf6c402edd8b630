//! Reads of a shard's journal: in log order, and by name.

mod tenant;

use std::collections::{BTreeMap, BTreeSet};

use ledger::{BookedJournal, ChildScan, JournalBlock, Ledger, TransferId};

use crate::group::reads::ReadError;
use crate::replica::Replica;

/// The most blocks that one round of a read decodes: about half a megabyte.
const BLOCKS_AT_ONCE_MAX: u16 = 128;

impl Replica {
    /// Up to `limit` blocks that begin at a log index and position or later, oldest first. The
    /// journal has blocks from feature level 2 on.
    ///
    /// # Errors
    /// When a volume cannot be read; the node then stops.
    pub async fn journal_blocks(
        &self,
        from: (u64, u16),
        limit: u16,
    ) -> Result<Vec<JournalBlock>, ReadError> {
        self.scan_blocks(&[JournalBlock::scan_from(from, limit)]).await
    }

    /// Up to `limit` journals from a log index and position on, oldest first; fewer only at the end.
    /// Journals of level 1 are not among them.
    ///
    /// # Errors
    /// When a volume cannot be read; the node then stops.
    pub async fn journals(
        &self,
        from: (u64, u16),
        limit: usize,
    ) -> Result<Vec<BookedJournal>, ReadError> {
        let first = self.scan_blocks(&[JournalBlock::scan_holding(from)]).await?;
        let mut next = first.first().map_or(from, |block| (block.index, block.position));
        let mut found = Vec::new();
        loop {
            let blocks = self.journal_blocks(next, BLOCKS_AT_ONCE_MAX).await?;
            let Some(last) = blocks.last() else { return Ok(found) };
            next = (last.index, last.position.saturating_add(1));
            for block in &blocks {
                let journals = self.decode(block)?.into_iter();
                found.extend(journals.filter(|it| (it.id.index, it.id.position) >= from));
                if found.len() >= limit {
                    found.truncate(limit);
                    return Ok(found);
                }
            }
        }
    }

    /// Looks up this shard's journals by name. Journals from feature level 1 are found only after
    /// the backfill has ended.
    ///
    /// # Errors
    /// When a volume cannot be read; the node then stops.
    pub async fn journals_named(
        &self,
        names: &[TransferId],
    ) -> Result<BTreeMap<TransferId, BookedJournal>, ReadError> {
        if names.is_empty() {
            return Ok(BTreeMap::new());
        }
        let last_old = self.last_index_of_level_1();
        let own = names.iter().copied().filter(|id| id.shard == self.shard());
        let (old, mut left): (BTreeSet<_>, _) = own.partition(|id| id.index <= last_old);
        let wanted = left.clone();
        let mut found = self.backfilled_journals(&old).await?;
        while !left.is_empty() {
            // Look up one name per entry, since its block often holds the others too.
            let mut round: Vec<TransferId> = left.iter().copied().collect();
            round.dedup_by_key(|id| id.index);
            round.truncate(BLOCKS_AT_ONCE_MAX.into());
            let scan = |id: &TransferId| JournalBlock::scan_holding((id.index, id.position));
            let scans: Vec<_> = round.iter().map(scan).collect();
            for block in self.scan_blocks(&scans).await? {
                let journals = self.decode(&block)?.into_iter();
                found.extend(journals.filter(|it| wanted.contains(&it.id)).map(|it| (it.id, it)));
            }
            left.retain(|id| !found.contains_key(id) && round.binary_search(id).is_err());
        }
        Ok(found)
    }

    async fn backfilled_journals(
        &self,
        names: &BTreeSet<TransferId>,
    ) -> Result<BTreeMap<TransferId, BookedJournal>, ReadError> {
        let mut found = BTreeMap::new();
        if self.with_ledger(Ledger::is_backfilling) {
            return Ok(found);
        }
        let scan = |id: &TransferId| BookedJournal::scan_lines((id.index, id.position));
        let scans: Vec<_> = names.iter().map(scan).collect();
        let lines = self.children(&scans).await?;
        for (id, lines) in names.iter().zip(lines) {
            let journal =
                BookedJournal::from_lines(*id, &lines).map_err(|error| self.corrupt(error))?;
            found.extend(journal.map(|journal| (*id, journal)));
        }
        Ok(found)
    }

    fn last_index_of_level_1(&self) -> u64 {
        self.with_ledger(|ledger| ledger.backfill().map_or(0, |backfill| backfill.index))
    }

    async fn scan_blocks(&self, scans: &[ChildScan]) -> Result<Vec<JournalBlock>, ReadError> {
        let blocks = self.children(scans).await?.into_iter().flatten().map(JournalBlock::read);
        blocks.collect::<Result<_, _>>().map_err(|error| self.corrupt(error))
    }

    fn decode(&self, block: &JournalBlock) -> Result<Vec<BookedJournal>, ReadError> {
        block.journals(self.shard()).map_err(|error| self.corrupt(error))
    }
}
