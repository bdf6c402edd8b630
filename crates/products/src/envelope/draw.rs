//! The lucky split: the amount of the next share.
//!
//! Each share is drawn uniformly between one minor unit and just below twice the mean of the
//! remaining shares, so claiming early or late gives no advantage. The range is narrowed where
//! necessary to keep the rest divisible: each later share needs at least one minor unit, and at
//! most the cap.

use std::fmt;
use std::hash::Hasher;

use bincode::{Decode, Encode};
use siphasher::sip::SipHasher24;

/// The key from which an envelope's shares are drawn: 16 random bytes from the operating system,
/// never revealed outside the cluster.
#[derive(Clone, PartialEq, Eq, Encode, Decode)]
pub struct Secret([u8; 16]);

impl Secret {
    #[must_use]
    pub const fn new(bytes: [u8; 16]) -> Self {
        Self(bytes)
    }

    /// Takes the first 16 bytes of an order's seed.
    pub(super) fn of(seed: &[u8; 32]) -> Self {
        Self(*seed.first_chunk().expect("a seed has at least 16 bytes"))
    }

    /// The 64 random bits for share `number` (from 0): SipHash-2-4 of the number. SipHash is a
    /// pseudorandom function, so the next share is unpredictable without the key. Every replica
    /// computes this for every share, and HMAC-SHA256 would take a fifth of a claim's time.
    #[must_use]
    pub fn draw(&self, number: u64) -> u64 {
        let mut hasher = SipHasher24::new_with_key(&self.0);
        hasher.write(&number.to_le_bytes());
        hasher.finish()
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret(…)")
    }
}

/// The next share, in minor units, drawn from 64 uniformly random bits. `minor` is the money left
/// for `shares` shares, and no share exceeds `cap`.
///
/// # Panics
/// If `minor` cannot be divided into `shares` shares of 1 to `cap`.
#[must_use]
pub fn lucky_share(minor: u64, shares: u64, cap: u64, even_bits: u64) -> u64 {
    let others = shares.checked_sub(1).expect("there is a share left");
    let is_divisible = shares <= minor && minor <= shares.saturating_mul(cap);
    assert!(is_divisible, "{minor} cannot be divided into {shares} shares of at most {cap}");
    if others == 0 {
        return minor;
    }
    let least = minor.saturating_sub(others.saturating_mul(cap)).max(1);
    let twice_the_mean = minor.saturating_mul(2).checked_div(shares).expect("there is a share");
    let most = twice_the_mean.saturating_sub(1).min(cap);
    let choices = most.saturating_sub(least).saturating_add(1);
    let chosen = u128::from(even_bits).saturating_mul(choices.into()) >> 64;
    least.saturating_add(u64::try_from(chosen).expect("the draw is below the number of choices"))
}

#[cfg(test)]
#[allow(clippy::arithmetic_side_effects, reason = "tests count small things")]
mod tests {
    use super::*;

    /// The SplitMix64 generator, as published at prng.di.unimi.it/splitmix64.c.
    struct SplitMix64(u64);

    impl Iterator for SplitMix64 {
        type Item = u64;

        fn next(&mut self) -> Option<u64> {
            self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
            let mixed = (self.0 ^ self.0 >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
            let mixed = (mixed ^ mixed >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
            Some(mixed ^ mixed >> 31)
        }
    }

    fn split(total: u64, count: u64, cap: u64, bits: impl Iterator<Item = u64>) -> Vec<u64> {
        let mut left = total;
        let shares = bits.zip((1..=count).rev()).map(|(bits, shares)| {
            let share = lucky_share(left, shares, cap, bits);
            left -= share;
            share
        });
        let shares = shares.collect();
        assert_eq!(left, 0);
        shares
    }

    #[test]
    fn the_worked_examples() {
        let lucky = [1_483, 303, 572, 752, 88, 2_361, 485, 2_111, 627, 1_218];
        assert_eq!(split(10_000, 10, 20_000, SplitMix64(42)), lucky);
        assert_eq!(split(40_000, 2, 20_000, SplitMix64(42)), [20_000, 20_000]);
        assert_eq!(split(100, 100, 20_000, SplitMix64(42)), [1; 100]);
    }

    /// Checks the extreme draws for every total, with up to 8 shares and a cap of up to 8.
    #[test]
    fn what_is_left_can_always_be_divided() {
        let mut cases = 0;
        for cap in 1..=8_u64 {
            for shares in 2..=8_u64 {
                for minor in shares..=shares * cap {
                    for bits in [0, 1 << 62, 1 << 63, u64::MAX] {
                        let share = lucky_share(minor, shares, cap, bits);
                        let rest = minor - share;
                        assert!((1..=cap).contains(&share), "{share} of {minor} in {shares}");
                        assert!((shares - 1..=(shares - 1) * cap).contains(&rest));
                        cases += 1;
                    }
                }
            }
        }
        assert_eq!(cases, 4 * 1_036);
    }

    /// Replicas of every release must draw the same values, so these are pinned.
    #[test]
    fn the_draws_of_a_secret_are_pinned() {
        let secret = Secret::new([7; 16]);
        let drawn = [0, 1, 99].map(|number| format!("{:016x}", secret.draw(number)));
        assert_eq!(drawn, ["a63fb081cc764102", "2e2b7b0004348291", "d0fa6a975a050915"]);
        assert_eq!(format!("{secret:?}"), "Secret(…)");
    }
}
