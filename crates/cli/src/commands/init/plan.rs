//! Places the processes of a new cluster on hosts, and writes the topology.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use super::folder::{CALLBACKS_SECRET, CERTS, PASSWORDS_SECRET};
use super::{Args, LOCAL};
use app::exit::Failure;

/// The number of nodes in a local cluster, and the default maximum number of gateways on the nodes'
/// hosts.
const DEFAULT_COUNT: usize = 3;

/// By default, a leader zone keeps a gateway when one of its hosts fails.
const GATEWAYS_IN_LEADER_ZONE: usize = 2;

/// How far the HTTP port and the admin port are above a process's gRPC port.
const HTTP_ABOVE: u16 = 100;
const ADMIN_ABOVE: u16 = 300;

const LOOPBACK: &str = "127.0.0.1";

/// As in DNS.
const HOST_BYTES_MAX: usize = 253;
const LABEL_BYTES_MAX: usize = 63;

/// The host of a node or a gateway, as it is given on the command line.
#[derive(Clone, Debug)]
pub(super) struct NodeHost {
    host: String,
    zone: Option<String>,
}

impl NodeHost {
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        let (host, zone) = text.split_once('=').map_or((text, None), |(a, b)| (a, Some(b)));
        Ok(Self { host: parse_host(host)?, zone: zone.map(str::to_owned) })
    }
}

/// Parses and normalizes a host. The result is safe as a folder name and as a shell word.
pub(in crate::commands) fn parse_host(text: &str) -> Result<String, String> {
    let is_label = |label: &str| {
        (1..=LABEL_BYTES_MAX).contains(&label.len())
            && label.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'-')
            && !label.starts_with('-')
            && !label.ends_with('-')
    };
    let ends_in_number = text.rsplit('.').next().is_some_and(|last| last.parse::<u64>().is_ok());
    match text.trim_matches(['[', ']']).parse::<IpAddr>() {
        Ok(ip) if ip.is_unspecified() => Err("write the address that other hosts dial".to_owned()),
        Ok(ip) => Ok(ip.to_string()),
        Err(_)
            if text.len() <= HOST_BYTES_MAX && text.split('.').all(is_label) && !ends_in_number =>
        {
            Ok(text.to_ascii_lowercase())
        }
        Err(_) => Err("write one host name or IP address, without a scheme or a port".to_owned()),
    }
}

/// A host for use in `HOST:PORT`, with brackets for IPv6.
pub(super) fn bracketed(host: &str) -> String {
    if host.contains(':') { format!("[{host}]") } else { host.to_owned() }
}

/// A node or a gateway.
pub(super) struct Process {
    /// The node's id, or the gateway's position.
    pub(super) number: usize,
    host: String,
    zone: Option<String>,
    port: u16,
}

impl Process {
    fn address(&self, above: u16) -> String {
        format!("{}:{}", bracketed(&self.host), self.port.saturating_add(above))
    }

    fn admin(&self, is_open: bool) -> String {
        let host = if is_open { bracketed(&self.host) } else { LOOPBACK.to_owned() };
        format!("{host}:{}", self.port.saturating_add(ADMIN_ABOVE))
    }

    fn zone_line(&self) -> String {
        let zone = self.zone.as_deref().map(toml::Value::from);
        zone.map(|zone| format!("zone = {zone}\n")).unwrap_or_default()
    }
}

/// What runs on one host of a production cluster.
#[derive(Default)]
pub(super) struct Host {
    pub(super) node: Option<usize>,
    pub(super) gateway: Option<usize>,
}

pub(super) struct Plan {
    pub(super) name: String,
    pub(super) is_local: bool,
    shards: u16,
    replicas: u8,
    leader_zones: Vec<String>,
    nodes: Vec<Process>,
    gateways: Vec<Process>,
    archive: Option<String>,
    day_offset: ledger::DayOffset,
    is_admin_open: bool,
}

impl Plan {
    pub(super) fn new(args: &Args) -> Result<Self, Failure> {
        let loopback = NodeHost { host: LOOPBACK.to_owned(), zone: None };
        let nodes = if args.local { vec![loopback; DEFAULT_COUNT] } else { args.nodes.clone() };
        let mut gateways = args.gateways.clone();
        check_distinct("nodes", args.nodes.iter().map(|node| &node.host))?;
        check_distinct("gateways", gateways.iter().map(|gateway| &gateway.host))?;
        if gateways.is_empty() {
            gateways = default_gateways(&nodes, args);
        }
        for gateway in gateways.iter_mut().filter(|gateway| gateway.zone.is_none()) {
            let node = nodes.iter().find(|node| node.host == gateway.host);
            gateway.zone = node.and_then(|node| node.zone.clone());
        }
        let mut next_ports: BTreeMap<String, u16> = BTreeMap::new();
        let mut place = |(NodeHost { host, zone }, number): (NodeHost, usize)| {
            let next = next_ports.entry(host.clone()).or_insert(args.base_port);
            let port = *next;
            *next = port.saturating_add(1);
            Process { number, host, zone, port }
        };
        // Gateways come first, so that clients find the same port on every host.
        let gateways = gateways.into_iter().zip(1..).map(&mut place).collect();
        let nodes = nodes.into_iter().zip(1..).map(&mut place).collect();
        let name = args.name.as_deref().unwrap_or(if args.local { LOCAL } else { "prod" }).into();
        let (is_local, shards, replicas) = (args.local, args.shards, args.replicas);
        // A relative path in the topology would start from the new folder.
        let archive = args.archive.as_ref().map(|location| match std::path::absolute(location) {
            Ok(folder) if !location.contains("://") => folder.display().to_string(),
            _ => location.clone(),
        });
        Ok(Self {
            name,
            is_local,
            shards,
            replicas,
            leader_zones: args.leader_zones.clone(),
            nodes,
            gateways,
            archive,
            day_offset: args.day_offset.unwrap_or_default(),
            is_admin_open: args.open_admin,
        })
    }

