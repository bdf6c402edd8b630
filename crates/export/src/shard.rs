//! Brings one shard's files up to date.

use crate::destination::{Destination, FileId, Files};
use crate::progress::{Day, Parts, Progress};
use crate::source::{Cursor, Page, Posting};
use crate::tables::{BALANCES, POSTINGS, TRANSFERS, Table, stands_for_leg};
use crate::{Error, Source};

/// Saving writes all of a day's balances, so a long day is saved only after this many parts.
const PARTS_PER_SAVE: u32 = 16;

/// The result of a run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Summary {
    /// All postings in the export, including those of earlier runs.
    pub postings: u64,
    pub files_written: u64,
    /// Files that were copied to `_lost` after a restore.
    pub files_set_aside: u64,
}

pub(crate) struct ShardExport<'a> {
    pub(crate) source: Source<'a>,
    pub(crate) destination: &'a Destination,
    pub(crate) shard: u16,
    pub(crate) progress: Progress,
    /// The files from before this run that it has neither kept nor replaced yet.
    pub(crate) unconfirmed: Files,
    pub(crate) summary: &'a mut Summary,
}

impl ShardExport<'_> {
    pub(crate) fn update(mut self, part_rows: usize) -> Result<(), Error> {
        let mut is_current = false;
        if let Some(last) = self.progress.last() {
            match Page::after(self.source, self.shard, last)? {
                Some(page) => is_current = page.postings.is_empty(),
                None => self.forget_lost_days(last)?,
            }
        }
        is_current &= self.progress.intact_days(&self.unconfirmed) == self.progress.days.len();
        if !is_current {
            self.progress.rewind(&self.unconfirmed);
        }
        self.unconfirmed.retain(|file, _| !self.progress.covers(*file));
        if !is_current {
            self.append(part_rows)?;
        }
        let postings = self.progress.days.iter().map(|day| day.postings);
        self.summary.postings = postings.fold(self.summary.postings, u64::saturating_add);
        self.destination.delete(self.shard, &self.unconfirmed)
    }

    /// Keeps a copy of the days that a restore has cut short. It may be the only record of their payments.
    fn forget_lost_days(&mut self, last: Cursor) -> Result<(), Error> {
        while let Some(cursor) = self.progress.last()
            && Page::after(self.source, self.shard, cursor)?.is_none()
        {
            self.progress.days.pop();
        }
        self.progress.full = Parts::default();
        for file in self.unconfirmed.keys().filter(|file| !self.progress.covers(**file)) {
            self.destination.set_aside(self.shard, *file, last.event(self.shard))?;
            self.summary.files_set_aside = self.summary.files_set_aside.saturating_add(1);
        }
        self.destination.save(self.shard, &self.progress)
    }

    fn append(&mut self, part_rows: usize) -> Result<(), Error> {
        let resumed = self.progress.full.day;
        let mut after = resumed.map(|day| day.last).or(self.progress.last());
        let (mut date, mut part, mut end_ms) = (resumed.map(|day| day.date), Vec::new(), None);
        loop {
            let page = Page::read(self.source, self.shard, after)?;
            for posting in page.postings {
                if after.replace(posting.cursor).is_none() {
                    self.progress.first = after;
                }
                if date.replace(posting.booking_date).is_some_and(|it| it != posting.booking_date) {
                    self.save_day(&part)?;
                    self.progress.full = Parts::default();
                    part.clear();
                }
                part.push(posting);
                if part.len() == part_rows {
                    let bytes = self.write_part(&part)?;
                    self.progress.full.add(&part, bytes);
                    part.clear();
                    if self.progress.full.count.is_multiple_of(PARTS_PER_SAVE) {
                        self.save_day(&[])?;
                    }
                }
            }
            // A busy shard must not keep the run from the others.
            let end_ms = *end_ms.get_or_insert(page.time_ms);
            if !page.has_more || after.is_none_or(|last| last.time_ms > end_ms) {
                return self.save_day(&part);
            }
        }
    }

    /// Writes the current day's last part and its balances, and then records the day.
    fn save_day(&mut self, part: &[Posting]) -> Result<(), Error> {
        let mut all = self.progress.full.clone();
        all.add(part, self.write_part(part)?);
        let Some(day) = all.day else { return Ok(()) };
        let bytes = self.write(&BALANCES, day.date, 0, &Vec::from_iter(all.balances.values()))?;
        self.progress.days.pop_if(|saved| saved.date == day.date);
        self.progress.days.push(Day { bytes: day.bytes.saturating_add(bytes), ..day });
        self.destination.save(self.shard, &self.progress)
    }

    fn write_part(&mut self, part: &[Posting]) -> Result<u64, Error> {
        let Some(first) = part.first() else { return Ok(0) };
        let (date, number) = (first.booking_date, self.progress.full.count);
        let mut rows = Vec::from_iter(part);
        let bytes = self.write(&POSTINGS, date, number, &rows)?;
        rows.retain(|posting| stands_for_leg(posting));
        Ok(bytes.saturating_add(self.write(&TRANSFERS, date, number, &rows)?))
    }

    fn write<R>(
        &mut self,
        table: &Table<R>,
        date: u16,
        part: u32,
        rows: &[&R],
    ) -> Result<u64, Error> {
        // A reader would guess the wrong types from a CSV file without rows.
        if rows.is_empty() {
            return Ok(0);
        }
        let file = FileId { date, part, table: table.name };
        self.unconfirmed.remove(&file);
        self.summary.files_written = self.summary.files_written.saturating_add(1);
        self.destination.write(self.shard, file, table, rows)
    }
}
