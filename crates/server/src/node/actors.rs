//! Starts an actor for each new group, on the group's worker. An actor ends with its group.

use std::collections::BTreeMap;
use std::sync::Arc;

use actix::ArbiterHandle;
use consensus::{Replica, Replicas};
use ledger::Shards;
use shard::{GroupActor, NodeContext, ShardHandle};
use tokio::sync::{oneshot, watch};

use crate::admin::Metrics;

/// Keeps a handle for each shard of the node.
pub(super) struct ReplicaWatcher {
    pub(super) shards: Shards,
    /// Each worker, and what its groups share.
    pub(super) workers: Vec<(ArbiterHandle, NodeContext)>,
    pub(super) metrics: Metrics,
    pub(super) handles: watch::Sender<BTreeMap<u32, ShardHandle>>,
}

impl ReplicaWatcher {
    /// Runs until the node is dropped.
    pub(super) async fn follow(self, mut replicas: watch::Receiver<Replicas>) {
        while replicas.changed().await.is_ok() {
            self.update(&mut replicas).await;
        }
    }

    /// Publishes the handles of the current replicas atomically.
    pub(super) async fn update(&self, replicas: &mut watch::Receiver<Replicas>) {
        let replicas = Arc::clone(&replicas.borrow_and_update());
        let old = self.handles.borrow().clone();
        let mut handles = BTreeMap::<u32, ShardHandle>::new();
        for replica in replicas.values() {
            // Shards come in order, so a group's first shard has its handle before the others.
            let first = u32::from(replica.group().id().first());
            let known = handles.get(&first).or_else(|| old.get(&first));
            let handle = match known.filter(|it| Arc::ptr_eq(it.replica.group(), replica.group())) {
                Some(known) => Some(ShardHandle { replica: Arc::clone(replica), ..known.clone() }),
                None => self.start_actor(Arc::clone(replica)).await,
            };
            handles.extend(handle.map(|handle| (u32::from(replica.shard()), handle)));
        }
        self.handles.send_replace(handles);
    }

    /// Starts the actor of a replica's group. `None` if its worker has ended.
    async fn start_actor(&self, replica: Arc<Replica>) -> Option<ShardHandle> {
        let (arbiter, context) = self.workers.get(replica.group().worker().index())?.clone();
        let (shards, metrics) = (self.shards, self.metrics.clone());
        let (report, started) = oneshot::channel();
        arbiter.spawn_fn(move || {
            let meter = shard::Meter::new(metrics.recorder());
            let depth = meter.depth().clone();
            let actor = GroupActor::start(Arc::clone(replica.group()), shards, &context, meter);
            drop(report.send(ShardHandle { actor, replica, depth }));
        });
        started.await.ok()
    }
}
