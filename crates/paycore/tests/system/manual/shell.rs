//! Runs a page's commands in a shell that may start servers.

use std::fs;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use rustix::process::{Pid, Signal, kill_process_group};

use crate::support::{BINARY, until};

/// A shell, which is killed with the servers that it has started. A failing test prints its transcript.
struct Shell {
    process: Child,
    transcript: PathBuf,
}

impl Drop for Shell {
    fn drop(&mut self) {
        let _ = kill_process_group(Pid::from_child(&self.process), Signal::KILL);
        if std::thread::panicking() {
            let transcript = fs::read(&self.transcript).unwrap_or_default();
            eprintln!("{}", String::from_utf8_lossy(&transcript));
        }
    }
}

/// Runs a script with `paycore` on the path, and fails if a command fails or hangs.
pub(super) fn run(name: &str, script: &str, home: &Path, variables: &[(&str, &str)]) {
    let transcript = home.join("shell.log");
    let log = fs::File::create(&transcript).unwrap();
    let programs = Path::new(BINARY).parent().unwrap().display();
    let mut shell = Command::new("bash");
    shell.env_clear().env("HOME", home).env("TMPDIR", home).current_dir(home);
    shell.env("PATH", format!("{programs}:{}", std::env::var("PATH").unwrap()));
    shell.env("PAYCORE__CLIENT__TIMEOUT_MS", "60000").envs(variables.iter().copied());
    shell.stdin(Stdio::null()).stdout(log.try_clone().unwrap()).stderr(log).process_group(0);
    let process = shell.args(["-euxo", "pipefail", "-c", script]).spawn().unwrap();
    let mut shell = Shell { process, transcript };
    let status = until(name, || shell.process.try_wait().unwrap());
    assert!(status.success(), "{name}: the last command failed");
}
