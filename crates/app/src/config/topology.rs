//! The topology file, which describes a whole cluster: its nodes, its gateways and their shared
//! parameters.
//!
//! Every machine has the same file. A process is given its own id, and finds its peers here.

mod fixed;
mod zones;

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use access::Callbacks;
use figment::Figment;
use figment::providers::{Format as _, Toml};
use ledger::{DayOffset, SHARDS_MAX, Shards, Time};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wire::convert::{Banks, ChargeTariff};

use super::archive::ArchiveSpec;
use super::banks::{self, BankSpec};
use super::callbacks::{CallbackSpec, WebhookTransport};
use super::charges::Charges;
use super::passwords::PasswordSpec;
use super::problem::{Problem, check_toml};
use super::risk::RiskSpec;
use super::test_clock::TestClockSpec;
use super::tls::Tls;
use crate::exit::Failure;

/// Limited because every node connects to every other one, and samples its clock.
pub const NODES_MAX: usize = 128;

/// With more voters, every write waits for more than five of them, for little gain in safety.
const REPLICAS_MAX: usize = 9;

/// Long enough that a node in a crash loop never counts as stable.
const fn default_spread_delay_s() -> u32 {
    15
}

/// Limited because each gateway keeps a stream to every node.
const GATEWAYS_MAX: usize = 64;

/// Three replicas keep a majority when one fails.
const fn three() -> usize {
    3
}

/// The maximum length of a DNS label.
pub(super) const NAME_MAX: usize = 63;

/// A cluster.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Topology {
    /// Cluster name, used in logs, metrics and certificates: 1 to 63 lowercase letters, digits or hyphens.
    pub name: String,
    /// Number of shards, 1 to 64. It cannot change after the cluster is created.
    shards: u16,
    /// Number of Raft groups that carry the shards of a new or restored cluster, from 1 to `shards`; one for each shard
    /// if unset. It is ignored once data exists: use `paycore cluster scale` then.
    #[serde(default)]
    pub groups: Option<u16>,
    /// Replicas per shard, 1 to 9, capped at the number of nodes.
    #[serde(default = "three")]
    #[schema(default = three)]
    pub replicas: usize,
    /// The zones that should lead, the best first. Each group is led from the first of them that has a steady replica. If unset,
    /// leaders spread over all zones.
    #[serde(default)]
    pub leader_zones: Vec<String>,
    /// Seconds that a group and its nodes must have been stable before its leader moves to a less busy node, and a node of
    /// `leader_zones` before leaders return to it. 0 turns balancing off, and cannot be used with `leader_zones`.
    #[serde(default = "default_spread_delay_s")]
    #[schema(default = default_spread_delay_s)]
    spread_leaders_after_s: u32,
    /// Offset from UTC at which business days end, from `-12:00` to `+14:00`; it cannot change after the cluster is
    /// created. A new cluster does not start without it. Only a test cluster, with every address on loopback, and one from an
    /// earlier release may omit it, and have `+08:00`.
    #[serde(default)]
    day_offset: Option<String>,
    /// The nodes, which store the ledger. A cluster has 1 to 128.
    pub nodes: Vec<NodeSpec>,
    /// The stateless gateways, which serve the APIs. A cluster has 1 to 64.
    pub gateways: Vec<GatewaySpec>,
    /// Raft timing.
    #[serde(default)]
    pub consensus: Consensus,
    /// Log and checkpoint storage.
    #[serde(default)]
    pub store: Store,
    /// The archive for old history. All history stays on the nodes' disks without this section.
    #[serde(default)]
    pub archive: Option<ArchiveSpec>,
    /// TLS certificates. Set either `plaintext`, or all of `ca`, `cert` and `key`.
    #[serde(default)]
    pub tls: Tls,
    /// Banks for card payments and repayments, up to 1,024.
    #[serde(default)]
    pub banks: Vec<BankSpec>,
    /// Terms for merchant charges, until a published `charges` table takes effect. A charge keeps the terms it was
    /// created with.
    #[serde(default)]
    charges: Charges,
    /// Webhook delivery. No webhooks are sent without this section.
    #[serde(default)]
    callbacks: Option<CallbackSpec>,
    /// Hashing of payment passwords and card fingerprints. Both are unavailable without this section.
    #[serde(default)]
    pub passwords: Option<PasswordSpec>,
    /// An external risk engine that screens payments. The built-in risk rules need no section.
    #[serde(default)]
    pub risk: Option<RiskSpec>,
    /// Gives a new cluster a clock that `paycore clock advance` can move. For tests only. A cluster keeps the kind of
    /// clock it was created with.
    #[serde(default)]
    test_clock: Option<TestClockSpec>,
    /// Deliberate changes of settings that stored data depends on, each as the `KEY=VALUE` that the refused start printed.
    #[serde(default)]
    accept_changes: Vec<String>,
    #[serde(skip)]
    file: PathBuf,
}

