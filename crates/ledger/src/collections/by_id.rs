//! Sorts keys that are mostly a 128-bit id. It compares 32 bits at a time, and moves only those and each key's number.

/// A key whose order one number nearly decides.
pub(crate) trait Ranked: Copy + Ord {
    /// Never less for a greater key.
    fn rank(self) -> u128;
}

impl Ranked for crate::model::id::AccountId {
    #[inline]
    fn rank(self) -> u128 {
        self.to_u128()
    }
}

/// The numbers of some distinct keys, in the order of the keys. `key` finds one again by its number.
pub(crate) fn sorted_numbers<K: Ranked>(
    keys: impl Iterator<Item = K>,
    len: usize,
    key: impl Fn(u32) -> K,
) -> impl Iterator<Item = u32> {
    let mut ranks = Vec::with_capacity(len);
    keys.for_each(|key| ranks.push(key.rank()));
    let len = u32::try_from(ranks.len()).expect("there are far fewer than 2^32 keys");
    let mut pairs: Vec<_> = (0..len).map(|number| (0, number)).collect();
    sort(&mut pairs, &ranks, &|tied| tied.sort_unstable_by_key(|(_, number)| key(*number)));
    pairs.into_iter().map(|(_, number)| number)
}

/// Some bits of a key's rank, and the key's number.
type Pair = (u32, u32);

/// Sorts by the first 32 bits in which the ranks differ, and then each tie in the same way.
fn sort(pairs: &mut [Pair], ranks: &[u128], sort_equal_ranks: &dyn Fn(&mut [Pair])) {
    let rank = |(_, number): &Pair| *ranks.get(*number as usize).expect("each key has its rank");
    let first = pairs.first().map_or(0, rank);
    let differing = pairs.iter().fold(0, |bits, pair| bits | rank(pair) ^ first);
    let Some(highest) = differing.checked_ilog2() else { return sort_equal_ranks(pairs) };
    let below = highest.saturating_sub(u32::BITS - 1);
    for pair in &mut *pairs {
        pair.0 = u32::try_from(rank(pair) >> below & u128::from(u32::MAX)).expect("32 bits fit");
    }
    pairs.sort_unstable_by_key(|(bits, _)| *bits);
    for tied in pairs.chunk_by_mut(|one, next| one.0 == next.0) {
        if tied.len() > 1 {
            sort(tied, ranks, sort_equal_ranks);
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::btree_set;
    use proptest::prelude::*;

    use super::*;

    impl Ranked for u8 {
        fn rank(self) -> u128 {
            (self / 2).into()
        }
    }

    impl Ranked for [u8; 5] {
        /// One byte in each 32 bits, and the last byte only in the key.
        fn rank(self) -> u128 {
            self[..4].iter().fold(0, |rank, byte| rank << 32 | u128::from(*byte) << 24)
        }
    }

    proptest! {
        #[test]
        fn ties_at_every_depth_are_sorted(
            keys in btree_set(prop::array::uniform5(prop::sample::select(vec![0_u8, 1, 255])), 0..99)
                .prop_map(Vec::from_iter)
                .prop_shuffle(),
        ) {
            let key = |number: u32| keys[number as usize];
            let sorted: Vec<_> = sorted_numbers(keys.iter().copied(), 0, key).map(key).collect();
            let mut expected = keys.clone();
            expected.sort_unstable();
            prop_assert_eq!(sorted, expected);
        }
    }
}
