//! A run's target gateway and credentials: the same endpoint, certificates and API key that other
//! commands use.

use std::fmt;
use std::path::Path;
use std::sync::Arc;

use anyhow::{Context, ensure};
use http::header::{AUTHORIZATION, HeaderName, HeaderValue};
use http::{HeaderMap, Uri};
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use tokio_rustls::rustls::{ClientConfig, RootCertStore};

use app::config::settings::Client;

/// The header with which an operator acts for a tenant.
const TENANT: HeaderName = HeaderName::from_static("paycore-tenant");

/// A gateway's gRPC address, with the TLS settings and credentials for it.
#[derive(Clone)]
pub(super) struct GatewayAddress {
    address: String,
    tls: Option<(TlsConnector, ServerName<'static>)>,
    shown: HeaderMap,
    settings: Arc<Client>,
}

impl fmt::Debug for GatewayAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Gate").field("address", &self.address).finish_non_exhaustive()
    }
}

impl GatewayAddress {
    /// A plaintext gateway at `host:port` that needs no credentials.
    pub(super) fn plain(address: &str) -> Self {
        Self {
            address: address.to_owned(),
            tls: None,
            shown: HeaderMap::new(),
            settings: Arc::default(),
        }
    }

    /// The gateway, certificates and API key from the settings.
    pub(super) fn of(settings: &Client) -> anyhow::Result<Self> {
        let Client { endpoint, api_key, tenant, .. } = settings;
        ensure!(
            !endpoint.contains(','),
            "a bench measures one gateway; give --cluster one address"
        );
        settings.check_plaintext()?;
        let uri: Uri = endpoint.parse().context("the endpoint")?;
        let host = uri.host().context("the endpoint names no host")?;
        let is_tls = uri.scheme_str() == Some("https");
        let port = uri.port_u16().unwrap_or(if is_tls { 443 } else { 80 });
        let mut gate = Self::plain(&format!("{host}:{port}"));
        gate.settings = Arc::new(settings.clone());
        if is_tls {
            let name = host.trim_matches(['[', ']']).to_owned();
            let name = ServerName::try_from(name).context("the endpoint's host")?;
            gate.tls = Some((connector(settings)?, name));
        }
        if let Some(key) = api_key {
            let mut bearer = HeaderValue::try_from(format!("Bearer {}", key.reveal()))
                .context("the API key has invalid characters")?;
            bearer.set_sensitive(true);
            gate.shown.insert(AUTHORIZATION, bearer);
        }
        if let Some(tenant) = tenant {
            gate.shown.insert(TENANT, HeaderValue::from(*tenant));
        }
        Ok(gate)
    }

    /// Another port of the same host, with the same certificates and credentials.
    pub(super) fn at(&self, address: &str) -> Self {
        Self { address: address.to_owned(), ..self.clone() }
    }

    /// The same operator, acting for a tenant.
    pub(super) fn for_tenant(&self, tenant: u32) -> Self {
        let mut gate = self.clone();
        gate.shown.insert(TENANT, HeaderValue::from(tenant));
        Arc::make_mut(&mut gate.settings).tenant = Some(tenant);
        gate
    }

    /// The tenant for which an operator acts.
    pub(super) fn tenant(&self) -> Option<u32> {
        self.settings.tenant
    }

    /// The SDK's client of this gateway.
    pub(super) fn client(&self) -> anyhow::Result<client::Client> {
        let endpoint = format!("{}://{}", self.scheme(), self.address);
        Ok(Client { endpoint, ..Client::clone(&self.settings) }.connect_lazy()?)
    }

    /// The address as `host:port`.
    pub(super) fn address(&self) -> &str {
        &self.address
    }

    /// The TLS connector and the expected server name. `None` for plaintext.
    pub(super) const fn tls(&self) -> Option<&(TlsConnector, ServerName<'static>)> {
        self.tls.as_ref()
    }

