//! The records of a volume, in the order of their names.
//!
//! There are millions, and memory has them in the order of the log. They are not sorted by comparing names: postings and outcomes
//! are brought together by their accounts ([`super::grouping`]), and then are in order, or nearly.

use std::cmp::Reverse;
use std::iter::once_with;

use bincode::Encode;

use super::History;
use super::grouping::{Halves, by_group, prefetched};
use crate::accounts::hold::Hold;
use crate::collections::series::Series;
use crate::history::children::{Parent, Sequence};
use crate::history::cold::{ColdName, ColdRecord, Incoming};
use crate::history::journal::{JournalKind, Row};
use crate::history::recent::{Chunk, OutcomeRow};
use crate::model::batch::Leg;
use crate::model::event::{Event, EventKey, EventPlace};
use crate::model::id::{AccountId, Time, TransferId};
use crate::model::key::ScopedKey;
use crate::orders::order::Order;

/// One of a row's two lines: its chunk, the row, and whether it is the credit.
type Line<'a> = (&'a Chunk, &'a Row, bool);

/// A record of the volume. Those of which every transfer leaves some are not written before their turn.
enum Source<'a> {
    Outcome(&'a OutcomeRow),
    Line(Line<'a>),
    Incoming((TransferId, &'a Incoming)),
    Child(&'a Parent, &'a Sequence, &'a [u8]),
    Event(&'a AccountId, &'a EventPlace, &'a Event),
    Written(Box<ColdRecord>),
}

impl Source<'_> {
    fn written(name: &ColdName, content: &impl Encode) -> Self {
        let mut record = Box::<ColdRecord>::default();
        record.set(name, content);
        Self::Written(record)
    }

    fn write(self, to: &mut ColdRecord) {
        match self {
            Self::Outcome(row) => to.set(&ColdName::Outcome(row.scoped()), &row.kept()),
            Self::Line((chunk, row, true)) => to.set_posting(&row.credit_posting(chunk.links(row))),
            Self::Line((chunk, row, false)) => to.set_posting(&row.debit_posting(chunk.links(row))),
            Self::Incoming((transfer, incoming)) => to.set(&ColdName::Incoming(transfer), incoming),
            Self::Child(parent, sequence, value) => to.set_child((*parent, *sequence), value),
            Self::Event(&account, &place, event) => {
                to.set(&ColdName::Event(EventKey { account, place }), event);
            }
            Self::Written(record) => *to = *record,
        }
    }
}

impl History {
    /// The records of the volume, in the order of their names.
    pub fn records(&self) -> impl Iterator<Item = ColdRecord> {
        self.sources().map(|source| {
            let mut record =
                ColdRecord { key: Vec::with_capacity(40), value: Vec::with_capacity(64) };
            source.write(&mut record);
            record
        })
    }

    /// Shows [`Self::records`] one after the other in the same memory, for whoever keeps none of them.
    ///
    /// # Errors
    /// The first of `take`.
    pub fn each_record<E>(
        &self,
        mut take: impl FnMut(&ColdRecord) -> Result<(), E>,
    ) -> Result<(), E> {
        let mut record = ColdRecord::default();
        self.sources().try_for_each(|source| {
            source.write(&mut record);
            take(&record)
        })
    }

    fn sources(&self) -> impl Iterator<Item = Source<'_>> {
        let holds = self.ended_holds().map(|hold| Source::written(&ColdName::Hold(hold.id), &hold));
        let legs =
            self.legs().map(|(transfer, legs)| Source::written(&ColdName::Legs(transfer), &legs));
        let outcomes = || self.outcomes().map(Source::Outcome);
        let postings = || self.lines().map(Source::Line);
        let reversals = self
            .reversals()
            .map(|(transfer, by)| Source::written(&ColdName::Reversal(transfer), &by));
        let orders =
            || self.ended_orders().map(|order| Source::written(&ColdName::Order(order.id), order));
        let incoming = self.incoming().map(Source::Incoming);
        // The two that take most memory to put in order are put in order one after the other.
        once_with(|| self.events())
            .flatten()
            .chain(holds)
            .chain(incoming)
            .chain(legs)
            .chain(once_with(outcomes).flatten())
            .chain(once_with(postings).flatten())
            .chain(reversals)
            .chain(once_with(orders).flatten())
            .chain(once_with(|| self.children()).flatten())
    }

    fn children(&self) -> impl Iterator<Item = Source<'_>> {
        let children = Series::sorted(self.chunks.iter().map(|chunk| &chunk.children));
        children.into_iter().map(|(parent, sequence, value)| Source::Child(parent, sequence, value))
    }

    fn events(&self) -> impl Iterator<Item = Source<'_>> {
        let events = Series::sorted(self.chunks.iter().map(|chunk| &chunk.events));
        events.into_iter().map(|(account, place, event)| Source::Event(account, place, event))
    }

    fn ended_orders(&self) -> impl Iterator<Item = &Order> {
        let mut orders: Vec<&Order> =
            self.chunks.iter().flat_map(|chunk| chunk.orders.values()).collect();
        orders.sort_unstable_by_key(|order| order.id);
        orders.into_iter()
    }

    fn ended_holds(&self) -> impl Iterator<Item = Hold> {
        let mut holds: Vec<Hold> =
            self.chunks.iter().flat_map(|chunk| chunk.holds.values().copied()).collect();
        holds.sort_unstable_by_key(|hold| hold.id);
        holds.into_iter()
    }

    fn legs(&self) -> impl Iterator<Item = (TransferId, (Vec<Leg>, Time, JournalKind))> {
        self.chunks
            .iter()
            .flat_map(|chunk| {
                chunk.rows.iter().filter(|row| row.leg == 1).map(move |row| (chunk, row))
            })
            .map(|(chunk, row)| {
                let legs = chunk.legs(row.index, row.position).map(|row| Leg {
                    debit: row.debit,
                    credit: row.credit,
                    amount: row.amount,
                });
                (row.transfer(self.shard), (legs.collect(), row.at, row.kind))
            })
    }

    fn outcomes(&self) -> impl Iterator<Item = &OutcomeRow> {
        let len = self.chunks.iter().map(|chunk| chunk.outcomes_len()).sum();
        let subjects = || {
            let rows =
                self.chunks.iter().flat_map(|chunk| chunk.outcomes()).map(OutcomeRow::scoped);
            let subjects = rows.map(|scoped| (scoped.tenant, Halves::of(scoped.subject)));
            subjects.zip(0..)
        };
        let rows = by_group(len, subjects).into_iter().map(|number| {
            let (chunk, number) = self.chunk_with(number as usize, Chunk::outcomes_len);
            chunk.outcome_at(number).expect("an outcome lies in its chunk")
        });
        let mut rows = prefetched(rows, |row| *row).peekable();
        // One subject's outcomes, the next one last. Keys made later are mostly used later, and then there is little to sort.
        let mut group = Vec::new();
        std::iter::from_fn(move || {
            if group.is_empty() {
                let ScopedKey { tenant, subject, .. } = rows.peek()?.scoped();
                let is_its =
                    |scoped: ScopedKey| (scoped.tenant, scoped.subject) == (tenant, subject);
                while let Some(row) = rows.next_if(|row| is_its(row.scoped())) {
                    let ScopedKey { operation, key, .. } = row.scoped();
                    group.push((operation, Halves::of(key.to_u128()), row));
                }
                group.sort_unstable_by_key(|(operation, key, _)| Reverse((*operation, *key)));
            }
            group.pop().map(|(.., row)| row)
        })
    }

    /// Rows lie in the order of the log, which is that of an account's postings. A line's number is twice its row's, and one more for a
    /// credit.
    fn lines(&self) -> impl Iterator<Item = Line<'_>> {
        let rows: usize = self.chunks.iter().map(|chunk| chunk.rows.len()).sum();
        let accounts = || {
            let rows = self.chunks.iter().flat_map(|chunk| chunk.rows.iter());
            let accounts = rows.flat_map(|row| [row.debit, row.credit]);
            accounts.map(|account| Halves::of(account.to_u128())).zip(0..)
        };
        let lines = by_group(rows.saturating_mul(2), accounts).into_iter().map(|line| {
            let (chunk, row) = self.chunk_with(line as usize / 2, |chunk| chunk.rows.len());
            (chunk, chunk.rows.get(row).expect("a row lies in its chunk"), line % 2 == 1)
        });
        prefetched(lines, |(_, row, _)| *row)
    }

    /// The chunk that has a record, and its number there, of records that are numbered through all chunks.
    fn chunk_with(&self, mut number: usize, len: impl Fn(&Chunk) -> usize) -> (&Chunk, usize) {
        for chunk in &self.chunks {
            match number.checked_sub(len(chunk)) {
                Some(later) => number = later,
                None => return (chunk, number),
            }
        }
        unreachable!("only records of these chunks are numbered")
    }

    fn incoming(&self) -> impl Iterator<Item = (TransferId, &Incoming)> {
        let chunks = self.chunks.iter();
        let mut incoming: Vec<(TransferId, &Incoming)> =
            chunks.flat_map(|chunk| chunk.incoming()).collect();
        incoming.sort_unstable_by_key(|(transfer, _)| *transfer);
        incoming.into_iter()
    }

    fn reversals(&self) -> impl Iterator<Item = (TransferId, TransferId)> {
        let mut reversals: Vec<(TransferId, TransferId)> = self
            .chunks
            .iter()
            .flat_map(|chunk| chunk.reversals.iter().map(|(transfer, by)| (*transfer, *by)))
            .collect();
        reversals.sort_unstable();
        reversals.into_iter()
    }
}
