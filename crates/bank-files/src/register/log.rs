//! Keeps the records in bookmarks.
//!
//! Commit `n` is the bookmark `register/n`, so of two runs that have read the same commits only one can add the next. The
//! other plans again. Each commit carries the latest date so far, which lets a run find the recent ones by bisection.

use app::exit::{self, Failure};
use serde::{Deserialize, Serialize};

use super::known::Known;
use super::record::Record;
use super::watch::Watch;
use crate::day::Day;
use crate::mirror::{Blob, Mirror, each};

/// Each conflict means that another run has made progress.
const CONFLICTS_MAX: usize = 100;
/// Bounds a run's memory.
const RECORDS_MAX: usize = 4_000_000;
/// How far before its first open day a run looks for postings and movements.
const LOOKBACK_DAYS: i16 = 31;
/// Until a run has recorded what is open, anything as old as a hold can be.
const UNSURVEYED_DAYS: i16 = 400;

#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
struct Summary {
    latest: Day,
    first_day: Option<Day>,
    open_since: Option<Day>,
    #[serde(default)]
    watch: Watch,
}

#[derive(Serialize, Deserialize)]
struct Commit {
    summary: Summary,
    records: Blob,
}

pub(crate) struct Register<'a> {
    mirror: &'a Mirror,
    /// The first day that the run is about: that of its files, or of the oldest thing that is open.
    pub(crate) focus: Day,
    latest: Day,
    next: u64,
    conflicts: usize,
    pub(crate) known: Known,
}

impl<'a> Register<'a> {
    /// Opens the register for a run, and records whether the cluster was restored since the last one.
    pub(crate) async fn enter(mirror: &'a Mirror, first: Day) -> Result<Self, Failure> {
        let mut register = Self::open(mirror, first).await?;
        let watched = register.update(|known| {
            if let Some(watch) = known.watch.next(mirror) {
                known.add(Record::Watched(watch));
            }
        });
        watched.await?;
        Ok(register)
    }

    /// Reads what concerns `first` and later days, and all that is open.
    async fn open(mirror: &'a Mirror, first: Day) -> Result<Self, Failure> {
        let commit = async |number| mirror.need::<Commit>(&name(number)).await;
        let next = first_commit(mirror, None).await?;
        let summary = match next.checked_sub(1) {
            Some(last) => commit(last).await?.summary,
            None => Summary { open_since: Some(mirror.today()), ..Summary::default() },
        };
        let open_since = summary.open_since.unwrap_or(summary.latest.plus(-UNSURVEYED_DAYS));
        let focus = first.min(open_since).min(mirror.today());
        let from = focus.plus(-LOOKBACK_DAYS);
        let (mut known, mut count) = (Known::default(), 0);
        for commit in each(first_commit(mirror, Some(from)).await?..next, commit).await? {
            let records: Vec<Record> = mirror.blob(&commit.records).await?;
            count += records.len();
            if count > RECORDS_MAX {
                let cause =
                    format!("the bank account has more than {RECORDS_MAX} records since {from}");
                return Err(Failure::usage(cause).with_hint("leave out the oldest files"));
            }
            records.into_iter().for_each(|record| known.apply(record));
        }
        let (stretches, movements) = std::mem::take(&mut known.earlier).convert();
        stretches.into_iter().for_each(|it| known.apply(Record::Stated(it)));
        movements.into_iter().for_each(|it| known.apply(Record::Moved(it)));
        known.first_day = known.first_day.into_iter().chain(summary.first_day).min();
        (known.open_since, known.watch) = (Some(open_since), summary.watch);
        Ok(Self { mirror, focus, latest: summary.latest, next, conflicts: 0, known })
    }

    /// The day from which `known` is complete.
    pub(crate) const fn from(&self) -> Day {
        self.focus.plus(-LOOKBACK_DAYS)
    }

    /// Commits all that was added, or nothing. Returns false, with the register read again, if another run came first.
    pub(crate) async fn commit(&mut self) -> Result<bool, Failure> {
        let records = std::mem::take(&mut self.known.uncommitted);
        if records.is_empty() {
            return Ok(true);
        }
        // A run that reads a day's postings must also read what was decided about them, which was on that day or later.
        let dates = records.iter().filter_map(|record| match record {
            Record::Stated(stretch) => Some(stretch.days.1),
            Record::Moved(movement) => Some(movement.date),
            Record::Ordered { date, .. } => Some(*date),
            _ => None,
        });
        self.latest = dates.fold(self.latest.max(self.mirror.today()), Day::max);
        let Known { first_day, open_since, watch, .. } = self.known;
        let summary = Summary { latest: self.latest, first_day, open_since, watch };
        let records = self.mirror.put_blob(&records).await?;
        if self.mirror.put(&name(self.next), &Commit { summary, records }).await? {
            self.next += 1;
            return Ok(true);
        }
        if self.conflicts == CONFLICTS_MAX {
            let cause = "too many other runs are working on this bank account";
            return Err(Failure::new(exit::TEMPORARY, cause));
        }
        let conflicts = self.conflicts + 1;
        *self = Self { conflicts, ..Self::open(self.mirror, self.focus).await? };
        Ok(false)
    }

    /// Commits what `plan` adds. It runs again if another run has committed meanwhile.
    pub(crate) async fn update<T>(&mut self, plan: impl Fn(&mut Known) -> T) -> Result<T, Failure> {
        loop {
            let result = plan(&mut self.known);
            if self.commit().await? {
                return Ok(result);
            }
        }
    }

    /// Whether another run has committed since this one read the register. If so, reads it again.
    pub(crate) async fn refresh(&mut self) -> Result<bool, Failure> {
        let is_stale = self.mirror.has(&name(self.next)).await?;
        if is_stale {
            *self =
                Self { conflicts: self.conflicts, ..Self::open(self.mirror, self.focus).await? };
        }
        Ok(is_stale)
    }
}

fn name(number: u64) -> String {
    format!("register/{number}")
}

/// The first commit that reaches the date, or else the first that does not exist yet.
async fn first_commit(mirror: &Mirror, date: Option<Day>) -> Result<u64, Failure> {
    let (mut low, mut high) = (0, None);
    while high != Some(low) {
        let probe = high.map_or(low * 2, |high| u64::midpoint(low, high));
        match mirror.get::<Commit>(&name(probe)).await? {
            Some(commit) if date.is_none_or(|date| commit.summary.latest < date) => low = probe + 1,
            _ => high = Some(probe),
        }
    }
    Ok(low)
}
