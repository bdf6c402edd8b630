//! Numbers the connections of a channel.
//!
//! tonic reconnects without notice, and another release may then answer at the same address. A channel has one connection for new
//! calls, and its number changes before any call can use the next.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll};

use tonic::codegen::Service;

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
