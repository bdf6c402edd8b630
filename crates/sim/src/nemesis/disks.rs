//! Disk faults: IO errors, full disks, bit rot, rollbacks and lost disks.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use consensus::{OpenError, StopReason};
use ledger::GroupId;
use runtime::simulated;
use storage::log::Options;
use storage::log::sim_disk::Operation;
use tokio::sync::OwnedMutexGuard;

use super::Nemesis;
use crate::faults::Fault;
use crate::host::SEGMENT_BYTES;
use crate::machine::Machine;

/// The options with which a node opens its log.
pub(super) const LOG: Options =
    Options { segment_bytes: SEGMENT_BYTES, cache_bytes: SEGMENT_BYTES };

/// How long to wait for a node to hit a fault that is armed for its next write.
const MEET_MAX: Duration = Duration::from_secs(3);

/// How long to wait for a healthy cluster before a disk is damaged, and how long it must then stay
/// healthy. The latter lets heartbeats spread the victim's promises.
const PEACE_MAX: Duration = Duration::from_secs(4);
const PEACE_MIN: Duration = Duration::from_millis(900);

/// How long a node with a damaged disk may take to stop or to rejoin.
const FOUND_MAX: Duration = Duration::from_secs(15);

const LOOK_EVERY: Duration = Duration::from_millis(50);

/// The most entries that a follower may lack in a healthy cluster.
const LAG_MAX: u64 = 32;

/// The result of starting a node on a damaged disk.
pub(super) enum Fate {
    /// It refused to open its disk.
    Refused(OpenError),
    Stopped(StopReason),
    /// It rejoined the cluster.
    TakesPart,
    /// It neither stopped nor rejoined in time.
    Hangs,
}

impl Nemesis {
    /// Fails one operation of the log's disk. The node must stop, and must not write to it again.
    pub(super) async fn fail_log(&mut self, fault: Fault) {
        let id = self.victim();
        let Some(host) = self.cluster.host(id) else { return };
        let is_sync = fault == Fault::FailedSync;
        let operation = if is_sync { Operation::Sync } else { Operation::Write };
        self.cluster.with_machine(id, |machine| machine.fail_log(operation));
        host.stops_within(MEET_MAX).await;
        let operations = |nemesis: &Self| {
            nemesis.cluster.with_machine(id, |machine: &mut Machine| machine.log_operations())
        };
        let awaits = self.cluster.with_machine(id, |machine| machine.awaits_failure());
        let stopped = host.stopped();
        // The operator may have removed the node meanwhile.
        let is_there = self.cluster.host(id).is_some_and(|now| Arc::ptr_eq(&now, &host));
        if stopped.is_none() && is_there && awaits == Some(false) {
            self.oracle
                .report_violation(format!("node {id} keeps running although its disk has failed"));
        }
        if let Some(reason) = &stopped {
            self.note(format_args!("node {id} stops: {reason}"));
            if !matches!(reason, StopReason::Log(_)) {
                self.oracle.report_violation(format!(
                    "node {id} stopped, but not for a log error: {reason}"
                ));
            }
            let before = operations(self);
            simulated::sleep(Duration::from_millis(300)).await;
            if operations(self) != before {
                self.oracle
                    .report_violation(format!("node {id} kept writing to a log that had failed"));
            }
            self.bites.bit(fault);
        }
        if host.life.has_panicked() {
            self.oracle.report_violation(format!("node {id} panicked"));
        }
        self.cluster.crash(id, false);
        self.come_back(&[id]).await;
    }

