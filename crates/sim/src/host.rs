//! A node's process on a simulated machine, from its start to its crash.

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU64;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use consensus::simulated::SimNetwork;
use consensus::{
    ArchiveOptions, BatchHandler, Node, NodeConfig, OpenError, Replica, Replicas, StopReason,
};
use futures::FutureExt;
use ledger::Shards;
use runtime::simulated::{self, Life};
use shard::{GroupRuntime, Outbound, ShardTransport};
use tokio::sync::oneshot;

use crate::archive::Store;
use crate::driver::{Ask, Inbox, drive};
use crate::leader_terms::LeaderTerms;
use crate::machine::{Calendar, Machine, data_dir};
use crate::outside::Outside;
use crate::trace::Trace;
use crate::zones::Zone;

/// Small sizes, so that segment changes, checkpoints and purges are frequent.
pub(crate) const SEGMENT_BYTES: u64 = 64 << 10;
const CHECKPOINT_BYTES: u64 = 24 << 10;
const HISTORY_BYTES: u64 = 192 << 10;
const CACHE_BYTES: u64 = 48 << 10;
const LOG_HELD_BYTES: u64 = 256 << 10;

/// The topology's default, which the promises about zones assume.
const STEADY_AFTER: Duration = Duration::from_secs(15);

type Inboxes = Arc<Mutex<BTreeMap<u16, Inbox>>>;

/// One run of a node's process.
pub(crate) struct Host {
    pub(crate) life: Life,
    pub(crate) node: Arc<Node>,
    inboxes: Inboxes,
}

/// The settings and handles that all nodes of a cluster share.
#[derive(Clone)]
pub(crate) struct Plan {
    /// The initial number of nodes. Their ids start at 1.
    pub(crate) nodes: u64,
    pub(crate) replicas: u64,
    pub(crate) shards: Shards,
    /// The initial number of groups. `None` means one per shard.
    pub(crate) groups: Option<u16>,
    pub(crate) has_zones: bool,
    pub(crate) products: &'static dyn ledger::Products,
    pub(crate) network: SimNetwork,
    pub(crate) trace: Trace,
    pub(crate) leader_terms: LeaderTerms,
    /// The simulated bank and webhook receiver.
    pub(crate) outside: Outside,
    pub(crate) calendar: Calendar,
    /// The store, and the age at which history goes there.
    pub(crate) archive: Option<(Arc<Store>, NonZeroU64)>,
}

pub(crate) fn address(node: u64) -> String {
    format!("node-{node}")
}

impl Plan {
    fn config(&self, id: u64, peers: &BTreeSet<u64>) -> NodeConfig {
        let peers = peers.iter().map(|node| (*node, address(*node))).collect();
        let mut config = NodeConfig::new(id, data_dir(), peers, self.shards, self.products);
        config.test_clock = self.calendar.skips.then(|| ledger::Time(self.calendar.honest_ms()));
        config.groups = self.groups;
        config.joins = id > self.nodes;
        config.replicas = usize::try_from(self.replicas).unwrap_or(usize::MAX);
        // Short enough for leaders to move between the faults of a run.
        config.spread_leaders_after = Some(std::time::Duration::from_secs(2));
        if self.has_zones {
            let zone = |id: &u64| Some((*id, Zone::of(*id)?.name().to_owned()));
            config.zones = config.peers.keys().filter_map(zone).collect();
            config.leader_zones = Zone::LEADING.map(|zone| zone.name().to_owned()).into();
            config.spread_leaders_after = Some(STEADY_AFTER);
        }
        config.log.segment_bytes = SEGMENT_BYTES;
        config.log.cache_bytes = SEGMENT_BYTES;
        config.checkpoint.log_bytes_min = CHECKPOINT_BYTES;
        config.checkpoint.spill_bytes = CHECKPOINT_BYTES / 3;
        config.checkpoint.spill_bytes_max = CHECKPOINT_BYTES / 2;
        config.checkpoint.history_bytes_max = HISTORY_BYTES;
        config.checkpoint.image_factor = 1;
        config.checkpoint.log_held_bytes_max = Some(LOG_HELD_BYTES);
        config.cache_bytes = CACHE_BYTES;
        config.archive =
            self.archive.clone().map(|(store, after_ms)| ArchiveOptions { store, after_ms });
        config
    }
}

