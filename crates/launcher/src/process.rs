//! A child process that can be killed, paused and started again.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};

use anyhow::Context;
use rustix::process::{Pid, Signal, kill_process};

/// A command, and the process that runs it, if any. The process is killed on drop.
#[derive(Debug)]
pub struct Process {
    pub(crate) command: Command,
    log: PathBuf,
    child: Option<Child>,
    deaths: Vec<ExitStatus>,
}

impl Process {
    /// Starts nothing yet. The output of every start is appended to `log`.
    pub const fn new(command: Command, log: PathBuf) -> Self {
        Self { command, log, child: None, deaths: Vec::new() }
    }

    /// Starts the process unless it is running, and returns its id.
    pub fn start(&mut self) -> anyhow::Result<u32> {
        self.record_death();
        if let Some(pid) = self.pid() {
            return Ok(pid);
        }
        let log = File::options().create(true).append(true).open(&self.log)?;
        let child = self.command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log).spawn();
        let program = self.command.get_program().display();
        let child = child.with_context(|| format!("starting {program}"))?;
        Ok(self.child.insert(child).id())
    }

    /// The process id, from the start until an exit has been noticed.
    pub fn pid(&self) -> Option<u32> {
        self.child.as_ref().map(Child::id)
    }

    /// Kills the process and waits for it. Returns its id, or `None` if it was not running.
    pub fn kill(&mut self) -> anyhow::Result<Option<u32>> {
        self.record_death();
        let Some(mut child) = self.child.take() else { return Ok(None) };
        child.kill()?;
        child.wait()?;
        Ok(Some(child.id()))
    }

    /// Sends a signal. The id cannot have been reused, because a child is forgotten when it is reaped.
    pub fn signal(&self, signal: Signal) -> anyhow::Result<()> {
        let child = self.child.as_ref().context("the process is not running")?;
        kill_process(Pid::from_child(child), signal).context("sending a signal")
    }

    /// Reaps the process if it has exited. The caller expects that exit, so it does not count as a death.
    pub fn take_exit(&mut self) -> Option<ExitStatus> {
        let status = self.child.as_mut()?.try_wait().ok()??;
        self.child = None;
        Some(status)
    }

    /// Every exit that nobody asked for, including those before a restart.
    pub fn deaths(&mut self) -> &[ExitStatus] {
        self.record_death();
        &self.deaths
    }

    /// Returns the deaths and forgets them, for a caller whose fault caused them.
    pub fn take_exits(&mut self) -> Vec<ExitStatus> {
        self.record_death();
        std::mem::take(&mut self.deaths)
    }

    pub(crate) fn record_death(&mut self) {
        let status = self.take_exit();
        self.deaths.extend(status);
    }

    pub fn log(&self) -> &Path {
        &self.log
    }

    /// The log's length in bytes.
    pub fn log_len(&self) -> usize {
        std::fs::read(&self.log).map_or(0, |text| text.len())
    }

    /// The log from a byte offset on.
    pub fn log_since(&self, offset: usize) -> String {
        let text = std::fs::read(&self.log).unwrap_or_default();
        String::from_utf8_lossy(text.get(offset..).unwrap_or_default()).into_owned()
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        drop(self.kill());
    }
}
