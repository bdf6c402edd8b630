//! Sends a rush's envelopes.

use std::rc::Rc;
use std::time::{Duration, Instant};

use anyhow::{Context, anyhow, bail};
use futures::stream::{self, FuturesOrdered};
use futures::{StreamExt, TryStreamExt};
use prost::Message;
use wire::convert::EnvelopeId;
use wire::proto::v1;

use super::{Envelopes, Rush};
use crate::bench::gate::GatewayAddress;
use crate::bench::grpc::{CallError, MethodHead, encoded};
use crate::bench::intents::Intents;
use crate::bench::lane::{Lane, RECONNECT_AFTER};
use crate::bench::load::{LIVENESS, SharedLoad};
use crate::bench::statements::is_refusal;
use crate::bench::template::CURRENCY;

/// Where an envelope is made.
pub(super) const PATH: &str = "/paycore.v1.Envelopes/CreateEnvelope";

/// Envelopes that are sent at a time.
const CONCURRENT: usize = 64;

/// How often it is looked whether more are needed.
const LOOK_AFTER: Duration = Duration::from_millis(5);

/// Who sends them.
#[derive(Debug)]
pub(in crate::bench) struct Sender {
    lane: Rc<Lane>,
    method: MethodHead,
    intents: Intents,
    rush: Rush,
    /// How many claims there will be at the most.
    claims_max: u64,
}

impl Sender {
    /// A sender at a door.
    pub(in crate::bench) fn to(
        gate: &GatewayAddress,
        (intents, rush): (Intents, Rush),
        claims_max: u64,
    ) -> anyhow::Result<Self> {
        let lane = Lane::to(gate);
        Ok(Self { method: lane.method(PATH)?, lane, intents, rush, claims_max })
    }

    /// Sends those that are needed at once.
    ///
    /// # Errors
    /// When one cannot be sent: the run would not mean anything.
    pub(in crate::bench) async fn first(&self) -> anyhow::Result<Envelopes> {
        let wanted = Envelopes::wanted(self.rush, 0, self.claims_max);
        let sending = stream::iter(0..wanted).map(|envelope| self.send(envelope));
        Ok(Envelopes::new(sending.buffered(CONCURRENT).try_collect().await?))
    }

    /// Sends more as they are needed, until no claim is open any more. One that cannot be sent is missed by those who would have
    /// claimed it: the run ends without them.
    pub(in crate::bench) async fn keep_ahead(self, load: SharedLoad) {
        let mut next = Envelopes::wanted(self.rush, 0, self.claims_max);
        let mut sending = FuturesOrdered::new();
        loop {
            let is_over = load.borrow_mut().is_over();
            let wanted = Envelopes::wanted(self.rush, load.borrow().count(), self.claims_max);
            while !is_over && next < wanted && sending.len() < CONCURRENT {
                sending.push_back(self.send(next));
                next = next.saturating_add(1);
            }
            if is_over && sending.is_empty() {
                return;
            }
            tokio::select! {
                Some(sent) = sending.next() => match sent {
                    Ok(envelope) => load.borrow_mut().envelopes.push(envelope),
                    Err(_) => return,
                },
                () = tokio::time::sleep(LOOK_AFTER) => {}
            }
        }
    }

    /// Sends an envelope, however often it takes.
    async fn send(&self, envelope: u32) -> anyhow::Result<EnvelopeId> {
        let answer = ask(&self.lane, &self.method, &self.request(envelope)?).await;
        let sent = answer.and_then(|answer| answer.map_err(|status| anyhow!("{status}")));
        made(&sent.with_context(|| format!("envelope {envelope} cannot be sent"))?)
    }

    fn request(&self, envelope: u32) -> anyhow::Result<v1::CreateEnvelopeRequest> {
        let sender = self.rush.sender(envelope, self.intents.accounts);
        let units_minor = i64::try_from(self.rush.total())?;
        Ok(v1::CreateEnvelopeRequest {
            idempotency_key: format!("envelope {envelope}"),
            sender_account: self.intents.account(sender).to_string(),
            amount: Some(v1::Money { currency_code: CURRENCY.to_owned(), units_minor }),
            share_count: u32::from(self.rush.shares),
            split: v1::EnvelopeSplit::Lucky.into(),
            receivers: Vec::new(),
            from_card: String::new(),
            is_within_limits: false,
            ttl: None,
            ..Default::default()
        })
    }
}

/// Makes a request, however often it takes, until it is posted or refused.
///
/// # Errors
/// When nobody answers.
pub(super) async fn ask(
    lane: &Lane,
    method: &MethodHead,
    request: &impl Message,
) -> anyhow::Result<Result<v1::Posted, Box<tonic::Status>>> {
    let message = encoded(request);
    let began = Instant::now();
    loop {
        match lane.call(method, message.clone()).await {
            Ok(answer) => return Ok(Ok(v1::Posted::decode(answer)?)),
            Err(CallError::Status(status)) if is_refusal(status.code()) => return Ok(Err(status)),
            Err(why) if began.elapsed() >= LIVENESS => bail!("nobody answers: {why}"),
            Err(_) => tokio::time::sleep(RECONNECT_AFTER).await,
        }
    }
}

/// The envelope that a request has made.
pub(super) fn made(posted: &v1::Posted) -> anyhow::Result<EnvelopeId> {
    let name = posted.resource.strip_prefix("envelopes/").context("an envelope's name")?;
    Ok(name.parse()?)
}
