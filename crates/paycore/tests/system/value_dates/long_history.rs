//! A balance by value date is right after a long history and a restart, and its read does not slow down.
//!
//! `PAYCORE_TEST_POSTINGS=100000,1000000` sets the sizes, and then the last may take twice as long as the first.
//! Run it with `--release` and `--nocapture`. History is on disk at every size.

#![allow(clippy::print_stdout, reason = "the times are the result")]

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use client::{AccountId, Amount, Currency, Freshness, Money, Request, ValueDate};

use super::{PAYEE, PAYER};
use crate::support::bank::Bank;
use crate::support::{Cluster, until};

/// The days over which the history is booked.
const BOOKING_DAYS: u64 = 5;

/// How far a posting is back-dated at most.
const DAYS_BACK: u64 = 3_650;

/// Books `postings` on one account, of which one in `dated_every` is back-dated. Returns the median time of a read of a
/// day before the first booking, and of a day with bookings.
fn median_reads(postings: u64, dated_every: u64, reads: u64) -> [Duration; 2] {
    let log_bytes = (postings * 8).max(16_384);
    let config = format!("[test_clock]\n[store]\ncheckpoint_log_bytes = {log_bytes}\n");
    let mut cluster = Cluster::builder().shards(1).config(&config).start();
    cluster.introduced();
    cluster.json(&format!("account open --currency CNY --id {PAYER} --opening 100000000"));
    cluster.json(&format!("account open --currency CNY --id {PAYEE}"));
    let (payer, payee): (AccountId, AccountId) = (PAYER.parse().unwrap(), PAYEE.parse().unwrap());
    let bank = Bank::open(&cluster.endpoint);
    let (mut model, mut today) = (BTreeMap::<u64, i64>::new(), 0);
    for day in 0..BOOKING_DAYS {
        cluster.json("clock advance 1d");
        let account = bank.runtime.block_on(bank.client.account(payee, Freshness::Linearizable));
        today = u64::from(ValueDate::at(account.unwrap().position.time).days());
        let numbers: Vec<u64> = (day..postings).step_by(BOOKING_DAYS.try_into().unwrap()).collect();
        for numbers in numbers.chunks(1_000) {
            let transfer = |number: &u64| {
                let amount = Amount::from_minor(number % 97 + 1).unwrap();
                let request =
                    Request::transfer(payer, payee, Money { amount, currency: Currency::CNY });
                let is_dated = number.is_multiple_of(dated_every);
                let date = if is_dated { today - 1 - number * 7_919 % DAYS_BACK } else { today };
                *model.entry(date).or_default() += i64::try_from(amount.minor()).unwrap();
                if is_dated { request.with_value_date(ValueDate::from_days(date)) } else { request }
            };
            let requests: Vec<Request> = numbers.iter().map(transfer).collect();
            assert!(bank.answers(&requests.iter().collect::<Vec<_>>()).iter().all(Result::is_ok));
        }
    }
    until("a volume is written", || cluster.status(1).filter(|it| it.checkpoint_index > 0));
    cluster.kill_node(1);
    cluster.start_node(1);
    [(BOOKING_DAYS, DAYS_BACK), (0, BOOKING_DAYS)].map(|(nearest, span)| {
        let read = |number: u64| {
            let (day, began) = (today - nearest - number * 613 % span, Instant::now());
            let read =
                bank.runtime.block_on(bank.client.day_balances(payee, ValueDate::from_days(day)));
            let took = began.elapsed();
            assert_eq!(read.unwrap().value, model.range(..=day).map(|(_, sum)| sum).sum::<i64>());
            took
        };
        let mut times: Vec<Duration> = (0..reads).map(read).collect();
        times.sort();
        times[times.len() / 2]
    })
}

#[test]
#[ignore = "slow; run by `make full`"]
fn a_balance_by_value_date_is_read_in_about_constant_time() {
    let sizes = std::env::var("PAYCORE_TEST_POSTINGS").ok();
    let reads = if sizes.is_some() { 2_001 } else { 21 };
    for (dated_every, share) in [(7, "one in seven"), (1, "all")] {
        let measure = |size: &str| {
            let times @ [old, recent] = median_reads(size.parse().unwrap(), dated_every, reads);
            println!(
                "{size} postings, {share} back-dated: median {old:?} for an old day, {recent:?} for a day with bookings"
            );
            times
        };
        let times: Vec<_> = sizes.as_deref().unwrap_or("1000").split(',').map(measure).collect();
        let mut pairs = times[0].iter().zip(times.last().unwrap());
        assert!(pairs.all(|(first, last)| *last <= *first * 2), "{share}: {times:?}");
    }
}
