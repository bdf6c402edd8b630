//! `summary.json`: a run in numbers.

use std::collections::BTreeMap;
use std::time::Duration;

use hdrhistogram::Histogram;
use ledger::Currency;
use serde::Serialize;

use super::args::flag;
use super::baseline::{Baseline, Comparison};
use super::books::Conserved;
use super::chaos::{Fault, InjectedFault};
use super::load::Load;
use super::mass::MassReport;
use super::plan::{Plan, Target, Until};
use super::rhythm::Part;
use super::rush::Expiry;
use super::stages::StageLatency;
use super::steering::{self, Steered};
use super::tally::{Slow, per_second};
use super::usage::Usage;
use super::watch::{Leader, Seen, ms};
use crate::verify::Verdict;
use app::output::{Paint, Show, money};

/// The form of the document.
const SCHEMA: u32 = 1;

/// A run in numbers. Fields are added, never renamed.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Summary {
    schema: u32,
    workload: String,
    seed: u64,
    duration_s: f64,
    /// For how long requests were to be made, unless their number was said.
    #[serde(skip_serializing_if = "Option::is_none")]
    planned_s: Option<f64>,
    nodes: Option<u8>,
    shards: u16,
    /// The number of groups at the start.
    groups: Option<u16>,
    node_threads: Option<u16>,
    gateway_threads: Option<u16>,
    batch: usize,
    connections: usize,
    inflight: usize,
    accounts: u32,
    door: String,
    keys: String,
    hot_percent: u8,
    /// `open` when requests began on time, `closed` when each answer made room for the next.
    r#loop: &'static str,
    rate: Option<u64>,
    sync: Option<&'static str>,
    /// How many requests were made; each ended as posted, rejected, not done or unknown.
    requests: u64,
    /// How many times one was sent and answered, or plainly not answered.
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
    /// The same of those that did not pay the merchant whom most pay.
    #[serde(skip_serializing_if = "Option::is_none")]
    latency_us_beside: Option<Latency>,
    /// The same of those that should have been sent while nothing was broken on purpose, and nobody waited because something had been; if ever
    /// something was.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) latency_us_calm: Option<Latency>,
    /// The parts of New Year's Eve, or those around midnight, a flood or a mass event. The last leave out requests that a fault delayed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    phases: Vec<Phase>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) mass_event: Option<MassReport>,
    #[serde(skip_serializing_if = "Option::is_none")]
    flood: Option<Flood>,
    /// Where the time went, by the metrics of a cluster of the run's own.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    stages: Vec<StageLatency>,
    /// The nodes' waits of over 250 ms, by cause.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    stalls: Vec<StageLatency>,
    /// Those that took longest, the slowest first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    slowest: Vec<Slow>,
    /// The longest time for which a shard answered nobody who waited.
    pub(super) pause_max_us: u64,
    /// How many envelopes were sent in a rush.
    #[serde(skip_serializing_if = "Option::is_none")]
    envelopes: Option<u64>,
    /// How often somebody looked at one.
    #[serde(skip_serializing_if = "Option::is_none")]
    views: Option<u64>,
    /// How large their shares were: how many had so many tenths of an equal one.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) share_sizes: Vec<u64>,
    /// The same of as many that the bench has drawn itself, by the same rule.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) share_sizes_expected: Vec<u64>,
    /// What became of the envelopes that were left to expire at the end of New Year's Eve.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) expiry: Option<Expiry>,
    /// Where the money of the whole cluster was at the end, by currency.
    pub(super) conservation: Vec<Conserved>,
    /// How many checkouts, repayments or deeds ended in which way, once banks had said what they did.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    ended: BTreeMap<&'static str, u64>,
    rss_bytes_max: BTreeMap<String, u64>,
    disk_bytes: BTreeMap<String, u64>,
    cpu_s: BTreeMap<String, f64>,
    checkpoints: Option<u64>,
    history_indexed: Option<u64>,
    leaders: Vec<Leader>,
    faults: Vec<InjectedFault>,
    /// From a leader kill to the next success on its shard. Absent unless there was a kill, and a success after each.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) failover_us: Option<Latency>,
    /// The keys that a person pressed while it went on. `rate`, `planned_s` and the phases' rates are what was planned.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) steered: Vec<Steered>,
    /// The run beside an earlier one, if one was named.
    #[serde(skip_serializing_if = "Option::is_none")]
    baseline: Option<Comparison>,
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
    /// The other accounts' p99 during the flood, in percent of that before.
    during_p99_percent: Option<u64>,
}

