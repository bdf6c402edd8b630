//! Cards after a restore: real ledgers and the code that books a bank's list, beside a model of the adapters.
//!
//! `PAYCORE_FULL=1` plays 500 histories under each set of rules. `PAYCORE_TEST_SEED` is the first.

#![allow(
    clippy::unwrap_used,
    clippy::panic,
    clippy::arithmetic_side_effects,
    clippy::indexing_slicing,
    reason = "a panic fails the test"
)]

mod bank;
mod cases;
mod cluster;
mod gate;
mod history;
mod town;

use std::collections::BTreeSet;

use strum::VariantArray;

use self::history::{Fault, History, Rules};
use self::town::Call;
use crate::sample;

const MINUTE_MS: u64 = 60_000;
const HOUR_MS: u64 = 60 * MINUTE_MS;
const DAY_MS: u64 = 24 * HOUR_MS;

/// Fails with every history that has a fault.
fn search(rules: Rules, mut check: impl FnMut(&History) -> Result<(), Fault>) {
    let seeds = (sample::seed()..).take(sample::size(8, 500));
    let fault =
        |seed| Some(format!("seed {seed}: {:?}", check(&History::play(rules, seed)).err()?));
    let faults: Vec<_> = seeds.filter_map(fault).collect();
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

#[test]
fn the_bank_pays_each_key_and_each_debt_once_and_suspense_has_only_shortfalls() {
    let mut recovered = BTreeSet::new();
    search(Rules::Newest, |history| {
        recovered.extend(history.recovered());
        history.check_payments()?;
        history.check_banks()?;
        history.check_customers()
    });
    let wanted = sample::size(Call::VARIANTS.len() / 2, Call::VARIANTS.len());
    assert!(recovered.len() >= wanted, "the histories recover only {recovered:?}");
}

#[test]
fn no_payment_without_a_note_is_made_twice() {
    search(Rules::WithoutNotes, |history| history.check_payments().and(history.check_banks()));
}

#[test]
fn no_payment_is_made_twice_beside_an_adapter_that_keeps_no_notes() {
    search(Rules::OneWithoutNotes, |history| history.check_payments().and(history.check_banks()));
}

/// Level 5 lets the operator stop a customer's text keys, but nothing stops a UUID from a clock that is ahead.
#[test]
fn the_rules_of_level_5_pay_a_key_twice() {
    let is_twice = |seed| {
        let fault = History::play(Rules::Level5, seed).check_payments().err();
        matches!(fault, Some(Fault::PaidTwice { clock: Some(_), .. }))
    };
    assert!((1..20).any(is_twice));
}
