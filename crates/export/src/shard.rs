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
    /// Returns whether it has looked for erased text.
    pub(crate) fn update(mut self, part_rows: usize, may_review: bool) -> Result<bool, Error> {
        let (mut is_current, mut erasure_index) = (false, 0);
        if let Some(last) = self.progress.last() {
            match Page::after(self.source, self.shard, last)? {
                Some(page) => {
                    (is_current, erasure_index) = (page.postings.is_empty(), page.erasure_index);
                }
                None => self.forget_lost_days(last)?,
            }
        }
        is_current &= self.progress.intact_days(&self.unconfirmed) == self.progress.days.len();
        if !is_current {
            self.progress.rewind(&self.unconfirmed);
        }
        self.unconfirmed.retain(|file, _| !self.progress.covers(*file));
        if !is_current {
            self.append(part_rows, None)?;
        }
        let is_reviewed = may_review && erasure_index > self.progress.erasure_index;
        if is_reviewed {
            self.rewrite_erased_days(part_rows)?;
            self.progress.erasure_index = erasure_index;
            self.destination.save(self.shard, &self.progress)?;
        }
        let postings = self.progress.days.iter().map(|day| day.postings);
        self.summary.postings = postings.fold(self.summary.postings, u64::saturating_add);
        self.destination.delete(self.shard, &self.unconfirmed)?;
        Ok(is_reviewed)
    }

    /// Text about a wallet can be on other accounts' lines and on any day, so every day with text is read again.
    fn rewrite_erased_days(&mut self, part_rows: usize) -> Result<(), Error> {
        let mut after = None;
        for (place, day) in self.progress.days.clone().into_iter().enumerate() {
            let from = after.replace(day.last);
            if day.text_bytes == Some(0) || day.text_bytes == Some(self.text_bytes(from, day.last)?)
            {
                continue;
            }
            // If the run ends here, the next one writes the later days again.
            let later = self.progress.days.split_off(place.saturating_add(1));
            self.progress.days.pop();
            let full = std::mem::take(&mut self.progress.full);
            self.append(part_rows, Some(day.last))?;
            if !later.is_empty() {
                self.progress.days.extend(later);
                self.progress.full = full;
            }
        }
        Ok(())
    }

    /// The length of the text that some postings show now.
    fn text_bytes(&self, mut after: Option<Cursor>, last: Cursor) -> Result<u64, Error> {
        let mut bytes = 0_u64;
        loop {
            let page = Page::read(self.source, self.shard, after)?;
            for posting in page.postings {
                (bytes, after) = (bytes.saturating_add(posting.text_bytes()), Some(posting.cursor));
                if posting.cursor == last {
                    return Ok(bytes);
                }
            }
            if !page.has_more {
                return Ok(bytes);
            }
        }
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

    /// Writes the postings after the saved ones, up to `last` if there is one.
    fn append(&mut self, part_rows: usize, last: Option<Cursor>) -> Result<(), Error> {
        let resumed = self.progress.full.day;
        let mut after = resumed.map(|day| day.last).or(self.progress.last());
        let (mut date, mut part, mut end_ms) = (resumed.map(|day| day.date), Vec::new(), None);
        loop {
            let page = Page::read(self.source, self.shard, after)?;
            for posting in page.postings {
                if after.replace(posting.cursor).is_none() {
                    self.progress.first = after;
                    if last.is_none() {
                        self.progress.erasure_index = page.erasure_index;
                    }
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
                if after == last {
                    return self.save_day(&part);
                }
            }
            // A busy shard must not keep the run from the others.
            let end_ms = *end_ms.get_or_insert(page.time_ms);
            if !page.has_more || after.is_none_or(|it| it.time_ms > end_ms) {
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
