//! The disposable cluster: three nodes with their gateways, and perhaps a simulated bank, as child processes on loopback.

use std::fs::{self, Permissions};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::Arc;

use access::MacKey;
use anyhow::{Context, Result, bail, ensure};
use launcher::{Gateway, Role, Topology};
use serde_json::Value;
use tempfile::TempDir;

use crate::api::{Api, Json};
use crate::keys::{Keys, TENANT};
use crate::tap::Tap;
use crate::wait::{POLL, WAIT_MAX, until};

const NODES: [u64; 3] = [1, 2, 3];

#[derive(Clone, Copy, Debug)]
pub(crate) struct Listeners {
    role: Role,
    pub(crate) grpc: SocketAddr,
    pub(crate) http: SocketAddr,
}

pub(crate) struct Cluster {
    /// Declared before the directory, so that the processes end before it is removed.
    processes: launcher::Cluster,
    directory: TempDir,
    _claim: TcpListener,
    nodes: Vec<SocketAddr>,
    pub(crate) gateways: Vec<Listeners>,
    operator_key: String,
}

impl Cluster {
    /// Starts a cluster with a gateway and a bank. Returns it with the operator's access to the merchant's tenant, and the
    /// proxy between the cluster and its bank.
    pub(crate) async fn start(
        keys: &Keys,
        client: &reqwest::Client,
    ) -> Result<(Self, Api, Arc<Tap>)> {
        let (claim, addresses) = claim_ports(6)?;
        let [grpc, http, bank, ref nodes @ ..] = *addresses.as_slice() else {
            bail!("too few free ports")
        };
        let gateway = Listeners { role: Role::GATEWAY, grpc, http };
        let cluster = Self::new(claim, nodes, vec![gateway]).await?;
        let tap = Tap::start(Some(bank), client.clone()).await?;
        let settings = format!(
            r#"
            banks = [{{ name = "sim", number = 1, address = "{}", secret = "bank.secret", plaintext = true }}]
            callbacks = {{ secret = "callbacks.secret", private = true }}
            test_clock = {{}}"#,
            tap.address
        );
        cluster.write_topology(2, &settings)?;
        fs::write(cluster.directory().join("callbacks.secret"), keys.cluster_secret.reveal())?;
        fs::write(cluster.directory().join("bank.secret"), MacKey::random()?.reveal())?;
        cluster.spawn(Role::Bank, &format!("--secret bank.secret --test-clock --listen {bank}"))?;
        cluster.spawn_servers(&addresses).await?;
        let api = cluster.api(client, gateway);
        Ok((cluster, api, tap))
    }

    /// Starts a cluster of one shard with two gateways, and returns it with an API key of the tenant.
    pub(crate) async fn start_for_exam() -> Result<(Self, String)> {
        let (claim, addresses) = claim_ports(7)?;
        let (nodes, ports) =
            addresses.split_at_checked(NODES.len()).context("too few free ports")?;
        let gateway = |(&[grpc, http], number): (&[SocketAddr; 2], u64)| Listeners {
            role: Role::Gateway(number),
            grpc,
            http,
        };
        let gateways = ports.as_chunks().0.iter().zip(1..).map(gateway).collect();
        let cluster = Self::new(claim, nodes, gateways).await?;
        cluster.write_topology(1, "")?;
        // A gateway knows a key in its file from the moment that it starts.
        let line = format!(
            "keys new --tenant {} --scope tenant --name program --file keys.toml",
            TENANT.0
        );
        let key = cluster.cli(&line).await?;
        cluster.spawn_servers(&addresses).await?;
        Ok((cluster, key))
    }

    async fn new(
        claim: TcpListener,
        nodes: &[SocketAddr],
        gateways: Vec<Listeners>,
    ) -> Result<Self> {
        let directory = tempfile::Builder::new()
            .prefix("paycore-sandbox-")
            .permissions(Permissions::from_mode(0o700))
            .tempdir()?;
        let mut cluster = Self {
            processes: launcher::Cluster::new(directory.path()),
            directory,
            _claim: claim,
            nodes: nodes.to_vec(),
            gateways,
            operator_key: String::new(),
        };
        cluster.operator_key = cluster
            .cli("keys new --tenant 0 --scope admin --name operator --file keys.toml")
            .await?;
        Ok(cluster)
    }

    fn write_topology(&self, shards: u16, settings: &str) -> Result<()> {
        let gateway =
            |it: &Listeners| Gateway { grpc: it.grpc.to_string(), http: Some(it.http.to_string()) };
        let topology = Topology {
            name: "sandbox",
            shards,
            groups: None,
            nodes: NODES.into_iter().zip(self.nodes.iter().map(SocketAddr::to_string)).collect(),
            gateways: self.gateways.iter().map(gateway).collect(),
        };
        let text = format!("{settings}\ntls = {{ plaintext = true }}\n{topology}");
        Ok(fs::write(self.processes.topology(), text)?)
    }

