//! A view of the cluster, merged from the status of every reachable node.

use std::collections::{BTreeMap, BTreeSet};

use app::exit::Failure;
use futures::future::join_all;
use ledger::GroupId;
use wire::proto::cluster::{NodeStatus, ReplicaState, Role};
use wire::{ChangedSetting, FixedSettings};

use super::admin_client::AdminClient;

/// Rounds of discovery, each of which queries the nodes learned in the one before. Nearly all nodes
/// know each other, so few are needed.
const ROUNDS: usize = 3;

/// An approximate snapshot of the cluster.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct View {
    pub(super) nodes: BTreeMap<u64, Seen>,
    /// Every Raft group, by its first shard. The meta group's number follows the last shard's.
    pub(super) shards: BTreeMap<u16, ShardView>,
    /// The meta group's number, once a node has reported the shard count.
    pub(super) meta: Option<u16>,
    /// How many replicas each shard should have.
    pub(super) replication: usize,
    /// Why each node that was asked did not answer.
    pub(super) silent: BTreeMap<u64, String>,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Seen {
    pub(super) address: String,
    /// `None` if the node does not answer.
    pub(super) status: Option<NodeStatus>,
}

/// A group as its leader reports it, or else as the replica with the highest term does.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct ShardView {
    pub(super) id: GroupId,
    /// The group has ended in a split or a merge, and no node runs its successor yet.
    pub(super) is_sealed: bool,
    pub(super) leader: Option<u64>,
    pub(super) term: u64,
    /// The union of the old and new voters during a change.
    pub(super) voters: BTreeSet<u64>,
    pub(super) learners: BTreeSet<u64>,
    /// A voter change is in progress.
    pub(super) is_changing: bool,
    /// The number of entries that each member is behind.
    pub(super) lag: BTreeMap<u64, u64>,
}

impl View {
    /// Queries all known nodes, and the nodes that they report.
    pub(super) async fn gather(known: &BTreeMap<u64, String>, admin: &AdminClient) -> Self {
        let mut nodes: BTreeMap<u64, Seen> = known
            .iter()
            .map(|(node, address)| (*node, Seen { address: address.clone(), status: None }))
            .collect();
        let (mut asked, mut silent) = (BTreeSet::new(), BTreeMap::new());
        for _ in 0..ROUNDS {
            let to_ask: Vec<_> = nodes
                .iter()
                .filter(|(node, _)| !asked.contains(*node))
                .map(|(node, seen)| (*node, seen.address.clone()))
                .collect();
            asked.extend(to_ask.iter().map(|(node, _)| *node));
            let look =
                |(node, address): (u64, String)| async move { (node, admin.look(&address).await) };
            for (node, answer) in join_all(to_ask.into_iter().map(look)).await {
                let own = answer.and_then(|status| match status.node_id {
                    id if id == node => Ok(status),
                    other => Err(format!("node {other} is at its address")),
                });
                let status = own.map_err(|why| silent.insert(node, why)).ok();
                for (named, address) in status.iter().flat_map(named) {
                    nodes.entry(named).or_insert(Seen { address, status: None });
                }
                if let Some(seen) = nodes.get_mut(&node) {
                    seen.status = status;
                }
            }
        }
        Self { silent, ..Self::of(nodes) }
    }

    pub(super) fn no_node_answers(&self) -> Failure {
        let first = self.silent.values().next().map(|why| format!(" ({why})")).unwrap_or_default();
        Failure::coded("NODE_UNREACHABLE", format!("no node of the topology answers{first}")).with_hint(
            "check that the cluster is running, that --topology is correct, and with TLS that no certificate has expired",
        )
    }

    /// Merges the nodes' reports.
    pub(super) fn of(nodes: BTreeMap<u64, Seen>) -> Self {
        let statuses = || nodes.values().filter_map(|seen| seen.status.as_ref());
        let count = statuses().map(|status| status.shards).max();
        let meta = count.and_then(|count| u16::try_from(count).ok());
        let replication = statuses().map(|status| status.replication).max().unwrap_or(0);
        let reports = current_reports(statuses());
        let mut shards = BTreeMap::new();
        for shard in meta.into_iter().flat_map(|meta| 0..=meta) {
            let said = reports.iter().filter(|(_, at)| at.shard == u32::from(shard));
            let is_sealed = said.clone().any(|(_, at)| at.is_sealed);
            // Within a term, prefer the leader's report.
            let group = match said.max_by_key(|(_, at)| (at.term, at.role() == Role::Leader)) {
                Some((node, at)) => ShardView { is_sealed, ..ShardView::of(*node, at) },
                None => ShardView { id: GroupId::single(shard), ..ShardView::default() },
            };
            shards.entry(group.id.first()).or_insert(group);
        }
        let replication = usize::try_from(replication).unwrap_or(0);
        Self { nodes, shards, meta, replication, silent: BTreeMap::new() }
    }

    /// Whether a node answers and has finished starting.
    pub(super) fn is_up(&self, node: u64) -> bool {
        self.status(node).is_some_and(|status| status.is_started)
    }

