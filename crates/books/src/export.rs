//! Writes sealed days, shard after shard.
//!
//! Sealed days never change, and the whole state of an export fits into a page token. So an export
//! has the same bytes each time, and can continue at another gateway or leader.

use bincode::{Decode, Encode};
use ledger::days::{Date, Seal};
use ledger::lists::Window;
use ledger::{DayOffset, Direction, Sequence, Shards, codec};
use products::BusinessDate;

use crate::format::{Audit, Closing, FORMAT, Header, Journal, Numbering, Record};
use crate::hash::{Hash, encoded};
use crate::source::{Cursor, Read, ReadError, Source, balances, day_end, ended, seal_from, seals};
use crate::text::Text;

/// Journal blocks in one step: about 1,000 transfers, or half a megabyte of text.
const STEP_BLOCKS: u16 = if cfg!(test) { 2 } else { 16 };

/// Audit records in one step: less than a megabyte of text.
const STEP_RECORDS: u16 = if cfg!(test) { 2 } else { 1_000 };

#[derive(Clone, Debug, Encode, Decode)]
pub struct Export {
    shards: u16,
    from: BusinessDate,
    to: BusinessDate,
    shard: u16,
    next: Next,
    numbering: Numbering,
}

#[derive(Clone, Copy, Debug, Encode, Decode)]
enum Next {
    Header,
    /// The opening of the shard's first day from this date on.
    Opening(Date),
    Journals(Day),
    AuditRecords(Day),
    Closing(Seal),
}

#[derive(Clone, Copy, Debug, Encode, Decode)]
struct Day {
    seal: Seal,
    cursor: Cursor,
    end: Sequence,
}

impl Export {
    /// An export of the dates `from` to `to`, inclusive.
    #[must_use]
    pub fn new(shards: Shards, from: BusinessDate, to: BusinessDate) -> Self {
        let (shards, numbering) = (shards.count(), Numbering::default());
        Self { shards, from, to, shard: 0, next: Next::Header, numbering }
    }

    /// Continues from [`Self::token`]. `None` if the token is invalid for this number of shards.
    #[must_use]
    pub fn resume(token: &str, shards: Shards) -> Option<Self> {
        let export: Self =
            codec::get_cold(hex::decode(token).ok()?.split_last_chunk::<8>()?.0).ok()?;
        (export.shards == shards.count() && export.token()? == token).then_some(export)
    }

    /// The state as text, with a checksum. `None` after the last line.
    #[must_use]
    pub fn token(&self) -> Option<String> {
        let mut bytes = encoded(self);
        bytes.extend(Hash::of(&bytes).prefix::<8>());
        self.shard().map(|_| hex::encode(bytes))
    }

    /// The group that the next step reads. `None` after the last line.
    #[must_use]
    pub fn shard(&self) -> Option<u16> {
        (self.shard <= self.shards).then_some(self.shard)
    }

    /// The next lines, which may be none. `source` must be that of [`Self::shard`].
    ///
    /// # Errors
    /// When the books cannot be read, or are not sealed yet. The step can be repeated.
    pub async fn step<S: Source>(&mut self, source: &S) -> Read<Vec<String>, S> {
        let mut records = Vec::new();
        self.next = match self.next {
            Next::Header => {
                let Self { shards, from, to, .. } = *self;
                let day_offset = DayOffset::current().unless_default().map(Text);
                let header = Header { format: FORMAT.into(), shards, from, to, day_offset };
                records.push(Record::Header(header));
                Next::Opening(Date::at(from.start()))
            }
            Next::Opening(date) => self.open(source, date, &mut records).await?,
            Next::Journals(mut day) => {
                let blocks = day.cursor.blocks(source, day.end.index, STEP_BLOCKS).await?;
                for block in &blocks {
                    let journals = block.journals(self.shard)?;
                    records.extend(journals.iter().map(Journal::new).map(Record::Journal));
                }
                let is_all = blocks.len() < usize::from(STEP_BLOCKS);
                if is_all { Next::AuditRecords(day) } else { Next::Journals(day) }
            }
            Next::AuditRecords(mut day) => {
                let rows = day.cursor.audit_records(source, day.end, STEP_RECORDS).await?;
                let is_all = rows.len() < usize::from(STEP_RECORDS);
                records.extend(rows.into_iter().map(|(at, it)| Record::Audit(Audit::new(at, it))));
                if is_all { Next::Closing(day.seal) } else { Next::AuditRecords(day) }
            }
            Next::Closing(seal) => {
                let (_, balances) = balances(source, seal.number).await?;
                records.push(Record::Closing(Closing { balances, hash: Text(Hash(seal.hash)) }));
                Next::Opening(Date(seal.date.0.saturating_add(1)))
            }
        };
        Ok(records.into_iter().map(|record| self.numbering.write(record)).collect())
    }

    /// Opens the shard's next day, or moves on to the next shard.
    async fn open<S: Source>(
        &mut self,
        source: &S,
        date: Date,
        records: &mut Vec<Record>,
    ) -> Read<Next, S> {
        let last = Date::at(self.to.start());
        if first_unsealed(source).await? <= Some(last) {
            return Err(ReadError::Unsealed(self.shard));
        }
        let Some(seal) = seal_from(source, date).await?.filter(|seal| seal.date <= last) else {
            self.shard = self.shard.saturating_add(1);
            records.extend(self.shard().is_none().then_some(Record::End {}));
            return Ok(Next::Opening(Date::at(self.from.start())));
        };
        let (opening, _) = balances(source, seal.number).await?;
        let (end, _) = ended(source, seal.number).await?;
        records.push(Record::Opening(opening));
        Ok(Next::Journals(Day { seal, cursor: Cursor::start(source, seal.number).await?, end }))
    }
}

/// The first date that can still get a seal. `None` until the chain has begun.
async fn first_unsealed<S: Source>(source: &S) -> Read<Option<Date>, S> {
    let newest = seals(source, Window::new(Direction::NewestFirst, 1)).await?.rows.pop();
    let number = newest.map_or(0, |(_, seal)| seal.number);
    Ok(day_end(source, number).await?.map(|(_, end)| end.next))
}
