//! Links: for each group, a queue of requests and a task that takes them to the group's leader over one stream.
//!
//! A request is in exactly one place: a queue (not sent, or to be sent again), a driver's frames in flight, or settled at its call.
//!
//! Every shard has a driver, but only that of a group's first shard is awake. A gateway starts with each shard as its own group, and
//! learns the real groups from the nodes' answers. A wrong belief costs only time, because a node proposes no record of another group.

mod driver;
mod frame;
mod queue;
mod routes;
mod search;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use futures::FutureExt;
use futures::future::BoxFuture;
use ledger::{BatchError, Directory, Request, Shards};
use tokio::sync::watch;
use wire::proto::cluster::Leader;

use crate::call::Call;
use crate::dial::Dial;
use crate::meter::Meter;
use driver::Driver;
use routes::Routes;
use search::Search;

pub(crate) use search::{pause, voters};

/// A shard's handle on the link of its current group.
#[derive(Debug)]
pub(crate) struct Link {
    shard: u16,
    routes: Arc<Routes>,
}

/// A node told a read that it does not lead.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Suspicion {
    /// The node that said so.
    pub(crate) node: u64,
    /// The leader that it named instead.
    pub(crate) instead: Option<Leader>,
}

/// Starts an independent set of links. Returns the shards' handles in order, and the meta group's.
pub(crate) fn begin(
    shards: Shards,
    dial: &Arc<dyn Dial>,
    directory: &watch::Receiver<Arc<Directory>>,
    frames_in_flight: usize,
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
        spawn(Driver::new(search, Arc::clone(meter)).run().boxed());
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

    /// Queues a request. Its reply is written at its place of the call.
    ///
    /// # Errors
    /// When it is too long to be a record; nothing was queued.
    pub(crate) fn push(
        &self,
        request: &Request,
        call: &Arc<Call>,
        place: usize,
    ) -> Result<(), BatchError> {
        self.routes.submit(self.shard, |queue| queue.push(self.shard, request, call, place))
    }

    /// The shard's leader, for readiness and metrics. A short hand-over leaves no gap in it.
    pub(crate) fn leader(&self) -> watch::Receiver<Option<u64>> {
        self.routes.signals(self.shard).published.subscribe()
    }

    /// The shard's leader, as soon as there is one.
    pub(crate) async fn wait_for_leader(&self) -> u64 {
        loop {
            let found = self.routes.signals(self.shard).leader_found.notified();
            if let Some(node) = self.routes.leader(self.shard) {
                return node;
            }
            found.await;
        }
    }

    /// Tells the driver that its leader may not lead any more, so that it looks before the next request does.
    pub(crate) fn suspect(&self, suspicion: Suspicion) {
        self.routes.submit(self.shard, |queue| queue.suspicion = Some(suspicion));
    }
}
