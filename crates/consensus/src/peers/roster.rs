//! The roster: the cluster's nodes, with the address and disk id of each.
//!
//! A node's votes and entries are in its data directory. A node with a known id and a different
//! directory has lost them, so its peers refuse it, and it must rejoin under a new id. The roster
//! is filled from the groups' memberships. Before there are any, it uses the configuration, which
//! has only addresses.
//!
//! Heartbeats spread every node that a membership has ever listed. So a leader can send cross-shard
//! batches to a node with which it shares no group. That link is dialled on first use
//! ([`Roster::want`]).
//!
//! [`Roster::watch`] notifies the task that maintains the links. The roster has its own file
//! ([`crate::peers::register`]), because a disk id must stay known after its node has left.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::sync::{PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

use bytes::Bytes;
use ledger::feature::{LEVEL_FIRST, LEVEL_FLOOR};
use ledger::{GroupId, LEVEL_MAX, Shards};
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use crate::raft::{DiskId, Member, StoredMembership};
use crate::transport::proto::Greeting;

/// The version of the peer protocol. Nodes with different versions refuse each other.
const PROTOCOL: u32 = 4;

/// Why a greeting is refused. It is sent as text in a gRPC status, and shown to operators.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum TurnedAway {
    /// The address belongs to another node: compare the topology with what runs where.
    #[error("wrong node: this is node {0}")]
    WrongNode(u64),
    /// The topology does not name the node.
    #[error("unknown node {0}")]
    UnknownNode(u64),
    /// The node's data directory was replaced. It must rejoin under a new node id.
    #[error(
        "node {0} is known with another data directory: it must rejoin under a new node id, or after a restore be restored again with the others' release, topology and --restore-id"
    )]
    OtherDisk(u64),
    /// The certificate names another node, or none. Give every node a certificate that names it.
    #[error("node {node} shows a certificate that names {}", named.map_or("no node".to_owned(), |named| format!("node {named}")))]
    OtherCertificate {
        /// The id in the greeting.
        node: u64,
        /// The id in the certificate.
        named: Option<u64>,
    },
    /// The nodes belong to different clusters, or run incompatible releases.
    #[error("another cluster, or another release")]
    OtherCluster,
    /// One of the nodes has a test clock and the other has not. Give all nodes the same topology.
    #[error("only one of the two nodes has a test clock")]
    OtherClock,
    #[error("the two nodes have different values of `day_offset`")]
    OtherDayOffset,
    /// Its release would serve below the floor.
    #[error(
        "node {0} runs a release before 0.5.0: stop all nodes, and start them with the new release"
    )]
    TooOld(u64),
}

/// The persistent part of the roster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Known {
    /// Every node that a membership has ever listed, with its disk id. Entries are never removed,
    /// because ids are never reused.
    nodes: BTreeMap<u64, Member>,
    /// By group: the log index and the members of its newest membership on this node.
    groups: BTreeMap<GroupId, (u64, BTreeSet<u64>)>,
    /// The groups that this node has left. It restarts one only when a leader sends it entries.
    left: BTreeSet<GroupId>,
    /// The cluster exists, so this node no longer creates initial groups.
    is_settled: bool,
    /// By shard: groups of lower epochs are retired, and never run here again. The roster file
    /// stores this field separately.
    #[serde(skip)]
    pub(super) epochs: BTreeMap<u16, u16>,
}

impl Known {
    fn is_retired(&self, group: GroupId) -> bool {
        self.epochs.range(group.shards()).any(|(_, epoch)| *epoch > group.epoch())
    }

    /// The node that a data directory belongs to.
    pub(crate) fn owner_of(&self, disk: DiskId) -> Option<u64> {
        self.nodes.iter().find(|(_, member)| member.disk == disk).map(|(node, _)| *node)
    }

    fn members(&self) -> BTreeSet<u64> {
        self.groups.values().flat_map(|(_, members)| members.iter().copied()).collect()
    }
}

