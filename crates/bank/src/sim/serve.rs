//! The simulated bank's HTTP server.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures::future::BoxFuture;
use http::header::{AUTHORIZATION, CONTENT_TYPE, HeaderValue};
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::{Bytes, Incoming};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Method, Request, Response, StatusCode};
use hyper_util::rt::{TokioIo, TokioTimer};
use jiff::civil::Date;
use ledger::Time;
use products::BusinessDate;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;
use tokio_rustls::TlsAcceptor;

use super::book::{Book, Refused};
use super::fault_profile::{FaultProfile, FaultSource, LATER_MS_MAX};
use super::holders::Holders;
use super::notifier::Notifier;
use crate::clock::Clock;
use crate::protocol::{
    ANSWER_BYTES_MAX, Answer, CodeCheck, Fence, Named, ORIGIN, Origin, Payment, SIGNATURE, Status,
    Token,
};
use crate::signature::Secret;

/// Maximum open connections. Each shard leader keeps several.
const CONNECTIONS_MAX: usize = 4_096;

/// Time-out of a TLS handshake, and of a request's headers.
const HEAD_MAX: Duration = Duration::from_secs(10);

/// The pause after a failed accept, so that a process that is out of file descriptors does not
/// spin.
const PAUSE: Duration = Duration::from_millis(100);

/// A day's file is available from 10:00 on the next day.
const FILE_AFTER_MS: u64 = 10 * 60 * 60 * 1_000;

#[derive(Debug)]
pub struct Bank {
    secret: Secret,
    book: Mutex<Book>,
    holders: Mutex<Holders>,
    faults: Mutex<FaultSource>,
    files_at_once: bool,
    has_recoveries: bool,
    notifier: Notifier,
    clock: Clock,
}

/// The bank closes the connection without a response.
#[derive(Clone, Copy, Debug, thiserror::Error)]
#[error("connection dropped on purpose")]
struct HungUp;

type HttpResponse = Response<Full<Bytes>>;

impl Bank {
    pub(super) fn new(
        secret: Secret,
        book: Book,
        fault_profile: FaultProfile,
        files_at_once: bool,
    ) -> Self {
        let (book, faults) = (Mutex::new(book), Mutex::new(FaultSource::new(fault_profile)));
        Self {
            secret,
            book,
            holders: Mutex::default(),
            faults,
            files_at_once,
            has_recoveries: true,
            notifier: Notifier::new(),
            clock: Clock::Wall,
        }
    }

    #[must_use]
    pub fn with_clock(self, clock: Clock) -> Self {
        Self { clock, ..self }
    }

    pub(super) fn with_recoveries(self, has_recoveries: bool) -> Self {
        Self { has_recoveries, ..self }
    }

    pub(super) fn with_holders(self, holders: Holders) -> Self {
        Self { holders: Mutex::new(holders), ..self }
    }

    pub(super) fn with_notifier(self, notifier: Notifier) -> Self {
        Self { notifier, ..self }
    }

    /// Drops the connection if the clock cannot be read.
    async fn now_ms(&self) -> Result<u64, HungUp> {
        self.clock.now().await.map(|now| now.0).map_err(|why| {
            tracing::warn!(%why, "the cluster's test clock cannot be read");
            HungUp
        })
    }

    async fn answer(self: &Arc<Self>, request: Request<Incoming>) -> Result<HttpResponse, HungUp> {
        let (head, body) = request.into_parts();
        let path = head.uri.path();
        if let Some(card) = path.strip_prefix("/cards/").filter(|_| head.method == Method::GET) {
            let now_ms = self.now_ms().await?;
            let card = lock(&self.book).card(card, now_ms);
            return Ok(json(StatusCode::OK, &card));
        }
        if let Some(digits) = path.strip_prefix("/codes/").filter(|_| head.method == Method::GET) {
            return Ok(match lock(&self.holders).last_code(digits) {
                Some(code) => said(StatusCode::OK, format!("{code}\n")),
                None => {
                    said(StatusCode::NOT_FOUND, "no code was sent for these last four digits\n")
                }
            });
        }
        let body = Limited::new(body, ANSWER_BYTES_MAX).collect().await;
        let body = body.map_err(|_| HungUp)?.to_bytes();
        let shown = head.headers.get(AUTHORIZATION).and_then(|shown| shown.to_str().ok());
        let at = (head.method.as_str(), path);
        let nonce = shown.and_then(|shown| self.secret.check(shown, at, &body));
        let Some(nonce) = nonce else {
            return Ok(said(
                StatusCode::UNAUTHORIZED,
                "the signature is missing, wrong or expired\n",
            ));
        };
        let read = |shown: &HeaderValue| self.secret.check_origin(shown.to_str().ok()?, &nonce);
        let origin = match head.headers.get(ORIGIN).map(read) {
            Some(None) => return Ok(said(StatusCode::UNAUTHORIZED, "the origin's MAC is wrong\n")),
            origin => origin.flatten(),
        };
        let fault = lock(&self.faults).fault();
        if fault.drops_request {
            return Err(HungUp);
        }
        let now_ms = self.now_ms().await?;
        let answer = if at == ("POST", "/payments") {
            let answer = self.pay(&body, origin, now_ms);
            self.call_back(&body, now_ms).await;
            answer
        } else {
            self.act(&head.method, path, &body, now_ms)
        };
        if !fault.delay.is_zero() {
            tokio::time::sleep(fault.delay).await;
        }
        if fault.drops_response { Err(HungUp) } else { Ok(self.sign(answer, &nonce).await) }
    }

