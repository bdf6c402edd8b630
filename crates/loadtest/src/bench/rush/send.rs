//! Sends the envelopes of an envelope workload.

use std::rc::Rc;
use std::time::{Duration, Instant};

use anyhow::{Context, anyhow, bail};
use futures::stream::{self, FuturesOrdered};
use futures::{StreamExt, TryFutureExt, TryStreamExt};
use prost::Message;
use wire::convert::EnvelopeId;
use wire::proto::v1;

use super::{Envelopes, Payers, Rush};
use crate::bench::gate::GatewayAddress;
use crate::bench::grpc::{CallError, MethodHead, encoded};
use crate::bench::intents::Intents;
use crate::bench::lane::{Lane, RECONNECT_AFTER};
use crate::bench::load::{LIVENESS, SharedLoad};
use crate::bench::statements::is_refusal;
use crate::bench::template::CURRENCY;

pub(super) const PATH: &str = "/paycore.v1.Envelopes/CreateEnvelope";

/// Envelopes in flight.
const CONCURRENT: usize = 64;

/// The same for the preset, whose claims soon wait if sends fall behind.
const FESTIVAL_CONCURRENT: usize = 512;

/// How often to check whether more envelopes are needed.
const LOOK_AFTER: Duration = Duration::from_millis(5);

pub(in crate::bench) struct Sender {
    lane: Rc<Lane>,
    method: MethodHead,
    intents: Intents,
    rush: Rush,
    /// An upper bound on the run's claims.
    claims_max: u64,
    /// Set if the senders are protected wallets.
    payers: Option<Rc<Payers>>,
}

impl Sender {
    pub(in crate::bench) fn to(
        gate: &GatewayAddress,
        intents: Intents,
        rush: Rush,
        claims_max: u64,
        payers: Option<Rc<Payers>>,
    ) -> anyhow::Result<Self> {
        let lane = Lane::to(gate);
        Ok(Self { method: lane.method(PATH)?, lane, intents, rush, claims_max, payers })
    }

    /// Sends the envelopes that the first claims need.
    ///
    /// # Errors
    /// When one cannot be sent, which would invalidate the run.
    pub(in crate::bench) async fn first(&self) -> anyhow::Result<Envelopes> {
        let wanted = Envelopes::wanted(self.rush, 0, self.claims_max);
        let sending = stream::iter(0..wanted).map(|envelope| self.send(envelope));
        Ok(Envelopes::new(sending.buffered(CONCURRENT).try_collect().await?))
    }

    /// Keeps sending envelopes ahead of the claims until the run ends. If one cannot be sent, it
    /// stops, and the run ends without the remaining claims.
    pub(in crate::bench) async fn keep_ahead(self, load: SharedLoad) {
        let mut next = Envelopes::wanted(self.rush, 0, self.claims_max);
        let (load, clock) = (&load, load.lock().clock);
        let mut sending = FuturesOrdered::new();
        let concurrent = self.rush.festival.map_or(CONCURRENT, |_| FESTIVAL_CONCURRENT);
        loop {
            let is_over = load.lock().is_over();
            let wanted = Envelopes::wanted(self.rush, load.lock().count(), self.claims_max);
            while !is_over && next < wanted && sending.len() < concurrent {
                let start = clock.now();
                sending.push_back(self.send(next).map_ok(move |envelope| {
                    load.lock().sent(start);
                    envelope
                }));
                next = next.saturating_add(1);
            }
            if is_over && sending.is_empty() {
                return;
            }
            tokio::select! {
                Some(sent) = sending.next() => match sent {
                    Ok(envelope) => load.lock().envelopes.push(envelope),
                    Err(_) => return,
                },
                () = tokio::time::sleep(LOOK_AFTER) => {}
            }
        }
    }

    /// Sends an envelope, with retries.
    async fn send(&self, envelope: u32) -> anyhow::Result<EnvelopeId> {
        let request = self.request(envelope)?;
        let sent = match &self.payers {
            Some(payers) => Box::pin(payers.send(envelope, &request)).await,
            None => demand(&self.lane, &self.method, &request)
                .await
                .and_then(|sent: v1::Posted| made(&sent.resource)),
        };
        sent.with_context(|| format!("envelope {envelope} cannot be sent"))
    }

    fn request(&self, envelope: u32) -> anyhow::Result<v1::CreateEnvelopeRequest> {
        let sender = self.rush.sender(envelope, self.intents.accounts);
        let units_minor = i64::try_from(self.rush.total(envelope))?;
        Ok(v1::CreateEnvelopeRequest {
            idempotency_key: key(envelope),
            sender_account: self.intents.account(sender).to_string(),
            amount: Some(v1::Money { currency_code: CURRENCY.to_owned(), units_minor }),
            share_count: u32::from(self.rush.shares_of(envelope)),
            split: v1::EnvelopeSplit::Lucky.into(),
            receivers: Vec::new(),
            from_card: String::new(),
            is_within_limits: false,
            ttl: None,
            greeting: self.rush.greeting(envelope).to_owned(),
            ..Default::default()
        })
    }
}

/// The idempotency key of an envelope's send.
pub(super) fn key(envelope: u32) -> String {
    format!("envelope {envelope}")
}

/// As [`ask`], but a refusal is an error too.
pub(super) async fn demand<A: Message + Default>(
    lane: &Lane,
    method: &MethodHead,
    request: &impl Message,
) -> anyhow::Result<A> {
    ask(lane, method, request).await?.map_err(|status| anyhow!("{}", status.message()))
}

/// Retries a request until it is answered or refused.
///
/// # Errors
/// When the timeout expires without an outcome.
pub(super) async fn ask<A: Message + Default>(
    lane: &Lane,
    method: &MethodHead,
    request: &impl Message,
) -> anyhow::Result<Result<A, Box<tonic::Status>>> {
    let message = encoded(request);
    let began = Instant::now();
    loop {
        match lane.call(method, message.clone()).await {
            Ok(answer) => return Ok(Ok(A::decode(answer)?)),
            Err(CallError::Status(status))
                if is_refusal(status.code()) || status.code() == tonic::Code::NotFound =>
            {
                return Ok(Err(status));
            }
            Err(why) if began.elapsed() >= LIVENESS => bail!("no response: {why}"),
            Err(_) => tokio::time::sleep(RECONNECT_AFTER).await,
        }
    }
}

/// The id of the envelope that a request created.
pub(super) fn made(resource: &str) -> anyhow::Result<EnvelopeId> {
    let name = resource.strip_prefix("envelopes/").context("invalid envelope name")?;
    Ok(name.parse()?)
}
