//! The report of one run, and the summary of many.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use crate::draw::Draw;
use crate::faults::Fault;

/// A run counts only with this many requests that have an outcome, and this many kinds of fault
/// that took effect.
const ACKNOWLEDGED_MIN: u64 = 300;
const KINDS_MIN: usize = 3;

#[derive(Clone, Debug)]
pub struct Report {
    pub seed: u64,
    pub draw: Draw,
    /// The violations. Empty if the run passed.
    pub broken: Vec<String>,
    /// Requests that have an outcome.
    pub acknowledged: u64,
    /// Replies that replayed an outcome.
    pub replayed: u64,
    pub in_sessions: u64,
    /// Requests that were abandoned as certainly not done.
    pub given_up: u64,
    pub reads: u64,
    pub leader_changes: u64,
    pub splits: u64,
    pub merges: u64,
    /// How often each kind of fault took effect.
    pub bites: BTreeMap<Fault, u64>,
    /// The count of each ending of the later workloads, under names like `top-up:done`.
    pub ends: BTreeMap<String, u64>,
    /// The hash of the trace.
    pub trace: u128,
    pub events: u64,
    /// The run's duration in simulated time.
    pub elapsed: Duration,
    /// Under a lasting fault, or with zones: the duration of the slowest payment.
    pub longest_payment: Duration,
    /// With zones: the longest time from a healing until all leaders were home.
    pub longest_return: Duration,
}

impl Report {
    /// Whether the run had enough requests and faults to prove anything.
    #[must_use]
    pub fn counts(&self) -> bool {
        if self.draw.lasting.is_some() || self.draw.zones.is_some() {
            let has_regrouped = self.splits > 0 || self.merges > 0;
            return self.longest_payment > Duration::ZERO
                && has_regrouped == self.draw.faults.contains(&Fault::Regroup);
        }
        self.acknowledged >= ACKNOWLEDGED_MIN
            && self.bites.len() >= KINDS_MIN
            && self.leader_changes > 0
    }

    #[must_use]
    pub fn to_json(&self) -> String {
        let bites: BTreeMap<&str, u64> =
            self.bites.iter().map(|(fault, count)| (fault.name(), *count)).collect();
        serde_json::json!({
            "seed": self.seed,
            "draw": self.draw.to_string(),
            "trace": format!("{:032x}", self.trace),
            "events": self.events,
            "acknowledged": self.acknowledged,
            "replayed": self.replayed,
            "in_sessions": self.in_sessions,
            "given_up": self.given_up,
            "reads": self.reads,
            "leader_changes": self.leader_changes,
            "splits": self.splits,
            "merges": self.merges,
            "simulated_ms": u64::try_from(self.elapsed.as_millis()).unwrap_or(u64::MAX),
            "counts": self.counts(),
            "bites": bites,
            "ends": self.ends,
            "broken": self.broken,
        })
        .to_string()
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { seed, draw, acknowledged, replayed, reads, leader_changes, .. } = self;
        let kinds = self.bites.len();
        write!(f, "seed {seed}: trace {:032x}, {} events, ", self.trace, self.events)?;
        write!(f, "{acknowledged} acknowledged, {replayed} replayed, ")?;
        write!(f, "{} in sessions, {} given up, {reads} reads, ", self.in_sessions, self.given_up)?;
        write!(f, "{kinds} kinds of fault, {leader_changes} changes of leader, ")?;
        write!(f, "{} splits, {} merges, ", self.splits, self.merges)?;
        write!(f, "{} s", self.elapsed.as_secs())?;
        for (end, count) in &self.ends {
            write!(f, ", {count} {end}")?;
        }
        if draw.zones.is_some() {
            write!(f, ", leaders home after {} ms", self.longest_return.as_millis())?;
        }
        if draw.lasting.is_some() || draw.zones.is_some() {
            write!(f, ", longest payment {} ms", self.longest_payment.as_millis())?;
        }
        if !self.counts() {
            write!(f, "; does not count")?;
        }
        for what in &self.broken {
            write!(f, "\n  {what}")?;
        }
        if !self.broken.is_empty() {
            write!(f, "\n  again: sim --seed {seed} --print --draw '{draw}'")?;
        }
        Ok(())
    }
}

/// The totals of many runs.
#[derive(Clone, Debug, Default)]
pub struct Summary {
    pub seeds: u64,
    /// The runs that count: see [`Report::counts`].
    pub counted: u64,
    /// The runs with a violation.
    pub failed: u64,
    pub acknowledged: u64,
    pub in_sessions: u64,
    pub splits: u64,
    pub merges: u64,
    /// The count of each ending of the later workloads.
    pub ends: BTreeMap<String, u64>,
    /// For each kind of fault: the runs that enabled it, the runs in which it took effect, and its
    /// total count.
    faults: BTreeMap<Fault, [u64; 3]>,
    simulated: Duration,
}

impl Summary {
    pub fn add(&mut self, report: &Report) {
        let more = |count: &mut u64, by: u64| *count = count.saturating_add(by);
        more(&mut self.seeds, 1);
        more(&mut self.counted, u64::from(report.counts()));
        more(&mut self.failed, u64::from(!report.broken.is_empty()));
        more(&mut self.acknowledged, report.acknowledged);
        more(&mut self.in_sessions, report.in_sessions);
        more(&mut self.splits, report.splits);
        more(&mut self.merges, report.merges);
        self.simulated = self.simulated.saturating_add(report.elapsed);
        for (end, count) in &report.ends {
            more(self.ends.entry(end.clone()).or_default(), *count);
        }
        for fault in &report.draw.faults {
            let bites = report.bites.get(fault).copied().unwrap_or(0);
            let [drawn, bitten, times] = self.faults.entry(*fault).or_default();
            more(drawn, 1);
            more(bitten, u64::from(bites > 0));
            more(times, bites);
        }
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            seeds, counted, failed, acknowledged, in_sessions, ends, faults, simulated, ..
        } = self;
        writeln!(f, "fault               drawn   bitten    times")?;
        for (fault, [drawn, bitten, times]) in faults {
            writeln!(f, "{:<18} {drawn:>6} {bitten:>8} {times:>8}", fault.name())?;
        }
        for (end, count) in ends {
            writeln!(f, "{end:<34} {count:>8}")?;
        }
        write!(f, "{seeds} seeds, {counted} count, {failed} failed; ")?;
        write!(f, "{acknowledged} acknowledged, {in_sessions} outcomes in sessions, ")?;
        write!(f, "{} splits, {} merges, ", self.splits, self.merges)?;
        write!(f, "{} simulated seconds", simulated.as_secs())
    }
}