#[derive(Debug)]
pub(crate) struct Roster {
    pub(crate) node: u64,
    pub(crate) disk: DiskId,
    shards: Shards,
    has_test_clock: bool,
    /// How many groups a new cluster has. 0 means one per shard.
    first_groups: u32,
    /// The fingerprint of a new cluster's placement.
    first_placement: u64,
    /// Each node's zone: from the local configuration, until the node reports its own.
    zones: RwLock<BTreeMap<u64, String>>,
    leader_zones: Vec<String>,
    configured: BTreeMap<u64, String>,
    /// Addresses given by an operator, for nodes that are in no membership yet.
    introduced: RwLock<BTreeMap<u64, String>>,
    /// The addresses in the topology file, if it was edited since the start.
    edited: RwLock<BTreeMap<u64, String>>,
    known: RwLock<Known>,
    /// Each configured node's last greeting.
    greetings: RwLock<BTreeMap<u64, Greeting>>,
    /// Counts changes, to notify watchers.
    changes: watch::Sender<u64>,
}

impl Roster {
    pub(crate) fn new(
        node: u64,
        disk: DiskId,
        (shards, configured): (Shards, BTreeMap<u64, String>),
        known: Known,
    ) -> Self {
        let (introduced, known) = (RwLock::default(), RwLock::new(known));
        let (greetings, changes) = (RwLock::default(), watch::Sender::new(0));
        Self {
            node,
            disk,
            shards,
            has_test_clock: false,
            first_groups: 0,
            first_placement: 0,
            zones: RwLock::default(),
            leader_zones: Vec::new(),
            configured,
            introduced,
            edited: RwLock::default(),
            known,
            greetings,
            changes,
        }
    }

    /// Sets whether this node has a test clock. It admits only nodes with the same setting.
    pub(crate) fn with_test_clock(self, has_test_clock: bool) -> Self {
        Self { has_test_clock, ..self }
    }

    pub(crate) fn with_first_groups(self, groups: Option<u16>) -> Self {
        let first_groups =
            groups.filter(|groups| *groups < self.shards.count()).map_or(0, u32::from);
        Self { first_groups, ..self }
    }

    pub(crate) fn with_placement(self, first_placement: u64, zones: BTreeMap<u64, String>) -> Self {
        Self { first_placement, zones: RwLock::new(zones), ..self }
    }

    pub(crate) fn zone(&self, node: u64) -> Option<String> {
        self.zones.read().unwrap_or_else(PoisonError::into_inner).get(&node).cloned()
    }

    pub(crate) fn with_leader_zones(self, leader_zones: Vec<String>) -> Self {
        Self { leader_zones, ..self }
    }

    pub(crate) fn has_leader_zones(&self) -> bool {
        !self.leader_zones.is_empty()
    }

    /// A node's [rank](crate::NodeConfig::leader_zones) as a leader. 0 is the best.
    pub(crate) fn rank(&self, node: u64) -> usize {
        let zones = self.zones.read().unwrap_or_else(PoisonError::into_inner);
        crate::config::rank(&self.leader_zones, zones.get(&node))
    }

    /// Sorts nodes by rank. `turn` picks the first among those of one rank, so that they share the groups.
    pub(crate) fn by_rank(&self, mut nodes: Vec<u64>, turn: usize) -> Vec<u64> {
        nodes.sort_by_cached_key(|node| self.rank(*node));
        for equals in nodes.chunk_by_mut(|one, next| self.rank(*one) == self.rank(*next)) {
            equals.rotate_left(turn.checked_rem(equals.len()).unwrap_or(0));
        }
        nodes
    }

    pub(crate) fn is_meta(&self, group: GroupId) -> bool {
        group.first() == self.shards.meta()
    }

    /// The members of this node's groups.
    pub(crate) fn partners(&self) -> BTreeSet<u64> {
        self.read().members()
    }

