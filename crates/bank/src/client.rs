//! A bank as its clients see it. Whatever is not signed by the bank, or not understood, was not said.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use bytes::Bytes;
use gateway::{BankSaid, CardBill, News};
use http::header::{AUTHORIZATION, CONTENT_TYPE, HOST};
use http::{Method, Request, StatusCode};
use http_body_util::{BodyExt, Full, Limited};
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper_util::rt::TokioIo;
use ledger::{Currency, TenantId};
use products::customer::Bill;
use serde::de::DeserializeOwned;
use tokio::net::TcpStream;

use super::protocol::{
    ANSWER_BYTES_MAX, Answer, DayFile, FILE_BYTES_MAX, Named, Owed, Payment, SIGNATURE, Status,
    Token,
};
use super::signature::Secret;

/// How long a bank may take to answer; then it has said nothing, and is asked again later.
const ANSWER_MAX: Duration = Duration::from_secs(5);

/// How long it may take to send a file.
const FILE_MAX: Duration = Duration::from_secs(60);

/// How long a file that was read is good for whoever asks next: when a bank was away, a thousand payments ask for the same one.
const FILE_FRESH: Duration = Duration::from_secs(10);

/// Connections that are kept for the next question.
const IDLE_MAX: usize = 64;

/// A way to a bank.
#[derive(Debug)]
pub(super) struct BankClient {
    address: String,
    secret: Secret,
    /// Where gateways hear what it says by itself.
    notified: Option<String>,
    idle: Mutex<Vec<SendRequest<Full<Bytes>>>>,
    /// The files that were read just now, by date. Whoever reads one holds it, so that one at a time is in memory as text.
    files: tokio::sync::Mutex<BTreeMap<String, (Instant, Arc<DayFile>)>>,
}

impl BankClient {
    /// A way to the bank at `host:port`.
    pub(super) fn new(address: String, secret: Secret) -> Self {
        let (idle, files) = (Mutex::default(), tokio::sync::Mutex::default());
        Self { address, secret, notified: None, idle, files }
    }

    /// The same, of which a gateway hears what the bank says by itself.
    pub(super) fn notified_at(self, url: Option<String>) -> Self {
        Self { notified: url, ..self }
    }

    /// Where it may say what became of a tenant's payment.
    pub(super) fn notify_url(&self, tenant: TenantId) -> Option<String> {
        self.notified.as_ref().map(|url| format!("{url}?tenant={}", tenant.0))
    }

    /// What it has said by itself; `None` when it was somebody else.
    pub(super) fn hear(&self, News { authorization, target, body }: News<'_>) -> Option<Answer> {
        self.secret.check(authorization, ("POST", target), body)?;
        serde_json::from_slice(body).ok()
    }

    /// Asks for a payment, or what became of it. `None`: the bank has said nothing.
    pub(super) async fn pay(&self, payment: &Payment) -> Option<Status> {
        let body = serde_json::to_vec(payment).ok()?;
        let answer = self.ask((Method::POST, "/payments"), body, (ANSWER_MAX, ANSWER_BYTES_MAX));
        status(&payment.reference, &answer.await?)
    }

    /// Asks what became of a payment, and for none.
    pub(super) async fn inquire(&self, reference: &str) -> Option<Status> {
        let path = format!("/payments/{reference}");
        let answer =
            self.ask((Method::GET, &path), Vec::new(), (ANSWER_MAX, ANSWER_BYTES_MAX)).await?;
        status(reference, &answer)
    }

    /// What the bank calls the card with a number.
    pub(super) async fn token(&self, number: &str) -> BankSaid<String> {
        let Ok(body) = serde_json::to_vec(&Named { number: number.to_owned() }) else {
            return BankSaid::Nothing;
        };
        let answer = self.ask((Method::POST, "/cards"), body, (ANSWER_MAX, ANSWER_BYTES_MAX));
        said(answer.await, |token: Token| Some(token.card).filter(|card| card != number))
    }

    /// What the bank wants to be repaid for a card.
    pub(super) async fn bill(&self, card: &str) -> BankSaid<CardBill> {
        let path = format!("/bills/{card}");
        let answer = self.ask((Method::GET, &path), Vec::new(), (ANSWER_MAX, ANSWER_BYTES_MAX));
        said(answer.await, |bill: Owed| {
            let Owed { full_minor: full, minimum_minor: minimum, .. } = bill;
            let is_sound = bill.card == card && minimum <= full && full <= ledger::AMOUNT_MAX;
            let currency = Currency::from_code(&bill.currency).ok().filter(|_| is_sound)?;
            let due = bill.due_date.parse().ok()?;
            Some(CardBill { bill: Bill { full, minimum, due }, currency })
        })
    }

