//! Breaks a run's latency down by stage, from the histograms that the nodes and the gateway export.
//!
//! They are scraped before the run, after it, and before each kill. A process's counters start at
//! zero and only grow, so the maximum per process id is kept. Neither a restart nor reordered
//! responses can then count anything twice.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::join_all;
use launcher::Role;
use serde::Serialize;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::cluster::Cluster;
use super::watch::Seen;
use super::work::{Counters, Work};

/// The scrape timeout. It is longer than a process waits for one of its busy serving threads.
const ASK_MAX: Duration = Duration::from_secs(5);

const BATCHES: &str = "paycore_operation_duration_seconds";

/// Each stage, outermost first: its name, its metric, and the label that selects it.
const STAGES: [(&str, &str, &str); 8] = [
    ("gateway", "paycore_gateway_call_duration_seconds", ""),
    ("leader", "paycore_gateway_frame_duration_seconds", ""),
    ("queue", BATCHES, "stage=\"queue\""),
    ("propose", BATCHES, "stage=\"propose\""),
    ("commit", BATCHES, "stage=\"commit\""),
    ("fsync", "paycore_fsync_duration_seconds", ""),
    ("apply", BATCHES, "stage=\"apply\""),
    ("reply", BATCHES, "stage=\"reply\""),
];

const STALL: &str = "paycore_stall_duration_seconds";

/// The causes of stalls, in the same form.
const STALLS: [(&str, &str, &str); 7] = [
    ("sync stall", STALL, "cause=\"sync\""),
    ("spill stall", STALL, "cause=\"spill\""),
    ("checkpoint stall", STALL, "cause=\"checkpoint\""),
    ("fetch stall", STALL, "cause=\"fetch\""),
    ("apply stall", STALL, "cause=\"apply\""),
    ("busy stall", STALL, "cause=\"busy\""),
    ("scheduler stall", STALL, "cause=\"scheduler\""),
];

/// The `+Inf` bucket.
const UNBOUNDED: u64 = u64::MAX;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub(super) struct StageLatency {
    name: &'static str,
    count: u64,
    mean_us: u64,
    /// The upper bound of the median's bucket. `None` for the `+Inf` bucket.
    p50_within_us: Option<u64>,
    /// The same for the 99th percentile.
    p99_within_us: Option<u64>,
}

impl StageLatency {
    /// For example `sync 2 × 310 ms`.
    pub(super) fn text(&self) -> String {
        format!("{} {} × {} ms", self.name, self.count, self.mean_us / 1_000)
    }
}

/// One series of a histogram.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Number {
    /// The sum of all observations, in microseconds.
    Sum,
    /// The number of observations of at most this many microseconds.
    Within(u64),
}