    /// Fails one disk operation during a checkpoint. The node should stop.
    pub(super) async fn fail_checkpoint(&mut self) {
        let id = self.victim();
        let Some(host) = self.cluster.host(id) else { return };
        self.cluster.with_machine(id, Machine::fail_files);
        let replicas = host.node.replicas();
        let places: Vec<usize> = (0..replicas.len()).collect();
        let replica = self.rng.pick(&places).and_then(|at| replicas.get(at)).map(Arc::clone);
        if let Some(replica) = replica {
            let made = host.life.live(async move { replica.group().checkpoint().await });
            let made = simulated::timeout(MEET_MAX, made).await;
            self.note(format_args!("a checkpoint on node {id}: {made:?}"));
        }
        host.stops_within(Duration::from_millis(200)).await;
        match host.stopped() {
            Some(StopReason::Store { .. } | StopReason::Roster { .. }) => {
                self.bites.bit(Fault::FailedCheckpoint);
            }
            Some(reason) => {
                let what = format!("node {id} stopped, but not for a checkpoint error: {reason}");
                self.oracle.report_violation(what);
            }
            // The failure was harmless or was not reached. The crash below clears it.
            None => {}
        }
        self.cluster.crash(id, false);
        self.come_back(&[id]).await;
    }

    /// Fills some or all disks for a while.
    pub(super) async fn fill_disks(&mut self) {
        let ids = self.cluster.ids();
        let share = self.rng.between(300, 1_000);
        let full: Vec<u64> = ids.into_iter().filter(|_| self.rng.happens(share)).collect();
        self.note(format_args!("the disks of {full:?} are full"));
        let before = self.oracle.full();
        for id in &full {
            self.cluster.with_machine(*id, |machine| machine.has_room.send_replace(false));
        }
        let long = self.rng.time(300, 2_000);
        simulated::sleep(long).await;
        for id in &full {
            self.cluster.with_machine(*id, |machine| machine.has_room.send_replace(true));
        }
        if self.oracle.full() > before {
            self.bites.bit(Fault::FullDisk);
        }
    }

    /// Flips a bit of the log. The node must refuse its log and name the file. If the damage looks
    /// like a torn tail, its peers must detect any lost promise instead.
    pub(super) async fn flip(&mut self) {
        let Some((id, _peace)) = self.pick_disk_victim().await else { return };
        self.crash(id, false);
        let kept = self.cluster.with_machine(id, |machine| machine.frames_kept(LOG)).flatten();
        let flipped = self.cluster.with_machine(id, Machine::flip_log).flatten();
        let Some(file) = flipped else { return self.start(id).await };
        self.note(format_args!("a bit flips in {file} of node {id}"));
        match self.try_start(id, false).await {
            Fate::Refused(OpenError::Log(error)) => {
                self.note(format_args!("node {id} refuses its log: {error}"));
                if !error.to_string().contains(&file) {
                    self.oracle
                        .report_violation(format!("node {id} does not name {file}: {error}"));
                }
            }
            Fate::Stopped(reason @ StopReason::Forgot { .. }) => {
                self.note(format_args!("node {id} is found out: {reason}"));
                self.check_cut(id, kept);
            }
            Fate::TakesPart => {
                self.check_cut(id, kept);
                let was_cut = self.cluster.with_machine(id, |machine| machine.was_cut);
                if was_cut != Some(true) {
                    self.oracle.report_violation(format!(
                        "node {id} did not detect a flipped bit in {file}"
                    ));
                }
                // The truncated part, or the recreated empty log, contained no promise.
                return;
            }
            fate @ (Fate::Refused(_) | Fate::Stopped(_) | Fate::Hangs) => {
                self.report_unexpected(id, &fate);
            }
        }
        self.bites.bit(Fault::Flip);
        self.replace_dead(id);
    }

    /// Checks that at most the last frame was cut, since only that can look like a torn write.
    fn check_cut(&self, id: u64, kept: Option<u64>) {
        let frames = self.cluster.with_machine(id, |machine| machine.frames).unwrap_or_default();
        let lost = kept.unwrap_or_default().saturating_sub(frames);
        if lost > 1 {
            self.oracle
                .report_violation(format!("node {id} has cut {lost} frames for one bad bit"));
        }
    }

