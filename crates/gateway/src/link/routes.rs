//! Which group each shard is in, and the requests that wait for each group.
//!
//! One lock covers both, so a request is never left in the queue of a driver that sleeps.
//!
//! - **Invariant:** the known groups cover each shard once.
//! - **Invariant:** a shard is on at most one stream. A new group's stream starts after the old ones have returned their frames, so
//!   queued requests do not overtake those.

use std::sync::{Mutex, MutexGuard};

use ledger::{GroupId, Shards};
use tokio::sync::{Notify, watch};

use super::frame::Frame;
use super::queue::Queue;

/// What the drivers and handles of one set of links share.
#[derive(Debug)]
pub(super) struct Routes {
    shards: Shards,
    table: Mutex<Table>,
    signals: Vec<Signals>,
}

/// One shard's notifications.
#[derive(Debug, Default)]
pub(super) struct Signals {
    /// Wakes its driver.
    pub(super) wake: Notify,
    /// Wakes reads in their order of arrival. A `watch` wakes in random order, which no seed could repeat.
    pub(super) leader_found: Notify,
    /// The leader that readiness and metrics show.
    pub(super) published: watch::Sender<Option<u64>>,
}

/// A row for each shard, and one for the meta group.
#[derive(Debug)]
struct Table(Vec<Row>);

#[derive(Debug)]
struct Row {
    group: GroupId,
    /// The node whose stream carries the shard.
    leader: Option<u64>,
    /// Empty unless the shard is the first of its group.
    queue: Queue,
}

impl Routes {
    pub(super) fn new(shards: Shards) -> Self {
        let row =
            |shard| Row { group: GroupId::single(shard), leader: None, queue: Queue::default() };
        let table = Mutex::new(Table(shards.groups().map(row).collect()));
        Self { shards, table, signals: shards.groups().map(|_| Signals::default()).collect() }
    }

    pub(super) fn signals(&self, shard: u16) -> &Signals {
        self.signals.get(usize::from(shard)).expect("the shard is one of the cluster's")
    }

    pub(super) fn group(&self, shard: u16) -> GroupId {
        self.lock().row(shard).group
    }

    pub(super) fn leader(&self, shard: u16) -> Option<u64> {
        self.lock().row(shard).leader
    }

    /// Whether a shard outside the group of `first` is on a stream.
    pub(super) fn has_other_leader(&self, first: u16) -> bool {
        let table = self.lock();
        let mut rows = table.0.iter().take(self.shards.count().into());
        rows.any(|row| row.leader.is_some() && row.group.first() != first)
    }

    /// Changes the queue of a shard's group, and wakes its driver.
    pub(super) fn submit<T>(&self, shard: u16, change: impl FnOnce(&mut Queue) -> T) -> T {
        let mut table = self.lock();
        let first = table.row(shard).group.first();
        let result = change(&mut table.row(first).queue);
        drop(table);
        self.signals(first).wake.notify_one();
        result
    }

    /// Gives a driver its own queue, to take frames out.
    pub(super) fn with_queue<T>(&self, first: u16, take: impl FnOnce(&mut Queue) -> T) -> T {
        take(&mut self.lock().row(first).queue)
    }

    /// Returns a frame's records to the queues of their current groups.
    pub(super) fn requeue(&self, frame: Frame, put: fn(&mut Queue, Frame)) {
        self.deal(&mut self.lock(), frame, put);
    }

    /// Reads the group that a node reports for a shard, and adopts it if it is newer than the known ones. `None` if it is invalid.
    pub(super) fn learn(&self, shard: u16, reported: Option<u32>) -> Option<GroupId> {
        let group = reported.map_or(GroupId::single(shard), GroupId::from_bits);
        if !group.is_of(self.shards) || !group.has(shard) {
            return None;
        }
        let mut table = self.lock();
        if group.shards().all(|shard| group.supersedes(table.row(shard).group)) {
            self.regroup(&mut table, group);
        }
        Some(group)
    }

    /// Adopts a group whatever its epoch.
    pub(super) fn adopt(&self, group: GroupId) {
        self.regroup(&mut self.lock(), group);
    }

    /// Puts a group's shards on a stream to this node, unless one of them is still on another stream.
    pub(super) fn connect(&self, group: GroupId, node: u64) -> bool {
        let mut table = self.lock();
        if group.shards().any(|shard| table.row(shard).leader.is_some()) {
            return false;
        }
        for shard in group.shards() {
            table.row(shard).leader = Some(node);
            self.signals(shard).leader_found.notify_waiters();
        }
        true
    }

    /// Undoes [`Self::connect`].
    pub(super) fn disconnect(&self, group: GroupId) {
        let mut table = self.lock();
        for shard in group.shards() {
            let row = table.row(shard);
            row.leader = None;
            self.signals(row.group.first()).wake.notify_one();
        }
    }

    /// Shows a group's leader in readiness and metrics.
    pub(super) fn publish(&self, group: GroupId, leader: Option<u64>) {
        for shard in group.shards() {
            let published = &self.signals(shard).published;
            published.send_if_modified(|shown| std::mem::replace(shown, leader) != leader);
        }
    }

    /// The remaining shards of the replaced groups count as single-shard groups until their drivers
    /// have asked the nodes.
    fn regroup(&self, table: &mut Table, group: GroupId) {
        let mut queues = Vec::new();
        for shard in self.shards.groups() {
            let row = table.row(shard);
            if row.group.overlaps(group) {
                row.group = if group.has(shard) { group } else { GroupId::single(shard) };
                queues.push(std::mem::take(&mut row.queue));
                self.signals(shard).wake.notify_one();
            }
        }
        for frame in queues.into_iter().flat_map(Queue::into_frames) {
            self.deal(table, frame, Queue::take_over);
        }
    }

    fn deal(&self, table: &mut Table, frame: Frame, put: fn(&mut Queue, Frame)) {
        for (first, part) in frame.split(|shard| table.row(shard).group.first()) {
            put(&mut table.row(first).queue, part);
            self.signals(first).wake.notify_one();
        }
    }

    fn lock(&self) -> MutexGuard<'_, Table> {
        self.table.lock().expect("nothing panics while it holds the routes")
    }
}

impl Table {
    fn row(&mut self, shard: u16) -> &mut Row {
        self.0.get_mut(usize::from(shard)).expect("the shard is one of the cluster's")
    }
}
