//! The cluster that a run starts itself: real node processes and a gateway on this machine, with
//! their data in the run directory.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fmt;
use std::net::TcpListener;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context, bail};
use rand::seq::SliceRandom;
use serde::Serialize;
use tokio::net::TcpStream;

use super::args::Store;
use super::flow;
use super::process::{Env, Process, Usage};
use super::status;
use super::threads::Threads;

/// The startup timeout. A new cluster has no data to load, and needs only an election.
const READY_MAX: Duration = Duration::from_secs(60);

/// The simulated bank's data file, secret file and payment window.
pub(super) const BANK_DATA: &str = "bank.jsonl";
const BANK_SECRET: &str = "bank.secret";
const BANK_WINDOW_S: u32 = 60;

/// The payment window of a bank without faults. It is longer, because that bank may get a large
/// backlog.
const PATIENT_WINDOW_S: u32 = 3_600;
const BANK_ERRORS: [&str; 6] =
    ["--drop", "--slow", "--later", "--decline", "--contradict", "--call-back"];

/// The file with the secret that encrypts payment codes.
const CODE_SECRET: &str = "passwords.secret";

/// The port range for a run's processes.
const PORTS: std::ops::Range<u16> = 2_048..7_040;

/// A run takes whole blocks of ports. While any of its processes is alive, no other run takes the
/// port of one that was killed.
const PORTS_A_BLOCK: usize = 32;

/// The polling interval for readiness.
const READY_LOOK: Duration = Duration::from_millis(50);

/// Identifies a process of the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Role {
    Node(u64),
    Gateway,
    /// The simulated bank, if the run has one.
    Bank,
}

impl fmt::Display for Role {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Node(id) => write!(f, "n{id}"),
            Self::Gateway => f.write_str("gateway"),
            Self::Bank => f.write_str("bank"),
        }
    }
}

/// The parameters of a new cluster.
#[derive(Clone, Copy, Debug)]
pub(super) struct Layout {
    pub(super) nodes: u8,
    pub(super) shards: u16,
    /// The number of Raft groups.
    pub(super) groups: u16,
    /// The worker threads of each process.
    pub(super) threads: Threads,
    pub(super) store: Store,
    /// The percentage for each of the bank's faults. `None` for no bank.
    pub(super) bank_errors: Option<u8>,
    /// Whether merchants are charged a fee, and customers can show payment codes.
    pub(super) is_retail: bool,
    /// The start time of the test clock, if there is one.
    pub(super) clock_start: Option<&'static str>,
}

/// The processes of a cluster. They are killed when it is dropped.
#[derive(Debug)]
pub(crate) struct Cluster {
    program: PathBuf,
    dir: PathBuf,
    shards: u16,
    threads: Threads,
    bank: Option<(String, u8)>,
    gateway: String,
    http: String,
    nodes: BTreeMap<u64, String>,
    /// The admin addresses of the nodes and the gateway.
    admins: BTreeMap<Role, String>,
    processes: RefCell<BTreeMap<Role, Process>>,
}

/// The format of `cluster-config/*.toml`.
#[derive(Serialize)]
struct Topology<'a> {
    name: &'a str,
    shards: u16,
    #[serde(skip_serializing_if = "Option::is_none")]
    groups: Option<u16>,
    nodes: Vec<Node>,
    gateways: Vec<Gateway>,
    store: StoreKind,
    tls: Tls,
    charges: Charges,
    #[serde(skip_serializing_if = "Option::is_none")]
    banks: Option<[Bank<'a>; 1]>,
    #[serde(skip_serializing_if = "Option::is_none")]
    passwords: Option<Passwords>,
    #[serde(skip_serializing_if = "Option::is_none")]
    test_clock: Option<TestClock>,
}

#[derive(Serialize)]
struct TestClock {
    start: &'static str,
}

#[derive(Serialize)]
struct Node {
    id: u64,
    grpc: String,
}

