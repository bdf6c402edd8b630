//! Checks an export line by line, with no cluster.

use std::fmt;

use ledger::days::Date;
use ledger::{SHARDS_MAX, Time};
use products::BusinessDate;

use crate::balances::Balances;
use crate::format::{Closing, FORMAT, Header, Journal, Line, Numbering, Opening, Record, Side};
use crate::hash::{DayHasher, Hash};

/// The first error in an export.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub struct Fault {
    /// The line of the file, from 1. `None` if the fault concerns the whole file.
    pub line: Option<u64>,
    /// The shard and date of the day that the line is in.
    pub day: Option<(u16, BusinessDate)>,
    pub problem: String,
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.line, self.day) {
            (Some(line), Some((shard, date))) => {
                write!(f, "line {line} (shard {shard}, {date}): ")?;
            }
            (Some(line), None) => write!(f, "line {line}: ")?,
            (None, _) => {}
        }
        f.write_str(&self.problem)
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ShardSummary {
    pub days: u64,
    pub journals: u64,
    pub audit_records: u64,
    /// The first day's date, and the hash that it continues.
    pub first: Option<(BusinessDate, Hash)>,
    /// The last day's date and hash.
    pub last: Option<(BusinessDate, Hash)>,
    /// The last day with a trusted hash. That hash vouches for the days before it too.
    pub trusted_through: Option<BusinessDate>,
    /// Accounts whose opening balance no sum bounds, because some in their currency may be below zero.
    pub unchecked_openings: u64,
}

/// Verifies one export. Its memory grows only with the accounts that one shard's journals name.
#[derive(Debug, Default)]
pub struct Verifier {
    /// The trusted hashes that no day has matched yet.
    trusted: Vec<Hash>,
    line: u64,
    numbering: Numbering,
    header: Option<Header>,
    /// The shards before the current one.
    done: Vec<ShardSummary>,
    current: ShardSummary,
    balances: Balances,
    day: Option<Day>,
    has_ended: bool,
}

#[derive(Debug)]
struct Day {
    opening: Opening,
    first_line: u64,
    hasher: DayHasher,
    has_audit_records: bool,
}

const MISPLACED: &str = "a record of this type cannot come here";

impl Verifier {
    /// A verifier that also requires each trusted hash to be the hash of a day in the export.
    #[must_use]
    pub fn new(trusted: &[Hash]) -> Self {
        Self { trusted: trusted.to_vec(), ..Self::default() }
    }

    /// Checks the next line. Blank lines, spacing and the order of keys do not matter.
    ///
    /// # Errors
    /// When the export is not valid up to here. The verifier is then of no further use.
    pub fn line(&mut self, text: &str) -> Result<(), Fault> {
        self.line = self.line.saturating_add(1);
        if text.trim().is_empty() {
            return Ok(());
        }
        let checked = self.read(text).and_then(|record| self.check(record));
        checked.map_err(|problem| self.fault(self.line, problem))
    }

    /// The first and last date that the export claims to cover, once its header has been read.
    #[must_use]
    pub fn range(&self) -> Option<(BusinessDate, BusinessDate)> {
        self.header.as_ref().map(|header| (header.from, header.to))
    }

    /// Ends the export, and returns a summary for each shard. The last is the meta group's.
    ///
    /// # Errors
    /// When the export is incomplete, or lacks a trusted hash.
    pub fn finish(self) -> Result<Vec<ShardSummary>, Fault> {
        if !self.has_ended {
            let problem = "the export is cut short: it has no end record".to_owned();
            return Err(self.fault(self.line.saturating_add(1), problem));
        }
        let Some(hash) = self.trusted.first() else { return Ok(self.done) };
        let problem = format!(
            "no day has the trusted hash {hash}; the books were rewritten, or its day is not in this export"
        );
        Err(Fault { line: None, day: None, problem })
    }

    fn fault(&self, line: u64, problem: String) -> Fault {
        let day = self.day.as_ref().map(|day| (day.opening.shard, day.opening.date));
        Fault { line: Some(line), day, problem }
    }

    fn read(&mut self, text: &str) -> Result<Record, String> {
        let Line { n, record, check } = serde_json::from_str(text).map_err(|why| {
            let why = why.to_string();
            let cause = why.rsplit_once(" at line ").map_or(why.as_str(), |(cause, _)| cause);
            format!("not a record of an export, which has one JSON object a line: {cause:.200}")
        })?;
        let expected = self.numbering.line(record);
        if n != expected.n {
            return Err(format!(
                "expected record {} and found record {n}; a record was dropped, added or moved",
                expected.n
            ));
        }
        if check != expected.check {
            return Err(format!("record {n} was changed: it does not match its checksum"));
        }
        Ok(expected.record)
    }

