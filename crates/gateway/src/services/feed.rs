//! The feed: a tenant's events from all shards, or from a part of them.
//!
//! The gateway polls each shard's index of the tenant's events. All state is in the cursor, so a reader can resume anywhere.

mod reader;

use futures::TryStreamExt;
use futures::stream::{self, BoxStream, StreamExt};
use runtime::Instant;
use tonic::{Request, Response, Status};
use wire::Failure;
use wire::lists::{EncodedBatch, EncodedItem, FeedCursor};
use wire::proto::gateway::feed_server::Feed;
use wire::proto::v1;

use self::reader::{Pace, Reader};
use crate::api::{Api, refused};
use crate::auth::Grant;
use crate::write::Caller;

type Items = BoxStream<'static, Result<EncodedItem, Status>>;
type Batches = BoxStream<'static, Result<EncodedBatch, Status>>;

impl Api {
    /// Opens the feed, with one event in a message. It fails unless every shard of the cursor can be read now.
    pub async fn feed(
        &self,
        grant: Grant,
        request: &v1::WatchFeedRequest,
        deadline: Instant,
    ) -> Result<Items, Status> {
        let reader = Reader::open(self, grant, request, Pace::ITEMS, deadline).await?;
        let item = |mut it: EncodedBatch| EncodedItem { event: it.events.pop(), cursor: it.cursor };
        Ok(messages(reader).map_ok(item).boxed())
    }

    /// Like [`Self::feed`], with many events in a message.
    pub async fn feed_batches(
        &self,
        grant: Grant,
        request: &v1::WatchFeedRequest,
        deadline: Instant,
    ) -> Result<Batches, Status> {
        Reader::open(self, grant, request, Pace::BATCHES, deadline).await.map(messages)
    }
}

fn messages(reader: Reader) -> Batches {
    let first = EncodedBatch { events: Vec::new(), cursor: reader.cursor() };
    let rest = stream::unfold(Box::new(reader), |mut reader| async {
        let message = reader.next().await?;
        Some((message, reader))
    });
    crate::unread::limit(stream::iter([Ok(first)]).chain(rest).boxed(), Failure::DeadlinePassed)
}

#[tonic::async_trait]
impl Feed for Api {
    type WatchFeedStream = Items;
    type WatchFeedBatchesStream = Batches;

    async fn watch_feed(
        &self,
        call: Request<v1::WatchFeedRequest>,
    ) -> Result<Response<Items>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.authorize_read(&call)?;
        self.feed(grant, call.get_ref(), deadline).await.map(Response::new)
    }

    async fn watch_feed_batches(
        &self,
        call: Request<v1::WatchFeedBatchesRequest>,
    ) -> Result<Response<Batches>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.authorize_read(&call)?;
        let v1::WatchFeedBatchesRequest { cursor, since_time, types } = call.into_inner();
        let request = v1::WatchFeedRequest { cursor, since_time, types };
        self.feed_batches(grant, &request, deadline).await.map(Response::new)
    }

    async fn divide_feed(
        &self,
        call: Request<v1::DivideFeedRequest>,
    ) -> Result<Response<v1::DivideFeedResponse>, Status> {
        let (grant, _caller) = self.authorize_read(&call)?;
        let parts = FeedCursor::divide(call.get_ref(), grant.tenant, self.router.shards().count());
        let cursors = parts.map_err(refused)?.iter().map(FeedCursor::text).collect();
        Ok(Response::new(v1::DivideFeedResponse { cursors }))
    }

    async fn set_tenant_endpoint(
        &self,
        call: Request<v1::SetTenantEndpointRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        self.tenant_endpoint(&grant, &caller).set(call.get_ref()).await.map(Response::new)
    }

    async fn stop_tenant_endpoint(
        &self,
        call: Request<v1::StopTenantEndpointRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let ((grant, caller), key) =
            (self.authorize_write(&call)?, &call.get_ref().idempotency_key);
        self.tenant_endpoint(&grant, &caller).stop(key).await.map(Response::new)
    }

    async fn rotate_tenant_endpoint_secret(
        &self,
        call: Request<v1::RotateTenantEndpointSecretRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        self.tenant_endpoint(&grant, &caller).rotate(call.get_ref()).await.map(Response::new)
    }

    async fn replay_tenant_events(
        &self,
        call: Request<v1::ReplayTenantEventsRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        self.tenant_endpoint(&grant, &caller).replay(call.get_ref()).await.map(Response::new)
    }

    async fn get_tenant_endpoint(
        &self,
        call: Request<v1::GetTenantEndpointRequest>,
    ) -> Result<Response<v1::TenantEndpoint>, Status> {
        let (grant, caller) = self.authorize_read(&call)?;
        self.tenant_endpoint(&grant, &caller).read().await.map(Response::new)
    }

    async fn get_tenant_endpoint_secret(
        &self,
        call: Request<v1::GetTenantEndpointSecretRequest>,
    ) -> Result<Response<v1::EndpointSecret>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        self.tenant_endpoint(&grant, &caller).secret().await.map(Response::new)
    }
}