    pub(super) fn status(&self, node: u64) -> Option<&NodeStatus> {
        self.nodes.get(&node)?.status.as_ref()
    }

    /// Another node that sees `node` as up, although this command may not reach it.
    pub(super) fn peer_that_reaches(&self, node: u64) -> Option<u64> {
        let is_heard = |status: &&NodeStatus| {
            status.node_id != node
                && status.peers.iter().any(|peer| peer.node_id == node && peer.is_up)
        };
        let statuses = self.nodes.values().filter_map(|seen| seen.status.as_ref());
        statuses.filter(is_heard).map(|status| status.node_id).next()
    }

    /// The other running nodes that cannot connect to a node, and the address that each of them dials.
    pub(super) fn unreachable_from(&self, node: u64) -> Vec<(u64, &str)> {
        let members = self.members().into_iter().filter(|member| self.is_up(*member));
        let failing = members.filter_map(|member| {
            let peer = self.status(member)?.peers.iter().find(|peer| peer.node_id == node)?;
            (!peer.is_up).then_some((member, peer.address.as_str()))
        });
        failing.collect()
    }

    /// The fixed settings that the voters have recorded. Where they differ, the most common value counts.
    pub(super) fn fixed_settings(&self) -> FixedSettings {
        let statuses = self.members().into_iter().filter_map(|member| self.status(member));
        let mut all: Vec<_> = statuses.flat_map(|status| status.fixed_settings.clone()).collect();
        all.sort();
        let mut rarest_first: Vec<_> = all.chunk_by(PartialEq::eq).collect();
        rarest_first.sort_by_key(|equal| equal.len());
        rarest_first.into_iter().flatten().cloned().collect()
    }

    /// Where the first node with an archive has it.
    pub(super) fn archive(&self) -> Option<String> {
        let statuses = self.members().into_iter().filter_map(|member| self.status(member));
        statuses.map(|status| status.archive.clone()).find(|location| !location.is_empty())
    }

    /// A fixed setting in which a node differs from the voters.
    pub(super) fn changed_setting(&self, node: u64) -> Option<ChangedSetting> {
        let its = self.status(node)?.fixed_settings.clone().into_iter().collect();
        self.fixed_settings().difference(&its)
    }

    pub(super) fn group_of(&self, shard: u16) -> Option<&ShardView> {
        self.shards.values().find(|group| group.id.has(shard))
    }

    /// Whether a reachable member of a group has not completed a split or a merge.
    pub(super) fn is_regrouping(&self, group: &ShardView) -> bool {
        let members = group.voters.iter().chain(&group.learners);
        let mut replicas =
            members.filter_map(|node| self.status(*node)).flat_map(|it| &it.replicas);
        replicas.any(|at| {
            let id = group_id(at);
            group.id.supersedes(id) || (id == group.id && (at.is_sealed || at.is_settling))
        })
    }

    /// One line for each group that has no leader or too few replicas, or that refuses writes.
    pub(super) fn group_warnings(&self) -> Vec<String> {
        let wanted = self.replication.min(self.members().len());
        let groups = self.shards.iter().filter(|(_, at)| at.is_known());
        let lines = groups.filter_map(|(group, at)| match at.voters.len() {
            _ if at.leader.is_none() => Some(format!("group {group} has no leader")),
            voters if voters < wanted => Some(format!(
                "group {group} has {voters} of {wanted} replicas; run `paycore cluster rebalance --replicas`"
            )),
            _ => None,
        });
        let refusals = self.shards.keys().filter_map(|group| self.write_refusal(*group));
        self.unknown_groups().into_iter().chain(lines).chain(refusals).collect()
    }

    /// One line for all shards whose groups no reachable node knows.
    pub(super) fn unknown_groups(&self) -> Option<String> {
        let unknown = self.shards.iter().filter(|(_, at)| !at.is_known()).map(|(shard, _)| *shard);
        let (meta, shards): (Vec<_>, Vec<_>) = unknown.partition(|it| Some(*it) == self.meta);
        let runs = shards.chunk_by(|one, next| one.checked_add(1) == Some(*next));
        let runs = runs.filter_map(|run| match run {
            [first, .., last] => Some(format!("shards {first}-{last}")),
            _ => Some(format!("shard {}", run.first()?)),
        });
        let all = Vec::from_iter(runs.chain(meta.first().map(|_| "the meta group".to_owned())));
        (!all.is_empty()).then(|| {
            format!(
                "no reachable node runs {} yet; the cluster is still forming, or their nodes are down",
                all.join(" or ")
            )
        })
    }

    /// Whether a node has left the cluster permanently. Its process may still run.
    pub(super) fn is_retired(&self, node: u64) -> bool {
        let mut statuses = self.nodes.values().filter_map(|seen| seen.status.as_ref());
        statuses.any(|status| status.retired_nodes.contains(&node))
    }

    /// A node's report of its replica of a shard, unless that belongs to a superseded group.
    pub(super) fn replica(&self, shard: u16, node: u64) -> Option<&ReplicaState> {
        let state = self.status(node)?.replicas.iter().find(|at| at.shard == u32::from(shard))?;
        (self.group_of(shard)?.id == group_id(state)).then_some(state)
    }

