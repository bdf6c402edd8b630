//! The currencies of the accounts that were lately found open, or of envelopes.
//!
//! It only saves reads, so it may forget. An id has a place in one bucket, where a new entry replaces the oldest.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};

use ledger::{Currency, TenantId};
use runtime::Instant;

const BUCKET_ENTRIES: usize = 8;

/// How long an entry counts, and so how late a gateway can learn of a close through another one.
const KEEP_MINUTES: u64 = 5;

/// An entry has 28 bits of its id's hash, the minute in which it was noted, and its currency's number.
const MARK_SHIFT: u32 = 36;
const MINUTE_SHIFT: u32 = 16;
const MINUTE_MASK: u64 = (1 << (MARK_SHIFT - MINUTE_SHIFT)) - 1;
const CURRENCY_MASK: u64 = (1 << MINUTE_SHIFT) - 1;

/// One cache line.
#[derive(Debug, Default)]
#[repr(align(64))]
struct Bucket([AtomicU64; BUCKET_ENTRIES]);

#[derive(Debug)]
pub(crate) struct KnownCurrencies {
    buckets: usize,
    /// With the start of its first minute.
    table: OnceLock<(Instant, Vec<Bucket>)>,
}

impl KnownCurrencies {
    /// `entries` is a power of two. Each has 8 bytes, which are taken when the first is noted.
    pub(crate) const fn new(entries: usize) -> Self {
        Self { buckets: entries / BUCKET_ENTRIES, table: OnceLock::new() }
    }

    pub(crate) fn note(&self, tenant: TenantId, id: u128, currency: Currency, now: Instant) {
        let empty = || (now, std::iter::repeat_with(Bucket::default).take(self.buckets).collect());
        let minute = minute(self.table.get_or_init(empty).0, now);
        let Some((bucket, mark)) = self.place(tenant, id) else { return };
        let use_of = |slot: &&AtomicU64| match slot.load(Ordering::Relaxed) {
            entry if entry >> MARK_SHIFT == mark => u64::MAX,
            0 => u64::MAX - 1,
            entry => age(entry, minute),
        };
        if let Some(slot) = bucket.0.iter().max_by_key(use_of) {
            let entry = mark << MARK_SHIFT | minute << MINUTE_SHIFT | u64::from(currency.number());
            slot.store(entry, Ordering::Relaxed);
        }
    }

    pub(crate) fn forget(&self, tenant: TenantId, id: u128) {
        let Some((bucket, mark)) = self.place(tenant, id) else { return };
        let own = bucket.0.iter().filter(|slot| slot.load(Ordering::Relaxed) >> MARK_SHIFT == mark);
        own.for_each(|slot| slot.store(0, Ordering::Relaxed));
    }

    /// The number of its currency.
    #[inline]
    pub(crate) fn get(&self, tenant: TenantId, id: u128, now: Instant) -> Option<u16> {
        let (bucket, mark) = self.place(tenant, id)?;
        let mut entries = bucket.0.iter().map(|slot| slot.load(Ordering::Relaxed));
        let entry = entries.find(|entry| entry >> MARK_SHIFT == mark)?;
        let is_fresh = age(entry, minute(self.table.get()?.0, now)) < KEEP_MINUTES;
        u16::try_from(entry & CURRENCY_MASK).ok().filter(|_| is_fresh)
    }

    /// An id's bucket, and its mark there, which is never 0.
    #[inline]
    fn place(&self, tenant: TenantId, id: u128) -> Option<(&Bucket, u64)> {
        let hash = crate::ended_envelopes::mix(tenant, id);
        let place = usize::try_from(hash & 0xffff_ffff).ok()? & self.buckets.wrapping_sub(1);
        let bucket = self.table.get()?.1.get(place)?;
        Some((bucket, hash >> MARK_SHIFT | 1))
    }
}

#[inline]
fn minute(began: Instant, now: Instant) -> u64 {
    (now.saturating_duration_since(began).as_secs() / 60) & MINUTE_MASK
}

#[inline]
const fn age(entry: u64, minute: u64) -> u64 {
    minute.wrapping_sub(entry >> MINUTE_SHIFT) & MINUTE_MASK
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[tokio::test]
    async fn an_entry_counts_for_its_tenant_until_it_is_old_or_forgotten() {
        let (known, own, now) = (KnownCurrencies::new(1 << 20), TenantId(7), Instant::now());
        let after = |seconds| now.checked_add(Duration::from_secs(seconds)).expect("soon");
        (0..50_000).for_each(|id| known.note(own, id, Currency::CNY, now));
        assert!((0..50_000).all(|id| known.get(own, id, after(299)) == Some(156)));
        assert_eq!(known.get(TenantId(8), 1, now), None);
        assert_eq!(known.get(own, 1, after(300)), None);
        known.note(own, 1, Currency::CNY, after(300));
        assert_eq!(known.get(own, 1, after(300)), Some(156));
        known.forget(own, 1);
        assert_eq!(known.get(own, 1, after(300)), None);
    }
}
