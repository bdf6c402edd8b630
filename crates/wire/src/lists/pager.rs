//! Merges the groups' rows into one page.

use std::collections::VecDeque;
use std::ops::Range;

use bincode::Encode;
use futures::future::try_join_all;
use ledger::lists::{Slice, Window};
use ledger::{Direction, Sequence, Time, codec};
use prost::Message;
use tonic::Status;

use super::cursor::{self, Positions};
use super::filters;
use crate::convert::Refusal;
use crate::proto::v1;

/// Maximum reads of one group for one page. After that, the page is returned as it is, with a
/// cursor.
pub(super) const ROUNDS_MAX: usize = 4;

/// A page ends with the row that reaches this size, well below the 4 MiB that gRPC clients accept.
const PAGE_BYTES: usize = 2 << 20;

/// Extra rows to request from a group beyond its share, so that one round usually fills the page.
const SPARE_ROWS: usize = 8;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Page<T> {
    /// The rows, by time and then by group.
    pub rows: Vec<T>,
    /// The cursor for the next page. Empty if this is the last.
    pub next_page_token: String,
    /// When reading oldest first, a cursor that is set even on the last page. It leads to rows that
    /// are written later.
    pub resume_token: String,
}

/// A validated request for one page.
#[derive(Debug)]
pub struct Pager {
    window: Window,
    groups: Range<u16>,
    positions: Positions,
    /// Everything that must stay the same from page to page.
    list: Vec<u8>,
}

impl Pager {
    /// Reads a query over some groups. `identity` names the list, the tenant and all other filters.
    ///
    /// # Errors
    /// [`Refusal::InvalidField`], and [`Refusal::PageTokenInvalid`] unless the cursor is from the same list.
    pub fn new(
        query: Option<&v1::ListQuery>,
        groups: Range<u16>,
        identity: &impl Encode,
    ) -> Result<Self, Refusal> {
        let default = v1::ListQuery::default();
        let query = query.unwrap_or(&default);
        let window = filters::window(query)?;
        let mut list = Vec::new();
        codec::put_cold(&(identity, &groups, Window { limit: 0, ..window }), &mut list);
        let positions = if query.page_token.is_empty() {
            vec![Some(start(window)); groups.len()]
        } else {
            cursor::read(&list, &query.page_token)
                .filter(|positions| positions.len() == groups.len())
                .ok_or(Refusal::PageTokenInvalid)?
        };
        Ok(Self { window, groups, positions, list })
    }

    /// Each group with the position up to which it has been read. Empty unless the list is read oldest first.
    #[must_use]
    pub fn read_up_to(&self) -> Vec<(u16, Sequence)> {
        if self.window.direction == Direction::NewestFirst {
            return Vec::new();
        }
        let positions = self.groups.clone().zip(&self.positions);
        positions.filter_map(|(group, &position)| Some((group, position?))).collect()
    }

    /// Reads the page. `fetch` reads a window of one group, and is called for several groups at once.
    ///
    /// # Errors
    /// The first error of `fetch`: a page never leaves a group out.
    pub async fn read<T: Message, F>(
        &self,
        fetch: impl Fn(u16, Window) -> F,
    ) -> Result<Page<T>, Status>
    where
        F: Future<Output = Result<Slice<T>, Status>>,
    {
        let mut merge = Merge::new(self);
        for round in 0..ROUNDS_MAX {
            let (mut asked, mut reads) = (Vec::new(), Vec::new());
            let limit = merge.rows_to_ask(round);
            for source in &mut merge.sources {
                if let Some(position) = source.scanned_to.filter(|_| source.rows.is_empty()) {
                    reads.push(fetch(source.group, Window { limit, ..self.window.past(position) }));
                    asked.push(source);
                }
            }
            let slices = try_join_all(reads).await?;
            for (source, slice) in asked.into_iter().zip(slices) {
                source.consumed = source.scanned_to.unwrap_or(source.consumed);
                (source.rows, source.scanned_to) = (slice.rows.into(), slice.scanned_to);
            }
            merge.advance();
            if merge.is_full() || merge.is_at_end() {
                break;
            }
        }
        let direction = self.window.direction;
        let positions = merge.sources.iter().map(|source| source.position(direction)).collect();
        let token = cursor::write(&self.list, &positions);
        Ok(Page {
            next_page_token: if merge.is_at_end() { String::new() } else { token.clone() },
            resume_token: if direction == Direction::OldestFirst { token } else { String::new() },
            rows: merge.rows,
        })
    }
}

const fn start(window: Window) -> Sequence {
    match window.direction {
        Direction::OldestFirst => window.after,
        Direction::NewestFirst => window.before,
    }
}

/// What has been read of one group.
struct Source<T> {
    group: u16,
    /// Every row up to here is on this page or an earlier one.
    consumed: Sequence,
    rows: VecDeque<(Sequence, T)>,
    scanned_to: Option<Sequence>,
}

impl<T> Source<T> {
    /// The earliest place in the list that the group's next row can have.
    fn head(&self) -> Option<(Time, u16)> {
        let next = self.rows.front().map(|(position, _)| *position).or(self.scanned_to)?;
        Some((next.at, self.group))
    }

    fn position(&self, direction: Direction) -> Option<Sequence> {
        match (self.rows.front(), direction) {
            (None, Direction::NewestFirst) => self.scanned_to,
            (None, Direction::OldestFirst) => self.scanned_to.or(Some(self.consumed)),
            // Keeps out newer rows of a group that has not been on a page yet.
            (Some((next, _)), Direction::NewestFirst) => {
                Some(self.consumed.min(Sequence::start_of(next.at.plus_ms(1))))
            }
            (Some(_), Direction::OldestFirst) => Some(self.consumed),
        }
    }
}

/// A page while it fills.
struct Merge<T> {
    window: Window,
    sources: Vec<Source<T>>,
    rows: Vec<T>,
    bytes: usize,
}

impl<T: Message> Merge<T> {
    fn new(pager: &Pager) -> Self {
        let sources = pager.groups.clone().zip(&pager.positions).map(|(group, &scanned_to)| {
            let consumed = scanned_to.unwrap_or(start(pager.window));
            Source { group, consumed, rows: VecDeque::new(), scanned_to }
        });
        Self { window: pager.window, sources: sources.collect(), rows: Vec::new(), bytes: 0 }
    }

    /// The first round requests twice a group's share of the page. A group that runs out is then
    /// asked for a whole page. One extra row tells whether another page follows.
    fn rows_to_ask(&self, round: usize) -> u16 {
        let page = usize::from(self.window.limit).saturating_add(1);
        let open = self.sources.iter().filter_map(Source::head).count().max(1);
        let share = page.saturating_mul(2).div_ceil(open).saturating_add(SPARE_ROWS);
        u16::try_from(if round == 0 { share.min(page) } else { page }).unwrap_or(u16::MAX)
    }

    /// Moves rows to the page until it is full, or the next row may be one that has not been read.
    fn advance(&mut self) {
        while !self.is_full() {
            let open = self.sources.iter_mut().filter(|source| source.head().is_some());
            let next = open.min_by(|one, other| self.window.compare(&one.head(), &other.head()));
            let Some(source) = next else { return };
            let Some((position, row)) = source.rows.pop_front() else { return };
            source.consumed = position;
            self.bytes = self.bytes.saturating_add(row.encoded_len());
            self.rows.push(row);
        }
    }

    fn is_full(&self) -> bool {
        self.rows.len() >= self.window.limit.into() || self.bytes >= PAGE_BYTES
    }

    fn is_at_end(&self) -> bool {
        self.sources.iter().all(|source| source.head().is_none())
    }
}
