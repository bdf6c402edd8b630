//! Views of red envelopes, shared between the callers that accept a stale answer.
//!
//! Reads of an open envelope within a short period share one result. An ended envelope never changes,
//! so its view is kept for minutes. It is true at every later position, and is shown with the newest
//! one that the gateway has heard from its shard. To keep that moving, a few views a second still go
//! to a node.
//!
//! Invariants:
//! - A view is found only under the tenant for which a node answered.
//! - A kept view's position was reported by a node within [`POSITION_AGE_MAX`].
//! - A view is dropped after [`KEEP_FOR`], however often it is used.

use std::collections::hash_map::Entry;
use std::collections::{HashMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use ledger::{OrderId, Plant, Shards, TenantId};
use runtime::{Instant, timeout_at};
use tokio::sync::OnceCell;
use tonic::Status;
use wire::proto::v1;
use wire::{EnvelopeView, Failure, status};

/// How long a read is shared, and so what sharing adds to its lag: less than a person notices.
const PERIOD: Duration = Duration::from_millis(25);

/// The most reads in one period, of all shards. With a hundred shares each, they take about 26 MB.
const READS_MAX: usize = 4_096;

/// Longer than the crowd stays. It also bounds how long a greeting is shown without asking a node.
const KEEP_FOR: Duration = Duration::from_secs(120);

/// The memory for ended envelopes, of all shards: about 200,000 of three shares.
const KEPT_BYTES_MAX: usize = 128 << 20;

/// What a view takes in the map and the queue, with their spare capacity.
const ENTRY_BYTES: usize = 320;

/// How often one view of a shard goes to a node for a newer position.
const REFRESH_EVERY: Duration = Duration::from_millis(100);

/// While that read is under way, other callers get the old position up to this age.
const POSITION_AGE_MAX: Duration = Duration::from_secs(1);

type Key = (TenantId, OrderId);

/// The views of a gateway, which all its workers share. Each shard has an equal part of the bounds.
#[derive(Debug)]
pub(crate) struct EnvelopeViews {
    shards: Shards,
    parts: Vec<Mutex<Part>>,
}

#[derive(Debug, Default)]
struct Part {
    period_began: Option<Instant>,
    reads: HashMap<Key, Arc<OnceCell<EnvelopeView>>>,
    ended: Option<Ended>,
}

/// A shard's ended envelopes.
#[derive(Debug)]
struct Ended {
    views: HashMap<Key, EnvelopeView>,
    /// When each view was read, oldest first.
    ages: VecDeque<(Key, Instant)>,
    bytes: usize,
    /// At or after the position of every view.
    position: v1::Position,
    heard_at: Instant,
    refreshed_at: Instant,
}

impl EnvelopeViews {
    pub(crate) fn new(shards: Shards) -> Self {
        Self { shards, parts: (0..shards.count()).map(|_| Mutex::default()).collect() }
    }

    /// A view that needs no read. After `None` the caller must call [`Self::share`], because it may
    /// have been chosen to refresh the position.
    pub(super) fn find(&self, tenant: TenantId, id: OrderId, now: Instant) -> Option<EnvelopeView> {
        let (mut part, key) = (self.part(id), (tenant, id));
        let ended = part.ended.as_mut().and_then(|ended| ended.find(key, now));
        ended.or_else(|| part.reads.get(&key).filter(|_| part.is_current(now))?.get().cloned())
    }

    /// The period's view of an envelope, from `read` if there is none yet. An error is not shared.
    pub(super) async fn share(
        &self,
        tenant: TenantId,
        id: OrderId,
        deadline: Instant,
        read: impl Future<Output = Result<EnvelopeView, Status>>,
    ) -> Result<EnvelopeView, Status> {
        let shared = self.part(id).join((tenant, id), READS_MAX.div_ceil(self.parts.len()));
        let read = || async {
            let view = read.await?;
            self.part(id).hear((tenant, id), &view, KEPT_BYTES_MAX.div_ceil(self.parts.len()));
            Ok(view)
        };
        match timeout_at(deadline, shared.get_or_try_init(read)).await {
            Ok(view) => view.cloned(),
            Err(_late) => Err(status::failure(Failure::DeadlinePassed, None)),
        }
    }

    fn part(&self, id: OrderId) -> MutexGuard<'_, Part> {
        let part = self.parts.get(usize::from(self.shards.shard(id.slot())));
        part.expect("every shard has a part").lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Part {
    fn is_current(&self, now: Instant) -> bool {
        self.period_began.is_some_and(|began| now.saturating_duration_since(began) < PERIOD)
    }

    fn join(&mut self, key: Key, reads_max: usize) -> Arc<OnceCell<EnvelopeView>> {
        let now = Instant::now();
        if !self.is_current(now) || self.reads.len() >= reads_max {
            self.period_began = Some(now);
            self.reads.clear();
        }
        Arc::clone(self.reads.entry(key).or_default())
    }

    /// Takes note of a node's answer.
    fn hear(&mut self, key: Key, view: &EnvelopeView, bytes_max: usize) {
        let (now, position) = (Instant::now(), view.position);
        // A shard that stays behind what it once reported may have been restored from a backup.
        self.ended.take_if(|ended| position.index < ended.position.index && ended.is_outdated(now));
        let ended = self.ended.get_or_insert_with(|| Ended::new(position, now));
        if position.index >= ended.position.index {
            (ended.position, ended.heard_at, ended.refreshed_at) = (position, now, now);
        }
        if view.is_final || Plant::StaleView.is_on() {
            ended.keep(key, view, now, bytes_max);
        }
    }
}

impl Ended {
    fn new(position: v1::Position, now: Instant) -> Self {
        let (views, ages) = Default::default();
        Self { views, ages, bytes: 0, position, heard_at: now, refreshed_at: now }
    }

    fn is_outdated(&self, now: Instant) -> bool {
        now.saturating_duration_since(self.heard_at) >= POSITION_AGE_MAX
    }

    fn find(&mut self, key: Key, now: Instant) -> Option<EnvelopeView> {
        while self
            .ages
            .front()
            .is_some_and(|(_, at)| now.saturating_duration_since(*at) >= KEEP_FOR)
        {
            self.drop_oldest();
        }
        let view = self.views.get(&key)?;
        if self.is_outdated(now)
            || now.saturating_duration_since(self.refreshed_at) >= REFRESH_EVERY
        {
            self.refreshed_at = now;
            return None;
        }
        let mut view = view.clone();
        view.position = self.position;
        Some(view)
    }

    fn keep(&mut self, key: Key, view: &EnvelopeView, now: Instant, bytes_max: usize) {
        let Entry::Vacant(entry) = self.views.entry(key) else { return };
        entry.insert(view.clone());
        self.ages.push_back((key, now));
        self.bytes = self.bytes.saturating_add(weight(view));
        while self.bytes > bytes_max {
            self.drop_oldest();
        }
    }

    fn drop_oldest(&mut self) {
        let oldest = self.ages.pop_front().and_then(|(key, _)| self.views.remove(&key));
        self.bytes = self.bytes.saturating_sub(weight(&oldest.expect("every view has an age")));
    }
}

fn weight(view: &EnvelopeView) -> usize {
    view.bytes().saturating_add(ENTRY_BYTES)
}

#[cfg(test)]
mod tests;