/// One part of a run that has several.
#[derive(Clone, Debug, Serialize)]
struct Phase {
    name: &'static str,
    /// When it began, in milliseconds after the beginning.
    at_ms: u64,
    /// Requests a second that should have been sent.
    rate: u64,
    /// Requests that had a final outcome.
    ended: u64,
    latency_us: Latency,
}

/// From when a request should have been sent to its final outcome, in microseconds.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub(super) struct Latency {
    pub(super) p50: u64,
    pub(super) p90: u64,
    pub(super) p99: u64,
    pub(super) p999: u64,
    pub(super) max: u64,
}

/// What the machine gave to a run, between the first request and the last outcome.
#[derive(Clone, Debug, Default)]
pub(super) struct Cost {
    /// What each process used.
    pub(super) usage: BTreeMap<String, Usage>,
    /// What each node's data takes on disk.
    pub(super) disk_bytes: BTreeMap<String, u64>,
}

impl Cost {
    fn by_process(&self, of: fn(&Usage) -> u64) -> BTreeMap<String, u64> {
        self.usage.iter().map(|(name, usage)| (name.clone(), of(usage))).collect()
    }

    /// What was used since an earlier look. The most memory is the most there ever was.
    pub(super) fn since(mut self, before: &Self) -> Self {
        for (name, usage) in &mut self.usage {
            let earlier = before.usage.get(name).copied().unwrap_or_default();
            usage.cpu_ms = usage.cpu_ms.saturating_sub(earlier.cpu_ms);
        }
        self
    }
}

/// The loader's name among the processes.
pub(super) const LOADER: &str = "bench";

impl Summary {
    /// A run in numbers; its verdict is given later.
    pub(super) fn of(plan: &Plan, load: &Load, cost: &Cost, seen: &Seen) -> Self {
        let (requests, tally) = (load.count(), &load.tally);
        let spawned = match &plan.target {
            Target::Spawn { nodes, .. } => Some(*nodes),
            Target::Cluster { .. } => None,
        };
        let length = Duration::from_nanos(tally.ended_at);
        let length_ms = u64::try_from(length.as_millis()).unwrap_or(u64::MAX);
        let mut rss_bytes_max = cost.by_process(|usage| usage.rss_max);
        rss_bytes_max.remove(LOADER);
        let cpu_s = cost.by_process(|usage| usage.cpu_ms).into_iter();
        Self {
            schema: SCHEMA,
            workload: flag(&plan.workload),
            seed: plan.seed,
            duration_s: length.as_secs_f64(),
            planned_s: match plan.until {
                Until::Time(planned) => Some(planned.as_secs_f64()),
                Until::Count(_) => None,
            },
            nodes: spawned,
            shards: plan.shards,
            groups: plan.groups,
            node_threads: plan.threads().map(|threads| threads.node),
            gateway_threads: plan.threads().map(|threads| threads.gateway),
            batch: plan.batch,
            connections: plan.connections,
            inflight: plan.inflight,
            accounts: plan.accounts,
            door: flag(&plan.api),
            keys: flag(&plan.keys),
            hot_percent: plan.hot,
            r#loop: if plan.is_open_loop() { "open" } else { "closed" },
            rate: plan.rate,
            // A cluster that we did not start syncs as it was told; nodes that we start sync every append.
            sync: spawned.map(|_| "fdatasync"),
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
            latency_us_beside: (!tally.latency_beside.is_empty())
                .then(|| Latency::of(&tally.latency_beside)),
            pause_max_us: tally.pause_max_us,
            slowest: tally.slowest.clone(),
            phases: phases(plan, load),
            stages: seen.histograms.stages(),
            stalls: seen.histograms.stalls(),
            rss_bytes_max,
            disk_bytes: cost.disk_bytes.clone(),
            cpu_s: cpu_s
                .map(|(name, ms)| (name, Duration::from_millis(ms).as_secs_f64()))
                .collect(),
            checkpoints: spawned.map(|_| seen.checkpoints),
            history_indexed: seen.history_indexed,
            leaders: seen.leaders.clone(),
            calm: Latency::of(&tally.latency_calm),
            failovers: load.failovers.times_us(),
            ..Self::default()
        }
    }

    /// The summary with the latencies of a flood's requests.
    pub(super) fn of_flood(mut self, latency: &Histogram<u64>) -> Self {
        self.flood = Some(Flood {
            ended: latency.len(),
            latency_us: Latency::of(latency),
            during_p99_percent: self.p99_percent("during"),
        });
        self
    }

