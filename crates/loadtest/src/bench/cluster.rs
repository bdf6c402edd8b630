//! The cluster that a run starts itself: real node processes and a gateway on this machine, with
//! their data in the run directory.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus};
use std::time::Duration;

use anyhow::{Context, ensure};
use launcher::{Gateway, Process, Role, Topology};
use tokio::net::TcpStream;

use super::args::Store;
use super::flow;
use super::gate::GatewayAddress;
use super::production::{self, BACKUP, Extent, Production};
use super::risk::{Judged, RiskEngine};
use super::status;
use super::threads::Threads;
use super::usage::Usage;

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

/// The polling interval for readiness.
const READY_LOOK: Duration = Duration::from_millis(50);

#[derive(Clone, Copy, Debug)]
pub(super) struct Layout {
    pub(super) nodes: u8,
    pub(super) shards: u16,
    pub(super) groups: u16,
    pub(super) threads: Threads,
    pub(super) store: Store,
    /// The percentage for each of the bank's faults. `None` for no bank.
    pub(super) bank_errors: Option<u8>,
    /// Whether merchants are charged a fee, and customers can show payment codes.
    pub(super) is_retail: bool,
    pub(super) clock_start: Option<&'static str>,
    /// How much it has of [what production has](production).
    pub(super) production: Option<Extent>,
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
    nodes: BTreeMap<u64, GatewayAddress>,
    production: Option<Production>,
    /// The admin addresses of the nodes and the gateway.
    admins: BTreeMap<Role, String>,
    processes: launcher::Cluster,
    /// The resource usage of killed processes, which the kernel discards when they exit.
    past_usage: RefCell<BTreeMap<Role, Usage>>,
}

impl Cluster {
    /// Writes the topology of a cluster on free ports, without starting it. `program` is the
    /// `paycore` binary.
    pub(super) fn lay_out(program: &Path, dir: &Path, layout: Layout) -> anyhow::Result<Self> {
        let Layout { shards, groups, threads, .. } = layout;
        // Two ports for each node, three for the gateway and one for the bank.
        let count = usize::from(layout.nodes).saturating_mul(2).saturating_add(4);
        let mut free = launcher::free_block(count)?.into_iter();
        let mut address = || free.next().map(|it| it.to_string()).context("a free port");
        let mut nodes = BTreeMap::new();
        let mut admins = BTreeMap::from([(Role::GATEWAY, address()?)]);
        for id in 1..=u64::from(layout.nodes) {
            nodes.insert(id, address()?);
            admins.insert(Role::Node(id), address()?);
        }
        let (gateway, http, bank) = (address()?, address()?, address()?);
        let topology = Topology {
            name: "bench",
            shards,
            groups: (groups < shards).then_some(groups),
            nodes: nodes.clone(),
            gateways: vec![Gateway { grpc: gateway.clone(), http: Some(http.clone()) }],
        };
        let mut cluster = Self {
            program: program.to_owned(),
            dir: dir.to_owned(),
            shards,
            threads,
            bank: layout.bank_errors.map(|errors| (bank, errors)),
            gateway,
            http,
            nodes: nodes.iter().map(|(id, at)| (*id, GatewayAddress::plain(at))).collect(),
            production: None,
            admins,
            processes: launcher::Cluster::with_folders(dir)?,
            past_usage: RefCell::default(),
        };
        let (risk, security) = layout.production.map(production::sections).transpose()?.unzip();
        let security = security.as_deref().unwrap_or("\n[tls]\nplaintext = true\n");
        let sections = cluster.sections(layout)?;
        std::fs::write(cluster.topology(), format!("{topology}{security}{sections}"))?;
        if let Some(risk) = risk {
            let production = Production::prepare(
                || cluster.paycore(),
                &cluster.processes,
                &cluster.gateway,
                risk,
            )?;
            cluster.nodes = nodes.iter().map(|(id, at)| (*id, production.peer.at(at))).collect();
            cluster.production = Some(production);
        }
        for role in cluster.admins.keys() {
            cluster.processes.define(*role, cluster.server(*role, cluster.topology()));
        }
        if let Some((_, errors)) = cluster.bank {
            cluster.define_bank(errors)?;
        }
        Ok(cluster)
    }

