//! The transport through which a session reaches a gateway.
//!
//! Production uses tonic, and the simulator supplies its own network.

use futures::Stream;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Status, Streaming};
use wire::proto::v1::{SessionRequest, SessionResponse};

use crate::credentials::PaymentsApi;

/// The transport of a session. Each stream may go to a different gateway.
pub trait Dial: Send + 'static {
    /// The responses on a stream. An error or the end of the stream means that it broke.
    type Answers: Stream<Item = Result<SessionResponse, Status>> + Send + Unpin;

    /// Opens a stream that sends these frames. It needs no timeout of its own, because the session applies one.
    fn open(
        &mut self,
        frames: mpsc::Receiver<SessionRequest>,
    ) -> impl Future<Output = Result<Self::Answers, Status>> + Send;
}

impl Dial for PaymentsApi {
    type Answers = Streaming<SessionResponse>;

    async fn open(
        &mut self,
        frames: mpsc::Receiver<SessionRequest>,
    ) -> Result<Self::Answers, Status> {
        Ok(self.session(ReceiverStream::new(frames)).await?.into_inner())
    }
}
