//! Finds client settings that cannot work with an endpoint, before a request is sent.
//!
//! A gRPC client sends its request without waiting for the server's first byte. A wrong scheme or a missing client certificate
//! then looks like a lost answer, which is retried and reported as an unknown outcome. So a second connection waits for that byte.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use tokio_rustls::rustls::{
    AlertDescription, CertificateError, ClientConfig, Error, RootCertStore,
};

use crate::config::settings::Client;
use crate::exit::Failure;
use crate::options::urls_of;

/// Enough for a handshake with a distant server. If the server stays silent, the request's own
/// time-out applies.
const CHECK_MAX: Duration = Duration::from_secs(3);

/// How long a gateway has to answer before the next one is checked as well.
const HEAD_START: Duration = Duration::from_millis(200);

/// The HTTP/2 connection preface and an empty SETTINGS frame.
const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0";

/// The first byte of a TLS alert record.
const TLS_ALERT: u8 = 21;

/// What is wrong with the endpoint, and what to do.
type Mismatch = (&'static str, &'static str);

const NOT_GRPC: Mismatch =
    ("answers with HTTP/1, not gRPC", "use the gateway's gRPC port, and https:// if it has TLS");

/// Fails only if repeating the command cannot help: no gateway answers as it should, and one shows why.
pub(crate) async fn check(settings: &Client) -> Result<(), Failure> {
    let delays = (0..).map(|place| HEAD_START.saturating_mul(place));
    let mut checks = FuturesUnordered::new();
    for (url, delay) in urls_of(&settings.endpoint).zip(delays) {
        checks.push(check_after(delay, url, settings));
    }
    let mut verdict = Ok(());
    while let Some(checked) = checks.next().await {
        match checked {
            Some(Ok(())) => return Ok(()),
            Some(mismatch) => verdict = verdict.and(mismatch),
            None => {}
        }
    }
    verdict
}

/// `None` if the gateway gives no answer.
async fn check_after(delay: Duration, url: &str, settings: &Client) -> Option<Result<(), Failure>> {
    if !delay.is_zero() {
        tokio::time::sleep(delay).await;
    }
    let limit = CHECK_MAX.min(settings.timeout());
    let answer = tokio::time::timeout(limit, Box::pin(first_byte(url, settings))).await.ok()??;
    let mismatch = match &answer {
        Ok(TLS_ALERT) => Some((
            "expects TLS",
            "begin the endpoint with https://, and pass --ca or set client.ca if its CA is private",
        )),
        Ok(b'H') => Some(NOT_GRPC),
        Ok(_) => return Some(Ok(())),
        Err(why) => why.get_ref().and_then(|why| why.downcast_ref::<Error>()).and_then(explain),
    };
    let (cause, remedy) = mismatch?;
    let detail = answer.err().map(|why| format!(" ({why})")).unwrap_or_default();
    let message = format!("{url} {cause}{detail}; nothing was sent");
    Some(Err(Failure::config(message).with_hint(remedy)))
}

fn explain(error: &Error) -> Option<Mismatch> {
    Some(match error {
        Error::InvalidMessage(_) => (
            "does not use TLS",
            "begin the endpoint with http://, or select another context with --context",
        ),
        Error::InvalidCertificate(
            CertificateError::UnknownIssuer | CertificateError::BadSignature,
        ) => (
            "has a certificate from an untrusted CA",
            "pass the PEM file of the gateway's CA with --ca, or set client.ca",
        ),
        Error::InvalidCertificate(_) => (
            "has an unusable certificate",
            "use a host name that the certificate lists, or have the certificate replaced",
        ),
        Error::AlertReceived(AlertDescription::NoApplicationProtocol) => NOT_GRPC,
        Error::AlertReceived(
            AlertDescription::CertificateRequired
            | AlertDescription::CertificateExpired
            | AlertDescription::BadCertificate
            | AlertDescription::DecryptError
            | AlertDescription::UnknownCA,
        ) => (
            "requires a valid client certificate",
            "set client.cert and client.key to a certificate from the cluster's CA and its key",
        ),
        _ => return None,
    })
}

/// `None` if no connection can be made. The real connection reports why.
async fn first_byte(url: &str, settings: &Client) -> Option<io::Result<u8>> {
    let uri: http::Uri = url.parse().ok()?;
    let host = uri.host()?.trim_matches(['[', ']']);
    let tls = if uri.scheme_str() == Some("https") { Some(connector(settings)?) } else { None };
    let port = uri.port_u16().unwrap_or(if tls.is_some() { 443 } else { 80 });
    let mut addresses = runtime::dns::resolve(host).await.ok()?;
    for address in &mut addresses {
        address.set_port(port);
    }
    let stream = TcpStream::connect(addresses.as_slice()).await.ok()?;
    stream.set_nodelay(true).ok()?;
    let Some(tls) = tls else { return Some(greet(stream).await) };
    let name = ServerName::try_from(host.to_owned()).ok()?;
    Some(match tls.connect(name, stream).await {
        Ok(stream) => greet(stream).await,
        Err(why) => Err(why),
    })
}

async fn greet(mut stream: impl AsyncRead + AsyncWrite + Unpin) -> io::Result<u8> {
    // A server that has already closed the connection has sent its reason first.
    drop(stream.write_all(PREFACE).await);
    stream.read_u8().await
}

fn connector(settings: &Client) -> Option<TlsConnector> {
    let certificates = |file: &std::path::Path| -> Option<Vec<CertificateDer<'static>>> {
        CertificateDer::pem_file_iter(file).ok()?.map(Result::ok).collect()
    };
    // If a file is a pipe, the real connection has already drained it.
    if [&settings.ca, &settings.cert, &settings.key]
        .into_iter()
        .flatten()
        .any(|file| !file.is_file())
    {
        return None;
    }
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(match settings.ca.as_deref() {
        Some(file) => certificates(file)?,
        None => rustls_native_certs::load_native_certs().certs,
    });
    let builder = ClientConfig::builder_with_provider(access::tls::provider())
        .with_safe_default_protocol_versions()
        .ok()?
        .with_root_certificates(roots);
    let mut config = match settings.cert.as_deref().zip(settings.key.as_deref()) {
        Some((cert, key)) => builder
            .with_client_auth_cert(certificates(cert)?, PrivateKeyDer::from_pem_file(key).ok()?)
            .ok()?,
        None => builder.with_no_client_auth(),
    };
    config.alpn_protocols = vec![b"h2".to_vec()];
    Some(TlsConnector::from(Arc::new(config)))
}
