//! The network that keeps the lanes between nodes up: gRPC, or a simulated one.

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

pub(crate) trait Network: Send + Sync {
    /// Routes this node's incoming requests to `responder`.
    fn lead_to(&self, responder: &Arc<Responder>);

    /// Keeps one lane up until `stop` changes or its sender is dropped. It greets the peer, calls
    /// [`Link::connect`] and carries messages. When the lane breaks, it disconnects and retries
    /// after a pause.
    fn keep_up(
        &self,
        link: Arc<Link>,
        lane: Lane,
        roster: Arc<Roster>,
        stop: watch::Receiver<bool>,
    ) -> BoxFuture<'static, ()>;
}

/// A node's network to its peers.
#[derive(Clone)]
pub struct Roads(Arc<dyn Network>);

impl std::fmt::Debug for Roads {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Roads").finish_non_exhaustive()
    }
}

impl Roads {
    /// Uses gRPC, with TLS if given. A node is reachable once it mounts [`crate::PeerService`].
    #[must_use]
    pub fn grpc(tls: Option<PeerTls>) -> Self {
        Self(Arc::new(Grpc { tls }))
    }

    #[cfg(feature = "simulated")]
    pub(crate) fn over(network: Arc<dyn Network>) -> Self {
        Self(network)
    }

    pub(crate) fn lead_to(&self, responder: &Arc<Responder>) {
        self.0.lead_to(responder);
    }

    /// Keeps a lane up while the peer is near enough to need it. A connection's keepalive interval
    /// is fixed, so it reconnects when the proximity changes.
    pub(crate) fn keep_up(
        &self,
        link: Arc<Link>,
        lane: Lane,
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
                    Arc::clone(&link),
                    lane,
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
        // The owner of the gRPC server mounts the service.
    }

    fn keep_up(
        &self,
        link: Arc<Link>,
        lane: Lane,
        roster: Arc<Roster>,
        stop: watch::Receiver<bool>,
    ) -> BoxFuture<'static, ()> {
        dial(link, lane, Way { roster, tls: self.tls.clone() }, stop).boxed()
    }
}
