//! The path of every call that has one request.
//!
//! A request's type names its method ([`Unary`]), so a method of [`Client`] only builds a message and picks a retry rule:
//!
//! - [`Client::write`] retries under the message's idempotency key, and remembers an attempt whose outcome is unknown.
//! - [`Client::read`] repeats a call that is always safe to repeat.
//! - [`Client::write_each`] retries only the unresolved part of a batch.
//! - [`Client::once`] does not retry what a gateway may have seen.
//!
//! A message is encoded once, before its first attempt. tonic sees only bytes, so it is compiled once for all methods.
//! A message with [`Additions`] goes only to a gateway that knows them: see [`crate::compatibility`].

use std::marker::PhantomData;
use std::time::Duration;

use futures::FutureExt;
use prost::Message;
use runtime::Instant;
use tonic::client::Grpc;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::metadata::MetadataValue;
use tonic::{Request, Response, Status, Streaming};
use tonic_prost::ProstCodec;
use wire::additions::Additions;
use wire::convert::ALIASES_HEADER;
use wire::limits::MESSAGE_BYTES_MAX;
use wire::proto::v1;
use wire::session::batched_methods;
use wire::{Encoded, Streamed, Unary};

use crate::client::Client;
use crate::credentials::Transport;
use crate::device_keys::Device;
use crate::error::Error;
use crate::posted::Posted;
use crate::retry::Attempts;
use crate::unanswered::{Payment, Requests, Watch};

/// How long after an attempt's deadline the client gives it up. The gateway's own verdict should come first.
const GRACE: Duration = Duration::from_millis(250);

/// A larger request goes singly, because an oversized frame would end the session for every other call.
const GATHERED_BYTES_MAX: usize = 64 << 10;

/// Without it, an older gateway leaves assets out of lists and audits.
const ASSETS_HEADER: &str = "paycore-assets";

/// An encoded request to a method that answers with `R`.
#[derive(Clone)]
pub(crate) struct Call<R = v1::Posted> {
    path: &'static str,
    message: Encoded,
    additions: Additions,
    response: PhantomData<R>,
}

impl<R> Call<R> {
    pub(crate) fn of<Q: Unary<Response = R>>(request: &Q) -> Self {
        let (message, additions) = (Encoded::of(request), Additions::of(request));
        Self { path: Q::PATH, message, additions, response: PhantomData }
    }

    pub(crate) fn signed(&self, device: &Device) -> v1::SignedRequest {
        device.sign(self.path, &self.message)
    }

    pub(crate) fn payment(&self) -> Option<Payment> {
        Payment::read(self.path, &self.message.encode_to_vec())
    }
}

impl<R> Requests for &Call<R> {
    fn payments(&self) -> Vec<Option<Payment>> {
        vec![self.payment()]
    }
}

impl Client {
    /// Sends a change until its outcome is known or the timeout passes.
    pub(crate) async fn write(&self, call: Call) -> Result<Posted, Error> {
        if batched_methods().contains(&call.path)
            && self.device.is_none()
            && self.credentials().fit_session()
        {
            // Boxed, so that other calls do not carry its state.
            return Box::pin(self.write_gathered(&call)).await;
        }
        self.write_and_read(call, |posted| Posted::read(&posted)).await
    }

    /// [`Self::write`] for a call that may [share a session](crate::gathering).
    async fn write_gathered(&self, call: &Call) -> Result<Posted, Error> {
        let mut watch = self.watch(call)?;
        let attempt = |left| self.gather_or_send(call, left);
        let result = self.write_with(attempt, |outcome| Posted::of_outcome(&outcome)).await;
        watch.end(std::slice::from_ref(&result));
        result
    }

