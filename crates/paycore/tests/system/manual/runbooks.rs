//! Runs the section "Try it on one machine" of the pages on backups, as written. Only the topologies' ports differ.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use rustix::process::{Pid, Signal, kill_process_group};

use super::examples::checked;
use super::page::{Page, root};
use crate::support::{BINARY, free, until};

/// A shell, which is killed with the servers that it has started.
struct Shell(Child);

impl Drop for Shell {
    fn drop(&mut self) {
        let _ = kill_process_group(Pid::from_child(&self.0), Signal::KILL);
    }
}

fn run(name: &str) {
    let mut page = Page::read(name);
    let section = page.text.split("\n## ").find(|text| text.starts_with("Try it on one machine"));
    page.text = section.unwrap().to_owned();
    let blocks = page.split().1.into_iter().filter(|block| block.info == "sh");
    let script: Vec<_> = blocks.flat_map(|block| block.lines).map(checked).collect();

    let home = tempfile::tempdir().unwrap();
    let ports = (7_100..7_110).chain([7_200]);
    let addresses: BTreeMap<_, _> =
        ports.map(|port| (format!("127.0.0.1:{port}"), free())).collect();
    fs::create_dir(home.path().join("cluster-config")).unwrap();
    for file in ["cluster-config/dev-1.toml", "cluster-config/dev-3.toml"] {
        let text = fs::read_to_string(root().join(file)).unwrap();
        let text = addresses.iter().fold(text, |text, (old, new)| text.replace(old, new));
        fs::write(home.path().join(file), text).unwrap();
    }
    let log = fs::File::create(home.path().join("shell.log")).unwrap();
    let programs = Path::new(BINARY).parent().unwrap().display();
    let mut shell = Command::new("bash");
    shell.env_clear().env("HOME", home.path()).env("TMPDIR", home.path()).current_dir(home.path());
    shell.env("PATH", format!("{programs}:{}", std::env::var("PATH").unwrap()));
    shell.env("PAYCORE__CLIENT__ENDPOINT", format!("http://{}", addresses["127.0.0.1:7100"]));
    shell.env("PAYCORE__CLIENT__TIMEOUT_MS", "60000");
    shell.stdin(Stdio::null()).stdout(log.try_clone().unwrap()).stderr(log).process_group(0);
    let mut shell =
        Shell(shell.args(["-euxo", "pipefail", "-c", &script.join("\n")]).spawn().unwrap());
    let status = until(name, || shell.0.try_wait().unwrap());
    assert!(status.success(), "{}", fs::read_to_string(home.path().join("shell.log")).unwrap());
}

#[test]
fn a_backup_is_restored() {
    run("docs/backup.md");
}

#[test]
fn a_continuous_backup_is_restored_to_a_time() {
    run("docs/continuous-backup.md");
}

#[test]
fn a_cluster_is_recovered_from_one_disk() {
    run("docs/recovery.md");
}
