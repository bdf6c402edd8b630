//! The records of a volume, in key order.
//!
//! Memory holds millions of them in log order, and comparing their keys would be slow. Instead,
//! postings and outcomes are grouped by account ([`super::grouping`]), which leaves them sorted or
//! nearly so.

use std::iter::once_with;

use bincode::Encode;

use super::History;
use super::grouping::{Halves, by_group, lines_by_account, pages};
use crate::accounts::hold::Hold;
use crate::collections::prefetch::prefetch;
use crate::collections::series::Series;
use crate::history::cold::{ColdName, ColdRecord, Incoming, KeptOutcome};
use crate::history::journal::Posting;
use crate::history::recent::{Chunk, OutcomeRow};
use crate::history::runs::Packed;
use crate::history::runs::{Packer, Stored};
use crate::model::event::{Event, EventKey, EventPlace};
use crate::model::id::{AccountId, TransferId};
use crate::model::key::ScopedKey;
use crate::orders::order::Order;
use crate::protocol::batch::Leg;
use crate::protocol::child::{Parent, Sequence};

/// The prefetch distance for rows, in lines. What a row points to is prefetched at half that
/// distance.
const LINES_AHEAD: usize = 16;

/// A record that is encoded lazily.
enum Source<'a> {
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
            Self::Child(parent, sequence, value) => to.set_child(*parent, *sequence, value),
            Self::Event(&account, &place, event) => {
                to.set(&ColdName::Event(EventKey { account, place }), event);
            }
            Self::Written(record) => *to = *record,
        }
    }
}

/// Encodes each record into its own allocation.
fn owned<T>(
    all: impl Iterator<Item = T>,
    write: fn(T, &mut ColdRecord),
) -> impl Iterator<Item = ColdRecord> {
    all.map(move |source| {
        let mut record = ColdRecord { key: Vec::with_capacity(40), value: Vec::with_capacity(64) };
        write(source, &mut record);
        record
    })
}

impl History {
    /// The records of the volume, in key order.
    pub fn records(&self) -> impl Iterator<Item = ColdRecord> {
        // Sorting takes memory, so each kind is sorted only when it is reached.
        owned(self.first_kinds(), Source::write)
            .chain(owned(self.incoming().flatten(), |it, to| it.write(to)))
            .chain(owned(self.legs(), Source::write))
            .chain(owned(once_with(|| self.outcomes()).flatten().flatten(), |it, to| it.write(to)))
            .chain(owned(once_with(|| self.postings()).flatten().flatten(), |it, to| it.write(to)))
            .chain(owned(self.last_kinds(), Source::write))
    }

    /// Passes [`Self::records`] to `take` as a volume stores them: in runs, if it [is
    /// packed](Self::is_packed). Stops at the first error.
    pub fn store<E>(&self, take: impl FnMut(Stored<'_>) -> Result<(), E>) -> Result<(), E> {
        let mut packer = Packer::new(self.is_packed, take);
        self.first_kinds().try_for_each(|source| packer.single(|to| source.write(to)))?;
        self.incoming().try_for_each(|some| packer.pack(&some))?;
        self.legs().try_for_each(|source| packer.single(|to| source.write(to)))?;
        self.outcomes().try_for_each(|some| packer.pack(&some))?;
        self.postings().try_for_each(|some| packer.pack(&some))?;
        self.last_kinds().try_for_each(|source| packer.single(|to| source.write(to)))
    }

    fn first_kinds(&self) -> impl Iterator<Item = Source<'_>> {
        let holds = self.ended_holds().map(|hold| Source::written(&ColdName::Hold(hold.id), &hold));
        self.events().chain(holds)
    }

    fn last_kinds(&self) -> impl Iterator<Item = Source<'_>> {
        let reversals = self
            .reversals()
            .map(|(transfer, by)| Source::written(&ColdName::Reversal(transfer), &by));
        let orders =
            || self.ended_orders().map(|order| Source::written(&ColdName::Order(order.id), order));
        reversals.chain(once_with(orders).flatten()).chain(once_with(|| self.children()).flatten())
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

