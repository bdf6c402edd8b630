//! The `Events` service: lists and streams an account's events, and manages its webhook endpoint.
//!
//! A stream polls any replica, because all replicas have an account's events in the same order.
//! Each poll continues after the last event sent. A lagging replica just has nothing new, so no
//! event is skipped or repeated. A replica that is cut off has nothing new either, so a quiet stream asks the leader from time to
//! time, and ends if that fails.

use std::collections::{BTreeMap, VecDeque};
use std::pin::Pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use access::{Callbacks, EndpointKeys};
use futures::{Stream, StreamExt, stream};
use ledger::{Currency, Feature, Order, Rejection, TenantId};
use products::endpoint::{Body, Clear};
use runtime::{Instant, sleep};
use tokio::sync::watch;
use tonic::{Request, Response, Status};
use url::Url;
use wire::Failure;
use wire::convert::{self, Intent, Refusal, new_endpoint};
use wire::proto::v1;
use wire::proto::v1::events_server::Events;
use wire::status::{self, GatewayLimit};

use crate::api::{Api, refused, respond};
use crate::auth::{Access, Grant};
use crate::reads::Reads;
use crate::write::{Caller, WriteResult};

/// The most concurrent streams, in total and per tenant. Each polls a replica at least once a
/// second.
const WATCHERS_MAX: usize = 1_024;
const WATCHERS_OF_TENANT_MAX: usize = 256;

/// The shortest and the longest polling interval of an idle stream.
const LOOK_MIN: Duration = Duration::from_millis(50);
const LOOK_MAX: Duration = Duration::from_secs(1);

/// The timeout of one poll. An election takes less.
const ANSWER_MAX: Duration = Duration::from_secs(5);

/// A stream that has had no event for this long asks the leader.
const CONFIRM_AFTER: Duration = Duration::from_secs(5);

pub(crate) type Told = Pin<Box<dyn Stream<Item = Result<v1::Event, Status>> + Send>>;

/// The number of open streams, by tenant.
#[derive(Debug, Default)]
pub(crate) struct Watchers(Mutex<BTreeMap<TenantId, usize>>);

/// One stream's slot in [`Watchers`], released on drop.
pub(super) struct Place {
    watchers: Arc<Watchers>,
    tenant: TenantId,
}

impl Watchers {
    pub(super) fn admit(self: &Arc<Self>, tenant: TenantId) -> Option<Place> {
        let mut watching = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if watching.values().sum::<usize>() >= WATCHERS_MAX {
            return None;
        }
        let own = watching.entry(tenant).or_default();
        if *own >= WATCHERS_OF_TENANT_MAX {
            return None;
        }
        *own = own.saturating_add(1);
        Some(Place { watchers: Arc::clone(self), tenant })
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        let mut watching = self.watchers.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(own) = watching.get_mut(&self.tenant) {
            *own = own.saturating_sub(1);
            if *own == 0 {
                watching.remove(&self.tenant);
            }
        }
    }
}

struct Watcher {
    reads: Arc<Reads>,
    access: Access,
    grant: Grant,
    draining: watch::Receiver<bool>,
    asked: v1::ListEventsRequest,
    /// Events that were read but not yet sent.
    ready: VecDeque<v1::Event>,
    pause: Duration,
    /// When a poll last had an event, or was answered by the leader.
    confirmed: Instant,
    _place: Place,
}

impl Watcher {
    /// The next event; `None` when the gateway drains.
    async fn next(&mut self) -> Option<Result<v1::Event, Status>> {
        loop {
            if let Some(event) = self.ready.pop_front() {
                self.asked.after.clone_from(&event.id);
                return Some(Ok(event));
            }
            tokio::select! {
                () = sleep(self.pause) => {}
                _ = self.draining.wait_for(|draining| *draining) => return None,
            }
            // A stream may outlive its caller's key.
            match self.access.renew(&self.grant) {
                Ok(grant) => self.grant = grant,
                Err(refusal) => return Some(Err(refused(refusal))),
            }
            let now = Instant::now();
            self.asked.stale_ok = now.saturating_duration_since(self.confirmed) < CONFIRM_AFTER;
            let deadline = now.checked_add(ANSWER_MAX).expect("soon");
            let looked = self.reads.events(self.grant.context(), &self.asked, deadline).await;
            let events = match looked {
                Ok((page, _)) => page.events,
                // A replica may not have the account yet.
                Err(_) if self.asked.stale_ok => Vec::new(),
                Err(why) => return Some(Err(why)),
            };
            if !events.is_empty() || !self.asked.stale_ok {
                self.confirmed = now;
            }
            self.pause = if events.is_empty() {
                self.pause.saturating_mul(2).clamp(LOOK_MIN, LOOK_MAX)
            } else {
                Duration::ZERO
            };
            self.ready.extend(events);
        }
    }
}

