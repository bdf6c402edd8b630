//! The processes of a cluster: starting, stopping and supervising them.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Read as _;
use std::net::{Shutdown, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus};
use std::sync::Arc;
use std::time::Instant;

use launcher::{Process, Role, Signal};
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
    /// Declared before `home`, so that they end before it is removed.
    pub(super) processes: launcher::Cluster,
    pub(super) demo: Option<Process>,
    pub(crate) home: tempfile::TempDir,
    pub(super) addresses: BTreeMap<u64, String>,
    /// Nodes that are started with `--join`.
    pub(super) joining: BTreeSet<u64>,
    pub(crate) endpoint: String,
    /// The TLS configuration for connecting to the nodes as a gateway.
    pub(super) tls: Option<ClientTlsConfig>,
    /// The gateway's HTTP address.
    pub(crate) http: String,
    pub(super) flags: Vec<String>,
    /// Every process's admin port, by the process's name.
    pub(super) admin: BTreeMap<String, String>,
    pub(super) environment: Vec<(String, String)>,
    /// The shared cluster whose processes this one uses.
    pub(super) host: Option<Arc<Cluster>>,
    pub(crate) runtime: tokio::runtime::Runtime,
}

impl Cluster {
    pub(crate) fn start_all(&mut self) {
        for id in self.ids() {
            self.start_node(id);
        }
        self.start_gateway();
    }

    pub(crate) fn data(&self, id: u64) -> PathBuf {
        self.processes.data(id)
    }

    /// The directory of the files that arm failpoints.
    pub(crate) fn failpoints(&self) -> PathBuf {
        self.home.path().join("failpoints")
    }

    pub(crate) fn log_of(&self, name: &str) -> String {
        std::fs::read_to_string(self.processes.log(name)).unwrap()
    }

    pub(crate) fn start_node(&mut self, id: u64) {
        let topology = self.topology().to_owned();
        self.start_node_with(id, &topology);
    }

