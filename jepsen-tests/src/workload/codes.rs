//! What callers ask of payment codes: each is read by two or three merchants, who all collect by it at once.

use rand::RngExt;
use rand::rngs::StdRng;

use crate::history::Call;

/// Accounts that show codes, `q…`, and those that read them, `t…`.
pub(super) const SHOWING: u64 = 8;
pub(super) const TILLS: u64 = 4;
/// What each who shows codes begins with: as much as he may ever pay.
pub(super) const SHOWING_OPENING: i64 = 100_000;
/// What is collected at once, at the most.
const COLLECTED_MAX: i64 = 20;

/// The code that is being shown.
#[derive(Default)]
pub(super) struct Codes {
    number: u64,
    /// How many more merchants read it.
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
