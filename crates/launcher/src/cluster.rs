//! A cluster's processes and files.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::fmt;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use anyhow::{Context, bail};
use rustix::process::Signal;

use crate::process::Process;

/// The grace period that supervisors commonly give after SIGTERM.
const STOP_MAX: Duration = Duration::from_secs(30);
const STOP_POLL: Duration = Duration::from_millis(20);

/// A process of a cluster. It is displayed as the name of its log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Role {
    Node(u64),
    /// One of several gateways, counted from 1, or [`Role::GATEWAY`].
    Gateway(u64),
    Bank,
}

impl Role {
    /// A cluster's only gateway, which needs no number.
    pub const GATEWAY: Self = Self::Gateway(0);
}

impl fmt::Display for Role {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::Node(id) => write!(f, "n{id}"),
            Self::GATEWAY => f.write_str("gateway"),
            Self::Gateway(number) => write!(f, "g{number}"),
            Self::Bank => f.write_str("bank"),
        }
    }
}

/// A command without the user's environment and settings, which may name a production cluster.
pub fn isolated_command(program: &Path, home: &Path) -> Command {
    let mut command = Command::new(program);
    command.env_clear().env("HOME", home).current_dir(home);
    command
}

/// The processes of a cluster. They are killed on drop.
#[derive(Debug)]
pub struct Cluster {
    topology: PathBuf,
    logs: PathBuf,
    data: PathBuf,
    /// Data directories that are not under `data`.
    disks: BTreeMap<u64, PathBuf>,
    /// Locked, because tasks and threads share a cluster while one of them injects faults.
    processes: Mutex<BTreeMap<Role, Process>>,
}

impl Cluster {
    /// A cluster with its topology, logs and data directories side by side in `dir`.
    pub fn new(dir: &Path) -> Self {
        Self {
            topology: dir.join("cluster.toml"),
            logs: dir.to_owned(),
            data: dir.to_owned(),
            disks: BTreeMap::new(),
            processes: Mutex::default(),
        }
    }

    /// A cluster that uses the folders `logs` and `data`, for a `dir` that also holds a run's results.
    pub fn with_folders(dir: &Path) -> anyhow::Result<Self> {
        std::fs::create_dir_all(dir.join("logs"))?;
        Ok(Self { logs: dir.join("logs"), data: dir.join("data"), ..Self::new(dir) })
    }

    pub fn topology(&self) -> &Path {
        &self.topology
    }

    pub fn data(&self, id: u64) -> PathBuf {
        let usual = || self.data.join(Role::Node(id).to_string());
        self.disks.get(&id).cloned().unwrap_or_else(usual)
    }

    /// Gives a node another data directory. Call it before [`Self::server`].
    pub fn set_data(&mut self, id: u64, dir: PathBuf) {
        self.disks.insert(id, dir);
    }

    /// The log file of a role, or of another process.
    pub fn log(&self, name: impl fmt::Display) -> PathBuf {
        self.logs.join(format!("{name}.log"))
    }

    /// Adds a role's subcommand and required flags to a command that runs `paycore`.
    pub fn server(&self, mut paycore: Command, role: Role, topology: &Path) -> Command {
        match role {
            Role::Node(id) => {
                paycore.args(["node", "--topology"]).arg(topology);
                paycore.args(["--id", &id.to_string(), "--data"]).arg(self.data(id))
            }
            Role::GATEWAY => paycore.args(["gateway", "--topology"]).arg(topology),
            Role::Gateway(number) => {
                paycore.args(["gateway", "--topology"]).arg(topology);
                paycore.args(["--number", &number.to_string()])
            }
            Role::Bank => paycore.arg("bank-sim"),
        };
        paycore
    }

    /// Sets the command for a role's next starts. A running process keeps running.
    pub fn define(&self, role: Role, command: Command) {
        match self.processes().entry(role) {
            Entry::Occupied(known) => known.into_mut().command = command,
            Entry::Vacant(new) => drop(new.insert(Process::new(command, self.log(role)))),
        }
    }

    /// Acts on a role's process. `action` must not call back into the cluster.
    pub fn with<T>(&self, role: Role, action: impl FnOnce(&mut Process) -> T) -> anyhow::Result<T> {
        self.processes().get_mut(&role).map(action).with_context(|| format!("there is no {role}"))
    }

    pub fn start(&self, role: Role) -> anyhow::Result<u32> {
        self.with(role, Process::start)?
    }

    pub fn kill(&self, role: Role) -> anyhow::Result<Option<u32>> {
        self.with(role, Process::kill)?
    }

    pub fn pid(&self, role: Role) -> Option<u32> {
        self.processes().get(&role)?.pid()
    }

