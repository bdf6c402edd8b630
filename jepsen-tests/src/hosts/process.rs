//! A child process that can be started, killed, paused and restarted.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

use anyhow::Context;
use rustix::process::{Pid, Signal, kill_process};

/// The environment variable that makes a `paycore` process exit with its parent.
const PARENT: &str = "PAYCORE_PARENT";

/// The grace period after SIGTERM.
const STOP_MAX: Duration = Duration::from_secs(30);

/// The polling interval while it stops.
const STOP_LOOK: Duration = Duration::from_millis(20);

/// A command and its running process, if any. The process is killed when this is dropped.
#[derive(Debug)]
pub(crate) struct Process {
    words: Vec<String>,
    environment: Vec<(String, String)>,
    log: PathBuf,
    child: Option<Child>,
    deaths: Vec<String>,
}

impl Process {
    /// Does not start the command. Its output is appended to `log`.
    pub(crate) const fn new(
        words: Vec<String>,
        environment: Vec<(String, String)>,
        log: PathBuf,
    ) -> Self {
        Self { words, environment, log, child: None, deaths: Vec::new() }
    }

    /// Starts the process unless it is running, and returns its id.
    pub(crate) fn start(&mut self) -> anyhow::Result<u32> {
        self.look();
        if let Some(pid) = self.pid() {
            return Ok(pid);
        }
        let (program, args) = self.words.split_first().context("empty command")?;
        let log = File::options().create(true).append(true).open(&self.log)?;
        let child = Command::new(program)
            .args(args)
            .envs(self.environment.iter().map(|(name, value)| (name, value)))
            .env(PARENT, std::process::id().to_string())
            .stdin(Stdio::null())
            .stdout(log.try_clone()?)
            .stderr(log)
            .spawn()
            .with_context(|| format!("starting {program}"))?;
        let pid = child.id();
        self.child = Some(child);
        Ok(pid)
    }

    /// Restarts the process without one of its arguments.
    pub(crate) fn restart_without(&mut self, argument: &str) -> anyhow::Result<u32> {
        self.kill()?;
        self.words.retain(|word| word != argument);
        self.start()
    }

    pub(crate) fn pid(&self) -> Option<u32> {
        self.child.as_ref().map(Child::id)
    }

    /// The state in `/proc`: `R`, `S`, `D`, `T` for stopped, or `Z` for a zombie.
    pub(crate) fn state(&self) -> Option<char> {
        let stat = std::fs::read_to_string(format!("/proc/{}/stat", self.pid()?)).ok()?;
        state(&stat)
    }

    /// Kills the process and waits for it. Returns its id, or `None` if it was not running.
    pub(crate) fn kill(&mut self) -> anyhow::Result<Option<u32>> {
        self.look();
        let Some(mut child) = self.child.take() else { return Ok(None) };
        child.kill()?;
        child.wait()?;
        Ok(Some(child.id()))
    }

    pub(crate) fn signal(&self, signal: Signal) -> anyhow::Result<()> {
        let pid = self.pid().and_then(|pid| i32::try_from(pid).ok()).and_then(Pid::from_raw);
        kill_process(pid.context("the process is not running")?, signal).context("sending a signal")
    }

    /// Sends SIGTERM and waits. Kills the process after a timeout.
    pub(crate) async fn stop(&mut self) -> anyhow::Result<()> {
        self.look();
        if self.child.is_none() {
            return Ok(());
        }
        self.signal(Signal::TERM)?;
        let began = Instant::now();
        while let Some(child) = &mut self.child {
            if child.try_wait()?.is_some() {
                self.child = None;
            } else if began.elapsed() > STOP_MAX {
                self.deaths.push("did not stop after SIGTERM".to_owned());
                self.kill()?;
            } else {
                tokio::time::sleep(STOP_LOOK).await;
            }
        }
        Ok(())
    }

    /// The statuses of all unexpected exits.
    pub(crate) fn deaths(&mut self) -> &[String] {
        self.look();
        &self.deaths
    }

    /// Returns and clears the recorded exits, for those that a fault caused on purpose.
    pub(crate) fn forgive(&mut self) -> Vec<String> {
        self.look();
        std::mem::take(&mut self.deaths)
    }

    /// The log's length in bytes.
    pub(crate) fn log_len(&self) -> usize {
        std::fs::read(&self.log).map_or(0, |text| text.len())
    }

    /// The log's text after the first `len` bytes.
    pub(crate) fn said_since(&self, len: usize) -> String {
        let text = std::fs::read(&self.log).unwrap_or_default();
        String::from_utf8_lossy(text.get(len..).unwrap_or_default()).into_owned()
    }

    pub(crate) fn log(&self) -> &Path {
        &self.log
    }

    /// Records an exit that has happened since the last call.
    fn look(&mut self) {
        let ended: Option<ExitStatus> =
            self.child.as_mut().and_then(|child| child.try_wait().ok().flatten());
        if let Some(status) = ended {
            self.child = None;
            self.deaths.push(status.to_string());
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

/// The third field of `/proc/PID/stat`. The second is a name in parentheses that may contain
/// anything.
fn state(stat: &str) -> Option<char> {
    stat.rsplit_once(')')?.1.trim_start().chars().next()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_is_paused_resumed_and_killed() {
        let dir = tempfile::tempdir().unwrap();
        let words = vec!["sleep".to_owned(), "1000".to_owned()];
        let mut sleep = Process::new(words, Vec::new(), dir.path().join("log"));
        let first = sleep.start().unwrap();
        assert_eq!(sleep.start().unwrap(), first);
        sleep.signal(Signal::STOP).unwrap();
        while sleep.state() != Some('T') {
            std::thread::yield_now();
        }
        sleep.signal(Signal::CONT).unwrap();
        assert_eq!(sleep.kill().unwrap(), Some(first));
        assert_ne!(sleep.start().unwrap(), first);
        assert!(sleep.deaths().is_empty(), "the exit was requested");
        assert_eq!(state("42 (a) b (c) T 1 42"), Some('T'));
    }
}
