//! A node on its machine: one life of its process, from its opening to its crash.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use consensus::simulated::SimNetwork;
use consensus::{BatchHandler, Node, NodeConfig, OpenError, Replica, Replicas, StopReason};
use futures::FutureExt;
use ledger::Shards;
use runtime::simulated::{self, Life};
use shard::{GroupRuntime, Outbound, ShardTransport};
use tokio::sync::oneshot;

use crate::driver::{Ask, Inbox, drive};
use crate::leader_terms::LeaderTerms;
use crate::machine::{Calendar, Machine, data_dir};
use crate::outside::Outside;
use crate::trace::Trace;

/// Small sizes, so that segments, checkpoints and purges come often.
pub(crate) const SEGMENT_BYTES: u64 = 64 << 10;
const CHECKPOINT_BYTES: u64 = 24 << 10;
const HISTORY_BYTES: u64 = 192 << 10;
const LOG_HELD_BYTES: u64 = 256 << 10;

/// The inboxes of a node's shards.
type Inboxes = Arc<Mutex<BTreeMap<u16, Inbox>>>;

/// One life of a node.
pub(crate) struct Host {
    pub(crate) life: Life,
    pub(crate) node: Arc<Node>,
    inboxes: Inboxes,
}

/// What all nodes of a cluster have in common.
#[derive(Clone)]
pub(crate) struct Plan {
    /// Nodes to begin with, from 1 on.
    pub(crate) nodes: u64,
    /// Replicas of each group.
    pub(crate) replicas: u64,
    pub(crate) shards: Shards,
    /// Groups to begin with; `None` for one for each shard.
    pub(crate) groups: Option<u16>,
    pub(crate) network: SimNetwork,
    pub(crate) trace: Trace,
    pub(crate) leader_terms: LeaderTerms,
    /// Whose cards are repaid.
    pub(crate) outside: Outside,
    pub(crate) calendar: Calendar,
}

/// Where a node listens.
pub(crate) fn address(node: u64) -> String {
    format!("node-{node}")
}

impl Plan {
    fn config(&self, id: u64, peers: &BTreeSet<u64>) -> NodeConfig {
        let peers = peers.iter().map(|node| (*node, address(*node))).collect();
        let mut config =
            NodeConfig::new(id, data_dir(), peers, self.shards, &crate::debts::WithDebts);
        config.test_clock = self.calendar.skips.then(|| ledger::Time(self.calendar.honest_ms()));
        config.groups = self.groups;
        config.joins = id > self.nodes;
        config.replicas = usize::try_from(self.replicas).unwrap_or(usize::MAX);
        // Short enough for leaders to move between the faults of a run.
        config.spread_leaders_after = Some(std::time::Duration::from_secs(2));
        config.log.segment_bytes = SEGMENT_BYTES;
        config.log.cache_bytes = SEGMENT_BYTES;
        config.checkpoint.log_bytes_min = CHECKPOINT_BYTES;
        config.checkpoint.spill_bytes = CHECKPOINT_BYTES / 3;
        config.checkpoint.spill_bytes_max = CHECKPOINT_BYTES / 2;
        config.checkpoint.history_bytes_max = HISTORY_BYTES;
        config.checkpoint.image_factor = 1;
        config.checkpoint.log_held_bytes_max = LOG_HELD_BYTES;
        config
    }
}

impl Host {
    /// Opens a node on a machine, told of some peers, and starts it.
    ///
    /// # Errors
    /// When its disk cannot be opened: a fault of the code, unless the disk was harmed.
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

    /// A shard's way in, if the node keeps it.
    pub(crate) fn inbox(&self, shard: u16) -> Option<Inbox> {
        self.inboxes.lock().unwrap_or_else(PoisonError::into_inner).get(&shard).cloned()
    }

    /// Why the node has stopped by itself, if it has.
    pub(crate) fn stopped(&self) -> Option<StopReason> {
        self.node.stopped().borrow().clone()
    }

    /// Waits until the node has stopped by itself, or a time has passed.
    pub(crate) async fn stops_within(&self, within: Duration) {
        let mut stopped = self.node.stopped();
        let stopping = async { stopped.wait_for(Option::is_some).await.is_ok() };
        let _late = simulated::timeout(within, stopping).await;
    }
}

/// What the binary does with a node.
async fn live(plan: Plan, node: Arc<Node>, inboxes: Inboxes) {
    if node.start().await.is_err() {
        // It says why.
        return;
    }
    node.handle_batches(mailbox(&inboxes));
    let (keeper, its) = (plan.clone(), Arc::clone(&node));
    simulated::spawn(async move { keep_inboxes(&keeper, &its, &inboxes).await });
    let _stopped = node.initialize().await;
}

/// Starts a driver for each group that comes. Its shards share its inbox.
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

/// Reads the node's mail: hands each letter to its shard.
fn mailbox(inboxes: &Inboxes) -> BatchHandler {
    let inboxes = Arc::clone(inboxes);
    Arc::new(move |shard, letter| {
        let inbox = inboxes.lock().unwrap_or_else(PoisonError::into_inner).get(&shard).cloned();
        async move {
            let Some(inbox) = inbox else { return shard::nobody_leads() };
            let (writer, answer) = oneshot::channel();
            let sent = inbox.send(Ask::CrossShardBatch(letter, writer)).await;
            let answered = if sent.is_ok() { answer.await.ok() } else { None };
            answered.unwrap_or_else(shard::nobody_leads)
        }
        .boxed()
    })
}
