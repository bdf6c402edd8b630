//! A statement by value date: newest day first, and within a day the last booking first.
//!
//! It merges two sorted streams: the dated postings from their index, and the others from the booked
//! statement. The caller does the reads. A cursor fixes the step at which the first page was read, so
//! postings that are back-dated meanwhile do not disturb the running balance.

use std::collections::VecDeque;

use bincode::{Decode, Encode};

use crate::codec;
use crate::history::children::{Child, ChildScan, Direction};
use crate::history::cold::{ColdName, Corrupt};
use crate::history::journal::Posting;
use crate::model::account_kind::Side;
use crate::model::event::EventPlace;
use crate::model::id::{AccountId, Time};
use crate::model::posting::PostingKey;
use crate::model::value_date::ValueDate;
use crate::protocol::child::Sequence;
use crate::value_dates::adjustments::{BalanceQuery, runs_of};
use crate::value_dates::booking::{PostingDates, by_date, dated_sequence, signed_amount};

/// The most reads for one page. A page that needs more is cut short, and has a cursor.
const READS_MAX: u32 = 32;

/// The minimum number of postings per read, so that a small page skips dated postings as fast as a
/// large one.
const READ_POSTINGS_MIN: u16 = 128;

/// Where the next page begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct StatementCursor {
    /// Postings from this step on are not part of the statement.
    end_index: u64,
    /// The upper bound of the dated postings that are left.
    dated: Sequence,
    /// The upper bound of the booked postings that are left.
    booked: EventPlace,
    /// The balance by value date after the next line.
    balance: i128,
}

