//! A cluster that is already running: how to reach its gateways, and what they report of its nodes.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context;
use client::{Client, TenantId, Tls, new_key};
use futures::future::join_all;
use serde::Deserialize;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::transport::{Certificate, Channel, ClientTlsConfig, Endpoint, Identity};
use wire::proto::v1;

/// The timeout of a gateway's report. The gateway itself waits a second for a silent node.
const REPORT_MAX: Duration = Duration::from_secs(3);

/// A replica that lacks this many log entries is behind. A healthy one lacks only those in flight.
const BEHIND: u64 = 32;

/// The tenants among which a run draws its own. People count theirs from 1.
const TENANTS: std::ops::Range<u32> = 1_000_000_000..2_000_000_000;

/// Debian's bundle of public authorities.
const SYSTEM_ROOTS: &str = "/etc/ssl/certs/ca-certificates.crt";

/// The flags that name a cluster. They override the context.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Access {
    /// Context of the paycore CLI: its name, or the path of its .toml file
    #[arg(long, value_name = "NAME", required_unless_present = "endpoint")]
    context: Option<String>,
    /// gRPC URLs of the gateways, separated by commas. The operator's API key is read from PAYCORE_API_KEY
    #[arg(long, value_name = "URL")]
    endpoint: Option<String>,
    /// PEM file of the authorities to trust [default: the system's]
    #[arg(long, value_name = "FILE")]
    ca: Option<PathBuf>,
    /// Allow the API key to go to another machine without TLS
    #[arg(long)]
    plaintext: bool,
    /// PEM file with a client certificate, for gateways that require one
    #[arg(long, value_name = "FILE", requires = "key")]
    cert: Option<PathBuf>,
    /// PEM file with the private key of --cert
    #[arg(long, value_name = "FILE", requires = "cert")]
    key: Option<PathBuf>,
}

#[derive(Default, Deserialize)]
struct ContextFile {
    endpoint: Option<String>,
    ca: Option<PathBuf>,
    api_key: Option<String>,
    #[serde(default)]
    plaintext: bool,
}

impl ContextFile {
    fn read(name: &str) -> anyhow::Result<Self> {
        let variable = |name| std::env::var_os(name).filter(|it| !it.is_empty()).map(PathBuf::from);
        let path = if name.ends_with(".toml") {
            PathBuf::from(name)
        } else {
            let home =
                variable("XDG_CONFIG_HOME").or(variable("HOME").map(|it| it.join(".config")));
            home.context("HOME is not set")?.join(format!("paycore/contexts/{name}.toml"))
        };
        // The context of `paycore init` is a link, and its paths are relative to the target.
        let path = path.canonicalize().with_context(|| format!("no context {}", path.display()))?;
        // The parser's full message quotes the line, which may hold the key.
        let mut file: Self = toml::from_slice(&read(&path)?)
            .map_err(|why| anyhow::anyhow!("{}: {}", path.display(), why.message()))?;
        file.ca = file.ca.map(|ca| path.with_file_name("").join(ca));
        Ok(file)
    }
}

fn read(path: &Path) -> anyhow::Result<Vec<u8>> {
    std::fs::read(path).with_context(|| format!("reading {}", path.display()))
}

struct Gateway {
    url: String,
    client: Client,
    /// For `GetCluster`, which the SDK lacks.
    channel: Channel,
}

/// The gateways of a running cluster, with the operator's key.
pub(crate) struct Remote {
    gateways: Vec<Gateway>,
    api_key: Option<String>,
}

/// What the gateways report at one moment.
pub(crate) struct Health {
    pub(crate) nodes: Vec<v1::ClusterNode>,
    pub(crate) troubles: BTreeSet<Trouble>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Trouble {
    /// The node that has it. `None` for a gateway or the whole cluster.
    pub(crate) node: Option<u64>,
    pub(crate) what: String,
}

impl Access {
    /// Connects, and checks that every gateway accepts the key as the operator's.
    pub(crate) async fn connect(&self) -> anyhow::Result<Remote> {
        let file = self.context.as_deref().map(ContextFile::read).transpose()?.unwrap_or_default();
        let urls =
            self.endpoint.clone().or(file.endpoint).context("the context has no endpoint")?;
        let api_key = std::env::var("PAYCORE_API_KEY").ok().filter(|key| !key.is_empty());
        let (api_key, ca) = (api_key.or(file.api_key), self.ca.clone().or(file.ca));
        let (scheme, _) = urls.split_once("://").context("an endpoint starts with https://")?;
        let mut gateways = Vec::new();
        for url in urls.split(',').map(str::trim) {
            let url =
                if url.contains("://") { url.to_owned() } else { format!("{scheme}://{url}") };
            let mut gateway = self.gateway(url, ca.as_deref())?;
            if self.plaintext || file.plaintext {
                gateway.client = gateway.client.with_plaintext();
            }
            if let Some(key) = &api_key {
                gateway.client = gateway.client.with_api_key(key)?;
            }
            let asked = gateway.client.directory().await;
            asked.with_context(|| format!("calling {} as the operator", gateway.url))?;
            gateways.push(gateway);
        }
        Ok(Remote { gateways, api_key })
    }

