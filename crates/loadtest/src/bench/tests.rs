//! Runs the whole bench against a fake gateway. A correct ledger must pass, and each planted bug
//! must be found.

mod fake_gateway;

use std::path::Path;
use std::time::Duration;

use fake_gateway::{FakeGateway, PlantedBug};
use tokio::task::LocalSet;

use super::args::{Api, KeyOrder, ViewApi, Workload};
use super::files::Files;
use super::gate::GatewayAddress;
use super::plan::{Plan, Target, Until};
use super::run::Stage;
use super::summary::Summary;
use app::output::{Color, Format, Screen, Show, Streams};

fn screen() -> Screen {
    let streams = Streams { out_is_tty: false, err_is_tty: false, no_color: true };
    Screen::new(Format::Table, Color::Never, true, streams)
}

fn plan(address: &str) -> Plan {
    Plan {
        surge: None,
        trickle: 0,
        warm_up: Duration::ZERO,
        due: None,
        mass: None,
        workload: Workload::TransferUniform,
        target: Target::Cluster { gate: GatewayAddress::plain(address), is_alone: true },
        shards: 1,
        groups: None,
        node_addresses: std::collections::BTreeSet::new(),
        until: Until::Count(5_000),
        accounts: 50,
        batch: 500,
        connections: 3,
        inflight: 2,
        retries: true,
        rate: None,
        hot: 0,
        cross: None,
        rush: None,
        flow: None,
        api: Api::Session,
        view_api: ViewApi::Unary,
        generator_threads: 2,
        start_at: None,
        keeps_data: false,
        slo: Vec::new(),
        keys: KeyOrder::Ordered,
        is_traced: false,
        chaos: Vec::new(),
        seed: 42,
        calls_max: 100_000,
    }
}

/// Runs a plan against a gateway with one planted bug. Returns the summary, its JSON and the run
/// directory.
fn run(
    lie: PlantedBug,
    change: impl FnOnce(&mut Plan),
) -> (Summary, serde_json::Value, tempfile::TempDir) {
    let dir = tempfile::tempdir().unwrap();
    let files = Files::create(Some(dir.path()), "test").unwrap();
    let gateway = FakeGateway::open(lie);
    let mut plan = plan(gateway.address());
    change(&mut plan);
    let screen = screen();
    let stage =
        Stage { plan: &plan, files: &files, screen, program: Path::new("unused"), baseline: None };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let summary = runtime.block_on(LocalSet::new().run_until(stage.run())).unwrap();
    let json = serde_json::to_value(&summary).unwrap();
    (summary, json, dir)
}

fn verdict_of(lie: PlantedBug) -> serde_json::Value {
    let (summary, json, _dir) = run(lie, |_| {});
    assert!(!summary.verdict.ok, "{:#?}", summary.verdict.lines());
    json["verdict"].clone()
}

#[test]
fn an_honest_gateway_passes_by_every_way_in() {
    for (api, batch, keys, hot) in [
        (Api::Session, 500, KeyOrder::Ordered, 0),
        (Api::Session, 1, KeyOrder::Random, 80),
        (Api::Unary, 1, KeyOrder::Ordered, 0),
    ] {
        let (summary, json, dir) = run(PlantedBug::None, |plan| {
            (plan.api, plan.batch, plan.keys, plan.hot) = (api, batch, keys, hot);
            plan.inflight = 20;
        });
        assert!(summary.verdict.ok, "{:#?}", summary.verdict.lines());
        assert_eq!((json["posted"].as_u64(), json["unknown"].as_u64()), (Some(5_000), Some(0)));
        assert_eq!(json["loop"], "closed");
        for name in [
            "summary.json",
            "report.html",
            "latency.hdr",
            "history.jsonl",
            "env.json",
            "run.json",
            "config.toml",
        ] {
            assert!(dir.path().join(name).metadata().unwrap().len() > 100, "{name}");
        }
    }
}

