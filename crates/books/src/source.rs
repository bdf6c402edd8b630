//! Reads of one group's books from its child records.

use std::collections::BTreeMap;

use bincode::Decode;
use ledger::days::{Date, DayEnd, Seal, Total};
use ledger::lists::{Slice, Window};
use ledger::{
    AuditAction, AuditRecord, Child, ChildScan, Corrupt, Direction, JournalBlock, Parent, Sequence,
    Time, codec,
};
use products::BusinessDate;
use strum::VariantArray as _;

use crate::format::{Balance, Opening};
use crate::hash::Hash;
use crate::text::Text;

/// The child records of one shard, or of the meta group.
pub trait Source: Sync {
    type Error: Send;

    /// The group's number.
    fn shard(&self) -> u16;

    /// The result of each scan.
    fn children(
        &self,
        scans: &[ChildScan],
    ) -> impl Future<Output = Result<Vec<Vec<Child>>, Self::Error>> + Send;
}

#[derive(Debug, thiserror::Error)]
pub enum ReadError<E> {
    #[error("{0}")]
    Source(E),
    /// A record is missing, or does not decode.
    #[error(transparent)]
    Corrupt(#[from] Corrupt),
    #[error("shard {0} has not sealed that date yet")]
    Unsealed(u16),
}

pub(crate) type Read<T, S> = Result<T, ReadError<<S as Source>::Error>>;

/// The audit records of some actions, in log order.
pub async fn audit_records<S: Source>(
    source: &S,
    actions: &[AuditAction],
    window: Window,
) -> Read<Slice<AuditRecord>, S> {
    let parents: Vec<Parent> = actions.iter().map(|action| action.parent()).collect();
    records(source, &parents, window).await
}

/// The seals of the dates that start within a window.
pub async fn seals<S: Source>(source: &S, window: Window) -> Read<Slice<Seal>, S> {
    records(source, &[Seal::PARENT], window).await
}

async fn records<T: Decode<()>, S: Source>(
    source: &S,
    parents: &[Parent],
    window: Window,
) -> Read<Slice<T>, S> {
    let scans: Vec<ChildScan> = parents.iter().map(|parent| window.scan(*parent)).collect();
    let found = source.children(&scans).await.map_err(ReadError::Source)?;
    let Slice { rows, scanned_to } = window.union(found.into_iter().map(|it| window.children(it)));
    let rows = rows.into_iter().map(|(at, child)| codec::get_cold(&child.value).map(|it| (at, it)));
    let rows = rows.collect::<Result<_, _>>().map_err(|why| corrupt(why.to_string()))?;
    Ok(Slice { rows, scanned_to })
}

pub(crate) const fn corrupt(why: String) -> Corrupt {
    Corrupt { what: "books", why }
}

/// The first seal on or after a date.
pub(crate) async fn seal_from<S: Source>(source: &S, date: Date) -> Read<Option<Seal>, S> {
    let after = Sequence::start_of(date.start());
    let window = Window { after, ..Window::new(Direction::OldestFirst, 1) };
    Ok(seals(source, window).await?.rows.pop().map(|(_, seal)| seal))
}

/// The end of the day with this number, and its place in the log.
pub(crate) async fn day_end<S: Source>(
    source: &S,
    number: u64,
) -> Read<Option<(Sequence, DayEnd)>, S> {
    let all = Window::new(Direction::OldestFirst, u16::MAX);
    let parts: Slice<DayEnd> = records(source, &[DayEnd::parent(number)], all).await?;
    Ok(parts.rows.into_iter().reduce(|(place, mut end), (_, more)| {
        end.totals.extend(more.totals);
        (place, end)
    }))
}

/// Like `day_end`, for a day that is known to have ended.
pub(crate) async fn ended<S: Source>(source: &S, number: u64) -> Read<(Sequence, DayEnd), S> {
    let end = day_end(source, number).await?;
    Ok(end.ok_or_else(|| corrupt(format!("the end of day {number} is missing")))?)
}

/// The hash of a date that is known to be sealed.
pub(crate) async fn sealed_hash<S: Source>(source: &S, date: Date) -> Read<Hash, S> {
    let seal = seal_from(source, date).await?.filter(|seal| seal.date == date);
    Ok(Hash(seal.ok_or_else(|| corrupt("a seal is missing".to_owned()))?.hash))
}

/// The opening record and the closing balances of a day whose predecessor is sealed.
pub(crate) async fn balances<S: Source>(
    source: &S,
    number: u64,
) -> Read<(Opening, Vec<Balance>), S> {
    let (_, before) = ended(source, number.saturating_sub(1)).await?;
    let (_, end) = ended(source, number).await?;
    let previous =
        if number > 1 { sealed_hash(source, before.date).await? } else { Hash::default() };
    // An account that was first used on this day opens at zero.
    let unused = end.totals.iter().map(|total| Total { balance: 0, ..*total });
    let totals: BTreeMap<_, _> =
        unused.chain(before.totals).map(|total| ((total.currency, total.kind), total)).collect();
    let opening = Opening {
        shard: source.shard(),
        date: BusinessDate::at(end.date.start()),
        previous_hash: Text(previous),
        balances: totals.values().map(Balance::new).collect(),
    };
    Ok((opening, end.totals.iter().map(Balance::new).collect()))
}

/// How far a day's journals and audit records have been read.
#[derive(Clone, Copy, Debug, bincode::Encode, Decode)]
pub(crate) struct Cursor {
    /// The log index and position at which the unread journals begin.
    pub(crate) journal: (u64, u16),
    /// The last audit record that was read.
    pub(crate) audit: Sequence,
}

impl Cursor {
    /// The start of the day with this number. Day 1 also has the record of the raise to level 2.
    pub(crate) async fn start<S: Source>(source: &S, number: u64) -> Read<Self, S> {
        let (start, _) = ended(source, number.saturating_sub(1)).await?;
        let audit = if number > 1 { start } else { Sequence::MIN };
        Ok(Self { journal: (start.index, 0), audit })
    }

    /// The next blocks before the entry `end`. There are fewer than `limit` only at the end.
    pub(crate) async fn blocks<S: Source>(
        &mut self,
        source: &S,
        end: u64,
        limit: u16,
    ) -> Read<Vec<JournalBlock>, S> {
        let before = Sequence { at: Time(0), index: end, number: 0 };
        let scan = ChildScan { before, ..JournalBlock::scan_from(self.journal, limit) };
        let found = source.children(&[scan]).await.map_err(ReadError::Source)?;
        let blocks = found.into_iter().flatten().map(JournalBlock::read);
        let blocks = blocks.collect::<Result<Vec<_>, _>>()?;
        if let Some(last) = blocks.last() {
            self.journal = (last.index, last.position.saturating_add(1));
        }
        Ok(blocks)
    }

    /// The next audit records before a position in the log. There are fewer than `limit` only at
    /// the end.
    pub(crate) async fn audit_records<S: Source>(
        &mut self,
        source: &S,
        before: Sequence,
        limit: u16,
    ) -> Read<Vec<(Sequence, AuditRecord)>, S> {
        let window = Window { after: self.audit, before, direction: Direction::OldestFirst, limit };
        let rows = audit_records(source, AuditAction::VARIANTS, window).await?.rows;
        self.audit = rows.last().map_or(self.audit, |(place, _)| *place);
        Ok(rows)
    }
}
