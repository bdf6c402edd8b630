//! A gateway's metrics and readiness.
//!
//! No metric is updated per request. A finished call scans its replies once and updates a few
//! counters, and a frame updates two. Gauges are computed on demand from [`Vitals`].

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use group_commit::Priority;
use metrics::{Counter, Histogram, Recorder, counter, histogram};
use strum::{EnumCount, IntoStaticStr, VariantArray};
use tokio::sync::watch;

use crate::budget::Budget;
use crate::traffic::Traffic;
use crate::write::Verdict;

const REQUESTS: &str = "paycore_gateway_requests_total";
const CALL: &str = "paycore_gateway_call_duration_seconds";
const WAIT: &str = "paycore_gateway_priority_duration_seconds";
const SHED: &str = "paycore_gateway_requests_shed_total";
const FRAMES: &str = "paycore_gateway_frames_total";
const FRAME: &str = "paycore_gateway_frame_duration_seconds";
const READ_CALLS: &str = "paycore_gateway_read_calls_total";
const RESENT: &str = "paycore_gateway_requests_resent_total";
const JUDGED: &str = "paycore_gateway_payments_judged_total";
const CALLED: &str = "paycore_gateway_bank_callbacks_total";

/// The name and help text of every series that a gateway counts.
pub const SERIES: &[(&str, &str)] = &[
    (REQUESTS, "Requests answered, by outcome: posted, rejected, refused, failed or unknown."),
    (CALL, "Time from receiving a call, a batch or a session's frame to its last reply."),
    (
        WAIT,
        "The same time for the calls that were sent on, by priority: finishing, merchant, payment, bulk or view.",
    ),
    (SHED, "Requests and reads that the gateway refused as OVERLOADED, by priority."),
    (FRAMES, "Frames sent to the shards' leaders."),
    (FRAME, "How long a leader took to answer a frame."),
    (READ_CALLS, "Calls that carried reads to the nodes. Concurrent reads share a call."),
    (
        RESENT,
        "Requests resent with the same key because a leader changed or was busy, or a stream broke.",
    ),
    (
        JUDGED,
        "Payments that the risk engine has judged, by its verdict: allow, allow_by_default, challenge, deny or hold.",
    ),
    (
        CALLED,
        "Payment callbacks from banks, by whether each was the first or a duplicate. A duplicate has no effect.",
    ),
];

const SECONDS: &[f64] = &[
    0.000_5, 0.001, 0.002_5, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0, 30.0,
    60.0,
];

/// The buckets of its histograms, in seconds.
pub const BUCKETS: &[(&str, &[f64])] = &[(CALL, SECONDS), (WAIT, SECONDS), (FRAME, SECONDS)];

/// The `outcome` label of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumCount, VariantArray, IntoStaticStr)]
#[strum(serialize_all = "snake_case", const_into_str)]
pub(crate) enum Told {
    /// The ledger applied it.
    Posted,
    /// The ledger rejected it.
    Rejected,
    /// The gateway refused it.
    Refused,
    /// It was not proposed.
    Failed,
    /// It may have been proposed.
    Unknown,
}

impl Told {
    const ALL: [Self; Self::COUNT] = *Self::VARIANTS.as_array().expect("one of each");

    const fn name(self) -> &'static str {
        self.into_str()
    }
}

/// How a call arrived. The metric label is `door`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CallKind {
    /// A unary or batch call.
    Call,
    /// A session's frame.
    Session,
}

pub struct Meter {
    requests: [Counter; Told::COUNT],
    call: Histogram,
    session: Histogram,
    waits: [Histogram; Priority::COUNT],
    shed: [Counter; Priority::COUNT],
    frames: Counter,
    frame: Histogram,
    pub(crate) read_calls: Counter,
    resent: Counter,
    judged: [Counter; 5],
    called: [Counter; 2],
    traffic: Traffic,
}

impl Default for Meter {
    /// A meter that records nothing.
    fn default() -> Self {
        Self::new(&metrics::NoopRecorder)
    }
}

impl fmt::Debug for Meter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Meter").finish_non_exhaustive()
    }
}

impl Meter {
    #[must_use]
    pub fn new(recorder: &dyn Recorder) -> Self {
        metrics::with_local_recorder(recorder, || Self {
            requests: Told::ALL.map(|told| counter!(REQUESTS, "outcome" => told.name())),
            call: histogram!(CALL, "door" => "call"),
            session: histogram!(CALL, "door" => "session"),
            waits: Priority::ALL.map(|it| histogram!(WAIT, "priority" => it.name())),
            shed: Priority::ALL.map(|it| counter!(SHED, "priority" => it.name())),
            frames: counter!(FRAMES),
            frame: histogram!(FRAME),
            read_calls: counter!(READ_CALLS),
            resent: counter!(RESENT),
            judged: ["allow", "allow_by_default", "challenge", "hold", "deny"]
                .map(|verdict| counter!(JUDGED, "verdict" => verdict)),
            called: ["first", "again"].map(|heard| counter!(CALLED, "heard" => heard)),
            traffic: Traffic::new(),
        })
    }

