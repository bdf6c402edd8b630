//! Seeds that must pass: samples of ordinary ones, of targeted draws, and of those that ever
//! failed.

#[path = "../../ledger/tests/sample/mod.rs"]
mod sample;
#[path = "seeds/simulated_runtime.rs"]
mod simulated_runtime;
#[path = "seeds/zones.rs"]
mod zones;

use std::process::Command;
use std::sync::atomic::{AtomicUsize, Ordering};

use sim::{Draw, Fault, Lasting, Report, Summary, run};

/// Each test run samples from this many seeds. `make sim` runs more.
const SEEDS: u64 = 24;

/// How many of them need not count. A seed may have few faults, or faults that leave little time
/// for work.
const UNCOUNTED_MAX: u64 = 6;

/// From this seed on, every run splits and merges groups.
const FIRST_WITH_GROUPS: u64 = 101;

/// Every seed that ever failed, one per line: the seed, its draw, and the bug after a `#`.
const FAILED_ONCE: &str = include_str!("failed-once.txt");

/// The workloads that the first seeds do not choose, and the endings that they must reach.
const LATER_WORK: &str = "top-up:1,withdrawal:1,card-repayment:1,directed:1,static-code:1,fee:1";
const OPERATORS_WORK: &str = "late:4,suspense:1,settlement:1,freeze:1,card-repayment:1";
const CUSTOMERS_WORK: &str =
    "payroll:1,payment-code:2,password:1,reminder:1,settings:1,annotation:1";
const OTHER_WAYS: &str = "expiry:2,card-envelope:1,unclaimed:3,owner:1,risk:1,bill-autopay:3";
const PAY_LATER: &str = "service-order:3,appeal:1";
const LATER_DONE: &[&str] = &[
    "top-up:done",
    "withdrawal:done",
    "card-repayment:done",
    "directed:opened",
    "directed:stranger",
    "static-code:done",
    "static-code:over-limit",
    "fee:taken",
    "fee:returned",
    "card-repayment:free",
    "late:told",
    "late:apart",
    "late:credited",
    "suspense:released",
    "suspense:collected",
    "suspense:left",
    "settlement:done",
    "freeze:frozen",
    "freeze:closed",
    "payroll:again",
    "payroll:changed",
    "payment-code:paid",
    "payment-code:used",
    "payment-code:expired",
    "password:paid",
    "password:authorized",
    "password:locked",
    "password:spared",
    "reminder:told",
    "annotation:shown",
    "expiry:too-late",
    "expiry:refunded",
    "card-envelope:paid",
    "unclaimed:released",
    "unclaimed:owed",
    "owner:over-limit",
    "risk:allowed",
    "bill-autopay:done",
    "bill-autopay:by-card",
    "service-order:cancel-before-confirm",
    "service-order:cancel-during-confirm",
    "service-order:cancel-after-confirm",
    "service-order:modify-before-collection",
    "service-order:modify-during-collection",
    "service-order:modify-after-collection",
    "service-order:sync-before-collection",
    "service-order:sync-during-collection",
    "service-order:sync-after-collection",
    "service-order:paid-by-wallet",
    "service-order:paid-by-card",
    "service-order:paid-by-deposit",
    "appeal:upheld-before-freeze",
    "appeal:upheld-after-freeze",
    "appeal:rejected-before-freeze",
    "appeal:rejected-after-freeze",
];

/// Runs seeds on all processors, one run per thread.
fn run_all(runs: &[(u64, Draw)]) -> Vec<Report> {
    let threads = std::thread::available_parallelism().map_or(1, usize::from);
    let next = AtomicUsize::new(0);
    let work = || {
        let mine = std::iter::from_fn(|| {
            let at = next.fetch_add(1, Ordering::Relaxed);
            runs.get(at).map(|(seed, draw)| run(*seed, draw, false))
        });
        mine.collect::<Vec<_>>()
    };
    std::thread::scope(|scope| {
        let workers: Vec<_> = (0..threads).map(|_| scope.spawn(work)).collect();
        let ended = workers.into_iter().map(|worker| worker.join().expect("a run panicked"));
        ended.flatten().collect()
    })
}

#[test]
#[ignore = "slow; run by `make full`"]
fn seeds_hold() {
    let runs = sample::choose(10, (1..=SEEDS).map(|seed| (seed, Draw::of(seed))));
    let mut summary = Summary::default();
    for report in run_all(&runs) {
        assert!(report.broken.is_empty(), "{report}");
        summary.add(&report);
    }
    let counted_min = (runs.len() as u64).saturating_sub(UNCOUNTED_MAX);
    assert!(summary.counted >= counted_min, "hardly anything was proven: {summary}");
}

