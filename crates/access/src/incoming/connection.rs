//! An accepted byte stream, which reports its progress and fails once its listener has closed it.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio_rustls::server::TlsStream;
use tonic::transport::server::Connected;

use super::Port;
use super::table::{Entry, Remote};
use crate::tls::Role;

/// The length of the HTTP/2 client preface (RFC 9113, section 3.4).
const PREFACE_BYTES: usize = 24;

/// An accepted connection, after its TLS handshake if the port has TLS.
#[derive(Debug)]
pub struct Connection {
    stream: Carrier,
    entry: Entry,
    port: Port,
    preface_left: usize,
    is_write_pending: bool,
    has_written: bool,
}

/// The identity in a peer's certificate.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Shown {
    /// `None` if the peer presented no certificate of the cluster.
    pub role: Option<Role>,
    /// The node that the certificate names, if it names exactly one.
    pub node: Option<u64>,
    pub certificate: Option<wire::audit_log::Fingerprint>,
}

#[derive(Debug)]
pub(crate) enum Carrier {
    Plain(TcpStream),
    /// TLS, boxed because of its keys and buffers.
    Tls(Box<TlsStream<TcpStream>>),
}

impl Connection {
    pub(super) const fn new(stream: Carrier, entry: Entry, port: Port) -> Self {
        Self {
            stream,
            entry,
            port,
            preface_left: PREFACE_BYTES,
            is_write_pending: false,
            has_written: false,
        }
    }

    #[must_use]
    pub fn remote(&self) -> Remote {
        self.entry.remote.clone()
    }

    fn note_read(&mut self, bytes: usize) {
        self.entry.slot().note_read();
        if (1..=bytes).contains(&self.preface_left) {
            self.entry.slot().note_preface();
            // A node's port has no API keys, so a caller that gets this far has passed every check.
            if self.port == Port::Node {
                self.entry.remote.assign_to_operator();
            }
        }
        self.preface_left = self.preface_left.saturating_sub(bytes);
    }

    fn note_write<T>(&mut self, polled: Poll<T>) -> Poll<T> {
        self.is_write_pending = polled.is_pending();
        self.entry.slot().set_blocked(self.is_write_pending);
        if polled.is_ready() {
            self.has_written = true;
            self.entry.slot().note_write();
        }
        polled
    }

    /// Flushing TCP always succeeds, so a finished flush does not prove that a pending write can
    /// proceed.
    fn note_flush<T>(&self, polled: Poll<T>) -> Poll<T> {
        self.entry.slot().set_blocked(self.is_write_pending || polled.is_pending());
        polled
    }
}

impl Connected for Connection {
    type ConnectInfo = Remote;

    fn connect_info(&self) -> Remote {
        self.remote()
    }
}

/// Polls either kind of stream, or fails if the listener has closed the connection.
macro_rules! poll_open {
    ($connection:ident . $method:ident($context:ident $(, $argument:ident)?)) => {
        if $connection.entry.slot().poll_closed($context).is_ready() {
            Poll::Ready(Err(io::ErrorKind::TimedOut.into()))
        } else {
            match &mut $connection.stream {
                Carrier::Plain(stream) => Pin::new(stream).$method($context $(, $argument)?),
                Carrier::Tls(stream) => Pin::new(stream).$method($context $(, $argument)?),
            }
        }
    };
}

impl AsyncRead for Connection {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        to: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = to.filled().len();
        ready!(poll_open!(self.poll_read(context, to)))?;
        self.note_read(to.filled().len().saturating_sub(before));
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Connection {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let polled = poll_open!(self.poll_write(context, bytes));
        self.note_write(polled)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        parts: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let polled = poll_open!(self.poll_write_vectored(context, parts));
        self.note_write(polled)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let polled = poll_open!(self.poll_flush(context));
        self.note_flush(polled)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let polled = poll_open!(self.poll_shutdown(context));
        self.note_flush(polled)
    }

    /// `h2` asks before its first write. If the answer is yes, it gives each message of 256 bytes
    /// or more a system call of its own; otherwise it joins messages of up to 1 KiB. It asks again
    /// for each write, so larger messages are still not copied.
    fn is_write_vectored(&self) -> bool {
        self.has_written
    }
}
