//! Distributes the connections of one listener over several threads.
//!
//! Each goes to the worker with the fewest open connections, round-robin among ties. `SO_REUSEPORT`
//! would need no accepting thread, but it distributes by hash, which is uneven for the few long
//! connections that gRPC clients open.

use std::future::ready;
use std::sync::Arc;

use futures::future::BoxFuture;
use futures::{FutureExt, StreamExt, stream};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;

use super::table::{Entry, Table};
use super::{Incoming, Port, accept, handshakes};
use crate::tls::Acceptor;

/// A socket that belongs to no runtime, and its place in the listener's table.
type Dealt = (std::net::TcpStream, Entry);

struct Worker {
    queue: mpsc::Sender<Dealt>,
    /// Each of its open connections holds a clone.
    open: Arc<()>,
}

/// Like [`super::connections`], but with one stream per worker and a shared connection limit. Also
/// returns the future that accepts connections; dropping it closes the listener. A socket and its
/// TLS handshake belong to the runtime that polls the stream.
///
/// # Panics
/// Outside a tokio runtime, or if `connections_max` is 0.
pub fn deal(
    listener: TcpListener,
    connections_max: usize,
    acceptor: &Acceptor,
    port: Port,
    workers: usize,
) -> (BoxFuture<'static, ()>, Vec<Incoming>) {
    let worker = |_| {
        let (queue, mut dealt) = mpsc::channel::<Dealt>(connections_max);
        let accepted = stream::poll_fn(move |context| dealt.poll_recv(context))
            .filter_map(|(socket, entry)| {
                ready(moved(TcpStream::from_std(socket)).map(|socket| (socket, entry)))
            })
            // A server treats the end of its stream as a shutdown, and would skip draining.
            .chain(stream::pending());
        let incoming = handshakes(accepted.boxed(), connections_max, acceptor.clone(), port);
        (Worker { queue, open: Arc::default() }, incoming)
    };
    let (workers, streams): (Vec<_>, Vec<_>) = (0..workers).map(worker).unzip();
    (accept_all(listener, Table::start(port, connections_max), workers).boxed(), streams)
}

async fn accept_all(listener: TcpListener, table: Arc<Table>, mut workers: Vec<Worker>) {
    loop {
        let Some(socket) = moved(accept(&listener).await.into_std()) else { continue };
        let mut entry = table.admit().await;
        let Some(worker) = choose(&mut workers) else { return };
        entry._worker = Some(Arc::clone(&worker.open));
        if worker.queue.try_send((socket, entry)).is_err() {
            tracing::warn!("closed a new connection, because no worker thread takes any");
        }
    }
}

/// Picks the first worker with the fewest connections, and moves it to the end of the list.
fn choose(workers: &mut Vec<Worker>) -> Option<&Worker> {
    let counts = workers.iter().map(|worker| Arc::strong_count(&worker.open));
    let (_, first) = counts.zip(0_usize..).min()?;
    let worker = workers.remove(first);
    workers.push(worker);
    workers.last()
}

fn moved<T>(socket: std::io::Result<T>) -> Option<T> {
    socket.inspect_err(|error| tracing::warn!(%error, "cannot move a connection to a worker")).ok()
}
