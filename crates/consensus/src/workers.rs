//! The threads that a node's groups run on.
//!
//! A group stays on one worker for its lifetime, with its Raft tasks, apply and actors. For code on
//! that worker, the group's ledgers do not change between two awaits. Code on other threads that
//! needs this guarantee uses [`Worker::run`].
//!
//! The node's own tasks, which start and end groups, stay on the thread that started the node. If
//! there are no workers, the groups do too.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures::future::BoxFuture;
use ledger::GroupId;
use tokio::runtime::Handle;
use tokio::sync::oneshot;

use crate::background::Background;
use crate::config::NodeConfig;

/// The thread of a group.
#[derive(Clone, Debug)]
pub struct Worker {
    index: usize,
    /// `None` on a node with one thread.
    runtime: Option<Handle>,
    background: Arc<Background>,
}

impl Worker {
    /// Its index in [`NodeConfig::workers`]; 0 if there are none.
    #[must_use]
    pub const fn index(&self) -> usize {
        self.index
    }

    /// Runs `work` on this worker. Dropping the call cancels it.
    pub async fn run<T: Send + 'static>(&self, work: BoxFuture<'static, T>) -> T {
        let Some(runtime) = &self.runtime else { return work.await };
        let (mut done, result) = oneshot::channel();
        runtime.spawn(async move {
            tokio::select! {
                biased;
                () = done.closed() => {}
                output = work => drop(done.send(output)),
            }
        });
        match result.await {
            Ok(output) => output,
            // A worker ends only with its node, and so does the caller.
            Err(_ended) => std::future::pending().await,
        }
    }

    /// Runs a long read within this worker's share for such reads. Call it on the worker.
    pub async fn in_background<T>(&self, read: impl Future<Output = T>) -> T {
        self.background.run(read).await
    }

    /// Calls `start` on the caller's thread. The tasks that it spawns run on this worker.
    pub(crate) fn enter<T>(&self, start: impl FnOnce() -> T) -> T {
        let _entered = self.runtime.as_ref().map(Handle::enter);
        start()
    }
}

/// The assignment of groups to workers.
#[derive(Debug)]
pub(crate) struct Assignments {
    workers: usize,
    /// The round-robin assignment shifts by one worker after this many groups.
    ///
    /// With three replicas a node leads every third of its groups. With three workers and no shift,
    /// those would all share one worker.
    period: usize,
    meta: u16,
    groups: BTreeMap<GroupId, usize>,
    /// By worker.
    backgrounds: BTreeMap<usize, Arc<Background>>,
}

impl Assignments {
    pub(crate) fn new(workers: usize, replicas: usize, meta: u16) -> Self {
        let workers = workers.max(1);
        let mut multiples = (1..=replicas).map(|times| times.saturating_mul(workers));
        let period = multiples.find(|groups| groups.is_multiple_of(replicas)).unwrap_or(workers);
        Self { workers, period, meta, groups: BTreeMap::new(), backgrounds: BTreeMap::new() }
    }

    /// The worker that [`Self::assign`] gives a group.
    pub(crate) fn worker(&mut self, config: &NodeConfig, group: GroupId) -> Worker {
        let index = self.assign(group);
        let background = Arc::clone(self.backgrounds.entry(index).or_default());
        Worker { index, runtime: config.workers.get(index).cloned(), background }
    }

    /// Returns the group's worker. A new group is assigned to a worker with the fewest groups, not
    /// counting its predecessors or the meta group.
    pub(crate) fn assign(&mut self, group: GroupId) -> usize {
        if group.has(self.meta) {
            return self.workers.saturating_sub(1);
        }
        if let Some(worker) = self.groups.get(&group) {
            return *worker;
        }
        self.groups.retain(|other, _| !other.overlaps(group));
        let dealt = self.groups.len();
        let next = dealt.saturating_add(dealt.checked_div(self.period).unwrap_or(0));
        let load = |worker: &usize| self.groups.values().filter(|its| *its == worker).count();
        let in_turn = (0..self.workers).cycle().skip(next).take(self.workers);
        let worker = in_turn.min_by_key(load).unwrap_or(0);
        self.groups.insert(group, worker);
        worker
    }

    /// The shards of all groups but the meta group.
    pub(crate) fn shards(&self) -> usize {
        self.groups.keys().map(|group| group.shards().len()).sum()
    }

    /// Frees the assignment of a group that has left this node.
    pub(crate) fn release(&mut self, group: GroupId) {
        self.groups.remove(&group);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const META: u16 = 64;

    #[test]
    fn groups_spread_evenly_and_so_do_those_that_one_node_leads() {
        for workers in 1..=16 {
            let mut assignments = Assignments::new(workers, 3, META);
            let dealt: Vec<usize> =
                (0..48).map(|shard| assignments.assign(GroupId::single(shard))).collect();
            for (first, step) in [(0, 1), (0, 3), (1, 3), (2, 3)] {
                let mut used: Vec<usize> =
                    dealt.iter().copied().skip(first).step_by(step).take(workers).collect();
                used.sort_unstable();
                assert!(used.into_iter().eq(0..workers), "{workers} workers: {dealt:?}");
            }
        }
    }

    #[test]
    fn ended_groups_and_the_meta_group_do_not_count() {
        let group = |shards, epoch| GroupId::new(shards, epoch).unwrap();
        let mut assignments = Assignments::new(3, 3, META);
        assignments.assign(GroupId::single(META));
        assert_eq!([0..=7, 8..=15].map(|shards| assignments.assign(group(shards, 1))), [0, 1]);
        assert_eq!([0..=3, 4..=7].map(|shards| assignments.assign(group(shards, 2))), [2, 0]);
        assert_eq!(assignments.assign(group(0..=3, 2)), 2, "a group keeps its worker");
        assignments.release(group(4..=7, 2));
        assert_eq!(assignments.assign(group(16..=31, 1)), 0);
    }
}
