//! What the nodes did during a run, from the counters that they export.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::Serialize;

const ENTRIES: &str = "paycore_batch_requests_count";
const LANE_BATCHES: &str = "paycore_cross_group_batches_total";
const RELAY_MESSAGES: &str = "paycore_relay_messages_total";
const LOG_BYTES: &str = "paycore_log_written_bytes_total";
const THREAD_CPU: &str = "paycore_thread_cpu_seconds_total{thread=\"";

/// Totals of all nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub(super) struct Work {
    /// Log entries that leaders proposed.
    entries: u64,
    /// Batches of cross-shard records that one group sent to another.
    lane_batches: u64,
    /// The messages that carried them to other nodes.
    relay_messages: u64,
    log_bytes: u64,
    /// By the thread's name without its number.
    thread_cpu_ms: BTreeMap<String, u64>,
}

/// The nodes' counters by process id and series: before the run, and the highest value since.
#[derive(Debug, Default)]
pub(super) struct Counters(BTreeMap<(u32, String), (u64, u64)>);

impl Counters {
    /// Records a metrics page, if it is a node's.
    pub(super) fn take(&mut self, pid: u32, page: &str) {
        if !page.contains(LOG_BYTES) {
            return;
        }
        for (series, value) in page.lines().filter_map(parse) {
            let (_, most) = self.0.entry((pid, series.to_owned())).or_default();
            *most = value.max(*most);
        }
    }

    pub(super) fn begin(&mut self) {
        self.0.values_mut().for_each(|(before, now)| *before = *now);
    }

    pub(super) fn work(&self) -> Work {
        let mut work = Work::default();
        for ((_, series), (before, now)) in &self.0 {
            let sum = match series.as_str() {
                ENTRIES => &mut work.entries,
                LANE_BATCHES => &mut work.lane_batches,
                RELAY_MESSAGES => &mut work.relay_messages,
                LOG_BYTES => &mut work.log_bytes,
                thread => {
                    let kind = thread.trim_end_matches(|it: char| !it.is_alphabetic());
                    work.thread_cpu_ms.entry(kind.to_owned()).or_default()
                }
            };
            *sum = sum.saturating_add(now.saturating_sub(*before));
        }
        work
    }
}

fn parse(line: &str) -> Option<(&str, u64)> {
    let (series, value) = line.rsplit_once(' ')?;
    if [ENTRIES, LANE_BATCHES, RELAY_MESSAGES, LOG_BYTES].contains(&series) {
        return Some((series, value.parse().ok()?));
    }
    let thread = series.strip_prefix(THREAD_CPU)?;
    let cpu = Duration::try_from_secs_f64(value.parse().ok()?).ok()?;
    Some((thread, u64::try_from(cpu.as_millis()).ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_nodes_work_since_the_start_counts() {
        let threads = |n| format!("{THREAD_CPU}worker-0\"}} {n}\n{THREAD_CPU}worker-1\"}} {n}\n");
        let node = |n| format!("{ENTRIES} {n}\n{LOG_BYTES} {n}00\n{}", threads(n));
        let mut counters = Counters::default();
        counters.take(1, &node(5));
        counters.begin();
        for (pid, page) in [(1, node(8)), (1, node(7)), (2, node(1)), (3, threads(9))] {
            counters.take(pid, &page);
        }
        let thread_cpu_ms = BTreeMap::from([("worker".to_owned(), 8_000)]);
        let expected = Work { entries: 4, log_bytes: 400, thread_cpu_ms, ..Work::default() };
        assert_eq!(counters.work(), expected);
    }
}
