//! The lanes' TLS requirement: both ends must prove their node ids. The caller supplies the TLS
//! implementation.
//!
//! A node's certificate names the node. The dialler requires the name of the node that it wants,
//! and the listener compares the certificate with the greeting. So one node's certificate cannot be
//! used by another.

use std::fmt;
use std::sync::Arc;

use tonic::transport::ClientTlsConfig;

/// How peers are dialled with TLS.
#[derive(Clone)]
pub struct PeerTls(Arc<dyn Fn(u64) -> ClientTlsConfig + Send + Sync>);

impl PeerTls {
    /// `how` is called with the peer's id for every new connection. It returns the trusted roots,
    /// this node's certificate, and the name that the peer's certificate must have.
    #[must_use]
    pub fn new(how: impl Fn(u64) -> ClientTlsConfig + Send + Sync + 'static) -> Self {
        Self(Arc::new(how))
    }

    #[must_use]
    pub fn to(&self, node: u64) -> ClientTlsConfig {
        (self.0)(node)
    }
}

impl fmt::Debug for PeerTls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PeerTls").finish_non_exhaustive()
    }
}

/// The node that a dialler's certificate names, if any. The server adds it to the request's
/// extensions. A node with TLS refuses a lane without it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Certified {
    pub node: Option<u64>,
}
