//! The client: one connection to a gateway, and the calls that send requests over it.

use std::time::Duration;

use ledger::TenantId;
use prost::Message;
use tonic::service::interceptor::InterceptedService;
use tonic::transport::{Channel, Endpoint};
use tonic::{Response, Status};
use wire::convert::Refusal;
use wire::limits::{BATCH_REQUESTS_MAX, DEADLINE_DEFAULT, MESSAGE_BYTES_MAX};
use wire::proto::v1;
use wire::proto::v1::admin_client::AdminClient;
use wire::proto::v1::bills_client::BillsClient;
use wire::proto::v1::bookmarks_client::BookmarksClient;
use wire::proto::v1::charges_client::ChargesClient;
use wire::proto::v1::clock_client::ClockClient;
use wire::proto::v1::customers_client::CustomersClient;
use wire::proto::v1::directory_client::DirectoryClient;
use wire::proto::v1::envelopes_client::EnvelopesClient;
use wire::proto::v1::events_client::EventsClient;
use wire::proto::v1::offers_client::OffersClient;
use wire::proto::v1::repayments_client::RepaymentsClient;
use wire::proto::v1::request::Command;
use wire::status;

use crate::credentials::{Credentials, PaymentsApi, Transport};
use crate::error::Error;
use crate::passwords::PaymentPassword;
use crate::posted::Posted;
use crate::request::Request;
use crate::retry::Attempts;
use crate::session::Session;
use crate::tls::Tls;

/// The connect timeout.
const CONNECT_MAX: Duration = Duration::from_secs(5);

/// The HTTP/2 keep-alive interval and timeout. Together they detect a dead server within a call's
/// default timeout.
const PING_EVERY: Duration = Duration::from_secs(3);
const PING_MAX: Duration = Duration::from_secs(3);

/// The HTTP/2 receive window: room for a few responses of the maximum size.
const WINDOW_BYTES: u32 = 8 << 20;

/// A connection to a gateway. Clones share it; calls may overlap.
#[derive(Clone, Debug)]
pub struct Client {
    channel: Channel,
    credentials: Credentials,
    inner: PaymentsApi,
    timeout: Duration,
    pub(crate) password: PaymentPassword,
}

impl Client {
    /// Connects to a gateway, such as `http://127.0.0.1:7100`.
    ///
    /// # Errors
    /// [`Error::NotConnected`].
    pub async fn connect(endpoint: impl Into<String>) -> Result<Self, Error> {
        Self::connected(by_scheme(endpoint.into())?).await
    }

    /// Connects to an `https://…` endpoint. The server's certificate must be valid for the endpoint's host.
    ///
    /// # Errors
    /// [`Error::NotConnected`]. The message says so if either side rejected the other's certificate.
    pub async fn connect_tls(endpoint: impl Into<String>, tls: Tls) -> Result<Self, Error> {
        let endpoint = to(endpoint.into())?.tls_config(tls.into_config());
        Self::connected(endpoint.map_err(|error| not_connected(&error))?).await
    }

    async fn connected(endpoint: Endpoint) -> Result<Self, Error> {
        let channel = endpoint.connect().await.map_err(|error| not_connected(&error))?;
        Ok(Self::over(channel))
    }

    /// Creates a client that connects on first use, and reconnects when the connection breaks.
    ///
    /// # Errors
    /// [`Error::NotConnected`] if the endpoint is not a valid URI.
    pub fn connect_lazy(endpoint: impl Into<String>) -> Result<Self, Error> {
        Ok(Self::over(by_scheme(endpoint.into())?.connect_lazy()))
    }

    /// Like [`Client::connect_lazy`], with TLS as in [`Client::connect_tls`].
    ///
    /// # Errors
    /// [`Error::NotConnected`] if the endpoint is not a valid URI.
    pub fn connect_lazy_tls(endpoint: impl Into<String>, tls: Tls) -> Result<Self, Error> {
        let endpoint = to(endpoint.into())?.tls_config(tls.into_config());
        Ok(Self::over(endpoint.map_err(|error| not_connected(&error))?.connect_lazy()))
    }

    /// Creates a client on an existing channel.
    #[must_use]
    pub fn over(channel: Channel) -> Self {
        let credentials = Credentials::default();
        let inner = credentials.over(channel.clone());
        Self {
            channel,
            credentials,
            inner,
            timeout: DEADLINE_DEFAULT,
            password: PaymentPassword::default(),
        }
    }