    fn check(&mut self, record: Record) -> Result<(), String> {
        if self.has_ended {
            return Err(MISPLACED.into());
        }
        match record {
            Record::Header(header) => self.begin(header)?,
            Record::Opening(opening) => self.open(opening)?,
            Record::Journal(journal) => self.post(&journal)?,
            Record::Audit(record) => {
                let day = self.day.as_mut().ok_or(MISPLACED)?;
                day.hasher.audit(&record);
                day.has_audit_records = true;
                self.current.audit_records = self.current.audit_records.saturating_add(1);
            }
            Record::Closing(closing) => self.close(&closing)?,
            Record::End {} => {
                self.move_to(self.between_days()?.shards.saturating_add(1));
                self.has_ended = true;
            }
        }
        Ok(())
    }

    fn begin(&mut self, header: Header) -> Result<(), String> {
        if header.format != FORMAT {
            return Err(format!("format {:.40} is unknown; this is {FORMAT}", header.format));
        }
        if header.shards > SHARDS_MAX {
            return Err(format!("a cluster cannot have {} shards", header.shards));
        }
        self.header.replace(header).map_or(Ok(()), |_| Err(MISPLACED.into()))
    }

    fn between_days(&self) -> Result<&Header, &'static str> {
        self.header.as_ref().filter(|_| self.day.is_none()).ok_or(MISPLACED)
    }

    fn move_to(&mut self, shard: u16) {
        while self.done.len() < usize::from(shard) {
            self.done.push(std::mem::take(&mut self.current));
        }
    }

    fn open(&mut self, opening: Opening) -> Result<(), String> {
        let Header { shards, from, to, .. } = *self.between_days()?;
        let Opening { shard, date, previous_hash, .. } = opening;
        if shard > shards || usize::from(shard) < self.done.len() || !(from..=to).contains(&date) {
            return Err(format!("{date} of shard {shard} is out of order or out of range"));
        }
        self.move_to(shard);
        match self.current.last {
            None => {
                self.current.first = Some((date, previous_hash.0));
                self.balances = Balances::new(&opening.balances)?;
            }
            Some((before, hash)) if before < date && hash == previous_hash.0 => {
                self.balances.reconcile(&opening.balances)?;
            }
            Some((before, _)) => {
                return Err(format!(
                    "the chain of shard {shard} breaks between {before} and {date}"
                ));
            }
        }
        let (first_line, hasher) = (self.line, DayHasher::default());
        self.day = Some(Day { opening, first_line, hasher, has_audit_records: false });
        Ok(())
    }

    fn post(&mut self, journal: &Journal) -> Result<(), String> {
        let day = self.day.as_mut().filter(|day| !day.has_audit_records).ok_or(MISPLACED)?;
        let (id, at) = (journal.id.0, Time(journal.time_ms));
        let offset = self.header.as_ref().and_then(|header| Some(header.day_offset?.0));
        let date = Date::at_offset(at, offset.unwrap_or_default());
        if (id.shard, date.0) != (day.opening.shard, day.opening.date.day().into()) {
            return Err(format!("{id} belongs to another shard or date"));
        }
        day.hasher.journals((id.index, at), &journal.stored()?);
        for leg in &journal.legs {
            self.balances.post(&leg.currency, Side::Debit, leg.debit)?;
            self.balances.post(&leg.currency, Side::Credit, leg.credit)?;
        }
        self.current.journals = self.current.journals.saturating_add(1);
        Ok(())
    }

    fn close(&mut self, closing: &Closing) -> Result<(), String> {
        let (day, header) = self.day.as_mut().zip(self.header.as_ref()).ok_or(MISPLACED)?;
        self.balances.reconcile(&closing.balances)?;
        let hash = day.hasher.finish(header.shards, &day.opening, &closing.balances);
        if hash != closing.hash.0 {
            return Err(format!(
                "lines {} to {} do not match the day's seal: they hash to {hash}",
                day.first_line, self.line
            ));
        }
        if self.trusted.contains(&hash) {
            self.trusted.retain(|trusted| *trusted != hash);
            self.current.trusted_through = Some(day.opening.date);
        }
        self.current.unchecked_openings = self.balances.unchecked();
        self.current.last = Some((day.opening.date, hash));
        self.current.days = self.current.days.saturating_add(1);
        self.day = None;
        Ok(())
    }
}
