//! Account events, and the webhook endpoints that receive them.

use futures::{Stream, TryStreamExt};
use ledger::{AccountId, Currency, EventFilter, EventId, Time, ValueDate};
use tonic::Status;
use wire::convert::{account_id, account_name};
use wire::proto::v1;

use crate::annotated::Annotated;
use crate::call::Call;
use crate::client::Client;
use crate::endpoint_details::EndpointDetails;
use crate::error::Error;
use crate::posted::{Posted, time};
use crate::reads::Freshness;
use crate::refunds::RefundSummary;
use crate::views::{Position, money};

/// A change to an account or to one of its orders.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Event {
    /// The unique event id. It also serves as a cursor.
    pub id: EventId,
    /// The event type, such as `paycore.charge.paid.v1`.
    pub kind: String,
    /// The resource that changed: `charges/chg_…`, `repayments/rep_…`, `accounts/acc_…/cards/card_…`,
    /// `envelopes/env_…`, `offers/off_…`, a transfer, a hold or the account.
    pub subject: String,
    /// When the event occurred, in log time.
    pub at: Time,
    /// The amount posted, held, released, paid, refunded, settled or owed. For an emptied envelope it is the total;
    /// for an expired one, the refund. In minor units.
    pub amount: Option<(i64, Currency)>,
    /// The account that paid a charge or an offer, or returned a share.
    pub payer: Option<AccountId>,
    /// The total refunded from the charge. In minor units.
    pub refunded: Option<(i64, Currency)>,
    /// The total of the charge shared with other accounts. In minor units.
    pub shared: Option<(i64, Currency)>,
    /// The merchant's fee at settlement. In minor units.
    pub fee: Option<(i64, Currency)>,
    /// The minimum payment on the card's bill. In minor units.
    pub minimum: Option<(i64, Currency)>,
    /// The due date of the card's bill, such as `2026-12-31`.
    pub due_date: Option<String>,
    /// The merchant's order number, if the charge has one.
    pub out_trade_no: Option<String>,
    /// For a posting: the account or order on the other side.
    pub counter: Option<String>,
    /// For a posting: the balance after it. Absent if it does not fit 64 bits. In minor units.
    pub balance: Option<(i64, Currency)>,
}

impl Annotated<Event> {
    /// The value date of a posting or a transaction. A posting without one counts on the day of its booking.
    #[must_use]
    pub const fn value_date(&self) -> Option<ValueDate> {
        self.value_date
    }

    /// The details of a `service_order` or `service_authorization` event.
    pub fn service_order(&self) -> Option<&v1::ServiceOrderEvent> {
        self.service_order.as_deref()
    }

    /// The zone or the date of a `score` event.
    pub fn pay_score(&self) -> Option<&v1::ScoreEvent> {
        self.pay_score.as_deref()
    }

    /// The finding of `service.order_flagged`.
    pub fn abnormal_order(&self) -> Option<&v1::AbnormalOrder> {
        self.abnormal_order.as_deref()
    }
}

impl Event {
    pub(crate) fn read_annotated(sent: v1::Event) -> Result<Annotated<Self>, Error> {
        let event = Self::read(&sent).ok_or(Error::Unreadable("event"))?;
        let refund = RefundSummary::read(&sent).map(Box::new);
        Ok(Annotated {
            value_date: sent.value_date.parse().ok(),
            refund,
            credit: sent.credit.map(Box::new),
            service_order: sent.service_order.map(Box::new),
            pay_score: sent.pay_score.map(Box::new),
            abnormal_order: sent.abnormal_order.map(Box::new),
            ..Annotated::new(event, sent.memo, sent.metadata)
        })
    }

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

/// A change to an account's webhook endpoint. Like a [`crate::Request`], it carries its idempotency key and is safe
/// to resend.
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
    /// Creates the endpoint, or changes its URL and keeps its filter. A new endpoint receives events from now on. A
    /// stopped one also receives those that it missed. A header is kept for the same URL, and another URL needs
    /// [`Self::with_header`].
    #[must_use]
    pub fn set(account: AccountId, url: impl Into<String>) -> Self {
        Self::setting(account, url.into(), None)
    }

    /// Like [`Self::set`], with a filter. Postings can delay a busy account's other events.
    #[must_use]
    pub fn set_for(account: AccountId, url: impl Into<String>, filter: EventFilter) -> Self {
        Self::setting(account, url.into(), Some(filter))
    }

    /// Like [`Self::set_for`], with a header for every delivery, such as `("Authorization", "Bearer …")`.
    /// The value is stored encrypted and never returned.
    #[must_use]
    pub fn set_with_header(
        account: AccountId,
        url: impl Into<String>,
        filter: EventFilter,
        header: (&str, &str),
    ) -> Self {
        Self::set_for(account, url, filter).with_header(Some(header))
    }

