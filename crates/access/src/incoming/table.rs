//! The open connections of one listener, by tenant, and the eviction policy for a full listener.
//!
//! A connection is anonymous until its first authenticated request. While anonymous connections
//! hold more than an eighth of the table, the oldest of them is evicted. Otherwise the tenant with
//! the most connections loses its longest-idle one. That eighth gives new clients time to
//! authenticate when a tenant has filled the table.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;

use ledger::TenantId;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep};

use super::slot::Slot;
use super::{Port, Shown};

/// An anonymous connection is not evicted before this age: enough for a handshake and a request from another continent.
const GRACE: Duration = Duration::from_millis(500);

/// The retry interval while the table is full and no connection is old enough to evict.
const RETRY_EVERY: Duration = Duration::from_millis(10);

#[derive(Debug)]
pub(super) struct Table {
    capacity: usize,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    /// By owner, then by id, which is the order of arrival. No group is empty.
    groups: BTreeMap<Option<TenantId>, BTreeMap<u64, Arc<Row>>>,
    len: usize,
    next_id: u64,
    /// Evictions since the last tick.
    evicted: usize,
}

#[derive(Debug)]
struct Row {
    id: u64,
    accepted: Instant,
    /// Set only under the table's lock.
    owner: OnceLock<TenantId>,
    slot: Slot,
    is_movable: OnceLock<bool>,
    ended: Notify,
}

/// The other end of a connection. Services find it among a request's extensions.
#[derive(Clone, Debug)]
pub struct Remote {
    pub shown: Shown,
    table: Arc<Table>,
    row: Arc<Row>,
}

/// Keeps a connection in the table until it is dropped.
#[derive(Debug)]
pub(super) struct Entry {
    pub(super) remote: Remote,
    /// Counts the connection as open on its worker.
    pub(super) _worker: Option<Arc<()>>,
}

impl Table {
    /// An empty table, with a task that applies the time limits for as long as the table lives.
    pub(super) fn start(port: Port, capacity: usize) -> Arc<Self> {
        let table = Arc::new(Self { capacity, state: Mutex::default() });
        let weak = Arc::downgrade(&table);
        tokio::spawn(async move {
            loop {
                sleep(Duration::from_secs(1)).await;
                let Some(table) = weak.upgrade() else { return };
                table.tick(port);
            }
        });
        table
    }

    /// Adds an anonymous connection. Waits at most [`GRACE`] for room.
    pub(super) async fn admit(self: &Arc<Self>) -> Entry {
        loop {
            if let Some(row) = self.try_admit() {
                let (shown, table) = (Shown::default(), Arc::clone(self));
                return Entry { remote: Remote { shown, table, row }, _worker: None };
            }
            sleep(RETRY_EVERY).await;
        }
    }

    fn try_admit(&self) -> Option<Arc<Row>> {
        let mut state = self.lock();
        if state.len >= self.capacity {
            let victim = Arc::clone(state.victim()?);
            state.remove(&victim);
            state.evicted = state.evicted.saturating_add(1);
            victim.slot.close();
        }
        let (id, accepted) = (state.next_id, Instant::now());
        state.next_id = id.saturating_add(1);
        let row = Arc::new(Row {
            id,
            accepted,
            owner: OnceLock::new(),
            slot: Slot::default(),
            is_movable: OnceLock::new(),
            ended: Notify::new(),
        });
        state.insert(&row);
        Some(row)
    }

    fn tick(&self, port: Port) {
        let mut state = self.lock();
        state.groups.values().flat_map(BTreeMap::values).for_each(|row| row.slot.tick(port));
        let (closed, limit) = (std::mem::take(&mut state.evicted), self.capacity);
        if closed > 0 {
            tracing::warn!(?port, limit, closed, "a port is full; closed connections to make room");
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn victim(&self) -> Option<&Arc<Row>> {
        if let Some(anonymous) = self.groups.get(&None).filter(|rows| rows.len() > self.len / 8) {
            return anonymous.values().next().filter(|row| row.accepted.elapsed() >= GRACE);
        }
        let tenants = self.groups.iter().filter(|(owner, _)| owner.is_some());
        let (_, largest) = tenants.max_by_key(|(_, rows)| rows.len())?;
        largest.values().max_by_key(|row| (row.slot.idle_seconds(), Reverse(row.id)))
    }

    fn insert(&mut self, row: &Arc<Row>) {
        self.groups.entry(row.owner.get().copied()).or_default().insert(row.id, Arc::clone(row));
        self.len = self.len.saturating_add(1);
    }

    /// Returns whether the row was present.
    fn remove(&mut self, row: &Row) -> bool {
        let owner = row.owner.get().copied();
        let Some(rows) = self.groups.get_mut(&owner) else { return false };
        let was_there = rows.remove(&row.id).is_some();
        if rows.is_empty() {
            self.groups.remove(&owner);
        }
        self.len = self.len.saturating_sub(was_there.into());
        was_there
    }
}

impl Remote {
    pub fn is_anonymous(&self) -> bool {
        self.row.owner.get().is_none()
    }

    /// Counts the connection as a tenant's. Only the first call has an effect.
    pub fn assign(&self, tenant: TenantId) {
        if self.is_anonymous() {
            let mut state = self.table.lock();
            if state.remove(&self.row) {
                self.row.owner.get_or_init(|| tenant);
                state.insert(&self.row);
            }
        }
    }

    /// Counts the connection as the operator's, on a port that has no API keys.
    pub fn assign_to_operator(&self) {
        self.assign(TenantId(0));
    }

    /// The connection's place in its listener's order of arrival.
    pub fn number(&self) -> u64 {
        self.row.id
    }

    /// How long the connection has been open, in whole seconds. It reads no clock.
    pub fn age(&self) -> Duration {
        Duration::from_secs(self.row.slot.age_seconds().into())
    }

    /// Records whether the client can move to a new connection without losing a call. Only the first call has an effect.
    pub fn note_movable(&self, is_movable: impl FnOnce() -> bool) {
        self.row.is_movable.get_or_init(is_movable);
    }

    pub fn is_movable(&self) -> bool {
        self.row.is_movable.get() == Some(&true)
    }

    /// Waits until the connection has been dropped. Only one task may wait.
    pub async fn ended(&self) {
        self.row.ended.notified().await;
    }
}

impl Entry {
    pub(super) fn slot(&self) -> &Slot {
        &self.remote.row.slot
    }
}

impl Drop for Entry {
    fn drop(&mut self) {
        self.remote.table.lock().remove(&self.remote.row);
        self.remote.row.ended.notify_one();
    }
}
