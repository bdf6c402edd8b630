//! Runs a page's commands in a shell that may start servers.

use std::fs;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use rustix::process::{Pid, Signal, kill_process_group};

use crate::support::{BINARY, until};

/// A shell, which is killed with the servers that it has started.
struct Shell(Child);

impl Drop for Shell {
    fn drop(&mut self) {
        let _ = kill_process_group(Pid::from_child(&self.0), Signal::KILL);
    }
}

/// Runs a script with `paycore` on the path, and fails with the transcript if a command fails.
pub(super) fn run(name: &str, script: &str, home: &Path, variables: &[(&str, &str)]) {
    let log = fs::File::create(home.join("shell.log")).unwrap();
    let programs = Path::new(BINARY).parent().unwrap().display();
    let mut shell = Command::new("bash");
    shell.env_clear().env("HOME", home).env("TMPDIR", home).current_dir(home);
    shell.env("PATH", format!("{programs}:{}", std::env::var("PATH").unwrap()));
    shell.env("PAYCORE__CLIENT__TIMEOUT_MS", "60000").envs(variables.iter().copied());
    shell.stdin(Stdio::null()).stdout(log.try_clone().unwrap()).stderr(log).process_group(0);
    let mut shell = Shell(shell.args(["-euxo", "pipefail", "-c", script]).spawn().unwrap());
    let status = until(name, || shell.0.try_wait().unwrap());
    assert!(status.success(), "{}", fs::read_to_string(home.join("shell.log")).unwrap());
}
