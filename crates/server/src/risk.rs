//! The risk engine's HTTP client: one request for all payments of a call, and a verdict for each.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::BoxFuture;
use gateway::{Payment, RiskEngine, TenantPool, Verdict};
use ledger::TenantId;
use reqwest::header::CONTENT_TYPE;
use reqwest::{Client, Url};
use serde::{Deserialize, Serialize};

use app::config::{Fallback, RiskSpec};
use app::exit::Failure;
use app::outbound::{cause, read_body};

/// The most concurrent requests, of which one tenant gets half. Further ones wait, which counts
/// towards their timeout.
const QUESTIONS_MAX: usize = 512;

/// The longest response. It has room for more than 50,000 verdicts.
const RESPONSE_BYTES_MAX: usize = 1 << 20;

#[derive(Debug, Serialize)]
struct Question {
    payments: Vec<Payment>,
}

#[derive(Debug, Deserialize)]
struct Answer {
    verdicts: Vec<Verdict>,
}

#[derive(Clone, Debug)]
struct Http {
    client: Client,
    url: Url,
    timeout: Duration,
    otherwise: Fallback,
    room: Arc<TenantPool>,
}

/// Builds the client for the topology's risk engine. Fails if its URL or a TLS file cannot be used.
pub(crate) fn engine(spec: &RiskSpec, directory: &Path) -> Result<Arc<dyn RiskEngine>, Failure> {
    let url = Url::parse(&spec.url)
        .map_err(|why| Failure::config(format!("`risk.url` is `{}`: {why}", spec.url)))?;
    let client = spec.tls_files().client("risk", &spec.url, directory)?;
    if let Some(warning) = spec.plaintext_warning() {
        tracing::warn!("{warning}");
    }
    let (timeout, otherwise) = (Duration::from_millis(spec.timeout_ms), spec.otherwise);
    Ok(Arc::new(Http {
        client,
        url,
        timeout,
        otherwise,
        room: Arc::new(TenantPool::new(QUESTIONS_MAX, QUESTIONS_MAX / 2)),
    }))
}

impl RiskEngine for Http {
    fn judge(&self, payments: Vec<Payment>) -> BoxFuture<'static, Vec<Verdict>> {
        let http = self.clone();
        async move {
            let count = payments.len();
            let asked = tokio::time::timeout(http.timeout, http.ask(payments)).await;
            let why = match asked {
                Ok(Ok(verdicts)) if verdicts.len() == count => return verdicts,
                Ok(Ok(verdicts)) => {
                    format!("{} verdicts on {count} payments", verdicts.len())
                }
                Ok(Err(why)) => format!("{why:#}"),
                Err(_) => "no answer in time".to_owned(),
            };
            tracing::warn!(why, otherwise = ?http.otherwise, "no verdict from the risk engine");
            let verdict = match http.otherwise {
                Fallback::Allow => Verdict::AllowByDefault,
                Fallback::Challenge => Verdict::Challenge,
                Fallback::Hold => Verdict::Hold,
                Fallback::Deny => Verdict::Deny,
            };
            vec![verdict; count]
        }
        .boxed()
    }
}

impl Http {
    async fn ask(&self, payments: Vec<Payment>) -> anyhow::Result<Vec<Verdict>> {
        let tenant = TenantId(payments.first().map_or(0, |payment| payment.tenant));
        let _room = self.room.acquire(tenant).await;
        let question = serde_json::to_vec(&Question { payments }).expect("it is plain data");
        let asked = self.client.post(self.url.clone()).header(CONTENT_TYPE, "application/json");
        let response = asked.body(question).send().await.and_then(|it| it.error_for_status());
        let body = read_body(response.map_err(cause)?, RESPONSE_BYTES_MAX).await?;
        Ok(serde_json::from_slice::<Answer>(&body)?.verdicts)
    }
}
