//! The processes of a cluster: starting, stopping and supervising them.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Read as _;
use std::net::{Shutdown, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::Arc;
use std::time::Instant;

use rustix::process::{Pid, Signal, kill_process};
use tonic::transport::ClientTlsConfig;

use super::wait::POLL_MIN;
use super::{PATIENCE, free, get, until};

/// The exit code of a node that an operator has asked to restart.
const ASKS_TO_BE_RESTARTED: i32 = 75;

/// The number of log lines per node that a failed test prints.
const LAST_LINES: usize = 30;

/// A cluster of real processes, which are killed on drop.
pub(crate) struct Cluster {
    pub(super) program: PathBuf,
    pub(crate) home: tempfile::TempDir,
    pub(super) topology: PathBuf,
    pub(super) addresses: BTreeMap<u64, String>,
    pub(super) nodes: BTreeMap<u64, Child>,
    /// Nodes that are started with `--join`.
    pub(super) joining: BTreeSet<u64>,
    pub(super) gateway: Option<Child>,
    pub(crate) endpoint: String,
    /// The TLS configuration for connecting to the nodes as a gateway.
    pub(super) tls: Option<ClientTlsConfig>,
    /// The gateway's HTTP address.
    pub(crate) http: String,
    /// The gateway's own flags.
    pub(super) flags: Vec<String>,
    /// Every process's admin port, by the process's name.
    pub(super) admin: BTreeMap<String, String>,
    /// Variables for every process's environment.
    pub(super) environment: Vec<(String, String)>,
    /// The shared cluster whose processes this one uses.
    pub(super) host: Option<Arc<Cluster>>,
    pub(crate) runtime: tokio::runtime::Runtime,
}

impl Cluster {
    /// Starts every node, and then the gateway.
    pub(crate) fn start_all(&mut self) {
        for id in self.ids() {
            self.start_node(id);
        }
        self.start_gateway();
    }

    /// A node's data directory.
    pub(crate) fn data(&self, id: u64) -> PathBuf {
        self.home.path().join(format!("n{id}"))
    }

    /// The directory of the files that arm failpoints.
    pub(crate) fn failpoints(&self) -> PathBuf {
        self.home.path().join("failpoints")
    }

    /// A process's log output.
    pub(crate) fn log_of(&self, name: &str) -> String {
        std::fs::read_to_string(self.home.path().join(format!("{name}.log"))).unwrap()
    }

    /// Starts a node, for the first time or again.
    pub(crate) fn start_node(&mut self, id: u64) {
        self.start_node_with(id, &self.topology.clone());
    }

    /// Like [`Self::start_node`], with another topology file.
    pub(crate) fn start_node_with(&mut self, id: u64, topology: &Path) {
        let (topology, data) = (topology.to_str().unwrap().to_owned(), self.data(id));
        let (number, data) = (id.to_string(), data.to_str().unwrap().to_owned());
        let mut args = vec!["node", "--topology", &topology, "--id", &number, "--data", &data];
        args.extend(self.joining.contains(&id).then_some("--join"));
        let child = self.spawn(&format!("n{id}"), &args);
        let pid = self.home.path().join(format!("n{id}.pid"));
        std::fs::write(pid, child.id().to_string()).unwrap();
        assert!(self.nodes.insert(id, child).is_none(), "node {id} runs already");
    }

    /// Adds a node to the topology and starts it with `--join`. Returns its address.
    pub(crate) fn join_node(&mut self, id: u64) -> String {
        let address = self.name_node(id);
        self.start_node(id);
        until("the node listens", || TcpStream::connect(&address).ok());
        address
    }

    /// Removes a retired node from the topology, and stops it.
    pub(crate) fn retire_node(&mut self, id: u64) -> ExitStatus {
        self.forget_node(id);
        self.stop_node(id)
    }

    /// Starts the gateway, for the first time or again.
    pub(crate) fn start_gateway(&mut self) {
        self.start_gateway_with(&self.topology.clone());
    }

    /// Like [`Self::start_gateway`], with another topology file.
    pub(crate) fn start_gateway_with(&mut self, topology: &Path) {
        let topology = topology.to_str().unwrap().to_owned();
        let flags = self.flags.clone();
        let mut words = vec!["gateway", "--topology", &topology];
        words.extend(flags.iter().map(String::as_str));
        let gateway = self.spawn("gateway", &words);
        assert!(self.gateway.replace(gateway).is_none(), "the gateway runs already");
        let mut probe = until("the gateway listens", || TcpStream::connect(&self.endpoint).ok());
        // It listens before it has built its services, which can outlast a client's keep-alive on a busy machine. It closes
        // this connection once it serves.
        probe.set_read_timeout(Some(PATIENCE)).unwrap();
        let _closed =
            probe.shutdown(Shutdown::Write).and_then(|()| probe.read_to_end(&mut Vec::new()));
    }

    /// Asks the gateway to stop, and waits until it has.
    pub(crate) fn stop_gateway(&mut self) -> ExitStatus {
        stop(self.gateway.take().unwrap())
    }

    pub(crate) fn kill_gateway(&mut self) {
        let mut child = self.gateway.take().unwrap();
        child.kill().unwrap();
        child.wait().unwrap();
    }

    /// Kills a node with SIGKILL.
    pub(crate) fn kill_node(&mut self, id: u64) {
        let mut child = self.nodes.remove(&id).unwrap();
        child.kill().unwrap();
        child.wait().unwrap();
    }

    /// Pauses a node's process for `time`.
    pub(crate) fn suspend_node(&self, id: u64, time: std::time::Duration) {
        let pid = Pid::from_child(&self.nodes[&id]);
        kill_process(pid, Signal::STOP).unwrap();
        std::thread::sleep(time);
        kill_process(pid, Signal::CONT).unwrap();
    }

    /// Asks a node to stop, and waits until it has.
    pub(crate) fn stop_node(&mut self, id: u64) -> ExitStatus {
        stop(self.nodes.remove(&id).unwrap())
    }

    /// Waits until a node ends by itself.
    pub(crate) fn end_of(&mut self, id: u64) -> ExitStatus {
        let mut child = self.nodes.remove(&id).unwrap();
        until("the node ends by itself", || child.try_wait().unwrap())
    }

    /// A node that has ended by itself, if one has.
    pub(crate) fn ended(&mut self) -> Option<(u64, ExitStatus)> {
        let mut nodes = self.nodes.iter_mut();
        let ended = nodes.find_map(|(id, child)| Some((*id, child.try_wait().unwrap()?)));
        ended.inspect(|(id, _)| drop(self.nodes.remove(id)))
    }

    /// Starts processes of another build from now on.
    pub(crate) fn set_program(&mut self, program: &Path) {
        program.clone_into(&mut self.program);
    }

    /// Acts as a supervisor while `goes_on` returns true: restarts each node that exits with 0
    /// or 75. Returns the restarted nodes in order.
    pub(crate) fn supervise(&mut self, mut goes_on: impl FnMut() -> bool) -> Vec<u64> {
        let began = Instant::now();
        let mut restarted = Vec::new();
        loop {
            let goes_on = goes_on();
            if let Some((id, status)) = self.ended() {
                let is_well = matches!(status.code(), Some(0 | ASKS_TO_BE_RESTARTED));
                assert!(is_well, "node {id}: {status}: {}", self.log_of(&format!("n{id}")));
                self.start_node(id);
                restarted.push(id);
            } else if !goes_on {
                return restarted;
            }
            assert!(began.elapsed() < 3 * PATIENCE, "not within {:?}", 3 * PATIENCE);
            std::thread::sleep(POLL_MIN);
        }
    }

    /// Prints each node's state and last log lines. In CI, that is all that remains of a failure.
    fn print_nodes(&mut self) {
        for id in self.ids() {
            let ended = self.nodes.get_mut(&id).map(Child::try_wait);
            let ready = self.admin.get(&format!("n{id}")).and_then(|admin| get(admin, "/readyz"));
            eprintln!("node {id}: ended {ended:?}, ready {ready:?}");
            let said = std::fs::read_to_string(self.home.path().join(format!("n{id}.log")));
            let lines: Vec<&str> = said.iter().flat_map(|said| said.lines()).collect();
            for line in &lines[lines.len().saturating_sub(LAST_LINES)..] {
                eprintln!("    {line}");
            }
        }
    }

    fn spawn(&mut self, name: &str, args: &[&str]) -> Child {
        let admin = self.admin.entry(name.to_owned()).or_insert_with(free).clone();
        let path = self.home.path().join(format!("{name}.log"));
        let log = std::fs::File::options().create(true).append(true).open(path).unwrap();
        let mut command = self.process();
        command.env("PAYCORE_FAIL_DIR", self.failpoints()).env("PAYCORE_FAIL_AS", name);
        command
            .args(args)
            .args(["--admin", &admin])
            .stdin(Stdio::null())
            .stdout(log.try_clone().unwrap())
            .stderr(log);
        command.spawn().unwrap()
    }

    pub(crate) fn process(&self) -> Command {
        let mut command = Command::new(&self.program);
        let home = self.home.path();
        command.env_clear().env("HOME", home).env("TMPDIR", home).current_dir(home);
        command.envs(self.environment.iter().cloned());
        command
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.print_nodes();
        }
        for mut child in std::mem::take(&mut self.nodes).into_values().chain(self.gateway.take()) {
            drop(child.kill());
            drop(child.wait());
        }
        if std::thread::panicking() {
            // Keep the logs for diagnosis.
            self.home.disable_cleanup(true);
            eprintln!("the cluster's files are left in {}", self.home.path().display());
        }
    }
}

/// Asks a process to stop, and waits until it has.
fn stop(mut child: Child) -> ExitStatus {
    let pid = Pid::from_raw(i32::try_from(child.id()).unwrap()).unwrap();
    kill_process(pid, Signal::TERM).unwrap();
    until("a process that is asked to stop ends", || child.try_wait().unwrap())
}
