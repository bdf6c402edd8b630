//! `paycore sandbox run` against sound and faulty receivers.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, reason = "a test that panics has failed")]

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, Command, Output, Stdio};

use serde_json::Value;

use crate::support::receiver::Receiver;
use crate::support::{BINARY, Cluster};

/// The scenarios that need deduplication or signature checks, and their neighbours.
const SENSITIVE: &str = "--only 3,4,5,6,7,8,28";

fn sandbox(home: &Path, words: &str) -> Output {
    let mut command = Command::new(BINARY);
    command.env_clear().env("HOME", home).env("TMPDIR", home).current_dir(home);
    command.arg("sandbox").args(words.split_whitespace()).output().unwrap()
}

/// Checks that exactly these scenarios fail, and returns the report.
fn run(home: &Path, url: &str, flags: &str, failing: &[u64]) -> Value {
    let output = sandbox(home, &format!("run {url} {flags} -o json"));
    let error = String::from_utf8(output.stderr).unwrap();
    let report: Value = serde_json::from_slice(&output.stdout).expect(&error);
    for row in report["scenarios"].as_array().unwrap() {
        let fails = failing.contains(&row["number"].as_u64().unwrap());
        assert_eq!(row["result"], if fails { "failed" } else { "passed" }, "{row}");
        assert_eq!(error.contains(row["name"].as_str().unwrap()), fails, "{error}");
        assert_ne!(row["calls"], 0, "{row}");
    }
    assert_eq!(report["summary"]["failures"], failing.len());
    assert_eq!(output.status.code(), Some((!failing.is_empty()).into()));
    report
}

struct Python(Child);

impl Drop for Python {
    fn drop(&mut self) {
        drop(self.0.kill());
        drop(self.0.wait());
    }
}

/// Runs against the example receiver, after a replacement in its source.
fn run_example(old: &str, new: &str, flags: &str, failing: &[u64]) -> Value {
    let home = tempfile::tempdir().unwrap();
    let keys = String::from_utf8(sandbox(home.path(), "keys").stdout).unwrap();
    let source = include_str!("../../../../examples/receiver.py").replacen(old, new, 1);
    let mut python = Command::new(std::env::var("PAYCORE_TEST_PYTHON").unwrap());
    python.args(["-c", &source, "0"]).envs(keys.lines().filter_map(|line| line.split_once('=')));
    python.current_dir(home.path()).stdout(Stdio::piped()).stderr(Stdio::null());
    let mut python = Python(python.spawn().unwrap());
    let line = BufReader::new(python.0.stdout.as_mut().unwrap()).lines().next().unwrap().unwrap();
    run(home.path(), line.trim_start_matches("listening on "), flags, failing)
}

#[test]
fn a_receiver_that_accepts_everything_fails_five_scenarios() {
    let (home, receiver) = (tempfile::tempdir().unwrap(), Receiver::start(|_, _| 200));
    assert!(sandbox(home.path(), "keys").status.success());
    let report = run(
        home.path(),
        &receiver.url,
        &format!("{SENSITIVE} --header X-Token:t0"),
        &[3, 6, 7, 8, 28],
    );
    assert_eq!(report["summary"]["passed"], 2);
    assert!(receiver.messages().iter().all(|message| message.headers["x-token"] == "t0"));
    assert_eq!(home.path().read_dir().unwrap().count(), 1, "only the secret is left");
}

#[test]
#[ignore = "needs Python with standardwebhooks and cryptography; run by `make full`"]
fn the_example_receiver_passes_all_scenarios_and_the_gate() {
    let report = run_example("", "", "", &[]);
    assert_eq!(report["summary"]["passed"], 30);

    let cluster = Cluster::builder().start();
    let file = cluster.home.path().join("run.json");
    std::fs::write(&file, report.to_string()).unwrap();
    cluster.json("account open --currency CNY --alias acc_shop");
    cluster.json(
        "service apply acc_shop bikes --mode use-first --threshold 0 --risk-cap 9 --currency CNY",
    );
    cluster.json("service waive acc_shop/bikes --to sandbox");
    cluster.json(&format!("service record-sandbox acc_shop/bikes --report {}", file.display()));
    assert_eq!(cluster.json("service promote acc_shop/bikes")["stage"], "gray");
}

#[test]
#[ignore = "needs Python with standardwebhooks and cryptography; run by `make full`"]
fn each_missing_check_fails_its_own_scenarios() {
    run_example(" PRIMARY KEY", "", SENSITIVE, &[3, 7, 28]);
    run_example("webhook.verify(body, dict(self.headers))", "pass", SENSITIVE, &[6, 8]);
}
