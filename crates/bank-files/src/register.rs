//! The register: an append-only log of what the bank has reported, and of what was decided about it.
//!
//! Commit `n` is the bookmark `register/n`, so of two runs that have read the same commits only one can add the next. The
//! other plans again. Each commit carries the latest date so far, which lets a run find the recent ones by bisection.
//!
//! The records are stored as JSON: add only optional fields.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use app::exit::{self, Failure};
use serde::{Deserialize, Serialize};

use crate::day::Day;
use crate::mirror::{Blob, Mirror, each};
use crate::statement::{Format, Span};

/// Each conflict means that another run has made progress.
const CONFLICTS_MAX: usize = 100;
/// Bounds a run's memory.
const RECORDS_MAX: usize = 4_000_000;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Record {
    Covered(Coverage),
    Seen(Sighting),
    Decided(Decision),
    /// The decision moved no money and never will, so another may be made.
    Withdrawn(Decision),
    Ordered {
        order: String,
        date: Day,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Coverage {
    pub(crate) span: Span,
    pub(crate) format: Format,
    pub(crate) number: Option<u64>,
}

/// How one file describes a *movement*: one booking at the bank. Its texts are squeezed.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Sighting {
    /// The date and a serial number, such as `2026-03-02.0007`.
    pub(crate) movement: String,
    pub(crate) format: Format,
    pub(crate) date: Day,
    pub(crate) value_date: Day,
    pub(crate) has_booking_date: bool,
    pub(crate) span: Option<Span>,
    pub(crate) amount: i128,
    pub(crate) fingerprint: String,
    pub(crate) bank_reference: String,
    pub(crate) end_to_end: String,
    pub(crate) party_account: String,
    pub(crate) text: String,
    /// The description may be that of another movement, so no rule may act on it.
    pub(crate) is_doubtful: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Decision {
    /// A movement, or `MOVEMENT/PART` for one payment of a batch.
    pub(crate) item: String,
    pub(crate) attempt: u32,
    pub(crate) amount: i128,
    pub(crate) action: Action,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Action {
    /// The books have it already.
    Match {
        posting: String,
        date: Day,
    },
    Book {
        account: String,
        memo: String,
        value_date: Option<Day>,
    },
    /// It pays or returns the payout or payment order with this reference.
    Settle {
        reference: String,
    },
}

pub(crate) fn movement_of(item: &str) -> &str {
    item.split('/').next().unwrap_or(item)
}

/// What the records say. It is complete from the date that the register was opened with.
#[derive(Debug, Default)]
pub(crate) struct Known {
    pub(crate) coverage: BTreeSet<Coverage>,
    pub(crate) movements: BTreeMap<String, Vec<Sighting>>,
    pub(crate) decisions: BTreeMap<String, Decision>,
    pub(crate) orders: BTreeMap<String, Day>,
    attempts: HashMap<String, u32>,
    uncommitted: Vec<Record>,
    summary: Summary,
}

#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
struct Summary {
    latest: Day,
    /// Kept so that a gap is noticed however long it is.
    last_covered: Option<Coverage>,
}

impl Known {
    pub(crate) fn add(&mut self, record: Record) {
        self.uncommitted.push(record.clone());
        self.apply(record);
    }

    pub(crate) fn decide(&mut self, item: &str, amount: i128, action: Action) {
        let attempt = self.attempts.get(item).copied().unwrap_or(0);
        self.add(Record::Decided(Decision { item: item.to_owned(), attempt, amount, action }));
    }

    pub(crate) fn decisions_of(&self, movement: &str) -> impl Iterator<Item = &Decision> {
        self.decisions.range(movement.to_owned()..format!("{movement}0")).map(|(_, it)| it)
    }

    /// The movements that were first reported for one of these days.
    pub(crate) fn between(&self, from: Day, to: Day) -> impl Iterator<Item = &[Sighting]> {
        self.movements.range(from.to_string()..format!("{to}/")).map(|(_, it)| it.as_slice())
    }

    pub(crate) fn spans_on(&self, date: Day) -> impl Iterator<Item = Span> {
        self.coverage.iter().map(|it| it.span).filter(move |span| span.date == date)
    }

    /// The day on which an item enters the bank's balance.
    pub(crate) fn date_of(&self, item: &str) -> Option<Day> {
        let mut sightings = self.movements.get(movement_of(item)).into_iter().flatten();
        sightings.find_map(|it| Some(it.span?.date)).or_else(|| Day::parse(item).ok())
    }

    fn apply(&mut self, record: Record) {
        let Summary { latest, last_covered } = &mut self.summary;
        match record {
            Record::Covered(new) => {
                *latest = new.span.date.max(*latest);
                *last_covered =
                    last_covered.filter(|it| it.span.date > new.span.date).or(Some(new));
                self.coverage.insert(new);
            }
            Record::Seen(sighting) => {
                *latest = sighting.date.max(*latest);
                self.movements.entry(sighting.movement.clone()).or_default().push(sighting);
            }
            Record::Decided(decision) => {
                // A run that reads the posting must also read that it is taken.
                if let Action::Match { date, .. } = decision.action {
                    *latest = date.max(*latest);
                }
                self.attempts.insert(decision.item.clone(), decision.attempt + 1);
                self.decisions.insert(decision.item.clone(), decision);
            }
            Record::Withdrawn(decision) => {
                if self.decisions.get(&decision.item) == Some(&decision) {
                    self.decisions.remove(&decision.item);
                }
            }
            Record::Ordered { order, date } => {
                *latest = date.max(*latest);
                self.orders.insert(order, date);
            }
        }
    }
}

#[derive(Serialize, Deserialize)]
struct Commit {
    summary: Summary,
    records: Blob,
}

pub(crate) struct Register<'a> {
    mirror: &'a Mirror,
    from: Day,
    next: u64,
    pub(crate) known: Known,
}

impl<'a> Register<'a> {
    pub(crate) async fn open(mirror: &'a Mirror, from: Day) -> Result<Self, Failure> {
        let next = first_commit(mirror, None).await?;
        let first = first_commit(mirror, Some(from)).await?.min(next);
        let commit = async |number| mirror.need::<Commit>(&name(number)).await;
        let (mut known, mut count) = (Known::default(), 0);
        if let Some(before) = first.checked_sub(1) {
            known.summary = commit(before).await?.summary;
            known.coverage.extend(known.summary.last_covered);
        }
        for commit in each(first..next, commit).await? {
            let records: Vec<Record> = mirror.blob(&commit.records).await?;
            count += records.len();
            if count > RECORDS_MAX {
                let cause =
                    format!("the bank account has more than {RECORDS_MAX} records since {from}");
                return Err(Failure::usage(cause).with_hint("leave out the oldest files"));
            }
            records.into_iter().for_each(|record| known.apply(record));
        }
        Ok(Self { mirror, from, next, known })
    }

    /// Commits all that `plan` adds, or nothing. It runs again if another run has committed meanwhile.
    pub(crate) async fn update<T>(&mut self, plan: impl Fn(&mut Known) -> T) -> Result<T, Failure> {
        for _ in 0..CONFLICTS_MAX {
            let result = plan(&mut self.known);
            let records = std::mem::take(&mut self.known.uncommitted);
            if records.is_empty() {
                return Ok(result);
            }
            let records = self.mirror.put_blob(&records).await?;
            if self
                .mirror
                .put(&name(self.next), &Commit { summary: self.known.summary, records })
                .await?
            {
                self.next += 1;
                return Ok(result);
            }
            *self = Self::open(self.mirror, self.from).await?;
        }
        Err(Failure::new(exit::TEMPORARY, "too many other runs are working on this bank account"))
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
