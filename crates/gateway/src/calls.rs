//! The requests of a batch or a frame that are calls of their own: sends, [batched] calls, and requests with a signature.
//!
//! A send or a batched call may take several steps, and a signature belongs to one caller. So each goes the way of a single call,
//! beside the rest of its batch. They still share the frames to the leaders, and the requests to the risk engine.

mod batched;

use std::sync::LazyLock;

use futures::future::{BoxFuture, OptionFuture, ready};
use futures::{FutureExt, StreamExt, stream};
use group_commit::{Lane, Priority};
use tonic::Status;
use transcode::SentAmount;
use wire::convert::{Refusal, ViolationBudget, invalid};
use wire::proto::v1;
use wire::proto::v1::request::Command;
use wire::session::Request;
use wire::status::GatewayLimit;
use wire::strict::{Incoming, Unreadable};
use wire::{Failure, Unary, status};

use crate::api::Api;
use crate::auth::Grant;
use crate::turnstile::{SIGNED_CALL, SINGLE_CALL, Shed};
use crate::write::{Caller, WriteError, Written};

/// How many calls of one batch are under way at once.
const AT_ONCE: usize = 1_024;

/// Built once, because an overloaded gateway refuses more calls than it carries out.
static SHED: LazyLock<v1::Outcome> =
    LazyLock::new(|| v1::Outcome::from(&status::exceeded(GatewayLimit::Priority, None)));

#[derive(Debug)]
pub enum OwnCall {
    /// `create_envelope`, `call` or `signed`, as gRPC has them.
    Item(Command),
    /// A refund whose JSON names a currency, which must be that of its charge.
    Refund {
        command: Command,
        charge: String,
        amount: Box<SentAmount>,
    },
    /// A request that was signed as the body of an HTTP call.
    Signed {
        command: Command,
        signature: Box<v1::DeviceSignature>,
        call: String,
        idempotency_key: String,
        body: String,
    },
    Refused(Refusal),
}

/// A batch's own calls, with their places in it.
#[derive(Debug, Default)]
pub struct Calls(Vec<(usize, OwnCall)>);

impl Calls {
    /// Takes them out of a batch. `own` yields the call that a request is, if it is one.
    pub fn take<T>(requests: &mut Vec<T>, mut own: impl FnMut(&mut T) -> Option<OwnCall>) -> Self {
        let (mut calls, mut places) = (Vec::new(), 0..);
        requests.retain_mut(|request| {
            let call = places.next().zip(own(request));
            let is_kept = call.is_none();
            calls.extend(call);
            is_kept
        });
        Self(calls)
    }

    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Puts what belongs to the calls back among the rest of their batch.
    pub fn merge<T>(rest: Vec<T>, calls: Vec<(usize, T)>) -> Vec<T> {
        let (mut all, mut rest) = (Vec::new(), rest.into_iter());
        for (place, call) in calls {
            all.extend(rest.by_ref().take(place.saturating_sub(all.len())));
            all.push(call);
        }
        all.extend(rest);
        all
    }
}

impl OwnCall {
    #[inline]
    pub(crate) fn of(request: &mut Request) -> Option<Self> {
        let Request::Message(request) = request else { return None };
        let is_call = |it: &mut Command| {
            matches!(it, Command::CreateEnvelope(_) | Command::Signed(_) | Command::Call(_))
        };
        request.command.take_if(is_call).map(Self::Item)
    }

    /// Its priority and its cost at the turnstile.
    fn weight(&self) -> (Priority, usize) {
        let (is_send, cost) = match self {
            // It passes at once, and its method then ranks it as it ranks a single call.
            Self::Item(Command::Call(_)) | Self::Refund { .. } => {
                return (Priority::Merchant, SINGLE_CALL);
            }
            Self::Item(Command::Signed(signed)) => {
                (signed.method == v1::CreateEnvelopeRequest::PATH, SIGNED_CALL)
            }
            Self::Signed { command, .. } => {
                (matches!(command, Command::CreateEnvelope(_)), SIGNED_CALL)
            }
            Self::Item(_) => (true, SINGLE_CALL),
            Self::Refused(_) => (false, 1),
        };
        (if is_send { Priority::Bulk } else { Priority::Payment }, cost)
    }

    /// The request that a signed item has for a method.
    ///
    /// # Errors
    /// If a batch does not take the method, or the bytes are not its request.
    pub fn command(method: &str, request: &[u8]) -> Result<Command, Refusal> {
        match method {
            v1::TransferRequest::PATH => read_request(request).map(Command::Transfer),
            v1::MultiTransferRequest::PATH => read_request(request).map(Command::MultiTransfer),
            v1::PlaceHoldRequest::PATH => read_request(request).map(Command::PlaceHold),
            v1::CreateEnvelopeRequest::PATH => {
                read_request(request).map(Box::new).map(Command::CreateEnvelope)
            }
            other => {
                let expected = "a transfer, a multi-leg transfer, a hold or an envelope, or make a single call";
                Err(Refusal::field(
                    "method",
                    invalid::text(other, "cannot be signed in a batch", expected),
                ))
            }
        }
    }
}

