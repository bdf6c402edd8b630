//! The risk engine's HTTP client. A tenant's concurrent calls share requests, and tenants never do.
//!
//! A lone call leaves at once. Calls that arrive while its request is in flight leave together when that is answered, or after
//! [`GATHER_MAX`], so a slow answer holds up no later payment.
//!
//! One payment may make the engine fail or stall a whole request. So if a shared request fails, or is not answered within half of
//! the timeout, each of its calls is also sent alone, and takes the first answer.

mod answer;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use anyhow::{anyhow, ensure};
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use gateway::{Payment, RiskEngine, TenantPool, Verdict};
use ledger::TenantId;
use reqwest::header::CONTENT_TYPE;
use reqwest::{Client, Url};
use serde::Serialize;
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout, timeout_at};

use app::config::{Fallback, RiskSpec};
use app::exit::Failure;
use app::outbound::{cause, read_body};

/// The most concurrent requests, of which one tenant gets half. Further ones wait, which counts
/// towards their timeout. Calls that are repeated alone have as many places again, so that they
/// cannot crowd out new payments, and so have requests with an urgent payment.
const QUESTIONS_MAX: usize = 512;

/// The longest that a call waits behind a request in flight. A busy tenant thus sends a slow
/// engine 200 requests a second, until they are full.
const GATHER_MAX: Duration = Duration::from_millis(5);

/// The most payments that calls share a request for: about 64 KiB, which web frameworks accept
/// by default. A larger call is not divided.
const SHARED_PAYMENTS_MAX: usize = 256;

/// The longest response. It has room for more than 50,000 verdicts.
const RESPONSE_BYTES_MAX: usize = 1 << 20;

#[derive(Debug, Serialize)]
struct Question<'a> {
    payments: Vec<&'a Payment>,
}

#[derive(Debug)]
struct Engine(Arc<Http>);

#[derive(Debug)]
struct Http {
    client: Client,
    url: Url,
    timeout: Duration,
    otherwise: Verdict,
    room: TenantPool,
    urgent_room: TenantPool,
    repeat_room: TenantPool,
    /// The next request of each tenant that has a task in [`Http::run`].
    unsent: Mutex<BTreeMap<TenantId, Option<Batch>>>,
}

/// The calls that share a request.
#[derive(Debug)]
struct Batch {
    /// When the first call arrived.
    began: Instant,
    payments: usize,
    calls: Vec<Vec<Payment>>,
    callers: Vec<Option<oneshot::Sender<Vec<Verdict>>>>,
}

/// Builds the client for the topology's risk engine. Fails if its URL or a TLS file cannot be used.
pub(crate) fn engine(spec: &RiskSpec, directory: &Path) -> Result<Arc<dyn RiskEngine>, Failure> {
    let url = Url::parse(&spec.url)
        .map_err(|why| Failure::config(format!("`risk.url` is `{}`: {why}", spec.url)))?;
    let client = spec.tls_files().client("risk", &spec.url, directory)?;
    let otherwise = match spec.otherwise {
        Fallback::Allow => Verdict::AllowByDefault,
        Fallback::Challenge => Verdict::Challenge,
        Fallback::Hold => Verdict::Hold,
    };
    Ok(Arc::new(Engine::new(client, url, Duration::from_millis(spec.timeout_ms), otherwise)))
}

impl Engine {
    fn new(client: Client, url: Url, timeout: Duration, otherwise: Verdict) -> Self {
        let [room, urgent_room, repeat_room] =
            [(); 3].map(|()| TenantPool::new(QUESTIONS_MAX, QUESTIONS_MAX / 2));
        let unsent = Mutex::default();
        Self(Arc::new(Http {
            client,
            url,
            timeout,
            otherwise,
            room,
            urgent_room,
            repeat_room,
            unsent,
        }))
    }
}

impl RiskEngine for Engine {
    fn judge(&self, payments: Vec<Payment>) -> BoxFuture<'static, Vec<Verdict>> {
        let (count, otherwise) = (payments.len(), self.0.otherwise);
        let verdicts = self.0.join(payments);
        verdicts.map(move |said| said.unwrap_or_else(|_| vec![otherwise; count])).boxed()
    }
}

