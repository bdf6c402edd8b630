//! Ends a child process with its parent, even if the parent is killed and cannot clean up.

use std::io;
use std::os::unix::process::parent_id;
use std::process::Command;

use anyhow::Context;

/// The environment variable that holds the process id of the parent to end with.
const PARENT: &str = "PAYCORE_PARENT";

/// Makes a `paycore` command end with this process. Linux kills the child as soon as the *thread* that spawned it ends,
/// so that thread must outlive it.
pub fn child_of_this_thread(mut command: Command) -> Command {
    command.env(PARENT, std::process::id().to_string());
    command
}

/// Ends this process with its parent, if the parent used [`child_of_this_thread`]. Call it first in `main`.
///
/// # Errors
/// When the parent is gone already.
pub fn follow_parent() -> anyhow::Result<()> {
    let Ok(parent) = std::env::var(PARENT) else { return Ok(()) };
    end_with_parent().context("asking to end with the parent")?;
    // It may have died before that.
    anyhow::ensure!(parent_id().to_string() == parent, "the process that started this one is gone");
    Ok(())
}

#[cfg(target_os = "linux")]
fn end_with_parent() -> io::Result<()> {
    Ok(rustix::process::set_parent_process_death_signal(Some(rustix::process::Signal::KILL))?)
}

/// Other kernels send no signal, so a thread watches for the new parent that an orphan gets.
#[cfg(not(target_os = "linux"))]
fn end_with_parent() -> io::Result<()> {
    /// Short enough to free the ports before the next run starts.
    const POLL: std::time::Duration = std::time::Duration::from_millis(100);
    let parent = parent_id();
    let watch = move || {
        while parent_id() == parent {
            std::thread::sleep(POLL);
        }
        std::process::exit(1);
    };
    std::thread::Builder::new().name("parent".to_owned()).spawn(watch).map(drop)
}