#[derive(Serialize)]
struct Gateway {
    grpc: String,
    http: String,
}

#[derive(Serialize)]
struct Tls {
    plaintext: bool,
}

#[derive(Serialize)]
struct Passwords {
    secret: &'static str,
}

/// With no fee, the merchant receives the full amount, so a checkout moves money like a transfer.
#[derive(Serialize)]
struct Charges {
    fee_ppm: u32,
}

#[derive(Serialize)]
struct Bank<'a> {
    name: &'a str,
    number: u16,
    address: &'a str,
    secret: &'a str,
    window_s: u32,
    notify: String,
    plaintext: bool,
}

#[derive(Serialize)]
struct StoreKind {
    kind: Store,
}

impl Cluster {
    /// Writes the topology of a cluster on free ports, without starting it. `program` is the
    /// `paycore` binary.
    pub(super) fn lay_out(
        program: &Path,
        dir: &Path,
        Layout { nodes, shards, groups, threads, store, bank_errors, is_retail, clock_start }: Layout,
    ) -> anyhow::Result<Self> {
        std::fs::create_dir_all(dir.join("logs"))?;
        // Two for each node, three for the gateway, one for the bank.
        let mut ports =
            free_ports(usize::from(nodes).saturating_mul(2).saturating_add(4))?.into_iter();
        let mut address =
            || ports.next().map(|port| format!("127.0.0.1:{port}")).context("a free port");
        let mut listed = Vec::new();
        let mut admins = BTreeMap::from([(Role::Gateway, address()?)]);
        for id in 1..=u64::from(nodes) {
            listed.push(Node { id, grpc: address()? });
            admins.insert(Role::Node(id), address()?);
        }
        let gateway = Gateway { grpc: address()?, http: address()? };
        let bank = bank_errors.map(|errors| Ok::<_, anyhow::Error>((address()?, errors)));
        let mut cluster = Self {
            program: program.to_owned(),
            dir: dir.to_owned(),
            shards,
            threads,
            bank: bank.transpose()?,
            gateway: gateway.grpc.clone(),
            http: gateway.http.clone(),
            nodes: listed.iter().map(|node| (node.id, node.grpc.clone())).collect(),
            admins,
            processes: RefCell::default(),
        };
        let banks = cluster.bank.as_ref().map(|(address, errors)| {
            let window_s = if *errors == 0 { PATIENT_WINDOW_S } else { BANK_WINDOW_S };
            let (name, number) = flow::BANK;
            [Bank {
                name,
                number,
                address,
                secret: BANK_SECRET,
                window_s,
                notify: format!("http://{}", cluster.http),
                plaintext: true,
            }]
        });
        if banks.is_some() {
            std::fs::write(dir.join(BANK_SECRET), format!("{:032x}", rand::random::<u128>()))?;
        }
        if is_retail {
            let [high, low]: [u128; 2] = rand::random();
            std::fs::write(dir.join(CODE_SECRET), format!("{high:032x}{low:032x}"))?;
        }
        let topology = Topology {
            name: "bench",
            shards,
            groups: (groups < shards).then_some(groups),
            nodes: listed,
            gateways: vec![gateway],
            store: StoreKind { kind: store },
            tls: Tls { plaintext: true },
            charges: Charges {
                fee_ppm: if is_retail { flow::wallet::MERCHANT_FEE_PPM } else { 0 },
            },
            banks,
            passwords: is_retail.then_some(Passwords { secret: CODE_SECRET }),
            test_clock: clock_start.map(|start| TestClock { start }),
        };
        std::fs::write(cluster.topology(), toml::to_string(&topology)?)?;
        cluster.add_processes()?;
        Ok(cluster)
    }

    fn add_processes(&mut self) -> anyhow::Result<()> {
        let bank = self.bank.iter().map(|_| Role::Bank);
        let roles: Vec<Role> =
            self.nodes().map(Role::Node).chain([Role::Gateway]).chain(bank).collect();
        for role in roles {
            let log = self.dir.join("logs").join(format!("{role}.log"));
            let process =
                Process::new(self.program.clone(), self.command_line(role, &self.topology())?, log);
            self.processes.get_mut().insert(role, process);
        }
        Ok(())
    }

