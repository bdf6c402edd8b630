//! The disposable cluster: three nodes, a gateway and a simulated bank, as child processes on loopback.

use std::fs::{self, Permissions};
use std::net::{SocketAddr, TcpStream};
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

pub(crate) struct Cluster {
    /// Declared before the directory, so that the processes end before it is removed.
    processes: launcher::Cluster,
    directory: TempDir,
    grpc: SocketAddr,
    operator_key: String,
    /// The proxy between the cluster and its bank.
    pub(crate) bank: Arc<Tap>,
}

impl Cluster {
    /// Starts the cluster, and returns it with the operator's access to the merchant's tenant.
    pub(crate) async fn start(keys: &Keys, client: &reqwest::Client) -> Result<(Self, Api)> {
        let addresses = launcher::free_block(6)?;
        let [grpc, http, bank, ref nodes @ ..] = *addresses.as_slice() else {
            bail!("too few free ports")
        };
        let directory = tempfile::Builder::new()
            .prefix("paycore-sandbox-")
            .permissions(Permissions::from_mode(0o700))
            .tempdir()?;
        let tap = Tap::start(Some(bank), client.clone()).await?;
        let write = |name, content: String| fs::write(directory.path().join(name), content);
        write("cluster.toml", topology(nodes, grpc, http, tap.address))?;
        write("callbacks.secret", keys.cluster_secret.reveal())?;
        write("bank.secret", MacKey::random()?.reveal())?;

        let mut cluster = Self {
            processes: launcher::Cluster::new(directory.path()),
            directory,
            grpc,
            operator_key: String::new(),
            bank: tap,
        };
        cluster.operator_key = cluster
            .cli("keys new --tenant 0 --scope admin --name operator --file keys.toml")
            .await?;
        for id in NODES {
            cluster.spawn(Role::Node(id), "--threads 1")?;
        }
        cluster.spawn(Role::GATEWAY, "--keys keys.toml --threads 1")?;
        cluster.spawn(Role::Bank, &format!("--secret bank.secret --test-clock --listen {bank}"))?;
        let listens =
            async || Ok(addresses.iter().try_for_each(|at| TcpStream::connect(at).map(drop))?);
        cluster.processes.until_ready(WAIT_MAX, POLL, listens).await?;
        let api = Api::new(client.clone(), http, cluster.operator_key.clone());
        Ok((cluster, api))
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
        command
            .env("PAYCORE__CLIENT__ENDPOINT", format!("http://{}", self.grpc))
            .env("PAYCORE__CLIENT__TIMEOUT_MS", "60000");
        if !self.operator_key.is_empty() {
            command.env("PAYCORE_API_KEY", &self.operator_key);
        }
        Ok(command)
    }
}

fn topology(nodes: &[SocketAddr], grpc: SocketAddr, http: SocketAddr, bank: SocketAddr) -> String {
    let topology = Topology {
        name: "sandbox",
        shards: 2,
        groups: None,
        nodes: NODES.into_iter().zip(nodes.iter().map(SocketAddr::to_string)).collect(),
        gateways: vec![Gateway { grpc: grpc.to_string(), http: Some(http.to_string()) }],
    };
    format!(
        r#"
        banks = [{{ name = "sim", number = 1, address = "{bank}", secret = "bank.secret", plaintext = true }}]
        callbacks = {{ secret = "callbacks.secret", private = true }}
        tls = {{ plaintext = true }}
        test_clock = {{}}
        {topology}"#
    )
}