    pub(super) fn may_lead(&self, node: u64) -> bool {
        self.status(node).is_some_and(|it| it.is_started && !it.is_drained && !it.is_disk_full)
    }

    /// The nodes that vote in any group.
    pub(super) fn members(&self) -> BTreeSet<u64> {
        self.shards.values().flat_map(|shard| shard.voters.iter().copied()).collect()
    }

    /// How many groups a node has a voting replica of.
    pub(super) fn load(&self, node: u64) -> usize {
        self.shards.values().filter(|shard| shard.voters.contains(&node)).count()
    }

    pub(super) fn leads(&self, node: u64) -> usize {
        self.shards.values().filter(|shard| shard.leader == Some(node)).count()
    }
}

impl ShardView {
    fn of(node: u64, at: &ReplicaState) -> Self {
        let is_leader = at.role() == Role::Leader;
        let of_role = |votes: bool| {
            let members = at.members.iter().filter(move |member| member.is_voter == votes);
            members.map(|member| member.node_id).collect()
        };
        let lag = at.members.iter().map(|member| {
            let lag = at.last_log_index.saturating_sub(member.matched_index);
            (member.node_id, if member.node_id == node { 0 } else { lag })
        });
        Self {
            id: group_id(at),
            is_sealed: at.is_sealed,
            leader: if is_leader { Some(node) } else { None },
            term: at.term,
            voters: of_role(true),
            learners: of_role(false),
            is_changing: at.is_changing,
            lag: if is_leader { lag.collect() } else { BTreeMap::new() },
        }
    }

    /// If not, it only stands in for one shard, whose group no reachable node has reported.
    pub(super) fn is_known(&self) -> bool {
        !self.voters.is_empty()
    }

    /// Whether a node is a voter or a learner.
    pub(super) fn has(&self, node: u64) -> bool {
        self.voters.contains(&node) || self.learners.contains(&node)
    }
}

/// A single-shard group's id is the shard's number.
fn group_id(replica: &ReplicaState) -> GroupId {
    GroupId::from_bits(replica.group_id.unwrap_or(replica.shard))
}

/// Each replica with its node. Replicas of superseded groups are left out: a lagging node still
/// reports them, and their terms are not comparable with a successor's. So are replicas without
/// members, which their group has not contacted yet.
fn current_reports<'a>(
    statuses: impl Iterator<Item = &'a NodeStatus>,
) -> Vec<(u64, &'a ReplicaState)> {
    let reports = statuses.flat_map(|it| it.replicas.iter().map(move |at| (it.node_id, at)));
    let mut reports: Vec<_> = reports.filter(|(_, at)| !at.members.is_empty()).collect();
    let groups: BTreeSet<GroupId> = reports.iter().map(|(_, at)| group_id(at)).collect();
    reports.retain(|(_, at)| !groups.iter().any(|other| other.supersedes(group_id(at))));
    reports
}

/// The ids and addresses of the nodes in a status report.
fn named(status: &NodeStatus) -> Vec<(u64, String)> {
    let members = status.replicas.iter().flat_map(|at| &at.members);
    let members = members.map(|member| (member.node_id, member.address.clone()));
    let peers = status.peers.iter().map(|peer| (peer.node_id, peer.address.clone()));
    peers.chain(members).filter(|(_, address)| !address.is_empty()).collect()
}

#[cfg(test)]
mod tests {
    use wire::proto::cluster::MemberState;

    use super::*;

    /// One of two nodes in a cluster of four shards. It reports itself as the leader of these
    /// groups.
    fn node(node_id: u64, term: u64, groups: &[GroupId]) -> (u64, Seen) {
        let member = |node_id| MemberState { node_id, is_voter: true, ..MemberState::default() };
        let mut status = NodeStatus { node_id, shards: 4, ..NodeStatus::default() };
        for group in groups {
            status.replicas.extend(group.shards().map(|shard| ReplicaState {
                shard: shard.into(),
                group_id: Some(group.to_bits()),
                role: Role::Leader.into(),
                term,
                members: (1..=2).map(member).collect(),
                ..ReplicaState::default()
            }));
        }
        (node_id, Seen { status: Some(status), ..Seen::default() })
    }

    #[test]
    fn a_superseded_group_does_not_count_whatever_its_term() {
        let old = GroupId::new(0..=3, 1).unwrap();
        let new = [0..=1, 2..=3].map(|shards| GroupId::new(shards, 2).unwrap());
        let view = View::of(BTreeMap::from([node(1, 9, &[old]), node(2, 1, &new)]));
        assert_eq!(view.shards.keys().copied().collect::<Vec<_>>(), [0, 2, 4]);
        let group = view.group_of(3).unwrap();
        assert_eq!((group.id, group.leader), (new[1], Some(2)));
        assert!(view.is_regrouping(group) && view.replica(3, 1).is_none());
        assert_eq!(view.group_of(5), None);

        let view = View::of(BTreeMap::from([node(1, 1, &new), node(2, 2, &new)]));
        assert!(!view.is_regrouping(view.group_of(3).unwrap()));
    }
}
