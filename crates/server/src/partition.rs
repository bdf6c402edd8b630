//! Network partitions between nodes that share a process, as the demo's do.
//!
//! A node that is cut off closes every connection that it accepts, and forgets its peers' addresses. It cannot close the
//! connections that it has dialled, and a peer cannot tell who dialled. So all nodes close their accepted connections once, and
//! only the node that is cut off fails to dial again.

use std::collections::BTreeMap;
use std::io::{self, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll};

use access::{Connection, Remote};
use consensus::AddressBook;
use futures::FutureExt as _;
use futures::future::{BoxFuture, Fuse, FusedFuture as _};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::watch;
use tonic::transport::server::Connected;

/// One node's connection to the others.
#[derive(Clone, Debug)]
pub struct Partition {
    pub is_cut_off: watch::Receiver<bool>,
    /// Shared by all nodes. Each change closes the connections that they have accepted.
    pub resets: watch::Sender<()>,
}

impl Partition {
    /// Withholds the peers' addresses while the node is cut off.
    pub(crate) async fn follow(mut self, addresses: AddressBook, peers: BTreeMap<u64, String>) {
        while self.is_cut_off.wait_for(|is_cut_off| *is_cut_off).await.is_ok() {
            addresses.update(peers.keys().map(|peer| (*peer, String::new())).collect());
            self.resets.send_replace(());
            if self.is_cut_off.wait_for(|is_cut_off| !*is_cut_off).await.is_ok() {
                addresses.update(peers.clone());
            }
        }
    }

    /// Completes when a connection that is accepted now must break.
    fn broken(&self) -> BoxFuture<'static, ()> {
        let (mut resets, is_cut_off) = (self.resets.subscribe(), *self.is_cut_off.borrow());
        Box::pin(async move {
            if !is_cut_off {
                // Without a sender, the node is stopping anyway.
                let _ = resets.changed().await;
            }
        })
    }
}

/// An accepted connection that a partition can break. A server always waits to read, so only reads need to notice.
pub(crate) struct Breakable {
    connection: Connection,
    broken: Option<Fuse<BoxFuture<'static, ()>>>,
}

impl Breakable {
    pub(crate) fn new(connection: Connection, partition: Option<&Partition>) -> Self {
        Self { connection, broken: partition.map(|partition| partition.broken().fuse()) }
    }
}

impl Connected for Breakable {
    type ConnectInfo = Remote;

    fn connect_info(&self) -> Remote {
        self.connection.connect_info()
    }
}

impl AsyncRead for Breakable {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if let Some(broken) = &mut self.broken
            && (broken.is_terminated() || broken.poll_unpin(context).is_ready())
        {
            return Poll::Ready(Err(io::ErrorKind::ConnectionReset.into()));
        }
        Pin::new(&mut self.connection).poll_read(context, buffer)
    }
}

impl AsyncWrite for Breakable {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.connection).poll_write(context, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.connection).poll_write_vectored(context, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.connection.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.connection).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.connection).poll_shutdown(context)
    }
}
