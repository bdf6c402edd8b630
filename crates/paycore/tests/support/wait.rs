//! Waits for conditions.

use std::time::{Duration, Instant};

/// A timeout that is generous enough for a busy machine.
pub(crate) const PATIENCE: Duration = Duration::from_secs(120);

/// The shortest and the longest pause between two checks of a condition.
pub(super) const POLL_MIN: Duration = Duration::from_millis(20);
const POLL_MAX: Duration = Duration::from_millis(500);

/// Waits until `check` returns a value. `what` names the condition if it never holds.
///
/// Each pause is four times as long as the check took, so that a check that starts a process leaves the
/// processor to the cluster, and a cheap one still sees a change at once.
pub(crate) fn until<T>(what: &str, mut check: impl FnMut() -> Option<T>) -> T {
    let began = Instant::now();
    loop {
        let checked = Instant::now();
        if let Some(seen) = check() {
            return seen;
        }
        assert!(began.elapsed() < PATIENCE, "{what}: not within {PATIENCE:?}");
        std::thread::sleep((4 * checked.elapsed()).clamp(POLL_MIN, POLL_MAX));
    }
}