#[test]
fn what_a_run_keeps_is_checked_again_offline() {
    let (_, _, dir) = run(PlantedBug::None, |_| {});
    let files = Files::open(dir.path()).unwrap();
    let verdict = crate::verify::check(&files).unwrap();
    assert!(verdict.ok, "{:#?}", verdict.lines());

    let history = std::fs::read_to_string(files.history()).unwrap();
    let forged = history.replacen("\"journal\":[{\"id\":\"t", "\"journal\":[{\"id\":\"u", 1);
    assert_ne!(forged, history);
    std::fs::write(files.history(), forged).unwrap();
    let verdict = crate::verify::check(&files).unwrap();
    assert_eq!((verdict.lost, verdict.wrong), (1, 1), "{:#?}", verdict.lines());
}

#[test]
fn a_run_too_long_for_a_history_is_checked_again_offline() {
    let (summary, _, dir) = run(PlantedBug::None, |plan| plan.calls_max = 4_999);
    assert!(summary.verdict.ok, "{:#?}", summary.verdict.lines());
    let files = Files::open(dir.path()).unwrap();
    assert!(!files.history().exists());
    let verdict = crate::verify::check(&files).unwrap();
    assert!(verdict.ok, "{:#?}", verdict.lines());
    assert!(
        verdict.checks.iter().any(|check| check.facts == 10_000),
        "both sides of every transfer"
    );

    // Overwrite request 7's outcome with that of request 8.
    let mut told = std::fs::read(files.told()).unwrap();
    told.copy_within(64..72, 56);
    std::fs::write(files.told(), &told).unwrap();
    let verdict = crate::verify::check(&files).unwrap();
    assert!(verdict.lost >= 1 && verdict.wrong >= 1, "{:#?}", verdict.lines());
}

#[test]
fn an_open_loop_keeps_its_rate() {
    let (summary, json, _dir) = run(PlantedBug::None, |plan| {
        plan.until = Until::Count(3_000);
        plan.rate = Some(2_000);
    });
    assert!(summary.verdict.ok, "{:#?}", summary.verdict.lines());
    assert_eq!(json["posted"], 3_000);
    // No request starts early, and most start on time. A late start counts as latency.
    assert!(json["duration_s"].as_f64().unwrap() >= 1.499, "{json}");
    assert!(json["latency_us"]["p50"].as_u64().unwrap() < 500_000, "{json}");
    assert_eq!(json["loop"], "open");
}

#[test]
fn failures_and_broken_connections_are_sent_again_until_known() {
    for (api, broken) in [(Api::Session, "CONNECTION_LOST"), (Api::Unary, "FOREIGN_STATUS")] {
        let (summary, json, _dir) = run(PlantedBug::Flaky, |plan| {
            plan.api = api;
            plan.batch = if api == Api::Unary { 1 } else { 100 };
            plan.until = Until::Count(2_000);
            plan.inflight = 10;
        });
        assert!(summary.verdict.ok, "{:#?}", summary.verdict.lines());
        assert_eq!(json["posted"], 2_000);
        assert!(json["retries"].as_u64().unwrap() > 0);
        for code in ["NO_LEADER", "OUTCOME_UNKNOWN", broken] {
            assert!(
                json["failed"][code].as_u64().is_some_and(|count| count > 0),
                "{code}: {}",
                json["failed"]
            );
        }
    }
}

#[test]
fn an_acknowledged_transfer_that_was_not_made_is_lost() {
    assert_eq!(verdict_of(PlantedBug::Lose)["lost"], 1);
}

#[test]
fn a_transfer_that_was_made_twice_is_doubled() {
    let verdict = verdict_of(PlantedBug::Double);
    assert_eq!((&verdict["doubled"], &verdict["lost"]), (&1.into(), &0.into()));
}

#[test]
fn a_refusal_that_moved_money_is_seen() {
    assert_eq!(verdict_of(PlantedBug::RefuseAndApply)["refused_applied"], 1);
}

