//! Chooses the replica for a stale read: the healthiest, then the nearest, then at random.
//!
//! A replica counts as healthy until a read shows otherwise, so a healthy cluster pays for no probes.
//!
//! | Sign | Then |
//! | --- | --- |
//! | Its reply says that it is behind | The read goes on to a better replica, if there is one and there is time |
//! | It refuses the read, or cannot be connected to | The same |
//! | It has not answered after [`DOUBT_AFTER`] | The read waits on, unless a probe finds the replica silent and another is not |
//!
//! Each sign starts a *probe*, a trivial read, of all the group's replicas at once, so a silent zone is found in one go. Probes also bring a
//! replica back, and so no caller's read is spent on finding out. A read that is merely slow is never sent twice.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use ledger::Directory;
use runtime::{Instant, random_between, timeout};
use wire::proto::cluster::read_request::Question;
use wire::proto::cluster::{CutQuestion, ReadReply, ReadRequest};

use crate::cached::Cached;
use crate::config::Topology;
use crate::dial::Dial;
use crate::link::{Link, voters};

/// Longer than a round trip between zones.
const DOUBT_AFTER: Duration = Duration::from_millis(100);

/// A replica that takes longer to answer a probe counts as silent.
const PROBE_MAX: Duration = Duration::from_millis(250);

/// A group's replicas are probed at most this often.
const PROBE_EVERY: Duration = Duration::from_millis(500);

/// The time that it may take to try a replica that turns out to be silent, and to come back.
pub(super) const DETOUR_MAX: Duration = Duration::from_millis(600);

/// The best first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Health {
    #[default]
    Current,
    Behind,
    Silent,
}

impl Health {
    pub(super) const fn of(reply: &ReadReply) -> Self {
        if reply.is_behind { Self::Behind } else { Self::Current }
    }
}

#[derive(Debug)]
pub(super) struct Replicas {
    nodes: Arc<dyn Dial>,
    /// The configured nodes of each shard, in shard order.
    configured: Vec<Vec<u64>>,
    distances: BTreeMap<u64, usize>,
    directory: Cached<Arc<Directory>>,
    /// By the first shard of each group.
    groups: Mutex<BTreeMap<u16, Findings>>,
}

#[derive(Debug, Default)]
struct Findings {
    /// The nodes that are not [`Health::Current`]. [`Dial`] bounds their number.
    unhealthy: BTreeMap<u64, Health>,
    probed: Option<Instant>,
}

impl Findings {
    fn health(&self, node: u64) -> Health {
        self.unhealthy.get(&node).copied().unwrap_or_default()
    }

    fn set(&mut self, node: u64, health: Health) {
        match health {
            Health::Current => self.unhealthy.remove(&node),
            Health::Behind | Health::Silent => self.unhealthy.insert(node, health),
        };
    }
}

impl Replicas {
    pub(super) fn new(
        nodes: Arc<dyn Dial>,
        topology: &Topology,
        directory: Cached<Arc<Directory>>,
    ) -> Arc<Self> {
        let configured = topology.replicas().iter().map(|nodes| nodes.keys().copied().collect());
        let (configured, distances) = (configured.collect(), topology.distances().clone());
        Arc::new(Self { nodes, configured, distances, directory, groups: Mutex::default() })
    }

    pub(super) fn choose(self: &Arc<Self>, link: &Link) -> Option<u64> {
        self.choose_among(link, self.of(link))
    }

    pub(super) fn choose_among(self: &Arc<Self>, link: &Link, mut nodes: Vec<u64>) -> Option<u64> {
        let distance = |node: u64| self.distances.get(&node).copied().unwrap_or(usize::MAX);
        let has_unhealthy = self.with(link.group(), |found| {
            let has_unhealthy = nodes.iter().any(|node| found.unhealthy.contains_key(node));
            let place = |node: &u64| (found.health(*node), distance(*node));
            let best = nodes.iter().map(place).min();
            nodes.retain(|node| Some(place(node)) == best);
            has_unhealthy
        });
        if has_unhealthy {
            self.probe(link);
        }
        any(&nodes)
    }

    /// Records what a read has shown.
    pub(super) fn note(self: &Arc<Self>, link: &Link, node: u64, health: Health) {
        self.with(link.group(), |found| found.set(node, health));
        if health != Health::Current {
            self.probe(link);
        }
    }

    /// Whether another replica is healthier, as far as is known.
    pub(super) fn has_better(&self, link: &Link, node: u64) -> bool {
        let others = self.of(link);
        self.with(link.group(), |found| {
            others.into_iter().any(|other| found.health(other) < found.health(node))
        })
    }

    /// Waits for a node's reply. `None` after `patience`, or once the node is found silent and another is not.
    pub(super) async fn wait<T>(
        self: &Arc<Self>,
        link: &Link,
        node: u64,
        mut patience: Duration,
        mut reply: impl Future<Output = T> + Send + Unpin,
    ) -> Option<T> {
        while !patience.is_zero() {
            if let Ok(reply) = timeout(patience.min(DOUBT_AFTER), &mut reply).await {
                return Some(reply);
            }
            patience = patience.saturating_sub(DOUBT_AFTER);
            self.probe(link);
            let health = self.with(link.group(), |found| found.health(node));
            if health == Health::Silent && self.has_better(link, node) {
                break;
            }
        }
        None
    }

    /// Probes the replicas of a group, unless that has just been done.
    fn probe(self: &Arc<Self>, link: &Link) {
        let (group, now) = (link.group(), Instant::now());
        let is_due = self.with(group, |found| {
            found.probed.take_if(|at| now.saturating_duration_since(*at) >= PROBE_EVERY);
            let is_due = found.probed.is_none();
            found.probed.get_or_insert(now);
            is_due
        });
        if !is_due {
            return;
        }
        for node in self.of(link) {
            let request = ReadRequest {
                level: ledger::LEVEL_MAX,
                may_forward: false,
                shard: link.shard().into(),
                stale_ok: true,
                timeout_ms: u32::try_from(PROBE_MAX.as_millis()).unwrap_or(u32::MAX),
                question: Some(Question::Cut(CutQuestion { cut: 0 })),
            };
            let (replicas, asking) = (Arc::clone(self), self.nodes.ask(node, request));
            let _goes_on = runtime::spawn(async move {
                let reply = timeout(PROBE_MAX, asking).await.ok().and_then(Result::ok);
                let health = reply.as_ref().map_or(Health::Silent, Health::of);
                replicas.with(group, |found| found.set(node, health));
            });
        }
    }

    /// The nodes that have a replica of a shard: as its leader reported, or as configured.
    fn of(&self, link: &Link) -> Vec<u64> {
        let configured = || self.configured.get(usize::from(link.shard())).cloned();
        voters(&self.directory.get(), link.shard()).or_else(configured).unwrap_or_default()
    }

    fn with<T>(&self, group: u16, change: impl FnOnce(&mut Findings) -> T) -> T {
        let mut groups: MutexGuard<'_, _> =
            self.groups.lock().unwrap_or_else(PoisonError::into_inner);
        change(groups.entry(group).or_default())
    }
}

/// A random node. The draw comes from the runtime, so that a simulator seed repeats it.
fn any(nodes: &[u64]) -> Option<u64> {
    let last = Duration::from_nanos(nodes.len().checked_sub(1)? as u64);
    let drawn = random_between(Duration::ZERO..=last).as_nanos();
    nodes.get(usize::try_from(drawn).ok()?).copied()
}
