//! Makes the trickle's payments on schedule.
//!
//! A checkout has the three calls of the `checkout` workload, and a repayment one. The customer's
//! device signs the call that takes the money.

use std::rc::Rc;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::bail;
use bytes::Bytes;
use futures::StreamExt;
use futures::future::join_all;
use futures::stream::FuturesUnordered;
use prost::Message;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use wire::proto::v1;

use super::shop::{Shop, Terms};
use crate::bench::answers::AttemptResult;
use crate::bench::devices::Device;
use crate::bench::flow::money;
use crate::bench::grpc::encoded;
use crate::bench::lane::Lane;
use crate::bench::load::{Clock, LIVENESS};
use crate::bench::rhythm::RateSchedule;

const CREATE: &str = "/paycore.v1.Charges/CreateCharge";
const PAY: &str = "/paycore.v1.Customers/Pay";
const SETTLE: &str = "/paycore.v1.Charges/SettleCharge";
const REPAY: &str = "/paycore.v1.Repayments/CreateRepayment";
const SIGNED: &str = "/paycore.v1.SignedCalls/SendSigned";

/// A stream's payments in flight: as many calls as a connection carries.
const OPEN_MAX: usize = 1_024;

/// The code of a payment that was left out, because [`OPEN_MAX`] were waiting.
const NOT_SENT: &str = "NOT_SENT";

/// Long enough that the retries of a refused trickle are no load of their own.
const RETRY_AFTER: Duration = Duration::from_millis(250);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Kind {
    Checkout,
    Repayment,
}

#[derive(Clone, Debug)]
pub(in crate::bench) struct Pace {
    pub(in crate::bench) clock: Clock,
    /// Payments per second, in each stream.
    pub(in crate::bench) rate: u16,
    /// The planned end, in nanoseconds after the start.
    pub(in crate::bench) end: u64,
    /// Its sender is dropped when the load has ended.
    pub(in crate::bench) running: watch::Receiver<()>,
}

/// One shop's payments of one kind.
pub(in crate::bench) struct Stream {
    pub(super) shop: Arc<Shop>,
    pub(super) kind: Kind,
    pub(super) payments: Vec<Payment>,
}

#[derive(Debug)]
pub(super) struct Payment {
    pub(super) n: u32,
    /// The scheduled start, in nanoseconds after that of the run.
    pub(super) start: u64,
    /// The code of the first attempt that did not succeed.
    pub(super) error: Option<String>,
    pub(super) end: End,
}

#[derive(Debug)]
pub(super) enum End {
    /// All calls succeeded. `order` names the charge or the repayment.
    Done {
        order: String,
        took_us: u64,
    },
    /// It was rejected or given up, for this reason.
    Failed(String),
    NotSent,
}

/// Pays until the load ends, and then waits for the open payments.
pub(in crate::bench) async fn run(shops: Vec<Arc<Shop>>, pace: Pace) -> Vec<Stream> {
    let kinds = [Kind::Checkout, Kind::Repayment];
    let streams: Vec<_> = shops.iter().flat_map(|shop| kinds.map(|kind| (shop, kind))).collect();
    // The streams take turns in one schedule, so that their payments do not come in bursts.
    let count = streams.len() as u64;
    let schedule = &RateSchedule::steady(count.saturating_mul(pace.rate.into()));
    let paying = (0_u64..).zip(streams).map(|(place, (shop, kind))| {
        let caller = Caller { lane: Lane::to(&shop.gate), shop, kind, pace: &pace };
        let start =
            move |n: u32| schedule.start(count.saturating_mul(n.into()).saturating_add(place));
        async move { Stream { shop: Arc::clone(shop), kind, payments: caller.run(start).await } }
    });
    join_all(paying).await
}

struct Caller<'a> {
    lane: Rc<Lane>,
    shop: &'a Shop,
    kind: Kind,
    pace: &'a Pace,
}

