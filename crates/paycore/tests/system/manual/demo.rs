//! A demo, and a shell like its user's, with `paycore` on the path and the checkout's example
//! files.

use std::ffi::OsStr;
use std::fs::File;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use super::page::root;
use crate::support::{BINARY, Cluster, until};

/// A running demo, which is killed on drop.
pub(super) struct Demo(pub(super) Cluster);

struct Process(Child);

impl Drop for Process {
    fn drop(&mut self) {
        drop(self.0.kill());
        drop(self.0.wait());
    }
}

impl Demo {
    pub(super) fn start(flags: &str) -> Self {
        let demo = Cluster::builder().start_demo(flags);
        for directory in ["examples", "cluster-config"] {
            std::os::unix::fs::symlink(root().join(directory), demo.home.path().join(directory))
                .unwrap();
        }
        Self(demo)
    }

    /// Runs a script until a command fails. The error is the transcript.
    pub(super) fn run(&mut self, script: &str) -> Result<(), String> {
        let bank = self.0.demo_address("Card codes");
        let script =
            script.replace("127.0.0.1:7200", &self.0.http).replace("127.0.0.1:7300", &bank);
        let programs = Path::new(BINARY).parent().unwrap().display();
        let mut shell = command("bash", self.0.home.path(), "shell.log");
        shell.env("PATH", format!("{programs}:{}", std::env::var("PATH").unwrap()));
        shell.env("PAYCORE__CLIENT__ENDPOINT", format!("http://{}", self.0.endpoint));
        // Use the longest deadline, in case the machine is busy.
        shell.env("PAYCORE__CLIENT__TIMEOUT_MS", "60000");
        let mut shell = Process(shell.args(["-euxo", "pipefail", "-c", &script]).spawn().unwrap());
        let status = until(&script, || shell.0.try_wait().unwrap());
        self.0.assert_demo_runs();
        let transcript = std::fs::read(self.0.home.path().join("shell.log")).unwrap();
        if status.success() { Ok(()) } else { Err(String::from_utf8_lossy(&transcript).into()) }
    }
}

fn command(program: impl AsRef<OsStr>, home: &Path, log: &str) -> Command {
    let log = File::create(home.join(log)).unwrap();
    let mut command = Command::new(program);
    command.env_clear().env("HOME", home).env("TMPDIR", home).current_dir(home);
    command.stdin(Stdio::null()).stdout(log.try_clone().unwrap()).stderr(log);
    command
}
