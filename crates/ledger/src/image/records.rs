//! The records of an image's volume, in the order of their names.
//!
//! There are millions, and memory has them in the order of the log. They are not sorted by comparing names. An account's
//! postings are a chain already, by which statements are read; outcomes come together by counting, one pass over them all and
//! one that puts each in its place. Only where they belong to very many accounts are they sorted.

use std::hash::Hash;
use std::hint::black_box;
use std::iter::once_with;

use bincode::Encode;
use hashbrown::HashMap;

use super::Image;
use crate::batch::Leg;
use crate::cold::{ColdName, ColdRecord, Incoming};
use crate::event::{Event, EventKey};
use crate::hash::Fixed;
use crate::hold::Hold;
use crate::id::{AccountId, TenantId, Time, TransferId};
use crate::journal::{JournalKind, LinePlace, Row};
use crate::key::{Operation, ScopedKey};
use crate::order::Order;
use crate::recent::{Chunk, OutcomeRow};

/// One of a row's two lines: its chunk, the row, and whether it is the credit.
type Line<'a> = (&'a Chunk, &'a Row, bool);

/// A record of the volume. Those of which every transfer leaves some are not written before their turn.
enum Source<'a> {
    Outcome(&'a OutcomeRow),
    Line(Line<'a>),
    Incoming((TransferId, &'a Incoming)),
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
            Self::Written(record) => *to = *record,
        }
    }
}

impl Image {
    /// The records of the volume, in the order of their names.
    pub fn cold_records(&self) -> impl Iterator<Item = ColdRecord> {
        self.sources().map(|source| {
            let mut record =
                ColdRecord { key: Vec::with_capacity(40), value: Vec::with_capacity(64) };
            source.write(&mut record);
            record
        })
    }

    /// Shows [`Self::cold_records`] one after the other in the same memory, for whoever keeps none of them.
    ///
    /// # Errors
    /// The first of `take`.
    pub fn each_cold_record<E>(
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
        let events =
            || self.events().map(|(key, event)| Source::written(&ColdName::Event(key), event));
        // The two that take most memory to put in order are put in order one after the other.
        once_with(events)
            .flatten()
            .chain(holds)
            .chain(incoming)
            .chain(legs)
            .chain(once_with(outcomes).flatten())
            .chain(once_with(postings).flatten())
            .chain(reversals)
            .chain(once_with(orders).flatten())
    }

    fn events(&self) -> impl Iterator<Item = (EventKey, &Event)> {
        let chunks = self.chunks.iter();
        let mut events: Vec<(EventKey, &Event)> = chunks
            .flat_map(|chunk| chunk.events.iter().map(|(key, event)| (*key, event)))
            .collect();
        events.sort_unstable_by_key(|(key, _)| *key);
        events.into_iter()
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
        let keys = || {
            self.numbered_chunks().flat_map(|(number, chunk)| {
                chunk.outcome_keys().map(move |(row, scoped)| {
                    let ScopedKey { key, subject, tenant, operation } = scoped;
                    let place = Place { chunk: number, row };
                    (
                        Scope { tenant, subject: halves(subject), operation },
                        KeyPlace { key: halves(key.to_u128()), place },
                    )
                })
            })
        };
        // Keys made later are mostly used later, and then there is nothing to sort; texts have no such order.
        let places = in_groups(keys).unwrap_or_else(|| sorted(keys()));
        let look_up = |at: KeyPlace| {
            self.chunk(at.place).outcome_at(at.place.row).expect("a row lies in its chunk")
        };
        prefetched(places.into_iter().map(look_up), |row| *row)
    }

    /// Each account's lines are a chain through the rows, from its newest one back. Their order is that of the log, so a
    /// chain backwards is an account's postings in the order of their names.
    fn lines(&self) -> impl Iterator<Item = Line<'_>> {
        let accounts = self.accounts.iter().flat_map(|page| page.iter().flatten());
        let mut newest: Vec<(AccountId, LinePlace)> = accounts
            .filter(|stored| self.line(stored.last_line).is_some())
            .map(|stored| (stored.account.id, stored.last_line))
            .collect();
        newest.sort_unstable_by_key(|(account, _)| *account);
        let mut newest = newest.into_iter();
        let rows: usize = self.chunks.iter().map(|chunk| chunk.rows.len()).sum();
        let mut lines_left = rows.saturating_mul(2);
        let places = std::iter::from_fn(move || {
            let some = newest.by_ref().take(CHAINS_AT_ONCE);
            let mut chains: Vec<Vec<LinePlace>> = some.map(|(_, line)| vec![line]).collect();
            self.follow(&mut chains);
            let lines = chains.iter().map(Vec::len).sum();
            lines_left = lines_left.checked_sub(lines).expect("a line is in one chain");
            assert!(!chains.is_empty() || lines_left == 0, "every line is in its account's chain");
            (!chains.is_empty())
                .then(|| chains.into_iter().flat_map(|chain| chain.into_iter().rev()))
        });
        let line = |place| self.line(place).expect("a chain ends where rows do");
        prefetched(places.flatten().map(line), |(_, row, _)| *row)
    }

    /// Follows chains from where each stands to its oldest line here, all of them a step at a time: the rows lie all over the
    /// memory, and a processor waits for many of them at once.
    fn follow(&self, chains: &mut [Vec<LinePlace>]) {
        let mut unfinished: Vec<&mut Vec<LinePlace>> = chains.iter_mut().collect();
        let (mut lines, mut before) = (Vec::new(), Vec::new());
        while !unfinished.is_empty() {
            lines.extend(unfinished.iter().map(|chain| {
                let last = chain.last().and_then(|last| self.line(*last));
                last.expect("a chain ends where rows do")
            }));
            // The only step that reads rows, and it does nothing else.
            before.extend(lines.drain(..).map(|(_, row, is_credit)| row.line_before(is_credit)));
            let mut before = before.drain(..);
            unfinished.retain_mut(|chain| {
                let before = before.next().filter(|before| self.line(*before).is_some());
                chain.extend(before);
                before.is_some()
            });
        }
    }

    /// The row of a line, its chunk, and whether the line is its credit. `None`: it lies in an earlier volume, or nowhere.
    fn line(&self, place: LinePlace) -> Option<Line<'_>> {
        let (number, is_credit) = place.row()?;
        let chunk = self.chunks.iter().rev().find(|chunk| chunk.first_row <= number)?;
        let row = chunk.rows.get(usize::try_from(number.checked_sub(chunk.first_row)?).ok()?)?;
        Some((chunk, row, is_credit))
    }

    fn numbered_chunks(&self) -> impl Iterator<Item = (u32, &Chunk)> {
        (0..).zip(self.chunks.iter().map(AsRef::as_ref))
    }

    fn chunk(&self, place: Place) -> &Chunk {
        self.chunks.get(index(place.chunk)).expect("a place names a chunk")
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

/// What a key is used in: the part of a scoped key that stands before the key in a record's name.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Scope {
    tenant: TenantId,
    subject: [u64; 2],
    operation: Operation,
}

