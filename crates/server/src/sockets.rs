//! A process's listening sockets, which it binds itself or receives already open.

use std::collections::HashMap;
use std::io;
use std::net::{SocketAddr, TcpListener};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use app::exit::Failure;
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
pub struct Sockets(Arc<Mutex<Known>>);

#[derive(Debug, Default)]
struct Known {
    open: HashMap<String, TcpListener>,
    resolved: HashMap<String, Vec<SocketAddr>>,
}

impl Sockets {
    /// Wraps open sockets, each under the address that will be requested.
    pub fn opened(open: impl IntoIterator<Item = (String, TcpListener)>) -> Self {
        Self(Arc::new(Mutex::new(Known { open: open.into_iter().collect(), ..Known::default() })))
    }

    /// Waits until the addresses resolve, so that listening on them needs no name server.
    pub(crate) async fn resolve(&self, addresses: &[Option<&String>]) -> Result<(), Failure> {
        for &address in addresses.iter().flatten() {
            let found = app::listen::resolve(address).await?;
            self.lock().resolved.insert(address.clone(), found);
        }
        Ok(())
    }

    /// A non-blocking listener on an address. Must be called in a tokio runtime.
    pub fn listen(&self, address: &str) -> io::Result<tokio::net::TcpListener> {
        raise_file_limit();
        tokio::net::TcpListener::from_std(self.listen_std(address)?)
    }

    /// Like [`Self::listen`], for use on another runtime.
    pub(crate) fn listen_std(&self, address: &str) -> io::Result<TcpListener> {
        let resolved = self.lock().resolved.remove(address);
        let listener = match (self.take(address), resolved) {
            (Some(open), _) => open,
            (None, Some(resolved)) => TcpListener::bind(resolved.as_slice())?,
            (None, None) => TcpListener::bind(address)?,
        };
        listener.set_nonblocking(true)?;
        rustix::net::listen(&listener, BACKLOG)?;
        Ok(listener)
    }

    /// Removes and returns the open socket of an address.
    #[must_use]
    pub fn take(&self, address: &str) -> Option<TcpListener> {
        self.lock().open.remove(address)
    }

    fn lock(&self) -> MutexGuard<'_, Known> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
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
