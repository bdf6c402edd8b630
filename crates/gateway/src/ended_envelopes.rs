//! The envelopes that claims have found empty while the gateway was busy.
//!
//! It only ranks claims, which the ledger still answers, so it may forget. Each envelope has one slot, and a newer one replaces it.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicU32, Ordering};

use ledger::{OrderId, TenantId};

/// 4 MiB, which are taken when the first envelope is noted. That is several seconds of the largest festival.
const SLOTS: usize = 1 << 20;

#[derive(Debug, Default)]
pub(crate) struct EndedEnvelopes(OnceLock<Vec<AtomicU32>>);

impl EndedEnvelopes {
    pub(crate) fn note(&self, tenant: TenantId, id: OrderId) {
        let empty = || std::iter::repeat_with(AtomicU32::default).take(SLOTS).collect();
        let (slot, mark) = place(tenant, id);
        if let Some(slot) = self.0.get_or_init(empty).get(slot) {
            slot.store(mark, Ordering::Relaxed);
        }
    }

    #[inline]
    pub(crate) fn has(&self, tenant: TenantId, id: OrderId) -> bool {
        let (slot, mark) = place(tenant, id);
        let slot = self.0.get().and_then(|slots| slots.get(slot));
        slot.is_some_and(|slot| slot.load(Ordering::Relaxed) == mark)
    }
}

/// A hash that is short, so that a frame's lookups overlap.
#[inline]
pub(crate) fn mix(tenant: TenantId, id: u128) -> u64 {
    const MIXER: u128 = 0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835;
    const TENANT_MIXER: u64 = 0xd6e8_feb8_6659_fd93;
    let id = id ^ u128::from(u64::from(tenant.0).wrapping_mul(TENANT_MIXER));
    ((id ^ (id >> 64)).wrapping_mul(MIXER) >> 64) as u64
}

/// An envelope's slot, and its mark there, which is never 0.
#[inline]
fn place(tenant: TenantId, id: OrderId) -> (usize, u32) {
    let hash = mix(tenant, id.to_u128());
    (usize::try_from(hash & 0xffff_ffff).unwrap_or(0) % SLOTS, (hash >> 32) as u32 | 1)
}