    /// The summary of a rush: with how many envelopes were sent, and how often somebody looked at one.
    pub(super) fn of_rush(mut self, envelopes: u64, views: u64) -> Self {
        (self.envelopes, self.views) = (Some(envelopes), Some(views));
        self
    }

    /// The summary of checkouts or repayments: with how they ended.
    pub(super) fn of_flow(mut self, ended: BTreeMap<&'static str, u64>) -> Self {
        self.ended = ended;
        self
    }

    /// The summary with what went wrong on purpose, and with the verdict.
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

    /// The summary with what its mass event cost.
    pub(super) fn of_mass_event(mut self, mut report: MassReport) -> Self {
        report.p99_percent = self.p99_percent("during");
        self.mass_event = Some(report);
        self
    }

    /// p99 of a phase, in hundredths of what it was before, rounded up; `None` of a run that lacks either.
    pub(super) fn p99_percent(&self, phase: &str) -> Option<u64> {
        let p99 = |name| {
            let phase = self.phases.iter().find(|phase| phase.name == name && phase.ended > 0)?;
            Some(phase.latency_us.p99.max(1))
        };
        Some(p99(phase)?.saturating_mul(100).div_ceil(p99("before")?))
    }

    /// The summary beside an earlier run's, if there is one.
    pub(super) fn beside(mut self, earlier: Option<&Baseline>) -> serde_json::Result<Self> {
        if let Some(earlier) = earlier {
            self.baseline = Some(earlier.compare(&serde_json::to_value(&self)?));
        }
        Ok(self)
    }
}

fn phases(plan: &Plan, load: &Load) -> Vec<Phase> {
    let (_, parts @ [_, _, ..]) = load.evening() else { return Vec::new() };
    let parts = parts.iter().zip(if plan.mass.is_some() {
        &load.tally.calm_parts
    } else {
        &load.tally.parts
    });
    let phase = |(part, latency): (&Part, &Histogram<u64>)| Phase {
        name: part.name,
        at_ms: part.begins / 1_000_000,
        rate: part.rate,
        ended: latency.len(),
        latency_us: Latency::of(latency),
    };
    parts.map(phase).collect()
}

impl Latency {
    /// Of what was recorded.
    pub(super) fn of(latency: &Histogram<u64>) -> Self {
        let at = |quantile| latency.value_at_quantile(quantile);
        Self { p50: at(0.5), p90: at(0.9), p99: at(0.99), p999: at(0.999), max: latency.max() }
    }

    /// Of a few values, by nearest rank; `None` of none.
    fn of_few(values: &[u64]) -> Option<Self> {
        let mut sorted = values.to_vec();
        sorted.sort_unstable();
        let at = |per_mille: usize| {
            let rank = sorted.len().saturating_mul(per_mille).div_ceil(1_000);
            sorted.get(rank.checked_sub(1)?).copied()
        };
        Some(Self { p50: at(500)?, p90: at(900)?, p99: at(990)?, p999: at(999)?, max: at(1_000)? })
    }

    /// For a person.
    pub(super) fn text(&self) -> String {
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
    /// What is known of the cluster's layout.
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
            format!("pause      {} ms at the most on any shard", ms(self.pause_max_us)),
        ];
        lines.extend(self.stalls.iter().map(|stall| format!("stall      {}", stall.text())));
        if let Some(beside) = self.latency_us_beside {
            lines.push(format!("beside     {}", beside.text()));
        }
        if let Some(calm) = self.latency_us_calm {
            lines.push(format!("calm       {}", calm.text()));
        }
        for Phase { name, rate, ended, latency_us, .. } in &self.phases {
            lines.push(format!("{name:<10} {ended:>12}  {rate:>9}/s  {}", latency_us.text()));
        }
        lines.extend(self.flood.map(Flood::text));
        lines.extend(self.mass_event.iter().flat_map(MassReport::lines));
        if let (Some(envelopes), Some(views)) = (self.envelopes, self.views) {
            lines.push(format!("envelopes  {envelopes:>12}  looked at {views} times"));
        }
        if let Some(Expiry { envelopes, claimed, refunded }) = self.expiry {
            let [claimed, refunded] =
                [claimed, refunded].map(|fen| money(fen.into(), Currency::CNY));
            lines.push(format!(
                "expired    {envelopes:>12}  {claimed} claimed, {refunded} left for their senders"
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
        lines.join("\n")
    }
}
