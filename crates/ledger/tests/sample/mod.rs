//! Chooses how much of a long test runs: a seeded sample by default, and all of it with `PAYCORE_FULL=1`.
//!
//! `PAYCORE_TEST_SEED` chooses the sample. The tests of several crates include this file.

#![allow(dead_code, reason = "each test binary uses its part")]
#![allow(clippy::disallowed_methods, reason = "the environment configures only the tests")]

pub(crate) fn is_full() -> bool {
    std::env::var("PAYCORE_FULL").is_ok_and(|value| value == "1")
}

pub(crate) fn size<T>(small: T, full: T) -> T {
    if is_full() { full } else { small }
}

/// The seed of this run. It is printed, so that the output of a failed test has it.
pub(crate) fn seed() -> u64 {
    let seed = std::env::var("PAYCORE_TEST_SEED")
        .map_or(1, |text| text.parse().expect("PAYCORE_TEST_SEED is an unsigned 64-bit integer"));
    eprintln!("repeat with {}PAYCORE_TEST_SEED={seed}", size("", "PAYCORE_FULL=1 "));
    seed
}

/// `count` of the cases in their original order, or all of them in a full run.
pub(crate) fn choose<T>(count: usize, cases: impl IntoIterator<Item = T>) -> Vec<T> {
    let (mut cases, mut dice) = (Vec::from_iter(cases), Dice::seeded());
    while !is_full() && cases.len() > count {
        cases.remove(dice.index(cases.len()));
    }
    cases
}

/// Random numbers from a seed (SplitMix64).
pub(crate) struct Dice(pub(crate) u64);

impl Dice {
    pub(crate) fn seeded() -> Self {
        Self(seed())
    }

    /// A number below `bound`, or 0 if there is none.
    pub(crate) fn below(&mut self, bound: u64) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        (mixed ^ (mixed >> 31)).checked_rem(bound).unwrap_or(0)
    }

    pub(crate) fn one_of<T: Clone>(&mut self, items: &[T]) -> Option<T> {
        items.get(self.index(items.len())).cloned()
    }

    fn index(&mut self, len: usize) -> usize {
        usize::try_from(self.below(len as u64)).expect("it is below a length")
    }
}