impl Api {
    pub async fn watch(
        &self,
        grant: Grant,
        asked: v1::WatchEventsRequest,
        deadline: Instant,
    ) -> Result<Told, Status> {
        let place = self.watchers.admit(grant.tenant);
        let place = place.ok_or_else(|| status::exceeded(GatewayLimit::Watches, None))?;
        let v1::WatchEventsRequest { parent, after, without_postings } = asked;
        // Resolve an alias once, so that the stream keeps its account if the alias is moved.
        let account =
            convert::named_account("parent", &parent, grant.context()).map_err(refused)?;
        let parent = convert::account_name(account);
        let asked = v1::ListEventsRequest {
            parent,
            after,
            page_size: 0,
            stale_ok: false,
            without_postings,
        };
        // The first read checks that the account exists.
        let (page, _) = self.reads.events_after_cursor(grant.context(), &asked, deadline).await?;
        let watcher = Watcher {
            reads: Arc::clone(&self.reads),
            access: self.access.clone(),
            grant,
            draining: self.draining(),
            asked,
            ready: page.events.into(),
            pause: Duration::ZERO,
            confirmed: Instant::now(),
            _place: place,
        };
        let told = stream::unfold(watcher, |mut watcher| async {
            let event = watcher.next().await?;
            Some((event, watcher))
        });
        Ok(crate::unread::limit(told.boxed(), Failure::DeadlinePassed))
    }

    pub(crate) async fn set_endpoint(
        &self,
        grant: &Grant,
        asked: &v1::SetEndpointRequest,
        caller: Caller,
    ) -> Result<v1::Posted, Status> {
        let callbacks = self.callbacks()?;
        let check = |url: &str| callbacks.check(url);
        let encrypt = |endpoint, value: &str| callbacks.encrypt_header(endpoint, value);
        let new = new_endpoint(asked, grant.context(), check, encrypt).map_err(refused)?;
        let name = asked.account.clone();
        let account = v1::GetAccountRequest { name, stale_ok: false };
        let account = self.reads.account(grant.context(), &account, caller.deadline).await?;
        let code = account.posted.map(|money| money.currency_code).unwrap_or_default();
        let currency = Currency::from_code(&code).map_err(|why| status::rejection(&why, false))?;
        let index = account.position.map_or(0, |position| position.index);
        let clear = Clear { header: asked.clear_header, filter: asked.clear_filter };
        let clear = self.explicit_clear(clear, caller.deadline).await?;
        let [make, set] = new.after(currency, index, clear);
        self.writer.write(Ok(make), caller.deadline).await.or_ignore(Rejection::OrderExists)?;
        Ok(self.writer.write(Ok(set), caller).await?)
    }

    /// `None` if the plain action serves. Below [`Feature::KeptSettings`], that one clears what it omits.
    pub(super) async fn explicit_clear(
        &self,
        clear: Clear,
        deadline: Instant,
    ) -> Result<Option<Clear>, Status> {
        let is_needed = clear != Clear::default()
            && self.reads.has(Feature::KeptSettings, &[], deadline).await?;
        Ok(is_needed.then_some(clear))
    }

    /// The signing and encryption keys of an account's webhook endpoint.
    pub(crate) async fn endpoint_secret(
        &self,
        grant: &Grant,
        account: &str,
        deadline: Instant,
    ) -> Result<v1::EndpointSecret, Status> {
        self.callbacks()?;
        self.secret_of(&self.reads.endpoint(grant.context(), account, false, deadline).await?)
    }

    /// The keys that are in force for an endpoint.
    pub(super) fn secret_of(
        &self,
        (order, position): &(Order, v1::Position),
    ) -> Result<v1::EndpointSecret, Status> {
        let callbacks = self.callbacks()?;
        let Body { secret, old_until, .. } = Body::of(order);
        let now = position.log_time.map_or(0, |time| time.seconds.saturating_mul(1_000));
        let is_old_good = u64::try_from(now).is_ok_and(|now| now < old_until.0);
        let old = secret.checked_sub(1).filter(|_| is_old_good);
        let mut keys: Vec<_> = callbacks.all_keys(order.id, secret).collect();
        // The new secret signs every delivery, so a receiver that has it need not trust the old one, which may have leaked.
        let signing_secrets = keys.iter().map(EndpointKeys::signing_secret).collect();
        keys.extend(old.into_iter().flat_map(|number| callbacks.all_keys(order.id, number)));
        Ok(v1::EndpointSecret {
            signing_secrets,
            sealing_keys: keys.iter().map(EndpointKeys::sealing_key).collect(),
        })
    }

