//! `paycore sandbox exam` against correct programs, and against programs with one mistake each.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, reason = "a test that panics has failed")]

use std::process::{Command, Output};

use serde_json::{Value, json};

use crate::support::{BINARY, Cluster, sample, until};

#[path = "../../../sdk/examples/exam.rs"]
#[allow(dead_code, reason = "the example's `main`")]
mod example;

/// Tells a test that the exam has started it as the Rust program, and how to send.
const SENDS: &str = "EXAM_PROGRAM_SENDS";

/// The faults that differ most: one request fails in its batch, a request is delayed, and the program is killed.
const SHORT: &str = "5,7,13";
const ALL: &str = "1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,19,20,21";

fn exam(home: &tempfile::TempDir, flags: &str, program: &[&str]) -> Command {
    // The tests may run under `nohup`.
    let mut command = Command::new("env");
    command.args(["--default-signal=HUP", BINARY]);
    command.env_clear().env("HOME", home.path()).env("TMPDIR", home.path());
    command.env("PATH", std::env::var("PATH").unwrap()).env("PYTHONDONTWRITEBYTECODE", "1");
    command.args(["sandbox", "exam"]).args(flags.split(' ')).arg("--").args(program);
    command
}

/// Returns the report, whose scenarios must agree with the exit code.
fn report(only: &str, program: &[&str]) -> Value {
    let home = tempfile::tempdir().unwrap();
    let Output { status, stdout, stderr } =
        exam(&home, &format!("--only {only} -o json"), program).output().unwrap();
    let error = String::from_utf8_lossy(&stderr);
    let report: Value = serde_json::from_slice(&stdout).expect(&error);
    let has_failed = rows(&report).iter().any(|row| row["result"] != "passed");
    assert_eq!(status.code(), Some(has_failed.into()), "{report:#}");
    assert_eq!(home.path().read_dir().unwrap().count(), 0, "the exam leaves nothing behind");
    report
}

fn rows(report: &Value) -> &[Value] {
    report["scenarios"].as_array().unwrap()
}

fn python(only: &str, client: &str, arguments: &[&str]) -> Value {
    let python = std::env::var("PAYCORE_TEST_PYTHON").unwrap();
    let script = format!("{}/tests/outside/exam/{client}.py", env!("CARGO_MANIFEST_DIR"));
    report(only, &[&[python.as_str(), &script], arguments].concat())
}