    /// Whether the nodes that answered, together with this one, are a majority of its partners or
    /// of each of its groups. The second case matters when a zone is down: a zone may hold most of
    /// the partners, but never most of a group.
    pub(crate) fn is_majority(&self, has_answered: impl Fn(u64) -> bool) -> bool {
        let is_most = |nodes: &BTreeSet<u64>| {
            let heard = nodes.iter().filter(|node| **node == self.node || has_answered(**node));
            heard.count() > nodes.len() / 2
        };
        let members = self.members();
        let known = self.read();
        is_most(&members)
            || (!known.groups.is_empty() && known.groups.values().all(|(_, nodes)| is_most(nodes)))
    }

    /// How many nodes [`Self::nodes`] has. It only grows.
    pub(crate) fn node_count(&self) -> usize {
        self.read().nodes.len()
    }

    pub(crate) fn watch(&self) -> watch::Receiver<u64> {
        self.changes.subscribe()
    }

    /// The state to persist.
    pub(crate) fn known(&self) -> Known {
        self.read().clone()
    }

    /// Records a group's membership, unless a newer one is known.
    pub(crate) fn record(&self, group: GroupId, membership: &StoredMembership) {
        let Some(at) = membership.log_id().as_ref().map(|at| at.index) else { return };
        let members = membership.membership().nodes();
        let members: BTreeMap<u64, Member> =
            members.map(|(node, member)| (*node, member.clone())).collect();
        self.change(|known| {
            if known.is_retired(group)
                || known.groups.get(&group).is_some_and(|(newest, _)| *newest > at)
            {
                return;
            }
            known.groups.insert(group, (at, members.keys().copied().collect()));
            known.nodes.extend(members);
        });
    }

    /// Adds the address of a node that is to join.
    pub(crate) fn introduce(&self, node: u64, address: String) {
        let mut introduced = self.introduced.write().unwrap_or_else(PoisonError::into_inner);
        introduced.insert(node, address);
        drop(introduced);
        self.tell();
    }

    /// Every node that a membership has ever listed, as far as this node knows.
    pub(crate) fn nodes(&self) -> BTreeMap<u64, Member> {
        self.read().nodes.clone()
    }

    /// Adds the nodes that a peer knows. Existing entries are not overwritten.
    pub(crate) fn hear(&self, nodes: BTreeMap<u64, Member>) {
        let is_new = {
            let known = self.read();
            nodes.keys().any(|node| !known.nodes.contains_key(node))
        };
        if is_new {
            self.change(|known| {
                for (node, member) in nodes {
                    known.nodes.entry(node).or_insert(member);
                }
            });
        }
    }

    /// Makes a known node a peer, so that it is dialled even without a shared group.
    pub(crate) fn want(&self, node: u64) {
        let is_peer = self.peers().contains(&node) || node == self.node;
        let Some(address) = self.address(node).filter(|_| !is_peer) else { return };
        self.introduce(node, address);
    }

    /// Notifies the watchers.
    pub(crate) fn tell(&self) {
        self.changes.send_modify(|changes| *changes = changes.wrapping_add(1));
    }

    /// Records that this node has left a group, or has rejoined it.
    pub(crate) fn set_left(&self, group: GroupId, has_left: bool) {
        self.change(|known| {
            if has_left {
                known.left.insert(group);
                known.groups.remove(&group);
            } else {
                known.left.remove(&group);
            }
        });
    }

    pub(crate) fn has_left(&self, group: GroupId) -> bool {
        self.read().left.contains(&group)
    }

    /// Records that the cluster exists.
    pub(crate) fn settle(&self) {
        self.change(|known| known.is_settled = true);
    }

    pub(crate) fn is_settled(&self) -> bool {
        self.read().is_settled
    }

    /// Whether the cluster can have this group, and it is not retired.
    pub(crate) fn has_group(&self, group: GroupId) -> bool {
        group.is_of(self.shards) && !self.read().is_retired(group)
    }

    /// Whether a group has predecessors that are not retired on this node.
    pub(crate) fn is_news(&self, group: GroupId) -> bool {
        let known = self.read();
        let is_behind = |shard| known.epochs.get(&shard).copied().unwrap_or(0) < group.epoch();
        group.is_of(self.shards) && group.shards().any(is_behind)
    }

