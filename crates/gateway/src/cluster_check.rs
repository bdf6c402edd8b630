//! Keeps a gateway away from a cluster that its topology does not describe.
//!
//! With another shard count a gateway would route accounts to the wrong shard, and with another bank number it would have
//! the wrong bank paid. So it sends nothing until it has compared its settings with the nodes' records. Until then calls
//! fail as they do without a leader.
//!
//! Most of the nodes that answer must agree, so that one misconfigured new node does not keep every gateway down.

use std::collections::BTreeMap;
use std::error::Error;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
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
    /// Is set before the first request if the cluster is a drill: [`crate::Options::is_drill`].
    pub is_drill: Arc<AtomicBool>,
}

impl ClusterCheck {
    /// Opens `nodes` for traffic once they agree. Returns only if they do not.
    pub async fn run(mut self, nodes: &Nodes) -> ChangedSetting {
        let mut silent = Silent::default();
        let mut answers = ask(nodes, &mut silent).await;
        while answers.is_empty() {
            sleep(RETRY_AFTER).await;
            answers = ask(nodes, &mut silent).await;
        }
        let mut objections = answers.iter().filter_map(|(_, status)| self.compare(status).err());
        if let Some(changed) = objections.nth(answers.len().saturating_sub(1) / 2) {
            return changed;
        }
        let record = |status: &NodeStatus| FixedSettings::from_iter(status.fixed_settings.clone());
        if answers.iter().any(|(_, status)| record(status).is_drill()) {
            tracing::warn!("the cluster is a drill: no bank is called");
            self.is_drill.store(true, Ordering::SeqCst);
        }
        self.record(answers).await;
        nodes.set_open(true);
        // A gateway that keeps running must not undo a later change.
        self.accepted = FixedSettings::default();
        loop {
            sleep(REPEAT_EVERY).await;
            self.record(ask(nodes, &mut silent).await).await;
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

/// Why each node did not answer when it was last asked. A cause is logged once.
type Silent = BTreeMap<u64, String>;

async fn ask(nodes: &Nodes, silent: &mut Silent) -> Vec<(ClusterClient<Channel>, NodeStatus)> {
    let calls = nodes.ids().into_iter().filter_map(|node| {
        let mut client = ClusterClient::new(nodes.unchecked_channel(node)?);
        Some(async move {
            let answer = timeout(ANSWER_MAX, client.get_node(GetNodeRequest {})).await;
            (node, client, answer)
        })
    });
    let mut answers = Vec::new();
    for (node, client, answer) in join_all(calls).await {
        let cause = match answer {
            Ok(Ok(status)) => {
                silent.remove(&node);
                answers.push((client, status.into_inner()));
                continue;
            }
            Ok(Err(status)) => root_cause(&status),
            Err(_) => "no answer within a second".to_owned(),
        };
        if silent.insert(node, cause.clone()).is_none_or(|before| kind(&before) != kind(&cause)) {
            tracing::warn!(node, cause, "cannot reach a node");
        }
    }
    answers
}

/// A failed TLS handshake is the innermost of several transport errors.
fn root_cause(status: &tonic::Status) -> String {
    let causes = std::iter::successors(status.source(), |cause| (*cause).source());
    causes.last().map_or_else(|| status.message().to_owned(), ToString::to_string)
}

/// A cause without its numbers: an expired certificate is reported with the current time.
fn kind(cause: &str) -> String {
    cause.replace(|character: char| character.is_ascii_digit(), "")
}