    /// The credential headers of every call.
    pub(super) const fn shown(&self) -> &HeaderMap {
        &self.shown
    }

    pub(super) const fn scheme(&self) -> &'static str {
        if self.tls.is_some() { "https" } else { "http" }
    }
}

fn connector(settings: &Client) -> anyhow::Result<TlsConnector> {
    let mut roots = RootCertStore::empty();
    if let Some(ca) = &settings.ca {
        for root in certificates(ca)? {
            roots.add(root).with_context(|| ca.display().to_string())?;
        }
    } else {
        roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    }
    let config = ClientConfig::builder_with_provider(app::outbound::tls_provider())
        .with_safe_default_protocol_versions()?
        .with_root_certificates(roots);
    let mut config = match settings.cert.as_ref().zip(settings.key.as_ref()) {
        None => config.with_no_client_auth(),
        Some((cert, key)) => {
            config.with_client_auth_cert(certificates(cert)?, private_key(key)?)?
        }
    };
    config.alpn_protocols.push(b"h2".to_vec());
    Ok(TlsConnector::from(Arc::new(config)))
}

pub(super) fn private_key(file: &Path) -> anyhow::Result<PrivateKeyDer<'static>> {
    PrivateKeyDer::from_pem_slice(&read(file)?).with_context(|| file.display().to_string())
}

pub(super) fn certificates(file: &Path) -> anyhow::Result<Vec<CertificateDer<'static>>> {
    let text = read(file)?;
    let found = CertificateDer::pem_slice_iter(&text).collect::<Result<Vec<_>, _>>();
    let found = found.with_context(|| file.display().to_string())?;
    ensure!(!found.is_empty(), "{} holds no certificate", file.display());
    Ok(found)
}

fn read(file: &Path) -> anyhow::Result<Vec<u8>> {
    app::input::read_generated(file)
        .map(String::into_bytes)
        .with_context(|| file.display().to_string())
}

#[cfg(test)]
mod tests {
    use super::*;
    use app::config::settings::Secret;

    fn settings(endpoint: &str) -> Client {
        Client { endpoint: endpoint.to_owned(), ..Client::default() }
    }

    #[test]
    fn the_address_and_headers_come_from_the_settings() {
        for (endpoint, address) in
            [("http://10.0.0.1:7100/", "10.0.0.1:7100"), ("http://[::1]:7100", "[::1]:7100")]
        {
            let gate = GatewayAddress::of(&settings(endpoint)).unwrap();
            assert_eq!((gate.address(), gate.scheme()), (address, "http"));
            assert!(gate.shown().is_empty() && gate.tls().is_none());
        }
        let mut with_key = settings("http://127.0.0.1:7100");
        (with_key.api_key, with_key.tenant) = (Some(Secret::from("pk_secret")), Some(7));
        let gate = GatewayAddress::of(&with_key).unwrap();
        assert_eq!(gate.shown()["authorization"], "Bearer pk_secret");
        assert_eq!(gate.shown()["paycore-tenant"], "7");
        assert!(!format!("{gate:?} {:?}", gate.shown()).contains("secret"));
        with_key.api_key = Some(Secret::from("pk_\n"));
        assert!(GatewayAddress::of(&with_key).is_err());
    }

    #[test]
    fn tls_needs_an_authority_that_can_be_read() {
        let mut secure = settings("https://127.0.0.1:7100");
        assert!(GatewayAddress::of(&secure).is_ok(), "the system's authorities");
        let home = tempfile::tempdir().unwrap();
        secure.ca = Some(home.path().join("ca.pem"));
        assert!(GatewayAddress::of(&secure).is_err(), "the CA file is missing");
        std::fs::write(home.path().join("ca.pem"), "nothing").unwrap();
        let why = GatewayAddress::of(&secure).unwrap_err().to_string();
        assert!(why.contains("holds no certificate"), "{why}");
    }
}