    /// Starts the nodes and the gateways, and waits until all the addresses listen.
    async fn spawn_servers(&self, addresses: &[SocketAddr]) -> Result<()> {
        for id in NODES {
            self.spawn(Role::Node(id), "--threads 1")?;
        }
        for gateway in &self.gateways {
            self.spawn(gateway.role, "--keys keys.toml --threads 1")?;
        }
        let listens =
            async || Ok(addresses.iter().try_for_each(|at| TcpStream::connect(at).map(drop))?);
        self.processes.until_ready(WAIT_MAX, POLL, listens).await
    }

    /// It is removed with the cluster.
    pub(crate) fn directory(&self) -> &Path {
        self.directory.path()
    }

    /// The operator's access to the merchant's tenant.
    pub(crate) fn api(&self, client: &reqwest::Client, gateway: Listeners) -> Api {
        Api::new(client.clone(), gateway.http, self.operator_key.clone())
    }

    /// Starts the gateways that are not running.
    pub(crate) fn start_gateways(&self) -> Result<()> {
        self.gateways.iter().try_for_each(|gateway| self.processes.start(gateway.role).map(drop))
    }

    pub(crate) fn kill_gateway(&self, gateway: Listeners) -> Result<()> {
        self.processes.kill(gateway.role)?.map(drop).context("the gateway is not running")
    }

    pub(crate) fn is_running(&self, gateway: Listeners) -> bool {
        self.processes.pid(gateway.role).is_some()
    }

    /// Starts the nodes that are not running.
    pub(crate) fn start_nodes(&self) -> Result<()> {
        NODES.into_iter().try_for_each(|id| self.processes.start(Role::Node(id)).map(drop))
    }

    /// Kills the leader of the merchant's shard.
    pub(crate) async fn kill_leader(&self) -> Result<()> {
        let leader = until("a leader", async || {
            let status = self.cli("cluster status --topology cluster.toml -o json").await;
            let status = status.ok().and_then(|text| serde_json::from_str::<Value>(&text).ok());
            Ok(status.and_then(|status| status.number("/shards/0/leader")))
        })
        .await?;
        let killed = self.processes.kill(Role::Node(u64::try_from(leader)?))?;
        killed.map(drop).context("the leader is not running")
    }

    /// Kills all nodes but one, so that no shard has a quorum.
    pub(crate) fn kill_majority(&self) -> Result<()> {
        NODES.into_iter().skip(1).try_for_each(|id| self.processes.kill(Role::Node(id)).map(drop))
    }

    /// Limits the tenant to one request a second, and returns an API key that is subject to the
    /// limit.
    pub(crate) async fn throttled_key(&self) -> Result<String> {
        self.cli(&format!("tenants put {} --requests-per-second 1", TENANT.0)).await?;
        self.cli(&format!("keys new --tenant {} --scope tenant --name merchant", TENANT.0)).await
    }

    /// Checks that no process has exited unexpectedly.
    pub(crate) fn check_alive(&self) -> Result<()> {
        self.processes.check_alive()
    }

    /// Runs a `paycore` command as the operator, and returns its output.
    pub(crate) async fn cli(&self, line: &str) -> Result<String> {
        let mut command = self.command()?;
        command.args(line.split(' ')).stdin(Stdio::null());
        let output = tokio::task::spawn_blocking(move || command.output()).await??;
        let error = String::from_utf8_lossy(&output.stderr);
        ensure!(output.status.success(), "`paycore {line}` failed: {}", error.trim());
        Ok(String::from_utf8(output.stdout)?.trim().to_owned())
    }

    fn spawn(&self, role: Role, flags: &str) -> Result<()> {
        let mut command = self.processes.server(self.command()?, role, Path::new("cluster.toml"));
        command.args(flags.split(' '));
        self.processes.define(role, command);
        self.processes.start(role).map(drop)
    }

    fn command(&self) -> Result<Command> {
        let command = launcher::isolated_command(&std::env::current_exe()?, self.directory.path());
        let mut command = launcher::child_of_this_thread(command);
        let gateway = self.gateways.first().context("the cluster has no gateway")?;
        command
            .env("PAYCORE__CLIENT__ENDPOINT", format!("http://{}", gateway.grpc))
            .env("PAYCORE__CLIENT__TIMEOUT_MS", "60000");
        if !self.operator_key.is_empty() {
            command.env("PAYCORE_API_KEY", &self.operator_key);
        }
        Ok(command)
    }
}

/// Free addresses, and a listener on the first port of their block. It keeps a sandbox that starts at the same time from taking them.
fn claim_ports(count: usize) -> Result<(TcpListener, Vec<SocketAddr>)> {
    let block = launcher::free_block(count.saturating_add(1))?;
    let (first, addresses) = block.split_first().context("too few free ports")?;
    Ok((TcpListener::bind(first)?, addresses.to_vec()))
}