    /// Flips a bit of a checkpoint. The node must fall back to the previous checkpoint or refuse to
    /// start. The operator replaces it in either case.
    pub(super) async fn rot_checkpoint(&mut self) {
        let Some((id, peace)) = self.pick_disk_victim().await else { return };
        drop(peace);
        self.crash(id, false);
        let Some(file) = self.cluster.with_machine(id, Machine::flip_checkpoint).flatten() else {
            return self.start(id).await;
        };
        self.note(format_args!("a bit flips in {} of node {id}", file.display()));
        match self.try_start(id, false).await {
            Fate::Refused(OpenError::Store { error, .. }) => {
                self.note(format_args!("node {id} refuses its checkpoints: {error}"));
            }
            Fate::Stopped(StopReason::Store { .. } | StopReason::Record { .. }) => {}
            Fate::TakesPart => {
                let long = self.rng.time(200, 1_500);
                simulated::sleep(long).await;
            }
            fate @ (Fate::Refused(_) | Fate::Stopped(_) | Fate::Hangs) => {
                self.report_unexpected(id, &fate);
            }
        }
        self.bites.bit(Fault::RottenCheckpoint);
        self.replace_dead(id);
    }

    /// Rolls a disk back to an earlier state. The node must be refused for its lost promises.
    pub(super) async fn take_back_disk(&mut self) {
        let Some((id, _peace)) = self.pick_disk_victim().await else { return };
        let Some(copy) = self.cluster.with_machine(id, Machine::copy) else { return };
        let before = match copy.last_entries(LOG) {
            Ok(before) => before,
            Err(error) => {
                let what = format!("a copy of the log of node {id} does not open: {error}");
                return self.oracle.report_violation(what);
            }
        };
        let long = self.rng.time(300, 1_200);
        simulated::sleep(long).await;
        simulated::sleep(PEACE_MIN).await;
        // The peers will know these acknowledgements after the next pause. A group with an empty
        // log is entirely in its checkpoint.
        let mut after = self.counted(id);
        simulated::sleep(PEACE_MIN).await;
        after.retain(|group, last| before.get(group).is_some_and(|was| *was < *last));
        if after.is_empty() {
            return;
        }
        self.crash(id, false);
        self.note(format_args!("the disk of node {id} is as it was: {before:?}, not {after:?}"));
        self.cluster.with_machine(id, |machine| machine.restore(&copy));
        match self.try_start(id, false).await {
            Fate::Stopped(reason @ StopReason::Forgot { .. }) => {
                self.note(format_args!("node {id} is found out: {reason}"));
            }
            Fate::TakesPart if self.have_ended(&after) => {}
            fate @ (Fate::Refused(_) | Fate::Stopped(_) | Fate::TakesPart | Fate::Hangs) => {
                self.report_unexpected(id, &fate);
            }
        }
        self.bites.bit(Fault::StaleDisk);
        self.replace_dead(id);
    }

    /// Replaces a disk with an empty one. The node must be refused under its old id.
    pub(super) async fn lose_disk(&mut self) {
        let Some((id, _peace)) = self.pick_disk_victim().await else { return };
        self.crash(id, false);
        self.cluster.with_machine(id, Machine::lose_disks);
        self.note(format_args!("the disk of node {id} is lost"));
        match self.try_start(id, true).await {
            Fate::Stopped(StopReason::DiskReplaced) => {}
            fate @ (Fate::Refused(_) | Fate::Stopped(_) | Fate::TakesPart | Fate::Hangs) => {
                self.report_unexpected(id, &fate);
            }
        }
        self.bites.bit(Fault::LostDisk);
        self.replace_dead(id);
    }

    /// Whether all these groups were split or merged. Peers forget a node's promises in a retired
    /// group.
    pub(super) fn have_ended(&self, groups: &BTreeMap<u32, u64>) -> bool {
        !groups.keys().any(|group| self.cluster.owners.is_current(GroupId::from_bits(*group)))
    }

    pub(super) fn report_unexpected(&self, id: u64, fate: &Fate) {
        let what = match fate {
            Fate::Refused(error) => format!("does not open: {error}"),
            Fate::Stopped(reason) => format!("stopped: {reason}"),
            Fate::TakesPart => "takes part".to_owned(),
            Fate::Hangs => "neither takes part nor stops".to_owned(),
        };
        self.oracle.report_violation(format!("node {id}, whose disk was damaged, {what}"));
    }