    /// The writes that were answered so far.
    pub fn traffic(&self) -> wire::proto::v1::GatewayTraffic {
        self.traffic.read()
    }

    /// Counts a bank's callback. `is_again` marks a duplicate.
    pub fn called_back(&self, is_again: bool) {
        let [first, again] = &self.called;
        if is_again { again } else { first }.increment(1);
    }

    /// Records a finished call.
    pub(crate) fn answered(
        &self,
        kind: CallKind,
        took: Duration,
        told: impl Iterator<Item = Told>,
    ) {
        match kind {
            CallKind::Call => self.call.record(took),
            CallKind::Session => self.session.record(took),
        }
        let mut counts = [0_u64; 5];
        for told in told {
            if let Some(count) = counts.get_mut(told as usize) {
                *count = count.saturating_add(1);
            }
        }
        self.traffic.record(took, counts);
        for (counter, count) in self.requests.iter().zip(counts) {
            if count > 0 {
                counter.increment(count);
            }
        }
    }

    /// Records how long a call took whose lowest priority was this.
    pub(crate) fn waited(&self, priority: Priority, took: Duration) {
        priority.of(&self.waits).record(took);
        self.traffic.waited(priority, took);
    }

    /// Counts requests that are refused under overload.
    pub(crate) fn shed(&self, priority: Priority, requests: usize) {
        priority.of(&self.shed).increment(requests as u64);
        self.traffic.shed(priority, requests as u64);
    }

    /// Counts a verdict of the risk engine.
    pub(crate) fn judged(&self, verdict: Verdict) {
        if let Some(counter) = self.judged.get(verdict as usize) {
            counter.increment(1);
        }
    }

    /// Counts a sent frame, with `again` resent requests.
    pub(crate) fn sent(&self, again: usize) {
        self.frames.increment(1);
        if again > 0 {
            self.resent.increment(u64::try_from(again).unwrap_or(u64::MAX));
        }
    }

    /// Records a frame's round-trip time.
    pub(crate) fn heard(&self, took: Duration) {
        self.frame.record(took);
    }
}

/// A gateway's live state, for health checks and gauges.
#[derive(Clone, Debug)]
pub struct Vitals {
    pub(crate) budget: Arc<Budget>,
    /// Follows the leaders and the readiness.
    pub standing: watch::Receiver<Standing>,
}

/// A gateway's view of the leaders, and its readiness.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Standing {
    /// Each shard's leader if known, in shard order.
    pub leaders: Vec<Option<u64>>,
    pub draining: bool,
    /// Whether it has read the directory since it started.
    pub is_directory_read: bool,
    /// Whether it refuses the directory's API keys, because it cannot learn of revocations.
    pub misses_revocations: bool,
}

impl Standing {
    /// Combines two workers' standings. A client may reach either, so a leader counts only if both
    /// know one.
    pub(crate) fn and(self, other: &Self) -> Self {
        let pairs = self.leaders.into_iter().zip(&other.leaders);
        Self {
            leaders: pairs.map(|(own, other)| other.and(own)).collect(),
            draining: self.draining || other.draining,
            is_directory_read: self.is_directory_read && other.is_directory_read,
            misses_revocations: self.misses_revocations || other.misses_revocations,
        }
    }

    /// Whether the gateway should get traffic. One shard with a leader is enough: a leaderless shard looks the same from every
    /// gateway, and taking them all out would stop the other shards' payments too.
    ///
    /// # Errors
    /// Why it should not.
    pub fn readiness(&self) -> Result<(), &'static str> {
        if self.draining {
            Err("draining")
        } else if self.leaders.is_empty() {
            Err("starting")
        } else if self.leaders.iter().all(Option::is_none) {
            Err("no leader is known for shard 0 or any other shard")
        } else if !self.is_directory_read {
            Err("the directory has not been read from the meta group yet")
        } else if self.misses_revocations {
            Err("cut off from the directory for a minute, so API keys may have been revoked")
        } else {
            Ok(())
        }
    }
}

impl Vitals {
    #[must_use]
    pub fn standing(&self) -> Standing {
        self.standing.borrow().clone()
    }

    /// Requests that await a reply, or whose reply the caller has not read yet.
    #[must_use]
    pub fn requests_in_flight(&self) -> usize {
        self.budget.requests_taken()
    }

    #[must_use]
    pub fn bytes_in_flight(&self) -> usize {
        self.budget.bytes_taken()
    }
}
