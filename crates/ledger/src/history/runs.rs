//! Packs the records that every transfer writes into *runs*, from feature level 3 on.
//!
//! A run holds one account's postings, one subject's outcomes, or the arrivals from one shard. Each
//! record is stored as a delta from the previous one, so most times, steps and balances take one
//! byte or none. From level 4, there are also runs of references, of one parent's short children,
//! and of journal blocks.
//!
//! **Invariant:** a run unpacks to exactly the keys and values that its records would have if
//! stored singly. Digests and reads do not change.

mod fields;
mod journal;
mod keys;
mod kinds;
mod repack;

use self::fields::Reader;
use self::journal::Context;
use self::keys::ShortChild;
pub(super) use self::kinds::Packed;
use self::kinds::{Arrival, KeyedOutcome};
pub use self::repack::repack;
use crate::codec::Buffer;
use crate::collections::small_bytes::SmallBytes;
use crate::history::cold::{ColdName, ColdRecord};
use crate::history::journal::Posting;
use crate::model::event::EventKey;
use crate::model::posting::PostingKey;
use crate::protocol::child::{Parent, Sequence};

/// The most records in a run, which then takes 2 to 4 KiB. Reading one record unpacks its whole
/// run.
const RUN_RECORDS_MAX: usize = 128;

/// Fewer records are stored singly, which is faster and hardly larger.
const RUN_RECORDS_MIN: usize = 3;

/// A run of journal blocks ends once their plain forms have this many bytes: about 200 legs.
const JOURNAL_RUN_BYTES: usize = 15_000;

pub(super) type ChildRow<'a> = (&'a Parent, &'a Sequence, &'a SmallBytes);

/// The next item to write to a volume.
#[derive(Clone, Copy, Debug)]
pub enum Stored<'a> {
    Record {
        key: &'a [u8],
        value: &'a [u8],
    },
    Run {
        /// The first record's key.
        first: &'a [u8],
        /// The last record's key.
        last: &'a [u8],
        records: u16,
        /// What [`unpack`] reads.
        packed: &'a [u8],
        /// What [`filter_keys`] would give, end to end. Each is as long as the first key.
        keys: &'a [u8],
    },
}

/// Writes records singly or as runs, reusing its buffers.
pub(super) struct Packer<F> {
    take: F,
    is_on: bool,
    record: ColdRecord,
    last: ColdRecord,
    packed: Buffer,
    keys: Vec<u8>,
}