    fn gateway(&self, url: String, ca: Option<&Path>) -> anyhow::Result<Gateway> {
        let endpoint = Endpoint::from_shared(url.clone()).with_context(|| url.clone())?;
        if !url.starts_with("https:") {
            let client = Client::connect_lazy(&url)?;
            return Ok(Gateway { url, client, channel: endpoint.connect_lazy() });
        }
        let authority = read(ca.unwrap_or(Path::new(SYSTEM_ROOTS)))?;
        let mut tls = Tls::trusting(&authority);
        let mut same = ClientTlsConfig::new().ca_certificate(Certificate::from_pem(&authority));
        if let Some((cert, key)) = self.cert.as_ref().zip(self.key.as_ref()) {
            let (cert, key) = (read(cert)?, read(key)?);
            tls = tls.showing(&cert, &key);
            same = same.identity(Identity::from_pem(cert, key));
        }
        let client = Client::connect_lazy_tls(&url, tls)?;
        Ok(Gateway { url, client, channel: endpoint.tls_config(same)?.connect_lazy() })
    }
}

impl Remote {
    pub(crate) fn urls(&self) -> String {
        self.gateways.iter().map(|gateway| gateway.url.as_str()).collect::<Vec<_>>().join(",")
    }

    /// Registers a new tenant, and returns it with a client that acts for it on each gateway.
    pub(crate) async fn new_tenant(&self) -> anyhow::Result<(TenantId, Vec<Client>)> {
        let operator = &self.gateways.first().context("there is no gateway")?.client;
        let taken = operator.directory().await?.tenants;
        let mut drawn = std::iter::repeat_with(|| rand::random_range(TENANTS));
        let free = drawn.find(|id| taken.iter().all(|known| known.tenant != *id));
        let id = free.context("no tenant is free")?;
        let tenant = Some(v1::Tenant { tenant: id, label: "jepsen".to_owned(), rate: None });
        let request =
            v1::PutTenantRequest { idempotency_key: new_key(), tenant, clear_rate: false };
        operator.put_tenant(request).await.context("creating the run's tenant")?;
        let clients = self.gateways.iter().map(|it| it.client.clone().for_tenant(TenantId(id)));
        Ok((TenantId(id), clients.collect()))
    }

    /// Asks every gateway. Their answers differ during a partition, and each trouble counts.
    pub(crate) async fn health(&self) -> Health {
        let ask = |gateway| tokio::time::timeout(REPORT_MAX, Box::pin(self.report(gateway)));
        let reports = join_all(self.gateways.iter().map(ask)).await;
        let mut health = Health { nodes: Vec::new(), troubles: BTreeSet::new() };
        for (gateway, report) in self.gateways.iter().zip(reports) {
            let Ok(Ok(report)) = report else {
                let what = format!("{} does not answer", gateway.url);
                health.troubles.insert(Trouble { node: None, what });
                continue;
            };
            health.troubles.extend(troubles(&report));
            health.nodes = report.nodes;
        }
        health
    }

    async fn report(&self, gateway: &Gateway) -> anyhow::Result<v1::ClusterStatus> {
        let mut request = tonic::Request::new(v1::GetClusterRequest {});
        if let Some(key) = &self.api_key {
            request.metadata_mut().insert("authorization", format!("Bearer {key}").parse()?);
        }
        let mut grpc = tonic::client::Grpc::new(gateway.channel.clone());
        grpc.ready().await?;
        let method = PathAndQuery::from_static("/paycore.v1.Cluster/GetCluster");
        Ok(grpc.unary(request, method, tonic_prost::ProstCodec::default()).await?.into_inner())
    }
}

/// A change of leader is no trouble, because a healthy cluster moves its leaders too.
fn troubles(report: &v1::ClusterStatus) -> Vec<Trouble> {
    let of = |node: u64, what: &str| Trouble { node: Some(node), what: format!("n{node} {what}") };
    let down = report.nodes.iter().filter(|node| !node.is_up);
    let mut all: Vec<Trouble> = down.map(|node| of(node.node_id, "is down")).collect();
    let is_up = |id: u64| report.nodes.iter().any(|node| node.node_id == id && node.is_up);
    for shard in &report.shards {
        let behind = shard.replicas.iter().filter(|it| it.lag >= Some(BEHIND) && is_up(it.node_id));
        all.extend(behind.map(|replica| of(replica.node_id, "is behind")));
        if shard.leader.is_none() {
            all.push(Trouble { node: None, what: "a group has no leader".to_owned() });
        }
    }
    all
}