    fn command_line(&self, role: Role, topology: &Path) -> anyhow::Result<Vec<String>> {
        let topology = text(topology)?;
        let mut words = match role {
            Role::Node(id) => {
                let data = text(&self.data(id))?;
                vec![
                    "node".into(),
                    "--topology".into(),
                    topology,
                    "--id".into(),
                    id.to_string(),
                    "--data".into(),
                    data,
                ]
            }
            Role::Gateway => vec!["gateway".into(), "--topology".into(), topology],
            Role::Bank => self.bank_command_line(None)?,
        };
        let threads = match role {
            Role::Node(_) => Some(self.threads.node),
            Role::Gateway => Some(self.threads.gateway),
            Role::Bank => None,
        };
        words.extend(threads.map(|threads| format!("--threads={threads}")));
        if let Some(admin) = self.admins.get(&role) {
            words.extend(["--admin".to_owned(), admin.clone()]);
        }
        Ok(words)
    }

    /// `errors` overrides the configured fault percentage. The bank serves its daily files
    /// immediately.
    fn bank_command_line(&self, errors: Option<u8>) -> anyhow::Result<Vec<String>> {
        let (address, usual) = self.bank.as_ref().context("there is no bank")?;
        let errors = errors.unwrap_or(*usual);
        let (secret, data) = (self.dir.join(BANK_SECRET), self.dir.join(BANK_DATA));
        let mut words = vec!["bank-sim".into(), "--files-at-once".into()];
        for (flag, value) in [("--listen", address.clone()), ("--secret", text(&secret)?)]
            .into_iter()
            .chain([("--data", text(&data)?)])
            .chain(BANK_ERRORS.map(|flag| (flag, errors.to_string())))
        {
            words.extend([flag.to_owned(), value]);
        }
        Ok(words)
    }

    /// `paycore cluster scale` for this cluster, not started yet.
    pub(super) fn scale_command(&self, groups: u16) -> anyhow::Result<Process> {
        let (groups, topology) = (groups.to_string(), text(&self.topology())?);
        let words = ["cluster", "scale", "--groups", &groups, "--topology", &topology, "--yes"];
        let log = self.dir.join("logs").join("scale.log");
        Ok(Process::new(self.program.clone(), words.map(str::to_owned).to_vec(), log))
    }

    pub(super) fn start_all(&self) -> anyhow::Result<()> {
        for process in self.processes.borrow_mut().values_mut() {
            process.start()?;
        }
        Ok(())
    }

    /// Waits until every shard has a leader, and the gateway finds it.
    pub(super) async fn ready(&self) -> anyhow::Result<()> {
        let began = Instant::now();
        loop {
            let Some(not_yet) = self.not_ready().await else { return Ok(()) };
            if let Some((role, how)) = self.died().into_iter().next() {
                let log = self.log(role);
                let said = std::fs::read_to_string(&log).unwrap_or_default();
                let last = said.lines().last().unwrap_or("nothing");
                bail!("{role} ended: {how}; see {}, which ends with {last}", log.display());
            }
            if began.elapsed() > READY_MAX {
                bail!("the cluster is not ready after {} s: {not_yet}", READY_MAX.as_secs());
            }
            tokio::time::sleep(READY_LOOK).await;
        }
    }

    async fn not_ready(&self) -> Option<String> {
        let mut led = 0;
        for shard in 0..self.shards {
            led = u16::saturating_add(led, u16::from(self.leader_of(shard).await.is_some()));
        }
        if led < self.shards {
            return Some(format!("{led} of {} shards have a leader", self.shards));
        }
        if let Some((bank, _)) = &self.bank
            && let Err(why) = TcpStream::connect(bank).await
        {
            return Some(format!("the bank: {why}"));
        }
        status::gateway_answers(&self.gateway)
            .await
            .err()
            .map(|why| format!("the gateway: {why:#}"))
    }