/// Where a record lies in the chunks of an image.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Place {
    chunk: u32,
    row: u32,
}

/// A key, and where its outcome lies.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct KeyPlace {
    key: [u64; 2],
    place: Place,
}

/// In the same order as the number, which would be aligned to 16 bytes and make what holds it a third larger.
fn halves(bits: u128) -> [u64; 2] {
    [bits >> 64, bits & u128::from(u64::MAX)].map(|half| u64::try_from(half).expect("64 bits fit"))
}

fn index(number: u32) -> usize {
    usize::try_from(number).expect("32 bits fit")
}

/// Groups that are counted at the most: with more, their table leaves the processor's caches and sorting is faster.
const GROUPS_MAX: usize = 1 << 16;

/// Things in the order of their groups, and in each group in their own.
fn sorted<G: Ord, T: Ord>(things: impl Iterator<Item = (G, T)>) -> Vec<T> {
    let mut things: Vec<(G, T)> = things.collect();
    things.sort_unstable();
    things.into_iter().map(|(_, thing)| thing).collect()
}

/// As [`sorted`], by counting; `None` with more than [`GROUPS_MAX`] groups. `things` is gone through twice, and must say the same each
/// time.
fn in_groups<G, T, I>(things: impl Fn() -> I) -> Option<Vec<T>>
where
    G: Copy + Ord + Hash,
    T: Copy + Default + Ord,
    I: Iterator<Item = (G, T)>,
{
    let mut numbers: HashMap<G, u32, Fixed> = HashMap::with_hasher(Fixed);
    let mut sizes: Vec<(G, usize)> = Vec::new();
    let mut group_of: Vec<u32> = Vec::new();
    for (group, _) in things() {
        let number = *numbers.entry(group).or_insert_with(|| {
            sizes.push((group, 0));
            u32::try_from(sizes.len()).expect("a chunk is far below 2^32 rows").wrapping_sub(1)
        });
        let (_, size) = sizes.get_mut(index(number)).expect("it was pushed");
        *size = size.saturating_add(1);
        group_of.push(number);
        if sizes.len() > GROUPS_MAX {
            return None;
        }
    }
    drop(numbers);
    let mut order: Vec<u32> = (0..).take(sizes.len()).collect();
    order.sort_unstable_by_key(|number| sizes.get(index(*number)).map(|(group, _)| *group));
    let mut end = 0_usize;
    // From here on, instead of a group's size: where its next thing belongs.
    for number in &order {
        let (_, size) = sizes.get_mut(index(*number)).expect("each has its number");
        let start = end;
        end = end.saturating_add(*size);
        *size = start;
    }
    let mut grouped = vec![T::default(); group_of.len()];
    for ((_, thing), number) in things().zip(group_of) {
        let (_, next) = sizes.get_mut(index(number)).expect("each has its number");
        *grouped.get_mut(*next).expect("there is room for each") = thing;
        *next = next.saturating_add(1);
    }
    let mut rest = grouped.as_mut_slice();
    let mut start = 0_usize;
    for number in order {
        let end = sizes.get(index(number)).map_or(start, |(_, end)| *end);
        let (group, after) = rest.split_at_mut(end.saturating_sub(start));
        group.sort_unstable();
        (rest, start) = (after, end);
    }
    Some(grouped)
}

