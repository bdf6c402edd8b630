//! The disposable cluster: three nodes, a gateway and a simulated bank, as child processes on loopback.

use std::collections::BTreeMap;
use std::fs::{self, File, Permissions};
use std::net::{SocketAddr, TcpStream};
use std::os::unix::fs::PermissionsExt;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;

use access::MacKey;
use anyhow::{Context, Result, bail, ensure};
use loadtest::bench::{PARENT, free_ports};
use serde_json::Value;
use tempfile::TempDir;

use crate::api::{Api, Json};
use crate::keys::{Keys, TENANT};
use crate::tap::Tap;
use crate::wait::until;

const NODES: [i64; 3] = [1, 2, 3];

/// A child process, which is killed when it is dropped.
struct Process(Child);

impl Drop for Process {
    fn drop(&mut self) {
        drop(self.0.kill());
        drop(self.0.wait());
    }
}

pub(crate) struct Cluster {
    /// By name. Declared before the directory, so that they end before it is removed.
    processes: BTreeMap<String, Process>,
    directory: TempDir,
    grpc: SocketAddr,
    operator_key: String,
    /// The proxy between the cluster and its bank.
    pub(crate) bank: Arc<Tap>,
}

impl Cluster {
    /// Starts the cluster, and returns it with the operator's access to the merchant's tenant.
    pub(crate) async fn start(keys: &Keys, client: &reqwest::Client) -> Result<(Self, Api)> {
        let ports = free_ports(6)?.into_iter();
        let addresses: Vec<_> =
            ports.map(|port| SocketAddr::from(([127, 0, 0, 1], port))).collect();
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
            processes: BTreeMap::new(),
            directory,
            grpc,
            operator_key: String::new(),
            bank: tap,
        };
        cluster.operator_key = cluster
            .cli("keys new --tenant 0 --scope admin --name operator --file keys.toml")
            .await?;
        cluster.start_nodes()?;
        cluster.spawn("gateway", "gateway --topology cluster.toml --keys keys.toml --threads 1")?;
        cluster.spawn(
            "bank",
            &format!("bank-sim --secret bank.secret --test-clock --listen {bank}"),
        )?;
        until("the cluster to listen", async || {
            cluster.check_alive()?;
            Ok(addresses.iter().all(|address| TcpStream::connect(address).is_ok()).then_some(()))
        })
        .await?;
        let api = Api::new(client.clone(), http, cluster.operator_key.clone());
        Ok((cluster, api))
    }

    /// Starts the nodes that are not running.
    pub(crate) fn start_nodes(&mut self) -> Result<()> {
        for id in NODES {
            let name = format!("node{id}");
            if !self.processes.contains_key(&name) {
                self.spawn(
                    &name,
                    &format!("node --topology cluster.toml --id {id} --data {name} --threads 1"),
                )?;
            }
        }
        Ok(())
    }

    /// Kills the leader of the merchant's shard.
    pub(crate) async fn kill_leader(&mut self) -> Result<()> {
        let leader = until("a leader", async || {
            let status = self.cli("cluster status --topology cluster.toml -o json").await;
            let status = status.ok().and_then(|text| serde_json::from_str::<Value>(&text).ok());
            Ok(status.and_then(|status| status.number("/shards/0/leader")))
        })
        .await?;
        self.processes
            .remove(&format!("node{leader}"))
            .map(drop)
            .context("the leader is not running")
    }

    /// Kills all nodes but one, which leaves no shard a quorum.
    pub(crate) fn kill_majority(&mut self) {
        for id in NODES.into_iter().skip(1) {
            self.processes.remove(&format!("node{id}"));
        }
    }

    /// Limits the tenant to one request a second, and returns an API key to which that applies.
    pub(crate) async fn throttled_key(&self) -> Result<String> {
        self.cli(&format!("tenants put {} --requests-per-second 1", TENANT.0)).await?;
        self.cli(&format!("keys new --tenant {} --scope tenant --name merchant", TENANT.0)).await
    }

    /// Checks that no process has exited unexpectedly.
    pub(crate) fn check_alive(&mut self) -> Result<()> {
        for (name, process) in &mut self.processes {
            if let Some(status) = process.0.try_wait()? {
                let log = fs::read_to_string(self.directory.path().join(format!("{name}.log")))?;
                bail!("{name} ended ({status}): {}", log.lines().last().unwrap_or_default());
            }
        }
        Ok(())
    }

    /// Runs a `paycore` command as the operator, and returns its output.
    pub(crate) async fn cli(&self, line: &str) -> Result<String> {
        let mut command = self.command(line)?;
        let output = tokio::task::spawn_blocking(move || command.output()).await??;
        let error = String::from_utf8_lossy(&output.stderr);
        ensure!(output.status.success(), "`paycore {line}` failed: {}", error.trim());
        Ok(String::from_utf8(output.stdout)?.trim().to_owned())
    }

    fn spawn(&mut self, name: &str, line: &str) -> Result<()> {
        let log = File::create(self.directory.path().join(format!("{name}.log")))?;
        let child = self.command(line)?.stdout(log.try_clone()?).stderr(log).spawn()?;
        self.processes.insert(name.to_owned(), Process(child));
        Ok(())
    }

    /// A command without the user's settings, which may name a production cluster.
    fn command(&self, line: &str) -> Result<Command> {
        let mut command = Command::new(std::env::current_exe()?);
        command
            .args(line.split(' '))
            .current_dir(self.directory.path())
            .stdin(Stdio::null())
            .env_clear()
            .env("HOME", self.directory.path())
            .env(PARENT, std::process::id().to_string())
            .env("PAYCORE__CLIENT__ENDPOINT", format!("http://{}", self.grpc))
            .env("PAYCORE__CLIENT__TIMEOUT_MS", "60000");
        if !self.operator_key.is_empty() {
            command.env("PAYCORE_API_KEY", &self.operator_key);
        }
        Ok(command)
    }
}

fn topology(nodes: &[SocketAddr], grpc: SocketAddr, http: SocketAddr, bank: SocketAddr) -> String {
    let node = |(id, address)| format!(r#"{{ id = {id}, grpc = "{address}" }}"#);
    let nodes = NODES.iter().zip(nodes).map(node).collect::<Vec<_>>().join(", ");
    format!(
        r#"
        name = "sandbox"
        shards = 2
        nodes = [{nodes}]
        gateways = [{{ grpc = "{grpc}", http = "{http}" }}]
        banks = [{{ name = "sim", number = 1, address = "{bank}", secret = "bank.secret", plaintext = true }}]
        callbacks = {{ secret = "callbacks.secret", private = true }}
        tls = {{ plaintext = true }}
        test_clock = {{}}
        "#
    )
}