    /// Restarts the bank without faults.
    pub(super) fn calm_bank(&self) -> anyhow::Result<()> {
        let args = self.bank_command_line(Some(0))?;
        self.process(Role::Bank, |bank| bank.start_anew(args))?.map(drop)
    }

    /// Kills a node, and starts it with a topology and environment variables.
    pub(super) fn restart_node(&self, id: u64, topology: &Path, env: Env) -> anyhow::Result<()> {
        let args = self.command_line(Role::Node(id), topology)?;
        self.process(Role::Node(id), |node| {
            node.env = env;
            node.start_anew(args).map(drop)
        })?
    }

    pub(super) const fn shards(&self) -> u16 {
        self.shards
    }

    /// A process's admin port.
    pub(super) fn admin(&self, role: Role) -> Option<&str> {
        self.admins.get(&role).map(String::as_str)
    }

    /// The node that leads shard 0.
    pub(super) async fn leader(&self) -> Option<u64> {
        self.leader_of(0).await
    }

    async fn leader_of(&self, shard: u16) -> Option<u64> {
        for (id, address) in &self.nodes {
            let status = status::ask(address, &[shard]).await;
            if status.is_ok_and(|statuses| statuses.iter().any(|(_, status)| status.leads)) {
                return Some(*id);
            }
        }
        None
    }

    /// Kills a process, and returns its id. `None` if it was not running.
    pub(super) fn kill(&self, role: Role) -> anyhow::Result<Option<u32>> {
        self.process(role, Process::kill)?
    }

    /// Starts a stopped process, and returns its id.
    pub(super) fn start(&self, role: Role) -> anyhow::Result<u32> {
        self.process(role, Process::start)?
    }

    fn process<T>(&self, role: Role, change: impl FnOnce(&mut Process) -> T) -> anyhow::Result<T> {
        let mut processes = self.processes.borrow_mut();
        Ok(change(processes.get_mut(&role).with_context(|| format!("there is no {role}"))?))
    }

    /// Processes that exited unexpectedly, with their exit status.
    pub(super) fn died(&self) -> Vec<(Role, String)> {
        let mut processes = self.processes.borrow_mut();
        let died = processes.iter_mut().flat_map(|(role, process)| {
            process.died().into_iter().map(|how| (*role, how.to_string()))
        });
        died.collect()
    }

    /// Stops all processes. The gateway goes first, so that no new requests arrive.
    pub(super) async fn stop_all(&self) -> anyhow::Result<()> {
        // Moved out of the `RefCell`, so that no borrow is held across an await.
        let mut processes = std::mem::take(&mut *self.processes.borrow_mut());
        for roles in [vec![Role::Gateway], self.nodes().map(Role::Node).collect(), vec![Role::Bank]]
        {
            for role in &roles {
                if let Some(process) = processes.get(role) {
                    process.ask_to_stop();
                }
            }
            for role in &roles {
                if let Some(process) = processes.get_mut(role) {
                    process.stopped().await?;
                }
            }
        }
        Ok(())
    }

    /// The resource usage of each process.
    pub(super) fn usage(&self) -> BTreeMap<String, Usage> {
        let processes = self.processes.borrow();
        processes.iter().map(|(role, process)| (role.to_string(), process.usage())).collect()
    }

    /// The disk usage of each node.
    pub(super) fn disk_bytes(&self) -> BTreeMap<String, u64> {
        self.nodes().map(|id| (Role::Node(id).to_string(), bytes_below(&self.data(id)))).collect()
    }

    /// Deletes the nodes' data. They must have stopped.
    pub(super) fn remove_data(&self) -> anyhow::Result<()> {
        if self.bank.is_some() {
            for file in [BANK_DATA, BANK_SECRET] {
                std::fs::remove_file(self.dir.join(file))
                    .with_context(|| format!("removing {file}"))?;
            }
        }
        let data = self.dir.join("data");
        std::fs::remove_dir_all(&data).with_context(|| format!("removing {}", data.display()))
    }

