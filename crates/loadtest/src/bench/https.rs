//! A pool of HTTP/1.1 connections over TLS, for calls with any credential.
//!
//! A call takes an idle connection or opens one, so the pool is as large as the most calls that
//! were in flight together. Like [`http`](super::http), it writes requests directly.

use std::cell::RefCell;
use std::io::Write;

use anyhow::{Context, ensure};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio_rustls::client::TlsStream;

use super::answers::AttemptResult;
use super::gate::GatewayAddress;
use super::http::{ANSWER_BYTES_MAX, Response};
use super::lane::ANSWER_TIMEOUT;

#[derive(Debug)]
pub(super) struct Pool {
    gate: GatewayAddress,
    idle: RefCell<Vec<Connection>>,
}

#[derive(Debug)]
struct Connection {
    stream: Box<TlsStream<TcpStream>>,
    /// The buffer for the request, reused for the response.
    bytes: Vec<u8>,
}

pub(super) struct Call<'a> {
    pub(super) path: &'a str,
    /// The value of the `Authorization` header.
    pub(super) credential: &'a str,
    /// `None` for a GET.
    pub(super) post: Option<Post<'a>>,
}

pub(super) struct Post<'a> {
    /// The header that carries the idempotency key, and its value.
    pub(super) key: (&'a str, &'a str),
    pub(super) json: &'a str,
}

impl Pool {
    /// `gate` has the address of the HTTP API.
    pub(super) fn to(gate: &GatewayAddress) -> Self {
        Self { gate: gate.clone(), idle: RefCell::default() }
    }

    /// Makes one attempt, and passes the response to `read`. An error says why there is none.
    pub(super) async fn call<T>(
        &self,
        call: &Call<'_>,
        read: impl FnOnce(&Response<'_>) -> T,
    ) -> Result<T, AttemptResult> {
        let idle = self.idle.borrow_mut().pop();
        let mut connection = match idle {
            Some(connection) => connection,
            None => match tokio::time::timeout(ANSWER_TIMEOUT, Box::pin(self.connect())).await {
                Ok(Ok(connection)) => connection,
                Ok(Err(_)) | Err(_) => return Err(AttemptResult::not_connected()),
            },
        };
        let asking = connection.ask(self.gate.address(), call, read);
        let Ok(Ok((answer, is_last))) = tokio::time::timeout(ANSWER_TIMEOUT, asking).await else {
            // The gateway may have restarted, and each stale connection would fail one more call.
            self.idle.borrow_mut().clear();
            return Err(AttemptResult::nothing());
        };
        if !is_last {
            self.idle.borrow_mut().push(connection);
        }
        Ok(answer)
    }

    async fn connect(&self) -> anyhow::Result<Connection> {
        let (tls, name) = self.gate.tls().context("the gateway has no TLS")?;
        let tcp = TcpStream::connect(self.gate.address()).await?;
        tcp.set_nodelay(true)?;
        let stream = tls.with_alpn(vec![b"http/1.1".to_vec()]).connect(name.clone(), tcp).await?;
        Ok(Connection { stream: Box::new(stream), bytes: Vec::with_capacity(2_048) })
    }
}

impl Connection {
    /// Also returns whether the gateway closes the connection.
    async fn ask<T>(
        &mut self,
        host: &str,
        Call { path, credential, post }: &Call<'_>,
        read: impl FnOnce(&Response<'_>) -> T,
    ) -> anyhow::Result<(T, bool)> {
        let Self { stream, bytes } = self;
        let method = if post.is_some() { "POST" } else { "GET" };
        bytes.clear();
        write!(
            bytes,
            "{method} {path} HTTP/1.1\r\nhost: {host}\r\nauthorization: {credential}\r\n"
        )?;
        match post {
            Some(Post { key: (header, key), json }) => write!(
                bytes,
                "{header}: {key}\r\ncontent-type: application/json\r\ncontent-length: {}\r\n\r\n{json}",
                json.len()
            )?,
            None => bytes.extend_from_slice(b"\r\n"),
        }
        stream.write_all(bytes).await?;
        stream.flush().await?;

        bytes.clear();
        loop {
            ensure!(stream.read_buf(bytes).await? > 0, "the connection has ended");
            ensure!(bytes.len() <= ANSWER_BYTES_MAX, "the response is too long");
            if let Some(response) = Response::parse(bytes)? {
                return Ok((read(&response), response.is_last));
            }
        }
    }
}
