//! The registrar sends a node's reports to the meta group.
//!
//! A node with replicas reports itself and the placements of the shards that it leads. Each report
//! is repeated until the meta group acknowledges it, and is sent again when it changes. Duplicates
//! have no effect. The directory sends the result to every shard, so any node knows where the other
//! shards are.
//!
//! Invariant: nothing here is durable. A restarted node reports everything again.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use consensus::{Node, Replica};
use futures::future::LocalBoxFuture;
use ledger::directory::{MEMBERS_MAX, Name, NodeRecord, Placement, Record};
use ledger::{LEVEL_MAX, Shards as Count};
use tokio::time::{MissedTickBehavior, interval};

use crate::cross_shard_batch;
use crate::service::Shards;
use crate::transport::ShardTransport;

/// How often changes are checked for. Until they are reported, gateways find a shard by asking
/// every node.
const LOOK_EVERY: Duration = Duration::from_millis(500);

/// How long to wait for a reported change to appear in a local shard's directory.
const RETURN_MAX: Duration = Duration::from_secs(5);
const RETURN_POLL_EVERY: Duration = Duration::from_millis(100);

#[derive(Clone)]
pub struct Registrar {
    node: Arc<Node>,
    meta: u16,
    pub(crate) transport: ShardTransport,
    pub(crate) shards: Shards,
}

impl Registrar {
    /// `count` is the cluster's shard count, and `shards` are those on this node.
    #[must_use]
    pub fn new(node: Arc<Node>, count: Count, shards: Shards) -> Self {
        let transport = ShardTransport::of_node(node.shard_lane(), shards.clone());
        Self { node, meta: count.meta(), transport, shards }
    }

    /// Reports changes until the node stops.
    pub fn run(self) -> LocalBoxFuture<'static, ()> {
        Box::pin(async move {
            let mut told: BTreeMap<Name, Record> = BTreeMap::new();
            let mut looks = interval(LOOK_EVERY);
            looks.set_missed_tick_behavior(MissedTickBehavior::Delay);
            let (mut stopped, mut logged) = (self.node.stopped(), 0);
            loop {
                tokio::select! {
                    _ = looks.tick() => {}
                    _ = stopped.changed() => return,
                }
                let seen = self.level();
                if seen > logged {
                    tracing::info!(node = self.node.id(), "feature level {seen} is in force");
                    logged = seen;
                }
                let mut news = self.facts();
                news.retain(|name, record| told.get(name) != Some(record));
                if !news.is_empty() && self.say(&news).await {
                    told.extend(news);
                }
            }
        })
    }

    /// Retires a node that has no replicas. Returns whether the directory confirmed that in time,
    /// or `None` if the node is unknown.
    pub(crate) async fn retire(&self, node: u64) -> Option<bool> {
        let record = self.known(node).or_else(|| self.seen(node))?;
        if record.is_retired {
            return Some(true);
        }
        let retired = Record::Node(NodeRecord { is_retired: true, ..record });
        let report = BTreeMap::from([(Name::Node(node), retired)]);
        // The meta group refuses this while any placement still includes the node.
        let comes_back = async {
            while self.known(node).is_none_or(|record| !record.is_retired) {
                let _read = self.say(&report).await;
                tokio::time::sleep(RETURN_POLL_EVERY).await;
            }
        };
        Some(tokio::time::timeout(RETURN_MAX, comes_back).await.is_ok())
    }

    pub(crate) fn is_retired(&self, node: u64) -> bool {
        self.known(node).is_some_and(|record| record.is_retired)
    }

    pub(crate) fn retired(&self) -> Vec<u64> {
        let Some(newest) = self.newest() else { return Vec::new() };
        newest.with_ledger(|ledger| {
            let nodes = ledger.directory().nodes();
            nodes.filter(|(_, record)| record.is_retired).map(|(node, _)| node).collect()
        })
    }

    /// A node's record in the local directory.
    fn known(&self, node: u64) -> Option<NodeRecord> {
        self.newest()?.with_ledger(|ledger| {
            let mut nodes = ledger.directory().nodes();
            nodes.find(|(known, _)| *known == node).map(|(_, record)| record.clone())
        })
    }

    /// A record built from the Raft memberships, for a node that has never reported itself.
    fn seen(&self, node: u64) -> Option<NodeRecord> {
        let (address, disk) = (self.node.addresses().get(node)?, self.node.disk_of(node)?);
        Some(NodeRecord { disk, address, level_max: LEVEL_MAX, is_retired: false })
    }

    /// The feature level in the local directory, or 0 without any replica.
    pub(crate) fn level(&self) -> u32 {
        let heard =
            |replica: Arc<Replica>| replica.with_ledger(|ledger| ledger.directory().level());
        self.newest().map_or(0, heard)
    }

    /// The local replica with the newest directory.
    fn newest(&self) -> Option<Arc<Replica>> {
        let version =
            |replica: &Arc<Replica>| replica.with_ledger(|ledger| ledger.directory().version());
        let handles = self.shards.borrow();
        handles.values().map(|handles| Arc::clone(&handles.replica)).max_by_key(version)
    }

    async fn say(&self, reports: &BTreeMap<Name, Record>) -> bool {
        self.transport.carry(self.meta, cross_shard_batch::report(reports)).await.is_some()
    }

    /// The records that this node should currently report.
    fn facts(&self) -> BTreeMap<Name, Record> {
        let id = self.node.id();
        let handles = self.shards.borrow();
        // A node without replicas does not report itself, because it cannot tell whether it is
        // joining or was removed.
        let own = self.node.addresses().get(id).filter(|_| !handles.is_empty()).map(|address| {
            let disk = self.node.disk();
            let record = NodeRecord { disk, address, level_max: LEVEL_MAX, is_retired: false };
            (Name::Node(id), Record::Node(record))
        });
        let led = handles.values().filter_map(|handles| placement(&handles.replica));
        own.into_iter().chain(led).collect()
    }
}

/// The placement of a shard that this node leads, unless its membership is changing.
fn placement(replica: &Replica) -> Option<(Name, Record)> {
    let status = replica.group().status();
    if !replica.group().leadership().borrow().leads || status.is_changing {
        return None;
    }
    let mut voters = status.voters;
    voters.sort_unstable();
    let learners = status.members.keys().filter(|node| !voters.contains(node)).copied();
    let learners: Vec<u64> = learners.take(MEMBERS_MAX.saturating_sub(voters.len())).collect();
    let placement = Placement { index: status.membership?, voters, learners };
    Some((Name::Shard(replica.shard()), Record::Placement(placement)))
}
