//! Events, and the endpoints that they are sent to.

use futures::{Stream, TryStreamExt};
use ledger::{AccountId, Currency, EventFilter, EventId, Time};
use tonic::Status;
use wire::convert::{account_id, account_name};
use wire::proto::v1;

use crate::client::{Client, timed};
use crate::error::Error;
use crate::posted::{Posted, time};
use crate::reads::Freshness;
use crate::views::{Position, money};

/// Something that has happened to an account, or to an order of its.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Event {
    /// Its name: who says which one he has seen last hears what came after it.
    pub id: EventId,
    /// What, such as `paycore.charge.paid.v1`.
    pub kind: String,
    /// What it is about: `charges/chg_…`, `repayments/rep_…`, `accounts/acc_…/cards/card_…`, `envelopes/env_…`, `offers/off_…`, a transfer,
    /// a hold or the account.
    pub subject: String,
    /// When, in log time.
    pub at: Time,
    /// How much was posted, held, released, paid, refunded, settled, is repaid or owed; was in an envelope that is empty, or is back from one
    /// that has expired. In minor units.
    pub amount: Option<(i64, Currency)>,
    /// Who has paid a charge or an offer.
    pub payer: Option<AccountId>,
    /// What has gone back of a charge altogether, in minor units.
    pub refunded: Option<(i64, Currency)>,
    /// What has gone to others of a charge altogether, in minor units.
    pub shared: Option<(i64, Currency)>,
    /// What the merchant was charged when he was settled with, in minor units.
    pub fee: Option<(i64, Currency)>,
    /// The least that a card's bank asks for, in minor units.
    pub minimum: Option<(i64, Currency)>,
    /// Until when it does, as `2026-12-31`.
    pub due_date: Option<String>,
    /// The merchant's own order number, of a charge that has one.
    pub out_trade_no: Option<String>,
    /// Of a posting: who is on the other side, as `accounts/acc_…` or an order's name.
    pub counter: Option<String>,
    /// Of a posting: the account's balance after it, in minor units.
    pub balance: Option<(i64, Currency)>,
}

impl Event {
    fn read(event: &v1::Event) -> Option<Self> {
        Some(Self {
            id: event.id.parse().ok()?,
            kind: event.r#type.clone(),
            subject: event.subject.clone(),
            at: time(event.time.as_ref())?,
            amount: money(event.amount.as_ref()),
            payer: account_id("payer_account", &event.payer_account).ok(),
            refunded: money(event.refunded.as_ref()),
            shared: money(event.shared.as_ref()),
            fee: money(event.fee.as_ref()),
            minimum: money(event.minimum.as_ref()),
            due_date: Some(event.due_date.clone()).filter(|date| !date.is_empty()),
            out_trade_no: Some(event.out_trade_no.clone()).filter(|number| !number.is_empty()),
            counter: Some(event.counter_account.clone()).filter(|name| !name.is_empty()),
            balance: money(event.balance.as_ref()),
        })
    }
}

/// Something that is to be done with an account's endpoint. Like a [`crate::Request`] it carries its key: however often it is sent, it is done
/// once.
#[derive(Clone, Debug, PartialEq)]
pub struct EndpointRequest {
    wanted: Wanted,
}

#[derive(Clone, Debug, PartialEq)]
enum Wanted {
    Set(v1::SetEndpointRequest),
    Stop(v1::StopEndpointRequest),
    Rotate(v1::RotateEndpointSecretRequest),
    Replay(v1::ReplayEventsRequest),
}

impl EndpointRequest {
    /// Its events are sent there: at first those from now on, and where it was stopped, all since.
    #[must_use]
    pub fn set(account: AccountId, url: impl Into<String>) -> Self {
        Self::set_for(account, url, EventFilter::All)
    }

    /// The same for some of them. Where an account has many postings, what else it is to hear waits behind those.
    #[must_use]
    pub fn set_for(account: AccountId, url: impl Into<String>, filter: EventFilter) -> Self {
        Self::fresh(Wanted::Set(v1::SetEndpointRequest {
            account: account_name(account),
            url: url.into(),
            without_postings: filter == EventFilter::WithoutPostings,
            ..Default::default()
        }))
    }

    /// They are sent no longer.
    #[must_use]
    pub fn stop(account: AccountId) -> Self {
        let account = account_name(account);
        Self::fresh(Wanted::Stop(v1::StopEndpointRequest { account, ..Default::default() }))
    }