    /// Retires every group that one of these supersedes.
    pub(crate) fn retire_before(&self, successors: &[GroupId]) {
        self.change(|known| {
            for successor in successors {
                for shard in successor.shards() {
                    let epoch = known.epochs.entry(shard).or_default();
                    *epoch = successor.epoch().max(*epoch);
                }
                known.groups.retain(|group, _| !successor.supersedes(*group));
                known.left.retain(|group| !successor.supersedes(*group));
            }
        });
    }

    pub(crate) fn left(&self) -> BTreeSet<GroupId> {
        self.read().left.clone()
    }

    /// A configured node whose last greeting shows that it would create or place the groups
    /// differently.
    pub(crate) fn disagrees_on_groups(&self) -> Option<u64> {
        let greetings = self.greetings.read().unwrap_or_else(PoisonError::into_inner);
        greetings
            .values()
            .find(|greeting| {
                greeting.first_groups != self.first_groups
                    || greeting.first_placement != self.first_placement
            })
            .map(|greeting| greeting.node)
    }

    /// The nodes that this one keeps links to: the configured and introduced ones, and the members
    /// of its groups.
    pub(crate) fn peers(&self) -> Vec<u64> {
        let introduced = self.introduced.read().unwrap_or_else(PoisonError::into_inner);
        let mut peers: BTreeSet<u64> = self.read().members();
        peers.extend(self.configured.keys().chain(introduced.keys()));
        peers.remove(&self.node);
        peers.into_iter().collect()
    }

    /// All other nodes that this one has ever known.
    pub(crate) fn others(&self) -> Vec<u64> {
        let mut others: BTreeSet<u64> = self.peers().into_iter().collect();
        others.extend(self.read().nodes.keys());
        others.remove(&self.node);
        others.into_iter().collect()
    }

    /// The members of all groups on this node, including itself. Before there is a membership, the
    /// configured nodes.
    pub(crate) fn members(&self) -> BTreeSet<u64> {
        let members = self.read().members();
        if members.is_empty() { self.configured.keys().copied().collect() } else { members }
    }

    /// The other members of a group, by its newest membership on this node.
    pub(crate) fn others_of(&self, group: GroupId) -> Vec<u64> {
        let known = self.read();
        let members = known.groups.get(&group).map(|(_, members)| members.clone());
        members.unwrap_or_default().into_iter().filter(|node| *node != self.node).collect()
    }

