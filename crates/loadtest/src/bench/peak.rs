//! `--find-peak`: searches for the highest rate that is sustained and meets the objectives.
//!
//! Each trial is a whole run with its own verdict. The rate doubles or halves until one trial has
//! passed and one has failed, and then the gap between them is bisected.

use std::path::PathBuf;

use serde::Serialize;

use super::args::RATE_MAX;
use super::environment::Environment;
use super::page;
use super::plan::Plan;
use super::run::Stage;
use super::summary::Summary;
use super::watch::ms;
use app::exit::Failure;
use app::output::{Paint, Show};

/// Enough for a first rate that is wrong by a factor of a hundred.
const TRIALS_MAX: usize = 12;

/// The search ends when the gap is a twentieth of the rate. Equal runs differ by more than that.
const GAP_PARTS: u64 = 20;

/// `peak.json`.
#[derive(Debug, Default, Serialize)]
pub(super) struct Peak {
    /// The highest `--rate` that passed.
    rate: Option<u64>,
    /// The lowest that failed.
    failed_rate: Option<u64>,
    /// The directory of the run at the peak.
    pub(super) run: Option<PathBuf>,
    trials: Vec<Trial>,
}

#[derive(Debug, Serialize)]
struct Trial {
    rate: u64,
    posted_per_s: u64,
    p99_us: u64,
    /// Why it failed. Empty if it passed.
    missed: Vec<String>,
}

/// Runs the trials with `perform`. Returns the search, and the summary of the run at the peak.
pub(super) fn find(
    stage: &Stage<'_>,
    perform: impl Fn(&Stage<'_>) -> Result<Summary, Failure>,
) -> Result<(Peak, Option<Summary>), Failure> {
    let run = |name: &str, rate| {
        let (plan, files) = (Plan { rate, ..stage.plan.clone() }, stage.files.within(name)?);
        let summary = perform(&Stage { plan: &plan, files: &files, ..*stage })?;
        if summary.verdict.is_violated() {
            stage.screen.show(&summary)?;
            crate::verify::conclude(&summary.verdict)?;
        }
        Ok::<_, Failure>((summary, files))
    };
    let mut next = stage.plan.rate;
    if next.is_none() {
        next = Some(run("closed-loop", None)?.0.attempts_per_s.clamp(1, RATE_MAX));
    }
    let (mut peak, mut best) = (Peak::default(), None);
    let environment = Environment::gather(stage.files.dir());
    while let Some(rate) = next {
        let (summary, files) = run(&format!("rate-{rate}"), Some(rate))?;
        // A lower rate cannot cure a missed least value, so those are judged only at the peak.
        let limits = stage.plan.slo.iter().filter(|objective| objective.is_upper_bound());
        let mut missed: Vec<String> = limits.filter_map(|it| it.missed(&summary)).collect();
        missed.extend(summary.shortfalls.iter().cloned());
        missed.extend((!summary.verdict.ok).then(|| "the verdict is undecided".to_owned()));
        let (posted_per_s, p99_us) = (summary.posted_per_s, summary.latency_us.p99);
        let trial = Trial { rate, posted_per_s, p99_us, missed };
        stage.screen.say(format_args!("{}", trial.line()));
        if trial.missed.is_empty() {
            (peak.run, best) = (Some(files.dir().to_owned()), Some(summary));
        }
        next = peak.record(trial);
        stage.files.write_json("peak.json", &peak)?;
        let page = page::write_peak(&peak, stage.plan, &environment)?;
        stage.files.write("report.html", page.as_bytes())?;
    }
    Ok((peak, best))
}

impl Peak {
    /// Returns the next rate to try.
    fn record(&mut self, trial: Trial) -> Option<u64> {
        let bound = if trial.missed.is_empty() { &mut self.rate } else { &mut self.failed_rate };
        *bound = Some(trial.rate);
        self.trials.push(trial);
        let next = match (self.rate, self.failed_rate) {
            (Some(low), Some(high)) => {
                (high.abs_diff(low) > (low / GAP_PARTS).max(1)).then(|| low.midpoint(high))?
            }
            (Some(low), None) => low.saturating_mul(2),
            (None, high) => high? / 2,
        };
        ((1..=RATE_MAX).contains(&next) && self.trials.len() < TRIALS_MAX).then_some(next)
    }
}

impl Trial {
    fn line(&self) -> String {
        let Self { rate, posted_per_s, p99_us, missed } = self;
        let result = if missed.is_empty() { "passed".to_owned() } else { missed.join("; ") };
        let p99 = ms(*p99_us);
        format!("trial      {rate:>9}/s  posted {posted_per_s:>8}/s  p99 {p99:>8} ms  {result}")
    }
}

impl Show for Peak {
    fn text(&self, paint: Paint) -> String {
        let mut lines: Vec<String> = self.trials.iter().map(Trial::line).collect();
        lines.push(paint.bold(&match (self.rate, self.failed_rate) {
            (Some(rate), Some(failed)) => format!("peak       {rate:>9}/s; {failed}/s failed"),
            (Some(rate), None) => format!("peak       at least {rate}/s; no trial failed"),
            (None, _) => "peak       not found".to_owned(),
        }));
        lines.join("\n")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn search(first: u64, capacity: u64) -> Peak {
        let (mut peak, mut next) = (Peak::default(), Some(first));
        while let Some(rate) = next {
            let missed = (rate > capacity).then(String::new).into_iter().collect();
            next = peak.record(Trial { rate, posted_per_s: 0, p99_us: 0, missed });
        }
        peak
    }

    #[test]
    fn the_search_ends_within_five_percent_below_the_capacity() {
        for first in [1_000, 70_000, 70_001, 5_000_000] {
            let found = search(first, 70_000).rate.unwrap();
            assert!((66_500..=70_000).contains(&found), "from {first}: {found}");
        }
        assert_eq!([search(8, 3).rate, search(8, 0).rate], [Some(3), None]);
        let unbounded = search(1, u64::MAX);
        assert_eq!((unbounded.trials.len(), unbounded.failed_rate), (TRIALS_MAX, None));
    }
}
