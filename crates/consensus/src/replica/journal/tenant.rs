//! A tenant's part of the journal, found through its pointers.

mod bulk;

use std::collections::BTreeSet;

use ledger::{
    BookedJournal, BookedLeg, BookedSide, Child, ChildScan, Currency, Direction, JournalBlock,
    Parent, Posting, Sequence, TenantId, TransferId,
};

use super::BLOCKS_AT_ONCE_MAX;
use crate::group::reads::ReadError;
use crate::replica::Replica;

/// Blocks in the first round of a read. A block has one to about 64 rows, so rounds double from here.
const FIRST_ROUND: usize = 3;

/// The number of pointers in the first scan of a read. With full batches, these fill any page, and
/// more would only touch more volumes.
const FIRST_POINTERS: u16 = 4;

type Row<T = Currency> = (Sequence, Posting, T);

/// What a pointer refers to.
enum Target {
    /// A block, by log index and position.
    Block((u64, u16)),
    /// One posting of level 1.
    Line(Sequence),
}

struct Query<T> {
    tenant: TenantId,
    bounds: (Sequence, Sequence),
    direction: Direction,
    limit: usize,
    /// Return only the tenant's first debit of each journal, instead of all its postings.
    is_payments: bool,
    /// What a row has of its posting's leg.
    detail: fn(&BookedLeg) -> T,
}

impl<T> Query<T> {
    /// Many journals have only system accounts, such as that of a share which leaves its envelope's shard.
    fn may_have_rows(&self, journal: &BookedJournal) -> bool {
        let is_own = |side: &BookedSide| side.owner() == Some(self.tenant);
        journal.legs.iter().any(|leg| is_own(&leg.debit) || is_own(&leg.credit))
    }

    fn rows(&self, journal: &BookedJournal) -> impl Iterator<Item = Row<T>> {
        let (after, before) = self.bounds;
        let legs = journal.legs.iter().flat_map(|leg| [leg, leg]);
        let own = journal.postings().zip(legs).filter(|((posting, owner, _), _)| {
            *owner == Some(self.tenant) && !(self.is_payments && posting.key.is_credit())
        });
        own.take(if self.is_payments { 1 } else { usize::MAX })
            .map(|((posting, ..), leg)| (posting.sequence(), posting, (self.detail)(leg)))
            .filter(move |(sequence, ..)| after < *sequence && *sequence < before)
    }

    /// The pointers' targets that can have rows within the bounds, in the order of the read.
    fn targets(&self, pointers: &[Child]) -> Vec<Target> {
        let mut targets = Vec::with_capacity(pointers.len());
        pointers.iter().for_each(|pointer| self.add_targets(pointer, &mut targets));
        targets
    }

    fn add_targets(&self, pointer: &Child, targets: &mut Vec<Target>) {
        let (Sequence { at, index, .. }, (after, before)) = (pointer.sequence, self.bounds);
        let start = |position| Sequence::of_journal(at, (index, position));
        let starts = || JournalBlock::positions(pointer).map(start);
        if starts().next().is_none() {
            return targets.push(Target::Line(pointer.sequence));
        }
        let passed = starts().take_while(|start| *start <= after).count().saturating_sub(1);
        let within = starts().skip(passed).filter(|start| *start < before);
        let first = targets.len();
        targets.extend(within.map(|start| Target::Block(start.journal())));
        if self.direction == Direction::NewestFirst {
            targets.split_at_mut(first).1.reverse();
        }
    }
}

impl Replica {
    /// Up to `limit` postings on a tenant's accounts, strictly between two sequences; fewer only at
    /// the end. The backfill must have ended.
    ///
    /// # Errors
    /// When a volume cannot be read; the node then stops.
    pub async fn tenant_postings(
        &self,
        tenant: TenantId,
        bounds: (Sequence, Sequence),
        direction: Direction,
        limit: usize,
    ) -> Result<Vec<Row>, ReadError> {
        let (is_payments, detail) = (false, |leg: &BookedLeg| leg.currency);
        self.follow_pointers(&Query { tenant, bounds, direction, limit, is_payments, detail }).await
    }

    /// As [`Self::tenant_postings`], and each with whether its leg has a value date.
    pub(in crate::replica) async fn tenant_dated_postings(
        &self,
        tenant: TenantId,
        bounds: (Sequence, Sequence),
        direction: Direction,
        limit: usize,
    ) -> Result<Vec<Row<bool>>, ReadError> {
        let (is_payments, detail) = (false, |leg: &BookedLeg| leg.value_date.is_some());
        self.follow_pointers(&Query { tenant, bounds, direction, limit, is_payments, detail }).await
    }

