//! `paycore sandbox adapter` against the example adapter, and against copies of it with one mistake each.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, reason = "a test that panics has failed")]

use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};

use serde_json::Value;

use crate::script::Script;
use crate::support::{Cluster, free, sample, until};

const EXAMPLE: &str = include_str!("../../../../examples/adapter.py");

const AT_ONCE: &str = "--files-at-once";

/// Waits until the test has started the adapter again.
const RESTART: &str = "touch restart; while [ -e restart ]; do sleep 0.05; done";

/// A replacement in the example, the first scenario that it fails, and a part of the diagnosis.
type Mistake = (&'static str, &'static str, &'static str, &'static str);

const MISTAKES: [Mistake; 18] = [
    (
        "for (number,) in stored:",
        "for (number,) in select('SELECT id FROM payments WHERE reference = ? AND ?', payment['reference'], now_ms() < payment['valid_until_ms']) or stored:",
        "a repeated reference",
        "paid more than once",
    ),
    (
        "if at_ms >= payment[\"valid_until_ms\"]:",
        "if False:",
        "a late payment",
        "after its `valid_until_ms`",
    ),
    (
        "abs(time.time() - int(sent)) <= CLOCK_SKEW_S_MAX",
        "True",
        "forged requests",
        "signed an hour ago",
    ),
    ("return epoch < highest_epoch(cluster)", "return False", "the fence", "would go on paying"),
    ("WHERE id > ? AND", "WHERE id > ? + 1 AND", "the list", "the list lacks"),
    ("WHERE at_ms >= ?", "WHERE NOT is_debit AND at_ms >= ?", "the daily file", "lacks from_rep_"),
    (
        "bank = Bank()",
        "bank = Bank(); options.create or database.executescript('DELETE FROM payments')",
        "a restart",
        "keep the table on disk",
    ),
    (
        "\"status\": status_of(row)}",
        "\"status\": \"PAID\"}",
        "unfinished payments",
        "as PAID, but it is DECLINED",
    ),
    (
        "ORDER BY id",
        "AND status != 'PROCESSING' ORDER BY id",
        "unfinished payments",
        "which was PROCESSING",
    ),
    ("cluster IS NULL AND ?", "0 AND ?", "unnamed payments", "the list lacks"),
    ("WHERE fences_unnamed", "WHERE 0", "unnamed payments", "would go on paying"),
    (
        "payment | origin\n",
        "payment | origin\n    if now_ms() >= payment['valid_until_ms']: return 200, {'reference': payment['reference'], 'status': 'DECLINED'}\n",
        "a repeated reference",
        "look the reference up before the time",
    ),
    (
        "if not is_mac(shown, \"origin\", nonce, cluster, epoch, note):",
        "if False:",
        "forged requests",
        "Paycore-Origin was changed",
    ),
    (
        "if note == \"-\" else note}",
        "if note == \"-\" else note[:255]}",
        "the list",
        "another `note`",
    ),
    (
        "FROM restores WHERE cluster = ?\", (cluster,)",
        "FROM restores\", ()",
        "the fence",
        "each cluster apart",
    ),
    (
        "max(highest_epoch(cluster), asked[\"known_epoch\"])",
        "highest_epoch(cluster)",
        "the fence",
        "`known_epoch`",
    ),
    (
        "through_ms = min(end_ms, now_ms())",
        "through_ms = end_ms + hour_ms",
        "the daily file",
        "lies ahead",
    ),
    (
        "case \"POST\", [\"recoveries\"]:",
        "case \"POST\", [\"other\"]:",
        "the list",
        "lacks this request",
    ),
];

/// An adapter in the directory of a cluster that need not run.
struct Adapter<'a> {
    cluster: &'a Cluster,
    address: String,
    arguments: Vec<String>,
    process: Child,
}

impl<'a> Adapter<'a> {
    fn start(cluster: &'a Cluster, source: &str, flags: &str) -> Self {
        if !cluster.home.path().join("adapter.db").exists() {
            assert!(
                python(cluster)
                    .args(["-c", source, "bank.secret", "--create"])
                    .status()
                    .unwrap()
                    .success()
            );
        }
        let address = free();
        let arguments = ["-c", source, "bank.secret", address.rsplit(':').next().unwrap()];
        let arguments: Vec<_> =
            arguments.into_iter().chain(flags.split_whitespace()).map(str::to_owned).collect();
        Self { cluster, process: Self::spawn(cluster, &arguments), address, arguments }
    }

    fn spawn(cluster: &Cluster, arguments: &[String]) -> Child {
        let mut process = python(cluster).args(arguments).stdout(Stdio::piped()).spawn().unwrap();
        BufReader::new(process.stdout.as_mut().unwrap()).lines().next().unwrap().unwrap();
        process
    }

