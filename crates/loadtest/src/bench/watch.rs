//! Samples the run's counters and the nodes' status once a second.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::Duration;

use ledger::GroupId;
use serde::{Serialize, Serializer};
use wire::proto::cluster::ReplicaStatus;
use wire::proto::v1;

use super::cluster::Cluster;
use super::live::Live;
use super::load::{Clock, SharedLoad};
use super::stages::{self, Histograms};
use super::status;
use super::tally::{Second, per_second};
use crate::verify::Check;
use app::output::Screen;

const LOOK_EVERY: Duration = Duration::from_secs(1);

/// The observations of a run.
#[derive(Debug, Default)]
pub(super) struct Seen {
    /// The successive leaders of shard 0.
    pub(super) leaders: Vec<Leader>,
    /// Checkpoints that were observed to finish, on all nodes together.
    pub(super) checkpoints: u64,
    /// Statement lines that the run wrote, and that were readable when it ended. `None` with
    /// faults, on an existing cluster, or after a leader change.
    pub(super) history_indexed: Option<u64>,
    /// Each node's progress at each sample.
    pub(super) applied: Vec<Applied>,
    /// The replicas of shard 0 at the last sample, by node. `None` for one that did not respond.
    pub(super) replicas: BTreeMap<u64, Option<Progress>>,
    /// Kills and restarts, with their times in milliseconds after the start.
    pub(super) fault_events: Vec<(u64, String)>,
    /// The results of the audits during the run, if there were any.
    pub(super) audits: Option<Check>,
    pub(super) histograms: Histograms,
    /// Each replica's newest checkpoint, by node and group.
    newest: BTreeMap<(u64, GroupId), u64>,
    /// Each replica's first and latest observed applied index.
    indexes: BTreeMap<(u64, GroupId), (u64, u64)>,
}

/// A leader of shard 0.
#[derive(Clone, Copy, Debug, Serialize)]
pub(super) struct Leader {
    /// When it was first observed, in milliseconds after the start.
    pub(super) at_ms: u64,
    pub(super) node: u64,
    pub(super) term: u64,
    /// The group that it leads. Terms restart in each new group.
    #[serde(rename = "shards", serialize_with = "shards_of")]
    pub(super) group: GroupId,
}

fn shards_of<S: Serializer>(group: &GroupId, to: S) -> Result<S::Ok, S::Error> {
    to.collect_str(group)
}

/// One sample of a node's progress.
#[derive(Clone, Copy, Debug, Serialize)]
pub(super) struct Applied {
    /// Milliseconds after the start.
    at_ms: u64,
    node: u64,
    /// Entries applied since the first sample, in all its groups.
    entries: u64,
}

/// A replica's log position.
#[derive(Clone, Copy, Debug)]
pub(super) struct Progress {
    pub(super) committed: u64,
    pub(super) applied: u64,
}

/// Closes each second and prints it, as a new line or in the live view. Runs until it is dropped.
pub(super) async fn seconds(
    load: SharedLoad,
    seen: &RefCell<Seen>,
    screen: Screen,
    mut live: Option<Live>,
) {
    let mut every = tokio::time::interval(LOOK_EVERY);
    every.tick().await;
    loop {
        every.tick().await;
        let mut load = load.lock();
        let second = load.tick();
        let seen = seen.borrow();
        let line = line(&second, load.open(), seen.leaders.last().map(|leader| leader.node));
        match &mut live {
            Some(live) => screen.draw(&live.draw(&load, &seen), &line),
            None => screen.say(format_args!("{line}")),
        }
    }
}

/// One second in fixed columns.
fn line(second: &Second, open: u64, leader: Option<u64>) -> String {
    let rate = |count| per_second(count, second.length_ms);
    let leader = leader.map_or(String::new(), |node| format!("  leader n{node}"));
    format!(
        "{:>4} s  posted {:>8}/s  attempts {:>8}/s  rejected {:>6}/s  failed {:>6}/s  \
         p50 {:>8} ms  p99 {:>8} ms  open {open:>6}{leader}",
        second.at_ms / 1_000,
        rate(second.posted),
        rate(second.attempts),
        rate(second.rejected),
        rate(second.failed),
        ms(second.p50_us),
        ms(second.p99_us),
    )
}

