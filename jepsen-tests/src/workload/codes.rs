//! Generates collections by payment code. Two or three merchants collect each code at once.

use rand::RngExt;
use rand::rngs::StdRng;

use crate::history::Call;

/// The numbers of customers, `q…`, and of merchants, `t…`.
pub(super) const SHOWING: u64 = 8;
pub(super) const TILLS: u64 = 4;
/// A customer's opening balance, which equals the lifetime spending limit.
pub(super) const SHOWING_OPENING: i64 = 100_000;
const COLLECTED_MAX: i64 = 20;

/// The current code.
#[derive(Default)]
pub(super) struct Codes {
    number: u64,
    /// The remaining collections of this code.
    readers: u32,
}

impl Codes {
    /// The next call. `id` is the name of a new key.
    pub(super) fn next(&mut self, id: String, rng: &mut StdRng) -> Call {
        if self.readers == 0 {
            self.number = self.number.saturating_add(1);
            self.readers = rng.random_range(2..=3);
        }
        self.readers = self.readers.saturating_sub(1);
        Call::Collect {
            id,
            code: format!("code{}", self.number),
            payer: format!("q{}", self.number % SHOWING),
            merchant: format!("t{}", rng.random_range(0..TILLS)),
            amount: rng.random_range(1..=COLLECTED_MAX),
        }
    }
}