    /// They are signed with a new secret. The one before it signs too, for a day.
    #[must_use]
    pub fn rotate(account: AccountId) -> Self {
        let account = account_name(account);
        let message = v1::RotateEndpointSecretRequest { account, ..Default::default() };
        Self::fresh(Wanted::Rotate(message))
    }

    /// Those after an event are sent once more; all, when absent.
    #[must_use]
    pub fn replay(account: AccountId, after: Option<EventId>) -> Self {
        let (account, after) = (account_name(account), named(after));
        Self::fresh(Wanted::Replay(v1::ReplayEventsRequest {
            account,
            after,
            ..Default::default()
        }))
    }

    /// The same under a key of the caller's own: 1 to 255 bytes, best a UUIDv7.
    #[must_use]
    pub fn with_key(mut self, key: impl Into<String>) -> Self {
        let own = match &mut self.wanted {
            Wanted::Set(message) => &mut message.idempotency_key,
            Wanted::Stop(message) => &mut message.idempotency_key,
            Wanted::Rotate(message) => &mut message.idempotency_key,
            Wanted::Replay(message) => &mut message.idempotency_key,
        };
        *own = key.into();
        self
    }

    fn fresh(wanted: Wanted) -> Self {
        Self { wanted }.with_key(crate::new_key())
    }
}

fn named(after: Option<EventId>) -> String {
    after.map(|after| after.to_string()).unwrap_or_default()
}

/// Whether events are sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EndpointState {
    /// They are.
    On,
    /// Somebody has said that they are not to be.
    Off,
    /// The receiver has said that there is nobody any more.
    Gone,
}

/// An event that was sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Delivery {
    /// Which.
    pub event: EventId,
    /// When it was known how that went, in log time.
    pub at: Time,
    /// The how many-th try it was.
    pub tries: u32,
    /// What the receiver has answered, as an HTTP status; 0 for nothing.
    pub status: u32,
    /// Whether it is not sent again although the receiver has not taken it.
    pub is_given_up: bool,
}

/// An event that is to be sent again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Retry {
    /// Which.
    pub event: EventId,
    /// How often it was sent.
    pub tries: u32,
    /// When it is sent next, in log time.
    pub next: Time,
}

/// Where an account's events are sent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Endpoint {
    /// Whose.
    pub account: AccountId,
    /// The address.
    pub url: String,
    /// Whether they are sent.
    pub state: EndpointState,
    /// Which are.
    pub filter: EventFilter,
    /// What is to be sent again.
    pub retries: Vec<Retry>,
    /// What was sent last, the newest at the end.
    pub deliveries: Vec<Delivery>,
    /// Up to where this answer is true.
    pub position: Position,
}

/// What messages to an endpoint are signed and sealed with.
#[derive(Clone, PartialEq, Eq)]
pub struct EndpointSecret {
    /// `whsec_…`, the present one first; for a day after a change the one before it, too.
    pub signing: Vec<String>,
    /// The keys of the data, in base64, the newest first; for a day after a change it is still sealed with the one before it.
    pub sealing: Vec<String>,
}

impl std::fmt::Debug for EndpointSecret {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("EndpointSecret(hidden)")
    }
}

impl Endpoint {
    fn read(endpoint: &v1::Endpoint) -> Option<Self> {
        let state = match endpoint.state() {
            v1::EndpointState::Unspecified => return None,
            v1::EndpointState::On => EndpointState::On,
            v1::EndpointState::Off => EndpointState::Off,
            v1::EndpointState::Gone => EndpointState::Gone,
        };
        let retry = |retry: &v1::EndpointRetry| {
            let (event, next) = (retry.event.parse().ok()?, time(retry.next_time.as_ref())?);
            Some(Retry { event, tries: retry.tries, next })
        };
        let delivery = |delivery: &v1::EndpointDelivery| {
            let v1::EndpointDelivery { tries, status, is_given_up, .. } = *delivery;
            let (event, at) = (delivery.event.parse().ok()?, time(delivery.time.as_ref())?);
            Some(Delivery { event, at, tries, status, is_given_up })
        };
        Some(Self {
            account: account_id("account", &endpoint.account).ok()?,
            url: endpoint.url.clone(),
            state,
            filter: EventFilter::new(endpoint.without_postings),
            retries: endpoint.retries.iter().map(retry).collect::<Option<_>>()?,
            deliveries: endpoint.deliveries.iter().map(delivery).collect::<Option<_>>()?,
            position: Position::read(endpoint.position.as_ref())?,
        })
    }
}