/// Formats microseconds as milliseconds with one decimal.
pub(super) fn ms(micros: u64) -> String {
    format!("{}.{}", micros / 1_000, micros % 1_000 / 100)
}

/// Polls the nodes of the run's own cluster every second, until it is dropped. Metrics cost the
/// nodes more, so they are scraped only for the live view.
pub(super) async fn nodes(
    cluster: Option<&Cluster>,
    shards: u16,
    clock: Clock,
    seen: &RefCell<Seen>,
    is_live: bool,
) {
    let Some(cluster) = cluster else { return std::future::pending().await };
    let shards: Vec<u16> = (0..shards).collect();
    let mut every = tokio::time::interval(LOOK_EVERY);
    loop {
        every.tick().await;
        for (node, address) in cluster.addresses() {
            let statuses = status::ask(address, &shards).await.unwrap_or_default();
            seen.borrow_mut().node_answered(clock.now_ms(), *node, &statuses);
        }
        if is_live {
            stages::read(Some(cluster), seen).await;
        }
    }
}

impl Seen {
    pub(super) fn audited(&mut self, found: &v1::AuditResponse) {
        let claim = "the books balanced at every audit during the run";
        let audits = self.audits.get_or_insert_with(|| Check::of(claim));
        audits.looked_at(1);
        if let Some(first) = found.discrepancies.first() {
            audits.broken(|| format!("cut {}: {}", found.cut, first.detail));
        }
    }

    /// Notes a node's status of each shard. The shards of a group share its entries and checkpoints, which count once.
    fn node_answered(&mut self, at_ms: u64, node: u64, statuses: &[(u16, ReplicaStatus)]) {
        self.replicas.entry(node).and_modify(|progress| *progress = None);
        for (shard, status) in statuses {
            let group = status::group(*shard, status);
            let (committed, applied) = (status.committed_index, status.applied_index);
            if *shard == 0 {
                self.replicas.insert(node, Some(Progress { committed, applied }));
            }
            if *shard == 0 && status.leads {
                self.leads(Leader { at_ms, node, term: status.term, group });
            }
            self.indexes.entry((node, group)).or_insert((applied, applied)).1 = applied;
            self.checkpoint((node, group), status.checkpoint_index);
        }
        if !statuses.is_empty() {
            let own = self.indexes.iter().filter(|((of, _), _)| *of == node);
            let entries = own.map(|(_, (first, last))| last.saturating_sub(*first)).sum();
            self.applied.push(Applied { at_ms, node, entries });
        }
    }

    fn leads(&mut self, leader: Leader) {
        // Two nodes may both claim to lead. The later group wins, and within a group the later
        // term.
        let rank = |leader: &Leader| (leader.group.epoch(), leader.term);
        if self.leaders.last().is_none_or(|last| rank(last) < rank(&leader)) {
            self.leaders.push(leader);
        }
    }

    fn checkpoint(&mut self, replica: (u64, GroupId), index: u64) {
        let before = self.newest.insert(replica, index);
        // The checkpoint at the first sample predates the run, and a restarted node may have gone
        // back to an older one.
        if before.is_some_and(|before| index > before) {
            self.checkpoints = self.checkpoints.saturating_add(1);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_group_counts_once_and_its_successor_starts_anew() {
        let mut seen = Seen::default();
        for (epoch, term, index) in [(1, 5, 10), (1, 5, 30), (2, 1, 9_000), (2, 1, 9_007)] {
            let status = ReplicaStatus {
                group_id: GroupId::new(0..=1, epoch).map(GroupId::to_bits),
                leads: true,
                term,
                applied_index: index,
                checkpoint_index: index,
                ..ReplicaStatus::default()
            };
            seen.node_answered(0, 1, &[(0, status.clone()), (1, status)]);
        }
        assert_eq!(seen.applied.iter().map(|it| it.entries).collect::<Vec<_>>(), [0, 20, 20, 27]);
        assert_eq!(seen.leaders.iter().map(|it| it.term).collect::<Vec<_>>(), [5, 1]);
        assert_eq!(seen.checkpoints, 2);
    }
}