/// By process id and stage.
type Numbers = BTreeMap<(u32, &'static str, Number), u64>;

/// The scraped histograms of all processes.
#[derive(Debug, Default)]
pub(super) struct Histograms {
    /// The values before the run. `None` unless all processes responded.
    before: Option<Numbers>,
    now: Numbers,
    counters: Counters,
}

/// Takes the baseline before the run, if the run started the cluster.
pub(super) async fn begin(cluster: Option<&Cluster>, seen: &RefCell<Seen>) {
    if read(cluster, seen).await {
        seen.borrow_mut().histograms.begin();
    }
}

/// Scrapes every running process, and returns whether all responded.
pub(super) async fn read(cluster: Option<&Cluster>, seen: &RefCell<Seen>) -> bool {
    let Some(cluster) = cluster else { return false };
    let asking = cluster.admin_ports().into_iter().map(|(pid, address)| async move {
        let Ok(Ok(page)) = tokio::time::timeout(ASK_MAX, scrape(address)).await else {
            return false;
        };
        seen.borrow_mut().histograms.take(pid, &page);
        true
    });
    join_all(asking).await.into_iter().all(|has_answered| has_answered)
}

/// The sum of a process's series of a metric that have a label. `None` if it does not report any.
pub(super) async fn gauge(
    cluster: &Cluster,
    role: Role,
    (name, label): (&str, &str),
) -> Option<u64> {
    let page = tokio::time::timeout(ASK_MAX, scrape(cluster.admin(role)?)).await.ok()?.ok()?;
    let series = page.lines().filter(|line| line.starts_with(name) && line.contains(label));
    series.filter_map(|line| line.rsplit(' ').next()?.parse().ok()).reduce(u64::saturating_add)
}

/// Returns the whole HTTP response, whose header lines never parse as series. The admin port closes
/// the connection after one request.
async fn scrape(address: &str) -> std::io::Result<String> {
    let mut socket = TcpStream::connect(address).await?;
    socket.write_all(b"GET /metrics HTTP/1.1\r\nHost: bench\r\n\r\n").await?;
    let mut page = String::new();
    socket.read_to_string(&mut page).await?;
    Ok(page)
}

impl Histograms {
    /// Every stage with observations during the run.
    pub(super) fn stages(&self) -> Vec<StageLatency> {
        STAGES.into_iter().filter_map(|(name, _, _)| self.stage(name)).collect()
    }

    /// The nodes' stalls during the run, named by their causes.
    pub(super) fn stalls(&self) -> Vec<StageLatency> {
        let stalls = STALLS.into_iter().filter_map(|(name, _, _)| self.stage(name));
        stalls
            .map(|stall| StageLatency { name: stall.name.trim_end_matches(" stall"), ..stall })
            .collect()
    }

    /// The upper bound of the p99 bucket of all nodes' log syncs during the run.
    pub(super) fn fsync_p99_us(&self) -> Option<u64> {
        self.stage("fsync")?.p99_within_us
    }

    pub(super) fn work(&self) -> Option<Work> {
        self.before.as_ref().map(|_| self.counters.work())
    }

    /// Makes the values so far the baseline.
    pub(super) fn begin(&mut self) {
        self.before = Some(self.now.clone());
        self.counters.begin();
    }

    /// Records a process's metrics page.
    pub(super) fn take(&mut self, pid: u32, page: &str) {
        self.counters.take(pid, page);
        let mut said = Numbers::new();
        for (stage, number, value) in page.lines().filter_map(parse) {
            let sum = said.entry((pid, stage, number)).or_default();
            *sum = sum.saturating_add(value);
        }
        for (key, value) in said {
            let most = self.now.entry(key).or_default();
            *most = value.max(*most);
        }
    }

    fn stage(&self, name: &'static str) -> Option<StageLatency> {
        let before = self.before.as_ref()?;
        let mut since: BTreeMap<Number, u64> = BTreeMap::new();
        for (key, now) in self.now.iter().filter(|(key, _)| key.1 == name) {
            let more = now.saturating_sub(before.get(key).copied().unwrap_or(0));
            let sum = since.entry(key.2).or_default();
            *sum = sum.saturating_add(more);
        }
        let count = *since.get(&Number::Within(UNBOUNDED))?;
        let mean_us = since.get(&Number::Sum)?.checked_div(count)?;
        let within = |percent: u64| {
            let enough = count.saturating_mul(percent).div_ceil(100);
            since.iter().find_map(|(number, so_many)| match *number {
                Number::Within(bound) if bound != UNBOUNDED && *so_many >= enough => Some(bound),
                Number::Within(_) | Number::Sum => None,
            })
        };
        let (p50_within_us, p99_within_us) = (within(50), within(99));
        Some(StageLatency { name, count, mean_us, p50_within_us, p99_within_us })
    }
}

/// Parses a metrics line, if it belongs to a stage.
fn parse(line: &str) -> Option<(&'static str, Number, u64)> {
    let (head, value) = line.rsplit_once(' ')?;
    let (stage, rest) = STAGES.into_iter().chain(STALLS).find_map(|(stage, series, label)| {
        let rest = head.strip_prefix(series)?;
        rest.contains(label).then_some((stage, rest))
    })?;
    if rest.starts_with("_sum") {
        return Some((stage, Number::Sum, micros(value)?));
    }
    let (_, bound) = rest.strip_prefix("_bucket")?.rsplit_once("le=\"")?;
    let (bound, _) = bound.split_once('"')?;
    let bound = if bound == "+Inf" { UNBOUNDED } else { micros(bound)? };
    Some((stage, Number::Within(bound), value.parse().ok()?))
}

fn micros(seconds: &str) -> Option<u64> {
    let length = Duration::try_from_secs_f64(seconds.parse().ok()?).ok()?;
    u64::try_from(length.as_micros()).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A metrics page with `fast` batches of 1 ms and `slow` batches of 2 s, for each of two kinds.
    fn page(fast: u64, slow: u64) -> String {
        let all = fast.saturating_add(slow);
        let sum_ms = slow.saturating_mul(2_000).saturating_add(fast);
        let sum = Duration::from_millis(sum_ms).as_secs_f64();
        let of = |kind: &str| {
            let labels = format!("kind=\"{kind}\",stage=\"commit\"");
            format!(
                "{BATCHES}_bucket{{{labels},le=\"0.00005\"}} 0\n\
                 {BATCHES}_bucket{{{labels},le=\"0.0025\"}} {fast}\n\
                 {BATCHES}_bucket{{{labels},le=\"+Inf\"}} {all}\n\
                 {BATCHES}_sum{{{labels}}} {sum}\n\
                 {BATCHES}_count{{{labels}}} {all}\n"
            )
        };
        format!("HTTP/1.1 200 OK\r\n\r\n# TYPE {BATCHES} histogram\n{}{}", of("make"), of("act"))
    }

    #[test]
    fn stalls_are_listed_by_cause_and_are_no_stage() {
        let mut histograms = Histograms::default();
        histograms.begin();
        let of = |cause: &str, count: u8, sum: &str| {
            format!(
                "{STALL}_bucket{{cause=\"{cause}\",le=\"+Inf\"}} {count}\n{STALL}_sum{{cause=\"{cause}\"}} {sum}\n"
            )
        };
        histograms.take(7, &[of("apply", 2, "1.5"), of("sync", 0, "0")].concat());
        let stalls: Vec<_> = histograms.stalls().iter().map(StageLatency::text).collect();
        assert_eq!(stalls, ["apply 2 × 750 ms"]);
        assert!(histograms.stages().is_empty());
    }

    #[test]
    fn restarts_count_once_and_the_baseline_is_subtracted() {
        let mut histograms = Histograms::default();
        histograms.take(7, &page(0, 500));
        assert!(histograms.stages().is_empty(), "there is no baseline");
        histograms.begin();
        assert!(histograms.stages().is_empty(), "nothing has passed");
        histograms.take(7, &page(40, 500));
        // A late, stale response, and then the same node after a restart.
        histograms.take(7, &page(30, 500));
        histograms.take(8, &page(9, 1));
        let commit = StageLatency {
            name: "commit",
            count: 100,
            mean_us: 40_980,
            p50_within_us: Some(2_500),
            p99_within_us: None,
        };
        assert_eq!(histograms.stages(), [commit]);
    }
}
