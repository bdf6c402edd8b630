//! Sends envelopes from protected wallets: with a device's signature, after an authorization by
//! password, or forged.
//!
//! Over gRPC, the sends of a few milliseconds share a batch. From [phones](super::phones), each is
//! a call of its own.

use std::cell::RefCell;
use std::rc::Rc;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, anyhow, ensure};
use futures::future::{OptionFuture, join_all};
use futures::{StreamExt, stream};
use prost::Message;
use tokio::sync::oneshot;
use wire::convert::EnvelopeId;
use wire::proto::v1;

use super::Rush;
use super::eve::{self, Forgery};
use super::phones::{self, Phones};
use super::send::{self, PATH, made};
use super::sends::{Answer, SendLog, Sends};
use super::turns::Turns;
use crate::bench::accounts::BATCH_PATH;
use crate::bench::answers::AttemptResult;
use crate::bench::demand::{ask, demand};
use crate::bench::devices::{self, Device};
use crate::bench::gate::GatewayAddress;
use crate::bench::grpc::{MethodHead, encoded};
use crate::bench::https::Pool;
use crate::bench::intents::Intents;
use crate::bench::lane::Lane;
use crate::bench::load::LIVENESS;
use crate::bench::statements::CONCURRENT;
use crate::verify::Verdict;

/// How long a batch waits for more sends.
const GATHER: Duration = Duration::from_millis(5);

/// The most sends in a batch. Far more gather when the generator has stalled.
const BATCH_MAX: usize = 1_024;

/// The name of what an attempt created, or else its result.
pub(super) type Attempt = Result<String, AttemptResult>;

pub(in crate::bench) struct Payers {
    intents: Intents,
    rush: Rush,
    /// The payment password of every sender.
    password: String,
    /// By account number.
    devices: Vec<Device>,
    lane: Rc<Lane>,
    batch: MethodHead,
    /// The next batch. It holds at most the sends that are in flight.
    gathered: RefCell<Vec<(v1::Request, oneshot::Sender<Attempt>)>>,
    phones: Option<(Arc<Phones>, Pool)>,
    log: RefCell<SendLog>,
    pub(super) turns: Rc<Turns>,
}

impl Payers {
    /// Sets up the senders, whose accounts must be open.
    pub(in crate::bench) async fn enrol(
        gate: &GatewayAddress,
        intents: Intents,
        rush: Rush,
    ) -> anyhow::Result<Self> {
        let (lane, password) = (Lane::to(gate), format!("{:016x}", rand::random::<u64>()));
        let wallets = (0..rush.senders(intents.accounts)).map(|sender| intents.account(sender));
        Ok(Self {
            devices: devices::enrol(&lane, wallets, &password).await?,
            batch: lane.method(BATCH_PATH)?,
            intents,
            rush,
            password,
            lane,
            gathered: RefCell::default(),
            phones: None,
            log: RefCell::new(SendLog::new()),
            turns: Rc::default(),
        })
    }

    pub(in crate::bench) fn send_from(&mut self, phones: Phones) {
        let pool = phones.pool();
        self.phones = Some((Arc::new(phones), pool));
    }

    pub(in crate::bench) fn phones(&self) -> Option<Arc<Phones>> {
        self.phones.as_ref().map(|(phones, _)| Arc::clone(phones))
    }

    /// Sends one of the run's envelopes, and the forged send that accompanies it.
    pub(super) async fn send(
        &self,
        envelope: u32,
        request: &v1::CreateEnvelopeRequest,
    ) -> anyhow::Result<EnvelopeId> {
        let sender = self.rush.sender(envelope, self.intents.accounts);
        let by_password = self.rush.eve().is_some_and(|eve| eve.uses_password(envelope));
        let sending = async {
            if !by_password {
                return self.send_signed(sender, request).await;
            }
            Box::pin(self.authorize(sender, request)).await?;
            // Only the authorization tells it from an unsigned forgery.
            created(self.submit(sender, request, Some(Forgery::Unsigned)).await?)
        };
        let forging = eve::forgery(envelope).map(|forgery| {
            Box::pin(async move {
                let idempotency_key = forged_key(envelope);
                let forged = v1::CreateEnvelopeRequest { idempotency_key, ..request.clone() };
                let answer = self.submit(sender, &forged, Some(forgery)).await;
                self.log.borrow_mut().forged(envelope, forgery, answer);
            })
        });
        let (sent, _) = tokio::join!(sending, OptionFuture::from(forging));
        self.log.borrow_mut().sent(envelope, by_password, &sent);
        sent
    }

