//! Mutual TLS. A connection inside a cluster must present a certificate from the cluster's CA
//! before any of its data is read.
//!
//! A certificate's role is one of its subject alternative names ([`Role::name_in`]):
//! `node.prod.paycore` for a node of the cluster `prod`, and `gateway.prod.paycore` for a gateway.
//! So a gateway cannot make calls that are reserved for nodes, and a certificate of another cluster
//! under the same CA grants nothing. A node's certificate also carries its id ([`node_name`]), as
//! in `node-2.prod.paycore`, so a stolen one can impersonate only that node.
//!
//! A client verifies the host name that it dialled. Between nodes, the node name is verified
//! instead ([`Identity::dialler_to`]), because the peer's identity matters and its address does
//! not.
//!
//! Certificates can be replaced at run time. Each new connection uses the latest [`Identity`] from
//! a watch channel, and existing connections stay open.
//!
//! An [`Acceptor`] can also be plaintext, and then admits every connection. Each refused connection
//! is logged with the reason.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use strum::{EnumIter, IntoEnumIterator as _, IntoStaticStr};
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::client::verify_server_name;
use tokio_rustls::rustls::crypto::{CryptoProvider, ring};
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, pem};
use tokio_rustls::rustls::server::danger::ClientCertVerifier;
use tokio_rustls::rustls::server::{ParsedCertificate, VerifierBuilderError, WebPkiClientVerifier};
use tokio_rustls::rustls::{RootCertStore, ServerConfig};
use tonic::transport::{Certificate, ClientTlsConfig, Identity as TonicIdentity};
use webpki::EndEntityCert;

use crate::incoming::{Carrier, Port, Shown};

/// Generous for two round trips and a signature.
const HANDSHAKE_MAX: Duration = Duration::from_secs(5);

/// The cryptography of all TLS.
#[must_use]
#[expect(deprecated, reason = "it has no post-quantum key exchange, but the build has ring alone")]
pub fn provider() -> Arc<CryptoProvider> {
    Arc::new(ring::default_provider())
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumIter, IntoStaticStr)]
#[strum(serialize_all = "snake_case", const_into_str)]
pub enum Role {
    Node,
    Gateway,
    /// A caller of a gateway.
    Client,
}

impl Role {
    /// The subject alternative name that grants this role in a cluster.
    #[must_use]
    pub fn name_in(self, cluster: &str) -> String {
        format!("{}.{cluster}.paycore", self.into_str())
    }
}

/// The subject alternative name that identifies a node of a cluster.
#[must_use]
pub fn node_name(node: u64, cluster: &str) -> String {
    format!("node-{node}.{cluster}.paycore")
}

/// Which client certificates a listener requires.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClientAuth {
    /// Nodes and gateways of the cluster.
    Members,
    /// Any certificate of the cluster, with any role.
    Certified,
    /// No certificate is required, but one that is presented must be valid.
    Everybody,
}

/// A process's certificate and key, and the CAs that it trusts.
#[derive(Clone)]
pub struct Identity {
    cluster: String,
    authority: Vec<u8>,
    certificate: Vec<u8>,
    key: Vec<u8>,
    /// The certificate chain and key of the public listeners, if they have their own.
    public: Option<(Vec<u8>, Vec<u8>)>,
}

impl std::fmt::Debug for Identity {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Identity").field("cluster", &self.cluster).finish_non_exhaustive()
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Expiry {
    /// Its key in the topology: `ca`, `cert` or `public_cert`.
    pub certificate: &'static str,
    /// In Unix seconds.
    pub at_s: i64,
}

impl Expiry {
    /// Operators are warned 30 days before expiry.
    pub const WARNING_S: i64 = 30 * 24 * 60 * 60;
}

/// When each certificate of a PEM text expires, in Unix seconds.
pub fn expiry_times(text: &[u8]) -> impl Iterator<Item = i64> {
    CertificateDer::pem_slice_iter(text).filter_map(|der| {
        let der = der.ok()?;
        let (_, certificate) = x509_parser::parse_x509_certificate(&der).ok()?;
        Some(certificate.validity().not_after.timestamp())
    })
}

impl Identity {
    /// When its certificates expire. A chain expires with its earliest certificate, and a set of
    /// CAs with its latest.
    #[must_use]
    pub fn expiries(&self) -> Vec<Expiry> {
        let public = self.public.as_ref().and_then(|(chain, _)| expiry_times(chain).min());
        let all = [
            ("ca", expiry_times(&self.authority).max()),
            ("cert", expiry_times(&self.certificate).min()),
            ("public_cert", public),
        ];
        let known =
            |(certificate, at_s): (_, Option<i64>)| Some(Expiry { certificate, at_s: at_s? });
        all.into_iter().filter_map(known).collect()
    }

    /// Takes PEM texts: the CA certificates, the process's own certificate chain, and its key.
    #[must_use]
    pub const fn new(
        cluster: String,
        authority: Vec<u8>,
        certificate: Vec<u8>,
        key: Vec<u8>,
    ) -> Self {
        Self { cluster, authority, certificate, key, public: None }
    }

