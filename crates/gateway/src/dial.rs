//! The network interface between a gateway and the nodes.
//!
//! Production implements it with tonic (`nodes.rs`), and the simulator has its own. A stream
//! preserves order and never duplicates. It may break at any time, and messages in flight may still
//! arrive.

use std::fmt;

use futures::future::BoxFuture;
use futures::stream::{BoxStream, FuturesUnordered};
use futures::{FutureExt, StreamExt};
use tokio::sync::mpsc;
use tonic::Status;
use wire::proto::cluster::{
    Frame, FrameAnswer, Leader, ReadAnswer, ReadAnswers, ReadReply, ReadRequest,
};

/// Connections to the nodes.
pub trait Dial: fmt::Debug + Send + Sync {
    /// The ids of all known nodes, ascending.
    fn ids(&self) -> Vec<u64>;

    /// Adds a node from a leader hint, unless it is already known.
    fn learn(&self, named: &Leader);

    /// Forgets a node that has been retired.
    fn forget(&self, node: u64);

    /// Sends one read to a node. There is no timeout, so the caller must set one.
    fn ask(
        &self,
        node: u64,
        question: ReadRequest,
    ) -> BoxFuture<'static, Result<ReadReply, Status>>;

    /// Sends several reads to a node, and yields their answers as they arrive. An error ends the stream. There is no timeout.
    ///
    /// A network that has no calls to save sends each read on its own.
    fn ask_each(
        &self,
        node: u64,
        reads: Vec<ReadRequest>,
    ) -> BoxStream<'static, Result<ReadAnswers, Status>> {
        let asks = (0..).zip(reads).map(|(place, read)| {
            let alone = move |result| ReadAnswers { answers: vec![ReadAnswer::new(place, result)] };
            self.ask(node, read).map(alone)
        });
        asks.collect::<FuturesUnordered<_>>().map(Ok).boxed()
    }

    /// Opens a stream that buffers up to `frames` outgoing frames. `None` on failure. There is no
    /// timeout.
    fn open(&self, node: u64, frames: usize) -> BoxFuture<'static, Option<Wire>>;
}

/// A stream to a node.
pub struct Wire {
    pub node: u64,
    pub frames: mpsc::Sender<Frame>,
    /// Incoming replies. The stream yields an error or ends when it breaks.
    pub answers: BoxStream<'static, Result<FrameAnswer, Status>>,
}

impl fmt::Debug for Wire {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Wire").field("node", &self.node).finish_non_exhaustive()
    }
}
