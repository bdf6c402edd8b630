//! Accepts connections for every port of a gateway or a node.
//!
//! A full port keeps accepting: `table` closes a connection to make room, so peers that stall cannot lock others out. `slot` has
//! the time limits, and `connection` is the byte stream that reports its progress to its slot.

mod connection;
mod deal;
mod slot;
mod table;

use std::io;
use std::time::Duration;

use futures::StreamExt;
use futures::stream::BoxStream;
use tokio::net::{TcpListener, TcpStream};

use crate::tls::Acceptor;
use table::{Entry, Table};

pub(crate) use connection::Carrier;
pub use connection::{Connection, Shown};
pub use deal::deal;
pub use table::Remote;

pub type Incoming = BoxStream<'static, io::Result<Connection>>;

/// The pause after a failed accept, so that a process without free descriptors does not spin.
const REFUSED_PAUSE: Duration = Duration::from_millis(50);

/// What a listener serves. This decides its ALPN protocol and its time limits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Port {
    /// A gateway's gRPC API.
    Grpc,
    /// HTTP/1.1: a gateway's HTTP API, or an admin port.
    Http,
    /// A node's gRPC port, for peers, gateways and operators.
    Node,
}

/// The accepted connections, of which at most `connections_max` stay open. TLS handshakes run concurrently and count towards
/// that limit.
///
/// # Panics
/// Outside a tokio runtime.
pub fn connections(
    listener: TcpListener,
    connections_max: usize,
    acceptor: Acceptor,
    port: Port,
) -> Incoming {
    let table = Table::start(port, connections_max);
    let accepted = futures::stream::unfold((listener, table), |(listener, table)| async move {
        let stream = accept(&listener).await;
        Some(((stream, table.admit().await), (listener, table)))
    });
    handshakes(accepted.boxed(), connections_max, acceptor, port)
}

fn handshakes(
    accepted: BoxStream<'static, (TcpStream, Entry)>,
    connections_max: usize,
    acceptor: Acceptor,
    port: Port,
) -> Incoming {
    let handshakes = accepted.map(move |(stream, mut entry)| {
        let acceptor = acceptor.clone();
        async move {
            let (stream, shown) = tokio::select! {
                passed = acceptor.accept(stream, port) => passed?,
                () = entry.slot().closed() => return None,
            };
            entry.remote.shown = shown;
            Some(Ok(Connection::new(stream, entry, port)))
        }
    });
    // One more than the table holds, so that a table full of handshakes still accepts and evicts.
    handshakes
        .buffer_unordered(connections_max.saturating_add(1))
        .filter_map(std::future::ready)
        .boxed()
}

/// Accepts the next connection, retrying on errors.
async fn accept(listener: &TcpListener) -> TcpStream {
    loop {
        match listener.accept().await {
            // If the client has already disconnected, the first read reports it.
            Ok((stream, _)) => {
                let _ = stream.set_nodelay(true);
                return stream;
            }
            Err(error) => {
                tracing::warn!(%error, "a connection could not be accepted");
                tokio::time::sleep(REFUSED_PAUSE).await;
            }
        }
    }
}