/// One node.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NodeSpec {
    /// Node id, from 1. It belongs to one data directory for life, and the cluster refuses it with another.
    pub id: u64,
    /// Address that other nodes and gateways connect to, as `host:port`.
    pub grpc: String,
    /// Address for `/livez`, `/readyz` and `/metrics`, as `host:port`; disabled if unset. Any caller can read the
    /// metrics, without TLS or authentication.
    #[serde(default)]
    pub admin: Option<String>,
    /// The data centre or rack that it can fail with. No zone gets a majority of a group's replicas. A node without one
    /// counts as a zone of its own.
    #[serde(default)]
    pub zone: Option<String>,
}

/// One gateway.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct GatewaySpec {
    /// Address of the gRPC API, as `host:port`.
    pub grpc: String,
    /// Address of the HTTP/JSON API, as `host:port`; disabled if unset.
    #[serde(default)]
    pub http: Option<String>,
    /// Address for `/livez`, `/readyz` and `/metrics`, as for a node.
    #[serde(default)]
    pub admin: Option<String>,
    /// The zone that it runs in, which must be a node's. Stale reads go to the replicas there, and to any replica if unset.
    #[serde(default)]
    pub zone: Option<String>,
}

/// How nodes agree.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Consensus {
    /// Interval between a leader's heartbeats, in milliseconds.
    pub heartbeat_ms: u64,
    /// Shortest election timeout, in milliseconds. At least half of `election_max_ms` plus three heartbeats.
    pub election_min_ms: u64,
    /// Longest election timeout, in milliseconds. Must exceed `election_min_ms`: each timeout is drawn between the two
    /// to avoid split votes.
    pub election_max_ms: u64,
}

impl Default for Consensus {
    fn default() -> Self {
        Self { heartbeat_ms: 200, election_min_ms: 1_600, election_max_ms: 2_000 }
    }
}

/// How nodes keep what they agreed on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Store {
    /// Checkpoint store. A node can switch between `sled` and `redb` at any restart. `memory` loses the ledger at a restart, and
    /// needs every address to be on loopback.
    pub kind: StoreKind,
    /// A node's memory for recent history, filters, caches and queues, whatever its number of shards; at least 64 MiB. Accounts and open orders
    /// come on top.
    pub memory_bytes: u64,
    /// Checkpoint a shard when its log has grown by this many bytes, or by twice the size of its state if that is more.
    /// History moves from memory to disk after each eighth of this size, or earlier to stay within `memory_bytes`.
    pub checkpoint_log_bytes: u64,
    /// Also checkpoint a shard when its oldest entry is this many bytes behind the end of the node's log. If unset, 1 GiB,
    /// or six times the size of the node's state if that is more.
    pub checkpoint_behind_bytes: Option<u64>,
    /// Full size of a log segment in bytes, from 1 MiB to 1 GiB.
    pub log_segment_bytes: u64,
    /// A node refuses writes with `DISK_FULL` when fewer bytes than this are free. Backups, audits and freezes may use half of them.
    pub free_bytes_min: u64,
    /// A node also refuses writes when less than this percentage of the disk is free; 0 to 90.
    pub free_percent_min: u8,
    /// Seconds between the starts of two scrubs. A scrub reads and verifies all of a node's data.
    pub scrub_every_s: u64,
    /// Maximum read rate of a scrub; 0 disables scrubbing.
    pub scrub_bytes_per_second: u64,
}

impl Default for Store {
    fn default() -> Self {
        Self {
            kind: StoreKind::Sled,
            memory_bytes: 640 << 20,
            checkpoint_log_bytes: 256 << 20,
            checkpoint_behind_bytes: None,
            log_segment_bytes: 64 << 20,
            free_bytes_min: 1 << 30,
            free_percent_min: 5,
            scrub_every_s: 24 * 60 * 60,
            scrub_bytes_per_second: 16 << 20,
        }
    }
}

/// With less, each of 64 shards would write a history file for every few hundred transfers.
const MEMORY_BYTES_MIN: u64 = 64 << 20;

/// Smaller segments would roll over several times a second.
const SEGMENT_BYTES_MIN: u64 = 1 << 20;