impl Client {
    /// Does something with an endpoint, and tries again while that makes sense, until the outcome is known or time is up.
    ///
    /// # Errors
    /// Why there is no good outcome. After [`Error::Unknown`], send the same request again.
    pub async fn change_endpoint(&self, request: &EndpointRequest) -> Result<Posted, Error> {
        self.insist(|left| {
            let (mut door, wanted) = (self.events_door(), request.wanted.clone());
            async move {
                match wanted {
                    Wanted::Set(message) => door.set_endpoint(timed(message, left)).await,
                    Wanted::Stop(message) => door.stop_endpoint(timed(message, left)).await,
                    Wanted::Rotate(message) => {
                        door.rotate_endpoint_secret(timed(message, left)).await
                    }
                    Wanted::Replay(message) => door.replay_events(timed(message, left)).await,
                }
            }
        })
        .await
    }

    /// Reads up to `limit` (1 to 1,000) of an account's events, the oldest first: those after one that was seen, or from the first on.
    ///
    /// # Errors
    /// [`Error::Rejected`] with `ACCOUNT_NOT_FOUND` when there is no such account, and why there is no answer.
    pub async fn events(
        &self,
        account: AccountId,
        after: Option<EventId>,
        limit: u32,
    ) -> Result<Vec<Event>, Error> {
        self.events_of(account, after, (EventFilter::All, limit)).await
    }

    /// The same for some of them.
    ///
    /// # Errors
    /// As [`Self::events`].
    pub async fn events_of(
        &self,
        account: AccountId,
        after: Option<EventId>,
        (filter, limit): (EventFilter, u32),
    ) -> Result<Vec<Event>, Error> {
        let without_postings = filter == EventFilter::WithoutPostings;
        let page_size = i32::try_from(limit).unwrap_or(i32::MAX);
        let (parent, after) = (account_name(account), named(after));
        let request =
            v1::ListEventsRequest { parent, after, page_size, stale_ok: false, without_postings };
        let page = self
            .read(request, |client, request| async move {
                client.events_door().list_events(request).await
            })
            .await?;
        let events = page.events.iter().map(Event::read);
        events.collect::<Option<_>>().ok_or(Error::Unreadable("event"))
    }

    /// An account's events as they happen, from the one after that which was seen, or from the first on. When the stream breaks, open another
    /// one after the last event that came: none is left out.
    ///
    /// # Errors
    /// As [`Self::events`].
    pub async fn watch_events(
        &self,
        account: AccountId,
        after: Option<EventId>,
    ) -> Result<impl Stream<Item = Result<Event, Error>> + Send + use<>, Error> {
        let (parent, after) = (account_name(account), named(after));
        let request = v1::WatchEventsRequest { parent, after, without_postings: false };
        let told = self.events_door().watch_events(request).await;
        let told = told.map_err(|status| Error::of_status(&status))?.into_inner();
        let read = |event: v1::Event| Event::read(&event).ok_or(Error::Unreadable("event"));
        let failed = |status: Status| Error::of_status(&status);
        Ok(told.map_err(failed).and_then(move |event| std::future::ready(read(event))))
    }

    /// Reads an account's endpoint, and how the last events were delivered.
    ///
    /// # Errors
    /// [`Error::Rejected`] with `ORDER_NOT_FOUND` when it has none, and why there is no answer.
    pub async fn endpoint(
        &self,
        account: AccountId,
        freshness: Freshness,
    ) -> Result<Endpoint, Error> {
        let (account, stale_ok) = (account_name(account), freshness.stale_ok());
        let request = v1::GetEndpointRequest { account, stale_ok };
        let answer = self
            .read(request, |client, request| async move {
                client.events_door().get_endpoint(request).await
            })
            .await?;
        Endpoint::read(&answer).ok_or(Error::Unreadable("endpoint"))
    }

    /// Reads what an endpoint's messages are signed and sealed with.
    ///
    /// # Errors
    /// As [`Self::endpoint`].
    pub async fn endpoint_secret(&self, account: AccountId) -> Result<EndpointSecret, Error> {
        let request = v1::GetEndpointSecretRequest { account: account_name(account) };
        let answer = self
            .read(request, |client, request| async move {
                client.events_door().get_endpoint_secret(request).await
            })
            .await?;
        let v1::EndpointSecret { signing_secrets: signing, sealing_keys: sealing } = answer;
        Ok(EndpointSecret { signing, sealing })
    }
}
