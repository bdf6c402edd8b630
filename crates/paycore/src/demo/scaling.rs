//! Scaling from the console: the demo runs `paycore cluster scale` on its own topology, as an operator would.

use std::path::{Path, PathBuf};
use std::process::Command;

use tokio::sync::watch;
use wire::proto::v1;

/// How long one scaling may take. No other can start meanwhile.
const TIME_MAX: &str = "2m";

/// The latest scaling, as the gateway and the thread that waits for it share it.
#[derive(Debug)]
pub(super) struct Scaling {
    topology: PathBuf,
    latest: watch::Sender<Option<v1::Scaling>>,
}

impl Scaling {
    pub(super) fn new(topology: PathBuf) -> Self {
        Self { topology, latest: watch::Sender::new(None) }
    }

    pub(super) fn progress(&self) -> Option<v1::Scaling> {
        self.latest.borrow().clone()
    }

    /// Starts a scaling, unless one is running.
    pub(super) fn start(&self, groups: u32) {
        let ended = move |error: String| v1::Scaling { groups, is_running: false, error };
        self.latest.send_modify(|latest| {
            if latest.as_ref().is_some_and(|scaling| scaling.is_running) {
                return;
            }
            let (topology, result) = (self.topology.clone(), self.latest.clone());
            // The thread cannot report before this closure has returned.
            let thread = std::thread::Builder::new().name("scale".to_owned()).spawn(move || {
                let error = run(&topology, groups).err().unwrap_or_default();
                result.send_replace(Some(ended(error)));
            });
            *latest = Some(match thread {
                Ok(_) => v1::Scaling { groups, is_running: true, error: String::new() },
                Err(why) => ended(format!("cannot start a thread: {why}")),
            });
        });
    }
}

fn run(topology: &Path, groups: u32) -> Result<(), String> {
    let cannot_run = |why: std::io::Error| format!("cannot run `paycore cluster scale`: {why}");
    let paycore = Command::new(std::env::current_exe().map_err(cannot_run)?);
    let output = launcher::child_of_this_thread(paycore)
        .args(["cluster", "scale", "--groups", &groups.to_string(), "--timeout", TIME_MAX])
        .args(["--yes", "--quiet", "--no-color", "--output", "table", "--topology"])
        .arg(topology)
        .output()
        .map_err(cannot_run)?;
    if output.status.success() {
        return Ok(());
    }
    Err(match String::from_utf8_lossy(&output.stderr).split_once("error: ") {
        Some((_, cause)) => cause.trim().to_owned(),
        None => format!("`paycore cluster scale` ended with {}", output.status),
    })
}
