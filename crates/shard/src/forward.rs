//! Asks a shard's voters in the place of a gateway that cannot reach them.
//!
//! Gateways need this only during a fault, and about once a second, so each read has a connection of its own.

use std::time::Duration;

use consensus::PeerTls;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use tonic::transport::Endpoint;
use wire::proto::cluster::shard_client::ShardClient;
use wire::proto::cluster::{ReadReply, ReadRequest};

use crate::actor::Addresses;

/// The longest wait for the voters, which is half of what a gateway waits.
const ANSWER_MAX: Duration = Duration::from_millis(500);

/// This node's way to the read service of other nodes.
pub(crate) struct Forwarder {
    pub(crate) addresses: Addresses,
    /// `None` means plaintext.
    pub(crate) tls: Option<PeerTls>,
}

impl Forwarder {
    /// The first reply of a current replica. Without one, the newest reply, or an empty one that is behind.
    pub(crate) async fn read(
        &self,
        voters: Vec<u64>,
        request: ReadRequest,
        own: Option<ReadReply>,
    ) -> ReadReply {
        let request = ReadRequest { may_forward: false, ..request };
        let ask = |node| tokio::time::timeout(ANSWER_MAX, self.ask(node, request.clone()));
        let mut replies: FuturesUnordered<_> = voters.into_iter().map(ask).collect();
        let mut newest = own.unwrap_or(ReadReply { is_behind: true, ..ReadReply::default() });
        while let Some(reply) = replies.next().await {
            match reply {
                Ok(Some(reply)) if !reply.is_behind => return reply,
                Ok(Some(reply)) if reply.index > newest.index => newest = reply,
                _ => {}
            }
        }
        newest
    }

    async fn ask(&self, node: u64, request: ReadRequest) -> Option<ReadReply> {
        let address = self.addresses.get(node)?;
        let endpoint = match &self.tls {
            None => Endpoint::from_shared(format!("http://{address}")).ok()?,
            Some(tls) => {
                let endpoint = Endpoint::from_shared(format!("https://{address}")).ok()?;
                endpoint.tls_config(tls.to(node)).ok()?
            }
        };
        let channel = endpoint.connect_with_connector_lazy(runtime::dns::connector(ANSWER_MAX));
        Some(ShardClient::new(channel).read(request).await.ok()?.into_inner())
    }
}
