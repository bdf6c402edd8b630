//! A leader dies, loses its log's tail, and restarts at once.
//!
//! A leader counts its own sync towards the majority, and answers clients on that basis. Its peers
//! learn of that sync only from its next message. So this fault leaves time for one message, but
//! not for a heartbeat or an election.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use consensus::{Group, StopReason};
use runtime::simulated;

use super::Nemesis;
use super::disks::{Fate, LOG};
use crate::faults::Fault;

const LOOK_EVERY: Duration = Duration::from_millis(1);

/// After this many polls without a new commit, all peers know of the last one. A message takes at
/// most 1.2 ms on a healthy network.
const QUIET_LOOKS: u32 = 3;

/// How long to wait for such a quiet moment.
const QUIET_MAX: Duration = Duration::from_secs(2);

/// A leader's progress in one group. `told` is the last entry that its peers know it has synced.
#[derive(Clone, Copy, Debug, Default)]
struct Led {
    term: u64,
    committed: u64,
    flushed: u64,
    told: u64,
}

impl Led {
    /// Updates it from the next poll. Each commit notice carries what the leader had synced before.
    fn next(self, status: Led) -> Self {
        if self.term != status.term {
            return Led { told: 0, ..status };
        }
        let told = if status.committed > self.committed { self.flushed } else { self.told };
        Self { told, ..status }
    }
}

impl Nemesis {
    /// Kills a leader just after a commit, and drops what it had synced for that commit. It
    /// restarts at once, and its peers must refuse it.
    pub(super) async fn lose_end(&mut self) {
        let Some(_peace) = self.wait_until_healthy().await else { return };
        let shards: Vec<u16> = self.cluster.plan.shards.groups().collect();
        let shard = self.rng.pick(&shards).unwrap_or(0);
        let Some(id) = self.cluster.leader(shard).map(|(host, _)| host.node.id()) else { return };
        let Some(copy) = self.cluster.with_machine(id, |machine| machine.copy()) else { return };
        let before = match copy.last_entries(LOG) {
            Ok(before) => before,
            Err(error) => {
                let what = format!("a copy of the log of node {id} does not open: {error}");
                return self.oracle.report_violation(what);
            }
        };
        let Some(told) = self.told_and_quiet(id, &before).await else { return };
        self.crash(id, false);
        self.note(format_args!("the log of node {id} ends with {before:?}; told was {told:?}"));
        self.cluster.with_machine(id, |machine| machine.restore(&copy));
        let away = self.rng.time(0, 300);
        simulated::sleep(away).await;
        match self.start_harmed(id, false).await {
            Fate::Stopped(reason @ StopReason::Forgot { .. }) => {
                self.note(format_args!("node {id} is found out: {reason}"));
            }
            Fate::TakesPart if self.have_ended(&told) => {}
            fate @ (Fate::Refused(_) | Fate::Stopped(_) | Fate::TakesPart | Fate::Hangs) => {
                self.report_unexpected(id, &fate);
            }
        }
        self.bites.bit(Fault::LostEnd);
        self.replace_dead(id);
    }

    /// Waits until the peers know of entries on a node's disk beyond `before`, and nothing was
    /// committed for one message delay. Returns what they know, by group.
    async fn told_and_quiet(
        &self,
        id: u64,
        before: &BTreeMap<u32, u64>,
    ) -> Option<BTreeMap<u32, u64>> {
        let until = simulated::elapsed().saturating_add(QUIET_MAX);
        let (mut led, mut quiet) = (self.led_by(id)?, 0_u32);
        while simulated::elapsed() < until {
            simulated::sleep(LOOK_EVERY).await;
            let now = self.led_by(id)?;
            let is_new = |(group, now): (&u32, &Led)| {
                led.get(group).is_none_or(|led| led.committed < now.committed)
            };
            quiet = if now.iter().any(is_new) { 0 } else { quiet.saturating_add(1) };
            led = now
                .into_iter()
                .map(|(group, now)| (group, led.get(&group).copied().unwrap_or_default().next(now)))
                .collect();
            let is_more = |(group, led): (&u32, &Led)| {
                let was = before.get(group).copied();
                (was.unwrap_or(0) < led.told).then_some((*group, led.told))
            };
            let told: BTreeMap<u32, u64> = led.iter().filter_map(is_more).collect();
            if quiet >= QUIET_LOOKS && !told.is_empty() {
                return Some(told);
            }
        }
        None
    }

    /// The groups that a node leads.
    fn led_by(&self, id: u64) -> Option<BTreeMap<u32, Led>> {
        let host = self.cluster.host(id)?;
        let led = |group: &Arc<Group>| {
            let status = group.status();
            let own = status.matched.iter().find(|(node, _)| *node == id)?.1;
            let (committed, flushed) = (status.cluster_committed.unwrap_or(0), own.unwrap_or(0));
            let led = Led { term: status.term, committed, flushed, told: 0 };
            status.is_leader.then_some((status.group.to_bits(), led))
        };
        Some(host.node.groups().iter().filter_map(led).collect())
    }
}
