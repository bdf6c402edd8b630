//! Bounds the requests and bytes in flight. A full gateway refuses new requests instead of growing.
//!
//! All workers share the same atomic counters. The gateway's bounds are exact. A tenant's share is
//! checked before it is taken, so each additional worker can exceed it by one request.
//!
//! A backlog fills the budget, while work that is served at once needs little of it. So each priority
//! has a small reserve beyond the bounds, which no other can take.

mod counter;

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};

use group_commit::Priority;
use ledger::TenantId;

use self::counter::Counter;
use crate::pool::PerTenant;

/// A tenant may hold up to this multiple of what is still free. That comes to three quarters of
/// what the other tenants leave.
const HELD_PER_FREE: usize = 3;

/// A priority's reserve is this part of the bounds.
const RESERVE_DIVISOR: usize = 32;

/// One worker's handle on the gateway's budget.
#[derive(Debug)]
pub(crate) struct Budget {
    requests: Arc<Counter>,
    bytes: Arc<Counter>,
    /// What each tenant holds; unset on a gateway without API keys, where every caller is the operator.
    tenants: OnceLock<Arc<PerTenant<Usage>>>,
    /// The entries of `tenants` that this worker has used, so that a call does not take the shared lock.
    seen: PerTenant<Arc<Usage>>,
    /// By priority. A reserve has none of its own.
    reserves: Vec<Arc<Self>>,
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
        let reserve =
            |_| Self::with(requests / RESERVE_DIVISOR, bytes / RESERVE_DIVISOR, Vec::new());
        Self::with(requests, bytes, Priority::ALL.map(reserve).into())
    }

    fn with(requests: usize, bytes: usize, reserves: Vec<Arc<Self>>) -> Arc<Self> {
        Arc::new(Self {
            reserves,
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
            reserves: self.reserves.iter().map(|reserve| reserve.for_worker()).collect(),
            seen: PerTenant::new(),
        })
    }

    /// Limits each tenant to its share. Call it before [`Self::for_worker`].
    pub(crate) fn share_by_tenant(&self) {
        self.tenants.get_or_init(|| Arc::new(PerTenant::new()));
        self.reserves.iter().for_each(|reserve| reserve.share_by_tenant());
    }

    fn usage(&self, tenant: TenantId) -> Option<Arc<Usage>> {
        let tenants = self.tenants.get()?;
        let seen = self.seen.get(tenant, || tenants.get(tenant, Usage::default));
        Some(Arc::clone(&*seen))
    }

    pub(crate) fn requests_taken(&self) -> usize {
        self.reserves
            .iter()
            .map(|it| it.requests.taken())
            .fold(self.requests.taken(), usize::saturating_add)
    }

    /// Whether half of the requests or of the bytes are taken.
    pub(crate) fn is_crowded(&self) -> bool {
        [&self.requests, &self.bytes].iter().any(|it| it.taken() >= it.max / 2)
    }

    /// Whether `requests` more would fit now. A batch above the bound counts as the bound. Nothing
    /// is reserved, so the answer can become stale.
    pub(crate) fn has_room(&self, tenant: TenantId, priority: Priority, requests: usize) -> bool {
        self.fits(tenant, requests, requests.min(self.requests.max))
            || self
                .reserves
                .get(priority as usize)
                .is_some_and(|it| it.fits(tenant, requests, requests))
    }

    fn fits(&self, tenant: TenantId, requests: usize, counted: usize) -> bool {
        self.requests.taken().saturating_add(counted) <= self.requests.max
            && self.usage(tenant).is_none_or(|own| self.requests.is_fair(&own.requests, requests))
    }

    pub(crate) fn bytes_taken(&self) -> usize {
        self.reserves
            .iter()
            .map(|it| it.bytes.taken())
            .fold(self.bytes.taken(), usize::saturating_add)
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
    /// Its shares of the reserves, by priority. Empty until it needs one.
    reserved: Vec<Self>,
}

impl Permit {
    pub(crate) const fn empty(budget: Arc<Budget>) -> Self {
        Self { budget, usage: None, requests: 0, bytes: 0, reserved: Vec::new() }
    }

    /// Reserves one more request of `bytes`. Returns `false` and reserves nothing if the gateway or
    /// the tenant's share is full, and so is the priority's reserve.
    #[must_use]
    pub(crate) fn grow(&mut self, tenant: TenantId, priority: Priority, bytes: usize) -> bool {
        self.take(tenant, bytes) || self.take_reserve(tenant, priority, bytes)
    }

    #[cold]
    fn take_reserve(&mut self, tenant: TenantId, priority: Priority, bytes: usize) -> bool {
        if self.reserved.is_empty() {
            self.reserved.extend(self.budget.reserves.iter().cloned().map(Self::empty));
        }
        self.reserved.get_mut(priority as usize).is_some_and(|it| it.take(tenant, bytes))
    }

    fn take(&mut self, tenant: TenantId, bytes: usize) -> bool {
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
        assert!(first.take(shop, 60) && !first.take(shop, 60) && first.take(shop, 40));
        assert!(!second.take(shop, 1), "no bytes left");
        assert!(
            budget.has_room(shop, Priority::Bulk, 1) && !budget.has_room(shop, Priority::Bulk, 2)
        );
        assert!(first.take(shop, 0) && !second.take(shop, 0), "no requests left");
        drop(first);
        assert!(second.take(shop, 100));
        drop(second);
        assert_eq!(budget.requests.taken(), 0);
        assert_eq!(budget.bytes.taken(), 0);
    }

    #[test]
    fn a_backlog_leaves_each_other_priority_its_reserve() {
        let (budget, shop) = (Budget::new(320, 32_000), TenantId(1));
        let mut permit = Permit::empty(Arc::clone(&budget));
        let mut fill = |priority| (0..).take_while(|_| permit.grow(shop, priority, 1)).count();
        assert_eq!(
            [Priority::Bulk, Priority::View, Priority::Merchant].map(&mut fill),
            [330, 10, 10]
        );
        assert!(budget.has_room(shop, Priority::Payment, 10));
        assert!(
            !budget.has_room(shop, Priority::Payment, 11)
                && !budget.has_room(shop, Priority::Bulk, 1)
        );
        drop(permit);
        assert_eq!((budget.requests_taken(), budget.bytes_taken()), (0, 0));
    }
}
