//! The records of a volume, in key order.
//!
//! Memory holds millions of them in log order, and comparing their keys would be slow. Instead,
//! postings and outcomes are grouped by account ([`super::grouping`]), which leaves them sorted or
//! nearly so.

use std::iter::{from_fn, once_with};

use super::History;
use super::grouping::{Halves, PAGE_RECORDS, by_group, lines_by_account, pages};
use crate::accounts::hold::Hold;
use crate::collections::prefetch::prefetch;
use crate::collections::series::Series;
use crate::history::cold::{ColdName, ColdRecord, Incoming, KeptOutcome};
use crate::history::journal::{Links, Posting, Remote, Row};
use crate::history::recent::{Chunk, OutcomeRow};
use crate::history::references::is_pass_through;
use crate::history::runs::{ChildRow, Packed, Packer, Stored};
use crate::model::event::{Event, EventKey, EventPlace};
use crate::model::id::{AccountId, Time, TransferId};
use crate::model::key::ScopedKey;
use crate::model::posting::{JournalKind, PostingKey};
use crate::orders::order::Order;
use crate::protocol::batch::Leg;

/// An account, a place, and the event there unless it is a reference.
type EventRow<'a> = (&'a AccountId, &'a EventPlace, &'a Option<Event>);

/// Events lie in log order and are stored by account, so they are prefetched this far ahead.
const EVENTS_AHEAD: usize = 16;

fn write_event((&account, &place, event): EventRow<'_>, to: &mut ColdRecord) {
    let key = EventKey { account, place };
    match event {
        Some(event) => to.set(&ColdName::Event(key), event),
        None => key.write(to),
    }
}

/// A record of a kind that is never packed.
enum Single<'a> {
    Hold(&'a Hold),
    Legs(TransferId, (Vec<Leg>, Time, JournalKind)),
    Reversal(TransferId, TransferId),
    Order(&'a Order),
}

impl Single<'_> {
    fn write(self, to: &mut ColdRecord) {
        match self {
            Self::Hold(hold) => to.set(&ColdName::Hold(hold.id), hold),
            Self::Legs(transfer, legs) => to.set(&ColdName::Legs(transfer), &legs),
            Self::Reversal(transfer, by) => to.set(&ColdName::Reversal(transfer), &by),
            Self::Order(order) => to.set(&ColdName::Order(order.id), order),
        }
    }
}

/// One side of a row that is stored whole.
struct Line<'a> {
    chunk: &'a Chunk,
    row: &'a Row,
    remote: Option<&'a Remote>,
    is_credit: bool,
}

impl Line<'_> {
    #[inline(always)]
    fn posting(&self) -> Posting {
        let links = Links { reverses: self.chunk.reverses(self.row), remote: self.remote.copied() };
        if self.is_credit { self.row.credit_posting(links) } else { self.row.debit_posting(links) }
    }
}

/// Consecutive lines of statements: some whole postings, and then some references.
struct Lines {
    whole: Vec<Posting>,
    references: Vec<PostingKey>,
}

impl Lines {
    fn records(self) -> impl Iterator<Item = ColdRecord> {
        owned(self.whole.into_iter(), |it, to| it.write(to))
            .chain(owned(self.references.into_iter(), |it, to| it.write(to)))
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
        owned(self.events().into_iter(), write_event)
            .chain(owned(self.ended_holds(), Single::write))
            .chain(owned(self.incoming().flatten(), |it, to| it.write(to)))
            .chain(owned(self.legs(), Single::write))
            .chain(owned(once_with(|| self.outcomes()).flatten().flatten(), |it, to| it.write(to)))
            .chain(once_with(|| self.postings()).flatten().flat_map(Lines::records))
            .chain(owned(self.reversals(), Single::write))
            .chain(owned(once_with(|| self.ended_orders()).flatten(), Single::write))
            .chain(owned(once_with(|| self.children()).flatten(), |(parent, key, value), to| {
                to.set_child(*parent, *key, value);
            }))
    }

