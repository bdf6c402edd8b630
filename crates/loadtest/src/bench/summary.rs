//! `summary.json`: a run's measurements and verdict.

pub(super) mod merge;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hdrhistogram::Histogram;
use ledger::Currency;
use serde::{Deserialize, Serialize};

use super::args::flag;
use super::baseline::{Baseline, Comparison};
use super::books::Conserved;
use super::chaos::{Fault, InjectedFault};
use super::config::Mix;
use super::feed::FeedReport;
use super::load::Load;
use super::mass::MassReport;
use super::plan::{Plan, Target, Until};
use super::recovery;
use super::rhythm::{Part, SURGE};
use super::risk::Judged;
use super::rush::{Crowd, Expiry, Rush, Sends};
use super::slo::Objective;
use super::stages::StageLatency;
use super::steering::{self, Steered};
use super::tally::{Slow, per_second};
use super::trickle;
use super::usage::Usage;
use super::watch::{Leader, Seen, ms};
use super::work::Work;
use crate::verify::Verdict;
use app::exit::Failure;
use app::output::{Paint, Show, money};

const SCHEMA: u32 = 1;

/// A run has kept up if it ends within this time of its plan, and leaves out at most one request in
/// [`LEFT_OUT_ONE_IN`]. Even an idle cluster misses those that are due in the last moment.
const OVERRUN_MAX_MS: u64 = 1_000;
const LEFT_OUT_ONE_IN: u64 = 100;

