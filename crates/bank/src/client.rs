//! The HTTP client for one bank. A response that is unsigned or malformed counts as no response.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use anyhow::anyhow;
use app::config::BankSpec;
use app::exit::Failure;
use app::outbound::{cause, read_body};
use bytes::Bytes;
use http::header::{AUTHORIZATION, CONTENT_TYPE};
use http::{Method, StatusCode};
use ledger::{Currency, TenantId};
use products::customer::{BankVerdict, Bill, CardFunding, CheckId};
use reqwest::{Client, Url};
use serde::de::DeserializeOwned;
use wire::card_banks::{BankSaid, CardBill, CardToken, HolderCheck, News, NoList};

use super::day_file::{DayFile, FILE_BYTES_MAX};
use super::protocol::{
    ANSWER_BYTES_MAX, Answer, CodeCheck, Fence, NameCheck, Named, ORIGIN, Origin, Owed,
    PAGE_BYTES_MAX, Payment, Recovery, RecoveryPage, SIGNATURE, Status, Token, Verdict,
};
use super::signature::{Secret, request_target};

/// Time-out of a request, including the connection and the TLS handshake.
const ANSWER_MAX: Duration = Duration::from_secs(5);

/// Time-out of a daily file's download.
const FILE_MAX: Duration = Duration::from_secs(60);

/// How long a daily file is cached. After an outage, thousands of payments need the same one.
const FILE_FRESH: Duration = Duration::from_secs(10);

/// The minimum interval between warnings about one bank, so that an outage does not flood the log.
const WARNING_INTERVAL: Duration = Duration::from_secs(10);

#[derive(Debug)]
pub(super) struct BankClient {
    name: String,
    url: String,
    http: Client,
    secret: Secret,
    /// The URL for the bank's notifications.
    notified: Option<String>,
    /// When a failed request was last logged as a warning, and its cause.
    warned: Mutex<Option<(Instant, String)>>,
    /// Cached files by date. The lock is held during a download, which bounds the memory in use.
    files: tokio::sync::Mutex<BTreeMap<String, (Instant, Arc<DayFile>)>>,
}

impl BankClient {
    /// A client for a bank of the topology in `directory`.
    pub(super) fn new(spec: &BankSpec, directory: &Path) -> Result<Self, Failure> {
        let (name, url) = (spec.name.clone(), spec.url());
        Ok(Self {
            secret: Secret::read(&spec.secret(directory))?
                .accepting(&spec.also_accepted(directory))?,
            http: spec.tls_files().client(&format!("bank `{name}`"), &url, directory)?,
            name,
            url,
            notified: spec.notify_url(),
            warned: Mutex::default(),
            files: tokio::sync::Mutex::default(),
        })
    }

    /// The cause of the last failure that was logged as a warning.
    pub(super) fn last_failure(&self) -> Option<String> {
        let warned = self.warned.lock().unwrap_or_else(PoisonError::into_inner);
        warned.as_ref().map(|(_, why)| why.clone())
    }

    /// The URL for notifications about a tenant's payments.
    pub(super) fn notify_url(&self, tenant: TenantId) -> Option<String> {
        self.notified.as_ref().map(|url| format!("{url}?tenant={}", tenant.0))
    }

    /// Verifies and parses a notification.
    pub(super) fn hear(&self, News { authorization, target, body }: News<'_>) -> Option<Answer> {
        self.secret.check(authorization, ("POST", target), body)?;
        serde_json::from_slice(body).ok()
    }

    /// Submits a payment, idempotently. `None` means that the outcome is unknown.
    pub(super) async fn pay(&self, payment: &Payment, origin: &Origin) -> Option<Status> {
        let body = serde_json::to_vec(payment).ok()?;
        let sent = self.exchange((Method::POST, "/payments"), body, Some(origin), ANSWER_BYTES_MAX);
        let answer = self.signed(self.within(ANSWER_MAX, sent).await?)?;
        if is_fenced(&answer) {
            self.log_failure(format!(
                "the adapter has fenced this cluster, because a restored one has taken over the name `{}`; stop this one",
                origin.cluster
            ));
        }
        status(&payment.reference, &answer)
    }

