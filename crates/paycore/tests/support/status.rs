//! Asks the processes of a cluster about their state.

use std::time::Instant;

use serde_json::Value;
use tonic::transport::Endpoint;
use wire::proto::cluster::read_reply::Answer;
use wire::proto::cluster::read_request::Question;
use wire::proto::cluster::shard_client::ShardClient;
use wire::proto::cluster::{ReadReply, ReadRequest, ReplicaStatus, StatusQuestion};

use super::{Cluster, PATIENCE, get, until};

impl Cluster {
    /// The status and the body of a GET on a process's admin port.
    pub(crate) fn ask(&self, name: &str, path: &str) -> Option<(u16, String)> {
        get(self.admin_of(name), path)
    }

    /// The values of a process's metric, one for each series that begins with `name`.
    pub(crate) fn metric(&self, process: &str, name: &str) -> Vec<f64> {
        let page = self.ask(process, "/metrics").map(|(_, page)| page).unwrap_or_default();
        let lines = page.lines().filter(|line| line.starts_with(name));
        lines.map(|line| line.rsplit(' ').next().unwrap().parse().unwrap()).collect()
    }

    pub(crate) fn admin_of(&self, name: &str) -> &str {
        &self.admin[name]
    }

    /// The status of a node's replica of shard 0, if the node answers.
    pub(crate) fn status(&self, id: u64) -> Option<ReplicaStatus> {
        self.status_of(id, 0)
    }

    /// The status of a node's replica of a shard, if it answers and has one.
    pub(crate) fn status_of(&self, id: u64, shard: u32) -> Option<ReplicaStatus> {
        match self.ask_status(id, shard)?.answer? {
            Answer::Status(status) => Some(status),
            answer => panic!("unexpected answer to a status request: {answer:?}"),
        }
    }

    /// The feature level of a node's replica of a shard.
    pub(crate) fn level_of(&self, id: u64, shard: u32) -> Option<u32> {
        Some(self.ask_status(id, shard)?.level)
    }

    fn ask_status(&self, id: u64, shard: u32) -> Option<ReadReply> {
        let scheme = self.scheme();
        let address = Endpoint::from_shared(format!("{scheme}://{}", self.addresses[&id])).unwrap();
        let address = match &self.tls {
            Some(tls) => address.tls_config(tls.clone()).unwrap(),
            None => address,
        };
        self.runtime.block_on(async {
            let mut node = ShardClient::new(address.connect().await.ok()?);
            let question = Some(Question::Status(StatusQuestion::default()));
            let asked = ReadRequest {
                level: ledger::LEVEL_MAX,
                may_forward: false,
                shard,
                stale_ok: true,
                timeout_ms: 1_000,
                question,
            };
            Some(node.read(asked).await.ok()?.into_inner())
        })
    }

    /// The shards of each group but the meta group, as in `0-7`.
    pub(crate) fn groups(&self) -> Vec<String> {
        let status = self.json("cluster status --topology cluster.toml");
        let groups = status["groups"].as_array().unwrap().iter().filter(|it| it["meta"] == false);
        groups.map(|group| group["shards"].as_str().unwrap().to_owned()).collect()
    }

    /// Whether a node has archived some history of each of its shards, and has no more that is due.
    pub(crate) fn has_archived(&self, id: u64) -> bool {
        let Some((200, metrics)) = self.ask(&format!("n{id}"), "/metrics") else { return false };
        let values = |name: &str, label: &str| -> Vec<bool> {
            let lines =
                metrics.lines().filter(|line| line.starts_with(name) && line.contains(label));
            lines.map(|line| line.ends_with(" 0")).collect()
        };
        // The meta group has nothing to archive.
        let is_empty = values("paycore_history_bytes", "archive");
        is_empty.len() > 1
            && is_empty.iter().filter(|is_empty| **is_empty).count() <= 1
            && !values("paycore_archive_lag_seconds", "").contains(&false)
    }

    /// Waits for a leader of shard 0.
    pub(crate) fn leader(&self) -> u64 {
        self.leader_of(0)
    }

    /// Waits for a leader of a shard.
    pub(crate) fn leader_of(&self, shard: u32) -> u64 {
        let leads = |id: &u64| self.status_of(*id, shard).is_some_and(|at| at.leads);
        until("a leader is elected", || self.started_nodes().find(leads))
    }

    /// Waits until all running nodes have applied the same entries of shard 0, and returns their
    /// common digest.
    pub(crate) fn settled(&self) -> Vec<u8> {
        self.settled_of(0)
    }

    /// Like [`Self::settled`], for any shard.
    pub(crate) fn settled_of(&self, shard: u32) -> Vec<u8> {
        let began = Instant::now();
        until("replicas at the same index have the same digest", || {
            let all: Vec<_> = self.started_nodes().map(|id| self.status_of(id, shard)).collect();
            assert!(began.elapsed() < PATIENCE, "replicas do not converge: {all:?}");
            let all = all.into_iter().collect::<Option<Vec<_>>>()?;
            let (index, digest) = (all[0].applied_index, all[0].digest.clone());
            let same_index = all.iter().all(|at| at.applied_index == index);
            let same_log = all.iter().all(|at| at.last_log_index == index);
            if !(same_index && same_log) {
                return None;
            }
            assert!(all.iter().all(|at| at.digest == digest), "replicas differ: {all:?}");
            Some(digest.to_vec())
        })
    }

    /// Waits until the directory lists every node and every shard has its latest version, after
    /// which it stops changing by itself. Call it before storing an alias or a key, because those
    /// versions are not sent to the shards.
    pub(crate) fn introduced(&self) {
        let nodes = self.ids().len();
        until("the directory lists every node", || {
            let (_, shown, _) = self.run("directory show -o json");
            let known: Value = serde_json::from_str(&shown).ok()?;
            let shards = known["shards"].as_array()?;
            let (_meta, shards) = shards.split_last().filter(|(_, shards)| !shards.is_empty())?;
            let hears = |shard: &Value| shard["heard_version"] == known["version"];
            let all = known["nodes"].as_array()?.len() == nodes && shards.iter().all(hears);
            all.then_some(())
        });
    }
}
