//! How soon latency was normal again after `--surge`.
//!
//! A second is normal if requests were answered in it, none failed, and their p99 is at most twice
//! that of the median second before the surge. The trickle's slowest payment is judged likewise.

use std::ops::Range;

use super::tally::Second;

/// Up to this latency, a second is normal however fast the cluster was before.
const NORMAL_US: u64 = 50_000;

/// A second belongs to the phase that has its middle.
const HALF_MS: u64 = 500;

/// Milliseconds from the surge's end to the first of two normal seconds. `None` if there are none.
pub(super) fn after(seconds: &[Second], surge_ms: &Range<u64>) -> Option<u64> {
    let middle = |second: &Second| second.at_ms.saturating_sub(HALF_MS);
    let limit = |of: fn(&Second) -> u64| {
        let before = seconds.iter().filter(|second| middle(second) < surge_ms.start);
        let mut before: Vec<u64> = before.map(of).collect();
        before.sort_unstable();
        Some(before.get(before.len() / 2)?.saturating_mul(2).max(NORMAL_US))
    };
    let (p99, trickle) = (limit(|it| it.p99_us)?, limit(|it| it.trickle_max_us)?);
    let is_normal = |second: &Second| {
        (1..=p99).contains(&second.p99_us) && second.failed == 0 && second.trickle_max_us <= trickle
    };
    let mut pairs = seconds.iter().zip(seconds.iter().skip(1));
    let (first, _) = pairs
        .find(|(one, next)| middle(one) >= surge_ms.end && is_normal(one) && is_normal(next))?;
    Some(first.at_ms.saturating_sub(first.length_ms).saturating_sub(surge_ms.end))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recovery_is_the_start_of_two_normal_seconds() {
        let recovery = |later: &[u64], change: fn(&mut [Second])| {
            let p99s = [900, 40, 40, 999, 999].iter().chain(later);
            let second = |(at, ms): (u64, &u64)| Second {
                at_ms: at * 1_000,
                length_ms: 1_000,
                p99_us: ms * 1_000,
                ..Second::default()
            };
            let mut seconds: Vec<_> = (1..).zip(p99s).map(second).collect();
            change(&mut seconds);
            after(&seconds, &(3_000..5_000))
        };
        assert_eq!(recovery(&[80, 80], |_| {}), Some(0));
        assert_eq!(recovery(&[500, 40, 81, 40, 40, 900], |_| {}), Some(3_000));
        assert_eq!(recovery(&[0, 40, 40], |_| {}), Some(1_000), "nothing was answered");
        assert_eq!(recovery(&[40, 40, 40], |all| all[5].failed = 1), Some(1_000));
        assert_eq!(recovery(&[40, 40, 40], |all| all[5].trickle_max_us = 50_001), Some(1_000));
        assert_eq!(recovery(&[500, 40], |_| {}), None);
    }
}