    pub(super) async fn send_signed(
        &self,
        sender: u32,
        request: &v1::CreateEnvelopeRequest,
    ) -> anyhow::Result<EnvelopeId> {
        created(self.submit(sender, request, None).await?)
    }

    /// Authorizes a send with the password.
    async fn authorize(&self, sender: u32, send: &v1::CreateEnvelopeRequest) -> anyhow::Result<()> {
        let key = format!("allow {}", send.idempotency_key);
        if let Some((phones, pool)) = &self.phones {
            let attempt = || phones.authorize(pool, sender, &key, &self.password, send);
            return self
                .settle(attempt)
                .await?
                .map(drop)
                .map_err(|code| anyhow!("authorizing: {code}"));
        }
        let request = v1::CreateAuthorizationRequest {
            idempotency_key: key,
            account: send.sender_account.clone(),
            payments: vec![v1::AuthorizedPayment {
                amount: send.amount.clone(),
                kind: v1::AuthorizedKind::Envelope.into(),
                order_key: send.idempotency_key.clone(),
                ..Default::default()
            }],
            password: self.password.clone(),
            ..Default::default()
        };
        let method = self.lane.method("/paycore.v1.Wallets/CreateAuthorization")?;
        demand::<v1::Authorization>(&self.lane, &method, &request).await.map(drop)
    }

    /// Signs a send, and retries it until its answer is final.
    async fn submit(
        &self,
        sender: u32,
        send: &v1::CreateEnvelopeRequest,
        forgery: Option<Forgery>,
    ) -> anyhow::Result<Answer> {
        if let Some((phones, pool)) = &self.phones {
            let (key, json) = (&send.idempotency_key, phones::send_json(send));
            let signature = self.sign(sender, forgery, phones::SEND, key, json.as_bytes())?;
            return self.settle(|| phones.send(pool, sender, key, signature.as_ref(), &json)).await;
        }
        let body = send.encode_to_vec();
        let command = match self.sign(sender, forgery, PATH, "", &body)? {
            None => v1::request::Command::CreateEnvelope(send.clone().into()),
            signature => {
                let (method, request) = (PATH.to_owned(), body);
                v1::request::Command::Signed(
                    v1::SignedRequest { method, request, signature }.into(),
                )
            }
        };
        self.settle(|| self.in_batch(v1::Request { command: Some(command.clone()) })).await
    }

    fn sign(
        &self,
        sender: u32,
        forgery: Option<Forgery>,
        call: &str,
        key: &str,
        body: &[u8],
    ) -> anyhow::Result<Option<v1::DeviceSignature>> {
        let device = |number: u32| {
            let device = usize::try_from(number).ok().and_then(|at| self.devices.get(at));
            device.with_context(|| format!("account {number} has no device"))
        };
        let signer = match forgery {
            None | Some(Forgery::Spoiled) => sender,
            Some(Forgery::OtherDevice) => sender.checked_sub(1).unwrap_or(1),
            Some(Forgery::Unsigned) => return Ok(None),
        };
        let mut signature = device(signer)?.sign(&device(sender)?.name, call, key, body)?;
        if forgery == Some(Forgery::Spoiled) {
            *signature.signature.last_mut().context("an empty signature")? ^= 1;
        }
        Ok(Some(signature))
    }

    /// Makes one attempt. The first send of a batch waits for others, and makes the call for all.
    async fn in_batch(&self, request: v1::Request) -> Attempt {
        let (reply, result) = oneshot::channel();
        self.gathered.borrow_mut().push((request, reply));
        if self.gathered.borrow().len() == 1 {
            tokio::time::sleep(GATHER).await;
            let mut sends = self.gathered.take().into_iter().peekable();
            let batches = std::iter::from_fn(|| {
                sends.peek()?;
                Some(self.call_batch(sends.by_ref().take(BATCH_MAX).collect()))
            });
            join_all(batches).await;
        }
        result.await.unwrap_or_else(|_| Err(AttemptResult::nonsense()))
    }

