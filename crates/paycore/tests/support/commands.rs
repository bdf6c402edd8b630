//! Runs the command line against a cluster.

use std::process::{Child, Command, Stdio};
use std::time::Instant;

use serde_json::Value;

use super::{Cluster, PATIENCE, until};

impl Cluster {
    /// A `paycore` command that is configured to use this cluster's gateway.
    pub(crate) fn command(&self, words: &str) -> Command {
        let mut command = self.process();
        let endpoint = format!("{}://{}", self.scheme(), self.endpoint);
        command.env("PAYCORE__CLIENT__ENDPOINT", endpoint);
        if self.tls.is_some() {
            for (setting, file) in [("CA", "ca.pem"), ("CERT", "admin.pem"), ("KEY", "admin.key")] {
                let file = self.home.path().join("certs").join(file);
                command.env(format!("PAYCORE__CLIENT__{setting}"), file);
            }
        }
        command.args(words.split_whitespace());
        command
    }

    /// Runs a command: exit code, stdout, stderr.
    pub(crate) fn run(&self, words: &str) -> (i32, String, String) {
        let output = self.command(words).output().unwrap();
        let text = |bytes: Vec<u8>| String::from_utf8(bytes).unwrap();
        (output.status.code().unwrap(), text(output.stdout), text(output.stderr))
    }

    /// Runs a command that succeeds, and reads its JSON.
    pub(crate) fn json(&self, words: &str) -> Value {
        let (code, out, err) = self.run(&format!("{words} -o json"));
        assert_eq!(code, 0, "{words}: {err}");
        serde_json::from_str(&out).unwrap()
    }

    /// Runs a server that must refuse to start, and returns its exit code and stderr.
    pub(crate) fn refused(&self, words: &str) -> (i32, String) {
        let log = std::fs::File::create(self.home.path().join("refused.log")).unwrap();
        let mut child = self.command(words).stdout(Stdio::null()).stderr(log).spawn().unwrap();
        let began = Instant::now();
        until("it exits", || {
            (child.try_wait().unwrap().is_some() || began.elapsed() > PATIENCE / 4).then_some(())
        });
        drop(child.kill());
        let code = child.wait().unwrap().code();
        (code.unwrap_or_else(|| panic!("{words}: it kept running")), self.log_of("refused"))
    }

    /// Runs a command while restarting the nodes that exit. Returns the exit code, stdout, stderr
    /// and the restarted nodes.
    pub(crate) fn run_supervised(&mut self, words: &str) -> (i32, String, String, Vec<u64>) {
        let mut command = self.command(words);
        let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        let restarted = self.supervise(|| child.try_wait().unwrap().is_none());
        let output = child.wait_with_output().unwrap();
        let text = |bytes: Vec<u8>| String::from_utf8(bytes).unwrap();
        let code = output.status.code().unwrap();
        (code, text(output.stdout), text(output.stderr), restarted)
    }

    /// Runs and verifies `count` transfers between 100 accounts.
    pub(crate) fn load(&self, count: u64, name: &str) {
        let out = self.home.path().join(name);
        let words = format!(
            "bench transfer-uniform --cluster {} --count {count} --accounts 100 --batch 500 --out {}",
            self.endpoint,
            out.display()
        );
        let (code, _, err) = self.run(&words);
        assert_eq!(code, 0, "{err}");
    }

    /// Starts a background bench of transfers between 100 accounts. `how` has the flags for its
    /// length.
    pub(crate) fn begin_load(&self, how: &str, name: &str) -> Child {
        let out = self.home.path().join(name);
        let words = format!(
            "bench transfer-uniform --cluster {} {how} --accounts 100 --batch 100 --out {}",
            self.endpoint,
            out.display()
        );
        let said = std::fs::File::create(self.home.path().join(format!("{name}.log"))).unwrap();
        let mut command = self.command(&words);
        command.stdin(Stdio::null()).stdout(said.try_clone().unwrap()).stderr(said);
        command.spawn().unwrap()
    }

    /// Waits for a background bench, and checks that it found no lost or duplicated transfer.
    pub(crate) fn end_load(&self, mut load: Child, name: &str) {
        let ended = until("the load ends", || load.try_wait().unwrap());
        assert!(ended.success(), "{name}: {ended}: {}", self.log_of(name));
    }
}
