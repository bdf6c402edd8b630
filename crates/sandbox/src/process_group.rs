//! A process group that cannot outlive the sandbox, for a user's program and whatever that starts.

use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};

use anyhow::{Context, Result};
use rustix::process::{Pid, Signal, kill_process_group};

/// All members are killed on drop.
pub(crate) struct ProcessGroup {
    /// It keeps the group's id from being reused. If the sandbox is killed, its input ends, and it kills the group.
    leader: Child,
}

impl ProcessGroup {
    pub(crate) fn new() -> Result<Self> {
        let mut leader = Command::new("/bin/sh");
        leader.args(["-c", "read -r line; kill -KILL 0"]).env_clear().process_group(0);
        leader.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
        Ok(Self { leader: leader.spawn().context("starting /bin/sh")? })
    }

    pub(crate) fn id(&self) -> i32 {
        Pid::from_child(&self.leader).as_raw_nonzero().get()
    }
}

impl Drop for ProcessGroup {
    fn drop(&mut self) {
        let _killed_or_gone = kill_process_group(Pid::from_child(&self.leader), Signal::KILL);
        drop(self.leader.wait());
    }
}
