//! The metrics of a group's leader.
//!
//! No metric is updated per request. The leader state counts into a plain [`Tally`], which is
//! published once per actor message, and stages are timed per batch. A batch counts once for each
//! kind of request in it, so percentiles are over batches: a full batch weighs as much as one with
//! a single request.
//!
//! | Stage | Ends when |
//! | --- | --- |
//! | queue | The batch is sealed. It starts when the frame of the batch's first request arrived. |
//! | propose | Raft has accepted the entry. |
//! | commit | A quorum has synced the entry, and it is next to be applied. |
//! | apply | The ledger has applied it. |
//! | reply | Its answers are passed to their streams. |
//!
//! Cross-shard batches have only the three middle stages, because they have no frame or stream.

use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use hashbrown::HashMap;
use ledger::Operation;
use metrics::{Counter, Histogram, Recorder, counter, histogram};
use products::endpoint::Recorded;
use strum::{EnumCount, IntoStaticStr, VariantArray};

use crate::account::Activity;
use crate::tally::{Cell, Tally};

const OPERATIONS: &str = "paycore_operations_total";
const DURATION: &str = "paycore_operation_duration_seconds";
const HITS: &str = "paycore_idempotency_hits_total";
const CONFLICTS: &str = "paycore_idempotency_conflicts_total";
const BATCH: &str = "paycore_batch_requests";
const CROSS_GROUP: &str = "paycore_cross_group_batches_total";
const BUNDLES: &str = "paycore_relay_messages_total";
const MANUAL: &str = "paycore_manual_inquiries_total";
const IGNORED: &str = "paycore_late_bank_answers_total";
const ACTIVATIONS: &str = "paycore_account_activations_total";
const SEALS: &str = "paycore_seal_checks_total";
const WEBHOOK_ATTEMPTS: &str = "paycore_webhook_attempts_total";
const WEBHOOKS_GIVEN_UP: &str = "paycore_webhook_events_given_up_total";

/// The name and help text of every series.
pub const SERIES: &[(&str, &str)] = &[
    (
        OPERATIONS,
        "Requests answered by the leader of their shard, by kind and outcome: posted, or the error code.",
    ),
    (
        DURATION,
        "How long a batch spent in each stage; counted once for each kind of request in it.",
    ),
    (HITS, "Requests answered with the outcome of an earlier one under the same key."),
    (CONFLICTS, "Requests refused because their key had been used for something else."),
    (BATCH, "Requests in one entry of the log."),
    (CROSS_GROUP, "Batches of cross-shard records sent to other groups, including retries."),
    (BUNDLES, "Messages that carried those batches to other nodes, from feature level 5."),
    (MANUAL, "Bank inquiries about repayments that need manual resolution: one an hour for each."),
    (IGNORED, "Bank answers that were ignored because the payment was already final."),
    (ACTIVATIONS, "Account actors that were activated by a request."),
    (SEALS, "Days that a replica has hashed itself, by result: match or mismatch with the seal."),
    (WEBHOOK_ATTEMPTS, "Webhook delivery attempts, by result: accepted or failed."),
    (WEBHOOKS_GIVEN_UP, "Webhook events that were not accepted, and are not retried any more."),
];

/// The buckets of each histogram.
pub const BUCKETS: &[(&str, &[f64])] = &[
    (
        DURATION,
        &[
            0.000_05, 0.000_1, 0.000_25, 0.000_5, 0.001, 0.002_5, 0.005, 0.01, 0.025, 0.05, 0.1,
            0.25, 0.5, 1.0, 2.5, 5.0, 10.0,
        ],
    ),
    (BATCH, &[1.0, 2.0, 4.0, 8.0, 16.0, 32.0, 64.0, 128.0, 256.0, 512.0, 1_024.0, 2_048.0]),
];

#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumCount, VariantArray, IntoStaticStr)]
#[strum(serialize_all = "snake_case", const_into_str)]
pub(crate) enum Stage {
    Queue,
    Propose,
    Commit,
    Apply,
    Reply,
}

impl Stage {
    const ALL: [Self; Self::COUNT] = *Self::VARIANTS.as_array().expect("one of each");

    /// Whether requests of this kind have this stage.
    const fn is_passed_by(self, kind: Operation) -> bool {
        match self {
            Self::Queue | Self::Reply => !matches!(kind, Operation::Deliver),
            Self::Propose | Self::Commit | Self::Apply => true,
        }
    }

    pub(crate) const fn name(self) -> &'static str {
        self.into_str()
    }
}

/// The timestamps between a batch's stages.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Passage {
    pub(crate) arrived: Instant,
    pub(crate) sealed: Instant,
    pub(crate) stages: consensus::Stages,
    pub(crate) replied: Instant,
}

