//! The memory that a replica needs for its state.
//!
//! A running node also holds recent history and freed pages. Both are bounded, whatever the size of the state, but they vary
//! by hundreds of megabytes. So a node is measured after a restart from a fresh checkpoint.

use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use launcher::Role;
use wire::proto::cluster::ReplicaStatus;

use crate::bench::cluster::Cluster;
use crate::bench::{stages, status};

/// The node that is measured. Each has a replica of every shard.
const NODE: u64 = 1;

/// Makes a node write one checkpoint after another.
const EAGER_CHECKPOINTS: &str = "[store]\ncheckpoint_behind_bytes = 1\n";

/// Makes the allocator return freed pages at once.
const NO_FREED_PAGES: &[(&str, &str)] = &[("MIMALLOC_PURGE_DELAY", "0")];

/// How long a restart and a checkpoint may take, and how often the node is asked.
const WAIT_MAX: Duration = Duration::from_secs(300);
const LOOK_EVERY: Duration = Duration::from_millis(100);

/// Measures a node's resident memory, and leaves it running with its usual settings.
pub(super) async fn resident_bytes(cluster: &Cluster) -> anyhow::Result<u64> {
    let node = Node { cluster, shards: (0..cluster.shards()).collect() };
    let before = node.wait_for(&[], |status| status.applied_index).await?;
    let usual = cluster.topology();
    let eager = usual.with_file_name("cluster-checkpoint.toml");
    std::fs::write(
        &eager,
        std::fs::read_to_string(usual)?.replace("[store]\n", EAGER_CHECKPOINTS),
    )?;
    cluster.restart_node(NODE, &eager, &[])?;
    node.wait_for(&before, |status| status.checkpoint_index).await?;
    std::fs::remove_file(eager)?;

    cluster.restart_node(NODE, usual, NO_FREED_PAGES)?;
    node.wait_for(&before, |status| status.applied_index).await?;
    let resident =
        stages::gauge(cluster, Role::Node(NODE), ("paycore_process_resident_memory_bytes", ""));
    let resident = resident.await.context("the node does not report its memory")?;

    cluster.restart_node(NODE, usual, &[])?;
    node.wait_for(&before, |status| status.applied_index).await?;
    cluster.ready().await?;
    Ok(resident)
}

struct Node<'a> {
    cluster: &'a Cluster,
    shards: Vec<u16>,
}

impl Node<'_> {
    /// Waits until every replica answers with an index of at least its goal, and returns the indexes.
    async fn wait_for(
        &self,
        goals: &[u64],
        index: fn(&ReplicaStatus) -> u64,
    ) -> anyhow::Result<Vec<u64>> {
        let address = self.cluster.addresses().get(&NODE).context("the cluster has no node")?;
        let began = Instant::now();
        loop {
            let statuses = status::ask(address, &self.shards).await.unwrap_or_default();
            let indexes: Vec<u64> = statuses.iter().map(|(_, status)| index(status)).collect();
            if indexes.len() == self.shards.len()
                && indexes.iter().zip(goals).all(|(at, goal)| at >= goal)
            {
                return Ok(indexes);
            }
            ensure!(self.cluster.died().is_empty(), "a process has ended; see the run's logs");
            ensure!(
                began.elapsed() < WAIT_MAX,
                "n{NODE} is at {indexes:?}, and does not reach {goals:?}"
            );
            tokio::time::sleep(LOOK_EVERY).await;
        }
    }
}
