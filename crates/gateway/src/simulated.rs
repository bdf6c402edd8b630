//! A gateway for the simulator: the real services, router and links, without listeners.

use std::future::Future;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use access::{MacKey, Token};
use futures::stream::BoxStream;
use futures::{FutureExt, Stream, StreamExt};
use ledger::{AccountId, Request, Signature, Signed, TenantId, Time};
use prost::Message;
use runtime::Instant;
use tokio::sync::watch;
use tonic::Status;
use wire::Reply;
use wire::proto::v1::{SessionRequest, SessionResponse};
use wire::session::Frame;
use wire::strict::Incoming;

use crate::api::Api;
use crate::auth::SignedCall;
use crate::dial::Dial;
use crate::meter::Vitals;
use crate::services::payments::PaymentCodes;
use crate::session;
use crate::setup::Setup;
use crate::write::Finished;

/// A gateway without listeners. Every caller is the operator.
#[derive(Debug)]
pub struct Edge {
    /// Implements the gRPC services. Call them within the gateway's simulated process.
    pub api: Arc<Api>,
    vitals: Vitals,
    /// One drain signal for each session. A shared channel would wake them in an order that the
    /// seed does not control.
    sessions: Mutex<Vec<watch::Sender<bool>>>,
}

impl Edge {
    /// Starts a gateway in the current simulated process.
    ///
    /// # Panics
    /// Outside a simulation.
    #[must_use]
    pub fn begin(setup: Setup, dial: &Arc<dyn Dial>) -> Self {
        let vitals = setup.vitals();
        let api = setup.start(dial, &mut |task| drop(runtime::spawn(task)));
        Self { api, vitals, sessions: Mutex::default() }
    }

    /// Opens a session in the current simulated process.
    ///
    /// # Panics
    /// Outside a simulation.
    pub fn session(
        &self,
        frames: impl Stream<Item = Result<SessionRequest, Status>> + Send + Unpin + 'static,
    ) -> BoxStream<'static, Result<SessionResponse, Status>> {
        let grant =
            self.api.access.grant(None, None).expect("without keys every caller is admitted");
        let (drain, draining) = watch::channel(false);
        let mut sessions = self.sessions();
        sessions.retain(|session| !session.is_closed());
        sessions.push(drain);
        drop(sessions);
        let frames = frames.map(|frame| Ok::<_, Status>(Frame::read(&frame?.encode_to_vec())?));
        let answers = session::open(&self.api, grant, None, frames, draining);
        answers.map(|answer| answer.map(|answer| over_the_wire(&answer))).boxed()
    }

    /// Refuses new requests. Sessions answer those in flight, and end.
    pub fn drain(&self) {
        self.api.drain();
        for session in &*self.sessions() {
            session.send_replace(true);
        }
    }

    /// Sends one call's requests. Yields their replies in order, or `None` if the gateway stops
    /// first.
    pub fn send(
        &self,
        deadline: Instant,
        requests: Vec<Request>,
    ) -> impl Future<Output = Option<Vec<Reply>>> + Send + use<> {
        let finished = self.api.writer.submit_raw(requests, deadline);
        finished.map(|finished| finished.ok().as_ref().map(Finished::replies))
    }

    #[must_use]
    pub fn requests_in_flight(&self) -> usize {
        self.vitals.budget.requests_taken()
    }

    fn sessions(&self) -> MutexGuard<'_, Vec<watch::Sender<bool>>> {
        // A panic cannot leave the list inconsistent, so poisoning is ignored.
        self.sessions.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A payment code of the default tenant. The API's own codes last a minute, which is longer than most runs.
#[must_use]
pub fn payment_code(secret: &MacKey, payer: AccountId, until: Time) -> String {
    PaymentCodes(&secret.clone().into()).write(TenantId::default(), payer, until, "")
}

/// The extension that a listener gives a call once it has verified its device signature.
#[must_use]
pub fn signed_call(signed: Signed) -> SignedCall {
    SignedCall(Arc::new(Signature::Verified(signed)))
}

/// Whether a gateway admits a session. Its wall clock and its rate limits are not simulated, so the caller gives the time.
///
/// # Errors
/// If the gateway must read, and cannot.
pub async fn admits(
    api: &Api,
    token: &Token,
    now: Time,
    deadline: Instant,
) -> Result<bool, Status> {
    Ok(api.rights(token, now, deadline).await?.is_some())
}

/// Encodes a message and decodes it as the receiver's type.
fn over_the_wire<T: Message + Default>(sent: &impl Message) -> T {
    T::decode(sent.encode_to_vec().as_slice()).expect("both sides have the same protobuf")
}
