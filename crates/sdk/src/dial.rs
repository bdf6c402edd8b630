//! The transport through which a session reaches a gateway.
//!
//! Production uses tonic, and the simulator supplies its own network.

use futures::Stream;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::metadata::MetadataValue;
use tonic::{Status, Streaming};
use wire::limits::MESSAGE_BYTES_MAX;
use wire::proto::v1::payments_client::PaymentsClient;
use wire::proto::v1::{SessionRequest, SessionResponse};

use crate::client::Client;
use crate::compatibility::Destination;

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

/// Opens each stream on the gateway that a client uses.
pub(crate) struct AnyGateway {
    client: Client,
    /// The gateway of the previous stream.
    previous: Option<usize>,
    /// Where the latest stream leads.
    destination: Option<Destination>,
}

impl AnyGateway {
    pub(crate) const fn of(client: Client) -> Self {
        Self { client, previous: None, destination: None }
    }

    pub(crate) const fn destination(&mut self) -> Option<Destination> {
        self.destination.take()
    }
}

impl Dial for AnyGateway {
    type Answers = Streaming<SessionResponse>;

    async fn open(
        &mut self,
        frames: mpsc::Receiver<SessionRequest>,
    ) -> Result<Self::Answers, Status> {
        let gateways = self.client.gateways();
        // A session asks again only when its stream broke or did not open.
        if let Some(failed) = self.previous {
            gateways.leave(failed);
        }
        let gateway = gateways.current();
        self.previous = Some(gateway);
        let before = gateways.at(gateway).connections.latest();
        let mut payments = PaymentsClient::new(self.client.transport(gateway))
            .max_decoding_message_size(MESSAGE_BYTES_MAX)
            .max_encoding_message_size(MESSAGE_BYTES_MAX);
        let mut call = tonic::Request::new(ReceiverStream::new(frames));
        call.metadata_mut().insert(wire::session::READS_HEADER, MetadataValue::from_static("1"));
        let answers = payments.session(call).await?.into_inner();
        self.destination = Some(Destination::opened(self.client.clone(), gateway, before));
        Ok(answers)
    }
}
