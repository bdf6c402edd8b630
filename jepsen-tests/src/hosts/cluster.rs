//! The cluster under test: its topology, its processes, and its status as the CLI reports it.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::net::{SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::Context;
use client::{Client, Tls};
use launcher::{Gateway, Process, Topology};
use serde::Deserialize;

use super::disks::{Disks, FREE_BYTES_MIN};
use super::net::{Net, ip};
use super::proxy::Proxies;
use super::shell::{run, text};
use super::wires::Wires;
use super::{Role, bank};

/// The timeout for every shard to have a leader at startup.
const READY_MAX: Duration = Duration::from_secs(120);

/// The timeout for finding a shard's leader.
const ELECTED_MAX: Duration = Duration::from_secs(15);

const READY_LOOK: Duration = Duration::from_millis(200);

/// The timeout of an operator command.
const COMMAND_MAX: &str = "60s";

/// Small enough that a run of half a minute writes checkpoints.
const CHECKPOINT_BYTES: u64 = 64 << 10;

/// Small log segments, to fit the small test disks.
const SEGMENT_BYTES: u64 = 4 << 20;

/// The largest number of nodes that every release accepts in a topology.
const TOPOLOGY_NODES_MAX: u64 = 9;

#[derive(Clone, Debug)]
pub(crate) struct Plan {
    pub(crate) binary: PathBuf,
    /// The run directory.
    pub(crate) dir: PathBuf,
    pub(crate) shards: u16,
    /// The initial number of groups. `None` for one per shard.
    pub(crate) groups: Option<u16>,
    /// Worker threads of each node and gateway, if the binary has the flag.
    pub(crate) threads: u16,
    /// The initial number of nodes.
    pub(crate) nodes: u64,
    pub(crate) gateways: u64,
    /// The network namespaces. `None` for loopback.
    pub(crate) net: Option<Net>,
    pub(crate) has_disks: bool,
    /// The seed of the bank's faults. `None` for no bank.
    pub(crate) bank: Option<u64>,
    pub(crate) has_test_clock: bool,
    pub(crate) has_archive: bool,
}

