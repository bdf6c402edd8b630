//! The cluster under test: its topology, its processes, and its status as the CLI reports it.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::net::{SocketAddr, TcpListener};
use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::Context;
use client::{Client, Tls};
use rustix::process::Signal;
use serde::Deserialize;

use super::disks::{Disks, FREE_BYTES_MIN};
use super::net::{Net, ip};
use super::process::Process;
use super::proxy::Proxies;
use super::shell::{run, text};
use super::wires::Wires;
use super::{Role, bank};

/// The timeout for every shard to have a leader at startup.
const READY_MAX: Duration = Duration::from_secs(120);

/// The timeout for finding a shard's leader.
const ELECTED_MAX: Duration = Duration::from_secs(15);

/// The polling interval.
const READY_LOOK: Duration = Duration::from_millis(200);

/// The timeout of an operator command.
const COMMAND_MAX: &str = "60s";

/// Small enough that a run of half a minute writes checkpoints.
const CHECKPOINT_BYTES: u64 = 64 << 10;

/// Small log segments, to fit the small test disks.
const SEGMENT_BYTES: u64 = 4 << 20;

/// The most nodes that a topology of every release can name.
const TOPOLOGY_NODES_MAX: u64 = 9;

/// The parameters of a cluster.
#[derive(Clone, Debug)]
pub(crate) struct Plan {
    /// The binary under test.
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
    /// Whether each node has a disk of its own.
    pub(crate) has_disks: bool,
    /// The seed of the bank's faults. `None` for no bank.
    pub(crate) bank: Option<u64>,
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
    /// Its clock alarm, if any.
    pub(crate) clock_alarm: Option<String>,
    /// The free disk space that it reports.
    pub(crate) free_bytes: Option<u64>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct ShardStatus {
    pub(crate) shard: u16,
    /// The first shard of its group. Earlier releases do not report it.
    group: Option<u16>,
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
    processes: RefCell<BTreeMap<Role, Process>>,
    /// Dropped after the processes that use them.
    disks: Option<Disks>,
}

impl Status {
    /// How many shards a node leads.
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
        std::fs::create_dir_all(plan.dir.join("logs"))?;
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
        let processes = RefCell::default();
        let cluster = Self { plan, wires, addresses, behind, members, processes, disks };
        if cluster.plan.net.is_some() {
            cluster.make_certificates(last)?;
        }
        cluster.write_topology(cluster.nodes())?;
        for role in roles {
            cluster.add(role);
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
            let (topology, binary) = (text(&self.topology()), text(&self.plan.binary));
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
        let addresses = &self.addresses;
        let mut text = format!("name = \"jepsen\"\nshards = {}\n", self.plan.shards);
        text.extend(self.plan.groups.map(|groups| format!("groups = {groups}\n")));
        for id in nodes {
            let address = addresses.get(&Role::Node(id)).context("the node has no address")?;
            let _ = write!(text, "\n[[nodes]]\nid = {id}\ngrpc = \"{address}\"\n");
        }
        for number in 1..=self.plan.gateways {
            let address = addresses.get(&Role::Gateway(number)).context("no gateway address")?;
            let _ = write!(text, "\n[[gateways]]\ngrpc = \"{address}\"\n");
        }
        let _ = write!(text, "\n[store]\ncheckpoint_log_bytes = {CHECKPOINT_BYTES}\n");
        if self.disks.is_some() {
            let _ = writeln!(text, "log_segment_bytes = {SEGMENT_BYTES}");
            let _ = write!(text, "free_bytes_min = {FREE_BYTES_MIN}\nfree_percent_min = 0\n");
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
        if let Some(address) = addresses.get(&Role::Bank) {
            text.push_str(&bank::introduced(&self.plan.dir, address)?);
        }
        std::fs::write(self.topology(), text).context("writing the topology")
    }

    fn add(&self, role: Role) {
        let mut words = Vec::new();
        if let Some(net) = &self.plan.net {
            words.extend(["ip", "netns", "exec"].map(str::to_owned));
            words.push(net.of(role));
        }
        words.push(text(&self.plan.binary));
        let topology = text(&self.topology());
        match role {
            Role::Node(id) => {
                words.extend(["node".to_owned(), "--topology".to_owned(), topology]);
                words.extend(["--id".to_owned(), id.to_string()]);
                words.extend(self.threads_flag("node"));
                words.extend(["--data".to_owned(), text(&self.data(id))]);
                words.extend((id > self.plan.nodes).then(|| "--join".to_owned()));
                if let Some(behind) = self.behind.get(&role) {
                    words.extend(["--listen".to_owned(), behind.to_string()]);
                }
            }
            Role::Gateway(number) => {
                words.extend(["gateway".to_owned(), "--topology".to_owned(), topology]);
                words.extend(["--number".to_owned(), number.to_string(), "--open".to_owned()]);
                words.extend(self.threads_flag("gateway"));
            }
            Role::Bank => {
                let address = self.address(role).unwrap_or_default();
                let seed = self.plan.bank.unwrap_or_default();
                words.extend(bank::arguments(&self.plan.dir, &address, seed));
            }
        }
        let log = self.plan.dir.join("logs").join(format!("{role}.log"));
        let clock = ("PAYCORE_CLOCK_FILE".to_owned(), text(&self.clock_file(role)));
        self.processes.borrow_mut().insert(role, Process::new(words, vec![clock], log));
    }

    /// Earlier releases have one thread, and no such flag.
    fn threads_flag(&self, command: &str) -> Option<String> {
        let help = run(&[&text(&self.plan.binary), command, "--help"]).ok()?;
        help.contains("--threads").then(|| format!("--threads={}", self.plan.threads))
    }

    /// Starts all processes, and waits until every shard has a leader and every gateway responds.
    pub(crate) async fn start(&self) -> anyhow::Result<()> {
        for role in self.roles().into_iter().chain(self.plan.bank.map(|_| Role::Bank)) {
            self.process(role, Process::start)??;
        }
        let began = Instant::now();
        loop {
            match self.is_ready().await {
                Ok(true) => return Ok(()),
                Ok(false) | Err(_) if began.elapsed() < READY_MAX => {}
                Ok(false) => anyhow::bail!("some shard has no leader after {READY_MAX:?}"),
                Err(why) => return Err(why.context(format!("not ready after {READY_MAX:?}"))),
            }
            tokio::time::sleep(READY_LOOK).await;
        }
    }

    async fn is_ready(&self) -> anyhow::Result<bool> {
        let status = self.status().await?;
        let led = status.shards.iter().filter(|shard| shard.leader.is_some()).count();
        if led < usize::from(self.plan.shards).saturating_add(1) {
            return Ok(false);
        }
        for number in 1..=self.plan.gateways {
            let client = self.client(number)?.with_timeout(Duration::from_secs(2));
            if client.audit().await.is_err() {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// The current nodes and the gateways.
    pub(crate) fn roles(&self) -> Vec<Role> {
        let nodes = self.nodes().into_iter().map(Role::Node);
        nodes.chain((1..=self.plan.gateways).map(Role::Gateway)).collect()
    }

    /// The current member nodes.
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
        let mut processes = self.processes.borrow_mut();
        let process = processes.get_mut(&role).with_context(|| format!("there is no {role}"))?;
        let changed = change(process);
        if let (Wires::Proxies(proxies), Some(pid)) = (&self.wires, process.pid()) {
            proxies.know(role, pid);
        }
        Ok(changed)
    }

    /// Stops the bank from dropping requests. A payment is polled only six times in five minutes,
    /// and a bank that kept dropping requests could miss them all.
    pub(crate) fn heal_bank(&self) -> anyhow::Result<()> {
        self.process(Role::Bank, |process| process.restart_without(bank::DROPS))?.map(drop)
    }

    /// The nodes' own disks.
    ///
    /// # Errors
    /// When the run has none.
    pub(crate) fn disks(&self) -> anyhow::Result<&Disks> {
        self.disks.as_ref().context("nodes have no disks of their own here")
    }

    /// The network between the processes.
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
        let groups: BTreeSet<u16> = shards.map(|at| at.group.unwrap_or(at.shard)).collect();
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
        let (topology, binary) = (text(&self.topology()), &self.plan.binary);
        let output = tokio::process::Command::new(binary)
            .arg("cluster")
            .args(words)
            .args(["--topology", &topology, "--timeout", COMMAND_MAX])
            .kill_on_drop(true)
            .output()
            .await
            .with_context(|| format!("running {}", binary.display()))?;
        let said = String::from_utf8_lossy(&output.stderr);
        anyhow::ensure!(output.status.success(), "cluster {}: {}", words.join(" "), said.trim());
        Ok(String::from_utf8_lossy(&output.stdout).into_owned())
    }

    /// `paycore cluster …` as a process that can be watched and killed. It is not started yet.
    pub(crate) fn background_command(&self, words: &[&str]) -> Process {
        let (topology, binary) = (text(&self.topology()), text(&self.plan.binary));
        let mut line = vec![binary.as_str(), "cluster"];
        line.extend_from_slice(words);
        line.extend(["--topology", topology.as_str(), "--timeout", COMMAND_MAX]);
        let log = self.plan.dir.join("logs").join("operator.log");
        Process::new(line.into_iter().map(str::to_owned).collect(), Vec::new(), log)
    }

    /// Stops all processes, the gateways first.
    pub(crate) async fn stop(&self) -> anyhow::Result<()> {
        // Moved out of the `RefCell`, so that no borrow is held across an await.
        let mut processes = std::mem::take(&mut *self.processes.borrow_mut());
        for process in processes.values_mut().rev() {
            // A paused process must be resumed before it can stop. The signal fails harmlessly if
            // it is not running.
            let _ = process.signal(Signal::CONT);
            process.stop().await?;
        }
        *self.processes.borrow_mut() = processes;
        self.disks.as_ref().map_or(Ok(()), |disks| disks.keep(&self.plan.dir.join("data")))
    }

    /// Describes every unexpected exit of a process.
    pub(crate) fn deaths(&self) -> Vec<String> {
        let mut processes = self.processes.borrow_mut();
        let died = processes.iter_mut().flat_map(|(role, process)| {
            let log = process.log().display().to_string();
            let deaths = process.deaths().iter();
            deaths
                .map(|how| format!("{role} exited unexpectedly: {how}; see {log}"))
                .collect::<Vec<_>>()
        });
        died.collect()
    }

    pub(crate) fn topology(&self) -> PathBuf {
        self.plan.dir.join("cluster.toml")
    }

    /// A node's data directory.
    pub(crate) fn data(&self, id: u64) -> PathBuf {
        if let Some(disks) = &self.disks {
            return disks.data(id);
        }
        self.plan.dir.join("data").join(format!("n{id}"))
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
    let mut sockets = Vec::new();
    for role in roles {
        let socket = TcpListener::bind("127.0.0.1:0")?;
        let address = socket.local_addr()?;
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
        sockets.push(socket);
    }
    Ok((Wires::Proxies(proxies), addresses, behind))
}