/// Larger segments would delay reclaiming disk space for too long.
const SEGMENT_BYTES_MAX: u64 = 1 << 30;

/// What checkpoints are kept in.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum StoreKind {
    /// sled's files.
    Sled,
    /// redb's. A node may change between the two with any start.
    Redb,
    /// Nothing that survives the process: for tests only.
    Memory,
}

impl Topology {
    /// Reads and validates a topology file. The error lists all problems.
    pub fn load(path: &Path) -> Result<Self, Vec<Problem>> {
        let text = crate::input::read_text(path)
            .map_err(|why| vec![Problem::new(path.display().to_string(), why.to_string())])?;
        Self::read(path, &text)
    }

    /// Parses and validates `text`, which was read from `path`. The error lists all problems.
    pub fn read(path: &Path, text: &str) -> Result<Self, Vec<Problem>> {
        let place = path.display();
        check_toml(path, text).map_err(|problem| vec![problem])?;
        let mut read: Self = Figment::from(Toml::string(text)).extract().map_err(|error| {
            error.into_iter().map(|error| Problem::in_file(path, text, &error)).collect::<Vec<_>>()
        })?;
        read.tls.directory = path.parent().map(Path::to_path_buf).unwrap_or_default();
        path.clone_into(&mut read.file);
        let wrong = read.wrong();
        if wrong.is_empty() {
            return Ok(read);
        }
        Err(wrong.into_iter().map(|what| Problem::new(place.to_string(), what)).collect())
    }

    pub fn shards(&self) -> Shards {
        Shards::new(self.shards).expect("checked when the topology was read")
    }

    pub fn day_offset(&self) -> DayOffset {
        let parse = |text: &str| text.parse().expect("checked when the topology was read");
        self.day_offset.as_deref().map(parse).unwrap_or_default()
    }

    pub fn known_banks(&self) -> Banks {
        banks::known(&self.banks)
    }

    pub fn tariff(&self) -> ChargeTariff {
        self.charges.tariff().expect("checked when the topology was read")
    }

    /// Reads the secrets that sign and encrypt webhooks. `None` if webhooks are disabled.
    pub fn callbacks(&self) -> Result<Option<Callbacks>, Failure> {
        self.callbacks.as_ref().map(|spec| spec.read(self.directory())).transpose()
    }

    /// How nodes reach webhook receivers; `None` without webhooks.
    ///
    /// # Errors
    /// When the proxy's credentials cannot be read.
    pub fn webhook_transport(&self) -> Result<Option<WebhookTransport>, Failure> {
        self.callbacks.as_ref().map(|spec| spec.transport(self.directory())).transpose()
    }

    #[must_use]
    pub const fn has_test_clock(&self) -> bool {
        self.test_clock.is_some()
    }

    /// The start time of a new cluster's test clock. `None` with the real clock.
    ///
    /// # Panics
    /// Never: the start was checked when the topology was read.
    #[must_use]
    pub fn test_clock_start(&self) -> Option<Time> {
        let spec = self.test_clock.as_ref()?;
        Some(spec.start().expect("checked when the topology was read"))
    }

    /// The directory of the topology file, against which relative paths are resolved.
    pub fn directory(&self) -> &Path {
        &self.tls.directory
    }

    /// The archive's URL, or its folder as an absolute path.
    pub fn archive_location(&self) -> Option<String> {
        let location = &self.archive.as_ref()?.location;
        if location.contains("://") {
            return Some(location.clone());
        }
        let folder = self.directory().join(location);
        Some(std::path::absolute(&folder).unwrap_or(folder).display().to_string())
    }

    pub fn file(&self) -> &Path {
        &self.file
    }

    pub fn node(&self, id: u64) -> Option<&NodeSpec> {
        self.nodes.iter().find(|node| node.id == id)
    }

    pub fn peers(&self) -> BTreeMap<u64, String> {
        self.nodes.iter().map(|node| (node.id, node.grpc.clone())).collect()
    }

    /// Whether all gRPC and HTTP listeners are on loopback. Admin ports are ignored, because they
    /// never use TLS.
    pub fn is_on_loopback(&self) -> bool {
        let nodes = self.nodes.iter().map(|node| node.grpc.as_str());
        let gateways = self.gateways.iter();
        let gateways = gateways
            .flat_map(|gateway| [Some(gateway.grpc.as_str()), gateway.http.as_deref()])
            .flatten();
        nodes.chain(gateways).all(is_loopback)
    }

    /// How many replicas each shard of a new cluster gets.
    pub fn replication(&self) -> usize {
        self.replicas.min(self.nodes.len())
    }

