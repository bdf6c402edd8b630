//! A search for credit that can be gamed, or that treats a customer unfairly.
//!
//! A seed gives a [`history`] of moves by customers, a shop, a tenant, a lender and the operator. The
//! [`player`] makes each move through the [`api`] of a [`cluster`] of real ledgers. After each, the
//! [`promises`] compare the [`screens`] before and after it. They know nothing but those, and the
//! money that entered or left wallets and cards. A [`trial`] may also play a twin of the history, and
//! the [`search`] shrinks what it finds.

#![allow(
    clippy::unwrap_used,
    clippy::arithmetic_side_effects,
    clippy::indexing_slicing,
    reason = "a panic fails the test"
)]
#![allow(clippy::needless_update, reason = "`request!` cannot know whether all fields are given")]

mod api;
mod cluster;
mod history;
mod player;
mod promises;
#[path = "../../../ledger/tests/sample/mod.rs"]
mod sample;
mod screens;
mod search;
mod trial;

use std::collections::BTreeSet;

use ledger::feature::{LEVEL_3, LEVEL_4, LEVEL_MAX};
use prost_reflect::DescriptorPool;

use crate::promises::Rule;
use crate::search::Search;
use crate::trial::Trial;

/// One seed for each fault that the search has found at level 4. A change to the generator gives them other histories.
const ONCE_FAILED: [u64; 23] = [
    212, 353, 1091, 1346, 1467, 1731, 2609, 2984, 3789, 12579, 12638, 13589, 14298, 16662, 20364,
    23137, 27725, 44561, 45837, 72688, 82542, 90508, 93469,
];
/// The same at level 5, with episodes.
const ONCE_FAILED_AT_5: [u64; 9] = [290, 713, 1298, 11763, 15301, 57324, 79732, 86597, 88149];
const ONCE_DEARER: [u64; 4] = [414, 2959, 5095, 9171];
/// The first seeds that raise a line which is closed with debt, and one with a pending activity.
const RARE_STATES: [u64; 2] = [154, 3440];

/// The promises that level 5 is the first to keep, each with a seed that breaks it.
const BROKEN_AT_4: [(&str, u64); 6] = [
    ("a person in arrears gets no credit", 750),
    ("every debt can be paid off", 531),
    ("a dispute defers debt only while it lasts", 19),
    ("a restructuring forgives only what it waives", 24),
    ("a refund leaves an apology for goods that are kept", 3),
    ("a victim of fraud owes no repayment that bounces", 8),
];

const fn plain(seed: u64) -> u64 {
    seed | history::PLAIN
}

/// `PAYCORE_HISTORIES` replaces the number of seeds, or gives their range as `FROM..TO`.
#[expect(clippy::disallowed_methods, reason = "it selects histories, and no rule sees it")]
fn seeds(count: u64) -> std::ops::Range<u64> {
    let Ok(text) = std::env::var("PAYCORE_HISTORIES") else { return 0..count };
    let (from, to) = text.split_once("..").unwrap_or(("0", &text));
    from.parse().unwrap()..to.parse().unwrap()
}

fn descriptors() -> DescriptorPool {
    DescriptorPool::decode(wire::proto::DESCRIPTORS).unwrap()
}

#[test]
fn level_3_breaks_each_of_the_eight_rules() {
    let search = Search::run(Trial::At(LEVEL_3), seeds(45).map(plain));
    if sample::is_full() {
        eprintln!("{}", search.report());
    }
    let broken: BTreeSet<_> = search.found.keys().map(|promise| promise.rule).collect();
    let kept: Vec<_> = Rule::EIGHT.iter().filter(|rule| !broken.contains(rule)).collect();
    assert!(kept.is_empty(), "no history breaks {kept:?}");

    let (promise, seeds) = search.found.first_key_value().unwrap();
    assert!(search.shrink(*promise, seeds[0]).steps.len() <= 4, "{promise:?} has a short example");
}

#[test]
fn level_4_breaks_the_promises_about_the_ends_of_cases_and_wallets() {
    let search = Search::run(Trial::At(LEVEL_4), seeds(0).chain(BROKEN_AT_4.map(|(_, seed)| seed)));
    if sample::is_full() {
        eprintln!("{}", search.report());
    }
    for (text, _) in BROKEN_AT_4 {
        assert!(search.found.keys().any(|it| it.text == text), "no history breaks \"{text}\"");
    }
}

#[test]
fn the_newest_level_keeps_every_promise_under_every_credit_call() {
    let pinned = ONCE_FAILED.into_iter().chain(0..120).map(plain);
    let pinned = pinned.chain(BROKEN_AT_4.map(|(_, seed)| seed));
    let search =
        Search::run(Trial::At(LEVEL_MAX), seeds(120).chain(pinned).chain(ONCE_FAILED_AT_5));
    assert!(search.found.is_empty(), "{}", search.report());

    let pool = descriptors();
    let services =
        pool.services().filter(|it| it.name().contains("Credit") || it.name() == "Lending");
    let calls: Vec<_> = services.flat_map(|it| it.methods().collect::<Vec<_>>()).collect();
    assert!(!calls.is_empty());
    search.assert_reached(calls.iter().map(|call| call.name()));
}

#[test]
fn raised_lines_go_on_from_every_state_and_pay_no_more() {
    let search = Search::run(Trial::RaiseFrom(LEVEL_4), seeds(20));
    assert!(search.found.is_empty(), "{}", search.report());
    let seeds = seeds(45).chain(ONCE_DEARER).chain(RARE_STATES).map(plain);
    let search = Search::run(Trial::RaiseFrom(LEVEL_3), seeds);
    assert!(search.found.is_empty(), "{}", search.report());

    let states = descriptors().get_enum_by_name("paycore.v1.CreditLineState").unwrap();
    let states: Vec<_> = states.values().skip(1).collect();
    search.assert_reached(states.iter().map(|state| state.name()));
    search.assert_reached(trial::CONDITIONS.map(|(name, _)| name));
}
