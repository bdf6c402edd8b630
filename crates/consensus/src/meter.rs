//! A node's metrics for its disk, checkpoints, scrub and stalls.
//!
//! The handles are created once, at configuration. They are updated per log frame, per checkpoint
//! or per second, never per request. Without a recorder they are no-ops.

use std::fmt;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use metrics::{Counter, Gauge, Histogram, Recorder, counter, gauge, histogram};
use strum::IntoEnumIterator as _;

use crate::stall::{Cause, STALL_MIN};

const STALL: &str = "paycore_stall_duration_seconds";
const FSYNC: &str = "paycore_fsync_duration_seconds";
const CHECKPOINTS: &str = "paycore_checkpoints_total";
const CHECKPOINT: &str = "paycore_checkpoint_duration_seconds";
const CHECKPOINT_AT: &str = "paycore_checkpoint_timestamp_seconds";
const SCRUBBED: &str = "paycore_scrub_bytes_total";
const SCRUB_FINDINGS: &str = "paycore_scrub_findings_total";
const SCRUB_PASS: &str = "paycore_scrub_pass_timestamp_seconds";
const DISK_FREE: &str = "paycore_disk_free_bytes";
const DISK_SIZE: &str = "paycore_disk_size_bytes";

/// The name and help text of every metric of this crate.
pub const SERIES: &[(&str, &str)] = &[
    (
        FSYNC,
        "How long one frame of the log took to write and sync, for all shards of the node together.",
    ),
    (STALL, "Waits of over 250 ms that can hold up payments, by cause."),
    (CHECKPOINTS, "Checkpoints written since the process began."),
    (CHECKPOINT, "How long a checkpoint took to write and name, off the thread that serves."),
    (
        CHECKPOINT_AT,
        "When the shard's newest checkpoint was written; absent until the process has written one.",
    ),
    (SCRUBBED, "What the scrubber has read again of the node's disk since the process began."),
    (SCRUB_FINDINGS, "What the scrubber has found bad; the node stops with the first."),
    (
        SCRUB_PASS,
        "When the scrubber had last read everything; when the node began, until it has for the first time.",
    ),
    (DISK_FREE, "What is free on the disk that holds the node's data."),
    (DISK_SIZE, "The size of the disk that holds the node's data."),
];

/// The histogram buckets, in seconds.
pub const BUCKETS: &[(&str, &[f64])] = &[
    (FSYNC, &[0.000_1, 0.000_25, 0.000_5, 0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.25, 1.0]),
    (STALL, &[0.5, 1.0, 2.0, 4.0, 8.0, 16.0]),
    (CHECKPOINT, &[0.01, 0.05, 0.1, 0.5, 1.0, 2.0, 5.0, 10.0, 30.0, 60.0, 120.0]),
];

#[derive(Clone)]
pub struct Meter {
    fsync: Histogram,
    disk_free: Gauge,
    disk_size: Gauge,
    checkpoint: Histogram,
    scrubbed: Counter,
    scrub_findings: Counter,
    scrub_pass: Gauge,
    /// For metrics with a label, whose handles are looked up on use.
    recorder: Option<std::sync::Arc<dyn Recorder + Send + Sync>>,
}

impl Default for Meter {
    fn default() -> Self {
        Self {
            fsync: Histogram::noop(),
            disk_free: Gauge::noop(),
            disk_size: Gauge::noop(),
            checkpoint: Histogram::noop(),
            scrubbed: Counter::noop(),
            scrub_findings: Counter::noop(),
            scrub_pass: Gauge::noop(),
            recorder: None,
        }
    }
}

impl fmt::Debug for Meter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Meter").field("is_watched", &self.recorder.is_some()).finish()
    }
}

impl Meter {
    #[must_use]
    pub fn new(recorder: std::sync::Arc<dyn Recorder + Send + Sync>) -> Self {
        let handles = metrics::with_local_recorder(&recorder, || Self {
            fsync: histogram!(FSYNC),
            disk_free: gauge!(DISK_FREE),
            disk_size: gauge!(DISK_SIZE),
            checkpoint: histogram!(CHECKPOINT),
            scrubbed: counter!(SCRUBBED),
            scrub_findings: counter!(SCRUB_FINDINGS),
            scrub_pass: gauge!(SCRUB_PASS),
            recorder: None,
        });
        // A series that starts at zero lets `increase` see the first stall.
        for cause in Cause::iter() {
            drop(stalls(&recorder, cause));
        }
        Self { recorder: Some(recorder), ..handles }
    }

    /// The callback that records the duration of each write and sync of the log.
    pub(crate) fn on_commit(&self) -> Box<dyn Fn(Duration) + Send> {
        let meter = self.clone();
        Box::new(move |took| {
            meter.fsync.record(took);
            meter.waited(Cause::Sync, None, took);
        })
    }

    /// Logs and counts a wait, if it was a stall.
    pub(crate) fn waited(&self, cause: Cause, shard: Option<u16>, took: Duration) {
        if let Some(recorder) = self.recorder.as_ref().filter(|_| took >= STALL_MIN) {
            let (ms, thread) = (u64::try_from(took.as_millis()).ok(), std::thread::current());
            tracing::warn!(cause = cause.name(), ms, shard, thread = thread.name(), "stall");
            stalls(recorder, cause).record(took);
        }
    }

    pub(crate) fn disk(&self, free_bytes: u64, size_bytes: u64) {
        self.disk_free.set(float(free_bytes));
        self.disk_size.set(float(size_bytes));
    }

    pub(crate) fn scrubbed(&self, bytes: u64) {
        self.scrubbed.increment(bytes);
    }

    pub(crate) fn scrub_found(&self) {
        self.scrub_findings.increment(1);
    }

    /// Records that a scrub pass has finished, or that scrubbing has started.
    pub(crate) fn scrub_passed(&self) {
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        self.scrub_pass.set(now.as_secs_f64());
    }

    /// Records a shard's checkpoint. These are rare enough to look up the labelled series each
    /// time.
    pub(crate) fn checkpoint(&self, shard: u16, took: Duration) {
        self.checkpoint.record(took);
        let Some(recorder) = &self.recorder else { return };
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        metrics::with_local_recorder(recorder, || {
            let shard = shard.to_string();
            counter!(CHECKPOINTS, "shard" => shard.clone()).increment(1);
            gauge!(CHECKPOINT_AT, "shard" => shard).set(now.as_secs_f64());
        });
    }
}

fn stalls(recorder: &dyn Recorder, cause: Cause) -> Histogram {
    metrics::with_local_recorder(recorder, || histogram!(STALL, "cause" => cause.name()))
}

/// Converts bytes for a gauge. Exact below 8 PiB.
#[expect(clippy::cast_precision_loss, reason = "a gauge is a float")]
const fn float(bytes: u64) -> f64 {
    bytes as f64
}
