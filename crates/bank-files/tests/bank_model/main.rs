//! `paycore bank` against a seeded model of a bank, on a ledger in memory. The system tests run the same months on real
//! processes.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    reason = "a test that cannot go on has failed"
)]

mod bank;
mod cases;
mod files;
mod memory;
mod month;
mod operator;

use memory::Memory;
use month::{Month, Tally};

/// Returns the tally of the banks that keep their references.
fn run(seeds: std::ops::Range<u64>) -> Tally {
    let (mut keeping, mut others, mut faults) = (Tally::default(), Tally::default(), Vec::new());
    for seed in seeds {
        let month = Month::new(seed, "2027-03-01");
        let tally = if month.bank.habits.keeps_references { &mut keeping } else { &mut others };
        match month.run(&mut Memory::new()) {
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
    // A batch and its payments are listed side by side, among equal wires.
    run(293..294);
}

/// `PAYCORE_TEST_SEED` picks one month, and shows its files and runs.
#[test]
#[ignore = "takes minutes; run by `make full`"]
fn two_thousand_months_end_as_at_the_bank() {
    let seed = std::env::var("PAYCORE_TEST_SEED").ok().map(|it| it.parse::<u64>().unwrap());
    let keeping = run(seed.map_or(0..2_000, |it| it..it + 1));
    // Doubts come in clusters, so only many months show their share.
    assert!(seed.is_some() || keeping.by_hand * 100 <= keeping.entries, "{keeping:?}");
}
