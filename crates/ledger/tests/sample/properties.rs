//! The size and the seed of property tests.

use proptest::test_runner::{Config, RngSeed};

use crate::sample;

/// Runs a quarter of `cases` by default, and all of them in a full run.
pub(crate) fn sampled(cases: u32) -> Config {
    Config {
        cases: sample::size(cases / 4, cases),
        rng_seed: RngSeed::Fixed(sample::seed()),
        failure_persistence: None,
        ..Config::default()
    }
}
