//! Keeps a gateway away from a cluster that its topology does not describe.
//!
//! With a different shard count, a gateway would route accounts to the wrong shard. With a
//! different bank number, it would pay the wrong bank. So it sends nothing until it has compared
//! its settings with the nodes' records. Until then, calls fail as if there were no leader.
//!
//! Most of the nodes that answer must agree, so that one misconfigured new node does not keep every
//! gateway down.
//!
//! It also waits while a node of an older release is below the floor, because that node would serve.
//!
//! A gateway without API keys would serve every caller as the operator. So one with keys records that on the nodes, and one without
//! stops if any node has that record, or if the directory has a key.
//!
//! A gateway also stops when its cluster is replaced by a restored one. Its directory, its caches and its open streams then hold
//! what the restore has lost, and it keeps nothing that a restart would miss (A9).

mod stored_keys;

use std::collections::BTreeMap;
use std::error::Error;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures::future::join_all;
use ledger::feature::LEVEL_FLOOR;
use ledger::{DayOffset, Shards};
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};
use tonic::transport::Channel;
use wire::limits::DEADLINE_MAX;
use wire::proto::cluster::cluster_client::ClusterClient;
use wire::proto::cluster::{GetNodeRequest, NodeStatus, ReadReply, RecordSettingsRequest};
use wire::{ChangedSetting, FixedSettings, PASSWORDS_SECRET};

use crate::nodes::Nodes;

/// How long a node may take to answer.
const ANSWER_MAX: Duration = Duration::from_secs(1);

/// The pause between attempts while no node answers.
const RETRY_AFTER: Duration = Duration::from_millis(50);

/// How often the settings are offered to nodes that were down, or have joined since.
const REPEAT_EVERY: Duration = Duration::from_secs(30);

/// The shortest time between two comparisons.
const REPEAT_AFTER_MIN: Duration = Duration::from_millis(250);

/// The results of the check that the services need.
#[derive(Debug, Default)]
pub struct Findings {
    is_drill: AtomicBool,
    lacks_password_secret: AtomicBool,
    is_doubted: Notify,
    /// The [`ReadReply::restore`] of the first linearizable read.
    restore: OnceLock<u64>,
    is_replaced: Notify,
}

impl Findings {
    /// Whether the cluster is a drill, which must not call banks. It is known before the first
    /// request.
    pub(crate) fn is_drill(&self) -> bool {
        self.is_drill.load(Ordering::SeqCst)
    }

    /// Whether another process has a password secret that this one lacks. A correct password may
    /// then be rejected here.
    pub(crate) fn lacks_password_secret(&self) -> bool {
        self.lacks_password_secret.load(Ordering::SeqCst)
    }

    /// Whether a reply comes from the cluster that this gateway has served so far. A stale one from another may be a stray old
    /// node's. A linearizable one shows that the other has a majority, and stops the gateway.
    pub(crate) fn is_same_cluster(&self, reply: &ReadReply, is_stale: bool) -> bool {
        if is_stale {
            // Such a reply has no replica's state behind it.
            return reply.index == 0 || self.restore.get().is_none_or(|it| *it == reply.restore);
        }
        let is_same = *self.restore.get_or_init(|| reply.restore) == reply.restore;
        if !is_same {
            self.is_replaced.notify_one();
        }
        is_same
    }

    /// Triggers another comparison at once.
    pub(crate) fn doubt(&self) {
        self.is_doubted.notify_one();
    }
}

/// Why a gateway must not serve a cluster.
#[derive(Debug, thiserror::Error)]
pub enum Mismatch {
    #[error(transparent)]
    Setting(#[from] ChangedSetting),
    #[error("the cluster has API keys, and this gateway would serve every caller as its operator")]
    HasKeys,
    #[error("the cluster was restored from a backup while this gateway ran")]
    Restored,
}

/// What a gateway's topology says about its cluster.
#[derive(Clone, Debug)]
pub struct ClusterCheck {
    pub shards: Shards,
    pub has_test_clock: bool,
    /// The other settings that stored data depends on.
    pub settings: FixedSettings,
    /// The changes to those settings that the operator has accepted.
    pub accepted: FixedSettings,
    /// Whether the gateway must stop if the cluster has API keys.
    pub lacks_keys: bool,
    /// Where the results are published: [`crate::Options::findings`].
    pub findings: Arc<Findings>,
}

impl ClusterCheck {
    /// Opens `nodes` for traffic once they agree. Returns only if they do not.
    pub async fn run(self, nodes: &Nodes) -> Mismatch {
        tokio::select! {
            mismatch = self.compare_for_ever(nodes) => mismatch,
            () = self.findings.is_replaced.notified() => Mismatch::Restored,
        }
    }