impl Http {
    /// Adds a call to its tenant's next request. The sender is dropped if the engine gives no answer.
    fn join(self: &Arc<Self>, payments: Vec<Payment>) -> oneshot::Receiver<Vec<Verdict>> {
        let tenant = TenantId(payments.first().map_or(0, |payment| payment.tenant));
        let (caller, verdicts) = oneshot::channel();
        let mut unsent = self.unsent();
        let is_idle = !unsent.contains_key(&tenant);
        let next = unsent.entry(tenant).or_default();
        let full =
            next.take_if(|it| it.payments.saturating_add(payments.len()) > SHARED_PAYMENTS_MAX);
        let batch = next.get_or_insert_with(|| Batch {
            began: Instant::now(),
            payments: 0,
            calls: Vec::new(),
            callers: Vec::new(),
        });
        batch.payments = batch.payments.saturating_add(payments.len());
        batch.calls.push(payments);
        batch.callers.push(Some(caller));
        drop(unsent);
        if let Some(full) = full {
            tokio::spawn(Arc::clone(self).settle(tenant, full));
        }
        if is_idle {
            tokio::spawn(Arc::clone(self).run(tenant));
        }
        verdicts
    }

    /// Sends a tenant's requests until no call waits.
    async fn run(self: Arc<Self>, tenant: TenantId) {
        let gather = GATHER_MAX.min(self.timeout.checked_div(10).unwrap_or_default());
        while let Some(batch) = self.take(tenant) {
            let _goes_on =
                timeout(gather, tokio::spawn(Arc::clone(&self).settle(tenant, batch))).await;
        }
    }

    fn take(&self, tenant: TenantId) -> Option<Batch> {
        let mut unsent = self.unsent();
        let batch = unsent.get_mut(&tenant)?.take();
        if batch.is_none() {
            unsent.remove(&tenant);
        }
        batch
    }

    fn unsent(&self) -> MutexGuard<'_, BTreeMap<TenantId, Option<Batch>>> {
        self.unsent.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Answers the calls that get verdicts in time.
    async fn settle(self: Arc<Self>, tenant: TenantId, batch: Batch) {
        let Batch { began, calls, mut callers, .. } = batch;
        let after = |wait| began.checked_add(wait).unwrap_or(began);
        let (end, half) = (after(self.timeout), self.timeout.checked_div(2).unwrap_or_default());
        let ask = |room, first: usize, count: usize| {
            let asked = calls.iter().skip(first).take(count);
            let answer = self.ask(room, tenant, asked.flatten().collect());
            answer.map(move |answer| (first, count, answer))
        };
        let is_urgent = calls.iter().flatten().any(Payment::is_urgent);
        let room = if is_urgent { &self.urgent_room } else { &self.room };
        let mut asks = FuturesUnordered::from_iter([ask(room, 0, calls.len())]);
        let (mut may_repeat, mut open, mut why) = (calls.len() > 1, calls.len(), None);
        while open > 0 {
            match timeout_at(if may_repeat { after(half) } else { end }, asks.next()).await {
                Ok(Some((first, count, Ok(verdicts)))) => {
                    let mut verdicts = verdicts.into_iter();
                    for (call, caller) in calls.iter().zip(&mut callers).skip(first).take(count) {
                        let own = verdicts.by_ref().take(call.len()).collect();
                        if let Some(caller) = caller.take() {
                            drop(caller.send(own));
                            open = open.saturating_sub(1);
                        }
                    }
                    continue;
                }
                Ok(Some((.., Err(error)))) => why = Some(error),
                Err(_) if may_repeat => {}
                Ok(None) | Err(_) => {
                    let why = format!("{:#}", why.unwrap_or_else(|| anyhow!("no answer in time")));
                    let otherwise = self.otherwise;
                    tracing::warn!(
                        why,
                        calls = open,
                        ?otherwise,
                        "no verdict from the risk engine"
                    );
                    return;
                }
            }
            if std::mem::take(&mut may_repeat) {
                asks.extend((0..calls.len()).map(|call| ask(&self.repeat_room, call, 1)));
            }
        }
    }

    /// One verdict for each payment.
    async fn ask(
        &self,
        room: &TenantPool,
        tenant: TenantId,
        payments: Vec<&Payment>,
    ) -> anyhow::Result<Vec<Verdict>> {
        let (_room, count) = (room.acquire(tenant).await, payments.len());
        let question = serde_json::to_vec(&Question { payments }).expect("it is plain data");
        let asked = self.client.post(self.url.clone()).header(CONTENT_TYPE, "application/json");
        let response = asked.body(question).send().await.and_then(|it| it.error_for_status());
        let body = read_body(response.map_err(cause)?, RESPONSE_BYTES_MAX).await?;
        let verdicts = answer::verdicts(&body)?;
        ensure!(verdicts.len() == count, "{} verdicts on {count} payments", verdicts.len());
        let unknown = verdicts.iter().filter(|said| said.is_none()).count();
        if unknown > 0 {
            let (why, otherwise) = ("an unknown verdict", self.otherwise);
            tracing::warn!(why, payments = unknown, ?otherwise, "no verdict from the risk engine");
        }
        Ok(verdicts.into_iter().map(|said| said.unwrap_or(self.otherwise)).collect())
    }
}

#[cfg(test)]
mod tests;