    pub(crate) fn configured(&self) -> impl Iterator<Item = u64> + '_ {
        self.configured.keys().copied()
    }

    /// The highest feature level that all configured nodes support. A node that has not sent a
    /// greeting counts as supporting only the first.
    pub(crate) fn common_level(&self) -> u32 {
        let greetings = self.greetings.read().unwrap_or_else(PoisonError::into_inner);
        let others = self.configured().filter(|node| *node != self.node);
        let known = others
            .map(|node| greetings.get(&node).map_or(LEVEL_FIRST, |greeting| greeting.level_max));
        known.fold(LEVEL_MAX, u32::min)
    }

    pub(crate) fn update_addresses(&self, mut addresses: BTreeMap<u64, String>) {
        // This node keeps its own address until it restarts, and an edit admits no new node.
        addresses.retain(|node, _| *node != self.node && self.address(*node).is_some());
        *self.edited.write().unwrap_or_else(PoisonError::into_inner) = addresses;
    }

    /// A node's peer address. The local configuration overrides the address recorded when it
    /// joined.
    pub(crate) fn address(&self, node: u64) -> Option<String> {
        if let Some(edited) = self.edited.read().unwrap_or_else(PoisonError::into_inner).get(&node)
        {
            return Some(edited.clone());
        }
        if let Some(configured) = self.configured.get(&node) {
            return Some(configured.clone());
        }
        let introduced = self.introduced.read().unwrap_or_else(PoisonError::into_inner);
        let known = self.read().nodes.get(&node).map(|member| member.address.clone());
        introduced.get(&node).cloned().or(known)
    }

    pub(crate) fn disk_of(&self, node: u64) -> Option<DiskId> {
        self.read().nodes.get(&node).map(|member| member.disk)
    }

    fn read(&self) -> RwLockReadGuard<'_, Known> {
        self.known.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn change(&self, change: impl FnOnce(&mut Known)) {
        let mut known: RwLockWriteGuard<'_, Known> =
            self.known.write().unwrap_or_else(PoisonError::into_inner);
        let before = known.clone();
        change(&mut known);
        let is_other = *known != before;
        drop(known);
        if is_other {
            self.tell();
        }
    }

    /// This node is joining and has no group yet. It admits any node, because its first leader may
    /// have joined after its topology was written.
    fn waits_to_join(&self) -> bool {
        let known = self.read();
        known.is_settled && known.groups.is_empty()
    }

    /// The first message that this node sends on a lane.
    pub(crate) fn greeting(&self, to: u64, lane: u32) -> Greeting {
        Greeting {
            node: self.node,
            disk: Bytes::copy_from_slice(&self.disk),
            to,
            lane,
            shards: self.shards.count().into(),
            protocol: PROTOCOL,
            level_max: LEVEL_MAX,
            has_test_clock: self.has_test_clock,
            day_offset: day_offset(),
            first_groups: self.first_groups,
            first_placement: self.first_placement,
            zone: self.zone(self.node).unwrap_or_default(),
        }
    }

    /// Validates the greeting of a node that dialled this one, and returns its disk id.
    pub(crate) fn admit_dialler(&self, greeting: &Greeting) -> Result<DiskId, TurnedAway> {
        if greeting.to != self.node {
            return Err(TurnedAway::WrongNode(self.node));
        }
        self.admit(greeting)
    }

    /// Validates the greeting of the node that was dialled as `peer`.
    pub(crate) fn admit_listener(
        &self,
        peer: u64,
        greeting: &Greeting,
    ) -> Result<DiskId, TurnedAway> {
        if greeting.node != peer {
            return Err(TurnedAway::WrongNode(greeting.node));
        }
        self.admit(greeting)
    }

    /// Whether a node's disk id still matches the roster, which may have changed since its
    /// greeting.
    pub(crate) fn is_welcome(&self, node: u64, disk: DiskId) -> bool {
        self.disk_of(node).is_none_or(|known| known == disk)
    }

    fn admit(&self, greeting: &Greeting) -> Result<DiskId, TurnedAway> {
        let node = greeting.node;
        let disk = DiskId::try_from(&greeting.disk[..]).map_err(|_| TurnedAway::OtherCluster)?;
        if greeting.protocol != PROTOCOL || greeting.shards != u32::from(self.shards.count()) {
            return Err(TurnedAway::OtherCluster);
        }
        if greeting.level_max < LEVEL_FLOOR {
            return Err(TurnedAway::TooOld(node));
        }
        if greeting.has_test_clock != self.has_test_clock {
            return Err(TurnedAway::OtherClock);
        }
        if greeting.day_offset != day_offset() {
            return Err(TurnedAway::OtherDayOffset);
        }
        let is_strange = self.address(node).is_none() && !self.waits_to_join();
        if is_strange || node == self.node {
            return Err(TurnedAway::UnknownNode(node));
        }
        if !self.is_welcome(node, disk) {
            return Err(TurnedAway::OtherDisk(node));
        }
        if !greeting.zone.is_empty() && self.address(node).is_some() {
            let mut zones = self.zones.write().unwrap_or_else(PoisonError::into_inner);
            zones.insert(node, greeting.zone.clone());
        }
        if self.configured.contains_key(&node) {
            let mut greetings = self.greetings.write().unwrap_or_else(PoisonError::into_inner);
            greetings.insert(node, greeting.clone());
        }
        Ok(disk)
    }
}

