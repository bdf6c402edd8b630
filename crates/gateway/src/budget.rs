//! Bounds the requests and bytes in flight. A full gateway refuses new requests instead of growing.
//!
//! All workers share the same atomic counters. The gateway's bounds are exact. A tenant's share is
//! checked before it is taken, so each additional worker can exceed it by one request.

mod counter;

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};

use ledger::TenantId;

use self::counter::Counter;
use crate::pool::PerTenant;

/// A tenant may hold up to this multiple of what is still free. That comes to three quarters of
/// what the other tenants leave.
const HELD_PER_FREE: usize = 3;

/// One worker's handle on the gateway's budget.
#[derive(Debug)]
pub(crate) struct Budget {
    requests: Arc<Counter>,
    bytes: Arc<Counter>,
    /// What each tenant holds; unset on a gateway without API keys, where every caller is the operator.
    tenants: OnceLock<Arc<PerTenant<Usage>>>,
    /// The entries of `tenants` that this worker has used, so that a call does not take the shared lock.
    seen: PerTenant<Arc<Usage>>,
}

#[derive(Debug, Default)]
struct Usage {
    requests: AtomicUsize,
    bytes: AtomicUsize,
}

impl Counter {
    /// Whether a tenant that holds `held` stays within its share with `more`. A tenant that holds nothing always does.
    fn is_fair(&self, held: &AtomicUsize, more: usize) -> bool {
        let held = held.load(Ordering::Relaxed);
        let free = self.max.saturating_sub(self.taken()).saturating_sub(more);
        held == 0 || held.saturating_add(more) <= free.saturating_mul(HELD_PER_FREE)
    }
}

impl Budget {
    pub(crate) fn new(requests: usize, bytes: usize) -> Arc<Self> {
        Arc::new(Self {
            requests: Arc::new(Counter::new(requests)),
            bytes: Arc::new(Counter::new(bytes)),
            tenants: OnceLock::new(),
            seen: PerTenant::new(),
        })
    }

    /// Another worker's handle on the same budget.
    pub(crate) fn for_worker(&self) -> Arc<Self> {
        Arc::new(Self {
            requests: Arc::clone(&self.requests),
            bytes: Arc::clone(&self.bytes),
            tenants: self.tenants.clone(),
            seen: PerTenant::new(),
        })
    }

    /// Limits each tenant to its share. Call it before [`Self::for_worker`].
    pub(crate) fn share_by_tenant(&self) {
        self.tenants.get_or_init(|| Arc::new(PerTenant::new()));
    }

    fn usage(&self, tenant: TenantId) -> Option<Arc<Usage>> {
        let tenants = self.tenants.get()?;
        let seen = self.seen.get(tenant, || tenants.get(tenant, Usage::default));
        Some(Arc::clone(&*seen))
    }

    pub(crate) fn requests_taken(&self) -> usize {
        self.requests.taken()
    }

    /// Whether `requests` more would fit now. A batch above the bound counts as the bound. Nothing
    /// is reserved, so the answer can become stale.
    pub(crate) fn has_room(&self, tenant: TenantId, requests: usize) -> bool {
        let max = self.requests.max;
        self.requests_taken().saturating_add(requests.min(max)) <= max
            && self.usage(tenant).is_none_or(|own| self.requests.is_fair(&own.requests, requests))
    }

    pub(crate) fn bytes_taken(&self) -> usize {
        self.bytes.taken()
    }
}

/// One call's share of the budget, released on drop.
#[derive(Debug)]
pub(crate) struct Permit {
    budget: Arc<Budget>,
    /// The usage of the call's tenant, set by its first request.
    usage: Option<Arc<Usage>>,
    requests: usize,
    bytes: usize,
}

impl Permit {
    pub(crate) const fn empty(budget: Arc<Budget>) -> Self {
        Self { budget, usage: None, requests: 0, bytes: 0 }
    }

    /// Reserves one more request of `bytes`. Returns `false` and reserves nothing if the gateway or
    /// the tenant's share is full.
    #[must_use]
    pub(crate) fn grow(&mut self, tenant: TenantId, bytes: usize) -> bool {
        if self.requests == 0 {
            self.usage = self.budget.usage(tenant);
        }
        if let Some(own) = &self.usage
            && !(self.budget.requests.is_fair(&own.requests, 1)
                && self.budget.bytes.is_fair(&own.bytes, bytes))
        {
            return false;
        }
        if !self.budget.requests.take(1) {
            return false;
        }
        if !self.budget.bytes.take(bytes) {
            self.budget.requests.give(1);
            return false;
        }
        if let Some(own) = &self.usage {
            own.requests.fetch_add(1, Ordering::Relaxed);
            own.bytes.fetch_add(bytes, Ordering::Relaxed);
        }
        self.requests = self.requests.saturating_add(1);
        self.bytes = self.bytes.saturating_add(bytes);
        true
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        self.budget.requests.give(self.requests);
        self.budget.bytes.give(self.bytes);
        if let Some(own) = &self.usage {
            own.requests.fetch_sub(self.requests, Ordering::Relaxed);
            own.bytes.fetch_sub(self.bytes, Ordering::Relaxed);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn released_budget_can_be_taken_again() {
        let (budget, shop) = (Budget::new(3, 100), TenantId(1));
        let mut first = Permit::empty(Arc::clone(&budget));
        let mut second = Permit::empty(Arc::clone(&budget));
        assert!(first.grow(shop, 60) && !first.grow(shop, 60) && first.grow(shop, 40));
        assert!(!second.grow(shop, 1), "no bytes left");
        assert!(budget.has_room(shop, 1) && !budget.has_room(shop, 2));
        assert!(first.grow(shop, 0) && !second.grow(shop, 0), "no requests left");
        drop(first);
        assert!(second.grow(shop, 100));
        drop(second);
        assert_eq!(budget.requests.taken(), 0);
        assert_eq!(budget.bytes.taken(), 0);
    }
}
