//! What a new user meets first: help, completions, man pages, plain command names, aliases and pipes.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    reason = "a test that cannot go on has failed"
)]

use std::io::{PipeWriter, Read as _};
use std::process::{Command, Stdio};
use std::sync::Arc;

use rustix::process::{Pid, Signal, kill_process};

use crate::cli::Shell;
use crate::support::{Cluster, Shared, free, get, until};

#[test]
fn help_lists_every_command_once_under_a_heading() {
    let shell = Shell::new();
    let (code, help, _) = shell.run("help");
    assert_eq!((code, &help), (0, &shell.run("--help").1));
    assert!(help.contains("\nAccounts:\n  account "), "{help}");
    assert_eq!(shell.run("help account open"), shell.run("account open --help"));
    assert_eq!(shell.run("help nonsense").0, 64);

    // The man page lists the commands without knowing about groups.
    let page = shell.run("man").1.replace("\\-", "-");
    let names = page.lines().filter_map(|line| line.strip_prefix("paycore-")?.strip_suffix("(1)"));
    let names: Vec<_> = names.collect();
    assert!(names.len() > 37, "{page}");
    for name in names {
        assert_eq!(help.matches(&format!("\n  {name}  ")).count(), 1, "{name}\n{help}");
    }
}

#[test]
fn completion_scripts_cover_nested_commands_and_flags() {
    let shell = Shell::new();
    for name in ["bash", "zsh", "fish", "elvish", "powershell"] {
        let (code, script, err) = shell.run(&format!("completions {name}"));
        assert_eq!(code, 0, "{name}: {err}");
        assert!(script.contains("stop-autopay") && script.contains("restore-id"), "{name}");
    }
}

#[test]
#[ignore = "needs bash"]
fn bash_completes_a_flag_of_a_nested_command() {
    let shell = Shell::new();
    let ask = "COMP_WORDS=(paycore card top-up --idem); COMP_CWORD=3\n\
               _paycore paycore --idem top-up; echo \"${COMPREPLY[@]}\"";
    let script = shell.file("complete.bash", &(shell.run("completions bash").1 + ask));
    let output = Command::new("bash").arg(script).output().unwrap();
    assert_eq!(String::from_utf8(output.stdout).unwrap(), "--idempotency-key\n");
}

#[test]
fn man_pages_are_written_for_nested_commands() {
    let shell = Shell::new();
    shell.file("file", "");
    assert_eq!(shell.run("man --out share/man1").0, 0);
    let page = shell.path("share/man1/paycore-account-open.1");
    let page = std::fs::read_to_string(page).unwrap().replace("\\-", "-");
    assert!(page.contains(".TH paycore-account-open 1") && page.contains("--opening"), "{page}");
    let (code, _, err) = shell.run("man --out file");
    assert!(code == 74 && err.contains("--out file"), "{code}: {err}");
}

#[test]
fn plain_flag_names_mean_the_same_as_the_released_ones() {
    let shell = Shell::new();
    for (words, plain, released) in [
        ("bench transfer-uniform --api smoke", "--api", "--door"),
        ("cluster restore b --node 1 --data d --restore-id smoke", "--restore-id", "--birth"),
    ] {
        let refusal = shell.run(words);
        assert!(refusal.2.contains("invalid value 'smoke'"), "{refusal:?}");
        assert_eq!(refusal, shell.run(&words.replace(plain, released)));
    }
}

#[test]
fn customer_commands_send_the_same_requests_as_their_card_spellings() {
    let cluster = start();
    for (key, words) in [
        ("a", "identity acc_lin --class 2 --name-checked"),
        ("b", "level acc_lin 3"),
        ("c", "limit acc_lin 77.00"),
    ] {
        let send = |parent| cluster.json(&format!("{parent} {words} --idempotency-key {key}"));
        assert_eq!(send("customer")["replayed"], false, "{words}");
        assert_eq!(send("card")["replayed"], true, "{words}");
    }
    let shown = cluster.run("customer show acc_lin").1;
    assert!(["class 2", "level 3", "77.00"].iter().all(|fact| shown.contains(fact)), "{shown}");
}