/// Fields may be added, but never renamed. Only those that can be merged are read back.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Summary {
    schema: u32,
    workload: String,
    seed: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    mix: Option<Mix>,
    /// The directories of the runs that were merged into this one.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    generators: Vec<String>,
    /// When the load started, as Unix time.
    pub(super) started_ms: u64,
    duration_s: f64,
    /// The planned duration. Absent with `--count`.
    #[serde(skip_serializing_if = "Option::is_none")]
    planned_s: Option<f64>,
    /// The first part of the run, which no latency includes.
    #[serde(skip_serializing_if = "Option::is_none")]
    warm_up_s: Option<f64>,
    /// How long after its planned end an open loop got its last answer.
    overrun_ms: u64,
    nodes: Option<u8>,
    shards: u16,
    /// The number of groups at the start.
    groups: Option<u16>,
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    node_addresses: BTreeSet<String>,
    node_threads: Option<u16>,
    gateway_threads: Option<u16>,
    generator_threads: usize,
    batch: usize,
    connections: usize,
    inflight: usize,
    accounts: u32,
    door: String,
    keys: String,
    hot_percent: u8,
    /// `open` or `closed`.
    r#loop: String,
    rate: Option<u64>,
    #[serde(skip_deserializing)]
    sync: Option<&'static str>,
    /// Requests that were due: `requests` and `unsent`.
    offered: u64,
    /// Requests that were dropped in a surge, or still waited in the generator at the end. No latency includes them.
    pub(super) unsent: u64,
    /// Each request ended as posted, rejected, not done or unknown.
    requests: u64,
    /// All attempts, including retries and those without a response.
    attempts: u64,
    posted: u64,
    rejected: BTreeMap<String, u64>,
    failed: BTreeMap<String, u64>,
    pub(super) retries: u64,
    not_done: u64,
    pub(super) unknown: u64,
    pub(super) posted_per_s: u64,
    pub(super) attempts_per_s: u64,
    pub(super) latency_us: Latency,
    /// The latency of transfers that did not pay the hot merchant.
    #[serde(skip_serializing_if = "Option::is_none")]
    latency_us_beside: Option<Latency>,
    /// The latency of requests that no fault delayed. Absent without faults.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) latency_us_calm: Option<Latency>,
    /// The number of requests that no fault delayed.
    calm_requests: u64,
    /// The latency of envelope views that no fault delayed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) latency_us_views: Option<Latency>,
    /// The latency of the sends of `new-years-eve` that no fault delayed. A merged run has none.
    #[serde(skip_serializing_if = "Option::is_none", skip_deserializing)]
    latency_us_sends: Option<Latency>,
    /// The run's phases, if it has several. Those of a mass event exclude requests that a fault
    /// delayed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    phases: Vec<Phase>,
    /// How long after `--surge` latency was normal again. Absent if it never was.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) recovery_ms: Option<u64>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) trickle: Vec<trickle::Line>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) feed: Option<FeedReport>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) crowd: Option<Crowd>,
    #[serde(skip_serializing_if = "Option::is_none", skip_deserializing)]
    pub(super) mass_event: Option<MassReport>,
    #[serde(skip_serializing_if = "Option::is_none", skip_deserializing)]
    flood: Option<Flood>,
    /// Latency by stage, from the metrics of a cluster that the run started.
    #[serde(skip_serializing_if = "Vec::is_empty", skip_deserializing)]
    stages: Vec<StageLatency>,
    /// The nodes' waits of over 250 ms, by cause.
    #[serde(skip_serializing_if = "Vec::is_empty", skip_deserializing)]
    stalls: Vec<StageLatency>,
    /// The slowest requests, slowest first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    slowest: Vec<Slow>,
    /// The longest time for which a shard left waiting requests unanswered.
    pub(super) pause_max_us: u64,
    /// Envelopes sent.
    #[serde(skip_serializing_if = "Option::is_none")]
    envelopes: Option<u64>,
    /// Those of them that were sent after the clock started.
    #[serde(skip_serializing_if = "Option::is_none")]
    envelopes_timed: Option<u64>,
    /// How the envelopes of `new-years-eve` were authorized.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) sends: Option<Sends>,
    #[serde(skip_serializing_if = "Option::is_none", skip_deserializing)]
    pub(super) risk_engine: Option<Judged>,
    /// Envelope reads.
    #[serde(skip_serializing_if = "Option::is_none")]
    views: Option<u64>,
    /// Views that were due, and failed or were never sent.
    #[serde(skip_serializing_if = "Option::is_none")]
    views_unanswered: Option<u64>,
    /// The histogram of share sizes, in tenths of the mean share.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) share_sizes: Vec<u64>,
    /// The same histogram for shares that the bench drew by the same rule.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) share_sizes_expected: Vec<u64>,
    /// The results of the expiry test of `spring-festival`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) expiry: Option<Expiry>,
    /// Where the money of the whole cluster was at the end, by currency.
    #[serde(skip_deserializing)]
    pub(super) conservation: Vec<Conserved>,
    /// The number of checkouts, offers, repayments or wallet operations by final state.
    #[serde(skip_serializing_if = "BTreeMap::is_empty", skip_deserializing)]
    ended: BTreeMap<&'static str, u64>,
    rss_bytes_max: BTreeMap<String, u64>,
    disk_bytes: BTreeMap<String, u64>,
    cpu_s: BTreeMap<String, f64>,
    #[serde(skip_serializing_if = "Option::is_none", skip_deserializing)]
    node_work: Option<Work>,
    /// The traffic of the whole machine, if the run started the cluster.
    #[serde(skip_serializing_if = "Option::is_none")]
    loopback_bytes: Option<u64>,
    checkpoints: Option<u64>,
    history_indexed: Option<u64>,
    #[serde(skip_deserializing)]
    leaders: Vec<Leader>,
    #[serde(skip_deserializing)]
    faults: Vec<InjectedFault>,
    /// From a leader kill to the next success on its shard. Absent unless there was a kill, and a success after each.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) failover_us: Option<Latency>,
    /// The key presses during the run. `rate`, `planned_s` and the phases' rates still show the
    /// plan.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) steered: Vec<Steered>,
    #[serde(skip_serializing_if = "Option::is_none", skip_deserializing)]
    baseline: Option<Comparison>,
    /// The ways in which the offered load was not served.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) shortfalls: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    slo: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    slo_missed: Vec<String>,
    pub(super) verdict: Verdict,
    #[serde(skip)]
    calm: Latency,
    #[serde(skip)]
    failovers: Vec<u64>,
}