    /// Picks a node once the cluster has been healthy for a moment. The guard blocks network faults
    /// until it is dropped.
    async fn pick_disk_victim(&mut self) -> Option<(u64, OwnedMutexGuard<()>)> {
        let peace = self.wait_until_healthy().await?;
        // A node without replicas has promised nothing, and no peer knows its disk id.
        let keepers: BTreeSet<u64> = self.operator.keepers().into_values().flatten().collect();
        let keepers: Vec<u64> = keepers.into_iter().collect();
        let victim = self.rng.pick(&keepers)?;
        self.is_well().then_some((victim, peace))
    }

    /// Waits until the cluster has been healthy for a moment. The guard blocks network faults until
    /// it is dropped.
    pub(super) async fn wait_until_healthy(&mut self) -> Option<OwnedMutexGuard<()>> {
        if !self.operator.is_done() {
            return None;
        }
        let peace = Arc::clone(&self.peace).lock_owned().await;
        let well = async {
            while !self.is_well() {
                simulated::sleep(LOOK_EVERY).await;
            }
        };
        simulated::timeout(PEACE_MAX, well).await?;
        simulated::sleep(PEACE_MIN).await;
        self.is_well().then_some(peace)
    }

    /// Whether every node has started, every group has a leader, and every follower is nearly
    /// caught up.
    pub(super) fn is_well(&self) -> bool {
        let takes_part = |id: u64| {
            let host = self.cluster.host(id);
            host.is_some_and(|host| host.node.has_started() && host.stopped().is_none())
        };
        let is_led = |shard: u16| {
            self.cluster.leader(shard).is_some_and(|(_, replica)| {
                let status = replica.group().status();
                let least = status.last_log.unwrap_or(0).saturating_sub(LAG_MAX);
                let matched = |(_, matched): &(u64, Option<u64>)| matched.unwrap_or(0) >= least;
                status.is_leader && status.matched.iter().all(matched)
            })
        };
        self.cluster.ids().into_iter().all(takes_part)
            && self.cluster.plan.shards.groups().all(is_led)
    }

    /// A node's match index in each group, as the leader knows it. No commit relies on later
    /// entries.
    fn counted(&self, id: u64) -> BTreeMap<u32, u64> {
        let of = |shard: u16| {
            let (_, leader) = self.cluster.leader(shard)?;
            let matched = leader.group().status().matched;
            let (_, counted) = *matched.iter().find(|(node, _)| *node == id)?;
            Some((leader.group().id().to_bits(), counted?))
        };
        self.cluster.plan.shards.groups().filter_map(of).collect()
    }

    /// Starts a node on a damaged disk once every group has a leader again, and returns the result.
    async fn try_start(&mut self, id: u64, has_to_stop: bool) -> Fate {
        let led = async {
            while !self
                .cluster
                .plan
                .shards
                .groups()
                .all(|shard| self.cluster.leader(shard).is_some())
            {
                simulated::sleep(LOOK_EVERY).await;
            }
        };
        let _late = simulated::timeout(FOUND_MAX, led).await;
        simulated::sleep(PEACE_MIN).await;
        self.start_harmed(id, has_to_stop).await
    }

    /// Starts a node on a damaged disk at once, and returns the result.
    pub(super) async fn start_harmed(&mut self, id: u64, has_to_stop: bool) -> Fate {
        if let Err(error) = self.cluster.start(id).await {
            return Fate::Refused(error);
        }
        let Some(host) = self.cluster.host(id) else { return Fate::Hangs };
        let until = simulated::elapsed().saturating_add(FOUND_MAX);
        while simulated::elapsed() < until {
            if host.life.has_panicked() {
                self.oracle
                    .report_violation(format!("node {id}, whose disk was damaged, panicked"));
            }
            if let Some(reason) = host.stopped() {
                return Fate::Stopped(reason);
            }
            if host.node.has_started() && !has_to_stop {
                return Fate::TakesPart;
            }
            simulated::sleep(LOOK_EVERY).await;
        }
        Fate::Hangs
    }
}