    /// The topology's other sections. Writes the secrets that they name.
    fn sections(&self, layout: Layout) -> anyhow::Result<String> {
        // Without a fee, a checkout moves money just like a transfer.
        let fee_ppm = if layout.is_retail { flow::wallet::MERCHANT_FEE_PPM } else { 0 };
        let store = toml::Value::try_from(layout.store)?;
        let mut text = format!("\n[store]\nkind = {store}\n\n[charges]\nfee_ppm = {fee_ppm}\n");
        if let Some((address, errors)) = &self.bank {
            std::fs::write(self.dir.join(BANK_SECRET), format!("{:032x}", rand::random::<u128>()))?;
            let window_s = if *errors == 0 { PATIENT_WINDOW_S } else { BANK_WINDOW_S };
            let (name, number) = flow::BANK;
            text.push_str(&format!(
                "\n[[banks]]\nname = \"{name}\"\nnumber = {number}\naddress = \"{address}\"\n\
                 secret = \"{BANK_SECRET}\"\nwindow_s = {window_s}\nplaintext = true\n"
            ));
            // The bank would not trust the gateway's certificate, and without faults it never calls.
            if layout.production.is_none() {
                text.push_str(&format!("notify = \"http://{}\"\n", self.http));
            }
        }
        if layout.is_retail {
            let [high, low]: [u128; 2] = rand::random();
            std::fs::write(self.dir.join(CODE_SECRET), format!("{high:032x}{low:032x}"))?;
            text.push_str(&format!("\n[passwords]\nsecret = \"{CODE_SECRET}\"\n"));
        }
        text.extend(layout.clock_start.map(|at| format!("\n[test_clock]\nstart = \"{at}\"\n")));
        Ok(text)
    }

    fn paycore(&self) -> Command {
        launcher::child_of_this_thread(Command::new(&self.program))
    }

    /// The command of a node or the gateway.
    fn server(&self, role: Role, topology: &Path) -> Command {
        let threads = if role == Role::GATEWAY { self.threads.gateway } else { self.threads.node };
        let mut command = self.processes.server(self.paycore(), role, topology);
        command.arg(format!("--threads={threads}"));
        command.args(self.admin(role).into_iter().flat_map(|admin| ["--admin", admin]));
        if let Some(production) = self.production.as_ref().filter(|_| role == Role::GATEWAY) {
            command.arg("--keys").arg(production.key_file());
        }
        command
    }

    /// `errors` is the percentage of each kind of fault.
    fn define_bank(&self, errors: u8) -> anyhow::Result<()> {
        let (address, _) = self.bank.as_ref().context("there is no bank")?;
        let mut command = self.processes.server(self.paycore(), Role::Bank, self.topology());
        command.args(["--files-at-once", "--listen", address]);
        command.arg("--secret").arg(self.dir.join(BANK_SECRET));
        command.arg("--data").arg(self.dir.join(BANK_DATA));
        command.args(BANK_ERRORS.map(|flag| format!("{flag}={errors}")));
        self.processes.define(Role::Bank, command);
        Ok(())
    }

    /// `paycore cluster scale` for this cluster, not started yet.
    pub(super) fn scale_command(&self, groups: u16) -> Process {
        let mut command = self.paycore();
        command.args(["cluster", "scale", "--groups", &groups.to_string(), "--yes"]);
        command.arg("--topology").arg(self.topology());
        Process::new(command, self.processes.log("scale"))
    }

    pub(super) fn start_all(&self) -> anyhow::Result<()> {
        self.processes.roles().into_iter().try_for_each(|role| self.start(role).map(drop))
    }

    /// Starts the continuous backup, if there is one. The cluster must be ready.
    pub(super) fn start_backup(&self) -> anyhow::Result<()> {
        self.backup().iter().try_for_each(|it| it.borrow_mut().start().map(drop))
    }

    fn backup(&self) -> Option<&RefCell<Process>> {
        self.production.as_ref()?.backup.as_ref()
    }

    /// Waits until every shard has a leader, and the gateway finds it.
    pub(super) async fn ready(&self) -> anyhow::Result<()> {
        self.processes.until_ready(READY_MAX, READY_LOOK, async || self.check_ready().await).await
    }

    async fn check_ready(&self) -> anyhow::Result<()> {
        let mut led = 0;
        for shard in 0..self.shards {
            led = u16::saturating_add(led, u16::from(self.leader_of(shard).await.is_some()));
        }
        ensure!(led >= self.shards, "{led} of {} shards have a leader", self.shards);
        if let Some((bank, _)) = &self.bank {
            TcpStream::connect(bank).await.context("the bank")?;
        }
        status::gateway_answers(&self.operator()).await.context("the gateway")
    }

    /// Restarts the bank without faults.
    pub(super) fn calm_bank(&self) -> anyhow::Result<()> {
        self.define_bank(0)?;
        self.kill(Role::Bank)?;
        self.start(Role::Bank).map(drop)
    }

    /// Kills a node, and restarts it with the given topology and environment variables.
    pub(super) fn restart_node(
        &self,
        id: u64,
        topology: &Path,
        env: &[(&str, &str)],
    ) -> anyhow::Result<()> {
        let role = Role::Node(id);
        let mut command = self.server(role, topology);
        command.envs(env.iter().copied());
        self.processes.define(role, command);
        self.kill(role)?;
        self.start(role).map(drop)
    }