/// A flooded account's requests. They count in the run's totals and in the rate of its phase, but not in the phase's latency.
#[derive(Clone, Copy, Debug, Serialize)]
struct Flood {
    /// Requests that had a final outcome.
    ended: u64,
    latency_us: Latency,
    /// The other accounts' p99 during the flood, as a percentage of their p99 before it.
    during_p99_percent: Option<u64>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Phase {
    name: String,
    /// The start, in milliseconds after the start of the run.
    at_ms: u64,
    /// The scheduled requests per second.
    rate: u64,
    /// Requests that had a final outcome.
    ended: u64,
    /// Requests that were due in it, and never sent.
    unsent: u64,
    /// Requests that were due in it, and ended without effect.
    #[serde(default)]
    shed: u64,
    /// The rate of the requests that were posted during it.
    #[serde(default)]
    posted_per_s: u64,
    latency_us: Latency,
}

/// Percentiles of the time from a request's scheduled start to its final outcome, in microseconds.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(super) struct Latency {
    pub(super) p50: u64,
    pub(super) p90: u64,
    pub(super) p99: u64,
    pub(super) p999: u64,
    pub(super) max: u64,
}

/// The resources used between the first request and the last outcome.
#[derive(Clone, Debug, Default)]
pub(super) struct Cost {
    pub(super) usage: BTreeMap<String, Usage>,
    pub(super) disk_bytes: BTreeMap<String, u64>,
    pub(super) loopback_bytes: Option<u64>,
}

impl Cost {
    fn by_process(&self, of: fn(&Usage) -> u64) -> BTreeMap<String, u64> {
        self.usage.iter().map(|(name, usage)| (name.clone(), of(usage))).collect()
    }

    /// Subtracts the CPU time and traffic of an earlier sample. Memory remains the all-time peak.
    pub(super) fn since(mut self, before: &Self) -> Self {
        self.loopback_bytes =
            self.loopback_bytes.and_then(|now| now.checked_sub(before.loopback_bytes?));
        for (name, usage) in &mut self.usage {
            let earlier = before.usage.get(name).copied().unwrap_or_default();
            usage.cpu_ms = usage.cpu_ms.saturating_sub(earlier.cpu_ms);
        }
        self
    }
}

/// The load generator's name among the processes.
pub(super) const LOADER: &str = "bench";

impl Summary {
    fn planned(plan: &Plan) -> Self {
        let spawned = match &plan.target {
            Target::Spawn { nodes, .. } => Some(*nodes),
            Target::Cluster { .. } => None,
        };
        Self {
            schema: SCHEMA,
            workload: flag(&plan.workload),
            seed: plan.seed,
            mix: Mix::of(plan),
            generator_threads: plan.generator_threads,
            planned_s: match plan.until {
                Until::Time(planned) => Some(planned.as_secs_f64()),
                Until::Count(_) => None,
            },
            warm_up_s: (!plan.warm_up.is_zero()).then_some(plan.warm_up.as_secs_f64()),
            nodes: spawned,
            shards: plan.shards,
            groups: plan.groups,
            node_addresses: plan.node_addresses.clone(),
            node_threads: plan.threads().map(|threads| threads.node),
            gateway_threads: plan.threads().map(|threads| threads.gateway),
            batch: plan.batch,
            connections: plan.connections,
            inflight: plan.inflight,
            accounts: plan.accounts,
            door: flag(&plan.api),
            keys: flag(&plan.keys),
            hot_percent: plan.hot,
            r#loop: if plan.is_open_loop() { "open" } else { "closed" }.to_owned(),
            rate: plan.rate,
            // An existing cluster's sync setting is unknown. Nodes that the run starts sync every
            // append.
            sync: spawned.map(|_| "fdatasync"),
            ..Self::default()
        }
    }

