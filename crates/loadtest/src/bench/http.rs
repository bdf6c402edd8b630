//! Sends transfers to the HTTP API. Each caller has its own connection, because HTTP/1.1 carries
//! one call at a time.
//!
//! Requests are written directly to the socket, as `wrk` does. A full HTTP client would cost nearly
//! as much CPU as the server under test.

use std::io::Write;
use std::rc::Rc;

use anyhow::{Context, ensure};
use http::StatusCode;
use serde::Deserialize;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::answers::AttemptResult;
use super::lane::ANSWER_TIMEOUT;
use super::template::{CURRENCY, Transfer};
use super::unary::Caller;

const PATH: &str = "/v1/transfers";

/// Limits for a response. The gateway's have a few headers and at most an envelope with all its shares.
pub(super) const HEADERS_MAX: usize = 32;
pub(super) const ANSWER_BYTES_MAX: usize = 64 << 10;

/// The header that marks a replayed outcome.
const REPLAYED: &str = "idempotent-replayed";

/// A caller that connects on first use.
#[derive(Debug)]
pub(super) struct HttpCaller {
    address: Rc<str>,
    connection: Option<TcpStream>,
    /// The buffer for the request, reused for the response.
    bytes: Vec<u8>,
    body: Vec<u8>,
}

#[derive(Debug, PartialEq)]
struct Answer {
    result: AttemptResult,
    /// Whether the gateway closes the connection after it.
    is_last: bool,
}

pub(super) struct Response<'a> {
    pub(super) status: StatusCode,
    pub(super) body: &'a [u8],
    is_repeated: bool,
    /// Whether the gateway closes the connection after it.
    pub(super) is_last: bool,
}

/// The fields of a success response that the verdict needs.
#[derive(Deserialize)]
struct Posted {
    transfer: String,
    replayed: bool,
    #[serde(default)]
    share_minor: i64,
}

/// The fields of an error response that the verdict needs.
#[derive(Deserialize)]
struct Problem {
    code: String,
}

impl HttpCaller {
    /// `address` is `host:port`.
    pub(super) fn to(address: Rc<str>) -> Self {
        Self { address, connection: None, bytes: Vec::with_capacity(1_024), body: Vec::new() }
    }

    async fn connect(&self) -> std::io::Result<TcpStream> {
        let tcp = TcpStream::connect(&*self.address).await?;
        tcp.set_nodelay(true)?;
        Ok(tcp)
    }

    async fn ask(&mut self, tcp: &mut TcpStream, transfer: &Transfer) -> anyhow::Result<Answer> {
        let Self { address, bytes, body, .. } = self;
        let Transfer { key, debit, credit, amount } = transfer;
        body.clear();
        write!(
            body,
            r#"{{"debit_account":"{debit}","credit_account":"{credit}","amount":{{"amount":{amount},"currency":"{CURRENCY}"}}}}"#
        )?;
        let (key, length) = (str::from_utf8(key)?, body.len());
        bytes.clear();
        write!(
            bytes,
            "POST {PATH} HTTP/1.1\r\nhost: {address}\r\nidempotency-key: {key}\r\n\
             content-type: application/json\r\ncontent-length: {length}\r\n\r\n"
        )?;
        bytes.extend_from_slice(body);
        tcp.write_all(bytes).await?;

        bytes.clear();
        loop {
            ensure!(tcp.read_buf(bytes).await? > 0, "the connection has ended");
            ensure!(bytes.len() <= ANSWER_BYTES_MAX, "the response is too long");
            if let Some(heard) = read(bytes)? {
                return Ok(heard);
            }
        }
    }
}

impl Caller for HttpCaller {
    async fn call(&mut self, transfer: &Transfer) -> AttemptResult {
        let mut tcp = match self.connection.take() {
            Some(tcp) => tcp,
            None => match self.connect().await {
                Ok(tcp) => tcp,
                Err(_) => return AttemptResult::not_connected(),
            },
        };
        match tokio::time::timeout(ANSWER_TIMEOUT, self.ask(&mut tcp, transfer)).await {
            Ok(Ok(Answer { result, is_last })) => {
                self.connection = (!is_last).then_some(tcp);
                result
            }
            Ok(Err(_)) | Err(_) => AttemptResult::nothing(),
        }
    }
}

