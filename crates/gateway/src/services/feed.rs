//! The feed: one stream of a tenant's events from all shards.
//!
//! The gateway polls each shard's index of the tenant's events. All state is in the cursor, so a reader can resume anywhere.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use futures::stream::{self, BoxStream, StreamExt};
use ledger::lists::{Slice, Window};
use ledger::{Direction, Sequence};
use products::endpoint::Types;
use runtime::{Instant, sleep};
use tokio::sync::watch;
use tonic::{Request, Response, Status};
use wire::Failure;
use wire::convert::Refusal;
use wire::lists::{EventList, FeedCursor, List};
use wire::proto::v1;
use wire::proto::v1::feed_server::Feed;
use wire::status::{self, GatewayLimit};

use super::events::Place;
use crate::api::{Api, refused};
use crate::auth::{Access, Grant};
use crate::reads::Reads;
use crate::write::Caller;

/// Events that one poll reads from all shards together. This bounds a stream's memory.
const POLL_EVENTS: u16 = 1_000;

/// The pause after a poll that found nothing doubles from the first value to the second.
const PAUSE_MIN: Duration = Duration::from_millis(50);
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// A shard that does not answer delays the others' events this long in each poll.
const POLL_MAX: Duration = Duration::from_secs(3);

pub(crate) type Items = BoxStream<'static, Result<v1::FeedItem, Status>>;

struct Reader {
    reads: Arc<Reads>,
    access: Access,
    grant: Grant,
    draining: watch::Receiver<bool>,
    shards: u16,
    types: Types,
    cursor: FeedCursor,
    /// Whether the cursor has moved since the caller last saw it.
    has_moved: bool,
    /// Positions that were read and not yet passed, each with its event if the filter admits it.
    ready: VecDeque<(Sequence, u16, Option<v1::Event>)>,
    pause: Duration,
    _place: Place,
}

impl Reader {
    /// The next item; `None` when the gateway drains.
    async fn next(&mut self) -> Option<Result<v1::FeedItem, Status>> {
        loop {
            while let Some((position, shard, event)) = self.ready.pop_front() {
                self.cursor.advance(shard, position);
                self.has_moved = true;
                if event.is_some() {
                    return Some(Ok(self.item(event)));
                }
            }
            if self.has_moved {
                return Some(Ok(self.item(None)));
            }
            tokio::select! {
                biased;
                _ = self.draining.wait_for(|draining| *draining) => return None,
                () = sleep(self.pause) => {}
            }
            // A stream may outlive its caller's key.
            match self.access.renew(&self.grant) {
                Ok(grant) => self.grant = grant,
                Err(refusal) => return Some(Err(refused(refusal))),
            }
            // A shard that fails keeps its position, and is asked again by the next poll.
            let _failed = self.poll(Instant::now().checked_add(POLL_MAX)?).await;
        }
    }

    fn item(&mut self, event: Option<v1::Event>) -> v1::FeedItem {
        self.has_moved = false;
        v1::FeedItem { event, cursor: self.cursor.text() }
    }

    /// Checks the cursor against all events, because it may be from another filter.
    async fn check_cursor(&self, deadline: Instant) -> Result<(), Status> {
        let all = EventList { tenant: self.grant.tenant, account: None, without_postings: false };
        let positions: Vec<_> = (0..self.shards).map(|it| (it, self.cursor.position(it))).collect();
        self.reads.check_cursor(&List::Events(all), &positions, deadline).await
    }

    /// Reads every shard once. The result is that of the first shard that failed.
    async fn poll(&mut self, deadline: Instant) -> Result<(), Status> {
        let (tenant, without_postings) = (self.grant.tenant, !self.types.admits_postings());
        let list = List::Events(EventList { tenant, account: None, without_postings });
        let whole = Window::new(Direction::OldestFirst, POLL_EVENTS.div_ceil(self.shards));
        let reads = (0..self.shards).map(|shard| {
            let window = whole.past(self.cursor.position(shard));
            self.reads.list_slice::<v1::Event>(shard, &list, window, deadline)
        });
        let (slices, mut result) = (join_all(reads).await, Ok(()));
        for (shard, slice) in (0..).zip(slices) {
            match slice {
                Ok(Slice { rows, scanned_to }) => {
                    for (position, event) in rows {
                        let admitted = self.types.admits(&event.r#type).then_some(event);
                        self.ready.push_back((position, shard, admitted));
                    }
                    self.ready.extend(scanned_to.map(|position| (position, shard, None)));
                }
                Err(status) => result = result.and(Err(status)),
            }
        }
        // The sort is stable, so each shard's events keep their order.
        self.ready.make_contiguous().sort_by_key(|(position, ..)| position.at);
        self.pause = if self.ready.is_empty() {
            self.pause.saturating_mul(2).clamp(PAUSE_MIN, PAUSE_MAX)
        } else {
            Duration::ZERO
        };
        result
    }
}

impl Api {
    /// Opens the feed. It fails unless every shard can be read now.
    pub async fn feed(
        &self,
        grant: Grant,
        request: &v1::WatchFeedRequest,
        deadline: Instant,
    ) -> Result<Items, Status> {
        let types = Types::parse(&request.types);
        let types = types.map_err(|why| refused(Refusal::field("types", why)))?;
        let shards = self.router.shards().count();
        let cursor = FeedCursor::start(request, grant.tenant, shards).map_err(refused)?;
        let place = self.watchers.admit(grant.tenant);
        let first = v1::FeedItem { event: None, cursor: cursor.text() };
        let mut reader = Reader {
            reads: Arc::clone(&self.reads),
            access: self.access.clone(),
            grant,
            draining: self.draining(),
            shards,
            types,
            cursor,
            has_moved: false,
            ready: VecDeque::new(),
            pause: Duration::ZERO,
            _place: place.ok_or_else(|| status::exceeded(GatewayLimit::Watches, None))?,
        };
        reader.check_cursor(deadline).await?;
        reader.poll(deadline).await?;
        let rest = stream::unfold(Box::new(reader), |mut reader| async {
            let item = reader.next().await?;
            Some((item, reader))
        });
        let items = stream::iter([Ok(first)]).chain(rest);
        Ok(crate::unread::limit(items.boxed(), Failure::DeadlinePassed))
    }
}

#[tonic::async_trait]
impl Feed for Api {
    type WatchFeedStream = Items;

    async fn watch_feed(
        &self,
        call: Request<v1::WatchFeedRequest>,
    ) -> Result<Response<Items>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.authorize_read(&call)?;
        self.feed(grant, call.get_ref(), deadline).await.map(Response::new)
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
        let ((grant, caller), key) =
            (self.authorize_write(&call)?, &call.get_ref().idempotency_key);
        self.tenant_endpoint(&grant, &caller).rotate(key).await.map(Response::new)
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