    /// Builds the summary. The verdict is added later.
    pub(super) fn of(plan: &Plan, load: &Load, cost: &Cost, seen: &Seen) -> Self {
        let (requests, tally) = (load.requests(), &load.tally);
        let planned = Self::planned(plan);
        let length = Duration::from_nanos(tally.ended_at);
        // The last answer of a slow open loop can come long before its end.
        let scheduled = match (plan.rate, plan.until) {
            (Some(_), Until::Time(planned)) if load.steering.steered().is_empty() => planned,
            _ => Duration::ZERO,
        };
        let length_ms = u64::try_from(length.max(scheduled).as_millis()).unwrap_or(u64::MAX);
        let mut rss_bytes_max = cost.by_process(|usage| usage.rss_max);
        rss_bytes_max.remove(LOADER);
        let cpu_s = cost.by_process(|usage| usage.cpu_ms).into_iter();
        Self {
            overrun_ms: match plan.until {
                Until::Time(planned) if plan.is_open_loop() && plan.mass.is_none() => {
                    u64::try_from(length.saturating_sub(planned).as_millis()).unwrap_or(u64::MAX)
                }
                Until::Time(_) | Until::Count(_) => 0,
            },
            duration_s: length.as_secs_f64(),
            offered: tally.offered,
            unsent: tally.offered.saturating_sub(requests),
            requests,
            attempts: tally.attempts,
            posted: tally.posted,
            rejected: tally.rejected().clone(),
            failed: tally.failed().clone(),
            retries: tally.retries,
            not_done: tally.not_done,
            unknown: tally.unknown,
            posted_per_s: per_second(tally.posted, length_ms),
            attempts_per_s: per_second(tally.attempts, length_ms),
            latency_us: Latency::of(&tally.latency),
            latency_us_beside: Latency::of_any(&tally.latency_beside),
            pause_max_us: tally.pause_max_us,
            slowest: tally.slowest.clone(),
            phases: phases(plan, load),
            recovery_ms: load.surge().and_then(|surge| {
                recovery::after(tally.seconds(), &(surge.start / 1_000_000..surge.end / 1_000_000))
            }),
            stages: seen.histograms.stages(),
            stalls: seen.histograms.stalls(),
            rss_bytes_max,
            disk_bytes: cost.disk_bytes.clone(),
            cpu_s: cpu_s
                .map(|(name, ms)| (name, Duration::from_millis(ms).as_secs_f64()))
                .collect(),
            checkpoints: planned.nodes.map(|_| seen.checkpoints),
            node_work: seen.histograms.work(),
            loopback_bytes: cost.loopback_bytes,
            calm_requests: tally.latency_calm.len(),
            history_indexed: seen.history_indexed,
            leaders: seen.leaders.clone(),
            calm: Latency::of(&tally.latency_calm),
            failovers: load.failovers.times_us(),
            ..planned
        }
    }

    pub(super) fn of_flood(mut self, latency: &Histogram<u64>) -> Self {
        self.flood = Some(Flood {
            ended: latency.len(),
            latency_us: Latency::of(latency),
            during_p99_percent: self.p99_percent("during"),
        });
        self
    }

    pub(super) fn of_rush(mut self, rush: Rush, load: &Load) -> Self {
        let (views, due) = (load.envelopes.views().facts, load.envelopes.views_offered);
        (self.envelopes, self.envelopes_timed) = Some(load.envelopes.counts()).unzip();
        (self.views, self.views_unanswered) = (Some(views), Some(due.saturating_sub(views)));
        self.latency_us_views = Latency::of_any(&load.tally.latency_views);
        self.latency_us_sends = rush.eve().and(Latency::of_any(&load.tally.latency_sends));
        self
    }

    /// Notes the objectives that were missed, and the load that was not served.
    pub(super) fn judged(mut self, slo: &[Objective]) -> Self {
        self.slo = slo.iter().map(Objective::to_string).collect();
        self.slo_missed = slo.iter().filter_map(|objective| objective.missed(&self)).collect();
        let unanswered = self.views_unanswered.unwrap_or(0);
        let views = self.views.unwrap_or(0).saturating_add(unanswered);
        let Crowd { racing_claims, racing_missed, .. } = self.crowd.unwrap_or_default();
        let left_out = [
            (self.unsent, self.offered, "offered requests were never sent"),
            (self.not_done, self.offered, "offered requests failed"),
            (
                racing_missed,
                racing_claims,
                "racing claims found no envelope, because sends fell behind",
            ),
            (unanswered, views, "views were not answered"),
        ];
        self.shortfalls = left_out
            .into_iter()
            .filter(|(count, of, _)| *count > of.div_ceil(LEFT_OUT_ONE_IN))
            .map(|(count, of, what)| format!("{count} of {of} {what}"))
            .collect();
        if self.overrun_ms > OVERRUN_MAX_MS {
            self.shortfalls
                .push(format!("the last answer came {} ms after the end", self.overrun_ms));
        }
        if self.posted == 0 {
            self.shortfalls.push("nothing was posted".to_owned());
        }
        self
    }

