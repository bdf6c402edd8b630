//! The number of worker threads of a process.

use std::num::NonZeroUsize;

/// Each thread has its own connections to every node, so more would use up the nodes' ports.
const THREADS_MAX: usize = 64;

/// The requested number of threads, or else the number of available cores.
#[must_use]
pub fn or_cores(asked: Option<usize>) -> NonZeroUsize {
    let cores = || std::thread::available_parallelism().map_or(1, NonZeroUsize::get);
    NonZeroUsize::new(asked.unwrap_or_else(cores).min(THREADS_MAX)).unwrap_or(NonZeroUsize::MIN)
}

/// Parses and range-checks the value of `--threads`.
pub fn parse(text: &str) -> Result<usize, String> {
    check(text.parse().map_err(|_| format!("use a whole number from 1 to {THREADS_MAX}"))?)
}

pub(super) fn check(threads: usize) -> Result<usize, String> {
    if (1..=THREADS_MAX).contains(&threads) {
        return Ok(threads);
    }
    Err(format!("{threads} is out of range; use 1 to {THREADS_MAX} threads"))
}
