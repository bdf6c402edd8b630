//! The client: its gateways and credentials, and the calls that send requests.

use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use ledger::TenantId;
use prost::Message;
use tonic::service::interceptor::InterceptedService;
use tonic::transport::Channel;
use wire::convert::{HEADER_ALIASES_MAX, Refusal};
use wire::limits::{BATCH_REQUESTS_MAX, DEADLINE_DEFAULT, MESSAGE_BYTES_MAX};
use wire::proto::v1;
use wire::status;

use crate::call::Call;
use crate::credentials::{Credentials, Transport};
use crate::device_keys::Device;
use crate::dial::AnyGateway;
use crate::error::Error;
use crate::gateways::Gateways;
use crate::gathering::Gathering;
use crate::passwords::PaymentPassword;
use crate::posted::Posted;
use crate::request::Request;
use crate::resolved_aliases::ResolvedAliases;
use crate::session::Session;
use crate::tls::Tls;
use crate::unanswered::{Guard, Unanswered};

/// A connection to a cluster, through one gateway or several. Clones share it; calls may overlap.
#[derive(Clone, Debug)]
pub struct Client {
    gateways: Arc<Gateways>,
    credentials: Credentials,
    gathering: Arc<Gathering>,
    timeout: Duration,
    allows_plaintext: bool,
    pub(crate) password: PaymentPassword,
    pub(crate) device: Option<Arc<Device>>,
    pub(crate) unanswered: Arc<Unanswered>,
    pub(crate) guard: Option<Guard>,
    pub(crate) resolved: Arc<ResolvedAliases>,
}

impl Client {
    /// Connects to a gateway, such as `http://127.0.0.1:7100`, or to one of several that are separated by commas. The client
    /// stays with a gateway until that fails, and then moves to the next.
    ///
    /// # Errors
    /// [`Error::NotConnected`] if no gateway accepts a connection.
    pub async fn connect(endpoint: impl Into<String>) -> Result<Self, Error> {
        let urls = endpoint.into();
        Gateways::connect(&urls, None).await.map(Self::through)
    }

    /// Like [`Client::connect`], for `https://…` endpoints. A server's certificate must be valid for its endpoint's host.
    ///
    /// # Errors
    /// [`Error::NotConnected`]. The message says so if either side rejected the other's certificate.
    pub async fn connect_tls(endpoint: impl Into<String>, tls: Tls) -> Result<Self, Error> {
        let urls = endpoint.into();
        Gateways::connect(&urls, Some(&tls)).await.map(Self::through)
    }

    /// Creates a client that connects on first use, and reconnects when the connection breaks.
    ///
    /// # Errors
    /// [`Error::NotConnected`] if an endpoint is not a valid URI.
    pub fn connect_lazy(endpoint: impl Into<String>) -> Result<Self, Error> {
        Gateways::lazy(&endpoint.into(), None).map(Self::through)
    }

    /// Like [`Client::connect_lazy`], with TLS as in [`Client::connect_tls`].
    ///
    /// # Errors
    /// [`Error::NotConnected`] if an endpoint is not a valid URI.
    pub fn connect_lazy_tls(endpoint: impl Into<String>, tls: Tls) -> Result<Self, Error> {
        Gateways::lazy(&endpoint.into(), Some(tls).as_ref()).map(Self::through)
    }

    /// Creates a client on an existing channel. It cannot see the channel reconnect, so it asks the gateway before every
    /// request that an older one would misread.
    #[must_use]
    pub fn over(channel: Channel) -> Self {
        Self::through(Gateways::over(channel))
    }