    /// Every role that has a command: nodes, gateways, and then the bank.
    pub fn roles(&self) -> Vec<Role> {
        self.processes().keys().copied().collect()
    }

    /// Every unexpected exit.
    pub fn deaths(&self) -> Vec<(Role, ExitStatus)> {
        let mut deaths = Vec::new();
        for (role, process) in &mut *self.processes() {
            deaths.extend(process.deaths().iter().map(|status| (*role, *status)));
        }
        deaths
    }

    /// Fails if a process has died. The error includes the last line of its log.
    pub fn check_alive(&self) -> anyhow::Result<()> {
        let Some((role, status)) = self.deaths().into_iter().next() else { return Ok(()) };
        let log = self.with(role, |process| process.log_since(0))?;
        let last = log.lines().last().unwrap_or("nothing");
        bail!("{role} ended: {status}; its log {} ends with {last}", self.log(role).display())
    }

    /// Repeats `check` until it passes. Fails with its last error after `limit`, and at once if a process dies.
    pub async fn until_ready(
        &self,
        limit: Duration,
        pause: Duration,
        mut check: impl AsyncFnMut() -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        let began = Instant::now();
        while let Err(why) = check().await {
            self.check_alive()?;
            if began.elapsed() > limit {
                bail!("the cluster is not ready after {} s: {why:#}", limit.as_secs());
            }
            tokio::time::sleep(pause).await;
        }
        Ok(())
    }

    /// Sends SIGTERM to these roles together, and waits for them. Kills those that take too long, and returns them.
    pub async fn stop(&self, roles: &[Role]) -> anyhow::Result<Vec<Role>> {
        for role in roles {
            self.with(*role, |process| {
                process.record_death();
                // A paused process would not handle SIGTERM. Both calls fail for one that is not running.
                drop(process.signal(Signal::CONT));
                drop(process.signal(Signal::TERM));
            })?;
        }
        let mut killed = Vec::new();
        for role in roles {
            let began = Instant::now();
            while self.with(*role, |it| it.take_exit().is_none() && it.pid().is_some())? {
                if began.elapsed() > STOP_MAX {
                    self.kill(*role)?;
                    killed.push(*role);
                }
                tokio::time::sleep(STOP_POLL).await;
            }
        }
        Ok(killed)
    }

    /// Ignores poisoning, because a failed test must still be able to print and kill its processes.
    fn processes(&self) -> MutexGuard<'_, BTreeMap<Role, Process>> {
        self.processes.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NODE: Role = Role::Node(1);

    fn shell(script: &str) -> Command {
        let mut command = Command::new("sh");
        command.args(["-c", script]);
        command
    }

    #[tokio::test]
    async fn an_exit_that_was_asked_for_is_no_death() {
        let dir = tempfile::tempdir().unwrap();
        let cluster = Cluster::new(dir.path());
        cluster.define(NODE, shell("exec sleep 1000"));
        let first = cluster.start(NODE).unwrap();
        assert_eq!(cluster.start(NODE).unwrap(), first);
        assert_eq!(cluster.kill(NODE).unwrap(), Some(first));
        assert_eq!(cluster.kill(NODE).unwrap(), None);

        assert_ne!(cluster.start(NODE).unwrap(), first);
        cluster.with(NODE, |process| process.signal(Signal::STOP)).unwrap().unwrap();
        assert_eq!(cluster.stop(&[NODE]).await.unwrap(), []);
        assert_eq!((cluster.pid(NODE), cluster.deaths()), (None, vec![]));

        let last = cluster.start(NODE).unwrap();
        drop(cluster);
        assert!(!Path::new(&format!("/proc/{last}")).exists());
    }

    #[tokio::test]
    async fn a_death_ends_the_wait_and_outlasts_a_restart() {
        let dir = tempfile::tempdir().unwrap();
        let cluster = Cluster::new(dir.path());
        cluster.define(NODE, shell("echo the port is taken >&2; exit 3"));
        cluster.start(NODE).unwrap();
        let never = async || bail!("no leader");
        let error = cluster.until_ready(STOP_MAX, STOP_POLL, never).await.unwrap_err();
        assert!(error.to_string().ends_with("the port is taken"), "{error}");

        cluster.define(NODE, shell("exec sleep 1000"));
        cluster.start(NODE).unwrap();
        assert_eq!(cluster.with(NODE, Process::take_exits).unwrap()[0].code(), Some(3));
        let error = cluster.until_ready(Duration::ZERO, STOP_POLL, never).await.unwrap_err();
        assert!(error.to_string().ends_with("no leader"), "{error}");
    }
}