    /// Makes a request that sets the endpoint replace its header, or remove it with `None`.
    #[must_use]
    pub fn with_header(mut self, header: Option<(&str, &str)>) -> Self {
        if let Wanted::Set(message) = &mut self.wanted {
            message.clear_header = header.is_none();
            message.header = header.map(|(name, value)| v1::EndpointHeader {
                name: name.to_owned(),
                value: value.to_owned(),
            });
        }
        self
    }

    fn setting(account: AccountId, url: String, filter: Option<EventFilter>) -> Self {
        Self::fresh(Wanted::Set(v1::SetEndpointRequest {
            account: account_name(account),
            url,
            without_postings: filter == Some(EventFilter::WithoutPostings),
            clear_filter: filter == Some(EventFilter::All),
            ..Default::default()
        }))
    }

    /// Stops webhook deliveries.
    #[must_use]
    pub fn stop(account: AccountId) -> Self {
        let account = account_name(account);
        Self::fresh(Wanted::Stop(v1::StopEndpointRequest { account, ..Default::default() }))
    }

    /// Rotates the endpoint's keys. The previous keys stay in use for 24 hours.
    #[must_use]
    pub fn rotate(account: AccountId) -> Self {
        let account = account_name(account);
        let message =
            v1::RotateEndpointSecretRequest { account, keep_old_keys: true, ..Default::default() };
        Self::fresh(Wanted::Rotate(message))
    }

    /// Rotates the endpoint's keys, and retires all earlier ones at once.
    #[must_use]
    pub fn revoke_keys(account: AccountId) -> Self {
        Self::fresh(Wanted::Rotate(v1::RotateEndpointSecretRequest {
            account: account_name(account),
            revoke_old_keys: true,
            ..Default::default()
        }))
    }

    /// Redelivers the events after `after`, or all events.
    #[must_use]
    pub fn replay(account: AccountId, after: Option<EventId>) -> Self {
        let (account, after) = (account_name(account), named(after));
        Self::fresh(Wanted::Replay(v1::ReplayEventsRequest {
            all: after.is_empty(),
            account,
            after,
            ..Default::default()
        }))
    }

    /// Sets the idempotency key: 1 to 255 bytes, preferably a UUIDv7.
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

/// The state of a webhook endpoint.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EndpointState {
    /// Events are delivered.
    On,
    /// Deliveries were stopped through the API.
    Off,
    /// Deliveries stopped because the receiver returned 410 Gone.
    Gone,
}

/// One delivery attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Delivery {
    /// The event.
    pub event: EventId,
    /// When the result was recorded, in log time.
    pub at: Time,
    /// The attempt's number, from 1.
    pub tries: u32,
    /// The response's HTTP status, or 0 if there was no response.
    pub status: u32,
    /// Whether the event failed and will not be retried.
    pub is_given_up: bool,
}

/// An event that awaits a retry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Retry {
    /// The event.
    pub event: EventId,
    /// The number of attempts so far.
    pub tries: u32,
    /// The time of the next attempt, in log time.
    pub next: Time,
}

/// An account's webhook endpoint.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Endpoint {
    /// The account.
    pub account: AccountId,
    /// The receiver's URL.
    pub url: String,
    /// Whether events are delivered.
    pub state: EndpointState,
    /// Which events are delivered.
    pub filter: EventFilter,
    /// The retry queue, at most 128 events. New events wait while it is full.
    pub retries: Vec<Retry>,
    /// The latest 32 delivery attempts, oldest first.
    pub deliveries: Vec<Delivery>,
    /// The log position of this read.
    pub position: Position,
}

/// The keys that verify and decrypt an endpoint's webhooks.
#[derive(Clone, PartialEq, Eq)]
pub struct EndpointSecret {
    /// Standard Webhooks secrets, `whsec_…`. After a rotation the previous one is left out.
    pub signing: Vec<String>,
    /// AES-256-GCM keys in base64, newest first. For 24 hours after a rotation there are two, and the older one
    /// encrypts.
    pub sealing: Vec<String>,
}

impl std::fmt::Debug for EndpointSecret {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("EndpointSecret(hidden)")
    }
}