    pub(super) fn nodes(&self) -> impl Iterator<Item = u64> + '_ {
        self.nodes.keys().copied()
    }

    /// The nodes' gRPC addresses.
    pub(super) const fn addresses(&self) -> &BTreeMap<u64, String> {
        &self.nodes
    }

    /// The process id and the admin address of each running node and gateway.
    pub(super) fn admin_ports(&self) -> Vec<(u32, &str)> {
        let processes = self.processes.borrow();
        let running = self.admins.iter().filter_map(|(role, address)| {
            let pid = processes.get(role)?.pid()?;
            Some((pid, address.as_str()))
        });
        running.collect()
    }

    /// The gateway's gRPC address.
    pub(super) fn gateway(&self) -> &str {
        &self.gateway
    }

    /// The gateway's HTTP address.
    pub(super) fn http(&self) -> &str {
        &self.http
    }

    pub(super) fn topology(&self) -> PathBuf {
        self.dir.join("cluster.toml")
    }

    fn data(&self, id: u64) -> PathBuf {
        self.dir.join("data").join(Role::Node(id).to_string())
    }

    fn log(&self, role: Role) -> PathBuf {
        self.dir.join("logs").join(format!("{role}.log"))
    }
}

fn text(path: &Path) -> anyhow::Result<String> {
    path.to_str().map(str::to_owned).with_context(|| format!("{} is not valid UTF-8", path.display()))
}

/// Finds free ports below the ephemeral range. On a busy machine, an ephemeral port could be taken
/// before its process listens, or while that process is down. Another server can still take a port
/// first. The process then fails to start, and reports that.
pub fn free_ports(count: usize) -> anyhow::Result<Vec<u16>> {
    let is_free = |port: &u16| TcpListener::bind(("127.0.0.1", *port)).is_ok();
    let mut blocks: Vec<u16> = PORTS.step_by(PORTS_A_BLOCK).collect();
    blocks.retain(|first| (*first..PORTS.end).len() >= count);
    blocks.shuffle(&mut rand::rng());
    let mut blocks = blocks.into_iter().map(|first| (first..).take(count).collect::<Vec<u16>>());
    blocks.find(|ports| ports.iter().all(is_free)).context("no ports are free")
}

/// A directory's disk usage. Files may change meanwhile, and unreadable ones count as 0.
fn bytes_below(dir: &Path) -> u64 {
    let Ok(entries) = std::fs::read_dir(dir) else { return 0 };
    let bytes = entries.flatten().map(|entry| match entry.metadata() {
        Ok(about) if about.is_dir() => bytes_below(&entry.path()),
        Ok(about) => about.blocks().saturating_mul(512),
        Err(_) => 0,
    });
    bytes.fold(0, u64::saturating_add)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_written_topology_is_valid() {
        let dir = tempfile::tempdir().unwrap();
        let layout = Layout {
            nodes: 3,
            shards: 16,
            groups: 3,
            threads: Threads { node: 4, gateway: 2 },
            store: Store::Memory,
            bank_errors: Some(5),
            is_retail: false,
            clock_start: None,
        };
        let cluster = Cluster::lay_out(Path::new("paycore"), dir.path(), layout).unwrap();
        let read = app::config::Topology::load(&cluster.topology()).unwrap();
        assert_eq!((&read.peers(), read.shards().count()), (cluster.addresses(), 16));
        assert_eq!((read.gateways.len(), read.banks.len()), (1, 1));
        for (role, flag) in [(Role::Node(1), "--threads=4"), (Role::Gateway, "--threads=2")] {
            let words = cluster.command_line(role, &cluster.topology()).unwrap();
            assert!(words.iter().any(|word| word == flag), "{words:?}");
        }
    }
}
