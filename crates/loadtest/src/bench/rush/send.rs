//! Sends the envelopes of an envelope workload.

use std::rc::Rc;
use std::time::{Duration, Instant};

use anyhow::{Context, anyhow};
use futures::stream::{self, FuturesOrdered};
use futures::{StreamExt, TryFutureExt, TryStreamExt};
use wire::convert::EnvelopeId;
use wire::proto::v1;

use super::turns::Turns;
use super::{Crowd, Envelopes, Payers, Rush};
use crate::bench::demand::ask_with;
use crate::bench::gate::GatewayAddress;
use crate::bench::grpc::MethodHead;
use crate::bench::intents::Intents;
use crate::bench::lane::Lane;
use crate::bench::load::SharedLoad;
use crate::bench::template::CURRENCY;

pub(super) const PATH: &str = "/paycore.v1.Envelopes/CreateEnvelope";

/// Envelopes in flight.
const CONCURRENT: usize = 64;

/// The same for the preset, whose claims soon wait if sends fall behind.
const FESTIVAL_CONCURRENT: usize = 512;

/// The same in an open loop: a second or more of what one generator can send.
const OPEN_CONCURRENT: usize = 16_384;

/// The calls that a gateway takes on one connection.
const LANE_CALLS: usize = 1_024;

/// How often to check whether more envelopes are needed.
const LOOK_AFTER: Duration = Duration::from_millis(5);

pub(in crate::bench) struct Sender {
    /// As many are used as the sends in flight need.
    lanes: Vec<Rc<Lane>>,
    method: MethodHead,
    intents: Intents,
    rush: Rush,
    /// An upper bound on the run's claims.
    claims_max: u64,
    /// Set if the senders are protected wallets.
    payers: Option<Rc<Payers>>,
    turns: Rc<Turns>,
}

impl Sender {
    pub(in crate::bench) fn to(
        gate: &GatewayAddress,
        intents: Intents,
        rush: Rush,
        claims_max: u64,
        payers: Option<Rc<Payers>>,
    ) -> anyhow::Result<Self> {
        let lanes = (0..OPEN_CONCURRENT / LANE_CALLS).map(|_| Lane::to(gate)).collect();
        let method = MethodHead::new(gate, PATH)?;
        let turns = payers.as_ref().map(|payers| Rc::clone(&payers.turns)).unwrap_or_default();
        Ok(Self { lanes, method, intents, rush, claims_max, payers, turns })
    }

    /// Sends the envelopes that the first claims need.
    ///
    /// # Errors
    /// When one cannot be sent, which would invalidate the run.
    pub(in crate::bench) async fn first(&self) -> anyhow::Result<Envelopes> {
        let wanted = Envelopes::wanted(self.rush, 0, self.claims_max);
        let sending = stream::iter(0..wanted).map(|envelope| self.send(envelope, 0));
        Ok(Envelopes::new(sending.buffered(CONCURRENT).try_collect().await?))
    }

    /// Keeps sending envelopes ahead of the claims until the run ends. If one cannot be sent, it
    /// stops, and the run ends without the remaining claims. Returns the counts of a preset's open loop.
    pub(in crate::bench) async fn keep_ahead(self, load: SharedLoad) -> Option<Crowd> {
        let first = Envelopes::wanted(self.rush, 0, self.claims_max);
        let (load, clock) = (&load, load.lock().clock);
        let is_open = load.lock().due().is_some();
        let is_paced = is_open && self.rush.festival.is_some();
        let closed = self.rush.festival.map_or(CONCURRENT, |_| FESTIVAL_CONCURRENT);
        let concurrent = if is_open { OPEN_CONCURRENT } else { closed };
        let (mut sending, failed_early) = (FuturesOrdered::new(), self.turns.failed());
        let (mut next, mut offered, mut unsent) = (first, first, 0_u64);
        loop {
            let is_over = load.lock().is_over();
            self.turns.pace(is_paced && !is_over);
            let wanted = if is_over { 0 } else { self.wanted(load) };
            while offered < wanted && (is_paced || sending.len() < concurrent) {
                offered = offered.saturating_add(1);
                if self.turns.give() {
                    continue;
                }
                if sending.len() >= concurrent {
                    unsent = unsent.saturating_add(1);
                    continue;
                }
                let start = clock.now();
                sending.push_back(self.send(next, sending.len()).map_ok(move |envelope| {
                    load.lock().sent(start);
                    envelope
                }));
                next = next.saturating_add(1);
            }
            if is_over && sending.is_empty() {
                break;
            }
            tokio::select! {
                Some(sent) = sending.next() => match sent {
                    Ok(envelope) => load.lock().envelopes.push(envelope),
                    Err(_) => break,
                },
                () = tokio::time::sleep(LOOK_AFTER) => {}
            }
        }
        self.turns.pace(false);
        let load = load.lock();
        is_paced.then(|| Crowd {
            sends_offered: offered.saturating_sub(first).into(),
            sends_served: load.envelopes.counts().1,
            sends_shed: self.turns.failed().saturating_sub(failed_early),
            sends_unsent: unsent,
            racing_claims: load.envelopes.racing(),
            racing_missed: load.envelopes.missed,
        })
    }

    /// The sends that are due by now. In an open loop, they do not depend on the claims' progress.
    fn wanted(&self, load: &SharedLoad) -> u32 {
        let load = load.lock();
        let due = self.rush.numbered(load.due().unwrap_or(0));
        Envelopes::wanted(self.rush, due.max(load.envelopes.racing()), self.claims_max)
    }

    /// Sends an envelope, with retries. `ahead` others are in flight.
    async fn send(&self, envelope: u32, ahead: usize) -> anyhow::Result<EnvelopeId> {
        let request = self.request(envelope)?;
        let sent = match &self.payers {
            Some(payers) => Box::pin(payers.send(envelope, &request)).await,
            None => self.call(&request, envelope, ahead).await,
        };
        sent.with_context(|| format!("envelope {envelope} cannot be sent"))
    }

    async fn call(
        &self,
        request: &v1::CreateEnvelopeRequest,
        envelope: u32,
        ahead: usize,
    ) -> anyhow::Result<EnvelopeId> {
        let lanes = (ahead / LANE_CALLS).saturating_add(1);
        let lane = usize::try_from(envelope)?.checked_rem(lanes).and_then(|at| self.lanes.get(at));
        let lane = lane.context("a connection")?;
        let began = Instant::now();
        let answer = ask_with(lane, &self.method, request, || self.turns.wait(began)).await?;
        let sent: v1::Posted = answer.map_err(|status| anyhow!("{}", status.message()))?;
        made(&sent.resource)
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

/// The id of the envelope that a request created.
pub(super) fn made(resource: &str) -> anyhow::Result<EnvelopeId> {
    let name = resource.strip_prefix("envelopes/").context("invalid envelope name")?;
    Ok(name.parse()?)
}