    /// How long a group must be stable before leaders are rebalanced automatically. `None` if that
    /// is turned off.
    #[must_use]
    pub fn spread_leaders_after(&self) -> Option<Duration> {
        let seconds = u64::from(self.spread_leaders_after_s);
        (seconds > 0).then(|| Duration::from_secs(seconds))
    }

    /// How many nodes can fail while every group keeps a majority.
    pub fn spare_nodes(&self) -> usize {
        self.replication().saturating_sub(1) / 2
    }

    /// Refuses what a new cluster must not begin with, although an existing one may go on with it.
    pub fn check_new(&self) -> Result<(), Failure> {
        if self.day_offset.is_none() && !self.is_on_loopback() {
            return Err(Failure::config("`day_offset` is not set, and cannot change once the cluster exists")
                .with_hint("write the offset from UTC at which business days end at the top of the topology, such as day_offset = \"+08:00\""));
        }
        let Some(zone) = self.zone_with_half() else { return Ok(()) };
        let replicas = self.replication();
        Err(Failure::config(format!(
            "zone {zone} may hold half of a group's {replicas} replicas, so its loss would stop payments"
        ))
        .with_hint("use an odd number of replicas, on nodes in at least three zones"))
    }

    /// Returns all validation errors.
    fn wrong(&self) -> Vec<String> {
        let mut wrong = Vec::new();
        let named =
            self.name.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'-');
        if self.name.is_empty() || self.name.len() > NAME_MAX || !named {
            wrong.push(format!(
                "`name` is `{}`; use 1 to {NAME_MAX} lowercase letters, digits or hyphens",
                self.name
            ));
        }
        if Shards::new(self.shards).is_none() {
            wrong.push(format!("`shards` is {}; use 1 to {SHARDS_MAX}", self.shards));
        }
        if !(1..=REPLICAS_MAX).contains(&self.replicas) {
            wrong.push(format!("`replicas` is {}; use 1 to {REPLICAS_MAX}", self.replicas));
        }
        if let Some(groups) = self.groups.filter(|groups| !(1..=self.shards).contains(groups)) {
            wrong.push(format!("`groups` is {groups}; use 1 to `shards` ({})", self.shards));
        }
        wrong.extend(self.day_offset.as_ref().and_then(|text| {
            Some(format!("`day_offset`: {text:?} is {}", text.parse::<DayOffset>().err()?))
        }));
        wrong.extend(self.archive.as_ref().and_then(ArchiveSpec::wrong));
        wrong.extend(self.risk.as_ref().and_then(RiskSpec::wrong));
        wrong.extend(self.callbacks.as_ref().and_then(CallbackSpec::wrong));
        wrong.extend(self.passwords.as_ref().and_then(PasswordSpec::wrong));
        wrong.extend(self.test_clock.as_ref().and_then(|spec| spec.start().err()));
        wrong.extend(self.wrong_members());
        wrong.extend(self.wrong_zones());
        wrong.extend(self.wrong_leader_zones());
        wrong.extend(self.wrong_gateway_zones());
        wrong.extend(self.wrong_accepted_changes());
        wrong.extend(self.consensus.wrong());
        wrong.extend(self.tls.wrong());
        wrong.extend(banks::wrong(&self.banks));
        wrong.extend(self.charges.wrong());
        wrong.extend(self.wrong_store());
        wrong
    }

    fn wrong_store(&self) -> Vec<String> {
        let mut wrong = Vec::new();
        if self.store.kind == StoreKind::Memory && !self.is_on_loopback() {
            wrong.push(
                "`store.kind` is `memory`, which loses the ledger at a restart; use `sled` or `redb` unless every address is on loopback"
                    .to_owned(),
            );
        }
        for (key, bytes, min) in [
            ("memory_bytes", self.store.memory_bytes, MEMORY_BYTES_MIN),
            ("checkpoint_log_bytes", self.store.checkpoint_log_bytes, 1),
            ("checkpoint_behind_bytes", self.store.checkpoint_behind_bytes.unwrap_or(1), 1),
        ] {
            wrong.extend(
                (bytes < min).then(|| format!("`store.{key}` is {bytes}; use at least {min}")),
            );
        }
        if !(SEGMENT_BYTES_MIN..=SEGMENT_BYTES_MAX).contains(&self.store.log_segment_bytes) {
            wrong.push(format!(
                "`store.log_segment_bytes` is {}; use {SEGMENT_BYTES_MIN} to {SEGMENT_BYTES_MAX}",
                self.store.log_segment_bytes
            ));
        }
        if self.store.free_percent_min > 90 {
            wrong.push(format!(
                "`store.free_percent_min` is {}; use 0 to 90",
                self.store.free_percent_min
            ));
        }
        wrong
    }

    fn wrong_members(&self) -> Vec<String> {
        let mut wrong = Vec::new();
        if !(1..=NODES_MAX).contains(&self.nodes.len()) {
            wrong.push(format!("`nodes` has {} entries; list 1 to {NODES_MAX}", self.nodes.len()));
        }
        if !(1..=GATEWAYS_MAX).contains(&self.gateways.len()) {
            wrong.push(format!(
                "`gateways` has {} entries; list 1 to {GATEWAYS_MAX}",
                self.gateways.len()
            ));
        }
        let mut ids = BTreeSet::new();
        for NodeSpec { id, .. } in &self.nodes {
            if *id == 0 {
                wrong.push("a node's `id` is 0; node ids start at 1".to_owned());
            }
            if !ids.insert(*id) {
                wrong.push(format!("two nodes have `id` {id}; give each a unique id"));
            }
        }
        let mut taken = BTreeSet::new();
        for (whose, address, machine) in self.addresses() {
            if !is_address(address) {
                wrong.push(format!("{whose} is `{address}`; write it as host:port"));
            } else if !taken.insert((address, machine)) {
                wrong.push(format!(
                    "{whose} is `{address}`, which is used twice; choose another port"
                ));
            }
        }
        wrong
    }

    /// Every listen address, with a label for error messages. One on loopback comes with its process's host, unless that is
    /// loopback too, because each machine has a loopback of its own.
    fn addresses(&self) -> impl Iterator<Item = (String, &str, Option<&str>)> {
        let nodes = self.nodes.iter().flat_map(|node| {
            let of = |listener: &str| format!("node {}'s `{listener}`", node.id);
            let admin = node.admin.as_deref().map(|admin| (of("admin"), admin));
            [(of("grpc"), node.grpc.as_str())]
                .into_iter()
                .chain(admin)
                .map(move |(whose, address)| (whose, address, node.grpc.as_str()))
        });
        let gateways = self.gateways.iter().zip(1_usize..).flat_map(|(gateway, number)| {
            let of = |listener: &str| format!("gateway {number}'s `{listener}`");
            let http = gateway.http.as_deref().map(|http| (of("http"), http));
            let admin = gateway.admin.as_deref().map(|admin| (of("admin"), admin));
            [(of("grpc"), gateway.grpc.as_str())]
                .into_iter()
                .chain(http)
                .chain(admin)
                .map(move |(whose, address)| (whose, address, gateway.grpc.as_str()))
        });
        nodes.chain(gateways).map(|(whose, address, grpc)| {
            (whose, address, (is_loopback(address) && !is_loopback(grpc)).then(|| host_of(grpc)))
        })
    }
}