    /// Adds a PEM certificate chain and key for the public listeners. Any CA may have issued them.
    #[must_use]
    pub fn with_public(self, certificate: Vec<u8>, key: Vec<u8>) -> Self {
        Self { public: Some((certificate, key)), ..self }
    }

    /// A client configuration that trusts only the cluster's CA, verifies the host name, and
    /// presents this certificate.
    #[must_use]
    pub fn dialler(&self) -> ClientTlsConfig {
        ClientTlsConfig::new()
            .ca_certificate(Certificate::from_pem(&self.authority))
            .identity(TonicIdentity::from_pem(&self.certificate, &self.key))
            .timeout(HANDSHAKE_MAX)
    }

    /// Like [`Self::dialler`], but verifies the node's name instead of the host name.
    #[must_use]
    pub fn dialler_to(&self, node: u64) -> ClientTlsConfig {
        self.dialler().domain_name(node_name(node, &self.cluster))
    }

    /// Checks that the certificates and keys parse and belong together.
    pub fn check(&self) -> Result<(), TlsError> {
        self.rule(ClientAuth::Members)?;
        self.rule(ClientAuth::Everybody).map(drop)
    }

    fn rule(&self, client_auth: ClientAuth) -> Result<Rule, TlsError> {
        let provider = provider();
        let (chain, key, names) =
            match self.public.as_ref().filter(|_| client_auth != ClientAuth::Members) {
                Some((chain, key)) => (chain, key, ("public_cert", "public_key")),
                None => (&self.certificate, &self.key, ("cert", "key")),
            };
        let chain = certificates(chain, names.0)?;
        let key = PrivateKeyDer::from_pem_slice(key)
            .map_err(|why| TlsError::Pem { what: names.1, why })?;
        let config = ServerConfig::builder_with_provider(Arc::clone(&provider))
            .with_safe_default_protocol_versions()?
            .with_client_cert_verifier(self.verifier(client_auth, provider)?)
            .with_single_cert(chain, key)
            .map_err(|why| TlsError::Pair { cert: names.0, key: names.1, why })?;
        let acceptor = |protocols: &[&str]| {
            let mut config = config.clone();
            config.alpn_protocols = protocols.iter().map(|name| name.as_bytes().to_vec()).collect();
            TlsAcceptor::from(Arc::new(config))
        };
        let (http1, http2) = (acceptor(&["http/1.1", "http/1.0"]), acceptor(&["h2"]));
        Ok(Rule { http1, http2, client_auth, cluster: self.cluster.clone() })
    }

    fn verifier(
        &self,
        client_auth: ClientAuth,
        provider: Arc<CryptoProvider>,
    ) -> Result<Arc<dyn ClientCertVerifier>, TlsError> {
        let mut roots = RootCertStore::empty();
        for root in certificates(&self.authority, "ca")? {
            roots.add(root)?;
        }
        let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider);
        let verifier = match client_auth {
            ClientAuth::Members | ClientAuth::Certified => verifier,
            ClientAuth::Everybody => verifier.allow_unauthenticated(),
        };
        Ok(verifier.build()?)
    }
}

fn certificates(text: &[u8], what: &'static str) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    let read = CertificateDer::pem_slice_iter(text).collect::<Result<Vec<_>, _>>();
    let read = read.map_err(|why| TlsError::Pem { what, why })?;
    if read.is_empty() { Err(TlsError::Nothing(what)) } else { Ok(read) }
}