/// How many records are looked up one after the other, with nothing between them.
const AT_ONCE: usize = 256;

/// How many accounts' lines are followed at once.
const CHAINS_AT_ONCE: usize = 32;

/// The same things, whose rows are in the processor's cache when their turn comes. They lie all over the memory: a processor that has
/// only look-ups to do waits for many of them at once, and for each alone when it has other work between.
fn prefetched<T: Copy, R>(
    mut things: impl Iterator<Item = T>,
    read: impl Fn(T) -> R,
) -> impl Iterator<Item = T> {
    let gather = std::iter::from_fn(move || {
        let mut some = Vec::with_capacity(AT_ONCE);
        some.extend(things.by_ref().take(AT_ONCE));
        for thing in &some {
            black_box(read(*thing));
        }
        (!some.is_empty()).then_some(some)
    });
    gather.flatten()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn things_come_together_by_group() {
        let things = [(7, 3), (2, 9), (7, 1), (5, 4), (2, 8), (7, 2)];
        assert_eq!(in_groups(|| things.into_iter()).unwrap(), [8, 9, 4, 1, 2, 3]);
        assert_eq!(sorted(things.into_iter()), [8, 9, 4, 1, 2, 3]);
        let nothing: [(u8, u8); 0] = [];
        assert!(in_groups(|| nothing.into_iter()).unwrap().is_empty());
        assert_eq!(in_groups(|| (0..=GROUPS_MAX).map(|group| (group, 0))), None);
    }
}