    /// Sends this API key (`pk_…`), customer session (`pcs_…`) or merchant key (`pmk_…`) with every call.
    ///
    /// A session can read its own wallet, pay with [`Client::pay`], and use the customer's envelopes, offers, cards, credit,
    /// score and service orders. A merchant key can use its merchant's charges, refunds, service orders, bills and webhook.
    /// Other calls get `PERMISSION_DENIED`. Among them are transfers, holds, [`Client::send_batch`], [`Client::session`],
    /// [`Client::watch_events`] and [`Client::alias`].
    ///
    /// # Errors
    /// [`Error::Refused`] if the key is malformed.
    pub fn with_api_key(mut self, key: &str) -> Result<Self, Error> {
        self.credentials.set_key(key)?;
        self.inner = self.credentials.over(self.channel.clone());
        Ok(self)
    }

    /// Acts on behalf of a tenant. An operator key can act for any tenant.
    #[must_use]
    pub fn for_tenant(mut self, tenant: TenantId) -> Self {
        self.credentials.set_tenant(tenant);
        self.inner = self.credentials.over(self.channel.clone());
        self
    }

    /// Sends proof of the payer's identity with every call. After `RISK_CHALLENGED`, resend the request with this
    /// client and the same idempotency key.
    ///
    /// # Errors
    /// [`Error::Refused`] if the proof is not a valid header value.
    pub fn with_proof(mut self, proof: &str) -> Result<Self, Error> {
        self.credentials.set_proof(proof)?;
        self.inner = self.credentials.over(self.channel.clone());
        Ok(self)
    }

    /// Gives a reason for every privileged call of this client. The audit log records it.
    ///
    /// # Errors
    /// [`Error::Refused`] unless the reason is one line of at most 256 bytes.
    pub fn with_reason(mut self, reason: &str) -> Result<Self, Error> {
        let header = wire::audit_log::reason_header(reason);
        self.credentials.reason =
            Some(header.map_err(|why| Error::of_status(&status::refusal(&why)))?);
        self.inner = self.credentials.over(self.channel.clone());
        Ok(self)
    }

    /// Sets the timeout of each call, including its retries. The default is 10 s.
    #[must_use]
    pub fn with_timeout(mut self, timeout: Duration) -> Self {
        self.timeout = timeout;
        self
    }

    /// Sends a request. Retries retryable failures with the same idempotency key, up to 20 times, until the outcome is
    /// known or the timeout passes.
    ///
    /// # Errors
    /// A rejection, refusal or failure. After [`Error::Unknown`], send the same request again.
    pub async fn send(&self, request: &Request) -> Result<Posted, Error> {
        self.insist(|left| self.attempt(request, left)).await
    }

    /// Retries an idempotent call until its outcome is known or the timeout passes.
    pub(crate) async fn insist<F>(&self, attempt: impl Fn(Duration) -> F) -> Result<Posted, Error>
    where
        F: Future<Output = Result<Response<v1::Posted>, Status>>,
    {
        self.insist_and_read(attempt, |posted| Posted::read(&posted)).await
    }

    /// [`Self::insist`] for a call with another response.
    pub(crate) async fn insist_and_read<F, M, T>(
        &self,
        attempt: impl Fn(Duration) -> F,
        read: impl Fn(M) -> Result<T, Error>,
    ) -> Result<T, Error>
    where
        F: Future<Output = Result<Response<M>, Status>>,
    {
        let mut attempts = Attempts::new(self.timeout);
        let mut unknown_before = false;
        loop {
            let error = match attempt(attempts.left()).await {
                Ok(answer) => match read(answer.into_inner()) {
                    Ok(posted) => return Ok(posted),
                    Err(error) => error,
                },
                Err(status) => Error::of_status(&status),
            };
            let error = if unknown_before { error.after_unknown() } else { error };
            unknown_before = error.is_unknown();
            if !attempts.again(&error).await {
                return Err(error);
            }
        }
    }

    /// Sends 1 to 8,192 independent requests; the batch is not atomic. Returns one result per request, in order.
    /// Retries like [`Client::send`].
    pub async fn send_batch(&self, requests: &[Request]) -> Vec<Result<Posted, Error>> {
        let message = batch(requests.iter());
        if let Err(refused) = check_size(requests.len(), message.encoded_len()) {
            return vec![Err(refused); requests.len()];
        }
        let attempt = |places: &[usize], left: Duration| {
            let message = batch(places.iter().filter_map(|place| requests.get(*place)));
            let mut inner = self.inner.clone();
            async move {
                let count = message.requests.len();
                let answer = inner.submit_batch(timed(message, left)).await;
                each_of(count, answer.map(|answer| answer.into_inner().outcomes))
            }
        };
        self.insist_on_each(requests.len(), attempt).await
    }