impl BalanceQuery {
    /// The start of a statement that ends with the query's day. `booked_end` is the first posting after
    /// that day, and `balance` the balance by value date.
    #[must_use]
    pub fn cursor(&self, booked_end: PostingKey, balance: i128) -> StatementCursor {
        let dated = Sequence::start_of(Time(u64::from(self.date.days()).saturating_add(1)));
        let booked = EventPlace::of_posting(booked_end);
        StatementCursor { end_index: self.before.index, dated, booked, balance }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ValueLine {
    pub posting: Posting,
    /// The day on which it counts.
    pub date: ValueDate,
    /// The balance by value date after it.
    pub balance: i128,
}

/// What a [`ValueStatement`] needs next.
#[derive(Clone, Copy, Debug)]
pub enum StatementRead {
    /// The result of this scan, for [`ValueStatement::take_dated`].
    Dated(ChildScan),
    /// This many postings before this key, newest first, for [`ValueStatement::take_booked`].
    Booked(PostingKey, usize),
}

/// The postings that were read from one stream and are not merged yet, each with its position in
/// value-date order.
#[derive(Debug, Default)]
struct Stream {
    postings: VecDeque<(Sequence, Posting)>,
    is_at_end: bool,
}

impl Stream {
    fn needs_read(&self) -> bool {
        self.postings.is_empty() && !self.is_at_end
    }

    fn next_place(&self) -> Option<Sequence> {
        self.postings.front().map(|(place, _)| *place)
    }
}

/// A page that is being read.
#[derive(Debug)]
pub struct ValueStatement {
    account: AccountId,
    side: Side,
    /// The statement ends before this place.
    lowest: Sequence,
    limit: u16,
    reads: u32,
    /// Its bounds are those of the next reads.
    cursor: StatementCursor,
    dated: Stream,
    booked: Stream,
    lines: Vec<ValueLine>,
}

impl ValueStatement {
    /// Begins a page of up to `limit` lines, none before `from`, of an account that grows on `side`.
    #[must_use]
    pub fn new(
        account: AccountId,
        side: Side,
        cursor: StatementCursor,
        from: Option<ValueDate>,
        limit: u16,
    ) -> Self {
        let lowest = Sequence::start_of(Time(from.map_or(0, |from| from.days().into())));
        let dated = Stream { is_at_end: cursor.dated <= lowest, ..Stream::default() };
        let (booked, lines) = (Stream::default(), Vec::new());
        Self { account, side, lowest, limit, reads: 0, cursor, dated, booked, lines }
    }

    fn read_size(&self) -> u16 {
        self.limit.max(READ_POSTINGS_MIN)
    }

    /// Merges what was read, and returns the next read. `None` when the page is complete.
    pub fn next_read(&mut self) -> Option<StatementRead> {
        while self.lines.len() < self.limit.into()
            && !self.dated.needs_read()
            && !self.booked.needs_read()
        {
            let is_dated = self.dated.next_place() > self.booked.next_place();
            let stream = if is_dated { &mut self.dated } else { &mut self.booked };
            let (place, posting) = stream.postings.pop_front()?;
            let (date, balance) = (ValueDate::from_days(place.at.0), self.cursor.balance);
            self.lines.push(ValueLine { posting, date, balance });
            self.cursor.balance = balance.wrapping_sub(signed_amount(&posting, self.side));
        }
        if self.lines.len() >= self.limit.into() || self.reads >= READS_MAX {
            return None;
        }
        self.reads = self.reads.saturating_add(1);
        Some(if self.dated.needs_read() {
            let scan =
                ChildScan::new(by_date(self.account), Direction::NewestFirst, self.read_size());
            StatementRead::Dated(ChildScan {
                after: self.lowest,
                before: self.cursor.dated,
                ..scan
            })
        } else {
            let before = self.cursor.booked.first_posting(self.account);
            StatementRead::Booked(before, self.read_size().into())
        })
    }

    /// Takes the result of [`StatementRead::Dated`].
    pub fn take_dated(&mut self, found: &[Child]) -> Result<(), Corrupt> {
        self.dated.is_at_end = found.len() < self.read_size().into();
        for Child { sequence, value } in found {
            self.cursor.dated = *sequence;
            if sequence.index < self.cursor.end_index {
                let key =
                    ColdName::Posting(EventPlace::from(*sequence).first_posting(self.account));
                self.dated.postings.push_back((*sequence, Posting::from_cold(&key.key(), value)?));
            }
        }
        Ok(())
    }

    /// The scans whose results [`Self::take_booked`] needs beside the postings.
    #[must_use]
    pub fn scans_for(postings: &[Posting]) -> Vec<ChildScan> {
        let dates = PostingDates::scan(postings);
        let run = dates.zip(postings.last()).map(|(dates, oldest)| ChildScan {
            after: dates.after,
            ..ChildScan::new(runs_of(oldest.key.account), Direction::OldestFirst, 1)
        });
        dates.into_iter().chain(run).collect()
    }

    /// Takes the result of [`StatementRead::Booked`], and those of [`Self::scans_for`].
    pub fn take_booked(&mut self, postings: &[Posting], found: Vec<Vec<Child>>) {
        let mut found = found.into_iter();
        let dates = PostingDates(found.next().unwrap_or_default());
        self.booked.is_at_end = postings.len() < self.read_size().into();
        for posting in postings {
            let place = dated_sequence(posting, ValueDate::at(posting.at));
            if place < self.lowest {
                self.booked.is_at_end = true;
                return;
            }
            self.cursor.booked = EventPlace::of_posting(posting.key);
            if dates.of(posting).is_none() {
                self.booked.postings.push_back((place, *posting));
            }
        }
        // A run that ends at the oldest posting or later, and begins before it, has only dated postings.
        if let Some(first) = found.flatten().find_map(|run| codec::get_cold(&run.value).ok()) {
            self.cursor.booked = self.cursor.booked.min(first);
        }
    }

    /// The page, and the cursor of the next one if there may be one.
    #[must_use]
    pub fn finish(self) -> (Vec<ValueLine>, Option<StatementCursor>) {
        let Self { mut cursor, dated, booked, lines, .. } = self;
        let just_after =
            |place: Sequence| Sequence { number: place.number.saturating_add(1), ..place };
        if let Some(place) = dated.next_place() {
            cursor.dated = just_after(place);
        }
        if let Some(place) = booked.next_place() {
            cursor.booked = just_after(place).into();
        }
        let has_more = [dated, booked].iter().any(|it| !it.is_at_end || !it.postings.is_empty());
        (lines, has_more.then_some(cursor))
    }
}
