//! Merges the groups' rows into one page.
//!
//! Together, the groups are asked for several times as many rows as the page takes. So they are merged as *candidates*, which are cheap,
//! and only those that reach the page are completed.

use std::collections::VecDeque;
use std::future::ready;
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

/// A possible row of a list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Candidate<C> {
    pub group: u16,
    pub position: Sequence,
    /// What the group has sent for it, such as a name.
    pub item: C,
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

    /// The groups, and the end of the time range, if the page begins or continues a range in which more rows can still appear.
    #[must_use]
    pub fn open_range(&self) -> Option<(Range<u16>, Option<Time>)> {
        let Window { after, before, direction, .. } = self.window;
        let until = (before != Sequence::MAX).then_some(before.at);
        let has_newest_rows = direction == Direction::OldestFirst
            || self.positions.iter().all(|position| *position == Some(before));
        let can_miss_rows = until.is_some() || (after != Sequence::MIN && self.groups.len() > 1);
        (has_newest_rows && can_miss_rows).then(|| (self.groups.clone(), until))
    }

    /// Leaves the rows after a time to a later request.
    pub fn end_at(&mut self, last: Time) {
        let end = Sequence::start_of(last.plus_ms(1)).clamp(self.window.after, self.window.before);
        self.window.before = end;
        if self.window.direction == Direction::NewestFirst {
            self.positions.iter_mut().flatten().for_each(|position| *position = end.min(*position));
        }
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
        let whole = |all: Vec<Candidate<T>>| {
            ready(Ok(all.into_iter().map(|candidate| Some(candidate.item)).collect()))
        };
        self.read_candidates(fetch, whole).await
    }

    /// Like [`Self::read`], where `fetch` reads candidates. `complete` takes candidates of any groups, and gives the row of each, or
    /// `None` if the list leaves it out.
    ///
    /// # Errors
    /// The first error of `fetch` or `complete`.
    pub async fn read_candidates<C, T: Message, F, G>(
        &self,
        fetch: impl Fn(u16, Window) -> F,
        complete: impl Fn(Vec<Candidate<C>>) -> G,
    ) -> Result<Page<T>, Status>
    where
        F: Future<Output = Result<Slice<C>, Status>>,
        G: Future<Output = Result<Vec<Option<T>>, Status>>,
    {
        let mut merge = Merge::new(self);
        for round in 0..ROUNDS_MAX {
            let (mut asked, mut reads) = (Vec::new(), Vec::new());
            let limit = merge.rows_to_ask(round);
            for source in &mut merge.sources {
                if let Some(position) = source.scanned_to.filter(|_| source.next().is_none()) {
                    reads.push(fetch(source.group, Window { limit, ..self.window.past(position) }));
                    asked.push(source);
                }
            }
            let slices = try_join_all(reads).await?;
            for (source, slice) in asked.into_iter().zip(slices) {
                source.consumed = source.scanned_to.unwrap_or(source.consumed);
                (source.candidates, source.scanned_to) = (slice.rows.into(), slice.scanned_to);
            }
            let mut candidates = merge.take_candidates();
            while !candidates.is_empty() {
                let places = candidates.iter().map(|it| (it.group, it.position)).collect();
                merge.add(places, complete(candidates).await?);
                candidates = if merge.is_filtered { merge.take_candidates() } else { Vec::new() };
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
struct Source<C, T> {
    group: u16,
    /// Every row up to here is on this page or an earlier one.
    consumed: Sequence,
    rows: VecDeque<(Sequence, T)>,
    /// They follow `rows`.
    candidates: VecDeque<(Sequence, C)>,
    scanned_to: Option<Sequence>,
}

impl<C, T> Source<C, T> {
    /// The position of the next row or candidate.
    fn next(&self) -> Option<Sequence> {
        self.rows.front().map(|(position, _)| *position).or(self.next_candidate())
    }

    fn next_candidate(&self) -> Option<Sequence> {
        self.candidates.front().map(|(position, _)| *position)
    }

    /// The earliest place in the list that the group's next row can have.
    fn head(&self) -> Option<(Time, u16)> {
        Some((self.next().or(self.scanned_to)?.at, self.group))
    }

    /// Like [`Self::head`], for its next candidate.
    fn candidate_head(&self) -> Option<(Time, u16)> {
        Some((self.next_candidate().or(self.scanned_to)?.at, self.group))
    }

    fn take_candidate(&mut self) -> Option<Candidate<C>> {
        let (position, item) = self.candidates.pop_front()?;
        Some(Candidate { group: self.group, position, item })
    }

    fn position(&self, direction: Direction) -> Option<Sequence> {
        match (self.next(), direction) {
            (None, Direction::NewestFirst) => self.scanned_to,
            (None, Direction::OldestFirst) => self.scanned_to.or(Some(self.consumed)),
            // Keeps out newer rows of a group that has not been on a page yet.
            (Some(next), Direction::NewestFirst) => {
                Some(self.consumed.min(Sequence::start_of(next.at.plus_ms(1))))
            }
            (Some(_), Direction::OldestFirst) => Some(self.consumed),
        }
    }
}

/// A page while it fills.
struct Merge<C, T> {
    window: Window,
    sources: Vec<Source<C, T>>,
    rows: Vec<T>,
    bytes: usize,
    /// Whether a candidate has been left out.
    is_filtered: bool,
}

impl<C, T: Message> Merge<C, T> {
    fn new(pager: &Pager) -> Self {
        let sources = pager.groups.clone().zip(&pager.positions).map(|(group, &scanned_to)| {
            let consumed = scanned_to.unwrap_or(start(pager.window));
            let (rows, candidates) = Default::default();
            Source { group, consumed, rows, candidates, scanned_to }
        });
        let (window, sources) = (pager.window, sources.collect());
        Self { window, sources, rows: Vec::new(), bytes: 0, is_filtered: false }
    }

    /// The first round requests twice a group's share of the page. A group that runs out is then
    /// asked for a whole page. One extra row tells whether another page follows.
    fn rows_to_ask(&self, round: usize) -> u16 {
        let page = usize::from(self.window.limit).saturating_add(1);
        let open = self.sources.iter().filter_map(Source::head).count().max(1);
        let share = page.saturating_mul(2).div_ceil(open).saturating_add(SPARE_ROWS);
        u16::try_from(if round == 0 { share.min(page) } else { page }).unwrap_or(u16::MAX)
    }

    /// The next candidates of the list: enough to fill the page, and one that tells whether another page follows. Under a filter, that
    /// number is unknown, so all are taken.
    fn take_candidates(&mut self) -> Vec<Candidate<C>> {
        let mut taken = Vec::new();
        if self.is_filtered {
            for source in &mut self.sources {
                taken.extend(std::iter::from_fn(|| source.take_candidate()));
            }
            return taken;
        }
        let missing = usize::from(self.window.limit).saturating_sub(self.rows.len());
        while taken.len() <= missing {
            let open = self.sources.iter_mut().filter_map(|it| Some((it.candidate_head()?, it)));
            let next = open.min_by(|(one, _), (other, _)| self.window.compare(one, other));
            let Some(candidate) = next.and_then(|(_, source)| source.take_candidate()) else {
                break;
            };
            taken.push(candidate);
        }
        taken
    }

    fn add(&mut self, places: Vec<(u16, Sequence)>, rows: Vec<Option<T>>) {
        assert_eq!(places.len(), rows.len(), "each candidate is completed");
        for ((group, position), row) in places.into_iter().zip(rows) {
            match (self.sources.iter_mut().find(|source| source.group == group), row) {
                (Some(source), Some(row)) => source.rows.push_back((position, row)),
                (None, _) | (_, None) => self.is_filtered = true,
            }
        }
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
