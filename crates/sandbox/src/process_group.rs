//! A process group that cannot outlive the sandbox, for a user's program and whatever that starts.

use std::collections::HashSet;
use std::fs;
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};

use anyhow::{Context, Result};
use rustix::process::{Pid, Signal, kill_process, kill_process_group};

/// The variable by which a process is known after it has left the group and lost its parent.
const MARK: &str = "PAYCORE_EXAM_START";

/// A search finds the children of what the one before has stopped, so this bounds the depth of the tree.
const SEARCHES_MAX: usize = 64;

/// All members and their descendants are killed on drop.
pub(crate) struct ProcessGroup {
    /// It keeps the group's id from being reused. If the sandbox is killed, its input ends, and it kills the group.
    leader: Child,
    mark: String,
}

impl ProcessGroup {
    pub(crate) fn new() -> Result<Self> {
        let mut leader = Command::new("/bin/sh");
        leader.args(["-c", "read -r line; kill -KILL 0"]).env_clear().process_group(0);
        leader.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
        Ok(Self { leader: leader.spawn().context("starting /bin/sh")?, mark: client::new_key() })
    }

    /// Makes the command's process a member.
    pub(crate) fn admit(&self, command: &mut tokio::process::Command) {
        command.process_group(self.id().as_raw_nonzero().get()).env(MARK, &self.mark);
    }

    fn id(&self) -> Pid {
        Pid::from_child(&self.leader)
    }

    /// Stops the members and their descendants, so that none starts another or reacts to another's death.
    fn stop_tree(&self) -> HashSet<Pid> {
        let mut stopped = HashSet::new();
        for _ in 0..SEARCHES_MAX {
            let known = stopped.len();
            let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
            let pids = entries.filter_map(|entry| parse_pid(entry.file_name().to_str()?));
            for pid in pids.filter(|pid| *pid != self.id()) {
                if !stopped.contains(&pid) && self.is_in_tree(pid, &stopped) {
                    let _stopped_or_gone = kill_process(pid, Signal::STOP);
                    stopped.insert(pid);
                }
            }
            if stopped.len() == known {
                break;
            }
        }
        stopped
    }

    fn is_in_tree(&self, pid: Pid, tree: &HashSet<Pid>) -> bool {
        let read = |file: &str| {
            fs::read(format!("/proc/{}/{file}", pid.as_raw_nonzero())).unwrap_or_default()
        };
        let stat = read("stat");
        let stat = String::from_utf8_lossy(&stat);
        // The name in brackets is followed by the state, the parent and the group.
        let mut ids =
            stat.rsplit(") ").next().unwrap_or_default().split(' ').skip(1).map(parse_pid);
        let (parent, group) = (ids.next().flatten(), ids.next().flatten());
        let mark = format!("{MARK}={}", self.mark);
        group == Some(self.id())
            || parent.is_some_and(|parent| tree.contains(&parent))
            || read("environ").split(|byte| *byte == 0).any(|it| it == mark.as_bytes())
    }
}

fn parse_pid(text: &str) -> Option<Pid> {
    Pid::from_raw(text.parse().ok().filter(|id| *id > 0)?)
}

impl Drop for ProcessGroup {
    fn drop(&mut self) {
        for pid in self.stop_tree() {
            let _killed_or_gone = kill_process(pid, Signal::KILL);
        }
        let _killed_or_gone = kill_process_group(self.id(), Signal::KILL);
        drop(self.leader.wait());
    }
}