    fn through(gateways: Gateways) -> Self {
        Self {
            gateways: Arc::new(gateways),
            credentials: Credentials::default(),
            gathering: Arc::default(),
            timeout: DEADLINE_DEFAULT,
            allows_plaintext: false,
            password: PaymentPassword::default(),
            device: None,
            unanswered: Arc::default(),
            guard: None,
            resolved: Arc::default(),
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
    /// [`Error::Refused`] if the key is malformed, or would leave this machine without TLS.
    pub fn with_api_key(mut self, key: &str) -> Result<Self, Error> {
        if let Some(url) = self.gateways.exposed.as_ref().filter(|_| !self.allows_plaintext) {
            let why = format!(
                "{url} would get the key without TLS; use https://, or call `with_plaintext` first"
            );
            return Err(Error::of_status(&status::refusal(&Refusal::field("endpoint", why))));
        }
        self.credentials_mut().set_key(key)?;
        Ok(self)
    }

    /// Lets [`Client::with_api_key`] send a key to another machine without TLS, as in a network that encrypts by itself.
    #[must_use]
    pub const fn with_plaintext(mut self) -> Self {
        self.allows_plaintext = true;
        self
    }

    /// Acts on behalf of a tenant. An operator key can act for any tenant.
    #[must_use]
    pub fn for_tenant(mut self, tenant: TenantId) -> Self {
        self.credentials_mut().set_tenant(tenant);
        self
    }

    /// Sends proof of the payer's identity with every call. After `RISK_CHALLENGED`, resend the request with this
    /// client and the same idempotency key.
    ///
    /// # Errors
    /// [`Error::Refused`] if the proof is not a valid header value.
    pub fn with_proof(mut self, proof: &str) -> Result<Self, Error> {
        self.credentials_mut().set_proof(proof)?;
        Ok(self)
    }

    /// Gives a reason for every privileged call of this client. The audit log records it.
    ///
    /// # Errors
    /// [`Error::Refused`] unless the reason is one line of at most 256 bytes.
    pub fn with_reason(mut self, reason: &str) -> Result<Self, Error> {
        let header = wire::audit_log::reason_header(reason);
        self.credentials_mut().reason =
            Some(header.map_err(|why| Error::of_status(&status::refusal(&why)))?);
        Ok(self)
    }

    /// Tells the gateway which aliases the ids in this client's requests came from, so that a retry pays once although one of them
    /// has moved. They count as if [`Client::alias`] had looked them up. A name that is no alias is left out.
    #[must_use]
    pub fn with_aliases<'a>(
        mut self,
        aliases: impl IntoIterator<Item = (&'a str, ledger::AccountId)>,
    ) -> Self {
        self.resolved = Arc::new(self.resolved.copy());
        aliases.into_iter().for_each(|(name, account)| self.resolved.remember(name, account));
        self
    }

    /// Asks `guard` before a single payment is sent, for a program that remembers its payments across runs. The guard gets a
    /// fingerprint of the request without its key, and stops the payment by returning the [key](Error::earlier_key) of an earlier
    /// one. It sees no batch, session or presigned request, and no request with a payment password, which a fingerprint could reveal.
    #[must_use]
    pub fn with_payment_guard(
        mut self,
        guard: impl Fn(u64) -> Option<String> + Send + Sync + 'static,
    ) -> Self {
        self.guard = Some(Guard(Arc::new(guard)));
        self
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
        let Some(signed) = request.signature() else { return self.write(request.call()).await };
        let requests = std::slice::from_ref(request);
        self.unanswered.check_one(&requests)?;
        let mut watch = self.unanswered.watch(requests);
        let result = Box::pin(self.write_signed(signed, |posted| Posted::read(&posted))).await;
        watch.end(std::slice::from_ref(&result));
        result
    }

    /// Sends 1 to 8,192 independent requests; the batch is not atomic. Returns one result per request, in order.
    /// Retries like [`Client::send`]. If the gateways are too old for one request, none is sent.
    pub async fn send_batch(&self, requests: &[Request]) -> Vec<Result<Posted, Error>> {
        let message = batch(requests.iter());
        if let Err(refused) = check_size(requests.len(), message.encoded_len()) {
            return vec![Err(refused); requests.len()];
        }
        if let Err(refusals) = self.unanswered.check(&requests) {
            return refusals.into_iter().map(Err).collect();
        }
        let mut watch = self.unanswered.watch(requests);
        let (mut parts, mut sends) = (vec![(requests, message)], Vec::new());
        // A call can name only so many aliases, and each must be checked for a move.
        while let Some((part, message)) = parts.pop() {
            if part.len() > 1 && self.resolved.named_by(&message).len() > HEADER_ALIASES_MAX {
                let (first, second) = part.split_at(part.len() / 2);
                parts.push((second, batch(second.iter())));
                parts.push((first, batch(first.iter())));
            } else {
                sends.push(self.write_batch(part));
            }
        }
        let results: Vec<_> = join_all(sends).await.into_iter().flatten().collect();
        watch.end(&results);
        results
    }

    async fn write_batch(&self, requests: &[Request]) -> Vec<Result<Posted, Error>> {
        let part = |places: &[usize]| {
            Call::of(&batch(places.iter().filter_map(|place| requests.get(*place))))
        };
        self.write_each(requests.len(), part, |answer| answer.outcomes).await
    }

    /// Opens a session: a stream that can have many frames of requests in flight.
    #[must_use]
    pub fn session(&self) -> Session {
        let (dial, unanswered) = (AnyGateway::of(self.clone()), Arc::clone(&self.unanswered));
        let mut session = Session::start(dial, AnyGateway::destination, self.timeout, unanswered);
        session.resolved = Arc::clone(&self.resolved);
        session
    }

    /// The channel to the gateway at a position, with this client's credentials. It checks no request's additions.
    pub(crate) fn transport(&self, gateway: usize) -> Transport {
        InterceptedService::new(self.gateways.at(gateway).channel.clone(), self.credentials.clone())
    }

    pub(crate) const fn credentials(&self) -> &Credentials {
        &self.credentials
    }

    /// A session keeps the headers that it was opened with, so other credentials need another.
    fn credentials_mut(&mut self) -> &mut Credentials {
        self.gathering = Arc::default();
        &mut self.credentials
    }

    pub(crate) fn gathering(&self) -> &Gathering {
        &self.gathering
    }

    pub(crate) fn gateways(&self) -> &Gateways {
        &self.gateways
    }

    pub(crate) const fn timeout(&self) -> Duration {
        self.timeout
    }
}

fn batch<'a>(requests: impl Iterator<Item = &'a Request>) -> v1::SubmitBatchRequest {
    v1::SubmitBatchRequest { requests: requests.map(Request::message).collect(), reads: Vec::new() }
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