    pub(super) const fn shards(&self) -> u16 {
        self.shards
    }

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
        let used = self.usage_of(role);
        self.past_usage.borrow_mut().insert(role, used);
        self.processes.kill(role)
    }

    /// Starts a stopped process, and returns its id.
    pub(super) fn start(&self, role: Role) -> anyhow::Result<u32> {
        self.processes.start(role)
    }

    /// Processes that exited unexpectedly, with their exit status.
    pub(super) fn died(&self) -> Vec<(String, ExitStatus)> {
        let deaths = self.processes.deaths().into_iter();
        let mut deaths: Vec<_> = deaths.map(|(role, how)| (role.to_string(), how)).collect();
        if let Some(backup) = self.backup() {
            let mut backup = backup.borrow_mut();
            deaths.extend(backup.deaths().iter().map(|how| (BACKUP.to_owned(), *how)));
        }
        deaths
    }

    /// Stops all processes. The gateway goes first, so that no new requests arrive.
    pub(super) async fn stop_all(&self) -> anyhow::Result<()> {
        if let Some(backup) = self.backup() {
            backup.borrow_mut().kill()?;
        }
        let bank = self.bank.iter().map(|_| Role::Bank).collect();
        for roles in [vec![Role::GATEWAY], self.nodes().map(Role::Node).collect(), bank] {
            self.processes.stop(&roles).await?;
        }
        Ok(())
    }

    pub(super) fn usage(&self) -> BTreeMap<String, Usage> {
        let roles = self.processes.roles().into_iter();
        let backup = self.backup().and_then(|it| it.borrow().pid());
        let backup = backup.map(|pid| (BACKUP.to_owned(), Usage::of(pid)));
        roles.map(|role| (role.to_string(), self.usage_of(role))).chain(backup).collect()
    }

    fn usage_of(&self, role: Role) -> Usage {
        let past = self.past_usage.borrow().get(&role).copied().unwrap_or_default();
        past.and(self.processes.pid(role).map(Usage::of).unwrap_or_default())
    }

    pub(super) fn disk_bytes(&self) -> BTreeMap<String, u64> {
        let bytes = |id| (Role::Node(id).to_string(), bytes_below(&self.processes.data(id)));
        let backup = self.production.as_ref().and_then(Production::backup_folder);
        let backup = backup.map(|folder| (BACKUP.to_owned(), bytes_below(&folder)));
        self.nodes().map(bytes).chain(backup).collect()
    }

    /// What the risk engine was asked, if there is one.
    pub(super) fn judged(&self) -> Option<Judged> {
        self.production.as_ref()?.risk.as_ref().map(RiskEngine::judged)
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
    pub(super) const fn addresses(&self) -> &BTreeMap<u64, GatewayAddress> {
        &self.nodes
    }

    /// The process id and the admin address of each running node and gateway.
    pub(super) fn admin_ports(&self) -> Vec<(u32, &str)> {
        let admins = self.admins.iter();
        admins.filter_map(|(role, admin)| Some((self.processes.pid(*role)?, &**admin))).collect()
    }

    /// The gateway's gRPC address.
    pub(super) fn gateway(&self) -> &str {
        &self.gateway
    }

    /// The gateway's gRPC API, as the operator reaches it.
    pub(super) fn operator(&self) -> GatewayAddress {
        let plain = || GatewayAddress::plain(&self.gateway);
        self.production.as_ref().map_or_else(plain, |it| it.operator.clone())
    }

    /// The same for a tenant's server, if the gateway has API keys.
    pub(super) fn tenant(&self) -> Option<&GatewayAddress> {
        self.production.as_ref().map(|it| &it.tenant)
    }

    pub(super) fn other_tenant(&self) -> Option<&GatewayAddress> {
        self.production.as_ref().map(|it| &it.other_tenant)
    }

    /// The gateway's HTTP address.
    pub(super) fn http(&self) -> &str {
        &self.http
    }

    pub(super) fn topology(&self) -> &Path {
        self.processes.topology()
    }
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
            production: None,
        };
        let cluster = Cluster::lay_out(Path::new("paycore"), dir.path(), layout).unwrap();
        let read = app::config::Topology::load(cluster.topology()).unwrap();
        let nodes = cluster.addresses().iter().map(|(id, it)| (*id, it.address().to_owned()));
        assert_eq!((read.peers(), read.shards().count()), (nodes.collect(), 16));
        assert_eq!((read.gateways.len(), read.banks.len()), (1, 1));
        for (role, flag) in [(Role::Node(1), "--threads=4"), (Role::GATEWAY, "--threads=2")] {
            let command = cluster.server(role, cluster.topology());
            assert!(command.get_args().any(|word| word == flag), "{command:?}");
        }
    }
}