#[test]
fn groups_split_and_merge_under_every_aimed_fault() {
    let mut missing =
        vec![Fault::RegroupRace, Fault::RegroupCrash, Fault::RegroupMissed, Fault::TornCheckpoint];
    let mut summary = Summary::default();
    for first in (FIRST_WITH_GROUPS..).step_by(2).take(30) {
        let runs = [first, first + 1].map(|seed| {
            let mut draw = Draw::of(seed);
            draw.faults.extend(&missing);
            (seed, draw)
        });
        for report in run_all(&runs) {
            assert!(report.broken.is_empty(), "{report}");
            missing.retain(|fault| !report.bites.contains_key(fault));
            summary.add(&report);
        }
        if missing.is_empty() && summary.splits >= 8 && summary.merges >= 8 {
            return;
        }
    }
    panic!("too few splits or merges, or no seed has {missing:?}: {summary}");
}

#[test]
fn a_stalled_group_delays_no_payment_between_the_others() {
    let seen = sim::pay_beside_stalled_group(1);
    assert!(seen.healthy >= 100 && seen.stalled >= 12, "{seen:?}");
    assert!(seen.slowest < std::time::Duration::from_millis(250), "{seen:?}");
}

#[test]
fn payments_go_on_while_a_fault_lasts() {
    let cuts: Vec<_> = Lasting::all_cuts().collect();
    assert_eq!(cuts.len(), 36);
    let all = cuts.into_iter().chain([Lasting::Drained; 2]).chain([Lasting::Minority; 10]);
    for report in run_all(&sample::choose(2, (1..).zip(all.map(Lasting::draw)))) {
        assert!(report.broken.is_empty() && report.counts(), "{report}");
    }
}

#[test]
#[ignore = "slow; run by `make full`"]
fn payments_go_on_while_a_fault_lasts_through_splits_and_merges() {
    let runs = (1..=SEEDS).map(|seed| (seed, Lasting::while_regrouping(seed)));
    let reports = run_all(&sample::choose(4, runs));
    for report in &reports {
        assert!(report.broken.is_empty(), "{report}");
    }
    // About one fault in ten comes so early that every split and merge is refused.
    assert!(reports.iter().any(Report::counts));
}

#[test]
#[ignore = "slow; run by `make full`"]
fn history_reads_the_same_from_an_archive_with_faults() {
    let runs = (101..=140).map(|seed| (seed, Draw::of(seed).with_archive()));
    for report in run_all(&sample::choose(2, runs)) {
        assert!(report.broken.is_empty() && report.ends.contains_key("archive:read"), "{report}");
    }
}

#[test]
fn later_work_is_done_and_holds() {
    let draw = |options: &str, work: &str| -> Draw {
        let cluster = "nodes=3 shards=2 replicas=3 clients=24 harm=7000";
        format!("{options} {cluster} work={work} faults=kill,cut-off,break").parse().unwrap()
    };
    let runs = [
        (1, draw("gateways=2", LATER_WORK)),
        (2, draw("year=2018", LATER_WORK)),
        (3, draw("", OPERATORS_WORK)),
        (4, draw("gateways=2", CUSTOMERS_WORK)),
        (5, draw("", OTHER_WAYS)),
        (6, draw("", PAY_LATER)),
        (7, draw("", PAY_LATER)),
        (1, draw("", PAY_LATER)),
    ];
    let mut summary = Summary::default();
    for report in run_all(&runs) {
        assert!(report.broken.is_empty(), "{report}");
        summary.add(&report);
    }
    for end in LATER_DONE {
        assert!(summary.ends.contains_key(*end), "no {end}: {summary}");
    }
}

#[test]
fn credit_holds_and_every_race_goes_both_ways() {
    let draw = "nodes=3 shards=2 replicas=3 clients=40 harm=25000 work=credit:1 faults=kill,cut-off,break,lead";
    let races = ["repay-*-midnight", "repay-*-autopay", "refund-*-bill", "spend-*-close"];
    let races = races.iter().flat_map(|race| ["before", "after"].map(|it| race.replace('*', it)));
    let others =
        ["spend-across-close", "over-limit", "suspended", "returned", "card-paid", "card-failed"];
    let mut missing: Vec<String> = races.chain(others.map(str::to_owned)).collect();
    // A shard without a leader at midnight sees no race, so this can take a few seeds.
    for first in (1..SEEDS).step_by(2) {
        for report in run_all(&[first, first + 1].map(|seed| (seed, draw.parse().unwrap()))) {
            assert!(report.broken.is_empty(), "{report}");
            missing.retain(|end| !report.ends.contains_key(&format!("credit:{end}")));
        }
        if missing.is_empty() {
            return;
        }
    }
    panic!("no seed has {missing:?}");
}

