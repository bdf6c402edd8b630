//! An HTTP client that gives up on silence, in both directions, and never on length.

use std::convert::Infallible;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::stream::{self, StreamExt as _};
use http::header::CONTENT_LENGTH;
use http_body_util::{BodyExt as _, StreamBody};
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse,
    HttpResponseBody, HttpService,
};
use object_store::{ClientConfigKey as Setting, ClientOptions};
use reqwest::{Body, Certificate, Client, NoProxy, Proxy};
use tokio::sync::Notify;
use tokio::time::timeout;
use tokio_rustls::rustls::{RootCertStore, crypto};

/// Each piece of a request that the connection takes counts as progress.
const PIECE_BYTES: usize = 16 << 10;

/// The headers with which S3, Aliyun OSS and Tencent COS announce that a lifecycle rule will delete an object.
const EXPIRY_HEADERS: [&str; 3] = ["x-amz-expiration", "x-oss-expiration", "x-cos-expiration"];

/// The value of such a header. It travels as an extension of the response, since the library drops headers that it does not know.
#[derive(Clone, Debug)]
pub(super) struct Expiry(pub(super) String);

#[derive(Debug)]
pub(super) struct Connector {
    pub(super) silence_max: Duration,
}

#[derive(Debug)]
struct Transport {
    client: Client,
    silence_max: Duration,
}

impl HttpConnector for Connector {
    fn connect(&self, options: &ClientOptions) -> object_store::Result<HttpClient> {
        let client = client(options)
            .map_err(|why| object_store::Error::Generic { store: "S3", source: why.into() })?;
        Ok(HttpClient::new(Transport { client, silence_max: self.silence_max }))
    }
}

fn client(options: &ClientOptions) -> reqwest::Result<Client> {
    let value = |setting| options.get_config_value(&setting);
    let is_on = |setting| value(setting).is_some_and(|text| super::settings::is_true(&text));
    // reqwest needs to be given ring, and its own default fails on a host without CAs.
    #[expect(
        deprecated,
        reason = "it has no post-quantum key exchange, but the build has ring alone"
    )]
    let _installed_before = crypto::ring::default_provider().install_default();
    let found = rustls_native_certs::load_native_certs().certs.into_iter();
    let usable = found.filter(|it| RootCertStore::empty().add(it.clone()).is_ok());
    let mut client = Client::builder()
        .tls_certs_only(usable.filter_map(|it| Certificate::from_der(&it).ok()))
        .user_agent(value(Setting::UserAgent).unwrap_or_else(|| "paycore".to_owned()))
        .http1_only()
        .https_only(!is_on(Setting::AllowHttp))
        .danger_accept_invalid_certs(is_on(Setting::AllowInvalidCertificates));
    if let Some(url) = value(Setting::ProxyUrl) {
        let excluded = value(Setting::ProxyExcludes).and_then(|list| NoProxy::from_string(&list));
        client = client.proxy(Proxy::all(url)?.no_proxy(excluded));
        if let Some(pem) = value(Setting::ProxyCaCertificate) {
            client = client.tls_certs_only([Certificate::from_pem(pem.as_bytes())?]);
        }
    }
    client.build()
}

#[async_trait::async_trait]
impl HttpService for Transport {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let (silence_max, progress) = (self.silence_max, Arc::new(Notify::new()));
        let (mut head, body) = request.into_parts();
        let bytes = body.collect().await?.to_bytes();
        let body = if bytes.len() <= PIECE_BYTES {
            Body::from(bytes)
        } else {
            head.headers.insert(CONTENT_LENGTH, bytes.len().into());
            in_pieces(&bytes, Arc::clone(&progress))
        };
        let request = self.client.request(head.method, head.uri.to_string());
        let silence = async { while timeout(silence_max, progress.notified()).await.is_ok() {} };
        let response = tokio::select! {
            biased;
            response = request.headers(head.headers).body(body).send() => response.map_err(broken)?,
            () = silence => return Err(silent(silence_max)),
        };
        let mut response = http::Response::from(response);
        let expiry = EXPIRY_HEADERS.iter().find_map(|name| response.headers().get(*name));
        if let Some(expiry) = expiry.map(|it| String::from_utf8_lossy(it.as_bytes()).into_owned()) {
            response.extensions_mut().insert(Expiry(expiry));
        }
        Ok(response.map(|body| {
            let frames = stream::try_unfold(body, move |mut body| async move {
                let frame = timeout(silence_max, body.frame()).await;
                let frame = frame.map_err(|_| silent(silence_max))?.transpose().map_err(broken)?;
                Ok(frame.map(|frame| (frame, body)))
            });
            HttpResponseBody::new(StreamBody::new(frames))
        }))
    }
}

fn in_pieces(bytes: &Bytes, progress: Arc<Notify>) -> Body {
    let pieces: Vec<_> = bytes.chunks(PIECE_BYTES).map(|piece| bytes.slice_ref(piece)).collect();
    let pieces = stream::iter(pieces).inspect(move |_| progress.notify_one());
    Body::wrap_stream(pieces.map(Ok::<_, Infallible>))
}

fn silent(time: Duration) -> HttpError {
    HttpError::new(
        HttpErrorKind::Timeout,
        io::Error::other(format!("the store was silent for {time:?}")),
    )
}

/// Keeps only the innermost cause, which says what happened. The URL may hold a token.
fn broken(error: reqwest::Error) -> HttpError {
    let kind =
        if error.is_builder() { HttpErrorKind::InvalidRequest } else { HttpErrorKind::Interrupted };
    let mut cause: &dyn std::error::Error = &error.without_url();
    while let Some(inner) = cause.source() {
        cause = inner;
    }
    HttpError::new(kind, io::Error::other(cause.to_string()))
}