    /// Fences the cluster's earlier epochs, and reads a page of its payments.
    pub(super) async fn recover(&self, recovery: &Recovery) -> Result<RecoveryPage, NoList> {
        use StatusCode as Code;
        let silent = || NoList::Silent(self.last_failure().unwrap_or_default());
        let body = serde_json::to_vec(recovery).map_err(|_| silent())?;
        let sent = self.exchange((Method::POST, "/recoveries"), body, None, PAGE_BYTES_MAX);
        let received = self.within(ANSWER_MAX, sent).await.ok_or_else(silent)?;
        // An adapter need not sign its answer to a request that it does not know. Believing it only makes recovery slower.
        if [Code::NOT_FOUND, Code::METHOD_NOT_ALLOWED, Code::NOT_IMPLEMENTED]
            .contains(&received.status)
        {
            return Err(NoList::Unsupported);
        }
        match self.signed(received).ok_or_else(silent)? {
            answer if is_fenced(&answer) => Err(NoList::Fenced),
            (Code::OK, body) => serde_json::from_slice(&body)
                .map_err(|why| NoList::Silent(format!("the list is malformed: {why}"))),
            (status, _) => Err(NoList::Silent(format!("the response has status {status}"))),
        }
    }

    /// Reads a payment's status without submitting it.
    pub(super) async fn inquire(&self, reference: &str) -> Option<Status> {
        let path = format!("/payments/{reference}");
        let answer =
            self.ask((Method::GET, &path), Vec::new(), ANSWER_MAX, ANSWER_BYTES_MAX).await?;
        status(reference, &answer)
    }

    /// Exchanges a card number for a token.
    pub(super) async fn token(&self, number: &str) -> BankSaid<CardToken> {
        let Ok(body) = serde_json::to_vec(&Named { number: number.to_owned() }) else {
            return BankSaid::Nothing;
        };
        let answer = self.ask((Method::POST, "/cards"), body, ANSWER_MAX, ANSWER_BYTES_MAX);
        said(answer.await, |Token { card, funding }| {
            let funding = funding.as_str().and_then(CardFunding::from_name);
            (card != number).then_some(CardToken { token: card, funding })
        })
    }

    /// Asks the bank to verify a holder's name or code.
    pub(super) async fn check_holder(
        &self,
        CheckId(reference): CheckId,
        check: HolderCheck,
    ) -> BankSaid<BankVerdict> {
        let reference = format!("ver_{reference:032x}");
        let (path, body) = match check {
            HolderCheck::Name(number, name) => {
                let (number, holder_name) = (number.reveal().into(), name.reveal().into());
                let check = NameCheck { reference, number, holder_name };
                ("/verifications".to_owned(), serde_json::to_vec(&check))
            }
            HolderCheck::Code(code) => {
                let check = CodeCheck { code: code.reveal().into() };
                (format!("/verifications/{reference}"), serde_json::to_vec(&check))
            }
        };
        let Ok(body) = body else { return BankSaid::Nothing };
        let answer = self.ask((Method::POST, &path), body, ANSWER_MAX, ANSWER_BYTES_MAX);
        said(answer.await, |verdict| {
            Some(match verdict {
                Verdict::Match => BankVerdict::Match,
                Verdict::Mismatch => BankVerdict::Mismatch,
                Verdict::Expired => BankVerdict::Expired,
            })
        })
    }

    pub(super) async fn bill(&self, card: &str) -> BankSaid<CardBill> {
        let path = format!("/bills/{card}");
        let answer = self.ask((Method::GET, &path), Vec::new(), ANSWER_MAX, ANSWER_BYTES_MAX);
        said(answer.await, |bill: Owed| {
            let Owed { full_minor: full, minimum_minor: minimum, .. } = bill;
            let is_sound = bill.card == card && minimum <= full && full <= ledger::AMOUNT_MAX;
            let currency = Currency::from_code(&bill.currency).ok().filter(|_| is_sound)?;
            let due = bill.due_date.parse().ok()?;
            Some(CardBill { bill: Bill { full, minimum, due }, currency })
        })
    }

    /// Downloads the bank's file for a business day, if it is available.
    pub(super) async fn file(&self, date: &str) -> Option<Arc<DayFile>> {
        let mut files = self.files.lock().await;
        files.retain(|_, (read, _)| read.elapsed() < FILE_FRESH);
        if let Some((_, file)) = files.get(date) {
            return Some(Arc::clone(file));
        }
        let path = format!("/files/{date}");
        let (status, body) =
            self.ask((Method::GET, &path), Vec::new(), FILE_MAX, FILE_BYTES_MAX).await?;
        // A large file takes seconds to index, and this thread may serve a shard.
        let read = || tokio::task::spawn_blocking(move || DayFile::read(&body));
        let read = (status == StatusCode::OK).then(read)?.await.ok()?;
        let unreadable = |why: &_| tracing::warn!(date, %why, "a bank's file cannot be read");
        let file = Arc::new(read.inspect_err(unreadable).ok()?);
        files.insert(date.to_owned(), (Instant::now(), Arc::clone(&file)));
        Some(file)
    }

