//! Division into equal parts, with the remainder in the last part.

/// Part `number` (from 0) of a total divided into `count` parts. The last part also gets the
/// remainder.
///
/// # Panics
/// If `number` is not below `count`.
#[must_use]
pub fn part(total: u64, count: u64, number: u64) -> u64 {
    assert!(number < count, "part {number} of {count}");
    let equal = total.checked_div(count).expect("count is not zero");
    if number.saturating_add(1) < count {
        return equal;
    }
    total.saturating_sub(equal.saturating_mul(number))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_part_gets_the_remainder() {
        let parts = |total, count| (0..count).map(|n| part(total, count, n)).collect::<Vec<_>>();
        assert_eq!(parts(1_000, 3), [333, 333, 334]);
        assert_eq!(parts(100_000, 3), [33_333, 33_333, 33_334]);
        assert_eq!(parts(4_500, 6), [750; 6]);
        assert_eq!(parts(2, 3), [0, 0, 2]);
        assert_eq!(parts(7, 1), [7]);
    }
}
