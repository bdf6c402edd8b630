//! A leader's cache of the envelopes that one shard has ended.
//!
//! At the peak, an ended envelope leaves the ledger's memory within a second, and claims on it go on
//! for a minute. It never changes again, so an entry cannot be stale. Apply never reads the cache.
//!
//! There are two generations. When the newer is full, the older is dropped.

use hashbrown::HashMap;
use ledger::{AccountId, Order, OrderId, Plant, Rejection, TenantId};
use products::envelope::Claims;

/// The memory of an envelope without its receivers, in a map that is half full.
const ENTRY_BYTES: usize = 2 * size_of::<(OrderId, Entry)>();

/// What a claim on an ended envelope gets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Late {
    /// This rejection, unless its key has an outcome.
    Refused(Rejection),
    /// Only the ledger can tell. Usually the receiver has a share.
    Undecided,
}

#[derive(Clone, Copy, Debug)]
struct Entry {
    tenant: TenantId,
    /// Its range in [`Generation::receivers`].
    start: u32,
    end: u32,
    /// `None` if it was never paid.
    is_empty: Option<bool>,
}

#[derive(Debug, Default)]
struct Generation {
    entries: HashMap<OrderId, Entry>,
    /// Hashes of the accounts that have a share. A collision only sends a claim through the log.
    receivers: Vec<u32>,
}

impl Generation {
    fn bytes(&self) -> usize {
        let receivers = self.receivers.capacity().saturating_mul(size_of::<u32>());
        self.entries.len().saturating_mul(ENTRY_BYTES).saturating_add(receivers)
    }

    fn end(&self) -> u32 {
        self.receivers.len().try_into().expect("a generation has less than 4 GiB")
    }

    fn judge(&self, envelope: OrderId, tenant: TenantId, receiver: AccountId) -> Option<Late> {
        let entry = self.entries.get(&envelope)?;
        let receivers = self.receivers.get(entry.start as usize..entry.end as usize)?;
        let has_share = receivers.contains(&hash(receiver)) && !Plant::ForgetReceivers.is_on();
        Some(match entry.is_empty {
            _ if has_share || entry.tenant != tenant => Late::Undecided,
            Some(true) => Late::Refused(Rejection::EnvelopeEmpty),
            Some(false) => Late::Refused(Rejection::EnvelopeExpired),
            None => Late::Refused(Rejection::OrderNotFound),
        })
    }
}

#[derive(Debug)]
pub(crate) struct EndedEnvelopes {
    newer: Generation,
    older: Generation,
    bytes_max: u32,
}

impl EndedEnvelopes {
    pub(crate) fn new(bytes_max: u32) -> Self {
        Self { newer: Generation::default(), older: Generation::default(), bytes_max }
    }

    /// `None` if the envelope is not in the cache.
    pub(crate) fn judge(
        &self,
        envelope: OrderId,
        tenant: TenantId,
        receiver: AccountId,
    ) -> Option<Late> {
        [&self.newer, &self.older].iter().find_map(|it| it.judge(envelope, tenant, receiver))
    }

    /// Loads what [`Self::judge`] will read. The loop is short, so the cache misses of several envelopes overlap.
    pub(crate) fn prefetch(&self, envelopes: impl Iterator<Item = OrderId>) {
        let mut receivers = 0;
        for envelope in envelopes {
            let first = |it: &Generation| {
                it.receivers.get(it.entries.get(&envelope)?.start as usize).copied()
            };
            receivers ^= first(&self.newer).or_else(|| first(&self.older)).unwrap_or(0);
        }
        std::hint::black_box(receivers);
    }

    /// Adds an envelope, if it has ended.
    pub(crate) fn insert(&mut self, order: &Order) {
        if order.ended_at.is_none() || self.newer.entries.contains_key(&order.id) {
            return;
        }
        if self.newer.bytes() >= self.bytes_max as usize / 2 {
            self.older = std::mem::take(&mut self.newer);
        }
        let (claims, start) = (Claims::of(order), self.newer.end());
        self.newer.receivers.extend(claims.receivers().map(hash));
        let is_empty = claims.shares_left().map(|left| left == 0);
        let entry = Entry { tenant: order.tenant, start, end: self.newer.end(), is_empty };
        self.newer.entries.insert(order.id, entry);
    }
}

fn hash(account: AccountId) -> u32 {
    (xxhash_rust::xxh3::xxh3_64(&account.to_u128().to_le_bytes()) >> 32) as u32
}