    fn pay(&self, body: &Bytes, origin: Option<Origin>, now_ms: u64) -> HttpResponse {
        let Ok(payment) = serde_json::from_slice::<Payment>(body) else {
            return said(StatusCode::BAD_REQUEST, "the body is not a valid payment\n");
        };
        let decide = || lock(&self.faults).decision();
        let paid = lock(&self.book).pay(&payment, origin, now_ms, decide);
        paid.map_or_else(refusal, |status| answered(payment.reference, status))
    }

    fn act(&self, method: &Method, path: &str, body: &Bytes, now_ms: u64) -> HttpResponse {
        if (method, path) == (&Method::POST, "/recoveries") && self.has_recoveries {
            let Ok(asked) = serde_json::from_slice(body) else {
                return said(StatusCode::BAD_REQUEST, "the body is not a valid recovery\n");
            };
            let page = lock(&self.book).recover(&asked, now_ms);
            return page.map_or_else(refusal, |page| json(StatusCode::OK, &page));
        }
        if (method, path) == (&Method::POST, "/cards") {
            let Ok(Named { number }) = serde_json::from_slice(body) else {
                return said(StatusCode::BAD_REQUEST, "the body has no card number\n");
            };
            // The number is not stored. The token is a keyed hash, so it is always the same.
            let card = format!("tok_{}", self.secret.name(number.as_bytes()));
            // The demo's credit cards are UnionPay cards that end in 6625.
            let is_debit = number.starts_with("62") && !number.ends_with("6625");
            let funding = if is_debit { "debit" } else { "credit" };
            return json(StatusCode::OK, &Token { card, funding: funding.into() });
        }
        if (method, path) == (&Method::POST, "/verifications") {
            let Ok(check) = serde_json::from_slice(body) else {
                return said(StatusCode::BAD_REQUEST, "the body is not a valid verification\n");
            };
            return json(StatusCode::OK, &lock(&self.holders).check_name(check, &self.secret));
        }
        if let Some(reference) =
            path.strip_prefix("/verifications/").filter(|_| method == Method::POST)
        {
            let Ok(CodeCheck { code }) = serde_json::from_slice(body) else {
                return said(StatusCode::BAD_REQUEST, "the body has no code\n");
            };
            return json(StatusCode::OK, &lock(&self.holders).check_code(reference, &code));
        }
        if let Some(card) = path.strip_prefix("/bills/").filter(|_| method == Method::GET) {
            return json(StatusCode::OK, &lock(&self.book).bill(card, now_ms));
        }
        if let Some(reference) = path.strip_prefix("/payments/").filter(|_| method == Method::GET) {
            return answered(reference.to_owned(), lock(&self.book).inquire(reference, now_ms));
        }
        match path.strip_prefix("/files/").filter(|_| method == Method::GET) {
            Some(date) if self.has_file(date, now_ms) => {
                said(StatusCode::OK, lock(&self.book).file(date, now_ms))
            }
            Some(_) | None => said(StatusCode::NOT_FOUND, "not found\n"),
        }
    }