    /// The hosts that get a folder. A local cluster has none, because it runs from the operator's
    /// folder.
    pub(super) fn hosts(&self) -> BTreeMap<&str, Host> {
        let mut hosts: BTreeMap<&str, Host> = BTreeMap::new();
        if self.is_local {
            return hosts;
        }
        for node in &self.nodes {
            hosts.entry(&node.host).or_default().node = Some(node.number);
        }
        for gateway in &self.gateways {
            hosts.entry(&gateway.host).or_default().gateway = Some(gateway.number);
        }
        hosts
    }

    /// The URLs of the first gateway's gRPC and HTTP APIs.
    pub(super) fn urls(&self) -> [String; 2] {
        let gateway = self.gateways.first().expect("there is a node, and so a gateway");
        [0, HTTP_ABOVE].map(|above| format!("https://{}", gateway.address(above)))
    }

    /// The gRPC URLs of all gateways, as the setting `client.endpoint` lists them.
    pub(super) fn endpoint(&self) -> String {
        let urls = self.gateways.iter().map(|gateway| format!("https://{}", gateway.address(0)));
        urls.collect::<Vec<_>>().join(",")
    }

    /// The text of the topology. Its paths are relative, so that one file serves the operator and every host.
    pub(super) fn topology(&self) -> String {
        let Self { shards, replicas, day_offset, .. } = self;
        let name = toml::Value::from(self.name.as_str());
        let nodes = self.nodes.iter().map(|node| {
            let (id, grpc, admin) = (node.number, node.address(0), node.admin(self.is_admin_open));
            let zone = node.zone_line();
            format!("[[nodes]]\nid = {id}\ngrpc = \"{grpc}\"\nadmin = \"{admin}\"\n{zone}\n")
        });
        let gateways = self.gateways.iter().map(|gateway| {
            let [grpc, http] = [0, HTTP_ABOVE].map(|by| gateway.address(by));
            let (admin, zone) = (gateway.admin(self.is_admin_open), gateway.zone_line());
            format!(
                "[[gateways]]\ngrpc = \"{grpc}\"\nhttp = \"{http}\"\nadmin = \"{admin}\"\n{zone}\n"
            )
        });
        let processes: String = nodes.chain(gateways).collect();
        let leader_zones = match toml::Value::from(self.leader_zones.clone()) {
            _ if self.leader_zones.is_empty() => String::new(),
            zones => {
                format!("# The zones that should lead, the best first.\nleader_zones = {zones}\n")
            }
        };
        let private = "# Allows receivers on this machine, and without TLS.\nprivate = true\n";
        let private = if self.is_local { private } else { "" };
        let archive = match self.archive.as_deref().map(toml::Value::from) {
            Some(location) => format!("[archive]\nlocation = {location}\nafter_days = 90"),
            None => {
                "# [archive]\n# location = \"s3://BUCKET/PREFIX\"\n# after_days = 90".to_owned()
            }
        };
        format!(
            r#"# The same file is on every host. An `admin` port shows the metrics to any caller.
name = {name}
# Fixed for the life of the cluster. It is the most groups that the cluster can have.
shards = {shards}
# Read only at the first start. Later, use `paycore cluster scale`.
groups = 1
replicas = {replicas}
{leader_zones}# Business days end at midnight at this offset from UTC. It cannot change after the first start.
day_offset = "{day_offset}"

{processes}[tls]
ca = "{CERTS}/ca.pem"
cert = "{CERTS}/{{id}}.pem"
key = "{CERTS}/{{id}}.key"

# Moves old history off the nodes' disks. Backups then need the archive too.
{archive}

# The keys of webhooks are derived from this secret.
[callbacks]
secret = "{CALLBACKS_SECRET}"
{private}
# For payment passwords, payment codes and card fingerprints. Only gateways have the file.
[passwords]
secret = "{PASSWORDS_SECRET}"
"#
        )
    }
}

fn default_gateways(nodes: &[NodeHost], args: &Args) -> Vec<NodeHost> {
    let mut gateways: Vec<NodeHost> = Vec::new();
    for zone in &args.leader_zones {
        // A zone that is listed twice is reported with the topology's other mistakes.
        gateways.retain(|gateway| gateway.zone.as_ref() != Some(zone));
        let inside = nodes.iter().filter(|node| node.zone.as_ref() == Some(zone));
        gateways.extend(inside.take(GATEWAYS_IN_LEADER_ZONE).cloned());
    }
    if gateways.is_empty() {
        gateways.extend(nodes.iter().take(if args.local { 1 } else { DEFAULT_COUNT }).cloned());
    }
    // Payments must survive the loss of a zone.
    let is_only = |zone: &Option<String>| gateways.iter().all(|it| it.zone == *zone);
    let only = gateways.first().map(|it| it.zone.clone()).filter(|it| it.is_some() && is_only(it));
    gateways.extend(only.and_then(|only| nodes.iter().find(|node| node.zone != only)).cloned());
    gateways
}

fn check_distinct<'a>(
    role: &str,
    hosts: impl IntoIterator<Item = &'a String>,
) -> Result<(), Failure> {
    let mut seen = BTreeSet::new();
    match hosts.into_iter().find(|host| !seen.insert(*host)) {
        Some(host) => Err(Failure::usage(format!("{host} is listed twice among the {role}"))
            .with_hint("list each host once; for a cluster on one machine, use --local")),
        None => Ok(()),
    }
}