#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    #[error("`{what}` cannot be read: {why}")]
    Pem { what: &'static str, why: pem::Error },
    #[error("`{0}` holds no certificate")]
    Nothing(&'static str),
    #[error("`{cert}` and `{key}` cannot be used together: {why}")]
    Pair {
        /// The name of the certificate's setting.
        cert: &'static str,
        /// The name of the key's setting.
        key: &'static str,
        why: tokio_rustls::rustls::Error,
    },
    #[error("a certificate cannot be used: {0}")]
    Unfit(#[from] tokio_rustls::rustls::Error),
    #[error("the CA certificate cannot be used: {0}")]
    Authority(#[from] VerifierBuilderError),
}

/// Accepts connections, with or without a TLS handshake.
#[derive(Clone, Debug, Default)]
pub struct Acceptor {
    keeper: Option<Arc<Keeper>>,
}

/// Rebuilds the TLS configuration when the identity changes.
struct Keeper {
    identity: watch::Receiver<Arc<Identity>>,
    client_auth: ClientAuth,
    /// The current configuration and the identity that it was built for.
    made: Mutex<(Arc<Identity>, Arc<Rule>)>,
}

impl Keeper {
    fn rule(&self) -> Arc<Rule> {
        let now = Arc::clone(&self.identity.borrow());
        let mut made = self.made.lock().expect("nothing panics while it holds the rule");
        if !Arc::ptr_eq(&made.0, &now) {
            match now.rule(self.client_auth) {
                Ok(rule) => made.1 = Arc::new(rule),
                Err(why) => tracing::error!(%why, "a listener cannot use the new certificates"),
            }
            made.0 = now;
        }
        Arc::clone(&made.1)
    }
}

struct Rule {
    http1: TlsAcceptor,
    http2: TlsAcceptor,
    client_auth: ClientAuth,
    cluster: String,
}

impl std::fmt::Debug for Keeper {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Keeper").field("guests", &self.client_auth).finish_non_exhaustive()
    }
}

impl Acceptor {
    /// An acceptor without TLS, for loopback and trusted networks.
    #[must_use]
    pub const fn plaintext() -> Self {
        Self { keeper: None }
    }

    /// An acceptor that presents the latest identity to each new connection.
    ///
    /// # Errors
    /// If the current identity is unusable. An unusable later identity is logged, and the previous
    /// one stays in use.
    pub fn of(
        identity: watch::Receiver<Arc<Identity>>,
        client_auth: ClientAuth,
    ) -> Result<Self, TlsError> {
        let now = Arc::clone(&identity.borrow());
        let rule = Arc::new(now.rule(client_auth)?);
        let keeper = Keeper { identity, client_auth, made: Mutex::new((now, rule)) };
        Ok(Self { keeper: Some(Arc::new(keeper)) })
    }

    #[must_use]
    pub const fn is_tls(&self) -> bool {
        self.keeper.is_some()
    }

    /// Performs the handshake. `None` if the connection is refused.
    pub(crate) async fn accept(&self, stream: TcpStream, port: Port) -> Option<(Carrier, Shown)> {
        let Some(keeper) = &self.keeper else {
            return Some((Carrier::Plain(stream), Shown::default()));
        };
        let rule = keeper.rule();
        let acceptor = match port {
            Port::Http => &rule.http1,
            Port::Grpc | Port::Node => &rule.http2,
        };
        let from = stream.peer_addr().map_or_else(|_| "?".to_owned(), |from| from.to_string());
        let stream = match tokio::time::timeout(HANDSHAKE_MAX, acceptor.accept(stream)).await {
            Ok(Ok(stream)) => stream,
            Ok(Err(why)) => {
                tracing::warn!(from, %why, "turned a connection away: the TLS handshake failed");
                return None;
            }
            Err(_) => {
                tracing::warn!(from, "turned a connection away: the TLS handshake timed out");
                return None;
            }
        };
        let leaf = stream.get_ref().1.peer_certificates().and_then(<[_]>::first);
        let role = leaf.and_then(|leaf| role_of(leaf, &rule.cluster));
        let may_pass = match rule.client_auth {
            ClientAuth::Members => matches!(role, Some(Role::Node | Role::Gateway)),
            ClientAuth::Certified => role.is_some(),
            ClientAuth::Everybody => true,
        };
        if !may_pass {
            let cluster = &rule.cluster;
            tracing::warn!(
                from,
                cluster,
                "turned a connection away: its certificate names no role of this cluster that the port accepts"
            );
            return None;
        }
        let node = leaf.and_then(|leaf| node_of(leaf, &rule.cluster));
        let certificate = leaf.map(|leaf| wire::audit_log::Fingerprint::of(leaf));
        Some((Carrier::Tls(Box::new(stream)), Shown { role, node, certificate }))
    }
}

fn role_of(leaf: &CertificateDer<'_>, cluster: &str) -> Option<Role> {
    let leaf = ParsedCertificate::try_from(leaf).ok()?;
    Role::iter().find(|role| {
        let name = ServerName::try_from(role.name_in(cluster));
        name.is_ok_and(|name| verify_server_name(&leaf, &name).is_ok())
    })
}

/// The node that a verified certificate names. `None` if it names none or several.
fn node_of(leaf: &CertificateDer<'_>, cluster: &str) -> Option<u64> {
    let leaf = EndEntityCert::try_from(leaf).ok()?;
    let mut nodes = leaf.valid_dns_names().filter_map(|name| node_in(name, cluster));
    nodes.next().filter(|_| nodes.next().is_none())
}

/// The inverse of [`node_name`], ignoring case.
fn node_in(name: &str, cluster: &str) -> Option<u64> {
    let (first, _) = name.split_once('.')?;
    let (_, number) = first.split_once('-')?;
    let node = number.parse().ok()?;
    node_name(node, cluster).eq_ignore_ascii_case(name).then_some(node)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_nodes_name_is_read_as_it_is_written() {
        assert_eq!(node_in(&node_name(17, "prod"), "prod"), Some(17));
        assert_eq!(node_in("NODE-17.Prod.paycore", "prod"), Some(17));
        for other in [
            "node.prod.paycore",
            "node-17.test.paycore",
            "node-017.prod.paycore",
            "node-+17.prod.paycore",
            "node--17.prod.paycore",
            "node-*.prod.paycore",
            "node-17.prod.paycore.example.com",
            "x.node-17.prod.paycore",
            "gateway-17.prod.paycore",
            "node-18446744073709551616.prod.paycore",
            "",
        ] {
            assert_eq!(node_in(other, "prod"), None, "{other}");
        }
    }
}
