//! A child process that can be killed and restarted, with its resource usage across restarts.
//!
//! The child is killed when its owner is dropped. In case the parent itself is killed, the child is
//! also given the parent's id, and exits with it ([`super::follow_parent`]).

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::Duration;

use anyhow::Context;
use rustix::process::{Pid, Signal, kill_process};

use super::parent::PARENT;

/// The polling interval while a process stops.
const STOP_LOOK: Duration = Duration::from_millis(20);

/// The usual grace period after SIGTERM.
const STOP_MAX: Duration = Duration::from_secs(30);

/// The unit of CPU times in `/proc`: `USER_HZ` is 100 on all current Linux systems.
const TICK_MS: u64 = 10;

/// A process's resource usage.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Usage {
    /// CPU time of all threads.
    pub(super) cpu_ms: u64,
    /// Peak resident memory, in bytes.
    pub(super) rss_max: u64,
}

impl Usage {
    /// What a running process has used so far. Zero on a system without `/proc`.
    pub(super) fn of(pid: u32) -> Self {
        let read =
            |file: &str| std::fs::read_to_string(format!("/proc/{pid}/{file}")).unwrap_or_default();
        Self { cpu_ms: cpu_ms(&read("stat")), rss_max: rss_max(&read("status")) }
    }

    /// What this process has used so far.
    pub(super) fn of_self() -> Self {
        Self::of(std::process::id())
    }

    /// Combines the usage of two incarnations of a process.
    fn and(self, other: Self) -> Self {
        Self {
            cpu_ms: self.cpu_ms.saturating_add(other.cpu_ms),
            rss_max: self.rss_max.max(other.rss_max),
        }
    }
}

/// User plus system time, from fields 14 and 15. Field 2 is the name, which may contain anything,
/// but ends at the last parenthesis.
fn cpu_ms(stat: &str) -> u64 {
    let after_name = stat.rsplit_once(')').map_or("", |(_, rest)| rest);
    let ticks = after_name
        .split_whitespace()
        .skip(11)
        .take(2)
        .filter_map(|field| field.parse::<u64>().ok());
    ticks.sum::<u64>().saturating_mul(TICK_MS)
}

fn rss_max(status: &str) -> u64 {
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
    let kib = line.and_then(|line| line.split_whitespace().next()?.parse::<u64>().ok());
    kib.unwrap_or(0).saturating_mul(1_024)
}

/// Environment variables and their values.
pub(super) type Env = &'static [(&'static str, &'static str)];

/// A program with its arguments, and the process that runs it, if any.
#[derive(Debug)]
pub(super) struct Process {
    program: PathBuf,
    args: Vec<String>,
    /// Environment variables for its next start.
    pub(super) env: Env,
    log: PathBuf,
    child: Option<Child>,
    past: Usage,
    /// The exit statuses of earlier incarnations that exited unexpectedly.
    crashes: Vec<ExitStatus>,
}

impl Process {
    /// Does not start the program. Its output is appended to `log`.
    pub(super) const fn new(program: PathBuf, args: Vec<String>, log: PathBuf) -> Self {
        let past = Usage { cpu_ms: 0, rss_max: 0 };
        Self { program, args, env: &[], log, child: None, past, crashes: Vec::new() }
    }

    /// Restarts the process with new arguments, and returns its id.
    pub(super) fn start_anew(&mut self, args: Vec<String>) -> anyhow::Result<u32> {
        self.kill()?;
        self.args = args;
        self.start()
    }

    /// Starts the process, and returns its id.
    pub(super) fn start(&mut self) -> anyhow::Result<u32> {
        let log = File::options().create(true).append(true).open(&self.log)?;
        let child = Command::new(&self.program)
            .args(&self.args)
            .env(PARENT, std::process::id().to_string())
            .envs(self.env.iter().copied())
            .stdin(Stdio::null())
            .stdout(log.try_clone()?)
            .stderr(log)
            .spawn()
            .with_context(|| format!("starting {}", self.program.display()))?;
        let pid = child.id();
        self.child = Some(child);
        Ok(pid)
    }

    pub(super) fn log(&self) -> &Path {
        &self.log
    }

    pub(super) fn pid(&self) -> Option<u32> {
        self.child.as_ref().map(Child::id)
    }

    /// The total usage across restarts.
    pub(super) fn usage(&self) -> Usage {
        self.past.and(self.pid().map(Usage::of).unwrap_or_default())
    }

    /// The statuses of all unexpected exits.
    pub(super) fn died(&mut self) -> Vec<ExitStatus> {
        let now = self.child.as_mut().and_then(|child| child.try_wait().ok().flatten());
        self.crashes.iter().copied().chain(now).collect()
    }

    /// Kills the process and waits for it. Returns its id, or `None` if it was not running.
    pub(super) fn kill(&mut self) -> anyhow::Result<Option<u32>> {
        self.past = self.usage();
        let Some(mut child) = self.child.take() else { return Ok(None) };
        if let Some(crash) = child.try_wait()? {
            self.crashes.push(crash);
            return Ok(None);
        }
        child.kill()?;
        child.wait()?;
        Ok(Some(child.id()))
    }

    /// Sends SIGTERM.
    pub(super) fn ask_to_stop(&self) {
        let pid = self.pid().and_then(|pid| i32::try_from(pid).ok()).and_then(Pid::from_raw);
        if let Some(pid) = pid {
            // The process may have exited already.
            let _ = kill_process(pid, Signal::TERM);
        }
    }

    /// Waits for the process to exit, and kills it after a timeout. Returns its exit status.
    pub(super) async fn stopped(&mut self) -> anyhow::Result<Option<ExitStatus>> {
        self.past = self.usage();
        let Some(mut child) = self.child.take() else { return Ok(None) };
        let waiting = async {
            loop {
                if let Some(status) = child.try_wait()? {
                    return anyhow::Ok(status);
                }
                tokio::time::sleep(STOP_LOOK).await;
            }
        };
        match tokio::time::timeout(STOP_MAX, waiting).await {
            Ok(status) => Ok(Some(status?)),
            Err(_) => {
                child.kill()?;
                Ok(Some(child.wait()?))
            }
        }
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        if let Some(child) = &mut self.child {
            // The process may have exited already.
            drop(child.kill());
            drop(child.wait());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn proc_files_are_parsed() {
        let stat = "42 (a) b (c) S 1 42 42 0 -1 4194304 100 0 0 0 250 31 0 0 20 0 1 0 5000 1 1";
        assert_eq!(cpu_ms(stat), 2_810);
        assert_eq!(rss_max("Name:\tx\nVmHWM:\t   2048 kB\nVmRSS:\t 1 kB\n"), 2 << 20);
        assert_eq!((cpu_ms(""), rss_max("")), (0, 0));
        assert!(Usage::of_self().rss_max > 0);
    }

    #[test]
    fn a_process_can_be_restarted() {
        let dir = tempfile::tempdir().unwrap();
        let args = vec!["1000".to_owned()];
        let mut sleep = Process::new("sleep".into(), args, dir.path().join("log"));
        let first = sleep.start().unwrap();
        assert!(sleep.died().is_empty());
        assert_eq!(sleep.kill().unwrap(), Some(first));
        assert_eq!(sleep.kill().unwrap(), None);
        let second = sleep.start().unwrap();
        assert_ne!(first, second);
        assert!(sleep.died().is_empty(), "the exit was requested");
        drop(sleep);
        assert!(!std::path::Path::new(&format!("/proc/{second}")).exists());
    }
}