    /// Passes [`Self::records`] to `take` as a volume stores them: in runs, if it [is
    /// packed](Self::is_packed). Stops at the first error.
    pub fn store<E>(&self, take: impl FnMut(Stored<'_>) -> Result<(), E>) -> Result<(), E> {
        let mut packer = Packer::new(self.is_packed, take);
        self.store_events(&mut packer)?;
        self.ended_holds().try_for_each(|hold| packer.single(|to| hold.write(to)))?;
        self.incoming().try_for_each(|some| packer.pack(&some))?;
        self.legs().try_for_each(|legs| packer.single(|to| legs.write(to)))?;
        self.outcomes().try_for_each(|some| packer.pack(&some))?;
        for lines in self.postings() {
            packer.pack(&lines.whole)?;
            packer.pack(&lines.references)?;
        }
        self.reversals().try_for_each(|mark| packer.single(|to| mark.write(to)))?;
        self.ended_orders().try_for_each(|order| packer.single(|to| order.write(to)))?;
        if self.packs_children {
            packer.pack_children(&self.children())
        } else {
            packer.single_children(&self.children())
        }
    }

    fn store_events<E>(
        &self,
        packer: &mut Packer<impl FnMut(Stored<'_>) -> Result<(), E>>,
    ) -> Result<(), E> {
        let mut references = Vec::with_capacity(PAGE_RECORDS);
        let events = self.events();
        let mut later = events.iter().skip(EVENTS_AHEAD);
        for &row in &events {
            if let Some(&(account, place, event)) = later.next() {
                prefetch(account);
                prefetch(place);
                prefetch(event);
            }
            let (&account, &place, event) = row;
            if event.is_some() || references.len() == PAGE_RECORDS {
                packer.pack(&references)?;
                references.clear();
            }
            match event {
                Some(_) => packer.single(|to| write_event(row, to))?,
                None => references.push(EventKey { account, place }),
            }
        }
        packer.pack(&references)
    }

    fn children(&self) -> Vec<ChildRow<'_>> {
        Series::sorted(self.chunks.iter().map(|chunk| &chunk.children))
    }

    fn events(&self) -> Vec<EventRow<'_>> {
        Series::sorted(self.chunks.iter().map(|chunk| &chunk.events))
    }

    fn ended_orders(&self) -> impl Iterator<Item = Single<'_>> {
        let mut orders: Vec<&Order> =
            self.chunks.iter().flat_map(|chunk| chunk.orders.values()).collect();
        orders.sort_by_cached_key(|order| order.id);
        orders.into_iter().map(Single::Order)
    }

    fn ended_holds(&self) -> impl Iterator<Item = Single<'_>> {
        let mut holds: Vec<&Hold> =
            self.chunks.iter().flat_map(|chunk| chunk.holds.values()).collect();
        holds.sort_unstable_by_key(|hold| hold.id);
        holds.into_iter().map(Single::Hold)
    }

    fn legs(&self) -> impl Iterator<Item = Single<'_>> {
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
                Single::Legs(row.transfer(self.shard), (legs.collect(), row.at, row.kind))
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

    fn postings(&self) -> impl Iterator<Item = Lines> {
        let (lines, mut done) = (lines_by_account(&self.chunks), 0_usize);
        from_fn(move || {
            let page = self.first_lines(lines.get(done..).filter(|rest| !rest.is_empty())?);
            done = done.saturating_add(page.whole.len()).saturating_add(page.references.len());
            Some(page)
        })
    }

    /// Gathers at most a page of lines, by their numbers. Each pass prefetches for the next.
    fn first_lines(&self, lines: &[u32]) -> Lines {
        let lines = lines.get(..PAGE_RECORDS).unwrap_or(lines);
        let rows = lines.iter().map(|&line| {
            let (chunk, number) = self.chunk_with(line as usize / 2, |chunk| chunk.rows.len());
            let row = chunk.rows.get(number).expect("a row lies in its chunk");
            prefetch(row);
            (chunk, row, line % 2 == 1, number >= chunk.whole_rows)
        });
        let rows: Vec<_> = rows.collect();
        let (mut whole, mut references) = (Vec::with_capacity(rows.len()), Vec::new());
        let mut passing = None;
        for (chunk, row, is_credit, has_references) in rows {
            let account = if is_credit { &row.credit } else { &row.debit };
            if has_references && (passing == Some(account) || is_pass_through(*account)) {
                if passing.replace(account).is_none() {
                    references.reserve(lines.len());
                }
                references.push(row.key(is_credit));
            } else if passing.is_none() {
                let remote = chunk.remote(row).inspect(|remote| prefetch(*remote));
                whole.push(Line { chunk, row, remote, is_credit });
            } else {
                break;
            }
        }
        Lines { whole: whole.iter().map(Line::posting).collect(), references }
    }

    /// Converts a number across all chunks into a chunk and a number within it.
    #[inline(always)]
    fn chunk_with(&self, mut number: usize, len: impl Fn(&Chunk) -> usize) -> (&Chunk, usize) {
        if let [only] = self.chunks.as_slice() {
            return (only, number);
        }
        for chunk in &self.chunks {
            match number.checked_sub(len(chunk)) {
                Some(later) => number = later,
                None => return (chunk, number),
            }
        }
        unreachable!("only records of these chunks are numbered")
    }

    fn incoming(&self) -> impl Iterator<Item = Vec<(TransferId, Incoming)>> {
        let len = self.chunks.iter().map(|chunk| chunk.incoming_len()).sum();
        let mut incoming: Vec<(TransferId, &Incoming)> = Vec::with_capacity(len);
        self.chunks.iter().flat_map(|chunk| chunk.incoming()).for_each(|it| incoming.push(it));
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

    fn reversals(&self) -> impl Iterator<Item = Single<'_>> {
        let mut reversals: Vec<(TransferId, TransferId)> = self
            .chunks
            .iter()
            .flat_map(|chunk| chunk.reversals.iter().map(|(transfer, by)| (*transfer, *by)))
            .collect();
        reversals.sort_unstable();
        reversals.into_iter().map(|(transfer, by)| Single::Reversal(transfer, by))
    }
}