impl Endpoint {
    pub(crate) fn read(endpoint: &v1::Endpoint) -> Option<Self> {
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
    /// Changes a webhook endpoint. Retries until the outcome is known or the time-out passes.
    ///
    /// # Errors
    /// A rejection or a failure. After [`Error::Unknown`], send the same request again.
    pub async fn change_endpoint(&self, request: &EndpointRequest) -> Result<Posted, Error> {
        let call = match &request.wanted {
            Wanted::Set(message) => Call::of(message),
            Wanted::Stop(message) => Call::of(message),
            Wanted::Rotate(message) => Call::of(message),
            Wanted::Replay(message) => Call::of(message),
        };
        self.write(call).await
    }

    /// Lists up to `limit` (1 to 1,000) of an account's events, oldest first, starting after `after` or from the
    /// first.
    ///
    /// # Errors
    /// [`Error::Rejected`] with `ACCOUNT_NOT_FOUND` when there is no such account, or the failure of the call.
    pub async fn events(
        &self,
        account: AccountId,
        after: Option<EventId>,
        limit: u32,
    ) -> Result<Vec<Event>, Error> {
        self.events_of(account, after, (EventFilter::All, limit)).await
    }

    /// Like [`Self::events`], with a filter.
    ///
    /// # Errors
    /// As [`Self::events`].
    pub async fn events_of(
        &self,
        account: AccountId,
        after: Option<EventId>,
        (filter, limit): (EventFilter, u32),
    ) -> Result<Vec<Event>, Error> {
        let events = self.annotated_events(account, after, (filter, limit)).await?;
        Ok(events.into_iter().map(|event| event.value).collect())
    }

    /// Like [`Self::events_of`], with memos and metadata.
    ///
    /// # Errors
    /// As [`Self::events`].
    pub async fn annotated_events(
        &self,
        account: AccountId,
        after: Option<EventId>,
        (filter, limit): (EventFilter, u32),
    ) -> Result<Vec<Annotated<Event>>, Error> {
        let without_postings = filter == EventFilter::WithoutPostings;
        let page_size = i32::try_from(limit).unwrap_or(i32::MAX);
        let (parent, after) = (account_name(account), named(after));
        let request =
            v1::ListEventsRequest { parent, after, page_size, stale_ok: false, without_postings };
        let page = self.read(request).await?;
        page.events.into_iter().map(Event::read_annotated).collect()
    }

    /// Streams an account's events, starting after `after` or from the first. If the stream breaks, call again with
    /// the last event received to resume without a gap.
    ///
    /// # Errors
    /// As [`Self::events`].
    pub async fn watch_events(
        &self,
        account: AccountId,
        after: Option<EventId>,
    ) -> Result<impl Stream<Item = Result<Event, Error>> + Send + use<>, Error> {
        Ok(self.watch_annotated_events(account, after).await?.map_ok(|event| event.value))
    }

    /// Like [`Self::watch_events`], with memos and metadata.
    ///
    /// # Errors
    /// As [`Self::events`].
    pub async fn watch_annotated_events(
        &self,
        account: AccountId,
        after: Option<EventId>,
    ) -> Result<impl Stream<Item = Result<Annotated<Event>, Error>> + Send + use<>, Error> {
        let (parent, after) = (account_name(account), named(after));
        let request = v1::WatchEventsRequest { parent, after, without_postings: false };
        let told = self.once(|| self.stream(tonic::Request::new(request.clone()))).await?;
        let failed = |status: Status| Error::of_status(&status);
        Ok(told.map_err(failed).and_then(|event| std::future::ready(Event::read_annotated(event))))
    }

    /// Returns an account's webhook endpoint and its latest deliveries.
    ///
    /// # Errors
    /// [`Error::Rejected`] with `ORDER_NOT_FOUND` when the account has no endpoint, or the failure of the call.
    pub async fn endpoint(
        &self,
        account: AccountId,
        freshness: Freshness,
    ) -> Result<Endpoint, Error> {
        Ok(self.endpoint_details(account, freshness).await?.endpoint)
    }

    /// Like [`Self::endpoint`], with the reason for each failed delivery, the header's name and any pause.
    ///
    /// # Errors
    /// As [`Self::endpoint`].
    pub async fn endpoint_details(
        &self,
        account: AccountId,
        freshness: Freshness,
    ) -> Result<EndpointDetails, Error> {
        let (account, stale_ok) = (account_name(account), freshness.stale_ok());
        let request = v1::GetEndpointRequest { account, stale_ok };
        let answer = self.read(request).await?;
        EndpointDetails::read(&answer).ok_or(Error::Unreadable("endpoint"))
    }

    /// Returns an endpoint's signing secrets and encryption keys.
    ///
    /// # Errors
    /// As [`Self::endpoint`].
    pub async fn endpoint_secret(&self, account: AccountId) -> Result<EndpointSecret, Error> {
        let request = v1::GetEndpointSecretRequest { account: account_name(account) };
        let answer = self.read(request).await?;
        let v1::EndpointSecret { signing_secrets: signing, sealing_keys: sealing } = answer;
        Ok(EndpointSecret { signing, sealing })
    }
}