#[test]
fn another_amount_than_asked_is_seen() {
    assert_eq!(verdict_of(PlantedBug::WrongAmount)["wrong"], 2, "on both sides");
}

#[test]
fn a_line_missing_from_a_statement_is_seen() {
    let verdict = verdict_of(PlantedBug::HideLine);
    assert!(verdict["lost"].as_u64().unwrap() >= 1);
    assert!(verdict["broken_books"].as_u64().unwrap() >= 1);
}

#[test]
fn a_balance_that_no_statement_explains_is_seen() {
    assert!(verdict_of(PlantedBug::WrongBalance)["broken_books"].as_u64().unwrap() >= 1);
}

#[test]
fn a_repeated_request_that_is_answered_anew_is_seen() {
    let verdict = verdict_of(PlantedBug::ForgetKeys);
    assert!(verdict["wrong"].as_u64().unwrap() >= 1_000, "answered otherwise");
    assert!(verdict["doubled"].as_u64().unwrap() >= 1_000, "and done again");
}

#[test]
fn an_account_that_is_gone_is_seen_and_its_lines_are_not_called_lost() {
    let verdict = verdict_of(PlantedBug::HideAccounts);
    assert!(verdict["broken_books"].as_u64().unwrap() >= 6, "accounts 3, 11, 19, …");
    assert!(verdict["undecided"].as_u64().unwrap() > 0);
    assert_eq!(verdict["lost"], 0);
}

#[test]
fn books_that_do_not_add_up_by_their_own_audit_are_seen() {
    assert_eq!(verdict_of(PlantedBug::BadBooks)["broken_books"], 1);
}

#[test]
fn an_overloaded_run_counts_what_it_never_sent() {
    let (summary, json, _dir) = run(PlantedBug::None, |plan| {
        plan.until = Until::Time(Duration::from_millis(400));
        (plan.rate, plan.surge, plan.batch) = (Some(1_000), Some(100_000_000), 1);
    });
    assert_eq!(json["offered"], 30_000_100);
    assert_eq!(json["requests"], 30_000_100 - summary.unsent);
    let text = summary.text(screen().paint());
    for wanted in ["no answers  50 never sent", "NOT SUSTAINED", "SKIP  no refused request"] {
        assert!(text.contains(wanted), "{wanted}: {text}");
    }
}

#[test]
fn merged_runs_add_up_and_fail_if_one_of_them_does() {
    let runs = [PlantedBug::None, PlantedBug::BadBooks].map(|bug| run(bug, |_| {}));
    let out = tempfile::tempdir().unwrap();
    let merge = |starts: [u64; 2]| {
        let checked = runs.iter().zip(starts).map(|((summary, _, dir), started_ms)| {
            let (mut summary, files) = (summary.clone(), Files::open(dir.path()).unwrap());
            summary.started_ms = started_ms;
            files.write_json("summary.json", &summary).unwrap();
            (files.clone(), crate::verify::check(&files).unwrap())
        });
        let merged = super::summary::merge::write(checked.collect(), Some(out.path()));
        merged.and_then(|(summary, _)| summary.conclude()).unwrap_err()
    };
    assert!(merge([0, 0]).message().contains("name each run once"));
    assert!(merge([3_600_000, 0]).message().contains("did not run at the same time"));
    assert!(merge([0, 1]).message().contains("violated"));

    let merged: serde_json::Value =
        Files::open(out.path()).unwrap().read_json("summary.json").unwrap();
    assert_eq!(merged["posted"], 10_000);
    assert_eq!(merged["verdict"]["checks"][0]["facts"], 10_000);
    assert_eq!(merged["verdict"]["ok"], false);
    let slowest = runs.iter().map(|(summary, ..)| summary.latency_us.max).max();
    assert_eq!(merged["latency_us"]["max"].as_u64(), slowest);
}
