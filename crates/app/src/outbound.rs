//! HTTP clients for the services that the operator configures: banks and the risk engine.
//!
//! A client talks only to the configured address. It follows no redirect and ignores the proxy
//! variables of the environment, so that neither can divert a card number.

use std::net::IpAddr;
use std::path::Path;
use std::sync::Arc;

use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use reqwest::redirect::Policy;
use reqwest::{Certificate, Client, ClientBuilder, Identity, Response, Url};
use tokio_rustls::rustls::RootCertStore;

use crate::exit::Failure;

pub use access::tls::provider as tls_provider;
pub use runtime::dns::connector;

/// Idle connections kept per service. It matches the number of calls that a shard leader runs at
/// once.
const IDLE_MAX: usize = 64;

/// Begins an HTTP client that trusts only these CAs. reqwest needs to be given ring, and its own default fails on a host without CAs.
pub fn trusting(roots: impl IntoIterator<Item = Certificate>) -> ClientBuilder {
    let _installed_before = Arc::unwrap_or_clone(tls_provider()).install_default();
    Client::builder().tls_certs_only(roots)
}

/// The system's CAs, without any that cannot be used.
pub fn system_roots() -> impl Iterator<Item = Certificate> {
    let found = rustls_native_certs::load_native_certs().certs.into_iter();
    let usable = found.filter(|it| RootCertStore::empty().add(it.clone()).is_ok());
    usable.filter_map(|it| Certificate::from_der(&it).ok())
}

/// The PEM files for TLS to one service.
#[derive(Clone, Copy, Debug, Default)]
pub struct TlsFiles<'a> {
    /// The only CAs to trust. Without it, the system's CAs are trusted.
    pub ca: Option<&'a Path>,
    /// The client certificate chain, for mutual TLS.
    pub cert: Option<&'a Path>,
    pub key: Option<&'a Path>,
}

impl TlsFiles<'_> {
    /// Why these files cannot be used with `url`, if they cannot.
    pub(crate) fn problem(self, url: &str) -> Option<&'static str> {
        if self.cert.is_some() != self.key.is_some() {
            return Some("only one of `cert` and `key` is set; set both or neither");
        }
        let is_unused = self.ca.or(self.cert).is_some() && !url.starts_with("https://");
        is_unused.then_some("`ca` or `cert` is set, but the address has no TLS; use https://")
    }

    /// Builds a client for the service at `url`. Relative paths start at `directory`.
    ///
    /// # Errors
    /// When a file cannot be read or used. The message begins with `service`.
    pub fn client(self, service: &str, url: &str, directory: &Path) -> Result<Client, Failure> {
        let invalid = |what: String| Failure::config(format!("{service}: {what}"));
        let read = |key: &str, file: &Path| {
            let path = directory.join(file);
            crate::input::read_bytes(&path, crate::input::DOCUMENT_BYTES_MAX).map_err(|why| {
                invalid(format!("cannot read `{key}` file {}: {why}", path.display()))
            })
        };
        let mut roots = Vec::new();
        if let Some(ca) = self.ca {
            roots = Certificate::from_pem_bundle(&read("ca", ca)?).unwrap_or_default();
            if roots.is_empty() {
                return Err(invalid(format!("`ca` file {} has no PEM certificate", ca.display())));
            }
        } else if url.starts_with("https://") {
            roots.extend(system_roots());
        }
        let mut builder = trusting(roots)
            .redirect(Policy::none())
            .no_proxy()
            .dns_resolver(Arc::new(Resolver))
            .pool_max_idle_per_host(IDLE_MAX);
        if let Some((cert, key)) = self.cert.zip(self.key) {
            let pem = [read("cert", cert)?, read("key", key)?].join(&b'\n');
            builder = builder.identity(Identity::from_pem(&pem).map_err(|_| {
                invalid(format!(
                    "`cert` {} and `key` {} must be a PEM certificate and its unencrypted key",
                    cert.display(),
                    key.display()
                ))
            })?);
        }
        builder.build().map_err(|why| {
            invalid(format!("cannot set up TLS: {:#}; check `ca`, `cert` and `key`", cause(why)))
        })
    }
}

struct Resolver;

impl Resolve for Resolver {
    fn resolve(&self, name: Name) -> Resolving {
        Box::pin(async move {
            let found = runtime::dns::resolve(name.as_str()).await?;
            Ok(Box::new(found.into_iter()) as Addrs)
        })
    }
}

/// A request's error without its URL, which may hold a secret. `{:#}` prints the whole chain.
pub fn cause(error: reqwest::Error) -> anyhow::Error {
    error.without_url().into()
}

pub async fn read_body(mut response: Response, bytes_max: usize) -> anyhow::Result<Vec<u8>> {
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(cause)? {
        let fits = body.len().saturating_add(chunk.len()) <= bytes_max;
        anyhow::ensure!(fits, "the response is longer than {bytes_max} bytes");
        body.extend_from_slice(&chunk);
    }
    Ok(body)
}

/// Whether `text` is `http://` or `https://`, a host and an optional port, and nothing else.
pub fn is_origin(text: &str) -> bool {
    let has_scheme = text.starts_with("https://") || text.starts_with("http://");
    let is_bare = |url: Url| url.path() == "/" && url.port() != Some(0);
    has_scheme && !text.contains(['@', '?', '#', ' ']) && Url::parse(text).is_ok_and(is_bare)
}

/// Whether what is sent to a URL leaves this machine without TLS.
pub(crate) fn is_exposed(url: &str) -> bool {
    url.starts_with("http://") && !is_loopback(url)
}

/// Whether a URL names this machine.
pub fn is_loopback(url: &str) -> bool {
    Url::parse(url).is_ok_and(|url| {
        let host = url.host_str().unwrap_or_default();
        let ip = host.trim_matches(['[', ']']).parse::<IpAddr>();
        ip.map_or(host == "localhost", |ip| ip.is_loopback())
    })
}