    /// Sends `count` idempotent requests, and resends those with a retryable error until the
    /// timeout passes. `attempt` gets the indexes of the requests to send.
    pub(crate) async fn insist_on_each<F>(
        &self,
        count: usize,
        attempt: impl Fn(&[usize], Duration) -> F,
    ) -> Vec<Result<Posted, Error>>
    where
        F: Future<Output = Vec<Result<Posted, Error>>>,
    {
        let mut attempts = Attempts::new(self.timeout);
        let mut results: Vec<Option<Result<Posted, Error>>> = vec![None; count];
        loop {
            let open: Vec<usize> = places_to_send(&results);
            let answers = attempt(&open, attempts.left()).await;
            for (place, answer) in open.iter().zip(answers) {
                if let Some(result) = results.get_mut(*place) {
                    *result = Some(after(result.as_ref(), answer));
                }
            }
            let error = first_retryable(&results);
            let goes_on = match &error {
                Some(error) => attempts.again(error).await,
                None => false,
            };
            if !goes_on {
                let unanswered = || Error::Unknown { message: "no answer came".to_owned() };
                let results = results.into_iter();
                return results.map(|result| result.unwrap_or_else(|| Err(unanswered()))).collect();
            }
        }
    }

    /// Opens a session: a stream that can have many frames of requests in flight.
    #[must_use]
    pub fn session(&self) -> Session {
        Session::over(self.inner.clone(), self.timeout)
    }

    /// The connection with this client's credentials, for any generated service client.
    pub(crate) fn transport(&self) -> Transport {
        InterceptedService::new(self.channel.clone(), self.credentials.clone())
    }

    pub(crate) fn admin(&self) -> AdminClient<Transport> {
        AdminClient::new(self.transport()).max_decoding_message_size(MESSAGE_BYTES_MAX)
    }

    pub(crate) fn envelopes_api(&self) -> EnvelopesClient<Transport> {
        EnvelopesClient::new(self.transport())
    }

    pub(crate) fn offers_api(&self) -> OffersClient<Transport> {
        OffersClient::new(self.transport())
    }

    pub(crate) fn repayments_api(&self) -> RepaymentsClient<Transport> {
        RepaymentsClient::new(self.transport())
    }

    pub(crate) fn charges_api(&self) -> ChargesClient<Transport> {
        ChargesClient::new(self.transport())
    }

    pub(crate) fn customers_api(&self) -> CustomersClient<Transport> {
        CustomersClient::new(self.transport())
    }

    pub(crate) fn bills_api(&self) -> BillsClient<Transport> {
        BillsClient::new(self.transport())
    }

    pub(crate) fn events_api(&self) -> EventsClient<Transport> {
        EventsClient::new(self.transport())
    }

    pub(crate) fn directory_api(&self) -> DirectoryClient<Transport> {
        DirectoryClient::new(self.transport()).max_decoding_message_size(MESSAGE_BYTES_MAX)
    }

    pub(crate) fn clock_api(&self) -> ClockClient<Transport> {
        ClockClient::new(self.transport())
    }

    pub(crate) fn bookmarks_api(&self) -> BookmarksClient<Transport> {
        BookmarksClient::new(self.transport())
    }

    pub(crate) fn inner(&self) -> PaymentsApi {
        self.inner.clone()
    }

    pub(crate) const fn timeout(&self) -> Duration {
        self.timeout
    }

    async fn attempt(
        &self,
        request: &Request,
        left: Duration,
    ) -> Result<Response<v1::Posted>, Status> {
        let mut inner = self.inner.clone();
        match request.command() {
            Command::Transfer(message) => inner.transfer(timed(message, left)).await,
            Command::MultiTransfer(message) => inner.multi_transfer(timed(message, left)).await,
            Command::ReverseTransfer(message) => inner.reverse_transfer(timed(message, left)).await,
            Command::PlaceHold(message) => inner.place_hold(timed(message, left)).await,
            Command::PostHold(message) => inner.post_hold(timed(message, left)).await,
            Command::VoidHold(message) => inner.void_hold(timed(message, left)).await,
            Command::OpenAccount(message) => inner.open_account(timed(message, left)).await,
            Command::FreezeAccount(message) => inner.freeze_account(timed(message, left)).await,
            Command::UnfreezeAccount(message) => inner.unfreeze_account(timed(message, left)).await,
            Command::CloseAccount(message) => inner.close_account(timed(message, left)).await,
            Command::ClaimEnvelope(message) => {
                self.envelopes_api().claim_envelope(timed(message, left)).await
            }
            Command::AcceptOffer(message) => {
                self.offers_api().accept_offer(timed(message, left)).await
            }
            Command::ReturnOffer(message) => {
                self.offers_api().return_offer(timed(message, left)).await
            }
        }
    }
}

