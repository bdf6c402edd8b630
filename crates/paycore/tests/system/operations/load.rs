//! A bench that keeps running during cluster operations.

use std::fs::File;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use serde_json::Value;

use super::SHARDS;
use crate::support::{Cluster, sample, until};

/// The longest pause that a shard may have: an election, plus a margin for a busy machine.
const OBJECTIVE: &str = "pause_max<=5s";

/// The length of a lap, and how much of it must be left for the next operation.
const LAP_SECONDS: u64 = 12;
const LAP_RESERVE: Duration = Duration::from_secs(5);

/// Requests a second in a lap: enough that every shard works all the time.
const LAP_RATE: u64 = 300;

/// The bench process, which knows only the gateway's address.
pub(crate) struct Load {
    command: Command,
    bench: Child,
    has_laps: bool,
    said: PathBuf,
    until: Instant,
}

impl Load {
    /// Starts a load of this many seconds. A `rate` limits it, to leave CPU for the cluster.
    pub(crate) fn begin(cluster: &Cluster, seconds: u64, rate: Option<u64>) -> Self {
        let said = cluster.home.path().join("bench.log");
        let words = format!(
            "bench transfer-uniform --cluster {} --shards {SHARDS} --cross 50% --duration {seconds}s --accounts 200 \
             --connections 2 --batch 20 --alone --slo {OBJECTIVE} --out run{}",
            cluster.endpoint,
            rate.map(|rate| format!(" --rate {rate}")).unwrap_or_default()
        );
        let mut command = cluster.command(&words);
        command.stdout(Stdio::null()).stderr(File::create(&said).unwrap());
        let until = Instant::now() + Duration::from_secs(seconds);
        Self { bench: command.spawn().unwrap(), command, has_laps: false, said, until }
    }

    /// In a full run, the same as [`Self::begin`]. Otherwise short benches (laps) run back to back
    /// until the test ends, each with its own verdict, because a bench cannot be stopped early.
    pub(crate) fn in_laps(cluster: &Cluster, seconds: u64, rate: Option<u64>) -> Self {
        if sample::is_full() {
            return Self::begin(cluster, seconds, rate);
        }
        let mut load = Self::begin(cluster, LAP_SECONDS, Some(LAP_RATE));
        load.has_laps = true;
        load
    }

    fn next_lap(&mut self) {
        self.await_verdict();
        std::fs::remove_dir_all(self.said.with_file_name("run")).unwrap();
        self.until = Instant::now() + Duration::from_secs(LAP_SECONDS);
        self.bench = self.command.spawn().unwrap();
    }

    fn await_verdict(&mut self) {
        std::thread::sleep(self.remains());
        let status = until("the bench has its verdict", || self.bench.try_wait().unwrap());
        assert!(status.success(), "{status}: {}", self.log());
    }

    /// The minimum time for which the load will continue.
    pub(crate) fn remains(&self) -> Duration {
        self.until.saturating_duration_since(Instant::now())
    }

    /// Waits for a second in which the load moved money.
    pub(crate) fn goes_on(&mut self) {
        if self.has_laps && self.remains() < LAP_RESERVE {
            self.next_lap();
        }
        let before = self.seconds().len();
        until("the load makes progress", || {
            let ended = self.bench.try_wait().unwrap();
            assert_eq!(ended, None, "the bench has ended: {}", self.log());
            self.seconds().iter().skip(before).any(|posted| *posted > 0).then_some(())
        });
    }

    /// What was posted in each second so far.
    fn seconds(&self) -> Vec<u64> {
        let posted = |line: &str| {
            let (_, rest) = line.split_once(" s  posted ")?;
            rest.trim_start().split_once("/s")?.0.parse().ok()
        };
        self.log().lines().filter_map(posted).collect()
    }

    fn log(&self) -> String {
        std::fs::read_to_string(&self.said).unwrap()
    }

    /// Waits for the verdict.
    pub(crate) fn end(mut self, cluster: &Cluster) -> Value {
        assert_eq!(
            self.bench.try_wait().unwrap(),
            None,
            "the load ended too early: {}",
            self.log()
        );
        self.await_verdict();
        let summary = cluster.home.path().join("run/summary.json");
        serde_json::from_slice(&std::fs::read(summary).unwrap()).unwrap()
    }
}

impl Drop for Load {
    fn drop(&mut self) {
        drop(self.bench.kill());
        drop(self.bench.wait());
    }
}
