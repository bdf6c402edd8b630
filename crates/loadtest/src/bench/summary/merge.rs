//! Merges the runs of several generators on one cluster into one summary and one report.
//!
//! Each generator has its own accounts, so their counts and checks add up.

use std::path::Path;
use std::time::Duration;

use super::{Latency, Summary};
use crate::bench::environment::Environment;
use crate::bench::files::Files;
use crate::bench::page;
use crate::bench::slo::Objective;
use crate::bench::tally::{SLOWEST, per_second};
use crate::bench::timings::{Timings, add_counts};
use crate::verify::Verdict;
use app::exit::Failure;
use app::output::Screen;

/// Writes the merged run to `out`. Each run comes with the verdict on its saved files.
pub(crate) fn merge(
    checked: Vec<(Files, Verdict)>,
    out: Option<&Path>,
    screen: Screen,
) -> Result<(), Failure> {
    let (summary, files) = write(checked, out)?;
    screen.show(&summary)?;
    screen.say(format_args!("report     {}/report.html", files.dir().display()));
    summary.conclude()
}

pub(in crate::bench) fn write(
    checked: Vec<(Files, Verdict)>,
    out: Option<&Path>,
) -> Result<(Summary, Files), Failure> {
    let mut runs = Vec::new();
    for (files, offline) in checked {
        let timings: Timings = files.read_json("timings.json")?;
        let mut summary: Summary = files.read_json("summary.json")?;
        // The run's own verdict includes the offline checks, unless its files have changed since.
        if !offline.ok && !summary.verdict.is_violated() {
            summary.verdict = offline;
        }
        summary.generators = vec![files.dir().display().to_string()];
        runs.push((summary, timings));
    }
    runs.sort_by_key(|(summary, _)| (summary.started_ms, summary.seed));
    for ((earlier, _), (later, _)) in runs.iter().zip(runs.iter().skip(1)) {
        if let Some(why) = earlier.conflict(later) {
            let [one, other] = [earlier, later].map(|run| run.generators.concat());
            return Err(Failure::usage(format!("cannot merge {one} and {other}: {why}")));
        }
    }
    let (mut runs, mut timings) = (runs.into_iter(), Timings::default());
    let (mut summary, first) = runs.next().ok_or_else(|| Failure::usage("name a run"))?;
    timings.add(first, 0);
    for (other, more) in runs {
        let offset_ms = other.started_ms.saturating_sub(summary.started_ms);
        timings.add(more, offset_ms);
        summary.add(other, offset_ms);
    }
    let slo: Result<Vec<Objective>, _> = summary.slo.iter().map(|text| text.parse()).collect();
    let summary = summary.measured(&timings).judged(&slo.map_err(Failure::usage)?);

    let files = Files::create(out, "merged")?;
    files.write_json("summary.json", &summary)?;
    let page = page::write(&summary, &timings, &[], &Environment::gather(files.dir()))?;
    files.write("report.html", page.as_bytes())?;
    Ok((summary, files))
}

fn add(sum: &mut u64, more: u64) {
    *sum = sum.saturating_add(more);
}

