//! A demo, and a shell such as its user has: `paycore` on the path, and the checkout's example files.

use std::ffi::OsStr;
use std::fs::File;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use super::page::root;
use crate::support::{BINARY, until};

/// A running demo. Dropped, it is killed.
pub(super) struct Demo {
    process: Process,
    home: tempfile::TempDir,
    /// The URL of the gateway's gRPC API.
    pub(super) endpoint: String,
    /// The gateway's HTTP address.
    pub(super) http: String,
    /// The simulated bank's address.
    bank: String,
}

struct Process(Child);

impl Drop for Process {
    fn drop(&mut self) {
        drop(self.0.kill());
        drop(self.0.wait());
    }
}

impl Demo {
    pub(super) fn start(flags: &str) -> Self {
        let home = tempfile::tempdir().unwrap();
        for directory in ["examples", "cluster-config"] {
            std::os::unix::fs::symlink(root().join(directory), home.path().join(directory))
                .unwrap();
        }
        let mut demo = command(BINARY, home.path(), "demo.log");
        demo.args(["demo", "--random-ports"]).args(flags.split_whitespace());
        let mut process = Process(demo.spawn().unwrap());
        let screen = until("the demo starts", || {
            let ended = process.0.try_wait().unwrap();
            let screen = std::fs::read_to_string(home.path().join("demo.log")).unwrap();
            assert!(ended.is_none(), "the demo ended: {screen}");
            screen.contains("Ctrl-C").then_some(screen)
        });
        let word_after =
            |text: &str| screen.split_once(text).unwrap().1.split_whitespace().next().unwrap();
        let endpoint = word_after("--endpoint ").to_owned();
        let http = word_after("API docs http://").trim_end_matches("/docs").to_owned();
        let bank = word_after("Card codes http://").split('/').next().unwrap().to_owned();
        Self { process, home, endpoint, http, bank }
    }

    /// Runs a script until a command fails. The error is the transcript.
    pub(super) fn run(&mut self, script: &str) -> Result<(), String> {
        let script =
            script.replace("127.0.0.1:7200", &self.http).replace("127.0.0.1:7300", &self.bank);
        let programs = Path::new(BINARY).parent().unwrap().display();
        let mut shell = command("bash", self.home.path(), "shell.log");
        shell.env("PATH", format!("{programs}:{}", std::env::var("PATH").unwrap()));
        shell.env("PAYCORE__CLIENT__ENDPOINT", &self.endpoint);
        // The longest deadline, for a machine that has other work.
        shell.env("PAYCORE__CLIENT__TIMEOUT_MS", "60000");
        let mut shell = Process(shell.args(["-euxo", "pipefail", "-c", &script]).spawn().unwrap());
        let status = until(&script, || shell.0.try_wait().unwrap());
        assert!(self.process.0.try_wait().unwrap().is_none(), "the demo ended during {script}");
        let transcript = std::fs::read(self.home.path().join("shell.log")).unwrap();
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