impl Host {
    /// Opens and starts a node on a machine, with these peers in its topology.
    ///
    /// # Errors
    /// If its disk cannot be opened. That is a bug, unless a fault damaged the disk.
    pub(crate) async fn open(
        plan: &Plan,
        (id, peers): (u64, &BTreeSet<u64>),
        machine: &mut Machine,
    ) -> Result<Self, OpenError> {
        let life = Life::default();
        let opening = async {
            let config = plan.config(id, peers);
            let ground = machine.ground(&config, &plan.network)?;
            let node = Arc::new(Node::open_on(config, ground).await?);
            let inboxes = Inboxes::default();
            simulated::spawn(live(plan.clone(), Arc::clone(&node), Arc::clone(&inboxes)));
            Ok::<_, OpenError>((node, inboxes))
        };
        let (node, inboxes) = life.live(opening).await?;
        Ok(Self { life, node, inboxes })
    }

    pub(crate) fn inbox(&self, shard: u16) -> Option<Inbox> {
        self.inboxes.lock().unwrap_or_else(PoisonError::into_inner).get(&shard).cloned()
    }

    /// The reason, if the node has stopped itself.
    pub(crate) fn stopped(&self) -> Option<StopReason> {
        self.node.stopped().borrow().clone()
    }

    /// Waits until the node has stopped itself, or `within` has passed.
    pub(crate) async fn stops_within(&self, within: Duration) {
        let mut stopped = self.node.stopped();
        let stopping = async { stopped.wait_for(Option::is_some).await.is_ok() };
        let _late = simulated::timeout(within, stopping).await;
    }
}

/// Runs a node as the real binary does.
async fn live(plan: Plan, node: Arc<Node>, inboxes: Inboxes) {
    if node.start().await.is_err() {
        // `Host::stopped` reports the reason.
        return;
    }
    node.handle_batches(mailbox(&inboxes));
    let (keeper, its) = (plan.clone(), Arc::clone(&node));
    simulated::spawn(async move { keep_inboxes(&keeper, &its, &inboxes).await });
    let _stopped = node.initialize().await;
}

/// Starts a driver for each new group. Its shards share its inbox.
async fn keep_inboxes(plan: &Plan, node: &Arc<Node>, inboxes: &Inboxes) {
    let rounds = shard::Rounds::default();
    let mut replicas = node.watch_replicas();
    let mut before = Replicas::default();
    loop {
        let kept = Arc::clone(&replicas.borrow_and_update());
        {
            let mut inboxes = inboxes.lock().unwrap_or_else(PoisonError::into_inner);
            inboxes.retain(|shard, _| {
                kept.get(shard).map(Arc::as_ptr) == before.get(shard).map(Arc::as_ptr)
            });
            for (shard, replica) in kept.iter() {
                let first = inboxes.get(&replica.group().id().first()).cloned();
                inboxes
                    .insert(*shard, first.unwrap_or_else(|| inbox(plan, node, replica, &rounds)));
            }
        }
        before = kept;
        if replicas.changed().await.is_err() {
            return;
        }
    }
}

fn inbox(plan: &Plan, node: &Arc<Node>, replica: &Arc<Replica>, rounds: &shard::Rounds) -> Inbox {
    let keeper = Arc::clone(node);
    let believes = move |shard| {
        let leader =
            keeper.replica(shard).and_then(|replica| replica.group().leadership().borrow().leader);
        leader.into_iter().collect()
    };
    let transport = ShardTransport::new(node.shard_lane(), believes);
    let ways = Outbound {
        addresses: node.addresses(),
        transport,
        rounds: rounds.clone(),
        external_calls: Some(Arc::new(plan.outside.clone())),
    };
    let group = Arc::clone(replica.group());
    let group_runtime = GroupRuntime::new(group, plan.shards, ways, shard::Meter::default());
    let witness = (plan.trace.clone(), plan.leader_terms.clone());
    drive(group_runtime, replica.group().leadership(), (node.id(), replica.group().id()), witness)
}

/// The handler that passes each cross-shard batch to its shard's inbox.
fn mailbox(inboxes: &Inboxes) -> BatchHandler {
    let inboxes = Arc::clone(inboxes);
    Arc::new(move |shard, batch| {
        let inbox = inboxes.lock().unwrap_or_else(PoisonError::into_inner).get(&shard).cloned();
        async move {
            let Some(inbox) = inbox else { return shard::no_leader_answer() };
            let (writer, answer) = oneshot::channel();
            let sent = inbox.send(Ask::CrossShardBatch(batch, writer)).await;
            let answered = if sent.is_ok() { answer.await.ok() } else { None };
            answered.unwrap_or_else(shard::no_leader_answer)
        }
        .boxed()
    })
}
