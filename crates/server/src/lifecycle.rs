//! A node's readiness and sampled metrics, from startup to shutdown.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Instant;

use consensus::{ClockAlarm, Group, Replica, ReplicaStatus, Vitals};
use ledger::{AccountKind, Ledger, Time};
use shard::{Depth, ShardHandle, Shards};

use super::Supervisor;
use super::admin::{
    self, Admin, LivenessProbe, Metrics, Ports, Reading, Sample, flag, float, series,
};
use crate::certificates::Certificates;
use crate::in_transit::InTransit;
use app::exit::Failure;

/// A replica counts as caught up within this many committed entries: what a busy shard commits in a
/// few round trips.
const BEHIND_MAX: u64 = 1_000;

/// A node's stage of startup or shutdown.
#[derive(Default)]
pub(crate) struct Lifecycle {
    /// Set once its disk has been read.
    vitals: OnceLock<Vitals>,
    /// The node's current shards. Set once it has joined its peers.
    handles: OnceLock<Shards>,
    draining: AtomicBool,
    /// When damage was last found on its disk, in seconds since 1970; 0 if never.
    damage_found_s: AtomicU64,
    in_transit: Mutex<InTransit>,
    certificates: Certificates,
}

impl Lifecycle {
    pub(crate) fn new(certificates: Certificates) -> Self {
        Self { certificates, ..Self::default() }
    }

    /// Opens the admin port, before the rest of the node starts.
    pub(crate) fn open_admin(
        self: &Arc<Self>,
        ports: &Ports,
        metrics: &Metrics,
        supervisor: &Supervisor,
        workers: Vec<tokio::runtime::Handle>,
    ) -> Result<Admin, Failure> {
        let (pulse, asked) = LivenessProbe::new();
        let life = Arc::clone(self);
        tokio::spawn(admin::answer(asked, workers, move || life.sample()));
        Admin::open(ports, metrics.clone(), pulse, supervisor.share())
    }

    pub(crate) fn opened(&self, vitals: Vitals) {
        // This is called only once.
        let _ = self.vitals.set(vitals);
    }

    /// Records that the node has joined its peers and serves these shards.
    pub(crate) fn takes_part(&self, handles: Shards) {
        // This is called only once.
        let _ = self.handles.set(handles);
    }

    /// Marks the node as draining, which makes it unready.
    pub(crate) fn drain(&self) {
        self.draining.store(true, Ordering::Relaxed);
    }

    pub(crate) fn set_damage_found(&self, at_s: u64) {
        self.damage_found_s.store(at_s, Ordering::Relaxed);
    }

    /// Every replica tracks the age, so that a new leader knows it. Only the leader reports it,
    /// since a follower may be behind.
    fn read_in_transit(&self, replica: &Replica) -> Reading {
        let mut in_transit = self.in_transit.lock().unwrap_or_else(PoisonError::into_inner);
        let age = replica.with_ledger(|ledger| in_transit.age(ledger, Instant::now()));
        let seconds =
            if replica.group().leadership().borrow().leads { age.as_secs_f64() } else { 0.0 };
        Reading::new(series::IN_TRANSIT, seconds).with("shard", &replica.shard())
    }

    fn sample(&self) -> Sample {
        let draining = self.draining.load(Ordering::Relaxed);
        let mut readings = vec![Reading::new(series::DRAINING, flag(draining))];
        readings
            .push(Reading::new(series::DAMAGE, float(self.damage_found_s.load(Ordering::Relaxed))));
        readings.extend(self.certificates.readings());
        let mut waits =
            self.vitals.get().and_then(Vitals::rebuilding).map(|(shard, is_lost)| match is_lost {
                true => format!("every replica of shard {shard} has lost its state"),
                false => format!("shard {shard} has its state from a peer"),
            });
        let own = if let Some(vitals) = self.vitals.get() {
            read_node(vitals, &mut readings);
            vitals.id()
        } else {
            waits = Some("reading its disk".to_owned());
            0
        };
        match self.handles.get() {
            Some(handles) => {
                // Only its own replicas count, so a node without any is ready.
                for ShardHandle { replica, depth, .. } in handles.borrow().values() {
                    let status = replica.group().status();
                    let in_touch = replica.group().is_in_touch(own, &status);
                    if !awaits_first_leader(replica.group(), &status) {
                        waits = waits.or_else(|| lacks(&status, in_touch));
                    }
                    read_replica(replica, &status, in_touch, &mut readings);
                    read_ledger(replica, &mut readings);
                    replica.with_ledger(|ledger| read_banks(ledger, &mut readings));
                    read_queues(replica, depth, &mut readings);
                    readings.push(self.read_in_transit(replica));
                }
            }
            None => {
                waits = waits.or_else(|| Some("waiting for a majority of its peers".to_owned()));
            }
        }
        if draining {
            waits = Some("draining".to_owned());
        }
        Sample { ready: waits.map_or(Ok(()), Err), readings }
    }
}

