//! What keeps the lanes between nodes up: gRPC, or a network that is simulated.

use std::sync::Arc;

use super::tls::PeerTls;
use futures::FutureExt;
use futures::future::BoxFuture;
use tokio::sync::watch;

use super::dial::{Way, dial};
use super::{Lane, Link};
use crate::peers::responder::Responder;
use crate::peers::roster::Roster;
use crate::runtime;

/// A network between nodes.
pub(crate) trait Network: Send + Sync {
    /// Says where questions to this node go: to its desk, from now on.
    fn lead_to(&self, responder: &Arc<Responder>);

    /// Keeps one lane up until `stop` changes or its sender goes: greets the peer, puts the lane into service with
    /// [`Link::connect`], carries, takes it out of service when it breaks, and begins again after a pause.
    fn keep_up(
        &self,
        lane: (Arc<Link>, Lane),
        roster: Arc<Roster>,
        stop: watch::Receiver<bool>,
    ) -> BoxFuture<'static, ()>;
}

/// The ways from a node to its peers.
#[derive(Clone)]
pub struct Roads(Arc<dyn Network>);

impl std::fmt::Debug for Roads {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Roads").finish_non_exhaustive()
    }
}

impl Roads {
    /// Over gRPC, with TLS when there is any. Who mounts [`crate::PeerService`] can be reached.
    #[must_use]
    pub fn grpc(tls: Option<PeerTls>) -> Self {
        Self(Arc::new(Grpc { tls }))
    }

    /// Over a simulated network.
    #[cfg(feature = "simulated")]
    pub(crate) fn over(network: Arc<dyn Network>) -> Self {
        Self(network)
    }

    pub(crate) fn lead_to(&self, responder: &Arc<Responder>) {
        self.0.lead_to(responder);
    }

    /// Keeps a lane up while the peer is near enough to need it. A connection's probes are fixed, so it is made again when that changes.
    pub(crate) fn keep_up(
        &self,
        (link, lane): (Arc<Link>, Lane),
        roster: Arc<Roster>,
        mut stop: watch::Receiver<bool>,
    ) -> BoxFuture<'static, ()> {
        let network = Arc::clone(&self.0);
        Box::pin(async move {
            let mut is_near = link.watch_near();
            let mut is_stopped = *stop.borrow();
            while !is_stopped {
                let is_needed = *is_near.borrow_and_update()
                    || matches!(lane, Lane::Control | Lane::CrossShard);
                let (end, ended) = watch::channel(!is_needed);
                let carrying = runtime::spawn(network.keep_up(
                    (Arc::clone(&link), lane),
                    Arc::clone(&roster),
                    ended,
                ));
                tokio::select! {
                    biased;
                    _ = stop.changed() => is_stopped = true,
                    _ = is_near.changed() => {}
                }
                end.send_replace(true);
                let _ended = carrying.await;
            }
        })
    }
}

struct Grpc {
    tls: Option<PeerTls>,
}

impl Network for Grpc {
    fn lead_to(&self, _responder: &Arc<Responder>) {
        // The service is mounted by whoever has the server.
    }

    fn keep_up(
        &self,
        (link, lane): (Arc<Link>, Lane),
        roster: Arc<Roster>,
        stop: watch::Receiver<bool>,
    ) -> BoxFuture<'static, ()> {
        dial(link, lane, Way { roster, tls: self.tls.clone() }, stop).boxed()
    }
}