/// One result for each of `count` requests, even if the call failed or the response is malformed.
pub(crate) fn each_of(
    count: usize,
    answer: Result<Vec<v1::Outcome>, Status>,
) -> Vec<Result<Posted, Error>> {
    match answer {
        Ok(outcomes) if outcomes.len() == count => {
            outcomes.iter().map(Posted::of_outcome).collect()
        }
        Ok(_) => {
            let message = "the response has the wrong number of outcomes".to_owned();
            vec![Err(Error::Unknown { message }); count]
        }
        Err(status) => vec![Err(Error::of_status(&status)); count],
    }
}

fn batch<'a>(requests: impl Iterator<Item = &'a Request>) -> v1::SubmitBatchRequest {
    v1::SubmitBatchRequest { requests: requests.map(Request::message).collect() }
}

/// Checks that a batch is within the gateway's limits on requests and bytes.
///
/// # Errors
/// The same [`Error::Refused`] that the gateway would return.
pub(crate) fn check_size(requests: usize, bytes: usize) -> Result<(), Error> {
    // Leave room for a frame's id and timeout.
    let fits = bytes.saturating_add(64) <= MESSAGE_BYTES_MAX;
    if fits && (1..=BATCH_REQUESTS_MAX).contains(&requests) {
        return Ok(());
    }
    Err(Error::of_status(&status::refusal(&Refusal::BatchTooLarge(requests))))
}

/// A request with a gRPC deadline.
pub(crate) fn timed<T>(message: T, left: Duration) -> tonic::Request<T> {
    let mut request = tonic::Request::new(message);
    request.set_timeout(left);
    request
}

/// Combines a retry's result with the previous one. An unknown outcome stays unknown until the
/// ledger answers.
fn after(
    before: Option<&Result<Posted, Error>>,
    now: Result<Posted, Error>,
) -> Result<Posted, Error> {
    match before {
        Some(Err(Error::Unknown { .. })) => now.map_err(Error::after_unknown),
        Some(_) | None => now,
    }
}

/// The indexes of the requests that are unsent, or that need a retry.
fn places_to_send(results: &[Option<Result<Posted, Error>>]) -> Vec<usize> {
    let open = |result: &Option<Result<Posted, Error>>| match result {
        None => true,
        Some(Ok(_)) => false,
        Some(Err(error)) => error.is_retryable(),
    };
    let places = results.iter().enumerate().filter(|(_, result)| open(result));
    places.map(|(place, _)| place).collect()
}

/// The retryable error with the shortest requested delay.
fn first_retryable(results: &[Option<Result<Posted, Error>>]) -> Option<Error> {
    let errors = results.iter().filter_map(|result| result.as_ref()?.as_ref().err());
    errors.filter(|error| error.is_retryable()).min_by_key(|error| error.retry_after()).cloned()
}

fn to(endpoint: String) -> Result<Endpoint, Error> {
    let endpoint = Endpoint::from_shared(endpoint).map_err(|error| not_connected(&error))?;
    Ok(endpoint
        .connect_timeout(CONNECT_MAX)
        .tcp_nodelay(true)
        .http2_keep_alive_interval(PING_EVERY)
        .keep_alive_timeout(PING_MAX)
        .keep_alive_while_idle(true)
        .initial_stream_window_size(WINDOW_BYTES)
        .initial_connection_window_size(WINDOW_BYTES))
}

/// An endpoint that trusts the system's certificate authorities if its scheme is `https`.
fn by_scheme(endpoint: String) -> Result<Endpoint, Error> {
    let endpoint = to(endpoint)?;
    if endpoint.uri().scheme_str() != Some("https") {
        return Ok(endpoint);
    }
    endpoint.tls_config(Tls::system_roots().into_config()).map_err(|error| not_connected(&error))
}

fn not_connected(error: &tonic::transport::Error) -> Error {
    let mut message = error.to_string();
    let mut source = std::error::Error::source(error);
    while let Some(why) = source {
        message = format!("{message}: {why}");
        source = why.source();
    }
    Error::NotConnected { message }
}
