//! Shutdown signals.

use std::io;

use rustix::process::{Pid, Signal, kill_process};
use tokio::signal::unix::{SignalKind, signal};

use crate::exit::Failure;

/// Completes when a server should stop. It is boxed, so that a server is compiled once for all its
/// callers.
pub type StopSignal<'a> = std::pin::Pin<Box<dyn Future<Output = Result<(), Failure>> + 'a>>;

/// Waits for SIGTERM or SIGINT.
pub async fn asked_to_stop() -> Result<(), Failure> {
    let mut term = signal(SignalKind::terminate()).map_err(|why| Failure::io("SIGTERM", &why))?;
    let mut interrupt =
        signal(SignalKind::interrupt()).map_err(|why| Failure::io("SIGINT", &why))?;
    tokio::select! {
        _ = term.recv() => {}
        _ = interrupt.recv() => {}
    }
    Ok(())
}

/// Sends SIGTERM to a single process.
pub fn terminate(pid: i32) -> io::Result<()> {
    // Zero and negative numbers address groups of processes.
    let pid = Pid::from_raw(pid.max(0)).ok_or(io::ErrorKind::InvalidInput)?;
    Ok(kill_process(pid, Signal::TERM)?)
}
