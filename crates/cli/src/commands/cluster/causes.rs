//! Finds in a view what may keep a command waiting, or make it fail.

use app::exit::Failure;
use wire::proto::cluster::NodeStatus;

use super::plan::LAG_MAX;
use super::view::{ShardView, View};

/// The most causes in one message.
const NAMED_MAX: usize = 6;

impl View {
    /// The causes in one line, those of nodes first. Empty if the cluster is healthy.
    pub(super) fn causes(&self) -> String {
        let mut causes: Vec<String> =
            self.nodes.keys().filter_map(|node| self.node_cause(*node)).collect();
        causes.extend(self.shards.values().filter_map(|group| self.group_cause(group)));
        let unnamed = causes.len().saturating_sub(NAMED_MAX);
        causes.truncate(NAMED_MAX);
        causes.extend((unnamed > 0).then(|| format!("and {unnamed} more")));
        causes.join("; ")
    }

    /// What keeps a node that has replicas from serving or leading.
    pub(super) fn node_cause(&self, node: u64) -> Option<String> {
        if !self.shards.values().any(|group| group.has(node)) {
            return None;
        }
        let Some(status) = self.status(node) else {
            return Some(format!("node {node} does not answer"));
        };
        if !status.is_started {
            return Some(format!("node {node} has not finished starting"));
        }
        let cut = self.unreachable_from(node).into_iter().next();
        let why = full_disk(status)
            .or_else(|| Some(status.clock_alarm.clone()).filter(|alarm| !alarm.is_empty()))
            .or_else(|| cut.map(|(other, _)| format!("node {other} cannot connect to it")))
            .or_else(|| status.is_drained.then(|| "it is drained".to_owned()))?;
        Some(format!("node {node}: {why}"))
    }

    fn group_cause(&self, group: &ShardView) -> Option<String> {
        let first = group.id.first();
        if self.is_regrouping(group) {
            return Some(format!("group {first} has not completed a split or a merge"));
        }
        if !group.is_known() {
            return self.unknown_groups();
        }
        if group.leader.is_none() {
            return Some(format!("group {first} has no leader"));
        }
        let mut running = group.lag.iter().filter(|(node, _)| self.is_up(**node));
        let behind = running.find_map(|(node, lag)| match self.replica(first, *node) {
            None => Some(format!("node {node} has not received group {first} yet")),
            Some(_) if *lag > LAG_MAX => {
                Some(format!("node {node} lacks {lag} entries of group {first}"))
            }
            Some(_) => None,
        });
        behind.or_else(|| self.write_refusal(first))
    }

    /// Why a group's leader refuses payments, if it does.
    pub(super) fn write_refusal(&self, group: u16) -> Option<String> {
        let leader = self.shards.get(&group)?.leader?;
        let why = &self.replica(group, leader)?.write_refusal;
        (!why.is_empty()).then(|| format!("group {group} refuses writes on node {leader}: {why}"))
    }
}

pub(super) fn full_disk(status: &NodeStatus) -> Option<String> {
    let (free, reserve) = (status.free_bytes >> 20, status.reserve_bytes >> 20);
    status.is_disk_full.then(|| {
        if status.free_bytes < status.reserve_bytes {
            format!("its disk is nearly full ({free} MiB free, below the reserve of {reserve} MiB)")
        } else {
            format!("its disk has no room for a checkpoint ({free} MiB free)")
        }
    })
}

/// Replaces the catalogue's advice where it is meant for payments: a cluster command has no
/// idempotency key.
pub(super) fn advised(failure: Failure) -> Failure {
    if !failure.hint().is_some_and(|hint| hint.contains("idempotency key")) {
        return failure;
    }
    let hint = match failure.code() {
        Some("DISK_FULL") => "add disk space or a node, and run the command again",
        Some("LEVEL_NOT_READY") => "upgrade, start or remove that node, and run the command again",
        Some("GATEWAY_TOO_OLD") => "once no older gateway runs, run the command again",
        Some("UPGRADING") => "`paycore cluster status` names the node that the raise waits for",
        Some("LEVEL_TOO_LOW") => "run `paycore cluster upgrade LEVEL` first",
        _ => "run the command again; `paycore cluster status` shows the state of the cluster",
    };
    failure.with_hint(hint)
}

#[cfg(test)]
mod tests {
    use wire::proto::cluster::{MemberState, ReplicaState, Role};

    use super::*;
    use crate::commands::cluster::view::Seen;

    /// The causes in a cluster of three nodes and one group, after `change` to node 2.
    fn causes(matched_index: u64, change: fn(&mut NodeStatus)) -> String {
        let member =
            |node_id| MemberState { node_id, is_voter: true, matched_index, ..Default::default() };
        let nodes = (1..=3).map(|node_id| {
            let replica = ReplicaState {
                role: if node_id == 1 { Role::Leader } else { Role::Voter }.into(),
                members: (1..=3).map(member).collect(),
                last_log_index: 1_000,
                ..Default::default()
            };
            let replicas = vec![replica];
            let mut status =
                NodeStatus { node_id, is_started: true, replicas, ..Default::default() };
            if node_id == 2 {
                change(&mut status);
            }
            (node_id, Seen { status: Some(status), ..Seen::default() })
        });
        View::of(nodes.collect()).causes()
    }

    #[test]
    fn each_cause_of_a_wait_is_named() {
        assert_eq!(causes(1_000, |_| {}), "");
        assert_eq!(causes(0, |_| {}), "node 2 lacks 1000 entries of group 0");
        assert_eq!(causes(1_000, |it| it.replicas.clear()), "node 2 has not received group 0 yet");
        assert_eq!(causes(1_000, |it| it.is_started = false), "node 2 has not finished starting");
        assert_eq!(causes(1_000, |it| it.is_drained = true), "node 2: it is drained");
        assert_eq!(causes(1_000, |it| it.clock_alarm = "wrong".into()), "node 2: wrong");
        assert_eq!(causes(1_000, |it| it.replicas[0].term = 9), "group 0 has no leader");
        assert_eq!(
            causes(1_000, |it| (it.is_disk_full, it.reserve_bytes) = (true, 1 << 30)),
            "node 2: its disk is nearly full (0 MiB free, below the reserve of 1024 MiB)"
        );
    }

    #[test]
    fn no_error_advises_an_idempotency_key() {
        for code in ["DISK_FULL", "LEVEL_NOT_READY", "LEVEL_TOO_LOW", "NO_LEADER", "OVERLOADED"] {
            let failure = advised(Failure::coded(code, ""));
            assert!(failure.hint().is_some_and(|hint| !hint.contains("key")), "{code}");
        }
    }
}
