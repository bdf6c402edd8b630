//! `paycore bank` against a seeded model of a bank, on a ledger in memory. The system tests run the same months on real
//! processes.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    reason = "a test that cannot go on has failed"
)]

mod account;
mod bank;
mod blind;
mod cases;
mod changes;
mod files;
mod memory;
mod month;
mod operator;
mod proof;

use blind::Sample;
use memory::Memory;
use month::{Month, Tally};

/// Returns the tally of the banks that keep their references.
fn run(seeds: std::ops::Range<u64>) -> Tally {
    let (mut keeping, mut others, mut faults) = (Tally::default(), Tally::default(), Vec::new());
    for seed in seeds {
        let mut memory = Memory::new();
        let month = Month::new(seed, "2027-03-01", &memory);
        let tally = if month.bank.habits.keeps_references { &mut keeping } else { &mut others };
        match month.run(&mut memory) {
            Ok(Tally { entries, by_hand }) => {
                *tally =
                    Tally { entries: tally.entries + entries, by_hand: tally.by_hand + by_hand };
            }
            Err(fault) => faults.push(format!("seed {seed}: {fault}")),
        }
    }
    eprintln!("banks that keep their references: {keeping:?}; others: {others:?}");
    assert!(faults.is_empty(), "{} faults:\n{}", faults.len(), faults.join("\n"));
    keeping
}

#[test]
fn a_few_months_end_as_at_the_bank() {
    run(0..12);
}

/// `PAYCORE_TEST_SEED` picks one month, and shows its files and runs.
#[test]
#[ignore = "takes minutes; run by `make full`"]
fn two_thousand_months_end_as_at_the_bank() {
    let seed = number("PAYCORE_TEST_SEED");
    let keeping =
        run(seed.map_or(0..number("PAYCORE_TEST_COUNT").unwrap_or(2_000), |it| it..it + 1));
    // Doubts come in clusters, so only many months show their share.
    assert!(seed.is_some() || keeping.by_hand * 100 <= keeping.entries, "{keeping:?}");
}

fn number(variable: &str) -> Option<u64> {
    std::env::var(variable).ok().map(|it| it.parse().unwrap())
}

/// Tries one seed after the other, until there have been so many changes.
fn change_blindly(first_seed: u64, changes_min: u64) {
    let (mut changes, mut faults, mut seed) = (0, Vec::new(), first_seed);
    while changes < changes_min && faults.len() < 20 && (faults.is_empty() || changes_min > 1) {
        let mut memory = Memory::new();
        let share = if seed % 10 == 9 { 0.02 } else { 0.7 };
        match Sample::new(seed, &mut memory).try_changed(seed, share, &mut memory) {
            Ok(count) => changes += count as u64,
            Err(fault) => faults.push(format!("seed {seed}: {fault}")),
        }
        seed += 1;
    }
    eprintln!("{changes} changes in {} months", seed - first_seed);
    assert!(faults.is_empty(), "{} faults:\n{}", faults.len(), faults.join("\n"));
}

#[test]
fn a_few_blind_changes_are_right_listed_or_refused() {
    change_blindly(0, 400);
}

/// `PAYCORE_TEST_SEED` picks one month, and shows its changed files and its runs.
#[test]
#[ignore = "takes minutes; run by `make full`"]
fn a_hundred_thousand_blind_changes_are_right_listed_or_refused() {
    match number("PAYCORE_TEST_SEED") {
        Some(seed) => change_blindly(seed, 1),
        None => change_blindly(0, number("PAYCORE_TEST_COUNT").unwrap_or(100_000)),
    }
}