/// Decodes the request inside an item, with the checks and bounds of a single call.
fn read_request<T: Incoming>(request: &[u8]) -> Result<T, Refusal> {
    T::read(request).map_err(|why| match why {
        Unreadable::Malformed(why) => {
            Refusal::field("request", format!("is not a request of the method: {why}"))
        }
        Unreadable::Refused(refusal) => refusal,
    })
}

impl Api {
    /// Counts the calls against the rate limit, carries them out, and returns their outcomes in the order of their places.
    pub fn carry_out<'a>(
        &'a self,
        calls: Calls,
        grant: &'a Grant,
        caller: &'a Caller,
    ) -> BoxFuture<'a, Vec<(usize, v1::Outcome)>> {
        if calls.is_empty() {
            return Box::pin(ready(Vec::new()));
        }
        let admitted = grant.charge(calls.0.len());
        // All take their places at once, so that batches are served one after another and not side by side.
        let queued = calls.0.into_iter().enumerate().map(|(number, (place, call))| {
            let (priority, cost) = call.weight();
            let lane =
                Lane::new(if caller.is_bulk { Priority::Bulk } else { priority }, grant.tenant.0);
            let turn = (number < admitted).then(|| self.router.turnstile.pass(lane, cost));
            async move {
                let written = match OptionFuture::from(turn).await {
                    // Boxed, so that a call that waits for its turn takes little memory.
                    Some(Ok(())) => {
                        Box::pin(self.run_call(call, lane.priority, grant, caller)).await
                    }
                    Some(Err(Shed)) => {
                        self.router.meter().shed(lane.priority, 1);
                        return (place, SHED.clone());
                    }
                    None => Err(Failure::RateLimited.into()),
                };
                (place, outcome_of(written))
            }
        });
        let mut violations = ViolationBudget::default();
        let outcomes = stream::iter(Vec::from_iter(queued))
            .buffer_unordered(AT_ONCE)
            .map(move |(place, outcome)| (place, violations.bound_outcome(outcome)))
            .collect();
        Box::pin(outcomes.map(|mut outcomes: Vec<(usize, v1::Outcome)>| {
            outcomes.sort_unstable_by_key(|(place, _)| *place);
            outcomes
        }))
    }

    /// A call's request, and its grant with the signature. Under overload nothing is verified.
    fn open_call(
        &self,
        call: OwnCall,
        priority: Priority,
        grant: &Grant,
    ) -> Result<(Command, Grant), WriteError> {
        grant.check_moves()?;
        if self.router.is_too_full_for(grant.tenant, priority, 1) {
            return Err(self.router.shed(priority, GatewayLimit::Requests).into());
        }
        let admit = |command: Command| {
            if let Command::CreateEnvelope(asked) = &command {
                self.check_room_for_send(grant, asked)?;
            }
            Ok::<_, Status>(command)
        };
        let (command, signature) = match call {
            OwnCall::Item(Command::Signed(signed)) => {
                let v1::SignedRequest { method, request, signature } = *signed;
                let command = admit(OwnCall::command(&method, &request)?)?;
                (
                    command,
                    self.verify_signature(&signature.unwrap_or_default(), &method, "", &request)?,
                )
            }
            OwnCall::Refused(refusal) => return Err(refusal.into()),
            OwnCall::Item(command) | OwnCall::Refund { command, .. } => {
                return Ok((admit(command)?, grant.clone()));
            }
            OwnCall::Signed { command, signature, call, idempotency_key, body } => (
                admit(command)?,
                self.verify_signature(&signature, &call, &idempotency_key, body.as_bytes())?,
            ),
        };
        Ok((command, grant.clone().with_signature(signature)))
    }

    async fn run_call(
        &self,
        call: OwnCall,
        priority: Priority,
        grant: &Grant,
        caller: &Caller,
    ) -> Written {
        if let OwnCall::Refund { charge, amount, .. } = &call {
            amount.check(&Box::pin(self.currency_of_charge(charge, grant, caller)).await?)?;
        }
        let (command, grant) = self.open_call(call, priority, grant)?;
        let caller = Caller { signature: grant.signature().cloned(), ..caller.clone() };
        match command {
            Command::CreateEnvelope(asked) => self.send_envelope(&grant, &asked, caller).await,
            // Boxed, so that sends do not carry its state.
            Command::Call(call) => Box::pin(self.run_batched(call, &grant, caller)).await,
            other => {
                self.writer.write(grant.read(&v1::Request { command: Some(other) }), caller).await
            }
        }
    }
}

fn outcome_of(written: Written) -> v1::Outcome {
    match written {
        Ok(posted) => v1::Outcome { result: Some(v1::outcome::Result::Posted(posted)) },
        Err(error) => v1::Outcome::from(&Status::from(error)),
    }
}
