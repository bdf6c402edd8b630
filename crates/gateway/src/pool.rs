//! Pools that tenants share, with limits so that one tenant cannot starve the others.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use group_commit::{Lane, Priority};
use ledger::TenantId;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// How many users are tracked before idle ones are evicted. An operator's key can name any of
/// 2^32 tenants.
const USERS_KEPT: usize = 4_096;

/// A value for each user of a pool, such as a tenant or an account.
#[derive(Debug)]
pub(crate) struct PerUser<K, T>(Mutex<BTreeMap<K, Arc<T>>>);

pub(crate) type PerTenant<T> = PerUser<TenantId, T>;

impl<K: Ord, T> PerUser<K, T> {
    pub(crate) const fn new() -> Self {
        Self(Mutex::new(BTreeMap::new()))
    }

    /// The user's value. It is kept at least as long as a clone of it is held.
    pub(crate) fn get(&self, user: K, new: impl FnOnce() -> T) -> Arc<T> {
        let mut values = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if values.len() >= USERS_KEPT && !values.contains_key(&user) {
            values.retain(|_, value| Arc::strong_count(value) > 1);
        }
        Arc::clone(values.entry(user).or_insert_with(|| Arc::new(new())))
    }
}

/// A semaphore with a limit for each tenant.
#[derive(Debug)]
pub struct TenantPool {
    all: Arc<Semaphore>,
    lanes: PerUser<Lane, Semaphore>,
    tenant_max: usize,
}

/// A place in a [`TenantPool`], given back when dropped.
#[derive(Debug)]
pub struct TenantPermit {
    _permits: [OwnedSemaphorePermit; 2],
}

impl TenantPool {
    /// A pool of `max` places, of which one tenant holds at most `tenant_max`.
    #[must_use]
    pub fn new(max: usize, tenant_max: usize) -> Self {
        Self { all: Arc::new(Semaphore::new(max)), lanes: PerUser::new(), tenant_max }
    }

    /// Waits for a place, behind at most `tenant_max` waiters of each other tenant. The caller
    /// bounds the wait.
    ///
    /// # Panics
    /// Never: the semaphores are not closed.
    pub async fn acquire(&self, tenant: TenantId) -> TenantPermit {
        self.acquire_at(tenant, Priority::default()).await
    }

    /// Like [`Self::acquire`], where each priority of a tenant waits as a tenant of its own.
    pub(crate) async fn acquire_at(&self, tenant: TenantId, priority: Priority) -> TenantPermit {
        let own = self.own(tenant, priority).acquire_owned().await.expect("it is never closed");
        let shared = Arc::clone(&self.all).acquire_owned().await.expect("it is never closed");
        TenantPermit { _permits: [shared, own] }
    }

    /// Takes a place at once, unless the tenant already holds as many as are free. So a stalled
    /// tenant takes at most half of the free places.
    pub fn try_acquire(&self, tenant: TenantId) -> Option<TenantPermit> {
        let own = self.own(tenant, Priority::default());
        if self.tenant_max.saturating_sub(own.available_permits()) >= self.all.available_permits() {
            return None;
        }
        let shared = Arc::clone(&self.all).try_acquire_owned().ok()?;
        Some(TenantPermit { _permits: [shared, own.try_acquire_owned().ok()?] })
    }

    fn own(&self, tenant: TenantId, priority: Priority) -> Arc<Semaphore> {
        self.lanes.get(Lane::new(priority, tenant.0), || Semaphore::new(self.tenant_max))
    }
}
