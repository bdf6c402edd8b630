//! Lets work that can wait do so until the machine has a core to spare.
//!
//! A low thread priority would do the same without a bound, and could suspend the thread while it holds a lock.

use std::sync::LazyLock;
use std::time::{Duration, Instant};
use std::{fs, thread};

const CHECK_EVERY: Duration = Duration::from_millis(2);

/// All of the machine's cores, also in a container, because runnable threads are counted for the whole machine too.
static CORES: LazyLock<Option<usize>> = LazyLock::new(|| {
    let stat = fs::read_to_string("/proc/stat").ok()?;
    stat.lines().filter(|line| line.starts_with("cpu")).count().checked_sub(1)
});

/// Blocks while threads wait for a core, for at most `patience`. Returns at once on a system without `/proc`.
pub(crate) fn wait_for_spare(patience: Duration) {
    let begun = Instant::now();
    let look = || is_crowded(&fs::read_to_string("/proc/loadavg").ok()?, (*CORES)?);
    while begun.elapsed() < patience && look() == Some(true) {
        thread::sleep(CHECK_EVERY);
    }
}

/// The fourth field begins with the number of runnable threads, which includes the caller.
fn is_crowded(loadavg: &str, cores: usize) -> Option<bool> {
    let runnable: usize = loadavg.split([' ', '/']).nth(3)?.parse().ok()?;
    Some(runnable > cores)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_machine_is_crowded_when_a_thread_waits_for_a_core() {
        let seen = ["9.00 9.00 9.00 2/132 24811", "0.10 0.10 0.10 3/132 24811", ""];
        assert_eq!(seen.map(|text| is_crowded(text, 2)), [Some(false), Some(true), None]);
    }
}