impl Caller<'_> {
    async fn run(&self, start_of: impl Fn(u32) -> u64) -> Vec<Payment> {
        let (mut open, mut payments) = (FuturesUnordered::new(), Vec::new());
        let (mut n, mut running) = (0_u32, self.pace.running.clone());
        while start_of(n) < self.pace.end {
            let start = start_of(n);
            tokio::select! {
                biased;
                Some(payment) = open.next() => payments.push(payment),
                () = self.pace.clock.sleep_until_later(start) => {
                    if open.len() < OPEN_MAX {
                        open.push(self.pay(n, start));
                    } else {
                        let error = Some(NOT_SENT.to_owned());
                        payments.push(Payment { n, start, error, end: End::NotSent });
                    }
                    n = n.saturating_add(1);
                }
                _ = running.changed() => break,
            }
        }
        payments.extend(open.collect::<Vec<_>>().await);
        payments
    }

    async fn pay(&self, n: u32, start: u64) -> Payment {
        let mut error = None;
        let paid = match self.kind {
            Kind::Checkout => Box::pin(self.check_out(n, &mut error)).await,
            Kind::Repayment => Box::pin(self.repay(n, &mut error)).await,
        };
        let took_us = self.pace.clock.now().saturating_sub(start) / 1_000;
        let end = match paid {
            Ok(order) => End::Done { order, took_us },
            Err(why) => End::Failed(format!("{why:#}")),
        };
        Payment { n, start, error, end }
    }

    async fn check_out(&self, n: u32, error: &mut Option<String>) -> anyhow::Result<String> {
        let Terms { payer, merchant, amount } = Terms::of(n);
        let (wallet, key) = (self.shop.wallet(payer)?, format!("checkout {n}"));
        let create = v1::CreateChargeRequest {
            idempotency_key: key.clone(),
            merchant_account: self.shop.accounts.account(merchant).to_string(),
            amount: Some(money(amount.into())),
            ..Default::default()
        };
        let name = self.call(CREATE, &create, None, error).await?;
        let pay = v1::PayRequest {
            idempotency_key: key.clone(),
            payer_account: wallet.id.to_string(),
            payee: name.clone(),
            amount: Some(money(amount.into())),
            ..Default::default()
        };
        self.call(PAY, &pay, Some(&wallet.device), error).await?;
        let settle = v1::SettleChargeRequest { idempotency_key: key, name: name.clone() };
        self.call(SETTLE, &settle, None, error).await?;
        Ok(name)
    }

    async fn repay(&self, n: u32, error: &mut Option<String>) -> anyhow::Result<String> {
        let Terms { payer, amount, .. } = Terms::of(n);
        let wallet = self.shop.wallet(payer)?;
        let repay = v1::CreateRepaymentRequest {
            idempotency_key: format!("repayment {n}"),
            payer_account: wallet.id.to_string(),
            card: wallet.card.clone(),
            amount: Some(money(amount.into())),
            ..Default::default()
        };
        self.call(REPAY, &repay, Some(&wallet.device), error).await
    }

    /// Repeats a call for as long as the load lasts, and [`LIVENESS`] more. Returns the name of what
    /// it created, and notes the first `error`.
    async fn call(
        &self,
        path: &str,
        request: &impl Message,
        device: Option<&Device>,
        error: &mut Option<String>,
    ) -> anyhow::Result<String> {
        let method = self.lane.method(if device.is_some() { SIGNED } else { path })?;
        let mut under_load = Instant::now();
        loop {
            let message = match device {
                Some(device) => signed(device, path, request.encode_to_vec())?,
                None => encoded(request),
            };
            let (code, is_final) = match self.lane.call(&method, message).await {
                Ok(mut answer) => {
                    if device.is_some() {
                        answer = v1::SignedResponse::decode(answer)?.response.into();
                    }
                    return Ok(v1::Posted::decode(answer)?.resource);
                }
                Err(why) => match AttemptResult::no_answer(&why) {
                    AttemptResult::Failed { code, unknown, retryable } => {
                        (code, !unknown && !retryable)
                    }
                    // The end of the business day has settled the charge.
                    AttemptResult::Rejected { code, .. } if code == "SHARING_FINISHED" => {
                        return Ok(String::new());
                    }
                    AttemptResult::Rejected { code, .. } => (code, true),
                    AttemptResult::Posted { .. } => bail!("{path}: {why}"),
                },
            };
            error.get_or_insert_with(|| code.clone());
            if self.pace.running.has_changed().is_ok() {
                under_load = Instant::now();
            }
            if is_final || under_load.elapsed() > LIVENESS {
                bail!("{path}: {code}");
            }
            tokio::time::sleep(RETRY_AFTER).await;
        }
    }
}

fn signed(device: &Device, path: &str, request: Vec<u8>) -> anyhow::Result<Bytes> {
    let signature = Some(device.sign(&device.name, path, "", &request)?);
    Ok(encoded(&v1::SignedRequest { method: path.to_owned(), request, signature }))
}