impl Summary {
    /// Why a run that started later cannot be added to this one.
    fn conflict(&self, later: &Self) -> Option<&'static str> {
        let shape = |run: &Self| {
            let phases: Vec<u64> = run.phases.iter().map(|phase| phase.at_ms / 1_000).collect();
            (run.workload.clone(), run.mix.clone(), run.shards, run.rate.is_some(), phases)
        };
        let offset = Duration::from_millis(later.started_ms.saturating_sub(self.started_ms));
        if self.nodes.or(later.nodes).is_some() {
            Some("a run started its own cluster; give each generator --cluster")
        } else if offset.is_zero() && self.seed == later.seed {
            Some("they have the same start and seed; name each run once")
        } else if self.node_addresses != later.node_addresses {
            Some(
                "their gateways report different nodes; give each generator a gateway of one cluster",
            )
        } else if shape(self) != shape(later) {
            Some("their workloads, shards or phases differ; give each generator the same flags")
        } else if offset > self.length() {
            Some("they did not run at the same time; give each generator the same --start-at")
        } else {
            None
        }
    }

    fn add(&mut self, other: Self, offset_ms: u64) {
        let end = other.length().saturating_add(Duration::from_millis(offset_ms));
        self.duration_s = self.length().max(end).as_secs_f64();
        self.connections = self.connections.saturating_add(other.connections);
        self.generator_threads = self.generator_threads.saturating_add(other.generator_threads);
        self.accounts = self.accounts.saturating_add(other.accounts);
        self.pause_max_us = self.pause_max_us.max(other.pause_max_us);
        self.overrun_ms = self.overrun_ms.max(other.overrun_ms);
        add(&mut self.offered, other.offered);
        add(&mut self.unsent, other.unsent);
        add(&mut self.requests, other.requests);
        add(&mut self.calm_requests, other.calm_requests);
        add(&mut self.attempts, other.attempts);
        add(&mut self.posted, other.posted);
        add(&mut self.retries, other.retries);
        add(&mut self.not_done, other.not_done);
        add(&mut self.unknown, other.unknown);
        for (sum, more) in [
            (&mut self.rate, other.rate),
            (&mut self.envelopes, other.envelopes),
            (&mut self.envelopes_timed, other.envelopes_timed),
            (&mut self.views, other.views),
            (&mut self.views_unanswered, other.views_unanswered),
        ] {
            *sum = sum.zip(more).map(|(sum, more)| sum.saturating_add(more));
        }
        add_counts(&mut self.rejected, other.rejected);
        add_counts(&mut self.failed, other.failed);
        for (sum, phase) in self.phases.iter_mut().zip(other.phases) {
            add(&mut sum.rate, phase.rate);
            add(&mut sum.ended, phase.ended);
            add(&mut sum.unsent, phase.unsent);
            add(&mut sum.shed, phase.shed);
            add(&mut sum.posted_per_s, phase.posted_per_s);
        }
        let sizes = self.share_sizes.iter_mut().zip(other.share_sizes);
        let expected = self.share_sizes_expected.iter_mut().zip(other.share_sizes_expected);
        sizes.chain(expected).for_each(|(sum, more)| add(sum, more));
        if let Some((sum, more)) = self.expiry.as_mut().zip(other.expiry) {
            add(&mut sum.envelopes, more.envelopes);
            sum.claimed = sum.claimed.saturating_add(more.claimed);
            sum.refunded = sum.refunded.saturating_add(more.refunded);
        }
        if let Some((sum, more)) = self.sends.as_mut().zip(other.sends) {
            sum.add(more);
        }
        if let Some((sum, more)) = self.crowd.as_mut().zip(other.crowd) {
            sum.add(more);
        }
        if let Some((sum, more)) = self.feed.as_mut().zip(other.feed) {
            sum.add(more);
        }
        self.trickle.extend(other.trickle);
        self.recovery_ms =
            self.recovery_ms.zip(other.recovery_ms).map(|(one, other)| one.max(other));
        for mut slow in other.slowest {
            add(&mut slow.at_ms, offset_ms);
            self.slowest.push(slow);
        }
        self.generators.extend(other.generators);
        let number = self.generators.len();
        self.cpu_s.extend(other.cpu_s.into_iter().map(|(it, cpu)| (format!("{it} {number}"), cpu)));
        self.steered.extend(other.steered);
        self.slo.extend(other.slo);
        self.slo.sort();
        self.slo.dedup();
        self.verdict.merge(other.verdict);
    }

    /// Computes the figures that cannot be added.
    fn measured(mut self, timings: &Timings) -> Self {
        let length_ms = u64::try_from(self.length().as_millis()).unwrap_or(u64::MAX);
        self.posted_per_s = per_second(self.posted, length_ms);
        self.attempts_per_s = per_second(self.attempts, length_ms);
        self.latency_us = Latency::of(&timings.all.histogram());
        self.latency_us_beside = Latency::of_any(&timings.beside.histogram());
        self.latency_us_views = Latency::of_any(&timings.views.histogram());
        for (phase, buckets) in self.phases.iter_mut().zip(&timings.phases) {
            phase.latency_us = Latency::of(&buckets.histogram());
        }
        self.slowest.sort_by_key(|slow| std::cmp::Reverse(slow.took_us));
        self.slowest.truncate(SLOWEST);
        let flood = timings.flood.histogram();
        if flood.is_empty() { self } else { self.of_flood(&flood) }
    }
}
