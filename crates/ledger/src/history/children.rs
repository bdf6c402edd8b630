//! Child records: immutable rows that belong to a parent, and leave memory with the rest of history.
//!
//! One mechanism serves three needs:
//!
//! | Need | Parent | Read |
//! | --- | --- | --- |
//! | Rows of an object, such as refunds | The object | A [`ChildScan`] |
//! | An index | The indexed value ([`Parent::named`]) | A [`ChildScan`] |
//! | A record that changes, such as a dormant order | The record | Its newest child |
//!
//! Nothing is overwritten, so volumes still merge as plain unions and the digest stays a sum.
//! Child records exist from feature level 2 on.

use std::sync::Arc;

use bincode::{Decode, Encode};

use crate::history::cold::{ColdName, value_hash};
use crate::history::fetched::Fetched;
use crate::ledger::Ledger;
use crate::model::id::Time;
use crate::protocol::child::{Parent, Sequence};

/// Maximum bytes of a child record that a product writes.
pub const CHILD_BYTES_MAX: usize = 8 << 10;

/// About how much memory a child takes beside its value: its key, its allocation and its share of the map.
const CHILD_OVERHEAD_BYTES: usize = 128;

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Child {
    pub sequence: Sequence,
    /// Its content, in its family's encoding.
    pub value: Arc<[u8]>,
}

/// A value that many children have, so that it is neither copied nor hashed for each.
#[derive(Debug)]
pub(crate) struct SharedValue {
    pub(super) bytes: Arc<[u8]>,
    pub(super) hash: u64,
}

impl SharedValue {
    pub(super) fn new(bytes: &[u8]) -> Self {
        Self { bytes: bytes.into(), hash: value_hash(bytes) }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub enum Direction {
    OldestFirst,
    NewestFirst,
}

/// A read of one parent's children.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct ChildScan {
    pub parent: Parent,
    /// The lower bound, excluded.
    pub after: Sequence,
    /// The upper bound, excluded.
    pub before: Sequence,
    pub direction: Direction,
    /// Maximum number of children. Fewer are returned only if there are no more.
    pub limit: u16,
}

impl ChildScan {
    /// A scan without bounds.
    #[must_use]
    pub const fn new(parent: Parent, direction: Direction, limit: u16) -> Self {
        Self { parent, after: Sequence::MIN, before: Sequence::MAX, direction, limit }
    }

    #[must_use]
    pub const fn newest(parent: Parent) -> Self {
        Self::new(parent, Direction::NewestFirst, 1)
    }

    /// The half-open range of volume keys that the scan covers.
    #[must_use]
    pub fn key_range(&self) -> (Vec<u8>, Vec<u8>) {
        let mut lower = ColdName::Child(self.parent, self.after).key();
        lower.push(0);
        (lower, ColdName::Child(self.parent, self.before).key())
    }

    /// Adds the children of one more source to the result. A child that two sources have counts once.
    pub fn merge(&self, found: &mut Vec<Child>, more: impl IntoIterator<Item = Child>) {
        found.extend(more);
        match self.direction {
            Direction::OldestFirst => found.sort_by_key(|child| child.sequence),
            Direction::NewestFirst => found.sort_by_key(|child| std::cmp::Reverse(child.sequence)),
        }
        found.dedup_by_key(|child| child.sequence);
        found.truncate(self.limit.into());
    }

    /// The rest of the scan after its first children.
    #[must_use]
    pub fn continued(self, first: &[Child]) -> Self {
        let limit = self.limit.saturating_sub(u16::try_from(first.len()).unwrap_or(u16::MAX));
        match (first.last(), self.direction) {
            (None, _) => self,
            (Some(last), Direction::OldestFirst) => Self { after: last.sequence, limit, ..self },
            (Some(last), Direction::NewestFirst) => Self { before: last.sequence, limit, ..self },
        }
    }

    /// The part of the scan that can still change a result.
    #[must_use]
    pub fn narrowed(self, found: &[Child]) -> Self {
        match (found.last().filter(|_| found.len() >= self.limit.into()), self.direction) {
            (None, _) => self,
            (Some(last), Direction::OldestFirst) => Self { before: last.sequence, ..self },
            (Some(last), Direction::NewestFirst) => Self { after: last.sequence, ..self },
        }
    }
}

impl Ledger {
    /// The result of a scan over memory alone. That differs between replicas, so apply must not use it.
    #[must_use]
    pub fn recent_children(&self, scan: &ChildScan) -> Vec<Child> {
        self.recent.children(scan)
    }

    /// Writes a child record. The caller has checked the feature level.
    pub(crate) fn add_child(&mut self, parent: Parent, value: &[u8]) -> Sequence {
        self.add_child_at(parent, self.now, value)
    }

    /// Like [`Self::add_child`], without copying the value.
    pub(crate) fn add_shared_child(&mut self, parent: Parent, value: &SharedValue) {
        let sequence = self.next_sequence(self.now);
        self.count_child(&value.bytes);
        self.recent.keep_shared_child(self.now, (parent, sequence), value);
    }

    /// Writes a backdated child record. [`Self::newest_child`] must not be used on such a parent.
    pub(crate) fn add_child_at(&mut self, parent: Parent, at: Time, value: &[u8]) -> Sequence {
        let sequence = self.next_sequence(at);
        self.put_child(parent, sequence, value);
        sequence
    }

    /// Writes a child record under a sequence that the caller derives. Its time must not be in the
    /// future, and the parent must never get the same sequence twice: volumes could not be merged.
    pub(crate) fn put_child(&mut self, parent: Parent, sequence: Sequence, value: &[u8]) {
        self.count_child(value);
        self.recent.keep_child(self.now, (parent, sequence), value);
    }

    const fn count_child(&mut self, value: &[u8]) {
        let bytes = value.len().saturating_add(CHILD_OVERHEAD_BYTES);
        self.output.child_bytes = self.output.child_bytes.saturating_add(bytes);
    }

    /// Takes a sequence that no other call returns.
    pub(crate) fn next_sequence(&mut self, at: Time) -> Sequence {
        let (index, number) = (self.index, self.output.children_written);
        let sequence = Sequence { at: at.min(self.now), index, number };
        self.output.children_written = number.saturating_add(1);
        sequence
    }

    /// Asks for a parent's newest child, unless memory has it.
    pub(crate) fn missing_newest(&self, parent: Parent, ask: &mut impl FnMut(ColdName)) {
        if self.recent.newest_child(parent).is_none() {
            ask(ColdName::Newest(parent));
        }
    }

    /// The value of a parent's newest child. The batch must have named it in [`Self::missing_newest`].
    pub(crate) fn newest_child<'a>(
        &'a self,
        parent: Parent,
        fetched: &'a Fetched,
    ) -> Option<&'a [u8]> {
        self.recent.newest_child(parent).or_else(|| fetched.newest_child(parent))
    }
}
