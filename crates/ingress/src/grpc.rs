//! Serves gRPC connections, each until it ends, is due for renewal, or the gateway drains.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use access::{Connection, Incoming};
use futures::{StreamExt, stream};
use tokio::task::JoinSet;
use tonic::transport::{Error, Server};
use wire::limits::{DEADLINE_DEFAULT, DEADLINE_MAX};

use crate::dispatch::Services;

/// The keep-alive interval and timeout. A vanished client's connection is freed within a minute.
const PING_EVERY: Duration = Duration::from_secs(30);
const PING_MAX: Duration = Duration::from_secs(20);

/// How long a gRPC call may take until its response begins. A call's own deadline starts once its request has arrived; this
/// limit also ends an upload that stalls.
const CALL_MAX: Duration = DEADLINE_MAX.saturating_add(DEADLINE_DEFAULT);

/// The flow-control windows: a full batch per stream, and a few per connection.
const STREAM_WINDOW_BYTES: u32 = 2 << 20;
const CONNECTION_WINDOW_BYTES: u32 = 8 << 20;

/// Serves gRPC until the gateway drains and calls in flight are answered.
pub(crate) async fn serve(
    mut incoming: Incoming,
    services: Services,
    streams_max: u32,
) -> Result<(), Error> {
    let mut open = JoinSet::new();
    loop {
        tokio::select! {
            next = incoming.next() => {
                let Some(Ok(connection)) = next else { break };
                open.spawn(serve_one(connection, services.clone(), streams_max));
            }
            Some(ended) = open.join_next(), if !open.is_empty() => ended.unwrap_or(Ok(()))?,
            () = services.api.until_draining() => break,
        }
    }
    drop(incoming);
    // Each connection gets the drain signal itself. The gateway bounds this wait.
    while open.join_next().await.is_some() {}
    Ok(())
}

/// tonic can only shut a whole server down gracefully, so each connection has its own.
async fn serve_one(
    connection: Connection,
    services: Services,
    streams_max: u32,
) -> Result<(), Error> {
    let (remote, api, renewal) = (connection.remote(), Arc::clone(&services.api), services.renewal);
    let shutdown = async {
        tokio::select! {
            () = remote.ended() => {}
            () = renewal.until_due(&remote) => {}
            () = api.until_draining() => {}
        }
    };
    // A server treats the end of its stream as a shutdown.
    let only = stream::iter([Ok::<_, Infallible>(connection)]).chain(stream::pending());
    Server::builder()
        .timeout(CALL_MAX)
        .max_concurrent_streams(streams_max)
        .http2_keepalive_interval(Some(PING_EVERY))
        .http2_keepalive_timeout(Some(PING_MAX))
        .initial_stream_window_size(STREAM_WINDOW_BYTES)
        .initial_connection_window_size(CONNECTION_WINDOW_BYTES)
        .serve_with_incoming_shutdown(services, only, shutdown)
        .await
}