    pub(super) fn callbacks(&self) -> Result<&Callbacks, Status> {
        self.callbacks.as_ref().ok_or_else(|| refused(Refusal::NotConfigured("callbacks")))
    }
}

/// An endpoint as this caller may see it.
pub(crate) fn shown(grant: &Grant, (order, position): &(Order, v1::Position)) -> v1::Endpoint {
    let mut endpoint = convert::endpoint(order, *position);
    hide_path(grant, &mut endpoint.url);
    endpoint
}

/// A URL's path and query may hold a secret, so a read-only key does not see them.
pub(super) fn hide_path(grant: &Grant, text: &mut String) {
    if grant.check_moves().is_err()
        && let Ok(mut url) = text.parse::<Url>()
    {
        url.set_path("");
        url.set_query(None);
        url.set_fragment(None);
        *text = url.to_string();
    }
}

impl Api {
    /// Neither default is safe: a leak must end the old keys, and a receiver needs time to install the new ones. An earlier request replays.
    pub(super) async fn check_rotation(
        &self,
        intent: &Intent,
        keeps: bool,
        revokes: bool,
        deadline: Instant,
    ) -> Result<(), Status> {
        let why = match (keeps, revokes) {
            (false, true) => return self.reads.require(Feature::GuardedRotations, deadline).await,
            (true, true) => "cannot be combined with `revoke_old_keys`",
            (false, false) if self.reads.has(Feature::GuardedRotations, &[], deadline).await? => {
                if self.reads.is_known(&intent.request.scoped_key(), deadline).await? {
                    return Ok(());
                }
                "is missing; set it for a routine rotation, or `revoke_old_keys` if a key has leaked"
            }
            (_, false) => return Ok(()),
        };
        Err(refused(Refusal::field("keep_old_keys", why)))
    }
}

#[tonic::async_trait]
impl Events for Api {
    type WatchEventsStream = Told;

    async fn list_events(
        &self,
        call: Request<v1::ListEventsRequest>,
    ) -> Result<Response<v1::ListEventsResponse>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.authorize_read(&call)?;
        let (page, _) =
            self.reads.events_after_cursor(grant.context(), &call.into_inner(), deadline).await?;
        Ok(Response::new(page))
    }

    async fn watch_events(
        &self,
        call: Request<v1::WatchEventsRequest>,
    ) -> Result<Response<Told>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.authorize_read(&call)?;
        self.watch(grant, call.into_inner(), deadline).await.map(Response::new)
    }

    async fn set_endpoint(
        &self,
        call: Request<v1::SetEndpointRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        self.set_endpoint(&grant, call.get_ref(), caller).await.map(Response::new)
    }

    async fn stop_endpoint(
        &self,
        call: Request<v1::StopEndpointRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.one(call).await
    }

    async fn rotate_endpoint_secret(
        &self,
        call: Request<v1::RotateEndpointSecretRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let ((grant, caller), asked) = (self.authorize_write(&call)?, call.get_ref());
        let intent = grant.read(asked).map_err(refused)?;
        self.check_rotation(&intent, asked.keep_old_keys, asked.revoke_old_keys, caller.deadline)
            .await?;
        respond(self.writer.write(Ok(intent), caller).await)
    }

    async fn replay_events(
        &self,
        call: Request<v1::ReplayEventsRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.one(call).await
    }

    async fn get_endpoint(
        &self,
        call: Request<v1::GetEndpointRequest>,
    ) -> Result<Response<v1::Endpoint>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.authorize_read(&call)?;
        let v1::GetEndpointRequest { account, stale_ok } = call.into_inner();
        let found = self.reads.endpoint(grant.context(), &account, stale_ok, deadline).await?;
        Ok(Response::new(shown(&grant, &found)))
    }

    async fn get_endpoint_secret(
        &self,
        call: Request<v1::GetEndpointSecretRequest>,
    ) -> Result<Response<v1::EndpointSecret>, Status> {
        let (grant, Caller { deadline, .. }) = self.authorize_write(&call)?;
        self.endpoint_secret(&grant, &call.get_ref().account, deadline).await.map(Response::new)
    }
}