    async fn call_batch(&self, sends: Vec<(v1::Request, oneshot::Sender<Attempt>)>) {
        let (requests, replies): (_, Vec<_>) = sends.into_iter().unzip();
        let batch = encoded(&v1::SubmitBatchRequest { requests, reads: Vec::new() });
        match self.lane.call(&self.batch, batch).await {
            Ok(answer) => {
                let answer = v1::SubmitBatchResponse::decode(answer).unwrap_or_default();
                for (reply, outcome) in replies.into_iter().zip(answer.outcomes) {
                    drop(reply.send(attempted(outcome)));
                }
            }
            Err(why) => {
                for reply in replies {
                    drop(reply.send(Err(AttemptResult::no_answer(&why))));
                }
            }
        }
    }

    /// Repeats an attempt until its answer is final, for at most [`LIVENESS`].
    async fn settle<F: Future<Output = Attempt>>(
        &self,
        attempt: impl Fn() -> F,
    ) -> anyhow::Result<Answer> {
        let began = Instant::now();
        loop {
            match attempt().await {
                Ok(name) => return Ok(Ok(name)),
                Err(
                    AttemptResult::Rejected { code, .. }
                    | AttemptResult::Failed { code, unknown: false, retryable: false },
                ) => return Ok(Err(code)),
                Err(result) => ensure!(began.elapsed() < LIVENESS, "no final answer: {result:?}"),
            }
            self.turns.wait(began).await;
        }
    }

    /// Looks up every forged send in the ledger, and adds all findings to the verdict.
    pub(in crate::bench) async fn judge(&self, verdict: &mut Verdict) -> anyhow::Result<Sends> {
        let mut log = self.log.replace(SendLog::new());
        let method = &self.lane.method("/paycore.v1.Payments/LookupOutcome")?;
        let lookups = std::mem::take(&mut log.forged).into_iter().map(|envelope| async move {
            let is_posted = async {
                // Otherwise a lookup that finds nothing would prove nothing.
                let is_found = self.is_posted(method, envelope, send::key(envelope)).await?;
                ensure!(is_found, "a lookup does not find the genuine send either");
                self.is_posted(method, envelope, forged_key(envelope)).await
            };
            (envelope, is_posted.await)
        });
        let mut lookups = stream::iter(lookups).buffered(CONCURRENT);
        while let Some((envelope, is_posted)) = lookups.next().await {
            log.looked_up(envelope, is_posted);
        }
        Ok(log.report(verdict))
    }

    async fn is_posted(
        &self,
        method: &MethodHead,
        envelope: u32,
        key: String,
    ) -> anyhow::Result<bool> {
        let sender = self.rush.sender(envelope, self.intents.accounts);
        let request = v1::LookupOutcomeRequest {
            subject: format!("accounts/{}", self.intents.account(sender)),
            operation: v1::Operation::Transfer.into(),
            idempotency_key: key,
        };
        match ask::<v1::Outcome>(&self.lane, method, &request).await? {
            Ok(outcome) => Ok(matches!(outcome.result, Some(v1::outcome::Result::Posted(_)))),
            Err(status) if status.code() == tonic::Code::NotFound => Ok(false),
            Err(status) => Err(anyhow!("{status}")),
        }
    }
}

fn forged_key(envelope: u32) -> String {
    format!("forged {envelope}")
}

fn created(answer: Answer) -> anyhow::Result<EnvelopeId> {
    made(&answer.map_err(|code| anyhow!("refused with {code}"))?)
}

fn attempted(outcome: v1::Outcome) -> Attempt {
    match outcome.result {
        Some(v1::outcome::Result::Posted(posted)) => Ok(posted.resource),
        _ => Err(AttemptResult::outcome(&outcome.encode_to_vec())),
    }
}