    async fn gather_or_send(
        &self,
        call: &Call,
        left: Duration,
    ) -> Result<Response<v1::Outcome>, Status> {
        let (deadline, (_in_progress, has_company)) =
            (crate::session::after(left), self.gathering().enter());
        if has_company
            && call.message.encoded_len() <= GATHERED_BYTES_MAX
            && self.resolved.header_for(&call.message).is_none()
        {
            let (method, request) = (call.path.to_owned(), call.message.encode_to_vec());
            if let Some(outcome) = self.gather(v1::BatchedCall { method, request }, deadline).await
            {
                return outcome.map(Response::new);
            }
        }
        let left = deadline.saturating_duration_since(Instant::now());
        let answer = self.unary(timed(call.clone(), left)).await?;
        Ok(answer.map(|posted| v1::Outcome { result: Some(v1::outcome::Result::Posted(posted)) }))
    }

    /// Refuses a call that may repeat a payment, and otherwise watches it until it ends.
    fn watch<'a, R>(&self, call: &'a Call<R>) -> Result<Watch<&'a Call<R>>, Error> {
        self.unanswered.check_one(&call)?;
        if let Some(guard) = &self.guard
            && self.password.reveal().is_empty()
        {
            guard.check(call.path, &call.message.encode_to_vec())?;
        }
        Ok(self.unanswered.watch(call))
    }

    /// [`Self::write`] for a call with another result.
    pub(crate) async fn write_and_read<R: Message + Default + Clone, T>(
        &self,
        call: Call<R>,
        read: impl Fn(R) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let mut watch = self.watch(&call)?;
        let result = match &self.device {
            Some(device) => Box::pin(self.write_signed(&call.signed(device), read)).await,
            None => self.write_with(|left| self.unary(timed(call.clone(), left)), read).await,
        };
        watch.end(std::slice::from_ref(&result));
        result
    }

    pub(crate) async fn write_signed<R: Message + Default, T>(
        &self,
        signed: &v1::SignedRequest,
        read: impl Fn(R) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let call = Call::of(signed);
        let read = |answer: v1::SignedResponse| {
            read(
                Encoded::from(answer.response)
                    .read()
                    .map_err(|status| Error::of_status(&status))?,
            )
        };
        self.write_with(|left| self.unary(timed(call.clone(), left)), read).await
    }

    /// [`Self::write_and_read`] for a caller that makes each attempt itself.
    pub(crate) async fn write_with<F, R, T>(
        &self,
        attempt: impl Fn(Duration) -> F,
        read: impl Fn(R) -> Result<T, Error>,
    ) -> Result<T, Error>
    where
        F: Future<Output = Result<Response<R>, Status>>,
    {
        let mut attempts = Attempts::new(self.gateways(), self.timeout());
        let mut unknown_before = false;
        loop {
            let left = attempts.begin();
            let error = match within(left, attempt(left)).await {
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

    /// Sends a batch of `count` requests, and resends those that may be retried. `part` builds the batch for some indexes.
    pub(crate) async fn write_each<R: Message + Default>(
        &self,
        count: usize,
        part: impl Fn(&[usize]) -> Call<R>,
        outcomes: impl Fn(R) -> Vec<v1::Outcome>,
    ) -> Vec<Result<Posted, Error>> {
        self.send_each(count, part, |answer| {
            outcomes(answer).iter().map(Posted::of_outcome).collect()
        })
        .await
    }

    /// [`Self::write_each`] for a batch with other results.
    pub(crate) async fn send_each<R: Message + Default, T: Clone>(
        &self,
        count: usize,
        part: impl Fn(&[usize]) -> Call<R>,
        outcomes: impl Fn(R) -> Vec<Result<T, Error>>,
    ) -> Vec<Result<T, Error>> {
        let mut attempts = Attempts::new(self.gateways(), self.timeout());
        let mut results: Vec<Option<Result<T, Error>>> = vec![None; count];
        loop {
            let open: Vec<usize> = places_to_send(&results);
            let left = attempts.begin();
            let answer = within(left, self.unary(timed(part(&open), left))).await;
            let answers = each_of(open.len(), answer.map(|answer| outcomes(answer.into_inner())));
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

    /// Repeats a call until it is answered or the timeout passes.
    pub(crate) async fn read<Q: Unary>(&self, request: Q) -> Result<Q::Response, Error> {
        self.read_with(Call::of(&request), |request| self.unary(request)).await
    }

    /// [`Self::read`] for a caller that opens a stream, or inspects the status.
    pub(crate) async fn read_with<Q: Clone, R, F>(
        &self,
        message: Q,
        attempt: impl Fn(Request<Q>) -> F,
    ) -> Result<R, Error>
    where
        F: Future<Output = Result<Response<R>, Status>>,
    {
        repeat(Attempts::new(self.gateways(), self.timeout()), message, attempt).await
    }

    /// [`Self::read_with`] for a read of the whole ledger, which may need all of the timeout at one gateway.
    pub(crate) async fn read_at_length<Q: Clone, R, F>(
        &self,
        message: Q,
        attempt: impl Fn(Request<Q>) -> F,
    ) -> Result<R, Error>
    where
        F: Future<Output = Result<Response<R>, Status>>,
    {
        repeat(Attempts::undivided(self.gateways(), self.timeout()), message, attempt).await
    }

    /// Makes a call that reaches a gateway at most once. If its gateway fails, the next call goes to another.
    pub(crate) async fn once<R, F>(&self, attempt: impl Fn() -> F) -> Result<R, Error>
    where
        F: Future<Output = Result<Response<R>, Status>>,
    {
        let gateway = self.gateways().current();
        let is_unsent =
            |status: &Status| matches!(Error::of_status(status), Error::NotConnected { .. });
        // The first call after a gateway has asked for a new connection is not sent.
        let sent = async {
            match attempt().await {
                Err(status) if is_unsent(&status) => {}
                answer => return answer,
            }
            attempt().await
        };
        let answer = within(self.timeout(), sent).await;
        let answer = answer.map(Response::into_inner).map_err(|status| Error::of_status(&status));
        answer.inspect_err(|error| self.gateways().leave_after(gateway, error))
    }

    /// Makes one attempt.
    pub(crate) async fn unary<R: Message + Default>(
        &self,
        request: Request<Call<R>>,
    ) -> Result<Response<R>, Status> {
        let (mut metadata, extensions, Call { path, message, additions, .. }) =
            request.into_parts();
        if let Some(aliases) = self.resolved.header_for(&message) {
            metadata.insert(ALIASES_HEADER, aliases);
        }
        let request = Request::from_parts(metadata, extensions, message);
        let reply = self.exchange(path, request, additions).await?;
        Ok(Response::new(reply.get_ref().read()?))
    }

    /// Makes one attempt to open a stream of responses.
    pub(crate) async fn stream<Q: Streamed>(
        &self,
        request: Request<Q>,
    ) -> Result<Response<Streaming<Q::Response>>, Status> {
        let mut additions = Additions::of(request.get_ref());
        self.credentials().find_additions(&mut additions);
        let request = request.map(|message| Encoded::of(&message));
        let send = |gateway, request| async move {
            let mut grpc = self.grpc(gateway, Q::PATH).await?;
            grpc.streaming(request, PathAndQuery::from_static(Q::PATH), ProstCodec::default()).await
        };
        match Box::pin(self.send_if_known(request, &additions, send)).await {
            Err(status) => Err(Box::pin(self.explain_missing_method(Q::PATH, status)).await),
            opened => opened,
        }
    }

    async fn exchange(
        &self,
        path: &'static str,
        request: Request<Encoded>,
        mut additions: Additions,
    ) -> Result<Response<Encoded>, Status> {
        self.credentials().find_additions(&mut additions);
        // The rare paths are boxed, so that they do not enlarge every call's future.
        let reply = if additions.is_empty() {
            let mut grpc = self.grpc(self.gateways().current(), path).await?;
            grpc.unary(request, PathAndQuery::from_static(path), ProstCodec::default()).await
        } else {
            let send = |gateway, request| async move {
                let (mut grpc, codec) = (self.grpc(gateway, path).await?, ProstCodec::default());
                grpc.client_streaming(request, PathAndQuery::from_static(path), codec).await
            };
            Box::pin(self.send_if_known(request, &additions, send)).await
        };
        match reply {
            Err(status) => Err(Box::pin(self.explain_missing_method(path, status)).await),
            reply => reply,
        }
    }

    /// A gRPC client of the gateway at a position, ready for one call.
    pub(crate) async fn grpc(&self, gateway: usize, path: &str) -> Result<Grpc<Transport>, Status> {
        let mut grpc =
            Grpc::new(self.transport(gateway)).max_decoding_message_size(MESSAGE_BYTES_MAX);
        // The same limit as in a session. For other services, the gateway refuses an oversized
        // request.
        if path.starts_with("/paycore.v1.Payments/") {
            grpc = grpc.max_encoding_message_size(MESSAGE_BYTES_MAX);
        }
        let ready = grpc.ready().await;
        ready.map_err(|why| Status::unknown(format!("Service was not ready: {why}")))?;
        Ok(grpc)
    }
}

async fn repeat<Q: Clone, R, F>(
    mut attempts: Attempts<'_>,
    message: Q,
    attempt: impl Fn(Request<Q>) -> F,
) -> Result<R, Error>
where
    F: Future<Output = Result<Response<R>, Status>>,
{
    loop {
        let left = attempts.begin();
        let mut request = timed(message.clone(), left);
        request.metadata_mut().insert(ASSETS_HEADER, MetadataValue::from_static("1"));
        let error = match within(left, attempt(request)).await {
            Ok(answer) => return Ok(answer.into_inner()),
            Err(status) => Error::of_status(&status),
        };
        if !attempts.again(&error).await {
            return Err(error);
        }
    }
}

/// One result for each of `count` requests, even if the call failed or the response is malformed.
fn each_of<T: Clone>(
    count: usize,
    answer: Result<Vec<Result<T, Error>>, Status>,
) -> Vec<Result<T, Error>> {
    match answer {
        Ok(outcomes) if outcomes.len() == count => outcomes,
        Ok(_) => {
            let message = "the response has the wrong number of outcomes".to_owned();
            vec![Err(Error::Unknown { message }); count]
        }
        Err(status) => vec![Err(Error::of_status(&status)); count],
    }
}

/// Bounds an attempt. A gRPC deadline alone does not, because tonic counts it from when there is a connection.
fn within<R>(
    left: Duration,
    attempt: impl Future<Output = Result<R, Status>>,
) -> impl Future<Output = Result<R, Status>> {
    tokio::time::timeout(left.saturating_add(GRACE), attempt).map(|answer| {
        answer.unwrap_or_else(|_| Err(Status::deadline_exceeded("no answer came in time")))
    })
}

/// A request with a gRPC deadline.
pub(crate) fn timed<T>(message: T, left: Duration) -> tonic::Request<T> {
    let mut request = tonic::Request::new(message);
    request.set_timeout(left);
    request
}

/// Combines a retry's result with the previous one. An unknown outcome stays unknown until the
/// ledger answers.
fn after<T>(before: Option<&Result<T, Error>>, now: Result<T, Error>) -> Result<T, Error> {
    match before {
        Some(Err(Error::Unknown { .. })) => now.map_err(Error::after_unknown),
        Some(_) | None => now,
    }
}

/// The indexes of the requests that are unsent, or that need a retry.
fn places_to_send<T>(results: &[Option<Result<T, Error>>]) -> Vec<usize> {
    let open = |result: &Option<Result<T, Error>>| match result {
        None => true,
        Some(Ok(_)) => false,
        Some(Err(error)) => error.is_retryable(),
    };
    let places = results.iter().enumerate().filter(|(_, result)| open(result));
    places.map(|(place, _)| place).collect()
}

/// The retryable error with the shortest requested delay.
fn first_retryable<T>(results: &[Option<Result<T, Error>>]) -> Option<Error> {
    let errors = results.iter().filter_map(|result| result.as_ref()?.as_ref().err());
    errors.filter(|error| error.is_retryable()).min_by_key(|error| error.retry_after()).cloned()
}
