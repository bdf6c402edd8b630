//! Links carry requests to the leaders. Each Raft group has one link: a queue of requests, and a
//! *driver* task that sends them in *frames* over one stream to the group's leader.
//!
//! A request is always in exactly one state: queued (for its first send or a resend), in a frame in
//! flight, or answered.
//!
//! Every shard has a driver, but only the driver of a group's first shard is active. A gateway
//! first assumes that each shard is its own group, and learns the real groups from the nodes'
//! replies. A stale mapping only costs time, because a node never proposes a record that belongs to
//! another group.

mod driver;
mod frame;
mod lanes;
mod queue;
mod routes;
mod search;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use futures::FutureExt;
use futures::future::BoxFuture;
use group_commit::{Lane, Priority};
use ledger::{Directory, Request, Shards};
use tokio::sync::watch;
use wire::proto::cluster::Leader;

use crate::budget::Budget;
use crate::dial::Dial;
use crate::meter::Meter;
use driver::Driver;
pub(crate) use driver::STALLED_AFTER;
use routes::Routes;
use search::Search;

use crate::write::Call;

pub(crate) use search::{pause, voters};

/// A shard's handle on the link of its current group.
#[derive(Debug)]
pub(crate) struct Link {
    shard: u16,
    routes: Arc<Routes>,
}

/// Why a request is not queued.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Unqueued {
    /// It is too large for a record.
    TooLarge,
    /// Its lane's backlog is too old.
    Shed,
}

/// A report that a node refused a read because it is not the leader.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Suspicion {
    /// The node that refused.
    pub(crate) node: u64,
    /// Its leader hint.
    pub(crate) instead: Option<Leader>,
}

/// Starts an independent set of links. Returns the shards' handles in order, and the meta group's
/// handle.
pub(crate) fn begin(
    shards: Shards,
    dial: &Arc<dyn Dial>,
    directory: &watch::Receiver<Arc<Directory>>,
    frames_in_flight: usize,
    budget: &Arc<Budget>,
    meter: &Arc<Meter>,
    spawn: &mut dyn FnMut(BoxFuture<'static, ()>),
) -> (Vec<Arc<Link>>, Arc<Link>) {
    let (links, meta) = handles(shards);
    for shard in shards.groups() {
        let (routes, dial) = (Arc::clone(&meta.routes), Arc::clone(dial));
        let search = Search {
            shard,
            routes,
            dial,
            directory: directory.clone(),
            frames_in_flight,
            unreachable: Default::default(),
        };
        spawn(Driver::new(search, Arc::clone(budget), Arc::clone(meter)).run().boxed());
    }
    (links, meta)
}

/// The handles of a set of links that has no drivers yet.
pub(crate) fn handles(shards: Shards) -> (Vec<Arc<Link>>, Arc<Link>) {
    let routes = Arc::new(Routes::new(shards));
    let link = |shard| Arc::new(Link { shard, routes: Arc::clone(&routes) });
    ((0..shards.count()).map(link).collect(), link(shards.meta()))
}

impl Link {
    pub(crate) const fn shard(&self) -> u16 {
        self.shard
    }

    /// The first shard of its group, as far as this gateway knows.
    pub(crate) fn group(&self) -> u16 {
        self.routes.group(self.shard).first()
    }

    /// Queues a request. Its reply will be stored at index `place` of `call`.
    pub(crate) fn push(
        &self,
        request: &Request,
        priority: Priority,
        call: &Arc<Call>,
        place: usize,
    ) -> Result<(), Unqueued> {
        self.routes
            .submit(self.shard, |queue| queue.push(self.shard, request, priority, call, place))
    }

    /// Whether a request of this lane would be shed now.
    pub(crate) fn sheds(&self, lane: Lane) -> bool {
        self.routes.with_queue(self.group(), |queue| queue.sheds(lane))
    }

    /// The shard's leader, for readiness and metrics. It does not drop to `None` during a short
    /// hand-over.
    pub(crate) fn leader(&self) -> watch::Receiver<Option<u64>> {
        self.routes.signals(self.shard).published.subscribe()
    }

    /// Waits until the shard's leader is known, and returns its node id.
    pub(crate) async fn wait_for_leader(&self) -> u64 {
        loop {
            let found = self.routes.signals(self.shard).leader_found.notified();
            if let Some(node) = self.routes.leader(self.shard) {
                return node;
            }
            found.await;
        }
    }

    /// Reports that the leader may have changed, so that the driver finds the new one before the
    /// next write needs it.
    pub(crate) fn suspect(&self, suspicion: Suspicion) {
        self.routes.submit(self.shard, |queue| queue.suspicion = Some(suspicion));
    }
}
