//! How far a shard has been exported, and whether its files still agree with that.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::destination::{FileId, Files};
use crate::source::{Cursor, Posting};
use crate::tables::{BALANCES, Balance};

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Progress {
    /// The shard's first posting, which tells a restored cluster from an unrelated one.
    pub(crate) first: Option<Cursor>,
    /// The days with postings. The last one may get more.
    pub(crate) days: Vec<Day>,
    /// The last day's full parts, which need not be read again.
    pub(crate) full: Parts,
    /// The files have no text that an erasure up to this log index has removed.
    #[serde(default)]
    pub(crate) erasure_index: u64,
}

#[derive(Clone, Copy, Serialize, Deserialize)]
pub(crate) struct Day {
    pub(crate) date: u16,
    pub(crate) last: Cursor,
    pub(crate) postings: u64,
    /// The size of its files together.
    pub(crate) bytes: u64,
    /// The length of its memos and metadata, which only an erasure changes. `None` if an earlier release wrote it.
    pub(crate) text_bytes: Option<u64>,
}

/// A day's first parts.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct Parts {
    pub(crate) count: u32,
    /// The day as far as they reach. Its bytes leave out the file of balances.
    pub(crate) day: Option<Day>,
    pub(crate) balances: BTreeMap<u128, Balance>,
}

impl Parts {
    pub(crate) fn add(&mut self, part: &[Posting], bytes: u64) {
        let Some(last) = part.last() else { return };
        for posting in part {
            let balance = self.balances.entry(posting.account.to_u128());
            balance.or_insert_with(|| Balance::empty(posting)).add(posting);
        }
        self.count = self.count.saturating_add(1);
        let text_bytes = self.day.map_or(Some(0), |day| day.text_bytes);
        self.day = Some(Day {
            text_bytes: text_bytes
                .map(|sum| part.iter().map(Posting::text_bytes).fold(sum, u64::saturating_add)),
            date: last.booking_date,
            last: last.cursor,
            postings: self.day.map_or(0, |day| day.postings).saturating_add(part.len() as u64),
            bytes: self.day.map_or(0, |day| day.bytes).saturating_add(bytes),
        });
    }

    fn has(&self, file: FileId) -> bool {
        self.day.is_some_and(|day| day.date == file.date)
            && file.part < self.count
            && file.table != BALANCES.name
    }
}

impl Progress {
    pub(crate) fn last(&self) -> Option<Cursor> {
        self.days.last().map(|day| day.last)
    }

    pub(crate) fn covers(&self, file: FileId) -> bool {
        self.full.has(file) || self.days.binary_search_by_key(&file.date, |day| day.date).is_ok()
    }

    /// The number of leading days whose files are as they were written.
    pub(crate) fn intact_days(&self, files: &Files) -> usize {
        self.days.iter().take_while(|day| is_intact(day, files, |_| true)).count()
    }

    /// Forgets what must be written again: at least the last day's last part.
    pub(crate) fn rewind(&mut self, files: &Files) {
        let (intact, last) = (self.intact_days(files), self.days.len().saturating_sub(1));
        let has_parts = |day| is_intact(&day, files, |file| self.full.has(file));
        if intact < last || !self.full.day.is_some_and(has_parts) {
            self.full = Parts::default();
        }
        self.days.truncate(intact.min(last));
    }
}

fn is_intact(day: &Day, files: &Files, counts: impl Fn(FileId) -> bool) -> bool {
    let from = files.range(FileId { date: day.date, part: 0, table: "" }..);
    let own = from.take_while(|(file, _)| file.date == day.date).filter(|(file, _)| counts(**file));
    own.map(|(_, bytes)| bytes).sum::<u64>() == day.bytes
}