    fn legs(&self) -> impl Iterator<Item = Source<'_>> {
        self.chunks
            .iter()
            .filter(|chunk| chunk.multi_leg_journals > 0)
            .flat_map(|chunk| {
                chunk.rows.iter().filter(|row| row.leg == 1).map(move |row| (chunk, row))
            })
            .map(|(chunk, row)| {
                let legs = chunk.legs(row.index, row.position).map(|row| Leg {
                    debit: row.debit,
                    credit: row.credit,
                    amount: row.amount,
                });
                let name = ColdName::Legs(row.transfer(self.shard));
                Source::written(&name, &(legs.collect::<Vec<_>>(), row.at, row.kind))
            })
    }

    fn outcomes(&self) -> impl Iterator<Item = Vec<(ScopedKey, KeptOutcome)>> {
        let len = self.chunks.iter().map(|chunk| chunk.outcomes_len()).sum();
        let subject = |row: &OutcomeRow| (row.scoped().tenant, Halves::of(row.scoped().subject));
        let subjects =
            || self.chunks.iter().flat_map(|chunk| chunk.outcomes()).map(subject).zip(0..);
        let numbers = by_group(len, subjects).into_iter();
        let mut rows: Vec<&OutcomeRow> = numbers
            .map(|number| {
                let (chunk, number) = self.chunk_with(number as usize, Chunk::outcomes_len);
                chunk.outcome_at(number).expect("an outcome lies in its chunk")
            })
            .collect();
        let mut sorted = 0;
        pages(len).map(move |page| {
            // Keys made later are mostly used later, so one subject's outcomes are nearly in order.
            while sorted < page.end {
                let mut subjects = rows
                    .get_mut(sorted..)
                    .unwrap_or_default()
                    .chunk_by_mut(|one, next| subject(one) == subject(next));
                let own = subjects.next().expect("the page has rows");
                own.sort_unstable_by_key(|row| (row.scoped().operation, row.scoped().key));
                sorted = sorted.saturating_add(own.len());
            }
            let mut later = rows.iter().skip(page.end.saturating_add(page.len()));
            let outcomes = rows.get(page).unwrap_or_default().iter().map(|row| {
                if let Some(later) = later.next() {
                    prefetch(*later);
                }
                (row.scoped(), row.kept())
            });
            outcomes.collect()
        })
    }

    fn postings(&self) -> impl Iterator<Item = Vec<Posting>> {
        let lines = lines_by_account(&self.chunks);
        pages(lines.len()).map(move |page| {
            let rows = lines
                .iter()
                .skip(page.start)
                .take(page.len().saturating_add(LINES_AHEAD))
                .map(|&line| {
                    let (chunk, row) = self.chunk_with(line as usize / 2, |chunk| chunk.rows.len());
                    (chunk, chunk.rows.get(row).expect("a row lies in its chunk"), line % 2 == 1)
                });
            let rows: Vec<_> = rows.collect();
            let postings = rows.iter().take(page.len()).enumerate().map(
                |(place, &(chunk, row, is_credit))| {
                    if let Some((_, later, _)) = rows.get(place.wrapping_add(LINES_AHEAD)) {
                        prefetch(*later);
                    }
                    if let Some((chunk, later, _)) = rows.get(place.wrapping_add(LINES_AHEAD / 2))
                        && let Some(remote) = chunk.remote(later)
                    {
                        prefetch(remote);
                    }
                    let links = chunk.links(row);
                    if is_credit { row.credit_posting(links) } else { row.debit_posting(links) }
                },
            );
            postings.collect()
        })
    }

    /// Converts a number across all chunks into a chunk and a number within it.
    fn chunk_with(&self, mut number: usize, len: impl Fn(&Chunk) -> usize) -> (&Chunk, usize) {
        for chunk in &self.chunks {
            match number.checked_sub(len(chunk)) {
                Some(later) => number = later,
                None => return (chunk, number),
            }
        }
        unreachable!("only records of these chunks are numbered")
    }

    fn incoming(&self) -> impl Iterator<Item = Vec<(TransferId, Incoming)>> {
        let chunks = self.chunks.iter();
        let mut incoming: Vec<(TransferId, &Incoming)> =
            chunks.flat_map(|chunk| chunk.incoming()).collect();
        incoming.sort_unstable_by_key(|(transfer, _)| *transfer);
        pages(incoming.len()).map(move |page| {
            incoming
                .get(page)
                .unwrap_or_default()
                .iter()
                .map(|&(transfer, it)| (transfer, *it))
                .collect()
        })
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
