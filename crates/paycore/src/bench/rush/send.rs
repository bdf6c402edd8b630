//! Sends a rush's envelopes.

use std::rc::Rc;
use std::time::{Duration, Instant};

use anyhow::{Context, bail};
use futures::stream::{self, FuturesOrdered};
use futures::{StreamExt, TryStreamExt};
use prost::Message;
use wire::convert::EnvelopeId;
use wire::proto::v1;

use super::{Envelopes, Rush};
use crate::bench::gate::Gate;
use crate::bench::grpc::{CallError, MethodHead, encoded};
use crate::bench::intents::Intents;
use crate::bench::lane::{Lane, RECONNECT_AFTER};
use crate::bench::load::{LIVENESS, SharedLoad};
use crate::bench::statements::is_refusal;
use crate::bench::template::CURRENCY;

const PATH: &str = "/paycore.v1.Envelopes/CreateEnvelope";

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
        gate: &Gate,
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
        let message = encoded(&self.request(envelope)?);
        let began = Instant::now();
        loop {
            match self.lane.call(&self.method, message.clone()).await {
                Ok(answer) => {
                    let v1::Posted { resource, .. } = v1::Posted::decode(answer)?;
                    let name = resource.strip_prefix("envelopes/").context("an envelope's name")?;
                    return Ok(name.parse()?);
                }
                Err(CallError::Status(status)) if is_refusal(status.code()) => {
                    bail!("envelope {envelope} cannot be sent: {status}");
                }
                Err(why) if began.elapsed() >= LIVENESS => {
                    bail!("envelope {envelope} cannot be sent, nobody answers: {why}");
                }
                Err(_) => tokio::time::sleep(RECONNECT_AFTER).await,
            }
        }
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
        })
    }
}
