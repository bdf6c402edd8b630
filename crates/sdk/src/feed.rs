//! All events of a tenant: the feed, and the tenant's webhook endpoint. Both need feature level 2.
//!
//! ```no_run
//! # use futures::TryStreamExt;
//! # use paycore_client::{Client, Error, feed::WatchFeedRequest};
//! # async fn follow(client: Client, stored_cursor: String) -> Result<(), Error> {
//! let request = WatchFeedRequest { cursor: stored_cursor, ..Default::default() };
//! let mut feed = client.feed(request);
//! while let Some(item) = feed.try_next().await? {
//!     // Process `item.event`, and store `item.cursor` in the same transaction.
//! }
//! # Ok(()) }
//! ```

use std::time::Duration;

use futures::stream::{self, BoxStream, StreamExt};
use tonic::Streaming;
use wire::proto::v1;
pub use wire::proto::v1::{
    EndpointHeader, FeedItem, ReplayTenantEventsRequest, SetTenantEndpointRequest, TenantEndpoint,
    WatchFeedRequest,
};

use crate::client::Client;
use crate::error::Error;
use crate::events::EndpointSecret;
use crate::posted::Posted;

/// The wait before a broken stream is opened again.
const REOPEN_AFTER: Duration = Duration::from_millis(200);

impl Client {
    /// Streams the tenant's events. Each event arrives once, and each account's events arrive in
    /// order. A broken stream is resumed.
    ///
    /// The stream ends only after an error: a refusal, or a cluster that could not be reached
    /// within the client's timeout.
    #[must_use]
    pub fn feed(&self, request: WatchFeedRequest) -> BoxStream<'static, Result<FeedItem, Error>> {
        let follower = Follower { client: self.clone(), request, open: None };
        let items = stream::try_unfold(Box::new(follower), |mut follower| async {
            Ok(Some((follower.next().await?, follower)))
        });
        items.boxed()
    }

    /// Creates the tenant's webhook endpoint, or replaces all its settings.
    ///
    /// # Errors
    /// A rejection or a failure. After a failure, some shards may have the old settings: send the request again.
    pub async fn set_tenant_endpoint(
        &self,
        request: SetTenantEndpointRequest,
    ) -> Result<Posted, Error> {
        Posted::read(&self.read(request).await?)
    }

    /// Stops deliveries to the tenant's endpoint.
    ///
    /// # Errors
    /// As [`Self::set_tenant_endpoint`], and `ORDER_NOT_FOUND` if the tenant has no endpoint.
    pub async fn stop_tenant_endpoint(&self, key: &str) -> Result<Posted, Error> {
        let request = v1::StopTenantEndpointRequest { idempotency_key: key.to_owned() };
        Posted::read(&self.read(request).await?)
    }

    /// Rotates the keys of the tenant's endpoint. The previous keys stay in use for 24 hours.
    ///
    /// # Errors
    /// As [`Self::stop_tenant_endpoint`].
    pub async fn rotate_tenant_endpoint_secret(&self, key: &str) -> Result<Posted, Error> {
        let request = v1::RotateTenantEndpointSecretRequest { idempotency_key: key.to_owned() };
        Posted::read(&self.read(request).await?)
    }

    /// Redelivers the tenant's events from a time on.
    ///
    /// # Errors
    /// As [`Self::stop_tenant_endpoint`].
    pub async fn replay_tenant_events(
        &self,
        request: ReplayTenantEventsRequest,
    ) -> Result<Posted, Error> {
        Posted::read(&self.read(request).await?)
    }

    /// Returns the tenant's endpoint and its latest deliveries.
    ///
    /// # Errors
    /// `ORDER_NOT_FOUND` if the tenant has no endpoint, or the failure of the call.
    pub async fn tenant_endpoint(&self) -> Result<TenantEndpoint, Error> {
        self.read(v1::GetTenantEndpointRequest {}).await
    }

    /// Returns the keys that verify and decrypt the tenant's webhooks.
    ///
    /// # Errors
    /// As [`Self::tenant_endpoint`].
    pub async fn tenant_endpoint_secret(&self) -> Result<EndpointSecret, Error> {
        let secret = self.read(v1::GetTenantEndpointSecretRequest {}).await?;
        Ok(EndpointSecret { signing: secret.signing_secrets, sealing: secret.sealing_keys })
    }
}

struct Follower {
    client: Client,
    /// Its cursor is that of the last item returned.
    request: WatchFeedRequest,
    open: Option<Streaming<FeedItem>>,
}

impl Follower {
    async fn next(&mut self) -> Result<FeedItem, Error> {
        loop {
            if let Some(open) = &mut self.open {
                if let Ok(Some(item)) = open.message().await {
                    self.request.cursor.clone_from(&item.cursor);
                    return Ok(item);
                }
                // If the cause is permanent, such as a revoked key, opening the stream again reports it.
                runtime::sleep(REOPEN_AFTER).await;
            }
            let client = &self.client;
            let open = |request| client.stream(request);
            self.open = Some(client.read_with(self.request.clone(), open).await?);
        }
    }
}
