//! Numbers the connections of a channel, and recognises a call that fell between two.
//!
//! tonic reconnects without notice, and another release may then answer at the same address. A channel has one connection for new
//! calls, and its number changes before any call can use the next.

use std::error::Error;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll};

use tonic::Status;
use tonic::codegen::Service;

/// Whether a call failed only because its connection took no more calls, so that the gateway has not seen it. hyper notices a GOAWAY
/// when it gets the next call, and cancels that call unsent. HTTP/2 fails a stream with a GOAWAY only if the server ignores the stream.
pub(crate) fn was_turned_away(status: &Status) -> bool {
    let is_goaway = |why: &h2::Error| {
        why.is_go_away() && why.is_remote() && why.reason() == Some(h2::Reason::NO_ERROR)
    };
    std::iter::successors(status.source(), |&why| why.source()).any(|why| {
        why.downcast_ref().is_some_and(hyper::Error::is_canceled)
            || why.downcast_ref().is_some_and(is_goaway)
    })
}

#[derive(Clone, Debug)]
pub(crate) struct Connections(Option<Arc<AtomicU64>>);

impl Connections {
    /// For a channel that connects through [`Self::count`].
    pub(crate) fn counted() -> Self {
        Self(Some(Arc::default()))
    }

    /// For a channel whose connector is not ours.
    pub(crate) const fn uncounted() -> Self {
        Self(None)
    }

    /// The number of the connection in use, if they are counted. It is 1 before the first, so that opening that one is no change.
    pub(crate) fn latest(&self) -> Option<u64> {
        self.0.as_ref().map(|count| count.load(Ordering::SeqCst).max(1))
    }

    pub(crate) fn count<C>(&self, connector: C) -> Counting<C> {
        Counting { connector, connections: self.clone() }
    }
}

pub(crate) struct Counting<C> {
    connector: C,
    connections: Connections,
}

impl<C: Service<T>, T> Service<T> for Counting<C> {
    type Response = C::Response;
    type Error = C::Error;
    type Future = C::Future;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), C::Error>> {
        self.connector.poll_ready(context)
    }

    fn call(&mut self, target: T) -> C::Future {
        if let Some(count) = &self.connections.0 {
            count.fetch_add(1, Ordering::SeqCst);
        }
        self.connector.call(target)
    }
}
