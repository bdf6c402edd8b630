//! The way to the risk engine: one question over HTTP for the payments of a call, and a verdict for each.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::BoxFuture;
use gateway::{Payment, RiskEngine, Verdict};
use reqwest::header::CONTENT_TYPE;
use reqwest::redirect::Policy;
use reqwest::{Client, Url};
use serde::{Deserialize, Serialize};
use tokio::sync::Semaphore;

use app::config::RiskSpec;
use app::exit::Failure;

/// Questions at once. Those past it wait, and their time runs.
const QUESTIONS_MAX: usize = 256;

#[derive(Debug, Serialize)]
struct Question {
    payments: Vec<Payment>,
}

#[derive(Debug, Deserialize)]
struct Answer {
    verdicts: Vec<Verdict>,
}

/// A risk engine that is asked over HTTP.
#[derive(Clone, Debug)]
struct Http {
    client: Client,
    url: Url,
    timeout: Duration,
    otherwise: Verdict,
    room: Arc<Semaphore>,
}

/// The risk engine of a topology.
///
/// # Errors
/// When its address is none.
pub(crate) fn engine(spec: &RiskSpec) -> Result<Arc<dyn RiskEngine>, Failure> {
    let wrong = |why: &dyn std::fmt::Display| Failure::config(format!("risk: {why}"));
    let url = Url::parse(&spec.url).map_err(|why| wrong(&why))?;
    let client = Client::builder().redirect(Policy::none()).no_proxy().build();
    let client = client.map_err(|why| wrong(&why))?;
    let (timeout, otherwise) = (Duration::from_millis(spec.timeout_ms), spec.otherwise);
    Ok(Arc::new(Http {
        client,
        url,
        timeout,
        otherwise,
        room: Arc::new(Semaphore::new(QUESTIONS_MAX)),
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
                Ok(Err(why)) => why.without_url().to_string(),
                Err(_) => "no answer in time".to_owned(),
            };
            tracing::warn!(why, otherwise = ?http.otherwise, "the risk engine has not judged");
            let allows = http.otherwise == Verdict::Allow;
            vec![if allows { Verdict::AllowByDefault } else { http.otherwise }; count]
        }
        .boxed()
    }
}

impl Http {
    async fn ask(&self, payments: Vec<Payment>) -> Result<Vec<Verdict>, reqwest::Error> {
        // Never closed.
        let _room = self.room.acquire().await;
        let question = serde_json::to_vec(&Question { payments }).expect("it is plain data");
        let asked = self.client.post(self.url.clone()).header(CONTENT_TYPE, "application/json");
        let answer = asked.body(question).send().await?.error_for_status()?.bytes().await?;
        // What cannot be read says nothing about any of them.
        let read = serde_json::from_slice(&answer).map(|Answer { verdicts }| verdicts);
        Ok(read.unwrap_or_default())
    }
}