    /// The command's result. A failed verdict takes precedence over a missed objective.
    pub(super) fn conclude(&self) -> Result<(), Failure> {
        crate::verify::conclude(&self.verdict)?;
        if self.slo_missed.is_empty() && self.posted == 0 {
            return Err(Failure::slo_missed("nothing was posted".to_owned()));
        }
        if self.slo_missed.is_empty() {
            return Ok(());
        }
        Err(Failure::slo_missed(self.slo_missed.join("; ")))
    }

    fn length(&self) -> Duration {
        Duration::try_from_secs_f64(self.duration_s).unwrap_or_default()
    }

    pub(super) fn of_flow(mut self, ended: BTreeMap<&'static str, u64>) -> Self {
        self.ended = ended;
        self
    }

    pub(super) fn with(mut self, faults: Vec<InjectedFault>, verdict: Verdict) -> Self {
        self.latency_us_calm = (!faults.is_empty()).then_some(self.calm);
        self.faults = faults;
        let mut kills = 0_usize;
        for kill in self.faults.iter_mut().filter(|fault| fault.fault == Fault::LeaderKill) {
            kill.failover_us = self.failovers.get(kills).copied();
            kills = kills.saturating_add(1);
        }
        self.failover_us =
            Latency::of_few(&self.failovers).filter(|_| self.failovers.len() == kills);
        self.verdict = verdict;
        self
    }

    pub(super) fn of_mass_event(mut self, mut report: MassReport) -> Self {
        report.p99_percent = self.p99_percent("during");
        self.mass_event = Some(report);
        self
    }

    /// A phase's p99 in percent of the `before` phase's, rounded up. `None` if the run lacks either
    /// phase.
    pub(super) fn p99_percent(&self, phase: &str) -> Option<u64> {
        let p99 = |name| {
            let phase = self.phases.iter().find(|phase| phase.name == name && phase.ended > 0)?;
            Some(phase.latency_us.p99.max(1))
        };
        Some(p99(phase)?.saturating_mul(100).div_ceil(p99("before")?))
    }

    /// Adds the comparison with a baseline, if there is one.
    pub(super) fn beside(mut self, earlier: Option<&Baseline>) -> serde_json::Result<Self> {
        if let Some(earlier) = earlier {
            self.baseline = Some(earlier.compare(&serde_json::to_value(&self)?));
        }
        Ok(self)
    }
}

fn phases(plan: &Plan, load: &Load) -> Vec<Phase> {
    let (_, parts @ [_, _, ..]) = load.evening() else { return Vec::new() };
    // Requests are sent in order, so the unsent ones are the last. Steering renumbers them.
    let offered = if load.steering.steered().is_empty() { load.tally.offered } else { 0 };
    let ends = parts.iter().skip(1).map(|next| next.first.min(offered)).chain([offered]);
    let tally = &load.tally;
    let latencies = if plan.mass.is_some() { &tally.calm_parts } else { &tally.parts };
    let phase = |(at, ((part, latency), end)): (usize, ((&Part, &Histogram<u64>), u64))| {
        let until = parts.get(at.saturating_add(1)).map_or(u64::MAX, |next| next.begins);
        let length_ms = until.min(tally.ended_at).saturating_sub(part.begins) / 1_000_000;
        let dropped = if part.name == SURGE { load.dropped } else { 0 };
        Phase {
            name: part.name.to_owned(),
            at_ms: part.begins / 1_000_000,
            rate: part.rate,
            unsent: end.saturating_sub(part.first.max(load.scheduled())).saturating_add(dropped),
            shed: tally.parts_shed.get(at).copied().unwrap_or(0),
            posted_per_s: per_second(tally.parts_posted.get(at).copied().unwrap_or(0), length_ms),
            ended: latency.len(),
            latency_us: Latency::of(latency),
        }
    };
    parts.iter().zip(latencies).zip(ends).enumerate().map(phase).collect()
}