/// Runs the example in this test binary, which the exam starts as the test [`the_rust_sdk_passes`].
fn rust(only: &str, how: &str) -> Value {
    wrapped(only, r#"exec "$@""#, how)
}

#[track_caller]
fn assert_passes(report: &Value, only: &str, form: &str) {
    assert_eq!(report["summary"]["passed"], only.split(',').count(), "{report:#}");
    assert!(report.to_string().contains(&format!("transfer by {form}, key")), "{report:#}");
}

/// Checks the diagnosis of the order at which each scenario aims.
#[track_caller]
fn assert_diagnosis(report: &Value, verdict: &str, rule: &str) {
    for row in rows(report) {
        let name = row["name"].as_str().unwrap();
        let is_last = name.starts_with("rejection") || name == "two orders alike";
        let order = &row["orders"][if is_last { 2 } else { 1 }];
        let found = json!([row["result"], order["verdict"], order["rule"]["name"]]);
        assert_eq!(found, json!(["failed", verdict, rule]), "{row:#}");
    }
}

#[test]
fn the_rust_sdk_passes() {
    if let Ok(how) = std::env::var(SENDS) {
        let mut orders = example::read_orders().unwrap();
        if how.ends_with("+forgets") {
            let rekey = |(id, request): (String, client::Request)| {
                (id, request.with_key(client::new_key()))
            };
            orders = orders.into_iter().map(rekey).collect();
        }
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        let paying = example::pay(how.trim_end_matches("+forgets"), orders);
        return runtime.block_on(Box::pin(paying)).unwrap();
    }
    let only = if sample::is_full() { ALL } else { SHORT };
    for (how, form) in [("single", "gRPC"), ("batch", "gRPC batch"), ("session", "gRPC session")] {
        assert_passes(&rust(only, how), only, form);
    }
}

#[test]
fn a_forgotten_key_is_caught_inside_a_frame() {
    assert_diagnosis(&rust("13,14", "session+forgets"), "paid_twice", "stored_key");
}

/// The Rust program behind a shell script, in which it is `"$@"`.
fn wrapped(only: &str, script: &str, how: &str) -> Value {
    let (sends, binary) = (format!("{SENDS}={how}"), std::env::current_exe().unwrap());
    let test = ["--exact", "exam::the_rust_sdk_passes", "--nocapture", "--quiet"];
    let shell = ["sh", "-c", script, "sh", "env", &sends, binary.to_str().unwrap()];
    report(only, &[shell.as_slice(), &test].concat())
}

#[test]
fn the_kill_reaches_a_program_that_has_left_its_group_or_its_parent() {
    for script in [
        r#"env -i $(env | grep -E '^PAYCORE_(API|EXAM_GRPC)') timeout 60 "$@"; true"#,
        r#"setsid -f "$@" | cat"#,
    ] {
        assert_diagnosis(&wrapped("13", script, "single+forgets"), "paid_twice", "stored_key");
    }
}

#[test]
fn a_program_that_survives_the_kill_fails() {
    let script = r#"env -u PAYCORE_EXAM_START setsid -f timeout 20 "$@" | cat"#;
    let report = wrapped("13", script, "single+forgets");
    assert!(
        rows(&report)[0]["detail"].as_str().unwrap().contains("still heard from"),
        "{report:#}"
    );
}

#[test]
fn a_report_in_another_form_gets_a_hint() {
    let report = wrapped("1", r#""$@" | sed 's/ paid/: paid/'"#, "single");
    assert!(
        rows(&report)[0]["detail"].as_str().unwrap().contains("print exactly `ID paid`"),
        "{report:#}"
    );
    assert_eq!(report["summary"]["calls"], 6, "it is started twice");
}

#[test]
fn a_hangup_leaves_nothing_behind() {
    let home = tempfile::tempdir().unwrap();
    let output =
        exam(&home, "--only 1", &["sh", "-c", "kill -HUP $PPID; sleep 9"]).output().unwrap();
    assert!(String::from_utf8_lossy(&output.stderr).contains("interrupted"), "{output:?}");
    assert_eq!(home.path().read_dir().unwrap().count(), 0);
}

#[test]
fn a_program_that_pays_nothing_fails() {
    let idle = report("1,2", &["sh", "-c", "echo no configuration >&2"]);
    assert_diagnosis(&idle, "never_paid", "pay_as_ordered");
    assert_eq!(rows(&idle).len(), 1, "the exam stops");
    assert_eq!(rows(&idle)[0]["output"], json!(["no configuration"]));

    let home = tempfile::tempdir().unwrap();
    let liar = ["sh", "-c", "while read -r id rest; do echo $id paid; done"];
    let output = exam(&home, "--only 3", &liar).output().unwrap();
    let table = String::from_utf8(output.stdout).unwrap();
    assert!(table.contains("order-3b was reported wrongly: ordered 8800, debited 0"), "{table}");
    assert!(table.contains("0 of 1 passed, and 20 were not played; 3 of 3 orders"), "{table}");
    assert_eq!(output.status.code(), Some(1));
}

#[test]
fn a_program_whose_payments_escape_the_faults_fails() {
    let script = format!(
        r#"while read -r id payer payee amount currency; do
            printf 'debit,credit,amount\n%s,%s,%d.%02d\n' $payer $payee $((amount / 100)) $((amount % 100)) > $PAYCORE_EXAM_STATE/legs.csv
            HOME=$PAYCORE_EXAM_STATE {BINARY} multi-transfer --currency CNY --legs $PAYCORE_EXAM_STATE/legs.csv --endpoint $PAYCORE_EXAM_GRPC >&2 && echo $id paid
        done"#
    );
    let report = report("3", &["sh", "-c", &script]);
    assert_eq!(report["summary"]["failures"], 0, "{report:#}");
    assert!(rows(&report)[0]["detail"].as_str().unwrap().starts_with("nothing was tested"));
    assert_eq!(report["summary"]["passed"], 0);
}

#[test]
fn the_program_ends_with_a_killed_exam() {
    let home = tempfile::tempdir().unwrap();
    let program = ["sh", "-c", "sleep 300 & echo $! > $HOME/pid; wait"];
    let mut exam = exam(&home, "--only 1 -o json", &program).spawn().unwrap();
    let pid: u32 = until("the program starts", || {
        std::fs::read_to_string(home.path().join("pid")).ok()?.trim().parse().ok()
    });
    exam.kill().unwrap();
    exam.wait().unwrap();
    // A zombie has no command line.
    let runs = || std::fs::read(format!("/proc/{pid}/cmdline")).is_ok_and(|line| !line.is_empty());
    until("the program's child ends", || (!runs()).then_some(()));
}

#[test]
#[ignore = "needs Python; run by `make ignored`"]
fn each_usual_mistake_gets_its_diagnosis() {
    for (client, short, all, verdict, rule) in [
        ("new_key", "3", "3,4,5,6,7,11,12", "paid_twice", "same_key"),
        ("key_in_memory", "13", "13,14", "paid_twice", "stored_key"),
        ("timeout_as_refusal", "4", "4", "reported_wrongly", "unknown_is_not_failed"),
        ("not_found_as_unpaid", "7", "7", "paid_twice", "not_found_is_not_final"),
        ("retried_rejection", "9", "9,10", "retried_for_ever", "rejection_is_final"),
    ] {
        let only = if sample::is_full() { all } else { short };
        assert_diagnosis(&python(only, client, &[]), verdict, rule);
    }
}

#[test]
#[ignore = "needs Python; run by `make ignored`"]
fn guessing_and_giving_up_are_caught() {
    let short = [
        ("done_before_sending", "15", "reported_wrongly", "done_after_answer"),
        ("unknown_as_paid", "16", "reported_wrongly", "unknown_is_not_paid"),
        ("key_from_content", "17", "never_paid", "key_per_order"),
        ("gives_up", "21", "reported_wrongly", "retry_refusals"),
    ];
    let rest = [
        ("server_error_as_rejection", "18", "reported_wrongly", "unknown_is_not_failed"),
        ("refused_as_rejection", "19", "reported_wrongly", "unknown_is_not_failed"),
        ("new_key_if_refused", "19", "paid_twice", "same_key"),
        ("timeout_as_paid", "20", "reported_wrongly", "unknown_is_not_paid"),
        ("new_key_after_30_s", "21", "paid_twice", "same_key"),
    ];
    for (mistake, only, verdict, rule) in
        short.iter().chain(rest.iter().filter(|_| sample::is_full()))
    {
        assert_diagnosis(&python(only, "guesses", &[mistake]), verdict, rule);
    }
    let report = python("9", "guesses", &["new_key_if_rejected"]);
    let order = &rows(&report)[0]["orders"][2];
    assert_eq!(order["verdict"], "correct");
    assert!(order["note"].as_str().unwrap().contains("new key after its rejection"));
}

#[test]
#[ignore = "needs Python with grpcio; run by `make full`"]
fn a_compressed_call_shows_the_gateways_refusal() {
    let report = python("1", "grpc_retries", &["{}", "gzip"]);
    assert!(
        rows(&report)[0]["orders"][0]["history"].to_string().contains("UNIMPLEMENTED"),
        "{report:#}"
    );
}

#[test]
#[ignore = "needs Python; run by `make ignored`"]
fn lookups_and_http_batches_pass() {
    let only = if sample::is_full() { ALL } else { "7,10" };
    assert_passes(&python(only, "careful", &[]), only, "HTTP");
    assert_passes(&python(only, "one_batch", &[]), only, "HTTP batch");
}

#[test]
#[ignore = "needs Python with grpcio; run by `make full`"]
fn the_manuals_grpc_configuration_retries_by_itself() {
    let (_, rest) = include_str!("../../../../docs/grpc.md").split_once("```json").unwrap();
    let (config, _) = rest.split_once("```").unwrap();
    let only = "2,3,6,8,9,11,12";
    let report = python(only, "grpc_retries", &[config]);
    assert_passes(&report, only, "gRPC");
    assert!(!report.to_string().contains("the program starts again"), "{report:#}");
}

#[test]
fn only_a_whole_passed_exam_keeps_the_sandbox_gate_met() {
    let cluster = Cluster::builder().nodes(1).start();
    cluster.json("account open --currency CNY --alias acc_shop");
    cluster.json(
        "service apply acc_shop bikes --mode use-first --threshold 0 --risk-cap 9 --currency CNY",
    );
    cluster.json("service waive acc_shop/bikes --to sandbox");
    let write = |name: &str, report: &Value| {
        let path = cluster.home.path().join(name);
        std::fs::write(&path, report.to_string()).unwrap();
        path.display().to_string()
    };
    let run = write("run.json", &json!({"summary": {"passed": 30, "calls": 200, "failures": 0}}));
    let record =
        |exam: &str| format!("service record-sandbox acc_shop/bikes --report {run} --exam {exam}");
    assert_eq!(cluster.run(&record(&run)).0, 64, "a receiver's report is no exam");

    let mut exam = rust("1", "single");
    let gate = &cluster.json(&record(&write("part.json", &exam)))["sandbox"];
    assert_eq!(json!([gate["passed"], gate["calls"], gate["gate_met"]]), json!([10, 203, false]));
    let (_, refusal) = cluster.refused("service promote acc_shop/bikes");
    assert!(refusal.contains("SANDBOX_GATE_NOT_MET") && refusal.contains("--exam"), "{refusal}");

    exam["summary"]["passed"] = 21.into();
    cluster.json(&record(&write("whole.json", &exam)));
    assert_eq!(cluster.json("service promote acc_shop/bikes")["stage"], "gray");
}
