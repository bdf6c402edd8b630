//! The sockets a process listens on: opened by the process itself, or before it by who starts it.

use std::collections::HashMap;
use std::io;
use std::net::TcpListener;
use std::sync::{Arc, Mutex, PoisonError};

/// Connections that may wait to be accepted: as many as a gateway takes. The standard library's 128 overflow when all
/// clients come back at once after a restart, and whoever is turned away tries again a second later.
const BACKLOG: i32 = 4_096;

/// Sockets that are open already, by address; all others are opened when they are asked for.
///
/// Who lets the system choose a port and then closes it, to have it opened again, may find that somebody else got it.
#[derive(Clone, Debug, Default)]
pub struct Sockets(Arc<Mutex<HashMap<String, TcpListener>>>);

impl Sockets {
    /// Hands over sockets that are open, each under the address that will be asked for.
    pub fn opened(open: impl IntoIterator<Item = (String, TcpListener)>) -> Self {
        Self(Arc::new(Mutex::new(open.into_iter().collect())))
    }

    /// The socket that listens on an address. It does not block.
    ///
    /// # Errors
    /// When the address cannot be had.
    pub async fn listen(&self, address: &str) -> io::Result<tokio::net::TcpListener> {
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

    /// As [`Self::listen`], for another runtime than the one that runs.
    ///
    /// # Errors
    /// When the address cannot be had.
    pub(crate) fn listen_for_another(&self, address: &str) -> io::Result<TcpListener> {
        let listener = self.take(address).map_or_else(|| TcpListener::bind(address), Ok)?;
        listener.set_nonblocking(true)?;
        Ok(listener)
    }

    fn take(&self, address: &str) -> Option<TcpListener> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).remove(address)
    }
}
