//! Keeps a gateway away from a cluster that its topology does not describe.
//!
//! With another shard count a gateway would route accounts to the wrong shard, and with another bank number it would have
//! the wrong bank paid. So it sends nothing until it has compared its settings with the nodes' records. Until then calls
//! fail as they do without a leader.
//!
//! Most of the nodes that answer must agree, so that one misconfigured new node does not keep every gateway down.

use std::time::Duration;

use futures::future::join_all;
use ledger::Shards;
use tokio::time::{sleep, timeout};
use tonic::transport::Channel;
use wire::proto::cluster::cluster_client::ClusterClient;
use wire::proto::cluster::{GetNodeRequest, NodeStatus, RecordSettingsRequest};
use wire::{ChangedSetting, FixedSettings};

use crate::nodes::Nodes;

/// How long a node may take to answer.
const ANSWER_MAX: Duration = Duration::from_secs(1);

/// Between two attempts while no node answers.
const RETRY_AFTER: Duration = Duration::from_millis(50);

/// How often the settings are offered to nodes that were down, or have joined since.
const REPEAT_EVERY: Duration = Duration::from_secs(30);

/// What a gateway's topology says about its cluster.
#[derive(Clone, Debug)]
pub struct ClusterCheck {
    /// The shard count.
    pub shards: Shards,
    /// Whether the cluster has a test clock.
    pub has_test_clock: bool,
    /// The other settings that stored data depends on.
    pub settings: FixedSettings,
    /// The changes of them that the operator has accepted.
    pub accepted: FixedSettings,
}

impl ClusterCheck {
    /// Opens `nodes` for traffic once they agree. Returns only if they do not.
    pub async fn run(mut self, nodes: &Nodes) -> ChangedSetting {
        let mut answers = ask(nodes).await;
        while answers.is_empty() {
            sleep(RETRY_AFTER).await;
            answers = ask(nodes).await;
        }
        let mut objections = answers.iter().filter_map(|(_, status)| self.compare(status).err());
        if let Some(changed) = objections.nth(answers.len().saturating_sub(1) / 2) {
            return changed;
        }
        self.record(answers).await;
        nodes.set_open(true);
        // A gateway that keeps running must not undo a later change.
        self.accepted = FixedSettings::default();
        loop {
            sleep(REPEAT_EVERY).await;
            self.record(ask(nodes).await).await;
        }
    }

    /// Whether the node's record lacks any of these settings.
    fn compare(&self, status: &NodeStatus) -> Result<bool, ChangedSetting> {
        let unchangeable = |shards: u32, has_test_clock: bool| {
            let clock = if has_test_clock { "a test clock" } else { "the real clock" };
            FixedSettings::from_iter([
                ("shards".into(), shards.to_string()),
                ("test_clock".into(), clock.into()),
            ])
        };
        let own = unchangeable(self.shards.count().into(), self.has_test_clock);
        unchangeable(status.shards, status.has_test_clock)
            .merged(&own, &FixedSettings::default())?;
        let stored = FixedSettings::from_iter(status.fixed_settings.clone());
        Ok(stored.merged(&self.settings, &self.accepted)? != stored)
    }

    async fn record(&self, answers: Vec<(ClusterClient<Channel>, NodeStatus)>) {
        let calls = answers.into_iter().map(|(mut client, status)| async move {
            match self.compare(&status) {
                Ok(false) => {}
                Ok(true) => {
                    let request = RecordSettingsRequest {
                        settings: self.settings.clone().into_iter().collect(),
                        accepted: self.accepted.clone().into_iter().collect(),
                    };
                    // A failure is made up for by the next round. The first release keeps no record.
                    drop(timeout(ANSWER_MAX, client.record_settings(request)).await);
                }
                Err(changed) => {
                    tracing::error!(node = status.node_id, %changed, "a node has other settings");
                }
            }
        });
        join_all(calls).await;
    }
}

async fn ask(nodes: &Nodes) -> Vec<(ClusterClient<Channel>, NodeStatus)> {
    let calls = nodes.ids().into_iter().map(|node| async move {
        let mut client = ClusterClient::new(nodes.unchecked_channel(node)?);
        let status = timeout(ANSWER_MAX, client.get_node(GetNodeRequest {})).await.ok()?.ok()?;
        Some((client, status.into_inner()))
    });
    join_all(calls).await.into_iter().flatten().collect()
}