    /// Like [`Self::start_node`], with another topology file.
    pub(crate) fn start_node_with(&mut self, id: u64, topology: &Path) {
        let flags = self.joining.contains(&id).then(|| "--join".to_owned());
        let pid = self.spawn(Role::Node(id), topology, flags.as_slice());
        std::fs::write(self.home.path().join(format!("n{id}.pid")), pid.to_string()).unwrap();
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

    pub(crate) fn start_gateway(&mut self) {
        let topology = self.topology().to_owned();
        self.start_gateway_with(&topology);
    }

    /// Like [`Self::start_gateway`], with another topology file.
    pub(crate) fn start_gateway_with(&mut self, topology: &Path) {
        let flags = self.flags.clone();
        self.spawn(Role::GATEWAY, topology, &flags);
        let mut probe = until("the gateway listens", || TcpStream::connect(&self.endpoint).ok());
        // It listens before it has built its services, which can outlast a client's keep-alive on a busy machine. It closes
        // this connection once it serves.
        probe.set_read_timeout(Some(PATIENCE)).unwrap();
        let _closed =
            probe.shutdown(Shutdown::Write).and_then(|()| probe.read_to_end(&mut Vec::new()));
    }

    /// Asks the gateway to stop, and waits until it has.
    pub(crate) fn stop_gateway(&mut self) -> ExitStatus {
        self.stop(Role::GATEWAY)
    }

    pub(crate) fn kill_gateway(&mut self) {
        self.with_started(Role::GATEWAY, Process::kill).unwrap();
    }

    /// The most memory that the gateway has held, in bytes.
    pub(crate) fn gateway_peak_bytes(&self) -> usize {
        let pid = self.processes.pid(Role::GATEWAY).unwrap();
        let status = std::fs::read_to_string(format!("/proc/{pid}/status")).unwrap();
        let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap();
        peak.trim_end_matches("kB").trim().parse::<usize>().unwrap() << 10
    }

    /// Kills a node with SIGKILL.
    pub(crate) fn kill_node(&mut self, id: u64) {
        self.with_started(Role::Node(id), Process::kill).unwrap();
    }

    /// Pauses a node's process for `time`.
    pub(crate) fn suspend_node(&self, id: u64, time: std::time::Duration) {
        let send = |signal| self.with_started(Role::Node(id), |node| node.signal(signal)).unwrap();
        send(Signal::STOP);
        std::thread::sleep(time);
        send(Signal::CONT);
    }

    /// Asks a node to stop, and waits until it has.
    pub(crate) fn stop_node(&mut self, id: u64) -> ExitStatus {
        self.stop(Role::Node(id))
    }

    /// Waits until a node ends by itself.
    pub(crate) fn end_of(&mut self, id: u64) -> ExitStatus {
        until("the node ends by itself", || self.with_started(Role::Node(id), Process::take_exit))
    }

    /// Waits until the gateway ends by itself.
    pub(crate) fn end_of_gateway(&mut self) -> ExitStatus {
        until("the gateway ends by itself", || self.with_started(Role::GATEWAY, Process::take_exit))
    }

    /// A node that has ended by itself, if one has.
    pub(crate) fn ended(&mut self) -> Option<(u64, ExitStatus)> {
        let exit = |id| Some((id, self.with_started(Role::Node(id), Process::take_exit)?));
        self.started_nodes().find_map(exit)
    }

    /// The nodes that were started and that the test has not seen end.
    pub(super) fn started_nodes(&self) -> impl Iterator<Item = u64> {
        self.processes.roles().into_iter().filter_map(|role| match role {
            Role::Node(id) => self.processes.pid(role).and(Some(id)),
            Role::Gateway(_) | Role::Bank => None,
        })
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
    fn print_nodes(&self) {
        for id in self.ids() {
            let ended =
                self.processes.with(Role::Node(id), |node| (node.take_exit(), node.pid())).ok();
            let ready = self.admin.get(&format!("n{id}")).and_then(|admin| get(admin, "/readyz"));
            eprintln!("node {id}: exit and pid {ended:?}, ready {ready:?}");
            let said = std::fs::read_to_string(self.processes.log(Role::Node(id)));
            let lines: Vec<&str> = said.iter().flat_map(|said| said.lines()).collect();
            for line in &lines[lines.len().saturating_sub(LAST_LINES)..] {
                eprintln!("    {line}");
            }
        }
    }

    /// Returns the process id. The process is not tied to this thread, because a shared cluster outlives the test that started it.
    fn spawn(&mut self, role: Role, topology: &Path, flags: &[String]) -> u32 {
        assert_eq!(self.processes.pid(role), None, "{role} runs already");
        let mut command = self.processes.server(self.process(), role, topology);
        command.env("PAYCORE_FAIL_DIR", self.failpoints()).env("PAYCORE_FAIL_AS", role.to_string());
        let admin = self.admin.entry(role.to_string()).or_insert_with(free);
        command.args(flags).arg("--admin").arg(admin);
        self.processes.define(role, command);
        self.processes.start(role).unwrap()
    }

    /// Starts a process beside the cluster, which is killed on drop. Its output is the log `name`.
    pub(crate) fn start_beside(&self, name: &str, command: Command) -> Process {
        let mut process = Process::new(command, self.processes.log(name));
        process.start().unwrap();
        process
    }

    fn with_started<T>(&self, role: Role, action: impl FnOnce(&mut Process) -> T) -> T {
        assert!(self.processes.pid(role).is_some(), "{role} does not run");
        self.processes.with(role, action).unwrap()
    }

    fn stop(&self, role: Role) -> ExitStatus {
        self.with_started(role, |process| process.signal(Signal::TERM)).unwrap();
        until("a process that is asked to stop ends", || {
            self.with_started(role, Process::take_exit)
        })
    }

    pub(crate) fn process(&self) -> Command {
        let mut command = launcher::isolated_command(&self.program, self.home.path());
        command.env("TMPDIR", self.home.path());
        command.envs(self.environment.iter().cloned());
        command
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.print_nodes();
            // Keep the logs for diagnosis.
            self.home.disable_cleanup(true);
            eprintln!("the cluster's files are left in {}", self.home.path().display());
        }
    }
}