    async fn ask(
        &self,
        to: (Method, &str),
        body: Vec<u8>,
        within: Duration,
        bytes_max: usize,
    ) -> Option<(StatusCode, Bytes)> {
        self.signed(self.within(within, self.exchange(to, body, None, bytes_max)).await?)
    }

    async fn within(
        &self,
        within: Duration,
        exchange: impl Future<Output = anyhow::Result<Received>>,
    ) -> Option<Received> {
        let asked = tokio::time::timeout(within, exchange).await;
        let asked = asked.unwrap_or_else(|_| Err(anyhow!("no response within {within:?}")));
        asked.inspect_err(|why| self.log_failure(format!("{why:#}"))).ok()
    }

    fn signed(
        &self,
        Received { status, body, is_signed }: Received,
    ) -> Option<(StatusCode, Bytes)> {
        if !is_signed {
            self.log_failure(format!(
                "the response ({status}) has no valid signature; check `secret` and both clocks"
            ));
        }
        is_signed.then_some((status, body))
    }

    fn log_failure(&self, why: String) {
        let mut warned = self.warned.lock().unwrap_or_else(PoisonError::into_inner);
        if warned.as_ref().is_some_and(|(at, _)| at.elapsed() < WARNING_INTERVAL) {
            tracing::debug!(bank = self.name, why, "a bank request failed");
        } else {
            tracing::warn!(bank = self.name, why, "a bank request failed");
            *warned = Some((Instant::now(), why));
        }
    }

    async fn exchange(
        &self,
        (method, path): (Method, &str),
        body: Vec<u8>,
        origin: Option<&Origin>,
        bytes_max: usize,
    ) -> anyhow::Result<Received> {
        let url = Url::parse(&format!("{}{path}", self.url))?;
        let (authorization, nonce) =
            self.secret.authorize((method.as_str(), &request_target(&url)), &body);
        let mut request = self
            .http
            .request(method, url)
            .header(AUTHORIZATION, authorization)
            .header(CONTENT_TYPE, "application/json");
        if let Some(origin) = origin {
            request = request.header(ORIGIN, self.secret.origin(origin, &nonce));
        }
        let response = request.body(body).send().await.map_err(cause)?;
        let status = response.status();
        let signature = response.headers().get(SIGNATURE).and_then(|value| value.to_str().ok());
        let signature = signature.unwrap_or_default().to_owned();
        let body = read_body(response, bytes_max).await?;
        let is_signed = self.secret.has_signed(&signature, &nonce, status.as_u16(), &body);
        Ok(Received { status, body: body.into(), is_signed })
    }
}

struct Received {
    status: StatusCode,
    body: Bytes,
    is_signed: bool,
}

fn is_fenced((status, body): &(StatusCode, Bytes)) -> bool {
    *status == StatusCode::CONFLICT && serde_json::from_slice::<Fence>(body).is_ok()
}

/// Parses a response about a card. `read` validates and converts its body.
fn said<A: DeserializeOwned, T>(
    answer: Option<(StatusCode, Bytes)>,
    read: impl FnOnce(A) -> Option<T>,
) -> BankSaid<T> {
    match answer {
        Some((StatusCode::NOT_FOUND, _)) => BankSaid::NotKnown,
        Some((StatusCode::OK, body)) => {
            let read = serde_json::from_slice(&body).ok().and_then(read);
            read.map_or(BankSaid::Nothing, BankSaid::This)
        }
        Some(_) | None => BankSaid::Nothing,
    }
}

/// Parses a payment's status. `None` if the response is malformed or has another reference.
fn status(reference: &str, (status, body): &(StatusCode, Bytes)) -> Option<Status> {
    let answer: Answer = serde_json::from_slice(body).ok()?;
    let is_one = matches!(*status, StatusCode::OK | StatusCode::NOT_FOUND);
    (is_one && answer.reference == reference).then_some(answer.status)
}