    fn kill(&mut self) {
        drop(self.process.kill());
        drop(self.process.wait());
    }

    /// The exit code, and the scenarios that have not passed.
    fn check(&mut self) -> (i32, Vec<Value>) {
        let words = format!(
            "sandbox adapter {} --secret bank.secret --disposable --unnamed fence -o json",
            self.address
        );
        let mut command = self.cluster.command(&words);
        command.args(["--restart", RESTART]).env("PATH", std::env::var_os("PATH").unwrap());
        let mut check = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        let asked = self.cluster.home.path().join("restart");
        until("the check ends", || {
            if asked.exists() {
                self.kill();
                self.process = Self::spawn(self.cluster, &self.arguments);
                std::fs::remove_file(&asked).unwrap();
            }
            check.try_wait().unwrap()
        });
        let output = check.wait_with_output().unwrap();
        let error = String::from_utf8(output.stderr).unwrap();
        let report: Value = serde_json::from_slice(&output.stdout).expect(&error);
        let rows = report["scenarios"].as_array().unwrap().iter();
        (
            output.status.code().unwrap(),
            rows.filter(|it| it["result"] != "passed").cloned().collect(),
        )
    }
}

impl Drop for Adapter<'_> {
    fn drop(&mut self) {
        self.kill();
    }
}

fn python(cluster: &Cluster) -> Command {
    let mut python = Command::new(std::env::var("PAYCORE_TEST_PYTHON").unwrap());
    python.current_dir(&cluster.home).stderr(Stdio::null());
    python
}

fn home() -> Cluster {
    Cluster::builder().secret("bank.secret").build()
}

#[test]
fn the_example_passes_and_a_file_that_is_not_due_is_not_called_passed() {
    let home = home();
    let (code, _, err) = home.run(&format!("sandbox adapter {} --secret bank.secret", free()));
    assert!(code == 64 && err.contains("--disposable"), "{err}");
    let (code, rows) = Adapter::start(&home, EXAMPLE, "").check();
    assert!(code == 2 && rows.len() == 1, "{rows:?}");
    assert!(rows[0]["name"] == "the daily file" && rows[0]["result"] == "partial", "{rows:?}");

    // The next run also looks for the first one's payments.
    assert_eq!(Adapter::start(&home, EXAMPLE, AT_ONCE).check(), (0, Vec::new()));

    std::fs::remove_file(home.home.path().join("adapter.db")).unwrap();
    let started = python(&home)
        .args(["-c", EXAMPLE, "bank.secret", "0"])
        .stderr(Stdio::piped())
        .output()
        .unwrap();
    assert!(String::from_utf8_lossy(&started.stderr).contains("adapter.db is missing"));
    let (code, rows) = Adapter::start(&home, EXAMPLE, AT_ONCE).check();
    assert!(code == 1 && rows[0]["detail"].as_str().unwrap().contains("a lost table"), "{rows:?}");
}

#[test]
fn each_mistake_fails_with_its_diagnosis() {
    for (old, new, scenario, diagnosis) in MISTAKES.into_iter().take(sample::size(7, usize::MAX)) {
        assert_eq!(EXAMPLE.matches(old).count(), 1, "{old}");
        let (code, rows) = Adapter::start(&home(), &EXAMPLE.replace(old, new), AT_ONCE).check();
        assert!(code == 1 && rows[0]["name"] == scenario, "{new}: {rows:?}");
        assert!(rows[0]["detail"].as_str().unwrap().contains(diagnosis), "{new}: {rows:?}");
    }
}

#[test]
fn a_cluster_pays_through_the_example_before_and_after_a_check() {
    let home = home();
    let mut adapter = Adapter::start(&home, EXAMPLE, AT_ONCE);
    let bank = format!(
        "[[banks]]\nname = 'acme'\nnumber = 1\naddress = '{}'\nsecret = 'bank.secret'\n",
        adapter.address
    );
    let cluster = Cluster::builder().secret("bank.secret").config(&bank).start();
    cluster.introduced();
    let steps = r#"
first $me = accounts {"currency_code": "CNY"}
first $card = $me/cards {"bank": "acme", "number": "6200000000000005"}
top-up $card:top-up {"amount": ¥5}
last $me /available/amount 1000"#;
    let mut script = Script::new(&cluster.http);
    script.run(steps, "first").and_then(|()| script.run(steps, "top-up")).unwrap();
    assert_eq!(adapter.check(), (0, Vec::new()));
    script.run(steps, "top-up").and_then(|()| script.run(steps, "last")).unwrap();
}
