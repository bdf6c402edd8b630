//! Measures how long a page takes as history grows. `contributing/suites.md` has the command for a large
//! run.

#![allow(clippy::print_stdout, reason = "the table is the result")]

use std::process::Stdio;
use std::time::{Duration, Instant};

use client::{ListQuery, TransferState};
use ledger::Time;

use super::{Tenant, account, all, pay};
use crate::support::Cluster;

/// Two totals of transfers, such as `1000000,10000000`. Times are compared only if it is set.
const SIZES: &str = "PAYCORE_PAGE_SIZES";

const PAGE: usize = 100;

#[test]
#[ignore = "slow; run by `make full`"]
fn a_page_takes_at_most_twice_as_long_in_a_longer_history() {
    let asked = std::env::var(SIZES).ok();
    let sizes = asked.as_deref().unwrap_or("1000,4000").split_once(',').expect("two sizes");
    let [short, long]: [u64; 2] = [sizes.0, sizes.1].map(|size| size.parse().unwrap());
    let samples = if asked.is_some() { 201 } else { 1 };

    let cluster = Cluster::builder().shards(2).start();
    let large = Tenant::new(&cluster, 0, &[account(0, 1), account(1, 2)]);
    let small = Tenant::new(&cluster, 1, &[account(0, 3), account(1, 4)]);
    // The rare rows are the oldest, so a filter that scanned would cross all of history.
    small.post_all((0..PAGE).map(|_| pay(account(0, 3), account(1, 4))));
    large.post_all(
        (0..PAGE).map(|_| pay(account(0, 1), account(1, 2)).with_metadata([("rare", "yes")])),
    );
    let refused: Vec<_> = (0..PAGE).map(|_| pay(account(0, 1), account(1, 9))).collect();
    large.runtime.block_on(large.client.send_batch(&refused));

    let [before, after] = [short, long - short].map(|count| {
        let middle = load(&cluster, &large, count);
        medians(&large, &small, middle, samples)
    });
    println!("{:<16}{short:>12}{long:>12}   ratio", "page");
    for ((name, before), (_, after)) in before.iter().zip(&after) {
        println!("{name:<16}{before:>12.2?}{after:>12.2?}{:>8.2}", after.div_duration_f64(*before));
    }
    for ((name, before), (_, after)) in before.into_iter().zip(after).filter(|_| asked.is_some()) {
        assert!(after <= before * 2, "{name}: {before:?}, then {after:?}");
    }
}

/// Adds transfers in full batches. Returns a time in the middle of them.
fn load(cluster: &Cluster, tenant: &Tenant, count: u64) -> Time {
    let first = |query: ListQuery| tenant.page(&all(), &query.limit(1)).unwrap().items[0].at;
    let earlier = first(ListQuery::default());
    let out = tempfile::tempdir_in(cluster.home.path()).unwrap();
    let accounts = (count / 250).clamp(4, 4_000);
    let mut bench = cluster.command(&format!(
        "bench transfer-uniform --cluster {} --shards 2 --cross 0% --accounts {accounts} --count {count}",
        cluster.endpoint
    ));
    let ran = bench.arg("--out").arg(out.path().join("run")).stdin(Stdio::null()).output().unwrap();
    assert!(ran.status.success(), "{}", String::from_utf8_lossy(&ran.stderr));
    let began = first(ListQuery::default().since(earlier.plus_ms(1)).oldest_first());
    Time(began.0.midpoint(first(ListQuery::default()).0))
}

fn medians(
    large: &Tenant,
    small: &Tenant,
    middle: Time,
    samples: usize,
) -> Vec<(&'static str, Duration)> {
    let newest = ListQuery::default;
    let busy = large.page(&all(), &newest()).unwrap().items[0].legs[0].debit;
    let pages = [
        ("first", large, all(), newest()),
        ("middle", large, all(), newest().until(middle)),
        ("oldest", large, all(), newest().oldest_first()),
        ("busy account", large, all().account(busy), newest()),
        ("idle account", large, all().account(account(1, 2)), newest()),
        ("returned", large, all().state(TransferState::Returned), newest()),
        ("metadata", large, all().metadata("rare", "yes"), newest()),
        ("small tenant", small, all(), newest()),
    ];
    // Interleave the pages, so that a short stall of the machine does not skew one page's median.
    let mut times: Vec<Vec<Duration>> = vec![Vec::new(); pages.len()];
    for _ in 0..samples {
        for ((name, tenant, filter, query), times) in pages.iter().zip(&mut times) {
            let began = Instant::now();
            assert_eq!(tenant.page(filter, query).unwrap().items.len(), PAGE, "{name}");
            times.push(began.elapsed());
        }
    }
    let medians = pages.iter().zip(times).map(|((name, ..), mut times)| {
        times.sort_unstable();
        (*name, times[samples / 2])
    });
    medians.collect()
}
