//! The part of a list that a shard is asked for, and its answer.

use std::cmp::Ordering;

use bincode::{Decode, Encode};

use crate::history::children::{Child, ChildScan, Direction};
use crate::protocol::child::{Parent, Sequence};

/// A range of positions in one shard's part of a list.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Window {
    /// The lower bound, excluded.
    pub after: Sequence,
    /// The upper bound, excluded.
    pub before: Sequence,
    pub direction: Direction,
    pub limit: u16,
}

impl Window {
    /// A window without bounds.
    #[must_use]
    pub const fn new(direction: Direction, limit: u16) -> Self {
        Self { after: Sequence::MIN, before: Sequence::MAX, direction, limit }
    }

    #[must_use]
    pub const fn scan(self, parent: Parent) -> ChildScan {
        let Self { after, before, direction, limit } = self;
        ChildScan { parent, after, before, direction, limit }
    }

    #[must_use]
    pub fn contains(&self, position: Sequence) -> bool {
        self.after < position && position < self.before
    }

    /// What is left once everything up to and including a position has been read.
    #[must_use]
    pub fn past(self, position: Sequence) -> Self {
        match self.direction {
            Direction::OldestFirst => Self { after: self.after.max(position), ..self },
            Direction::NewestFirst => Self { before: self.before.min(position), ..self },
        }
    }

    /// Compares two keys in the order of reading.
    pub fn compare<K: Ord>(&self, one: &K, other: &K) -> Ordering {
        match self.direction {
            Direction::OldestFirst => one.cmp(other),
            Direction::NewestFirst => other.cmp(one),
        }
    }

    /// Reads the window from its rows, which are given oldest first.
    pub fn take<T>(&self, rows: impl DoubleEndedIterator<Item = (Sequence, T)>) -> Slice<T> {
        let limit = usize::from(self.limit);
        self.slice(match self.direction {
            Direction::OldestFirst => rows.take(limit).collect(),
            Direction::NewestFirst => rows.rev().take(limit).collect(),
        })
    }

    /// The result of a read that returns fewer rows than the limit only at the end of the window.
    #[must_use]
    pub fn slice<T>(&self, rows: Vec<(Sequence, T)>) -> Slice<T> {
        let last = rows.last().filter(|_| rows.len() >= self.limit.into());
        Slice { scanned_to: last.map(|(position, _)| *position), rows }
    }

    /// The result of [`Self::scan`] as a slice.
    #[must_use]
    pub fn children(&self, children: Vec<Child>) -> Slice<Child> {
        self.slice(children.into_iter().map(|child| (child.sequence, child)).collect())
    }

    /// The union of several reads of this window, up to the position that all of them reached.
    /// Equal positions count once.
    pub fn union<T>(&self, slices: impl IntoIterator<Item = Slice<T>>) -> Slice<T> {
        let (mut rows, mut ends) = (Vec::new(), Vec::new());
        for slice in slices {
            rows.extend(slice.rows);
            ends.extend(slice.scanned_to);
        }
        let scanned_to = ends.into_iter().min_by(|one, other| self.compare(one, other));
        rows.retain(|(at, _)| scanned_to.is_none_or(|end| self.compare(at, &end).is_le()));
        rows.sort_by(|(one, _), (other, _)| self.compare(one, other));
        rows.dedup_by_key(|(position, _)| *position);
        let mut union = Slice { rows, scanned_to };
        union.truncate(self.limit.into());
        union
    }
}

/// The first rows of a [`Window`]. A slice may be shorter than the limit, or empty, even though
/// more rows follow.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Slice<T> {
    /// The rows with their positions, in the order of reading.
    pub rows: Vec<(Sequence, T)>,
    /// The last position that was examined. `None` if the read reached the end of the window.
    pub scanned_to: Option<Sequence>,
}

impl<T> Slice<T> {
    pub const EMPTY: Self = Self { rows: Vec::new(), scanned_to: None };

    pub fn filter_map<U>(self, mut convert: impl FnMut(Sequence, T) -> Option<U>) -> Slice<U> {
        let rows = self.rows.into_iter().filter_map(|(at, row)| Some((at, convert(at, row)?)));
        Slice { rows: rows.collect(), scanned_to: self.scanned_to }
    }

    /// Leaves all but the first rows to the next read. At least one stays, so that the reader advances.
    pub fn truncate(&mut self, len: usize) {
        if self.rows.len() > len {
            self.rows.truncate(len.max(1));
            self.scanned_to = self.rows.last().map(|(position, _)| *position);
        }
    }
}