impl Latency {
    pub(super) fn of(latency: &Histogram<u64>) -> Self {
        let at = |quantile| latency.value_at_quantile(quantile);
        Self { p50: at(0.5), p90: at(0.9), p99: at(0.99), p999: at(0.999), max: latency.max() }
    }

    fn of_any(latency: &Histogram<u64>) -> Option<Self> {
        (!latency.is_empty()).then(|| Self::of(latency))
    }

    /// Exact percentiles by nearest rank. `None` if there are no values.
    pub(super) fn of_few(values: &[u64]) -> Option<Self> {
        let mut sorted = values.to_vec();
        sorted.sort_unstable();
        let at = |per_mille: usize| {
            let rank = sorted.len().saturating_mul(per_mille).div_ceil(1_000);
            sorted.get(rank.checked_sub(1)?).copied()
        };
        Some(Self { p50: at(500)?, p90: at(900)?, p99: at(990)?, p999: at(999)?, max: at(1_000)? })
    }

    pub(super) fn text(&self) -> String {
        if self.max == 0 {
            return "no answers".to_owned();
        }
        let [p50, p90, p99, p999, max] =
            [self.p50, self.p90, self.p99, self.p999, self.max].map(ms);
        format!("p50 {p50}  p90 {p90}  p99 {p99}  p99.9 {p999}  max {max} ms")
    }
}

impl Flood {
    fn text(self) -> String {
        let others = self.during_p99_percent.map_or(String::new(), |percent| {
            format!("\nothers     p99 during the flood is {percent}% of that before")
        });
        format!("flood      {:>12}  {:11}  {}{others}", self.ended, "", self.latency_us.text())
    }
}

impl Summary {
    /// One line with what is known about the cluster's layout.
    fn cluster_line(&self) -> String {
        let counts = [
            ("nodes", self.nodes.map(u16::from)),
            ("shards", Some(self.shards)),
            ("groups", self.groups),
            ("node threads", self.node_threads),
            ("gateway threads", self.gateway_threads),
        ];
        let known =
            counts.into_iter().filter_map(|(name, count)| Some(format!("{name} {}", count?)));
        format!("cluster    {}", known.collect::<Vec<_>>().join(", "))
    }

    /// A line for each part of the load that is measured apart.
    fn latency_lines(&self) -> Vec<String> {
        let mut lines = Vec::new();
        if self.rate.is_some() {
            let Self { offered, not_done, unsent, .. } = self;
            let served = self.rejected.values().sum::<u64>().saturating_add(self.posted);
            lines.push(format!(
                "offered    {offered:>12}  {served} served, {not_done} shed, {unsent} never sent"
            ));
        }
        lines.extend(self.crowd.map(Crowd::line));
        lines.extend(
            self.warm_up_s.map(|s| format!("warm-up    the first {s} s count in no latency")),
        );
        lines.extend(self.latency_us_beside.map(|it| format!("not hot    {}", it.text())));
        if let Some(calm) = self.latency_us_calm {
            lines.push(format!("no faults  {}  ({} requests)", calm.text(), self.calm_requests));
        }
        lines.extend(self.latency_us_views.map(|it| format!("views      {}", it.text())));
        lines.extend(self.latency_us_sends.map(|it| format!("sends      {}", it.text())));
        for Phase { name, rate, ended, unsent, shed, posted_per_s, latency_us, .. } in &self.phases
        {
            let left_out =
                [(unsent, "never sent"), (shed, "shed")].into_iter().filter(|it| *it.0 > 0);
            let left_out: String =
                left_out.map(|(count, how)| format!("  {count} {how}")).collect();
            lines.push(format!(
                "{name:<10} {ended:>12}  {rate:>9}/s  posted {posted_per_s:>7}/s  {}{left_out}",
                latency_us.text()
            ));
        }
        if self.phases.iter().any(|phase| phase.name == SURGE) {
            lines.push(match self.recovery_ms {
                Some(after) => {
                    format!("recovery   latency was normal {} s after the surge", ms(after))
                }
                None => {
                    "recovery   the run ended before latency was normal for two seconds".to_owned()
                }
            });
        }
        lines.extend(self.trickle.iter().map(trickle::Line::text));
        lines.extend(self.feed.map(FeedReport::line));
        lines
    }