#[test]
fn transactions_hold_through_leader_deaths_splits_and_merges() {
    let draw = "nodes=3 shards=4 replicas=3 clients=20 groups=2 gateways=1 harm=7000 \
                work=transaction:6,transfer:1,read:1 faults=kill,lead,cut-off,regroup";
    let ends = "posted posted-later voided already-expired reversed reversal-exceeded insufficient \
                account-frozen stopped-by-court closed-first close-refused";
    run_until_transactions_end(draw, ends);
}

#[test]
fn flexible_legs_hold_through_leader_deaths_splits_and_merges() {
    let draw = "nodes=3 shards=4 replicas=3 clients=12 groups=2 gateways=1 harm=7000 \
                work=flexible:6,transfer:1,read:1 faults=kill,lead,cut-off,regroup";
    run_until_transactions_end(draw, "posted-in-part took-all took-less forced left-debt");
}

#[test]
fn no_race_gets_past_a_risk_rule() {
    let draw = "nodes=3 shards=4 replicas=3 clients=12 groups=2 gateways=2 harm=6000 work=rules:1 \
                faults=kill,lead,cut-off,regroup,gateway-kill";
    let mut summary = Summary::default();
    for seed in 1..=SEEDS {
        let report = run(seed, &draw.parse().expect("a draw"), false);
        assert!(report.broken.is_empty(), "{report}");
        summary.add(&report);
        let has = |end| summary.ends.contains_key(&format!("rules:{end}"));
        if summary.counted > 0 && ["denied", "answered", "withdrawn"].into_iter().all(has) {
            return;
        }
    }
    panic!("too few faults, or not every verdict: {summary}");
}

#[test]
fn no_gateway_serves_a_session_whose_end_was_answered() {
    let draw = "nodes=3 shards=2 replicas=3 clients=16 gateways=2 harm=8000 work=session:1 \
                faults=kill,lead,cut-off,regroup,gateway-cut,gateway-pause";
    let mut summary = Summary::default();
    for seed in 1..=SEEDS {
        let report = run(seed, &draw.parse().expect("a draw"), false);
        assert!(report.broken.is_empty(), "{report}");
        summary.add(&report);
        let has = |end| summary.ends.contains_key(&format!("session:{end}"));
        if summary.counted > 0 && "revoked password raced unprotected evicted".split(' ').all(has) {
            return;
        }
    }
    panic!("too few faults, or not every end of a session: {summary}");
}

#[test]
fn under_overload_every_priority_is_served_and_all_money_arrives() {
    let draw = "nodes=3 shards=2 replicas=3 clients=8 gateways=1 sessions=2 overload=1 harm=5000 \
                work=transfer:3,envelope:1,card-repayment:1,payment-code:1 \
                faults=kill,lead,cut-off,break,regroup,gateway-kill";
    let runs = (1..=SEEDS).map(|seed| (seed, draw.parse().expect("a draw")));
    for report in run_all(&sample::choose(2, runs)) {
        assert!(report.broken.is_empty() && report.ends.contains_key("overload:shed"), "{report}");
    }
}

fn run_until_transactions_end(draw: &str, ends: &str) {
    let mut summary = Summary::default();
    for seed in 1..=SEEDS {
        let report = run(seed, &draw.parse().expect("a draw"), false);
        assert!(report.broken.is_empty(), "{report}");
        summary.add(&report);
        let has = |end| summary.ends.contains_key(&format!("transaction:{end}"));
        let has_faults = summary.counted > 0 && summary.splits > 0 && summary.merges > 0;
        if has_faults && ends.split(' ').all(has) {
            return;
        }
    }
    panic!("too few faults, or not all of {ends}: {summary}");
}

#[test]
fn seeds_that_ever_failed_hold() {
    let lines = FAILED_ONCE.lines().filter(|line| !line.starts_with('#'));
    let runs: Vec<_> = lines
        .map(|line| {
            let run = line.split('#').next().expect("a line has a beginning");
            let (seed, draw) = run.trim().split_once(' ').expect("a seed, and its draw");
            (seed.parse().expect("a seed"), draw.parse().expect("a draw"))
        })
        .collect();
    for report in run_all(&sample::choose(5, runs)) {
        assert!(report.broken.is_empty(), "{report}");
    }
}

#[test]
fn the_same_seed_gives_the_same_trace_in_every_process() {
    let seed = FIRST_WITH_GROUPS;
    let of_process = || {
        let ran = Command::new(env!("CARGO_BIN_EXE_sim"))
            .args(["--seed", &seed.to_string()])
            .output()
            .unwrap();
        String::from_utf8(ran.stdout).unwrap()
    };
    let first = of_process();
    assert_eq!(first, of_process());
    // The trace is also the same in a process that has already run another seed.
    let _other = run(6, &Draw::of(6), false);
    let draw = Draw::of(seed);
    assert_eq!(first.trim_end(), format!("{draw}\n{}", run(seed, &draw, false)));
}
