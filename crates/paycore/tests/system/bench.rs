//! `bench` and `verify` on real processes: nodes and a gateway that are killed while money moves.

use std::path::Path;
use std::process::{Command, Output, Stdio};

use serde_json::Value;

use crate::support::sim::BankSim;
use crate::support::{Cluster, free, sample, until};

fn paycore(home: &Path, args: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_paycore"));
    // Ignore the user's settings.
    command.env("HOME", home).env_remove("XDG_CONFIG_HOME").env_remove("PAYCORE_CONTEXT");
    // Never open a real browser.
    command.env("BROWSER", home.join("no-browser"));
    command.args(args);
    command
}

fn run(home: &Path, args: &[&str]) -> Output {
    paycore(home, args).output().expect("the binary runs")
}

fn errors(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

/// The number of facts that a check examined. `claim` is a prefix of its claim.
fn facts(summary: &Value, claim: &str) -> u64 {
    let checks = summary.pointer("/verdict/checks").and_then(Value::as_array);
    let found = checks.into_iter().flatten().find(|check| {
        check.get("claim").and_then(Value::as_str).is_some_and(|its| its.starts_with(claim))
    });
    found.and_then(|check| check.get("facts")?.as_u64()).expect(claim)
}

#[test]
fn a_leader_and_a_gateway_killed_under_load_lose_nothing() {
    let home = tempfile::tempdir().unwrap();
    let out = home.path().join("run");
    let dir = out.to_str().unwrap();
    let load = ["bench", "transfer-hot", "--spawn", "3", "--duration", "8s", "--accounts", "100"];
    let rest =
        ["--batch", "50", "--chaos", "leader-kill@1s,gateway-kill@5s", "--seed", "7", "--out", dir];
    let output = run(home.path(), &[&load[..], &rest[..], &["-o", "json"]].concat());
    assert_eq!(output.status.code(), Some(0), "{}", errors(&output));

    let summary: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(summary["verdict"]["ok"], true);
    assert!(summary["posted"].as_u64().unwrap() > 100, "{summary}");
    for fault in summary["faults"].as_array().unwrap() {
        let victim = &fault["victims"][0];
        assert!(
            victim["new_pid"].is_u64() && victim["new_pid"] != victim["pid"],
            "it bit: {fault}"
        );
    }
    assert!(facts(&summary, "replicas at the same entry") <= 2, "two beside the first");
    let leaders = summary["leaders"].as_array().unwrap();
    assert!(leaders.len() > 1, "another node led: {leaders:?}");
    for process in ["n1", "n2", "n3"] {
        assert!(summary["rss_bytes_max"][process].as_u64().unwrap() > 0);
        assert!(summary["disk_bytes"][process].as_u64().unwrap() > 0);
    }
    for process in ["bench", "gateway", "n1", "n2", "n3"] {
        assert!(summary["cpu_s"][process].is_f64());
    }
    let stages = summary["stages"].as_array().unwrap();
    let stages: Vec<&str> = stages.iter().map(|stage| stage["name"].as_str().unwrap()).collect();
    assert_eq!(stages.join(" "), "gateway leader queue propose commit fsync apply reply");

    let transcript = std::fs::read_to_string(out.join("console.log")).unwrap();
    assert_eq!(transcript.contains("not optimised"), cfg!(debug_assertions), "{transcript}");

    let again = run(home.path(), &["verify", dir]);
    assert_eq!(again.status.code(), Some(0), "{}", errors(&again));
    let history = std::fs::read_to_string(out.join("history.jsonl")).unwrap();
    let forged = history.replacen("\"type\":\"ok\"", "\"type\":\"fail\"", 1);
    std::fs::write(out.join("history.jsonl"), forged).unwrap();
    assert_eq!(run(home.path(), &["verify", dir]).status.code(), Some(1), "refused, and done");
    std::fs::write(out.join("history.jsonl"), "no history").unwrap();
    assert_eq!(run(home.path(), &["verify", dir]).status.code(), Some(255));
}

#[test]
#[ignore = "slow; run by `make full`"]
fn a_rush_for_envelopes_outlives_its_leader() {
    let home = tempfile::tempdir().unwrap();
    let out = home.path().join("run");
    let dir = out.to_str().unwrap();
    let duration = sample::size("5s", "8s");
    let load = ["bench", "envelope-rush", "--spawn", "3", "--shards", "2", "--duration", duration];
    // With so few shares, most claims come too late however slow the machine is.
    let rush = ["--shares", "2", "--claims", "5", "--views", "2", "--accounts", "400"];
    let rest = ["--connections", "8", "--chaos", "leader-kill@2s", "--out", dir, "-o", "json"];
    let output = run(home.path(), &[&load[..], &rush[..], &rest[..]].concat());
    assert_eq!(output.status.code(), Some(0), "{}", errors(&output));

    let summary: Value = serde_json::from_slice(&output.stdout).unwrap();
    let number = |value: &Value| value.as_u64().unwrap();
    let (paid, late) = (number(&summary["posted"]), number(&summary["rejected"]["ENVELOPE_EMPTY"]));
    assert!(paid > 100 && late > 2 * paid, "{summary}");
    assert_eq!(number(&summary["requests"]), paid + late);
    assert!(number(&summary["views"]) >= 2 * paid);
    assert!(facts(&summary, "order changes and events match") > 100);
    let yuan = |place: &str| number(&summary["conservation"][0][place]);
    assert!(yuan("orders") > 0, "envelopes are sent ahead of their claims: {summary}");
    assert_eq!(yuan("customers") + yuan("orders") + yuan("under_way"), yuan("opening"));
    let page = std::fs::read_to_string(out.join("report.html")).unwrap();
    assert!(page.contains("\"share_sizes_expected\":[") && page.contains("\"applied\":[{"));
    assert!(summary["faults"][0]["victims"][0]["new_pid"].is_u64(), "the fault took effect");

    let transcript = std::fs::read_to_string(out.join("console.log")).unwrap();
    assert_eq!(transcript.contains("not optimised"), cfg!(debug_assertions), "{transcript}");

    let again = run(home.path(), &["verify", dir]);
    assert_eq!(again.status.code(), Some(0), "{}", errors(&again));
    // Forge the history: one claim reports ten times its real share.
    let history = std::fs::read_to_string(out.join("history.jsonl")).unwrap();
    let told = history.find("\"type\":\"ok\"").unwrap();
    let amount = told + history[told..].find("\"amount\":").unwrap();
    let end = amount + history[amount..].find([',', '}']).unwrap();
    let forged = format!("{}0{}", &history[..end], &history[end..]);
    std::fs::write(out.join("history.jsonl"), forged).unwrap();
    assert_eq!(run(home.path(), &["verify", dir]).status.code(), Some(1));
}

#[test]
#[ignore = "slow; run by `make full`"]
fn checkouts_offers_and_repayments_are_judged_by_what_became_of_them() {
    let home = tempfile::tempdir().unwrap();
    let number = |value: &Value| value.as_u64().unwrap();
    let workloads = [
        ("checkout", "leader-kill@500ms,gateway-kill@4s"),
        ("offer", "leader-kill@500ms"),
        ("repayment", "leader-kill@500ms,bank-kill@3s"),
    ];
    for (workload, chaos) in sample::choose(1, workloads) {
        let out = home.path().join(workload);
        let dir = out.to_str().unwrap();
        let demo = ["demo", "--bench", workload, "--open", "--"];
        let load = ["--shards", "2", "--count", "600", "--accounts", "100"];
        let rest = ["--connections", "8", "--chaos", chaos, "--out", dir, "-o", "json"];
        let output = run(home.path(), &[&demo[..], &load[..], &rest[..]].concat());
        assert_eq!(output.status.code(), Some(0), "{}", errors(&output));
        let summary: Value = serde_json::from_slice(&output.stdout).unwrap();
        assert!(errors(&output).contains(&format!("the report is {dir}/report.html")));
        let ended = &summary["ended"];
        let (done, refunded) = (number(&ended["done"]), number(&ended["refunded"]));
        assert!(done + refunded == 600 && done > 400 && refunded > 10, "{summary}");
        let events = if workload == "offer" { 1_800 } else { 1_200 };
        assert!(facts(&summary, "order changes and events match") >= events);
        assert!(summary["faults"][0]["victims"][0]["new_pid"].is_u64(), "the fault took effect");
        assert_eq!(facts(&summary, "customer funds are covered"), 1);
        if workload == "checkout" {
            assert_eq!(facts(&summary, "each charge's refunds match the acknowledged ones"), 600);
        }

        assert_eq!(run(home.path(), &["verify", dir]).status.code(), Some(0));
        // Forge the history: one successful operation is reported as failed.
        let history = std::fs::read_to_string(out.join("history.jsonl")).unwrap();
        let forged = history.replacen("\"type\":\"ok\"", "\"type\":\"fail\"", 1);
        std::fs::write(out.join("history.jsonl"), forged).unwrap();
        assert_eq!(run(home.path(), &["verify", dir]).status.code(), Some(1));
    }
}

#[test]
#[ignore = "slow; run by `make full`"]
fn all_that_is_done_with_a_wallet_is_judged_with_its_fees_and_limits() {
    let home = tempfile::tempdir().unwrap();
    let out = home.path().join("wallet");
    let dir = out.to_str().unwrap();
    let load = ["bench", "wallet", "--shards", "2", "--count", "500", "--accounts", "30"];
    let faults = ["--connections", "8", "--chaos", "leader-kill@500ms"];
    let output = run(home.path(), &[&load[..], &faults, &["--out", dir, "-o", "json"]].concat());
    assert_eq!(output.status.code(), Some(0), "{}", errors(&output));
    let summary: Value = serde_json::from_slice(&output.stdout).unwrap();
    let kinds = "top_up withdrawal repayment repayment_by_card card_payment online static_code \
        dynamic_code payment_code sharing payroll declined refused";
    for kind in kinds.split(' ') {
        assert!(summary["ended"][kind].as_u64() > Some(0), "{kind}: {summary}");
    }
    assert!(summary["conservation"][0]["fees"].as_i64() > Some(0), "{summary}");
    assert_eq!(facts(&summary, "each customer's limit counters"), 30);
    assert!(facts(&summary, "each account's events add up") > 1_000);

    assert_eq!(run(home.path(), &["verify", dir]).status.code(), Some(0));
    // Forge the history: the fee total exceeds what was paid.
    let history = std::fs::read_to_string(out.join("history.jsonl")).unwrap();
    let (before, after) = history.rsplit_once("\"fees\":").unwrap();
    std::fs::write(out.join("history.jsonl"), format!("{before}\"fees\":1{after}")).unwrap();
    assert_eq!(run(home.path(), &["verify", dir]).status.code(), Some(1));
}

#[test]
fn a_ledger_that_pays_a_second_share_is_detected() {
    let program = crate::support::BINARY;
    let home = tempfile::tempdir().unwrap();
    let out = home.path().join("run");
    let mut command = Command::new(program);
    command.env("HOME", home.path()).env("PAYCORE_PLANT", "second-share");
    command.args(["bench", "envelope-rush", "--spawn", "1", "--count", "2000"]);
    command.args(["--shares", "5", "--claims", "3", "--accounts", "100", "--out"]).arg(out);
    let output = command.output().unwrap();
    assert_eq!(output.status.code(), Some(1), "{}", errors(&output));
}

#[test]
fn the_festival_preset_keeps_its_mix_and_stores_no_late_claim() {
    let home = tempfile::tempdir().unwrap();
    let out = home.path().join("run");
    let dir = out.to_str().unwrap();
    let load = "bench envelope-rush --preset festival --spawn 1 --shards 2 --groups 2 --accounts 300 \
                --count 10400 --connections 2 --generator-threads 2 -o json --out";
    let output = run(home.path(), &load.split(' ').chain([dir]).collect::<Vec<_>>());
    assert_eq!(output.status.code(), Some(0), "{}", errors(&output));

    let summary: Value = serde_json::from_slice(&output.stdout).unwrap();
    let number = |path: &str| summary.pointer(path).and_then(Value::as_u64).expect(path);
    assert_eq!(["/posted", "/rejected/ENVELOPE_EMPTY", "/views"].map(number), [520, 9_880, 5_200]);
    assert_eq!(facts(&summary, "every claim on an emptied envelope"), 18 * 520);
    assert_eq!(out.join("told.bin").metadata().unwrap().len(), 2 * 520 * 8);
    for counter in ["/node_work/entries", "/node_work/lane_batches", "/loopback_bytes"] {
        assert!(number(counter) > 0, "{counter}");
    }
    assert_eq!(run(home.path(), &["verify", dir]).status.code(), Some(0));
}

#[test]
fn new_years_eve_pays_only_what_was_signed_in_batches_and_from_phones() {
    // So few wallets need few password hashes, and their calls fit a session's burst.
    let load = "bench envelope-rush --preset new-years-eve --spawn 1 --shards 2 --accounts 16 --shares 2 \
                --claims 4 --views 2 --count 400 --connections 4 --by-password 2% -o json";
    for (api, trickle) in [("session", "4"), ("phone", "0")] {
        let home = tempfile::tempdir().unwrap();
        let out = home.path().join("run");
        let dir = out.to_str().unwrap();
        let words: Vec<_> =
            load.split(' ').chain(["--api", api, "--trickle", trickle, "--out", dir]).collect();
        let output = run(home.path(), &words);
        let summary = String::from_utf8_lossy(&output.stdout);
        assert_eq!(output.status.code(), Some(0), "{api}: {}{summary}", errors(&output));

        let summary: Value = serde_json::from_str(&summary).unwrap();
        let number = |path: &str| summary.pointer(path).and_then(Value::as_u64).expect(path);
        let (signed, by_password) = (number("/sends/signed"), number("/sends/by_password"));
        assert!(by_password > 0 && signed > 10 * by_password, "{summary}");
        assert_eq!(signed + by_password, number("/envelopes"));
        assert!(number("/posted") >= 100 && number("/views") >= 100, "{summary}");
        assert_eq!(["/sends/forged", "/sends/forged_posted"].map(number), [3, 0]);
        assert_eq!(facts(&summary, "no send with a missing or spoiled signature"), 3);
        assert!(number("/risk_engine/payments") >= number("/envelopes"), "{summary}");
        assert!(number("/disk_bytes/backup") > 0 && summary["cpu_s"]["backup"].is_f64());
        assert_eq!(facts(&summary, "the feed delivered"), number("/posted"));
        assert!(number("/feed/events") > 2 * number("/posted") && number("/feed/lag_max_us") > 0);
        assert_eq!(summary.get("trickle").is_some(), trickle != "0");
        assert!(!out.join("data").exists(), "no secret is left");
        assert_eq!(run(home.path(), &["verify", dir]).status.code(), Some(0));
    }
}

#[test]
#[ignore = "slow; run by `make full`"]
fn a_surge_beyond_the_capacity_ends_with_a_verdict_and_accounts_for_all_it_offered() {
    let home = tempfile::tempdir().unwrap();
    let out = home.path().join("run");
    let line = "bench envelope-rush --preset new-years-eve --spawn 1 --shards 2 --accounts 128 --rate 200 \
                --surge 2000000 --duration 4s --no-retries --connections 4 --trickle 2 -o json --out";
    let words: Vec<&str> = line.split(' ').chain(out.to_str()).collect();
    let output = run(home.path(), &words);
    assert_eq!(output.status.code(), Some(0), "{}", errors(&output));

    let summary: Value = serde_json::from_slice(&output.stdout).unwrap();
    let number = |path: &str| summary.pointer(path).and_then(Value::as_u64).expect(path);
    let surge = ["ended", "shed", "unsent"].map(|name| number(&format!("/phases/1/{name}")));
    assert_eq!(surge.iter().sum::<u64>(), 6_000_000, "{summary}");
    assert!(number("/crowd/sends_offered") > 2 * number("/crowd/sends_served"), "{summary}");
    let payments = (0..4).map(|line| number(&format!("/trickle/{line}/offered")));
    assert_eq!(payments.collect::<Vec<_>>(), [8; 4]);
    assert_eq!(facts(&summary, "every checkout and repayment"), 32);
}

#[test]
#[ignore = "slow; run by `make full`"]
fn shops_are_loaded_on_an_existing_cluster_with_its_own_fees_and_bank() {
    let address = free();
    let cluster = Cluster::builder().nodes(1).shards(2).start_with_bank(&address, 20);
    let _sim = BankSim::start(&cluster, &address, "--decline 0");
    cluster.introduced();
    let home = tempfile::tempdir().unwrap();
    for (name, load, claim) in [
        ("checkout", "--count 40", "each charge's refunds match"),
        ("repayment", "--count 40", "every request reached a final state"),
        ("checkout", "--count 40 --api session --inflight 4", "each charge's refunds match"),
        ("repayment", "--count 40 --api session", "every request reached a final state"),
        ("transfer-single", "--rate 10 --duration 1s --trickle 10", "every checkout and repayment"),
    ] {
        let out = home.path().join(format!("{name}{}", load.replace(' ', "")));
        let line =
            format!("bench {name} {load} --accounts 10 --connections 4 --alone -o json --cluster");
        let rest = [cluster.endpoint.as_str(), "--out", out.to_str().unwrap()];
        let output = run(home.path(), &line.split(' ').chain(rest).collect::<Vec<_>>());
        let summary = String::from_utf8_lossy(&output.stdout);
        assert_eq!(output.status.code(), Some(0), "{name}: {}{summary}", errors(&output));
        assert_eq!(facts(&serde_json::from_str(&summary).unwrap(), claim), 40, "{summary}");
    }
}

#[test]
#[ignore = "slow; run by `make full`"]
fn a_flood_is_measured_apart_and_judged_with_the_other_transfers() {
    let home = tempfile::tempdir().unwrap();
    let out = home.path().join("run");
    let dir = out.to_str().unwrap();
    let load = ["bench", "transfer-flood", "--spawn", "1", "--duration", "4s", "--rate", "20"];
    let rest = ["--accounts", "10", "--connections", "8", "--out", dir, "-o", "json"];
    let output = run(home.path(), &[&load[..], &rest[..]].concat());
    assert_eq!(output.status.code(), Some(0), "{}", errors(&output));

    let summary: Value = serde_json::from_slice(&output.stdout).unwrap();
    let number = |path: &str| summary.pointer(path).and_then(Value::as_u64).expect(path);
    let (others, flood) = (number("/phases/2/ended"), number("/flood/ended"));
    assert!(others > 0 && others <= 40 && flood.abs_diff(10 * others) <= 10, "{summary}");
    assert_eq!(number("/posted"), 40 + others + flood);
    assert_eq!(number("/history_indexed"), 2 * number("/posted"));
    assert!(number("/flood/during_p99_percent") > 0);
    assert_eq!(run(home.path(), &["verify", dir]).status.code(), Some(0));
}

#[test]
fn marketplace_purchases_are_posted_whole_across_a_leader_kill() {
    let home = tempfile::tempdir().unwrap();
    let out = home.path().join("run");
    let line = "bench marketplace --duration 4s --rate 30 --accounts 12 --connections 8 --shards 2 \
                --chaos leader-kill@1s -o json --out";
    let words: Vec<&str> = line.split(' ').chain(out.to_str()).collect();
    let output = run(home.path(), &words);
    assert_eq!(output.status.code(), Some(0), "{}", errors(&output));

    let summary: Value = serde_json::from_slice(&output.stdout).unwrap();
    let posted = summary["posted"].as_u64().unwrap();
    assert!(posted > 0 && summary["faults"][0]["victims"][0]["new_pid"].is_u64(), "{summary}");
    assert_eq!(facts(&summary, "every acknowledged transfer"), 3 * posted);

    let verify = || run(home.path(), &["verify", out.to_str().unwrap()]).status.code();
    assert_eq!(verify(), Some(0));
    let told = std::fs::read(out.join("told.bin")).unwrap();
    std::fs::write(out.join("told.bin"), &told[..8]).unwrap();
    assert_eq!(verify(), Some(1), "the later purchases are not in the history");
}

#[test]
#[ignore = "slow; run by `make full`"]
fn repeated_leader_kills_are_each_timed_to_the_next_success() {
    let home = tempfile::tempdir().unwrap();
    let out = home.path().join("run");
    let load =
        ["bench", "transfer-single", "--duration", "12s", "--rate", "50", "--accounts", "10"];
    let rest = ["--chaos", "leader-kill@1sx2", "--slo", "failover_p99<=60s", "-o", "json", "--out"];
    let output = run(home.path(), &[&load[..], &rest[..], &[out.to_str().unwrap()]].concat());
    assert_eq!(output.status.code(), Some(0), "{}", errors(&output));

    let summary: Value = serde_json::from_slice(&output.stdout).unwrap();
    let number = |path: &str| summary.pointer(path).and_then(Value::as_u64).expect(path);
    assert!(number("/faults/1/at_ms") >= number("/faults/0/healed_ms"));
    let times = [number("/faults/0/failover_us"), number("/faults/1/failover_us")];
    assert_eq!(number("/failover_us/p50"), times[0].min(times[1]));
    assert_eq!(number("/failover_us/p99"), times[0].max(times[1]));
}

#[test]
#[ignore = "slow; run by `make full`"]
fn groups_are_split_under_load() {
    let home = tempfile::tempdir().unwrap();
    let out = home.path().join("run");
    let line = "bench transfer-single --duration 6s --rate 50 --accounts 40 --connections 8 --shards 4 \
                --groups 1 --node-threads 2 --gateway-threads 3 --chaos scale-2@1s -o json --out";
    let words: Vec<&str> = line.split(' ').chain(out.to_str()).collect();
    let output = run(home.path(), &words);
    assert_eq!(output.status.code(), Some(0), "{}", errors(&output));

    let summary: Value = serde_json::from_slice(&output.stdout).unwrap();
    let layout = ["groups", "node_threads", "gateway_threads"].map(|name| summary[name].as_u64());
    assert_eq!(layout, [Some(1), Some(2), Some(3)]);
    assert_eq!(summary["faults"][0]["fault"], "scale-2");
    assert_eq!(facts(&summary, "every scaling reached"), 1);
    assert!(summary["pause_max_us"].as_u64().unwrap() > 0);
}

#[test]
fn a_missed_objective_is_not_a_broken_promise() {
    let home = tempfile::tempdir().unwrap();
    let out = home.path().join("run");
    let load = ["bench", "transfer-single", "--spawn", "1", "--count", "50", "--connections", "2"];
    let rest = ["--accounts", "10", "--shards", "2", "--cross", "50%", "--slo", "p50<1us"];
    let rest = [&rest[..], &["--out", out.to_str().unwrap()]].concat();
    let output = run(home.path(), &[&load[..], &rest[..]].concat());
    assert_eq!(output.status.code(), Some(99), "{}", errors(&output));
    assert!(errors(&output).contains("p50<1us missed"));
    let summary = std::fs::read_to_string(out.join("summary.json")).unwrap();
    let summary: Value = serde_json::from_str(&summary).unwrap();
    assert_eq!((&summary["posted"], &summary["history_indexed"]), (&50.into(), &100.into()));
    let used = run(home.path(), &[&load[..], &rest[..]].concat());
    assert_eq!(used.status.code(), Some(64), "a run's folder is used once");
}

#[test]
fn calls_over_http_are_judged_like_all_others() {
    let home = tempfile::tempdir().unwrap();
    let out = home.path().join("run");
    let load = ["bench", "transfer-single", "--spawn", "1", "--door", "http", "--connections", "8"];
    let rest = ["--count", "500", "--accounts", "10", "--out", out.to_str().unwrap(), "-o", "json"];
    let output = run(home.path(), &[&load[..], &rest[..]].concat());
    assert_eq!(output.status.code(), Some(0), "{}", errors(&output));
    let summary: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!((&summary["posted"], &summary["door"]), (&500.into(), &"http".into()));
    let two_at_once = run(home.path(), &[&load[..], &["--inflight", "2"]].concat());
    assert_eq!(two_at_once.status.code(), Some(64), "{}", errors(&two_at_once));
}

#[test]
fn what_the_bench_started_ends_with_it_however_it_ends() {
    let home = tempfile::tempdir().unwrap();
    let out = home.path().join("run");
    let load =
        ["bench", "transfer-uniform", "--spawn", "1", "--duration", "1h", "--accounts", "10"];
    for signal in ["-KILL", "-TERM"] {
        let dir = out.join(signal);
        let mut bench = paycore(home.path(), &load)
            .args(["--out", dir.to_str().unwrap()])
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        let children = until("a node and a gateway", || {
            let children = children_of(bench.id());
            (children.len() == 2).then_some(children)
        });
        let killed = Command::new("kill").args([signal, &bench.id().to_string()]).status().unwrap();
        assert!(killed.success());
        bench.wait().unwrap();
        until("their end", || children.iter().all(|child| !is_alive(*child)).then_some(()));
    }
}

/// The `paycore` child processes of a process.
fn children_of(parent: u32) -> Vec<u32> {
    let processes = std::fs::read_dir("/proc").expect("there is a /proc").flatten();
    let ids = processes.filter_map(|entry| entry.file_name().to_str()?.parse::<u32>().ok());
    let is_child = |id: &u32| {
        let field =
            |name| status(*id)?.lines().find_map(|line| line.strip_prefix(name).map(str::to_owned));
        field("PPid:").is_some_and(|ppid| ppid.trim() == parent.to_string())
            && field("Name:").is_some_and(|name| name.trim() == "paycore")
    };
    ids.filter(is_child).collect()
}

/// A zombie counts as dead.
fn is_alive(id: u32) -> bool {
    let state = status(id).and_then(|status| {
        status
            .lines()
            .find_map(|line| line.strip_prefix("State:").map(|state| state.trim().to_owned()))
    });
    state.is_some_and(|state| !state.starts_with('Z') && !state.starts_with('X'))
}

fn status(id: u32) -> Option<String> {
    std::fs::read_to_string(format!("/proc/{id}/status")).ok()
}

/// The number of customers in a mass event.
fn due() -> u64 {
    sample::size(200, 1_000)
}

/// Runs a small mass event on two shards, and returns its summary.
fn mass_event(workload: &str) -> Value {
    let home = tempfile::tempdir().expect("a directory");
    let flags = "--shards 2 --duration 2s --rate 200 --accounts 20 --out run -o json";
    let mut bench = paycore(home.path(), &["bench", workload, "--due", &due().to_string()]);
    let output = bench.args(flags.split(' ')).current_dir(&home).output().expect("the binary runs");
    let printed = String::from_utf8_lossy(&output.stdout);
    assert_eq!(output.status.code(), Some(0), "{printed}\n{}", errors(&output));
    serde_json::from_str(&printed).expect("a summary")
}

#[test]
#[ignore = "slow; run by `make full`"]
fn a_mass_billing_day_bills_every_line_once() {
    let summary = mass_event("credit-cycle");
    assert_eq!(facts(&summary, "each sampled line has one bill"), due());
    assert_eq!(facts(&summary, "the receivables are"), due());
    assert_eq!(facts(&summary, "no order's deadline step failed"), 3);
    let phases = summary["phases"].as_array().unwrap();
    let names: Vec<_> = phases.iter().map(|phase| &phase["name"]).collect();
    assert_eq!(names, ["before", "during", "after"]);
    let ended = phases.iter().map(|phase| phase["ended"].as_u64().unwrap());
    assert_eq!(summary["requests"], ended.sum::<u64>());
}

#[test]
#[ignore = "slow; run by `make full`"]
fn a_mass_score_update_survives_a_leader_kill() {
    let summary = mass_event("pay-score");
    assert_eq!(facts(&summary, "each sampled score was updated once"), due());
    assert_eq!(summary["faults"][0]["fault"], "leader-kill");
    assert_eq!(summary["mass_event"]["due"], due());
}
