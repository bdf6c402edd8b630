//! What `paycore init` prints: the cluster, how far it can grow, and the next commands.

use std::path::Path;

use serde::Serialize;

use super::LOCAL;
use super::folder::{CONTEXT, HOSTS};
use super::plan::{Host, Plan, bracketed};
use app::config::Topology;
use app::config::topology::NODES_MAX;
use app::output::{Paint, Show};

#[derive(Serialize)]
pub(super) struct Report {
    name: String,
    directory: String,
    nodes: usize,
    gateways: usize,
    shards: u16,
    replicas: usize,
    leader_zones: Vec<String>,
    day_offset: String,
    /// The most nodes that can each hold a replica of a shard.
    nodes_max: usize,
    endpoint: String,
    http: String,
    is_local: bool,
    is_current_context: bool,
    next: Vec<String>,
}

impl Report {
    pub(super) fn new(plan: &Plan, topology: &Topology, out: &Path, is_current: bool) -> Self {
        let (name, directory) = (plan.name.clone(), out.display().to_string());
        let folder = quoted(directory.trim_end_matches('/'));
        let mut next: Vec<String> = Vec::new();
        if plan.is_local {
            let argument = if folder == LOCAL { String::new() } else { format!(" {folder}") };
            next.push(format!("paycore local start{argument}"));
        }
        next.extend(plan.hosts().iter().flat_map(|(name, host)| deploy(&folder, name, host)));
        if !is_current {
            next.push(format!("paycore context use {name}"));
        }
        next.push("paycore cluster status".to_owned());
        let (shards, [endpoint, http]) = (topology.shards().count(), plan.urls());
        Self {
            name,
            directory,
            nodes: topology.nodes.len(),
            gateways: topology.gateways.len(),
            shards,
            replicas: topology.replication(),
            leader_zones: topology.leader_zones.clone(),
            day_offset: topology.day_offset().to_string(),
            nodes_max: usize::from(shards).saturating_mul(topology.replication()).min(NODES_MAX),
            endpoint,
            http,
            is_local: plan.is_local,
            is_current_context: is_current,
            next,
        }
    }
}

/// The commands that install and start one host.
fn deploy(folder: &str, name: &str, host: &Host) -> [String; 2] {
    let node = host.node.map(|id| format!(" paycore-node@{id}"));
    let gateway = host.gateway.map(|_| " paycore-gateway".to_owned());
    let units: String = node.into_iter().chain(gateway).collect();
    // scp treats a colon before the first slash as the end of a host name.
    let here = if folder.contains(':') && !folder.contains('/') { "./" } else { "" };
    [
        format!("scp -rp {here}{folder}/{HOSTS}/{name} {}:paycore-host", bracketed(name)),
        format!(
            "ssh -t {name} 'sudo paycore-host/install && rm -r paycore-host && sudo systemctl enable --now{units}'"
        ),
    ]
}

/// A path as one word of a shell command.
fn quoted(path: &str) -> String {
    if path.bytes().all(|b| b.is_ascii_alphanumeric() || b"/._-".contains(&b)) {
        return path.to_owned();
    }
    format!("'{}'", path.replace('\'', r"'\''"))
}

impl Show for Report {
    fn text(&self, paint: Paint) -> String {
        let Self { name, directory, nodes, gateways, shards, replicas, nodes_max, .. } = self;
        let current = if self.is_current_context { ", now the current one" } else { "" };
        let mut lines = vec![
            format!("{} created the cluster {name} in {directory}\n", paint.good("OK")),
            format!("  Nodes     {nodes}; replicas of each shard: {replicas}"),
            format!("  Gateways  {gateways}; gRPC at {}, HTTP at {}", self.endpoint, self.http),
            format!(
                "  Shards    {shards} in one Raft group. The number of shards can never change."
            ),
            format!(
                "  Growth    to {shards} groups on {nodes_max} nodes; a group uses up to one core of each of its nodes"
            ),
            format!("  Days      end at midnight {}", self.day_offset),
            format!("  Context   {name}{current}; its {CONTEXT} has the operator's API key\n"),
        ];
        if !self.leader_zones.is_empty() {
            lines.insert(2, format!("  Leaders   in {}", self.leader_zones.join(", then ")));
        }
        if nodes > replicas {
            lines.push(format!(
                "One group uses {replicas} nodes. The others get shards with `paycore cluster scale --groups N`."
            ));
        }
        if self.is_local {
            lines.push("Next:\n".to_owned());
        } else {
            lines.push(format!(
                "Keep {directory} secret and back it up: a ledger backup has none of its keys."
            ));
            lines.push("Install the paycore package on every host. Then:\n".to_owned());
        }
        lines.extend(self.next.iter().map(|command| format!("  {command}")));
        lines.join("\n")
    }
}