    /// A line for each fault, and one for the failovers.
    fn fault_lines(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for fault in &self.faults {
            let InjectedFault { fault: name, at_ms, .. } = fault;
            if matches!(name, Fault::Scale(_)) {
                let took = fault.healed_ms.saturating_sub(*at_ms);
                let how = if fault.error.is_some() { "failed" } else { "done" };
                lines.push(format!("fault      {at_ms} ms {name}: {how} after {took} ms"));
                continue;
            }
            let victims = fault
                .victims
                .iter()
                .map(|victim| format!("{} (pid {})", victim.process, victim.pid));
            let victims = victims.collect::<Vec<_>>().join(", ");
            let failover = fault
                .failover_us
                .map_or(String::new(), |us| format!(", next success after {} ms", ms(us)));
            lines.push(format!("fault      {at_ms} ms {name}: {victims}{failover}"));
        }
        if let Some(failover) = self.failover_us {
            lines.push(format!("failover   {:>12}  {}", self.failovers.len(), failover.text()));
        }
        lines
    }
}

impl Show for Summary {
    fn text(&self, paint: Paint) -> String {
        let mut lines = vec![
            paint.bold(&format!("{} · {} loop · seed {}", self.workload, self.r#loop, self.seed)),
            self.cluster_line(),
            format!("posted     {:>12}  {:>9}/s", self.posted, self.posted_per_s),
            format!("attempts   {:>12}  {:>9}/s", self.attempts, self.attempts_per_s),
            format!("latency    {}", self.latency_us.text()),
            format!("pause      at most {} ms on any shard", ms(self.pause_max_us)),
        ];
        lines.extend(self.stalls.iter().map(|stall| format!("stall      {}", stall.text())));
        lines.extend(self.latency_lines());
        lines.extend(self.flood.map(Flood::text));
        lines.extend(self.mass_event.iter().flat_map(MassReport::lines));
        if let (Some(envelopes), Some(views)) = (self.envelopes, self.views) {
            lines.push(format!("envelopes  {envelopes:>12}  viewed {views} times"));
        }
        lines.extend(self.sends.as_ref().map(Sends::line));
        if let Some(Expiry { envelopes, claimed, refunded }) = self.expiry {
            let [claimed, refunded] =
                [claimed, refunded].map(|fen| money(fen.into(), Currency::CNY));
            lines.push(format!(
                "expired    {envelopes:>12}  {claimed} claimed, {refunded} returned to senders"
            ));
        }
        if !self.ended.is_empty() {
            let ended = self.ended.iter().map(|(how, count)| format!("{how} {count}"));
            lines.push(format!("ended      {}", ended.collect::<Vec<_>>().join(", ")));
        }
        for (what, counts) in [("rejected", &self.rejected), ("failed", &self.failed)] {
            let counts: Vec<String> =
                counts.iter().map(|(code, count)| format!("{code} {count}")).collect();
            if !counts.is_empty() {
                lines.push(format!("{what:<10} {}", counts.join(", ")));
            }
        }
        if self.unknown > 0 {
            lines.push(format!("unknown    {:>12}", self.unknown));
        }
        let cpu = self.cpu_s.iter().map(|(name, seconds)| format!("{name} {seconds:.2} s"));
        lines.push(format!("cpu        {}", cpu.collect::<Vec<_>>().join("  ")));
        lines.extend(self.fault_lines());
        lines.extend(steering::line(&self.steered));
        lines.extend(self.baseline.iter().flat_map(Comparison::lines));
        for line in self.verdict.lines() {
            let painted = match line.split_whitespace().next() {
                Some("PASS" | "OK:") => paint.good(&line),
                Some("FAIL" | "VIOLATED:" | "UNDECIDED:") => paint.bad(&line),
                Some(_) | None => line,
            };
            lines.push(painted);
        }
        lines.extend(self.shortfalls.iter().map(|why| paint.bad(&format!("NOT SUSTAINED: {why}"))));
        lines.join("\n")
    }
}
