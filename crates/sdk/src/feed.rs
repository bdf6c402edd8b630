//! All events of a tenant: the feed, and the tenant's webhook endpoint.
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
//!
//! For a busy tenant, [divide the feed](Client::divide_feed) among consumers, and let each read [batches](Client::feed_batches).

use std::time::Duration;

use futures::stream::{self, BoxStream, StreamExt};
use tonic::Streaming;
use wire::Streamed;
use wire::proto::v1;
pub use wire::proto::v1::{
    DivideFeedRequest, EndpointHeader, FeedBatch, FeedItem, ReplayTenantEventsRequest,
    SetTenantEndpointRequest, TenantEndpoint, WatchFeedBatchesRequest, WatchFeedRequest,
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
    pub fn feed(&self, request: WatchFeedRequest) -> BoxStream<'static, Result<FeedItem, Error>> {
        Follower::follow(self, request)
    }

    /// Like [`Self::feed`], with up to 1,000 events in a message, which costs far less for each. A new event can take 200 ms
    /// longer. The first batch is empty, and so is one in which only filtered events have passed.
    pub fn feed_batches(
        &self,
        request: WatchFeedBatchesRequest,
    ) -> BoxStream<'static, Result<FeedBatch, Error>> {
        Follower::follow(self, request)
    }

    /// Divides the feed into parts, and returns a cursor for each. All events of an account are in one part. To change the number
    /// of parts, stop all consumers and pass their last cursors.
    ///
    /// ```no_run
    /// # use futures::TryStreamExt;
    /// # use paycore_client::{Client, Error, feed::{DivideFeedRequest, WatchFeedBatchesRequest}};
    /// # async fn consume(client: Client, number: usize) -> Result<(), Error> {
    /// let mut cursors = client.divide_feed(DivideFeedRequest { parts: 4, ..Default::default() }).await?;
    /// let cursor = cursors.remove(number);
    /// let mut part = client.feed_batches(WatchFeedBatchesRequest { cursor, ..Default::default() });
    /// while let Some(batch) = part.try_next().await? {
    ///     // Process `batch.events`, and store `batch.cursor` in the same transaction.
    /// }
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    /// `INVALID_FIELD` for more parts than shards, or unless the cursors are those of all parts of one division.
    pub async fn divide_feed(&self, request: DivideFeedRequest) -> Result<Vec<String>, Error> {
        Ok(self.read(request).await?.cursors)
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
        self.rotate_tenant_keys(key, false).await
    }

    /// Rotates the keys of the tenant's endpoint, and retires all earlier ones at once.
    ///
    /// # Errors
    /// As [`Self::stop_tenant_endpoint`].
    pub async fn revoke_tenant_endpoint_keys(&self, key: &str) -> Result<Posted, Error> {
        self.rotate_tenant_keys(key, true).await
    }

    async fn rotate_tenant_keys(&self, key: &str, revoke_old_keys: bool) -> Result<Posted, Error> {
        let idempotency_key = key.to_owned();
        let request = v1::RotateTenantEndpointSecretRequest {
            idempotency_key,
            revoke_old_keys,
            keep_old_keys: !revoke_old_keys,
        };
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

/// The request of a stream whose messages have cursors.
trait Resumable: Streamed<Response: Send> + Clone + Sync + 'static {
    fn resume_after(&mut self, message: &Self::Response);
}

impl Resumable for WatchFeedRequest {
    fn resume_after(&mut self, item: &FeedItem) {
        self.cursor.clone_from(&item.cursor);
    }
}

impl Resumable for WatchFeedBatchesRequest {
    fn resume_after(&mut self, batch: &FeedBatch) {
        self.cursor.clone_from(&batch.cursor);
    }
}

struct Follower<R: Resumable> {
    client: Client,
    /// Its cursor is that of the last message returned.
    request: R,
    open: Option<Streaming<R::Response>>,
}

impl<R: Resumable> Follower<R> {
    fn follow(client: &Client, request: R) -> BoxStream<'static, Result<R::Response, Error>> {
        let follower = Self { client: client.clone(), request, open: None };
        let messages = stream::try_unfold(Box::new(follower), |mut follower| async {
            Ok(Some((follower.next().await?, follower)))
        });
        messages.boxed()
    }

    async fn next(&mut self) -> Result<R::Response, Error> {
        loop {
            if let Some(open) = &mut self.open {
                if let Ok(Some(message)) = open.message().await {
                    self.request.resume_after(&message);
                    return Ok(message);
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