/// Whether a group was just created by a split or a merge, and has a majority for its first
/// election. All of its nodes are in that state at the same moment, so it must not make them
/// unready.
fn awaits_first_leader(group: &Group, status: &ReplicaStatus) -> bool {
    status.is_settling
        && (status.leader.is_none() || status.cluster_committed.is_none())
        && group.hears_majority(status)
}

/// Why a replica is not ready, if it is not.
fn lacks(status: &ReplicaStatus, in_touch: bool) -> Option<String> {
    let ReplicaStatus { group, leader, cluster_committed, applied, .. } = status;
    let shard = group.first();
    if leader.is_none() {
        return Some(format!("no leader of shard {shard} is known"));
    }
    if !in_touch {
        return Some(format!(
            "shard {shard} has lost contact with its leader or a majority of its voters"
        ));
    }
    match cluster_committed {
        None => Some(format!("nothing is known of what shard {shard} has committed")),
        Some(committed) if applied.saturating_add(BEHIND_MAX) < *committed => {
            Some(format!("shard {shard} has applied {applied} of {committed} entries"))
        }
        Some(_) => None,
    }
}

fn read_node(vitals: &Vitals, readings: &mut Vec<Reading>) {
    let (frames, bytes) = vitals.log_written();
    let alarm = vitals.clock_alarm();
    let (state, by_ms) = match alarm {
        None => ("none", 0),
        Some(ClockAlarm::Off { by_ms }) => ("off", by_ms),
        Some(ClockAlarm::Disagree { by_ms }) => ("disagree", by_ms),
        Some(ClockAlarm::Jump { by_ms }) => ("jump", by_ms),
        Some(ClockAlarm::LogAhead { by_ms }) => ("log_ahead", by_ms),
    };
    readings.extend([
        Reading::new(series::LOG_FRAMES, float(frames)),
        Reading::new(series::LOG_BYTES, float(bytes)),
        Reading::new(series::ERASURE_PENDING, vitals.erasure_pending().as_secs_f64()),
        Reading::new(series::LEADER_RANK, float(vitals.leader_rank(vitals.id()) as u64)),
        Reading::new(series::ROOM, flag(vitals.has_room())),
        Reading::new(series::CLOCK_OFF, std::time::Duration::from_millis(by_ms).as_secs_f64()),
    ]);
    readings
        .extend(vitals.backup_lag().map(|lag| Reading::new(series::BACKUP_LAG, lag.as_secs_f64())));
    for possible in ["off", "disagree", "jump", "log_ahead"] {
        let raised = flag(state == possible);
        readings.push(Reading::new(series::CLOCK, raised).with("alarm", &possible));
    }
}

fn read_replica(
    replica: &Replica,
    status: &ReplicaStatus,
    in_touch: bool,
    readings: &mut Vec<Reading>,
) {
    let of = |name, value| Reading::new(name, value).with("shard", &replica.shard());
    let leads = replica.group().leadership().borrow().leads;
    let behind = status.applied.saturating_sub(status.checkpoint.unwrap_or(0));
    let history = replica.history_status();
    let level = replica.with_ledger(|ledger| ledger.directory().level());
    readings.extend([
        of(series::LEVELS_BEHIND, f64::from(ledger::LEVEL_MAX.saturating_sub(level))),
        of(series::HISTORY, float(history.local_bytes)).with("place", &"local"),
        of(series::HISTORY, float(history.archived_bytes)).with("place", &"archive"),
        of(series::ARCHIVE_LAG, float(history.lag_ms.unwrap_or(0) / 1_000)),
        of(series::ARCHIVE_ERRORS, float(history.errors)),
        of(series::GROUP, 1.0).with("group", &status.group.first()),
        of(series::TERM, float(status.term)),
        of(series::LEADER, flag(leads)),
        of(series::LEADER_KNOWN, flag(in_touch)),
        of(series::COMMIT_INDEX, float(status.committed.unwrap_or(0))),
        of(series::APPLIED_INDEX, float(status.applied)),
        of(series::CHECKPOINT_LAG, float(behind)),
        of(series::SHARD_LOG, float(status.log_bytes)),
        of(series::DISPUTED, flag(replica.group().is_disputed())),
    ]);
    // Report every peer, with 0 unless this node leads, so that no value from an earlier term
    // remains.
    let last = status.last_log.unwrap_or(0);
    for peer in &status.voters {
        let matched = status.matched.iter().find(|(node, _)| node == peer).map(|(_, at)| *at);
        let lag =
            matched.filter(|_| status.is_leader).map(|at| last.saturating_sub(at.unwrap_or(0)));
        readings.push(of(series::LAG, float(lag.unwrap_or(0))).with("peer", &peer));
    }
}