    async fn compare_for_ever(&self, nodes: &Nodes) -> Mismatch {
        let mut silent = Silent::default();
        let answers = await_floor(nodes, &mut silent).await;
        let mut objections = answers.iter().filter_map(|(_, status)| self.compare(status).err());
        if let Some(changed) = objections.nth(answers.len().saturating_sub(1) / 2) {
            return changed.into();
        }
        if self.is_shut_out(&answers) || self.lacks_keys && self.has_stored_keys(nodes).await {
            return Mismatch::HasKeys;
        }
        if answers.iter().any(|(_, status)| stored(status).is_drill()) {
            tracing::warn!("the cluster is a drill: no bank is called");
            self.findings.is_drill.store(true, Ordering::SeqCst);
        }
        record(answers, |status| match self.compare(status) {
            Ok(is_news) => is_news.then(|| (self.settings.clone(), self.accepted.clone())),
            Err(changed) => report(status, &changed),
        })
        .await;
        nodes.set_open(true);
        loop {
            sleep(REPEAT_AFTER_MIN).await;
            let _ = timeout(REPEAT_EVERY, self.findings.is_doubted.notified()).await;
            let answers = ask(nodes, &mut silent).await;
            if self.is_shut_out(&answers) {
                return Mismatch::HasKeys;
            }
            self.compare_again(answers).await;
        }
    }

    fn is_shut_out(&self, answers: &[Answer]) -> bool {
        self.lacks_keys && answers.iter().any(|(_, status)| stored(status).requires_api_keys())
    }

    /// Waits until the directory can be read.
    async fn has_stored_keys(&self, nodes: &Nodes) -> bool {
        loop {
            if let Some(has_keys) = stored_keys::exist(nodes, self.shards).await {
                return has_keys;
            }
            sleep(RETRY_AFTER).await;
        }
    }

    /// A running gateway must not undo a later change, so it only adds settings that a node does
    /// not have yet.
    async fn compare_again(&self, answers: Vec<Answer>) {
        let own = self.settings.clone().into_iter().filter(|(key, _)| key == PASSWORDS_SECRET);
        let (own, none) = (FixedSettings::from_iter(own), FixedSettings::default());
        let richer = answers.iter().filter(|(_, it)| stored(it).merged(&own, &none).is_err());
        if !answers.is_empty() {
            let lacks = richer.count() > answers.len().saturating_sub(1) / 2;
            self.findings.lacks_password_secret.store(lacks, Ordering::SeqCst);
        }
        record(answers, |status| {
            if let Err(changed) = stored(status).merged(&self.settings, &none) {
                return report(status, &changed);
            }
            let new = self.settings.clone().into_iter();
            let new: FixedSettings =
                new.filter(|(key, _)| !status.fixed_settings.contains_key(key)).collect();
            (new != none).then(|| (new, FixedSettings::default()))
        })
        .await;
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
        let stored = stored(status);
        stored.check_day_offset(DayOffset::current())?;
        stored.check_has_passwords(&self.settings)?;
        stored.check_has_risk_hook(&self.settings, &self.accepted)?;
        Ok(stored.merged(&self.settings, &self.accepted)? != stored)
    }
}

type Answer = (ClusterClient<Channel>, NodeStatus);

/// Settings to record, and the accepted changes among them.
type News = (FixedSettings, FixedSettings);

fn stored(status: &NodeStatus) -> FixedSettings {
    FixedSettings::from_iter(status.fixed_settings.clone())
}

fn report(status: &NodeStatus, changed: &ChangedSetting) -> Option<News> {
    tracing::error!(node = status.node_id, %changed, "a node has other settings");
    None
}

async fn record(answers: Vec<Answer>, news: impl Fn(&NodeStatus) -> Option<News>) {
    let calls = answers.into_iter().filter_map(|(mut client, status)| {
        let (settings, accepted) = news(&status)?;
        let request = RecordSettingsRequest {
            settings: settings.into_iter().collect(),
            accepted: accepted.into_iter().collect(),
        };
        // A node that misses them is offered them again.
        Some(async move { drop(timeout(ANSWER_MAX, client.record_settings(request)).await) })
    });
    join_all(calls.collect::<Vec<_>>()).await;
}

/// Returns the nodes' answers once there are some, and no node would serve below the floor.
async fn await_floor(nodes: &Nodes, silent: &mut Silent) -> Vec<Answer> {
    let mut has_waited = false;
    loop {
        let answers = ask(nodes, silent).await;
        let statuses = || answers.iter().map(|(_, status)| status);
        let old = statuses().find(|it| it.level_max <= LEVEL_FLOOR).map(|it| it.node_id);
        let level = statuses().filter(|it| it.is_started).map(|it| it.level).max();
        match (old, level) {
            (Some(node), Some(level @ ..LEVEL_FLOOR)) => {
                if !std::mem::replace(&mut has_waited, true) {
                    tracing::error!(
                        node,
                        "serving nothing, because a node of an older release is at feature level {level}; \
                         stop all nodes, and start them with this release"
                    );
                }
            }
            (Some(_), None) => {}
            // Old nodes have raised the level. They still take what old gateways began below it, which names no other key.
            (Some(_), Some(_)) if std::mem::take(&mut has_waited) => sleep(DEADLINE_MAX).await,
            _ if answers.is_empty() => {}
            _ => return answers,
        }
        sleep(RETRY_AFTER).await;
    }
}

/// Why each node did not answer when it was last asked. A cause is logged once.
type Silent = BTreeMap<u64, String>;

async fn ask(nodes: &Nodes, silent: &mut Silent) -> Vec<Answer> {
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

/// Strips the digits from a cause for comparison, because an expired-certificate error includes the
/// current time.
fn kind(cause: &str) -> String {
    cause.replace(|character: char| character.is_ascii_digit(), "")
}
