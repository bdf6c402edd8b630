//! Runs the hosts of a deployment as plain processes.
//!
//! Two things are translated. An absolute path moves under a directory of that host, which holds only what the host
//! mounts. A `host:port` becomes a free port on loopback. Everything else runs as it is written.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};

use serde_json::Value;

use super::platform::Host;
use crate::support::{BINARY, free, get, until};

pub(super) struct Site {
    home: tempfile::TempDir,
    /// The topology that a host gets at its next start.
    pub(super) topology: String,
    pub(super) has_tls: bool,
    addresses: RefCell<BTreeMap<String, String>>,
    running: BTreeMap<String, Child>,
}

impl Site {
    pub(super) fn new(topology: String) -> Self {
        let has_tls = topology.parse::<toml::Table>().unwrap()["tls"].get("ca").is_some();
        let home = tempfile::tempdir().unwrap();
        Self { home, topology, has_tls, addresses: RefCell::default(), running: BTreeMap::new() }
    }

    /// A file in the operator's working directory.
    pub(super) fn file(&self, name: &str) -> PathBuf {
        self.home.path().join(name)
    }

    /// The real location of an absolute path on a host.
    pub(super) fn path(&self, host: &Host, path: &str) -> PathBuf {
        self.file(&format!("hosts/{}{path}", host.name))
    }

    /// The real address of a host's port.
    pub(super) fn address(&self, host: &str, port: u64) -> String {
        self.addresses.borrow_mut().entry(format!("{host}:{port}")).or_insert_with(free).clone()
    }

    fn translate(&self, host: &Host, word: &str) -> String {
        if word.starts_with('/') {
            return self.path(host, word).display().to_string();
        }
        if let Some((scheme, address)) = word.split_once("://") {
            assert!(address.contains(':'), "{word} needs a port to be moved to loopback");
            return format!("{scheme}://{}", self.translate(host, address));
        }
        let is_day_offset = word.starts_with(['+', '-']);
        let Some((name, port)) = word.split_once(':').filter(|_| !is_day_offset) else {
            return word.to_owned();
        };
        let name = if name == "0.0.0.0" { &host.name } else { name };
        let address = self.address(name, port.parse().unwrap());
        // paycore treats this spelling of loopback as a host name, and so requires --plaintext as
        // it would in a real deployment.
        if self.has_tls { address } else { address.replace("127.0.0.1", "127.1") }
    }

    /// Translates every string of a topology.
    pub(super) fn translate_topology(&self, host: &Host, topology: &str) -> String {
        let lines: Vec<&str> = topology.lines().filter(|line| !line.starts_with('#')).collect();
        let mut pieces: Vec<String> = lines.join("\n").split('"').map(str::to_owned).collect();
        for quoted in pieces.iter_mut().skip(1).step_by(2) {
            *quoted = self.translate(host, quoted);
        }
        pieces.join("\"")
    }

    /// The binary, in the operator's working directory.
    pub(super) fn paycore(&self) -> Command {
        let program = std::env::var_os("PAYCORE_TEST_BINARY").unwrap_or_else(|| BINARY.into());
        let mut command = Command::new(program);
        command.env_clear().env("HOME", self.home.path()).current_dir(self.home.path());
        command.stdin(Stdio::null());
        command
    }

    /// The binary on a host, with that host's files mounted.
    pub(super) fn command(&self, host: &Host, args: &[String]) -> Command {
        for volume in &host.volumes {
            fs::create_dir_all(self.path(host, volume)).unwrap();
        }
        for (source, target) in &host.files {
            let target = self.path(host, target);
            fs::create_dir_all(target.parent().unwrap()).unwrap();
            if source == "cluster.toml" {
                fs::write(target, self.translate_topology(host, &self.topology)).unwrap();
            } else if !target.exists() {
                fs::copy(self.file(source), target).unwrap_or_else(|why| panic!("{source}: {why}"));
            }
        }
        for path in args.iter().filter(|word| word.starts_with('/')) {
            let mut mounts = host.volumes.iter().chain(host.files.iter().map(|(_, to)| to));
            let is_mounted = mounts.any(|mount| Path::new(path).starts_with(mount));
            assert!(is_mounted, "{}: {path} is not mounted", host.name);
        }
        let mut command = self.paycore();
        // A container's root is read-only, so it has no usable /tmp.
        command.env("TMPDIR", self.path(host, "/tmp"));
        command.args(args.iter().map(|word| self.translate(host, word)));
        command.envs(host.environment.iter().map(|(name, to)| (name, self.translate(host, to))));
        command
    }

    pub(super) fn start(&mut self, host: &Host) {
        let path = self.file(&format!("{}.log", host.name));
        let log = File::options().create(true).append(true).open(path).unwrap();
        let mut command = self.command(host, &host.args);
        let child = command.stdout(log.try_clone().unwrap()).stderr(log).spawn().unwrap();
        assert!(self.running.insert(host.name.clone(), child).is_none());
    }

    /// Waits until a probe of a host's admin port succeeds. No process may exit meanwhile.
    pub(super) fn probe(&mut self, host: &Host, path: &str) {
        let admin = self.address(&host.name, 7400);
        until(&format!("{}{path}", host.name), || {
            for (name, child) in &mut self.running {
                assert_eq!(child.try_wait().unwrap(), None, "{name} has exited");
            }
            get(&admin, path).filter(|(status, _)| *status == 200)
        });
    }

    pub(super) fn exit_of(&mut self, host: &Host) -> ExitStatus {
        let child = self.running.get_mut(&host.name).unwrap();
        until("the process exits", || child.try_wait().unwrap())
    }

    /// Kills a host's process, if it has one, and deletes its volumes.
    pub(super) fn destroy(&mut self, host: &Host) {
        if let Some(mut child) = self.running.remove(&host.name) {
            child.kill().unwrap();
            child.wait().unwrap();
            fs::remove_dir_all(self.path(host, "/")).unwrap();
        }
    }
}

impl Drop for Site {
    fn drop(&mut self) {
        for (name, mut child) in std::mem::take(&mut self.running) {
            drop(child.kill());
            drop(child.wait());
            if std::thread::panicking() {
                let log = fs::read_to_string(self.file(&format!("{name}.log"))).unwrap_or_default();
                let lines: Vec<&str> = log.lines().collect();
                eprintln!("{name}:\n{}", lines[lines.len().saturating_sub(10)..].join("\n"));
            }
        }
    }
}

/// Runs a command that must succeed, and parses its output.
pub(super) fn json(command: &mut Command) -> Value {
    let output = command.args(["-o", "json"]).output().unwrap();
    assert!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr));
    serde_json::from_slice(&output.stdout).unwrap()
}