impl<'a> Response<'a> {
    /// `None` if it is incomplete.
    pub(super) fn parse(bytes: &'a [u8]) -> anyhow::Result<Option<Self>> {
        let mut headers = [httparse::EMPTY_HEADER; HEADERS_MAX];
        let mut answer = httparse::Response::new(&mut headers);
        let httparse::Status::Complete(head) = answer.parse(bytes)? else { return Ok(None) };
        let length = content_length(answer.headers)?;
        let body = bytes.get(head..).unwrap_or_default();
        ensure!(body.len() <= length, "more than one answer");
        let status = StatusCode::from_u16(answer.code.unwrap_or(0))?;
        let is_last = header(answer.headers, "connection")
            .is_some_and(|it| it.eq_ignore_ascii_case(b"close"));
        let is_repeated = header(answer.headers, REPLAYED).is_some();
        Ok((body.len() == length).then_some(Self { status, body, is_repeated, is_last }))
    }

    pub(super) fn result(&self) -> AttemptResult {
        heard(self.status, self.is_repeated, self.body)
    }
}

fn header<'a>(headers: &[httparse::Header<'a>], name: &str) -> Option<&'a [u8]> {
    headers.iter().find(|header| header.name.eq_ignore_ascii_case(name)).map(|header| header.value)
}

pub(super) fn content_length(headers: &[httparse::Header<'_>]) -> anyhow::Result<usize> {
    let length = header(headers, "content-length").context("a message without a length")?;
    Ok(str::from_utf8(length)?.parse()?)
}

/// Parses the response to a transfer. `None` if it is incomplete.
fn read(bytes: &[u8]) -> anyhow::Result<Option<Answer>> {
    Ok(Response::parse(bytes)?.map(|it| Answer { result: it.result(), is_last: it.is_last }))
}

fn heard(status: StatusCode, is_repeated: bool, body: &[u8]) -> AttemptResult {
    if status == StatusCode::OK {
        let posted = serde_json::from_slice(body);
        return posted.map_or_else(
            |_| AttemptResult::nonsense(),
            |it: Posted| AttemptResult::posted(&it.transfer, it.replayed, it.share_minor),
        );
    }
    let problem = serde_json::from_slice(body).ok();
    let entry = problem.and_then(|Problem { code }| wire::catalogue::find(&code));
    entry.map_or_else(AttemptResult::nonsense, |entry| AttemptResult::of(entry, is_repeated))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_response_is_parsed_only_when_exactly_complete() {
        let answer =
            b"HTTP/1.1 409 Conflict\r\nContent-Length: 23\r\nidempotent-replayed: true\r\n\r\n\
                       {\"code\":\"INSUFFICIENT\"}";
        assert!((0..answer.len()).all(|end| read(&answer[..end]).unwrap().is_none()));
        let refused = AttemptResult::Rejected { code: "INSUFFICIENT".to_owned(), replayed: true };
        assert_eq!(read(answer).unwrap(), Some(Answer { result: refused, is_last: false }));
        let last = b"HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: 0\r\n\r\n";
        assert!(read(last).unwrap().unwrap().is_last);
        assert!(read(&answer.repeat(2)).is_err());
        assert!(read(b"HTTP/1.1 200 OK\r\n\r\n").is_err());
    }

    #[test]
    fn answers_are_read_as_the_api_writes_them() {
        let posted = br#"{"transfer":"transfers/tr_3-1042-7","replayed":true}"#;
        assert!(matches!(
            heard(StatusCode::OK, true, posted),
            AttemptResult::Posted { replayed: true, .. }
        ));
        let refused = br#"{"code":"INSUFFICIENT","status":409}"#;
        let code = "INSUFFICIENT".to_owned();
        let expected = AttemptResult::Rejected { code, replayed: false };
        assert_eq!(heard(StatusCode::CONFLICT, false, refused), expected);
        for (code, may_be_done) in [("NO_LEADER", false), ("OUTCOME_UNKNOWN", true)] {
            let body = format!(r#"{{"code":"{code}"}}"#);
            let heard = heard(StatusCode::SERVICE_UNAVAILABLE, false, body.as_bytes());
            assert!(
                matches!(heard, AttemptResult::Failed { unknown, retryable: true, .. } if unknown == may_be_done)
            );
        }
        let proxy = heard(StatusCode::BAD_GATEWAY, false, b"<html>");
        assert!(matches!(proxy, AttemptResult::Failed { unknown: true, .. }));
    }
}