fn day_offset() -> String {
    ledger::DayOffset::current().unless_default().map(|it| it.to_string()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::raft::log_id;

    const LANE: u32 = 1;

    fn roster(node: u64) -> Roster {
        let configured = (1..=3).map(|node| (node, format!("host-{node}:7000"))).collect();
        let disk = [u8::try_from(node).unwrap(); 16];
        let configured = (Shards::new(4).unwrap(), configured);
        Roster::new(node, disk, configured, Known::default())
    }

    #[test]
    fn a_node_may_start_while_a_zone_with_most_of_its_partners_is_down() {
        let own = roster(1);
        assert!(!own.is_majority(|_| false));
        for (shard, third) in [(0, 7), (1, 8), (2, 9)] {
            own.change(|known| {
                known.groups.insert(GroupId::single(shard), (1, BTreeSet::from([1, 2, third])));
            });
        }
        assert!(own.is_majority(|node| node == 2));
        assert!(!own.is_majority(|node| node == 7));
    }

    #[test]
    fn a_new_cluster_starts_at_the_level_of_its_oldest_node() {
        let own = roster(1);
        let greet = |node, level_max| {
            own.admit_dialler(&Greeting { level_max, ..roster(node).greeting(1, LANE) }).unwrap();
            own.common_level()
        };
        assert_eq!(greet(2, LEVEL_MAX + 1), LEVEL_FIRST, "node 3 is not known yet");
        assert_eq!(greet(3, LEVEL_MAX + 1), LEVEL_MAX);
        assert_eq!(greet(3, LEVEL_FLOOR), LEVEL_FLOOR);
        let old = Greeting { level_max: LEVEL_FLOOR - 1, ..roster(3).greeting(1, LANE) };
        assert_eq!(own.admit_dialler(&old), Err(TurnedAway::TooOld(3)));
    }

    #[test]
    fn a_node_reported_by_a_peer_is_dialled_on_first_use() {
        let (one, two) = (roster(1), roster(2));
        record_at(&two, 7, 4, 4);
        one.want(4);
        assert_eq!(one.peers(), [2, 3], "its address is unknown");
        one.hear(two.nodes());
        assert_eq!((one.address(4).as_deref(), one.peers()), (Some("old-4:1"), vec![2, 3]));
        assert_eq!(one.disk_of(4), Some([4; 16]), "with another directory it is turned away");
        let mut changes = one.watch();
        one.want(4);
        assert!(changes.has_changed().unwrap());
        assert_eq!(one.peers(), [2, 3, 4]);
        changes.mark_unchanged();
        one.want(4);
        one.hear(two.nodes());
        assert!(!changes.has_changed().unwrap(), "nothing is new");
        // A recorded membership takes precedence over a peer's report.
        record_at(&two, 9, 4, 9);
        one.hear(two.nodes());
        assert_eq!(one.disk_of(4), Some([4; 16]));
    }

    fn record(roster: &Roster, node: u64, disk: u8) {
        record_at(roster, 7, node, disk);
    }

    fn record_at(roster: &Roster, index: u64, node: u64, disk: u8) {
        let member = Member::new(format!("old-{node}:1"), [disk; 16]);
        let membership = openraft::Membership::new(
            vec![BTreeSet::from([node])],
            BTreeMap::from([(node, member)]),
        );
        let membership = StoredMembership::new(Some(log_id(1, index)), membership.unwrap());
        roster.record(GroupId::single(0), &membership);
    }

    #[test]
    fn a_joining_node_admits_any_node_until_it_has_a_group() {
        let (two, nine) = (roster(2), roster(9));
        let greeting = nine.greeting(2, LANE);
        assert_eq!(two.admit_dialler(&greeting), Err(TurnedAway::UnknownNode(9)));
        two.settle();
        assert_eq!(
            two.admit_dialler(&greeting),
            Ok([9; 16]),
            "it may lead a group that this node will join"
        );
        record(&two, 3, 3);
        assert_eq!(two.admit_dialler(&greeting), Err(TurnedAway::UnknownNode(9)));
        record_at(&two, 9, 9, 9);
        assert_eq!(two.admit_dialler(&greeting), Ok([9; 16]));
    }

    #[test]
    fn a_removed_node_is_no_peer_but_its_disk_id_stays_known() {
        let one = roster(1);
        let mut changes = one.watch();
        record_at(&one, 7, 4, 4);
        assert!(changes.has_changed().unwrap());
        changes.mark_unchanged();
        assert_eq!((one.peers(), one.members()), (vec![2, 3, 4], BTreeSet::from([4])));
        record_at(&one, 9, 2, 2);
        record_at(&one, 8, 5, 5);
        assert_eq!((one.peers(), one.members()), (vec![2, 3], BTreeSet::from([2])));
        assert_eq!(one.disk_of(4), Some([4; 16]));
        assert_eq!(one.disk_of(5), None, "an older membership is ignored");
        changes.mark_unchanged();
        record_at(&one, 9, 2, 2);
        assert!(!changes.has_changed().unwrap(), "it was known");
        one.introduce(6, "host-6:7000".to_owned());
        assert_eq!((one.peers(), one.address(6).as_deref()), (vec![2, 3, 6], Some("host-6:7000")));
    }

    #[test]
    fn a_node_is_known_by_its_directory_once_a_group_has_recorded_it() {
        let (one, two) = (roster(1), roster(2));
        assert_eq!(
            one.admit_dialler(&two.greeting(1, LANE)),
            Ok([2; 16]),
            "nothing is recorded yet"
        );
        record(&one, 2, 2);
        assert_eq!(one.admit_dialler(&two.greeting(1, LANE)), Ok([2; 16]));
        record(&one, 2, 9);
        assert_eq!(one.admit_dialler(&two.greeting(1, LANE)), Err(TurnedAway::OtherDisk(2)));
        assert!(!one.is_welcome(2, [2; 16]), "lanes that are open already are cut");
    }

    #[test]
    fn unknown_and_misaddressed_nodes_are_refused() {
        let (one, two) = (roster(1), roster(2));
        assert_eq!(one.admit_dialler(&two.greeting(3, LANE)), Err(TurnedAway::WrongNode(1)));
        assert_eq!(one.admit_listener(3, &two.greeting(1, LANE)), Err(TurnedAway::WrongNode(2)));
        assert_eq!(
            one.admit_dialler(&one.greeting(1, LANE)),
            Err(TurnedAway::UnknownNode(1)),
            "itself"
        );
        let stranger = Greeting { node: 7, ..two.greeting(1, LANE) };
        assert_eq!(one.admit_dialler(&stranger), Err(TurnedAway::UnknownNode(7)));
        let other_shards = Greeting { shards: 5, ..two.greeting(1, LANE) };
        assert_eq!(one.admit_dialler(&other_shards), Err(TurnedAway::OtherCluster));
        let other_release = Greeting { protocol: 0, ..two.greeting(1, LANE) };
        assert_eq!(one.admit_dialler(&other_release), Err(TurnedAway::OtherCluster));
    }

    #[test]
    fn addresses_come_from_the_configuration_first() {
        let one = roster(1);
        record(&one, 2, 2);
        record_at(&one, 8, 4, 4);
        assert_eq!(one.address(2).as_deref(), Some("host-2:7000"));
        assert_eq!(one.address(4).as_deref(), Some("old-4:1"));
        assert_eq!((one.address(5), one.peers()), (None, vec![2, 3, 4]));
    }

    #[test]
    fn a_node_with_another_business_day_is_turned_away() {
        let greeting = Greeting { day_offset: "-05:00".into(), ..roster(2).greeting(1, LANE) };
        assert_eq!(roster(1).admit_dialler(&greeting), Err(TurnedAway::OtherDayOffset));
    }

    #[test]
    fn a_test_clock_and_the_real_clock_do_not_mix() {
        let (real, test) = (roster(1), roster(2).with_test_clock(true));
        assert_eq!(real.admit_dialler(&test.greeting(1, LANE)), Err(TurnedAway::OtherClock));
        assert_eq!(test.admit_listener(1, &real.greeting(2, LANE)), Err(TurnedAway::OtherClock));
        assert!(test.admit_dialler(&roster(3).with_test_clock(true).greeting(2, LANE)).is_ok());
    }
}
