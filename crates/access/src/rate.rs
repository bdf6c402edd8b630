//! Rate limits: of a tenant, of a wallet's share of that, and of any other kind of caller.

use std::hash::Hash;
use std::num::NonZeroU32;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use governor::clock::{Clock, DefaultClock};
use governor::{DefaultDirectRateLimiter, DefaultKeyedRateLimiter, Quota, RateLimiter};
use ledger::AccountId;

/// The number of requests between sweeps, which drop the buckets that have refilled.
const SWEEP_EVERY: u32 = 4_096;

/// A token bucket for each caller. Only callers of the last few seconds are tracked.
#[derive(Debug)]
pub(crate) struct Buckets<K: Clone + Eq + Hash> {
    limiter: DefaultKeyedRateLimiter<K>,
    requests: AtomicU32,
}

impl<K: Clone + Eq + Hash> Buckets<K> {
    pub(crate) fn new(quota: Quota) -> Self {
        Self { limiter: RateLimiter::keyed(quota), requests: AtomicU32::new(0) }
    }

    /// Takes one of the caller's tokens, or returns how long to wait for it.
    pub(crate) fn take_one(&self, caller: &K) -> Result<(), Duration> {
        let Self { limiter, requests } = self;
        if requests.fetch_add(1, Ordering::Relaxed).is_multiple_of(SWEEP_EVERY) {
            limiter.retain_recent();
        }
        limiter.check_key(caller).map_err(|until| until.wait_time_from(limiter.clock().now()))
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rate {
    pub per_second: NonZeroU32,
    pub burst: NonZeroU32,
}

/// A tenant's token bucket, shared by all its keys and connections on this gateway.
#[derive(Debug)]
pub struct Bucket {
    rate: Rate,
    limiter: DefaultDirectRateLimiter,
    clock: DefaultClock,
    /// Created on first use, because most tenants have no sessions.
    wallets: OnceLock<Buckets<AccountId>>,
}

impl Bucket {
    pub(crate) fn new(rate: Rate) -> Self {
        let quota = Quota::per_second(rate.per_second).allow_burst(rate.burst);
        let (limiter, clock) = (RateLimiter::direct(quota), DefaultClock::default());
        Self { rate, limiter, clock, wallets: OnceLock::new() }
    }

    #[must_use]
    pub const fn rate(&self) -> Rate {
        self.rate
    }

    /// Takes one token, or returns how long to wait for it.
    pub fn take_one(&self) -> Result<(), Duration> {
        self.limiter.check().map_err(|not_until| not_until.wait_time_from(self.clock.now()))
    }

    /// Counts a session's request against its wallet's share: half of the rate and of the burst, so that
    /// one customer cannot stop the tenant. The request must still take a token of the tenant's.
    pub fn take_from_share(&self, wallet: AccountId) -> Result<(), Duration> {
        let half = |whole: NonZeroU32| NonZeroU32::new(whole.get() / 2).unwrap_or(whole);
        let Rate { per_second, burst } = self.rate;
        let new = || Buckets::new(Quota::per_second(half(per_second)).allow_burst(half(burst)));
        self.wallets.get_or_init(new).take_one(&wallet)
    }

    /// Takes up to `wanted` tokens and returns how many it took.
    pub fn take(&self, wanted: usize) -> usize {
        let whole = u32::try_from(wanted).ok().and_then(NonZeroU32::new);
        if whole.is_some_and(|whole| matches!(self.limiter.check_n(whole), Ok(Ok(())))) {
            return wanted;
        }
        (0..wanted).take_while(|_| self.limiter.check().is_ok()).count()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bucket_gives_what_it_has_and_says_how_long_the_next_takes() {
        let number = |number| NonZeroU32::new(number).unwrap();
        // At one token a second, the refill during this test is negligible.
        let bucket = Bucket::new(Rate { per_second: number(1), burst: number(1_000) });
        assert_eq!(bucket.take(0), 0);
        assert_eq!(bucket.take(400), 400);
        assert_eq!(bucket.take_one(), Ok(()));
        let rest = bucket.take(2_000);
        assert!((599..=700).contains(&rest), "{rest}");
        let bucket = Bucket::new(Rate { per_second: number(1), burst: number(1) });
        while bucket.take_one().is_ok() {}
        let wait = bucket.take_one().map_or_else(|wait| wait, |()| Duration::from_secs(1));
        assert!(wait > Duration::ZERO && wait <= Duration::from_secs(1), "{wait:?}");
    }
}