    /// Sends a payment's notification before the response or, for a delayed payment, after the
    /// delay.
    async fn call_back(self: &Arc<Self>, body: &Bytes, now_ms: u64) {
        let payment = serde_json::from_slice::<Payment>(body).ok();
        let Some((reference, url)) = payment.and_then(|it| Some((it.reference, it.notify_url?)))
        else {
            return;
        };
        if !lock(&self.faults).calls_back() {
            return;
        }
        let status = lock(&self.book).inquire(&reference, now_ms);
        if status != Status::Processing {
            return self.notifier.tell(&self.secret, &url, &Answer { reference, status }).await;
        }
        let bank = Arc::clone(self);
        tokio::spawn(async move {
            tokio::time::sleep(Duration::from_millis(LATER_MS_MAX)).await;
            let Ok(now_ms) = bank.now_ms().await else { return };
            let status = lock(&bank.book).inquire(&reference, now_ms);
            bank.notifier.tell(&bank.secret, &url, &Answer { reference, status }).await;
        });
    }

    /// Whether a day's file is available: from the next morning, or immediately with
    /// `--files-at-once`.
    fn has_file(&self, date: &str, now_ms: u64) -> bool {
        let is_date = date.parse::<Date>().is_ok();
        let morning_before = BusinessDate::at(Time(now_ms.saturating_sub(FILE_AFTER_MS)));
        is_date && (self.files_at_once || date < morning_before.to_string().as_str())
    }

    async fn sign(&self, answer: HttpResponse, nonce: &str) -> HttpResponse {
        let (mut head, body) = answer.into_parts();
        let body = body.collect().await.map(|body| body.to_bytes()).unwrap_or_default();
        let signature = self.secret.sign(nonce, head.status.as_u16(), &body);
        let signature = HeaderValue::from_str(&signature).expect("digits are printable");
        head.headers.insert(SIGNATURE, signature);
        Response::from_parts(head, Full::new(body))
    }
}

fn lock<T>(shared: &Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}

fn refusal(why: Refused) -> HttpResponse {
    match why {
        Refused::Reused => {
            said(StatusCode::CONFLICT, "the reference belongs to a different payment\n")
        }
        Refused::Fenced => json(StatusCode::CONFLICT, &Fence::Fenced),
        Refused::Unwritten => {
            said(StatusCode::INTERNAL_SERVER_ERROR, "the data file cannot be written\n")
        }
    }
}

fn answered(reference: String, status: Status) -> HttpResponse {
    let is_known = status != Status::NotFound;
    let code = if is_known { StatusCode::OK } else { StatusCode::NOT_FOUND };
    json(code, &Answer { reference, status })
}

fn json(status: StatusCode, content: &impl serde::Serialize) -> HttpResponse {
    let body = serde_json::to_vec(content).expect("strings and numbers always serialize");
    let mut answer = said(status, body);
    answer.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    answer
}

fn said(status: StatusCode, body: impl Into<Bytes>) -> HttpResponse {
    let mut answer = Response::new(Full::new(body.into()));
    *answer.status_mut() = status;
    answer
}

/// Serves plaintext HTTP until it is dropped.
pub fn serve(listener: TcpListener, bank: Bank) -> BoxFuture<'static, ()> {
    Box::pin(async move {
        serve_with(listener, bank, None).await;
    })
}

pub(super) async fn serve_with(listener: TcpListener, bank: Bank, tls: Option<TlsAcceptor>) {
    let (bank, places) = (Arc::new(bank), Arc::new(Semaphore::new(CONNECTIONS_MAX)));
    loop {
        let place = Arc::clone(&places).acquire_owned().await;
        match listener.accept().await {
            Ok((socket, _)) => {
                let (bank, tls) = (Arc::clone(&bank), tls.clone());
                tokio::spawn(async move {
                    // The connection is closed on a malformed request, and when an injected fault drops it.
                    let _ended = Box::pin(connection(socket, bank, tls)).await;
                    drop(place);
                });
            }
            Err(why) => {
                tracing::warn!(%why, "cannot accept a connection");
                tokio::time::sleep(PAUSE).await;
            }
        }
    }
}

async fn connection(
    socket: TcpStream,
    bank: Arc<Bank>,
    tls: Option<TlsAcceptor>,
) -> anyhow::Result<()> {
    socket.set_nodelay(true)?;
    let Some(tls) = tls else { return Ok(requests(socket, bank).await?) };
    let socket = tokio::time::timeout(HEAD_MAX, tls.accept(socket)).await??;
    Ok(requests(socket, bank).await?)
}

async fn requests(
    socket: impl AsyncRead + AsyncWrite + Unpin,
    bank: Arc<Bank>,
) -> Result<(), hyper::Error> {
    let service = service_fn(move |request: Request<Incoming>| {
        let bank = Arc::clone(&bank);
        async move { bank.answer(request).await }
    });
    http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(HEAD_MAX)
        .serve_connection(TokioIo::new(socket), service)
        .await
}