    /// As [`Self::tenant_postings`], but only the first debit of each journal.
    ///
    /// # Errors
    /// When a volume cannot be read; the node then stops.
    pub async fn tenant_payments(
        &self,
        tenant: TenantId,
        bounds: (Sequence, Sequence),
        direction: Direction,
        limit: usize,
    ) -> Result<Vec<Row>, ReadError> {
        let (is_payments, detail) = (true, |leg: &BookedLeg| leg.currency);
        self.follow_pointers(&Query { tenant, bounds, direction, limit, is_payments, detail }).await
    }

    /// As [`Self::tenant_postings`], oldest first, and each with its whole leg.
    ///
    /// # Errors
    /// When a volume cannot be read; the node then stops.
    pub async fn tenant_legs(
        &self,
        tenant: TenantId,
        after: Sequence,
        before: Sequence,
        limit: usize,
    ) -> Result<Vec<Row<BookedLeg>>, ReadError> {
        let (bounds, direction) = ((after, before), Direction::OldestFirst);
        let (is_payments, detail) = (false, BookedLeg::clone);
        self.follow_pointers(&Query { tenant, bounds, direction, limit, is_payments, detail }).await
    }

    fn first_scan<T>(&self, query: &Query<T>) -> ChildScan {
        let (mut after, mut before) = query.bounds;
        if after.index > self.last_index_of_level_1() {
            // An entry's pointer sorts before its later postings.
            after.number = 0;
        }
        // A scan has all entries that were applied before it, but may have only some of the later ones.
        let (at, index) = self.with_ledger(|ledger| (ledger.now(), ledger.index()));
        before = before.min(Sequence { at, index, number: u32::MAX });
        let (parent, limit) = (Parent::paid_by(query.tenant), FIRST_POINTERS);
        ChildScan { parent, after, before, direction: query.direction, limit }
    }

    async fn follow_pointers<T>(&self, query: &Query<T>) -> Result<Vec<Row<T>>, ReadError> {
        let mut scan = self.first_scan(query);
        let (mut rows, mut round) = (Vec::new(), FIRST_ROUND);
        loop {
            let pointers = self.pointers(query, scan).await?;
            let targets = query.targets(&pointers);
            let mut left = targets.as_slice();
            while !left.is_empty() && rows.len() < query.limit {
                let (next, later) = left.split_at(round.min(left.len()));
                self.add_rows(query, next, &mut rows).await?;
                (left, round) = (later, round.saturating_mul(2).min(BLOCKS_AT_ONCE_MAX.into()));
            }
            if rows.len() >= query.limit || pointers.len() < scan.limit.into() {
                rows.truncate(query.limit);
                return Ok(rows);
            }
            // Nearly every pointer has a row.
            let missing = u16::try_from(query.limit.saturating_sub(rows.len())).unwrap_or(u16::MAX);
            let limit = missing.clamp(FIRST_POINTERS, BLOCKS_AT_ONCE_MAX);
            scan = ChildScan { limit, ..scan.continued(&pointers) };
        }
    }

    async fn pointers<T>(
        &self,
        query: &Query<T>,
        paid: ChildScan,
    ) -> Result<Vec<Child>, ReadError> {
        let (mut scans, mut pointers) = (vec![paid], Vec::new());
        if !query.is_payments {
            scans.push(ChildScan { parent: Parent::received_by(query.tenant), ..paid });
        }
        paid.merge(&mut pointers, self.children(&scans).await?.into_iter().flatten());
        Ok(pointers)
    }

    async fn add_rows<T>(
        &self,
        query: &Query<T>,
        targets: &[Target],
        rows: &mut Vec<Row<T>>,
    ) -> Result<(), ReadError> {
        let (mut scans, mut lines, mut names) = (Vec::new(), BTreeSet::new(), BTreeSet::new());
        for target in targets {
            match *target {
                Target::Block(place) => scans.push(JournalBlock::scan_holding(place)),
                Target::Line(sequence) => {
                    let (index, position) = sequence.journal();
                    names.insert(TransferId { shard: self.shard(), index, position });
                    lines.insert(sequence);
                }
            }
        }
        let first = rows.len();
        for block in self.scan_blocks(&scans).await? {
            if rows.len() >= query.limit {
                break;
            }
            let visited = block.visit(self.shard(), |journal| {
                if query.may_have_rows(journal) {
                    rows.extend(query.rows(journal));
                }
            });
            visited.map_err(|error| self.corrupt(error))?;
        }
        for journal in self.backfilled_journals(&names).await?.values() {
            rows.extend(query.rows(journal).filter(|(sequence, ..)| lines.contains(sequence)));
        }
        let added = rows.split_at_mut(first).1;
        added.sort_by_key(|(sequence, ..)| *sequence);
        if query.direction == Direction::NewestFirst {
            added.reverse();
        }
        Ok(())
    }
}