impl Consensus {
    fn wrong(&self) -> Option<String> {
        let Self { heartbeat_ms, election_min_ms, election_max_ms } = *self;
        // Half of `election_max_ms` is the leader's lease. After that, one lost heartbeat must not
        // start an election.
        let earliest_ms = (election_max_ms / 2).saturating_add(heartbeat_ms.saturating_mul(3));
        if heartbeat_ms == 0 {
            return Some("`consensus.heartbeat_ms` is 0; use at least 1".to_owned());
        }
        if election_min_ms < earliest_ms {
            return Some(format!(
                "`consensus.election_min_ms` is {election_min_ms}; \
                 use at least {earliest_ms}, which is half of `election_max_ms` plus three heartbeats"
            ));
        }
        (election_max_ms <= election_min_ms).then(|| {
            format!(
                "`consensus.election_max_ms` is {election_max_ms}; \
                 use more than `election_min_ms` ({election_min_ms}) to avoid split votes"
            )
        })
    }
}

fn host_of(address: &str) -> &str {
    address.rsplit_once(':').map_or(address, |(host, _port)| host)
}

fn is_loopback(address: &str) -> bool {
    let host = host_of(address);
    let ip = host.trim_matches(['[', ']']).parse::<IpAddr>();
    ip.map_or(host == "localhost", |ip| ip.is_loopback())
}

/// Whether a text reads `host:port`.
pub(super) fn is_address(text: &str) -> bool {
    text.parse::<http::uri::Authority>().is_ok_and(|authority| {
        let port = authority.port_u16().is_some_and(|port| port > 0);
        port && !authority.host().is_empty() && !text.contains('@')
    })
}

#[cfg(test)]
mod tests;