impl<E, F: FnMut(Stored<'_>) -> Result<(), E>> Packer<F> {
    pub(super) fn new(is_on: bool, take: F) -> Self {
        Self {
            take,
            is_on,
            record: ColdRecord::default(),
            last: ColdRecord::default(),
            packed: Buffer::default(),
            keys: Vec::new(),
        }
    }

    pub(super) fn single(&mut self, write: impl FnOnce(&mut ColdRecord)) -> Result<(), E> {
        write(&mut self.record);
        (self.take)(Stored::Record { key: &self.record.key, value: &self.record.value })
    }

    #[inline]
    fn single_child(&mut self, (parent, key, value): ChildRow<'_>) -> Result<(), E> {
        self.record.set_key(&ColdName::Child(*parent, *key));
        (self.take)(Stored::Record { key: &self.record.key, value })
    }

    /// Stores records, which must be in key order.
    pub(super) fn pack<T: Packed>(&mut self, all: &[T]) -> Result<(), E> {
        for related in all.chunk_by(|one, next| next.continues(one)) {
            for run in related.chunks(RUN_RECORDS_MAX) {
                match run {
                    [first, .., last] if self.is_on && run.len() >= RUN_RECORDS_MIN => {
                        self.run(run, first, last)?;
                    }
                    few => few.iter().try_for_each(|record| self.alone(record))?,
                }
            }
        }
        Ok(())
    }

    #[inline(always)]
    fn alone(&mut self, record: &impl Packed) -> Result<(), E> {
        self.packed.clear();
        if self.packed.append(|to| record.put_short(to)).is_none() {
            return self.single(|to| record.write(to));
        }
        self.record.set_key(&record.name());
        (self.take)(Stored::Record { key: &self.record.key, value: self.packed.bytes() })
    }

    /// Stores child records, which must be in key order.
    pub(super) fn pack_children(&mut self, all: &[ChildRow<'_>]) -> Result<(), E> {
        let mut short = Vec::with_capacity(RUN_RECORDS_MAX);
        for siblings in all.chunk_by(|(one, ..), (next, ..)| one == next) {
            match *siblings {
                [(&Parent::JOURNAL, ..), ..] => {
                    siblings.chunks(RUN_RECORDS_MAX).try_for_each(|some| self.pack_blocks(some))?;
                }
                [only] => self.single_child(only)?,
                _ => self.pack_siblings(siblings, &mut short)?,
            }
        }
        Ok(())
    }

    /// `short` is a buffer.
    fn pack_siblings(
        &mut self,
        all: &[ChildRow<'_>],
        short: &mut Vec<ShortChild>,
    ) -> Result<(), E> {
        for some in all.chunks(RUN_RECORDS_MAX) {
            short.clear();
            if some.len() >= RUN_RECORDS_MIN {
                let convert =
                    |&(parent, key, value): &ChildRow<'_>| ShortChild::new(*parent, *key, value);
                short.extend(some.iter().map_while(convert));
                self.pack(short)?;
            }
            self.single_children(some.get(short.len()..).unwrap_or_default())?;
        }
        Ok(())
    }

    pub(super) fn single_children(&mut self, all: &[ChildRow<'_>]) -> Result<(), E> {
        all.iter().try_for_each(|child| self.single_child(*child))
    }

    fn pack_blocks(&mut self, all: &[ChildRow<'_>]) -> Result<(), E> {
        let mut bytes = 0_usize;
        let runs = all.split_inclusive(|(.., block)| {
            bytes = bytes.saturating_add(block.len());
            let is_full = bytes >= JOURNAL_RUN_BYTES;
            if is_full {
                bytes = 0;
            }
            is_full
        });
        for run in runs {
            let (&(_, first, _), &(_, last, _)) =
                run.first().zip(run.last()).expect("a run has a block");
            self.record.set_child(Parent::JOURNAL, *first, &[]);
            self.last.set_child(Parent::JOURNAL, *last, &[]);
            let (mut context, packed) = (Context::new(*first), &mut self.packed);
            packed.clear();
            match run.iter().try_for_each(|&(_, key, block)| context.pack(*key, block, packed)) {
                Some(()) => self.end_run(run.len())?,
                None => self.single_children(run)?,
            }
        }
        Ok(())
    }

    fn run<T: Packed>(&mut self, run: &[T], first: &T, last: &T) -> Result<(), E> {
        self.record.set_key(&first.name());
        self.last.set_key(&last.name());
        let origin = T::origin(first.name()).expect("a name of its own kind");
        self.packed.clear();
        self.packed.append(|to| T::MARK.iter().for_each(|byte| to.put([*byte])));
        let mut before = &origin;
        for record in run {
            self.packed.append(|to| record.pack(before, to));
            if !shares_filter_item(&record.name()) {
                record.name().put_key(&mut self.keys);
            }
            before = record;
        }
        self.end_run(run.len())
    }

    fn end_run(&mut self, records: usize) -> Result<(), E> {
        let (first, packed) = (&self.record.key, self.packed.bytes());
        let records = records.try_into().expect("a run is short");
        let keys = if self.keys.is_empty() { first } else { &self.keys };
        let taken = (self.take)(Stored::Run { first, last: &self.last.key, records, packed, keys });
        self.keys.clear();
        taken
    }
}

/// Calls `each` with the keys and values of a run. `None` if the bytes are not a valid run.
pub fn unpack(first: &[u8], packed: &[u8], each: &mut dyn FnMut(&[u8], &[u8])) -> Option<()> {
    unpack_any(ColdName::parse(first).ok()?, packed, true, each)
}

/// An account's postings and events share one filter item, as do a parent's children. A filter
/// needs only the first key of their runs.
#[inline]
const fn shares_filter_item(name: &ColdName) -> bool {
    matches!(name, ColdName::Posting(_) | ColdName::Event(_) | ColdName::Child(..))
}

/// Calls `each` with the keys that a filter needs, without values.
pub fn filter_keys(first: &[u8], packed: &[u8], each: &mut dyn FnMut(&[u8], &[u8])) -> Option<()> {
    let name = ColdName::parse(first).ok()?;
    if shares_filter_item(&name) {
        each(first, &[]);
        return Some(());
    }
    unpack_any(name, packed, false, each)
}

fn unpack_any(
    first: ColdName,
    packed: &[u8],
    with_values: bool,
    each: &mut dyn FnMut(&[u8], &[u8]),
) -> Option<()> {
    if let ColdName::Child(Parent::JOURNAL, first) = first {
        unpack_blocks(first, packed, each)
    } else if let Some(origin) = ShortChild::origin(first) {
        unpack_from(origin, packed, with_values, each)
    } else if let Some(origin) = EventKey::origin(first) {
        unpack_from(origin, packed, with_values, each)
    } else if let Some(origin) = PostingKey::origin(first)
        && let Some(packed) = packed.strip_prefix(PostingKey::MARK)
    {
        unpack_from(origin, packed, with_values, each)
    } else if let Some(origin) = Posting::origin(first) {
        unpack_from(origin, packed, with_values, each)
    } else if let Some(origin) = KeyedOutcome::origin(first) {
        unpack_from(origin, packed, with_values, each)
    } else {
        unpack_from(Arrival::origin(first)?, packed, with_values, each)
    }
}

fn unpack_blocks(first: Sequence, packed: &[u8], each: &mut dyn FnMut(&[u8], &[u8])) -> Option<()> {
    let (mut context, mut reader, mut block) =
        (Context::new(first), Reader(packed), ColdRecord::default());
    while !reader.0.is_empty() {
        context.unpack(&mut reader, &mut block)?;
        each(&block.key, &block.value);
    }
    Some(())
}

fn unpack_from(
    mut current: impl Packed,
    packed: &[u8],
    with_values: bool,
    each: &mut dyn FnMut(&[u8], &[u8]),
) -> Option<()> {
    let (mut reader, mut record) = (Reader(packed), ColdRecord::default());
    record.key.reserve(40);
    while !reader.0.is_empty() {
        current.advance(&mut reader)?;
        if with_values {
            current.write(&mut record);
        } else {
            record.set_key(&current.name());
        }
        each(&record.key, &record.value);
    }
    Some(())
}

#[cfg(test)]
mod tests;