impl Passage {
    /// Each stage with its start and end.
    pub(crate) fn stages(&self) -> [(Stage, Instant, Instant); 5] {
        let Self { arrived, sealed, stages, replied } = *self;
        let consensus::Stages { proposed, committed, applied } = stages;
        [
            (Stage::Queue, arrived, sealed),
            (Stage::Propose, sealed, proposed),
            (Stage::Commit, proposed, committed),
            (Stage::Apply, committed, applied),
            (Stage::Reply, applied, replied),
        ]
    }
}

/// A group's metric handles.
pub struct Meter {
    recorder: Arc<dyn Recorder + Send + Sync>,
    /// Created on first use, because most kinds never have most outcomes.
    operations: HashMap<(Option<Operation>, &'static str), Counter>,
    stages: HashMap<Operation, [Histogram; Stage::COUNT]>,
    hits: Counter,
    conflicts: Counter,
    batch: Histogram,
    cross_group: Counter,
    bundles: Counter,
    manual: Counter,
    ignored: Counter,
    activations: Counter,
    seal_matches: Counter,
    seal_mismatches: Counter,
    webhooks_accepted: Counter,
    webhooks_failed: Counter,
    webhooks_given_up: Counter,
    depth: Depth,
}

impl Default for Meter {
    fn default() -> Self {
        Self::new(Arc::new(metrics::NoopRecorder))
    }
}

impl fmt::Debug for Meter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Meter").finish_non_exhaustive()
    }
}

impl Meter {
    #[must_use]
    pub fn new(recorder: Arc<dyn Recorder + Send + Sync>) -> Self {
        let (hits, conflicts, batch, manual) = metrics::with_local_recorder(&recorder, || {
            (counter!(HITS), counter!(CONFLICTS), histogram!(BATCH), counter!(MANUAL))
        });
        let cross_group = metrics::with_local_recorder(&recorder, || counter!(CROSS_GROUP));
        let bundles = metrics::with_local_recorder(&recorder, || counter!(BUNDLES));
        let ignored = metrics::with_local_recorder(&recorder, || counter!(IGNORED));
        let activations = metrics::with_local_recorder(&recorder, || counter!(ACTIVATIONS));
        let [seal_matches, seal_mismatches] = metrics::with_local_recorder(&recorder, || {
            ["match", "mismatch"].map(|result| counter!(SEALS, "result" => result))
        });
        let [webhooks_accepted, webhooks_failed] = metrics::with_local_recorder(&recorder, || {
            ["accepted", "failed"].map(|result| counter!(WEBHOOK_ATTEMPTS, "result" => result))
        });
        let webhooks_given_up =
            metrics::with_local_recorder(&recorder, || counter!(WEBHOOKS_GIVEN_UP));
        Self {
            recorder,
            operations: HashMap::new(),
            stages: HashMap::new(),
            hits,
            conflicts,
            batch,
            cross_group,
            bundles,
            manual,
            ignored,
            activations,
            seal_matches,
            seal_mismatches,
            webhooks_accepted,
            webhooks_failed,
            webhooks_given_up,
            depth: Depth::default(),
        }
    }

    #[must_use]
    pub const fn depth(&self) -> &Depth {
        &self.depth
    }

    /// Publishes a leader state's counts.
    pub(crate) fn take(&mut self, tally: &Tally) {
        for Cell { kind, outcome, requests } in tally.cells() {
            let recorder = &self.recorder;
            let counter = self.operations.entry((*kind, *outcome)).or_insert_with(|| {
                let kind = kind.map_or("unread", name);
                metrics::with_local_recorder(
                    recorder,
                    || counter!(OPERATIONS, "kind" => kind, "outcome" => *outcome),
                )
            });
            counter.increment(*requests);
        }
        if tally.hits() > 0 {
            self.hits.increment(tally.hits());
        }
        if tally.conflicts() > 0 {
            self.conflicts.increment(tally.conflicts());
        }
    }

    pub(crate) fn accounts(&self, activity: Activity) {
        self.activations.increment(activity.activations);
        store(&self.depth.actors, activity.live);
        store(&self.depth.account_mailboxes, activity.waiting);
    }

    pub(crate) fn proposed(&self, requests: u32) {
        self.batch.record(f64::from(requests));
    }

    pub(crate) fn sent_to_group(&self) {
        self.cross_group.increment(1);
    }

    pub(crate) fn relay_messages(&self) -> Counter {
        self.bundles.clone()
    }

    pub(crate) fn inquired_after_manual(&self) {
        self.manual.increment(1);
    }

    pub(crate) fn answered_late(&self) {
        self.ignored.increment(1);
    }

