//! A process's listening sockets, which it binds itself or receives already open.

use std::collections::HashMap;
use std::io;
use std::net::TcpListener;
use std::sync::{Arc, Mutex, PoisonError};

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// The accept backlog, as large as a gateway's connection limit. The standard library's 128
/// overflows when all clients reconnect after a restart, and each dropped one retries a second
/// later.
const BACKLOG: i32 = 4_096;

/// Descriptors that a process needs when all its ports are full. With the usual soft limit of 1,024, silent peers could take
/// the descriptors that a node needs for its log.
const FILES_MIN: u64 = 10_240;

/// Sockets that are already open, by address. Any other address is bound on demand.
///
/// Passing an open socket avoids the race in which another process takes a port between closing and
/// rebinding it.
#[derive(Clone, Debug, Default)]
pub struct Sockets(Arc<Mutex<HashMap<String, TcpListener>>>);

impl Sockets {
    /// Wraps open sockets, each under the address that will be requested.
    pub fn opened(open: impl IntoIterator<Item = (String, TcpListener)>) -> Self {
        Self(Arc::new(Mutex::new(open.into_iter().collect())))
    }

    /// A non-blocking listener on an address.
    pub async fn listen(&self, address: &str) -> io::Result<tokio::net::TcpListener> {
        raise_file_limit();
        let listener = match self.take(address) {
            Some(open) => {
                open.set_nonblocking(true)?;
                tokio::net::TcpListener::from_std(open)?
            }
            None => tokio::net::TcpListener::bind(address).await?,
        };
        rustix::net::listen(&listener, BACKLOG)?;
        Ok(listener)
    }

    /// Like [`Self::listen`], for use on another runtime.
    pub(crate) fn listen_std(&self, address: &str) -> io::Result<TcpListener> {
        let listener = self.take(address).map_or_else(|| TcpListener::bind(address), Ok)?;
        listener.set_nonblocking(true)?;
        rustix::net::listen(&listener, BACKLOG)?;
        Ok(listener)
    }

    /// Removes and returns the open socket of an address.
    #[must_use]
    pub fn take(&self, address: &str) -> Option<TcpListener> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).remove(address)
    }
}

/// Raises the soft limit on open files to [`FILES_MIN`], as far as the hard limit allows.
fn raise_file_limit() {
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    if current.is_none_or(|current| current >= FILES_MIN) {
        return;
    }
    let wanted = maximum.unwrap_or(FILES_MIN).min(FILES_MIN);
    let raised = setrlimit(Resource::Nofile, Rlimit { current: Some(wanted), maximum });
    if raised.is_err() || wanted < FILES_MIN {
        tracing::warn!("connections can use up the limit on open files; raise it to {FILES_MIN}");
    }
}
