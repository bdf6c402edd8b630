//! The entries of a block: single records, and packed runs of records.
//!
//! ```text
//! record   bytes shared with the key before │ length of the key's rest │ length of the value │ rest │ value
//! run      mark │ a record with its first key and its count │ a record with its last key and its packed bytes
//! ```
//!
//! Only the caller knows how a run is packed. Reads call it to unpack the runs that they touch, and
//! merges copy runs whole.

use std::ops;

use crate::store::encoding;

/// An overlong varint for zero, which no real length uses.
const RUN_MARK: [u8; 2] = [0x80, 0];

/// Neighbouring records that the caller has packed together.
#[derive(Clone, Copy, Debug)]
pub struct Run<'a> {
    pub first: &'a [u8],
    pub last: &'a [u8],
    pub records: u16,
    pub packed: &'a [u8],
}

/// Takes a run's first key and packed bytes, and passes its keys and values to the callback in
/// order. `None` if the bytes are invalid.
pub type Unpack = fn(&[u8], &[u8], &mut dyn FnMut(&[u8], &[u8])) -> Option<()>;

/// How the caller's runs are read.
#[derive(Clone, Copy, Debug)]
pub struct Runs {
    pub records: Unpack,
    /// Visits at least one key for each filter item. It may leave the values empty.
    pub filter_keys: Unpack,
}

impl Runs {
    /// For a caller that writes no runs.
    pub const NONE: Self = Self { records: |_, _, _| None, filter_keys: |_, _, _| None };
}

/// A cursor over a block's entries.
#[derive(Debug, Default)]
pub(super) struct Entries {
    block: Vec<u8>,
    /// The key of the current record, or the last key of the current run.
    last: Vec<u8>,
    /// The first key of the current run, and its count.
    first: Vec<u8>,
    records: Option<u16>,
    /// The next entry begins where this ends.
    value: ops::Range<usize>,
}

impl Entries {
    /// A cursor before the first entry.
    pub(super) fn new(block: Vec<u8>) -> Self {
        Self { block, ..Self::default() }
    }

    pub(super) const fn is_at_end(&self) -> bool {
        self.value.end >= self.block.len()
    }

    /// Steps to the next entry. `None` if it does not decode.
    #[inline]
    pub(super) fn advance(&mut self) -> Option<()> {
        let mut at = self.value.end;
        self.records = None;
        if self.block.get(at..)?.starts_with(&RUN_MARK) {
            at = at.saturating_add(RUN_MARK.len());
            let count = next_record(&self.block, &mut at, &mut self.last)?;
            self.records = Some(u16::from_le_bytes(self.block.get(count)?.try_into().ok()?));
            self.first.clone_from(&self.last);
        }
        self.value = next_record(&self.block, &mut at, &mut self.last)?;
        Some(())
    }

    pub(super) fn first_key(&self) -> &[u8] {
        if self.records.is_some() { &self.first } else { &self.last }
    }

    pub(super) fn last_key(&self) -> &[u8] {
        &self.last
    }

    pub(super) fn value(&self) -> &[u8] {
        self.block.get(self.value.clone()).unwrap_or_default()
    }

    /// The current entry, if it is a run.
    pub(super) fn run(&self) -> Option<Run<'_>> {
        Some(Run {
            first: &self.first,
            last: &self.last,
            records: self.records?,
            packed: self.value(),
        })
    }

    /// Replaces the current run with its records, passes them to `each`, and moves to the first.
    pub(super) fn unpack(&mut self, runs: Runs, mut each: impl FnMut(&[u8], &[u8])) -> Option<()> {
        let mut block = Vec::with_capacity(self.block.len());
        (runs.records)(&self.first, self.value(), &mut |key, value| {
            put_record(&mut block, 0, key, value);
            each(key, value);
        })?;
        block.extend_from_slice(self.block.get(self.value.end..)?);
        (self.block, self.value) = (block, 0..0);
        self.advance()
    }
}

/// Appends a run whose first key shares `shared` bytes with the previous key.
pub(super) fn put_run(block: &mut Vec<u8>, shared: usize, run: Run<'_>) {
    block.extend_from_slice(&RUN_MARK);
    put_record(block, shared, run.first, &run.records.to_le_bytes());
    put_record(block, encoding::shared_len(run.first, run.last), run.last, run.packed);
}

/// Appends a record whose key shares `shared` bytes with the previous key.
#[inline(always)]
pub(super) fn put_record(block: &mut Vec<u8>, shared: usize, key: &[u8], value: &[u8]) {
    let rest = key.get(shared..).unwrap_or_default();
    let lens = [shared, rest.len(), value.len()];
    if shared | rest.len() | value.len() < 0x80 {
        block.extend_from_slice(&lens.map(|len| len.to_le_bytes()[0]));
    } else {
        lens.into_iter().for_each(|len| encoding::put_varint(block, len as u64));
    }
    block.extend_from_slice(rest);
    block.extend_from_slice(value);
}

/// Decodes the record at `at` and advances past it. Updates `key`, and returns the value's range.
/// `None` if the record is invalid.
#[inline]
fn next_record(block: &[u8], at: &mut usize, key: &mut Vec<u8>) -> Option<ops::Range<usize>> {
    let mut rest = block.get(*at..)?;
    let [shared, key_len, value_len] = take_lens(&mut rest)?;
    if shared > key.len() {
        return None;
    }
    key.truncate(shared);
    key.extend_from_slice(encoding::take(&mut rest, key_len)?);
    let value_at = block.len().checked_sub(rest.len())?;
    encoding::take(&mut rest, value_len)?;
    *at = block.len().checked_sub(rest.len())?;
    Some(value_at..*at)
}

/// Takes the three lengths that start a record. Each is nearly always one byte.
#[inline]
fn take_lens(bytes: &mut &[u8]) -> Option<[usize; 3]> {
    let (lens @ [shared, key_len, value_len], rest) = bytes.split_first_chunk()?;
    if shared | key_len | value_len < 0x80 {
        *bytes = rest;
        return Some(lens.map(usize::from));
    }
    let mut take = || encoding::take_varint(bytes);
    Some([take()?, take()?, take()?])
}