    pub(crate) fn webhook_round(&self, recorded: &Recorded) {
        self.webhooks_accepted.increment(recorded.accepted);
        self.webhooks_failed.increment(recorded.failed);
        self.webhooks_given_up.increment(recorded.given_up.len() as u64);
    }

    pub(crate) fn webhook_backlog(&self, shard: u16, backlog: WebhookBacklog) {
        self.depth.webhooks().insert(shard, backlog);
    }

    pub(crate) fn compared_seal(&self, is_match: bool) {
        let counter = if is_match { &self.seal_matches } else { &self.seal_mismatches };
        counter.increment(1);
    }

    /// Records a finished batch's stages, once for each kind of request in it.
    pub(crate) fn passed(&mut self, passage: &Passage, kinds: &[Operation]) {
        let took = passage.stages().map(|(_, begun, ended)| ended.saturating_duration_since(begun));
        for kind in kinds {
            self.record(*kind, took);
        }
    }

    fn record(&mut self, kind: Operation, took: [Duration; 5]) {
        let recorder = &self.recorder;
        let histograms = self.stages.entry(kind).or_insert_with(|| {
            metrics::with_local_recorder(recorder, || {
                let stage = |stage: Stage| histogram!(DURATION, "kind" => name(kind), "stage" => stage.name());
                let passed = |at: Stage| at.is_passed_by(kind).then(|| stage(at));
                Stage::ALL.map(|at| passed(at).unwrap_or_else(Histogram::noop))
            })
        });
        for (histogram, took) in histograms.iter().zip(took) {
            histogram.record(took);
        }
    }
}

/// The label of a kind of request in metrics and traces.
pub(crate) const fn name(kind: Operation) -> &'static str {
    match kind {
        Operation::Open => "open",
        Operation::Freeze => "freeze",
        Operation::Unfreeze => "unfreeze",
        Operation::Close => "close",
        Operation::Transfer => "transfer",
        Operation::Hold => "hold",
        Operation::Post => "post",
        Operation::Void => "void",
        Operation::Reverse => "reverse",
        Operation::ForgetKeys => "forget_keys",
        Operation::Deliver => "deliver",
        Operation::Cut => "cut",
        Operation::Direct => "direct",
        Operation::Report => "report",
        Operation::Make => "make",
        Operation::Act => "act",
        Operation::Challenge => "challenge",
        Operation::Review => "review",
        #[cfg(next_level)]
        Operation::Extend => "extend",
    }
}

/// The webhooks of one shard that are behind.
#[derive(Clone, Copy, Debug, Default)]
pub struct WebhookBacklog {
    /// Events that await a retry.
    pub retries: u64,
    /// Endpoints with 128 or more of them.
    pub endpoints: u64,
}

/// A group's queue depths, readable from any thread.
#[derive(Clone, Debug, Default)]
pub struct Depth {
    messages: Arc<AtomicU64>,
    requests: Arc<AtomicU64>,
    actors: Arc<AtomicU64>,
    account_mailboxes: Arc<AtomicU64>,
    webhooks: Arc<Mutex<HashMap<u16, WebhookBacklog>>>,
}

fn store(gauge: &AtomicU64, count: usize) {
    gauge.store(u64::try_from(count).unwrap_or(u64::MAX), Ordering::Relaxed);
}

impl Depth {
    /// Counts a frame into the group's mailbox.
    pub(crate) fn enter(&self) {
        // Relaxed ordering is enough, because these counters guard no other memory.
        self.messages.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn leave(&self) {
        self.messages.fetch_sub(1, Ordering::Relaxed);
    }

    /// Sets the number of requests that wait to be proposed.
    pub(crate) fn wait(&self, requests: usize) {
        store(&self.requests, requests);
    }

    /// Frames in the group's mailbox.
    #[must_use]
    pub fn messages(&self) -> u64 {
        self.messages.load(Ordering::Relaxed)
    }

    #[must_use]
    pub fn webhook_backlog(&self, shard: u16) -> WebhookBacklog {
        self.webhooks().get(&shard).copied().unwrap_or_default()
    }

    fn webhooks(&self) -> MutexGuard<'_, HashMap<u16, WebhookBacklog>> {
        self.webhooks.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Live account actors.
    #[must_use]
    pub fn actors(&self) -> u64 {
        self.actors.load(Ordering::Relaxed)
    }

    /// Requests in the account actors' mailboxes.
    #[must_use]
    pub fn account_mailboxes(&self) -> u64 {
        self.account_mailboxes.load(Ordering::Relaxed)
    }

    /// Requests that wait to be proposed.
    #[must_use]
    pub fn requests(&self) -> u64 {
        self.requests.load(Ordering::Relaxed)
    }
}