#[test]
fn an_alias_given_at_opening_works_over_http_and_is_never_moved() {
    let cluster = start_alone();
    let open = "account open --currency CNY --alias acc_chen --idempotency-key chen";
    let opened = cluster.json(open);
    let id = opened["account"].as_str().unwrap();
    let over_http = || get(&cluster.http, "/v1/accounts/acc_chen").unwrap().1;
    assert!(over_http().contains(id), "{}", over_http());
    assert_eq!(opened["alias_scope"], "cluster");
    assert_eq!(cluster.json(open)["alias_scope"], "cluster", "a retry");

    // Another user's context may use a taken name, or one that the cluster cannot store.
    for (alias, cause) in [("acc_chen", "another account"), ("chen", "acc_")] {
        let words = format!("account open --currency CNY --alias {alias} -q -o jsonl");
        let other = cluster.home.path().join("other.toml");
        let output = cluster.command(&words).env("PAYCORE_CONTEXT", other).output().unwrap();
        let [out, err] =
            [output.stdout, output.stderr].map(|text| String::from_utf8(text).unwrap());
        assert!(output.status.success() && out.contains(r#""alias_scope":"local""#), "{out}{err}");
        assert!(err.contains("only on this machine") && err.contains(cause), "{err}");
    }
    assert!(over_http().contains(id), "{}", over_http());

    assert_eq!(cluster.run("alias put acc_chen acc_chen").2, "");
    let mut balance = cluster.command("balance acc_chen");
    balance.env("PAYCORE_CONTEXT", cluster.home.path().join("other.toml"));
    assert_eq!(balance.output().unwrap().status.code(), Some(2), "the other user's is ambiguous");

    cluster.json("alias drop acc_chen");
    cluster.json("alias put acc_chen acc_lin");
    assert!(cluster.json(open)["alias"].is_null(), "a late retry");
    assert_eq!(cluster.json("balance acc_chen")["balance"]["amount"], 500);
}

#[test]
fn a_closed_pipe_ends_output_quietly_and_hides_no_failure() {
    let cluster = start();
    let run = |words: &str| {
        let mut command = cluster.command(words);
        let mut child = command.stdout(closed_pipe()).stderr(Stdio::piped()).spawn().unwrap();
        let status = until(words, || child.try_wait().unwrap());
        let mut err = String::new();
        child.stderr.take().unwrap().read_to_string(&mut err).unwrap();
        (status.code(), err)
    };
    for words in [
        "bill download acc_lin 2025-01-01",
        "help",
        "completions bash",
        "man",
        "config show",
        "statement acc_lin -o jsonl",
        "read-all -o json",
        "audit --every 1s --for 1h",
        "event watch acc_lin",
        "cluster status --topology cluster.toml",
    ] {
        assert_eq!(run(words), (Some(0), String::new()), "{words}");
    }
    assert_eq!(run("config validate cluster.toml missing.toml").0, Some(78));
}

#[test]
fn a_server_outlives_the_reader_of_its_log() {
    let cluster = start();
    let (grpc, http) = (free(), free());
    let words =
        format!("gateway --topology cluster.toml --listen {grpc} --http {http} --admin {}", free());
    let mut gateway = cluster.command(&words).stderr(closed_pipe()).spawn().unwrap();
    until("the gateway serves", || {
        assert_eq!(gateway.try_wait().unwrap(), None);
        get(&http, "/v1/accounts/acc_lin")
    });
    kill_process(Pid::from_child(&gateway), Signal::TERM).unwrap();
    assert!(gateway.wait().unwrap().success());
}

/// A shared one-node cluster with the account `acc_lin`.
fn start() -> Arc<Cluster> {
    static SHARED: Shared = Shared::new();
    SHARED.get(start_alone)
}

fn start_alone() -> Cluster {
    let cluster = Cluster::builder().start();
    let open = "account open --currency CNY --opening 5 --alias acc_lin --idempotency-key lin";
    until("the cluster opens an account", || (cluster.run(open).0 == 0).then_some(()));
    cluster
}

fn closed_pipe() -> PipeWriter {
    let (_reader, writer) = std::io::pipe().unwrap();
    writer
}
