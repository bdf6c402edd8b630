//! TLS settings for connecting to a gateway.

use tonic::transport::{Certificate, ClientTlsConfig, Identity};

/// A client's trusted certificate authority and optional client certificate.
#[derive(Clone, Debug)]
pub struct Tls(ClientTlsConfig);

impl Tls {
    /// Trusts server certificates issued by this PEM-encoded certificate authority for the endpoint's host.
    #[must_use]
    pub fn trusting(authority: &[u8]) -> Self {
        Self(ClientTlsConfig::new().ca_certificate(Certificate::from_pem(authority)))
    }

    /// Adds a PEM-encoded client certificate and private key, for mutual TLS.
    #[must_use]
    pub fn showing(self, certificate: &[u8], key: &[u8]) -> Self {
        Self(self.0.identity(Identity::from_pem(certificate, key)))
    }

    /// Trusts the system's certificate authorities, for a gateway with a publicly trusted certificate. `SSL_CERT_FILE` and
    /// `SSL_CERT_DIR` name other ones. Certificates that cannot be read are skipped.
    #[must_use]
    pub fn system_roots() -> Self {
        let found = rustls_native_certs::load_native_certs().certs;
        let roots = found.iter().filter_map(|root| webpki::anchor_from_trusted_cert(root).ok());
        Self(ClientTlsConfig::new().trust_anchors(roots.map(|root| root.to_owned())))
    }

    pub(crate) fn into_config(self) -> ClientTlsConfig {
        self.0
    }
}
