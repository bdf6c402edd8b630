//! The node's gRPC port. Its connections are spread over the workers, each of which has its own
//! server.

use access::tls::Acceptor;
use futures::TryStreamExt as _;
use tokio::net::TcpListener;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::task::{AbortHandle, JoinSet};
use tonic::service::Routes;
use tonic::transport::Server;

use crate::partition::{Breakable, Partition};

/// The most open connections. Every gateway and every peer has a few.
const CONNECTIONS_MAX: usize = 4_096;

/// An open port. Dropping it ends its servers.
pub(super) struct Port {
    accepting: AbortHandle,
    closing: watch::Sender<()>,
    _tasks: JoinSet<()>,
}

impl Port {
    /// Serves on the workers, or on this thread if there are none.
    pub(super) fn open(
        listener: TcpListener,
        acceptor: &Acceptor,
        routes: &Routes,
        partition: Option<&Partition>,
        mut workers: Vec<Handle>,
    ) -> Self {
        if workers.is_empty() {
            workers.push(Handle::current());
        }
        let (accepting, dealt) =
            access::deal(listener, CONNECTIONS_MAX, acceptor, access::Port::Node, workers.len());
        let (mut tasks, closing) = (JoinSet::new(), watch::Sender::new(()));
        for (worker, incoming) in workers.iter().zip(dealt) {
            let (partition, mut closing) = (partition.cloned(), closing.subscribe());
            let incoming = incoming.map_ok(move |it| Breakable::new(it, partition.as_ref()));
            let closed = async move {
                let _dropped = closing.changed().await;
            };
            let server = consensus::tune(Server::builder()).add_routes(routes.clone());
            let serving = server.serve_with_incoming_shutdown(incoming, closed);
            tasks.spawn_on(futures::FutureExt::map(serving, drop), worker);
        }
        Self { accepting: tasks.spawn(accepting), closing, _tasks: tasks }
    }

    /// Accepts no more connections, and asks the open ones to finish their calls.
    pub(super) fn close(&self) {
        self.accepting.abort();
        self.closing.send_replace(());
    }
}