fn read_queues(replica: &Replica, depth: &Depth, readings: &mut Vec<Reading>) {
    let shard = replica.shard();
    let of = |name, value| Reading::new(name, float(value)).with("shard", &shard);
    // A group's queues are reported under its first shard only, so that sums over shards stay
    // correct.
    let is_first = shard == replica.group().id().first();
    let of_group = |name, value| of(name, if is_first { value } else { 0 });
    let webhooks = depth.webhook_backlog(shard);
    readings.extend([
        of_group(series::MAILBOX, depth.messages()),
        of_group(series::ACCOUNT_ACTORS, depth.actors()),
        of_group(series::ACCOUNT_MAILBOXES, depth.account_mailboxes()),
        of_group(series::WAITING, depth.requests()),
        of(series::WEBHOOK_RETRIES, webhooks.retries),
        of(series::WEBHOOK_BACKLOGS, webhooks.endpoints),
    ]);
}

fn read_ledger(replica: &Replica, readings: &mut Vec<Reading>) {
    let (imbalances, totals) =
        replica.with_ledger(|ledger| (ledger.imbalances(), ledger.totals().clone()));
    let (accounts, unread, now) =
        replica.with_ledger(|ledger| (ledger.accounts_len(), ledger.unread_len(), ledger.now()));
    let told = replica.with_ledger(|ledger| ledger.directory().told());
    let of = |name, value| Reading::new(name, value).with("shard", &replica.shard());
    for (currency, by) in imbalances {
        readings.push(of(series::IMBALANCE, minor(by)).with("currency", &currency));
    }
    for ((currency, kind), total) in totals {
        let kind = kind.name();
        let reading =
            of(series::TOTAL, minor(total)).with("currency", &currency).with("kind", &kind);
        add(readings, reading);
    }
    readings.push(of(series::ACCOUNTS, float(u64::try_from(accounts).unwrap_or(u64::MAX))));
    let (awake, dormant) = replica.with_ledger(Ledger::open_orders);
    for (place, orders) in [("memory", awake), ("disk", dormant)] {
        readings.push(of(series::ORDERS, float(orders)).with("place", &place));
    }
    let (messages, failed) = replica.with_ledger(|it| (it.order_messages(), it.failed_steps()));
    readings.push(of(series::MESSAGES, float(messages)));
    readings.push(of(series::FAILED_STEPS, float(failed)));
    readings.push(of(series::OUTBOX, float(unread)));
    let seconds = |at: Time| std::time::Duration::from_millis(at.0).as_secs_f64();
    readings.push(of(series::LOG_TIME, seconds(now)));
    readings.push(of(series::TOLD, seconds(told)));
}

fn read_banks(ledger: &Ledger, readings: &mut Vec<Reading>) {
    let ledger::Books { shard, shards } = ledger.books();
    for (&(currency, kind), &total) in ledger.totals() {
        let (bank, reading) = match kind {
            AccountKind::BankIn(bank) | AccountKind::BankOut(bank) => {
                (bank, Reading::new(series::UNSETTLED, minor(total)).with("kind", &kind.name()))
            }
            AccountKind::Reserve(bank) => {
                let reserve = ledger.account(&kind.system_id(currency, shards.first_slot(shard)));
                // An account begins at version 1, and only settlements change a reserve.
                let settlements = reserve.map_or(0, |it| it.version.saturating_sub(1));
                (bank, Reading::new(series::SETTLEMENTS, float(settlements)))
            }
            _ => continue,
        };
        readings
            .push(reading.with("shard", &shard).with("bank", &bank).with("currency", &currency));
    }
}

/// Adds a reading to the one with the same labels. A series for each peer would be too many.
#[expect(clippy::float_arithmetic, reason = "a gauge's float; the ledger counts in whole units")]
fn add(readings: &mut Vec<Reading>, reading: Reading) {
    let same = |other: &&mut Reading| other.name == reading.name && other.labels == reading.labels;
    match readings.iter_mut().find(same) {
        Some(other) => other.value += reading.value,
        None => readings.push(reading),
    }
}

/// An amount as a gauge value. It is exact up to 2^53 minor units, and zero only for zero.
#[expect(clippy::cast_precision_loss, reason = "a gauge is a float")]
const fn minor(amount: i128) -> f64 {
    amount as f64
}