    /// What was paid on a business day, if the bank has a file of it.
    pub(super) async fn file(&self, date: &str) -> Option<Arc<DayFile>> {
        let mut files = self.files.lock().await;
        files.retain(|_, (read, _)| read.elapsed() < FILE_FRESH);
        if let Some((_, file)) = files.get(date) {
            return Some(Arc::clone(file));
        }
        let path = format!("/files/{date}");
        let (status, body) =
            self.ask((Method::GET, &path), Vec::new(), (FILE_MAX, FILE_BYTES_MAX)).await?;
        let text = std::str::from_utf8(&body).ok().filter(|_| status == StatusCode::OK)?;
        let file = Arc::new(DayFile::read(text)?);
        files.insert(date.to_owned(), (Instant::now(), Arc::clone(&file)));
        Some(file)
    }

    async fn ask(
        &self,
        to: (Method, &str),
        body: Vec<u8>,
        (within, bytes_max): (Duration, usize),
    ) -> Option<(StatusCode, Bytes)> {
        let asked = tokio::time::timeout(within, self.exchange(to, body, bytes_max)).await;
        match asked {
            Ok(Ok(answer)) => answer,
            Ok(Err(why)) => {
                tracing::debug!(bank = self.address, %why, "a bank has not answered");
                None
            }
            Err(_) => {
                tracing::debug!(bank = self.address, "a bank has not answered in time");
                None
            }
        }
    }

    async fn exchange(
        &self,
        (method, path): (Method, &str),
        body: Vec<u8>,
        bytes_max: usize,
    ) -> anyhow::Result<Option<(StatusCode, Bytes)>> {
        let mut connection = self.connection().await?;
        let (shown, nonce) = self.secret.authorize((method.as_str(), path), &body);
        let request = Request::builder()
            .method(method)
            .uri(path)
            .header(HOST, &self.address)
            .header(AUTHORIZATION, shown)
            .header(CONTENT_TYPE, "application/json")
            .body(Full::from(body))?;
        let answer = connection.send_request(request).await?;
        let status = answer.status();
        let signature = answer.headers().get(SIGNATURE).and_then(|shown| shown.to_str().ok());
        let signature = signature.unwrap_or_default().to_owned();
        let body = Limited::new(answer.into_body(), bytes_max).collect().await;
        let body = body.map_err(|why| anyhow::anyhow!("{why}"))?.to_bytes();
        self.keep(connection);
        if !self.secret.has_signed(&signature, &nonce, status.as_u16(), &body) {
            tracing::warn!(bank = self.address, %status, "an answer that the bank has not signed");
            return Ok(None);
        }
        Ok(Some((status, body)))
    }

    async fn connection(&self) -> anyhow::Result<SendRequest<Full<Bytes>>> {
        while let Some(mut idle) = self.idle() {
            if idle.ready().await.is_ok() {
                return Ok(idle);
            }
        }
        let tcp = TcpStream::connect(&self.address).await?;
        tcp.set_nodelay(true)?;
        let (requests, connection) = handshake(TokioIo::new(tcp)).await?;
        // Whoever waits for an answer on it hears that it has ended.
        tokio::spawn(async move { drop(connection.await) });
        Ok(requests)
    }

    fn idle(&self) -> Option<SendRequest<Full<Bytes>>> {
        self.lock().pop()
    }

    fn keep(&self, connection: SendRequest<Full<Bytes>>) {
        let mut idle = self.lock();
        if idle.len() < IDLE_MAX {
            idle.push(connection);
        }
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, Vec<SendRequest<Full<Bytes>>>> {
        self.idle.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// What an answer says about a card; `read` says what counts of it.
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

/// What an answer says about a payment; `None` when it is about none, or another.
fn status(reference: &str, (status, body): &(StatusCode, Bytes)) -> Option<Status> {
    let answer: Answer = serde_json::from_slice(body).ok()?;
    let is_one = matches!(*status, StatusCode::OK | StatusCode::NOT_FOUND);
    (is_one && answer.reference == reference).then_some(answer.status)
}