/// The output of `paycore cluster status`.
#[derive(Debug, Deserialize)]
pub(crate) struct Status {
    pub(crate) nodes: Vec<NodeStatus>,
    /// Every shard, including the meta group.
    pub(crate) shards: Vec<ShardStatus>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct NodeStatus {
    pub(crate) node: u64,
    /// Whether it responds.
    pub(crate) up: bool,
    pub(crate) clock_alarm: Option<String>,
    pub(crate) free_bytes: Option<u64>,
    history: Option<HistoryStatus>,
}

#[derive(Debug, Deserialize)]
struct HistoryStatus {
    #[serde(default)]
    archived_bytes: Option<u64>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct ShardStatus {
    pub(crate) shard: u16,
    /// The first shard of its group.
    group: u16,
    pub(crate) leader: Option<u64>,
    pub(crate) replicas: Vec<ReplicaStatus>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct ReplicaStatus {
    pub(crate) node: u64,
}

/// The cluster's processes. They are killed when it is dropped.
#[derive(Debug)]
pub(crate) struct Cluster {
    plan: Plan,
    wires: Wires,
    addresses: BTreeMap<Role, String>,
    /// The real listen addresses of the nodes that are behind a proxy.
    behind: BTreeMap<Role, SocketAddr>,
    /// The current member nodes.
    members: RefCell<BTreeSet<u64>>,
    processes: launcher::Cluster,
    /// Dropped after the processes that use them.
    disks: Option<Disks>,
}

impl Status {
    /// Whether every running node with replicas has moved history to the archive.
    pub(crate) fn has_archived(&self) -> bool {
        let mut nodes =
            self.nodes.iter().filter(|node| node.up && self.kept_by(node.node) > 0).peekable();
        nodes.peek().is_some()
            && nodes.all(|node| node.history.as_ref().is_some_and(|it| it.archived_bytes > Some(0)))
    }

    pub(crate) fn led_by(&self, node: u64) -> usize {
        self.shards.iter().filter(|shard| shard.leader == Some(node)).count()
    }

    /// How many replicas a node hosts.
    pub(crate) fn kept_by(&self, node: u64) -> usize {
        let keeps = |shard: &&ShardStatus| shard.replicas.iter().any(|at| at.node == node);
        self.shards.iter().filter(keeps).count()
    }
}

impl Cluster {
    /// Writes the topology, and creates the namespaces and disks. Nothing is started yet. `spare`
    /// more nodes can join later.
    pub(crate) fn lay_out(plan: Plan, spare: u64) -> anyhow::Result<Self> {
        let mut processes = launcher::Cluster::with_folders(&plan.dir)?;
        std::fs::create_dir_all(plan.dir.join("data"))?;
        let last = plan.nodes.saturating_add(spare);
        let nodes = (1..=last).map(Role::Node);
        let bank = plan.bank.map(|_| Role::Bank);
        let roles = nodes.chain((1..=plan.gateways).map(Role::Gateway)).chain(bank);
        let roles: Vec<Role> = roles.collect();
        let (wires, addresses, behind) = match &plan.net {
            Some(net) => {
                let later = |role: &&Role| matches!(role, Role::Node(id) if *id > plan.nodes);
                roles.iter().filter(|role| !later(role)).try_for_each(|role| net.join(*role))?;
                let address = |role: &Role| (*role, format!("{}:7100", ip(*role)));
                let addresses = roles.iter().map(address).collect();
                (Wires::Net(net.clone()), addresses, BTreeMap::new())
            }
            None => on_loopback(&roles)?,
        };
        let disks = plan.has_disks.then(|| Disks::create(plan.dir.join("disks"))).transpose()?;
        let members = RefCell::new((1..=plan.nodes).collect());
        if let Some(disks) = &disks {
            (1..=last).for_each(|id| processes.set_data(id, disks.data(id)));
        }
        let cluster = Self { plan, wires, addresses, behind, members, processes, disks };
        if cluster.plan.net.is_some() {
            cluster.make_certificates(last)?;
        }
        cluster.write_topology(cluster.nodes())?;
        for role in roles {
            let mut command = cluster.server(role);
            command.args((role == Role::Bank).then_some(bank::DROPS));
            cluster.processes.define(role, command);
        }
        if let Some(disks) = &cluster.disks {
            cluster.nodes().into_iter().try_for_each(|node| disks.give(node))?;
        }
        Ok(cluster)
    }

    /// Creates certificates for the first `nodes` nodes, including spare ones. A topology can name
    /// only a few nodes, so they are issued in batches, each by its own CA. All processes trust all
    /// CAs.
    fn make_certificates(&self, nodes: u64) -> anyhow::Result<()> {
        let all = self.plan.dir.join("certs");
        std::fs::create_dir(&all)?;
        let mut authorities = String::new();
        let mut next = 1;
        while next <= nodes {
            let last = nodes.min(next.saturating_add(TOPOLOGY_NODES_MAX).saturating_sub(1));
            self.write_topology(next..=last)?;
            let made = self.plan.dir.join(format!("certs-{next}"));
            let (topology, binary) = (text(self.topology()), text(&self.plan.binary));
            run(&[&binary, "config", "certs", "--out", &text(&made), "--topology", &topology])?;
            authorities.push_str(&std::fs::read_to_string(made.join("ca.pem"))?);
            for file in std::fs::read_dir(&made)? {
                let file = file?;
                // The gateways and the operator use the certificates of the first CA.
                if next == 1 || file.file_name().to_string_lossy().starts_with("node-") {
                    std::fs::rename(file.path(), all.join(file.file_name()))?;
                }
            }
            std::fs::remove_dir_all(made)?;
            next = last.saturating_add(1);
        }
        std::fs::write(all.join("ca.pem"), authorities).context("writing the CA bundle")
    }

    /// Starts a new node with an empty disk. Returns its process id.
    pub(crate) fn join(&self, node: u64) -> anyhow::Result<u32> {
        if let Some(net) = &self.plan.net {
            net.join(Role::Node(node))?;
        }
        if let Some(disks) = &self.disks {
            disks.give(node)?;
        }
        self.write_topology(self.nodes().into_iter().chain([node]))?;
        self.process(Role::Node(node), Process::start)?
    }

    /// Kills a node and removes it from the topology, optionally adding its replacement.
    pub(crate) fn forget(&self, gone: u64, instead: Option<u64>) -> anyhow::Result<()> {
        self.process(Role::Node(gone), Process::kill)??;
        {
            let mut members = self.members.borrow_mut();
            members.remove(&gone);
            members.extend(instead);
        }
        self.write_topology(self.nodes())
    }

    /// Writes a topology with these nodes and all gateways.
    fn write_topology(&self, nodes: impl IntoIterator<Item = u64>) -> anyhow::Result<()> {
        let address = |role| self.address(role).with_context(|| format!("{role} has no address"));
        let nodes = nodes.into_iter().map(|id| Ok((id, address(Role::Node(id))?)));
        let gateways = (1..=self.plan.gateways)
            .map(|number| Ok(Gateway { grpc: address(Role::Gateway(number))?, http: None }));
        let topology = Topology {
            name: "jepsen",
            shards: self.plan.shards,
            groups: self.plan.groups,
            nodes: nodes.collect::<anyhow::Result<_>>()?,
            gateways: gateways.collect::<anyhow::Result<_>>()?,
        };
        let mut text = format!("day_offset = \"+08:00\"\n{topology}");
        let _ = write!(text, "\n[store]\ncheckpoint_log_bytes = {CHECKPOINT_BYTES}\n");
        if self.disks.is_some() {
            let _ = writeln!(text, "log_segment_bytes = {SEGMENT_BYTES}");
            let _ = write!(text, "free_bytes_min = {FREE_BYTES_MIN}\nfree_percent_min = 0\n");
        }
        if self.plan.has_test_clock {
            text.push_str("\n[test_clock]\n");
        }
        if self.plan.has_archive {
            std::fs::create_dir_all(self.plan.dir.join("data/archive"))?;
            text.push_str("\n[archive]\nlocation = \"data/archive\"\nafter_days = 1\n");
        }
        let tls = match self.plan.net {
            Some(_) => {
                "\n[tls]\nca = \"certs/ca.pem\"\ncert = \"certs/{id}.pem\"\nkey = \"certs/{id}.key\"\n\
                 clients = \"optional\"\n"
            }
            None => "\n[tls]\nplaintext = true\n",
        };
        text.push_str(tls);
        std::fs::write(self.plan.dir.join("passwords.secret"), "5e".repeat(32))?;
        text.push_str("\n[passwords]\nsecret = \"passwords.secret\"\n");
        if let Some(address) = self.addresses.get(&Role::Bank) {
            text.push_str(&bank::introduced(&self.plan.dir, address)?);
        }
        std::fs::write(self.topology(), text).context("writing the topology")
    }

    /// A role's command, in its namespace if there are any.
    fn server(&self, role: Role) -> Command {
        let mut paycore = Command::new(&self.plan.binary);
        if let Some(net) = &self.plan.net {
            paycore = Command::new("ip");
            paycore.args(["netns", "exec", &net.of(role)]).arg(&self.plan.binary);
        }
        let paycore = launcher::child_of_this_thread(paycore);
        let mut command = self.processes.server(paycore, role, self.topology());
        command.env("PAYCORE_CLOCK_FILE", self.clock_file(role));
        let threads = format!("--threads={}", self.plan.threads);
        match role {
            Role::Node(id) => command
                .arg(threads)
                .args((id > self.plan.nodes).then_some("--join"))
                .args(self.behind.get(&role).map(|behind| format!("--listen={behind}"))),
            Role::Gateway(_) => command.arg("--open").arg(threads),
            Role::Bank => {
                let address = self.address(role).unwrap_or_default();
                let seed = self.plan.bank.unwrap_or_default();
                command.args(bank::arguments(&self.plan.dir, &address, seed))
            }
        };
        command
    }

    /// Starts all processes, and waits until every shard has a leader and every gateway responds.
    pub(crate) async fn start(&self) -> anyhow::Result<()> {
        for role in self.roles().into_iter().chain(self.plan.bank.map(|_| Role::Bank)) {
            self.process(role, Process::start)??;
        }
        self.processes.until_ready(READY_MAX, READY_LOOK, async || self.check_ready().await).await
    }

    async fn check_ready(&self) -> anyhow::Result<()> {
        let status = self.status().await?;
        let led = status.shards.iter().filter(|shard| shard.leader.is_some()).count();
        anyhow::ensure!(led > usize::from(self.plan.shards), "a shard has no leader");
        for number in 1..=self.plan.gateways {
            let client = self.client(number)?.with_timeout(Duration::from_secs(2));
            client.audit().await.with_context(|| format!("gateway {number}"))?;
        }
        Ok(())
    }

    /// The current nodes and the gateways.
    pub(crate) fn roles(&self) -> Vec<Role> {
        let nodes = self.nodes().into_iter().map(Role::Node);
        nodes.chain((1..=self.plan.gateways).map(Role::Gateway)).collect()
    }

    pub(crate) fn nodes(&self) -> Vec<u64> {
        self.members.borrow().iter().copied().collect()
    }

    pub(crate) const fn plan(&self) -> &Plan {
        &self.plan
    }

    pub(crate) fn address(&self, role: Role) -> Option<String> {
        self.addresses.get(&role).cloned()
    }

    /// Calls `change` on a process.
    pub(crate) fn process<T>(
        &self,
        role: Role,
        change: impl FnOnce(&mut Process) -> T,
    ) -> anyhow::Result<T> {
        let changed = self.processes.with(role, change)?;
        if let (Wires::Proxies(proxies), Some(pid)) = (&self.wires, self.processes.pid(role)) {
            proxies.know(role, pid);
        }
        Ok(changed)
    }

    /// Stops the bank from dropping requests. A payment is polled only six times in five minutes,
    /// and a bank that kept dropping requests could miss them all.
    pub(crate) fn heal_bank(&self) -> anyhow::Result<()> {
        self.processes.kill(Role::Bank)?;
        self.processes.define(Role::Bank, self.server(Role::Bank));
        self.process(Role::Bank, Process::start)?.map(drop)
    }

    /// The nodes' own disks. Fails if the run has none.
    pub(crate) fn disks(&self) -> anyhow::Result<&Disks> {
        self.disks.as_ref().context("nodes have no disks of their own here")
    }

    pub(crate) const fn wires(&self) -> &Wires {
        &self.wires
    }

    /// A client for a gateway. It connects on first use, and reconnects as needed.
    pub(crate) fn client(&self, gateway: u64) -> anyhow::Result<Client> {
        let address = self.address(Role::Gateway(gateway)).context("there is no such gateway")?;
        if self.plan.net.is_none() {
            return Ok(Client::connect_lazy(format!("http://{address}"))?);
        }
        let authority = std::fs::read(self.plan.dir.join("certs/ca.pem"))?;
        Ok(Client::connect_lazy_tls(format!("https://{address}"), Tls::trusting(&authority))?)
    }

    /// Runs `paycore cluster status`.
    pub(crate) async fn status(&self) -> anyhow::Result<Status> {
        let said = self.command(&["status", "-o", "json"]).await?;
        Ok(serde_json::from_str(&said)?)
    }

    /// The number of groups, without the meta group.
    pub(crate) async fn group_count(&self) -> anyhow::Result<u16> {
        let status = self.status().await?;
        let shards = status.shards.iter().filter(|at| at.shard < self.plan.shards);
        let groups: BTreeSet<u16> = shards.map(|at| at.group).collect();
        Ok(u16::try_from(groups.len())?)
    }

    /// Waits until a shard has a leader, and returns it.
    pub(crate) async fn leader(&self, shard: u16) -> anyhow::Result<u64> {
        let began = Instant::now();
        loop {
            let status = self.status().await?;
            let found = status.shards.iter().find(|at| at.shard == shard);
            if let Some(leader) = found.and_then(|at| at.leader) {
                return Ok(leader);
            }
            anyhow::ensure!(began.elapsed() < ELECTED_MAX, "shard {shard} has no leader");
            tokio::time::sleep(READY_LOOK).await;
        }
    }

    /// Runs `paycore cluster …`, and returns its stdout. An error includes its stderr.
    pub(crate) async fn command(&self, words: &[&str]) -> anyhow::Result<String> {
        let output = tokio::process::Command::from(self.operator(words))
            .kill_on_drop(true)
            .output()
            .await
            .with_context(|| format!("running {}", self.plan.binary.display()))?;
        let said = String::from_utf8_lossy(&output.stderr);
        anyhow::ensure!(output.status.success(), "cluster {}: {}", words.join(" "), said.trim());
        Ok(String::from_utf8_lossy(&output.stdout).into_owned())
    }

    /// `paycore cluster …` as a process that can be watched and killed. It is not started yet.
    pub(crate) fn background_command(&self, words: &[&str]) -> Process {
        let command = launcher::child_of_this_thread(self.operator(words));
        Process::new(command, self.processes.log("operator"))
    }

    fn operator(&self, words: &[&str]) -> Command {
        let mut command = Command::new(&self.plan.binary);
        command.arg("cluster").args(words).arg("--topology").arg(self.topology());
        command.args(["--timeout", COMMAND_MAX]);
        command
    }

    /// Stops everything, the nodes last. Describes each process that died during the run, or did not stop.
    pub(crate) async fn stop(&self) -> anyhow::Result<Vec<String>> {
        let mut hung = Vec::new();
        for role in self.processes.roles().into_iter().rev() {
            hung.extend(self.processes.stop(&[role]).await?);
        }
        if let Some(disks) = &self.disks {
            disks.keep(&self.plan.dir.join("data"))?;
        }
        let died = self.processes.deaths().into_iter().map(|(role, how)| (role, how.to_string()));
        let hung = hung.into_iter().map(|role| (role, "did not stop when it was asked to".into()));
        let describe = |(role, how): (Role, String)| {
            format!("{role} exited unexpectedly: {how}; see {}", self.processes.log(role).display())
        };
        Ok(died.chain(hung).map(describe).collect())
    }

    pub(crate) fn topology(&self) -> &Path {
        self.processes.topology()
    }

    pub(crate) fn data(&self, id: u64) -> PathBuf {
        self.processes.data(id)
    }

    /// The file with a process's clock offset. Only a planted build reads it.
    pub(crate) fn clock_file(&self, role: Role) -> PathBuf {
        self.plan.dir.join(format!("{role}.clock"))
    }
}

/// The network, each process's public address, and the real addresses of those behind a proxy.
type Places = (Wires, BTreeMap<Role, String>, BTreeMap<Role, SocketAddr>);

/// Assigns loopback ports to all processes, with a proxy in front of every node. Another program
/// may take a port first. The process then fails to start, and reports that.
fn on_loopback(roles: &[Role]) -> anyhow::Result<Places> {
    let proxies = Proxies::new();
    let (mut addresses, mut behind) = (BTreeMap::new(), BTreeMap::new());
    for role in roles {
        let address = launcher::free_address()?;
        match role {
            Role::Node(_) => {
                let listener = TcpListener::bind("127.0.0.1:0")?;
                addresses.insert(*role, listener.local_addr()?.to_string());
                proxies.stand_before(*role, listener, address)?;
                behind.insert(*role, address);
            }
            Role::Gateway(_) | Role::Bank => {
                addresses.insert(*role, address.to_string());
            }
        }
    }
    Ok((Wires::Proxies(proxies), addresses, behind))
}
