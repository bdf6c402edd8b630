//! The topology's `[callbacks]`, which enables webhooks. `docs/webhooks.md` describes the keys.

use std::path::{Path, PathBuf};
use std::time::Duration;

use access::{Callbacks, Secrets};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use http::HeaderValue;
use reqwest::Proxy;
use serde::Deserialize;
use utoipa::ToSchema;

use super::secret;
use crate::exit::Failure;
use crate::outbound::is_origin;

/// The longest time-out. A slow receiver occupies one of its shard's delivery slots meanwhile.
const TIMEOUT_MS_MAX: u64 = 60_000;

const fn fifteen_seconds() -> u64 {
    15_000
}

/// Webhook delivery.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct CallbackSpec {
    /// File with 64 hexadecimal digits, from which every endpoint's keys are derived.
    #[schema(value_type = String)]
    secret: PathBuf,
    /// Files with up to 7 other secrets, whose keys sign as well.
    #[serde(default)]
    #[schema(value_type = Vec<String>)]
    also_accept: Vec<PathBuf>,
    /// Files with up to 15 replaced secrets. They sign nothing, and only decrypt the endpoints' stored headers.
    #[serde(default)]
    #[schema(value_type = Vec<String>)]
    retired: Vec<PathBuf>,
    /// Allows receivers at private addresses and without TLS. For tests only.
    #[serde(default)]
    private: bool,
    /// Time-out of one delivery in milliseconds, 1 to 60,000.
    #[serde(default = "fifteen_seconds")]
    #[schema(default = fifteen_seconds)]
    timeout_ms: u64,
    /// Egress proxy for all deliveries, as `http://HOST:PORT` or `https://HOST:PORT`.
    proxy: Option<String>,
    /// File with `USER:PASSWORD` for the proxy.
    #[schema(value_type = Option<String>)]
    proxy_credentials: Option<PathBuf>,
    /// States that the proxy refuses private destinations, so that nodes need no public DNS.
    #[serde(default)]
    proxy_blocks_private: bool,
}

/// How a node reaches webhook receivers.
#[derive(Debug)]
pub struct WebhookTransport {
    pub timeout: Duration,
    pub proxy: Option<Proxy>,
    /// Whether receivers may have private addresses, and no TLS.
    pub allows_private: bool,
    /// Whether the node checks a host's addresses before it asks the proxy.
    pub(crate) checks_for_proxy: bool,
}

impl CallbackSpec {
    /// Returns the validation error, if any.
    pub(super) fn wrong(&self) -> Option<String> {
        let Self { timeout_ms, proxy, proxy_credentials, .. } = self;
        if !(1..=TIMEOUT_MS_MAX).contains(timeout_ms) {
            return Some(format!(
                "`callbacks.timeout_ms` is {timeout_ms}; use 1 to {TIMEOUT_MS_MAX}"
            ));
        }
        let problem = match proxy {
            Some(url) if url.contains('@') => {
                "contains credentials; move them to a `proxy_credentials` file".to_owned()
            }
            Some(url) if !is_origin(url) => {
                format!("is `{url}`; write http://HOST:PORT or https://HOST:PORT")
            }
            None if proxy_credentials.is_some() => {
                "is missing; set it, or remove `proxy_credentials`".to_owned()
            }
            Some(_) | None => return None,
        };
        Some(format!("`callbacks.proxy` {problem}"))
    }

    pub(super) fn transport(&self, directory: &Path) -> Result<WebhookTransport, Failure> {
        let proxy = self.proxy.as_ref().map(|url| self.read_proxy(url, directory)).transpose()?;
        Ok(WebhookTransport {
            timeout: Duration::from_millis(self.timeout_ms),
            checks_for_proxy: proxy.is_some() && !self.private && !self.proxy_blocks_private,
            proxy,
            allows_private: self.private,
        })
    }

    fn read_proxy(&self, url: &str, directory: &Path) -> Result<Proxy, Failure> {
        let proxy = Proxy::all(url)
            .map_err(|why| Failure::config(format!("`callbacks.proxy` is `{url}`: {why}")))?;
        let Some(file) = &self.proxy_credentials else { return Ok(proxy) };
        let path = directory.join(file);
        let place = format!("`callbacks.proxy_credentials` file {}", path.display());
        let text = crate::input::read_text(&path).map_err(|why| Failure::io(&place, &why))?;
        let credentials = text.trim();
        if !credentials.contains(':') {
            return Err(Failure::config(format!("{place} has no colon; write USER:PASSWORD")));
        }
        // `Proxy::basic_auth` goes through a URL, and would decode a `%41` in the password.
        let header = HeaderValue::try_from(format!("Basic {}", BASE64.encode(credentials)));
        let mut header = header.expect("base64 is a valid header value");
        header.set_sensitive(true);
        Ok(proxy.custom_http_auth(header))
    }

    pub(super) fn secrets(&self, directory: &Path) -> Result<Secrets, Failure> {
        let retired = self.retired.iter().map(|file| secret::read(&directory.join(file)));
        secret::read_all(directory, &self.secret, &self.also_accept)?
            .with_retired(retired.collect::<Result<_, _>>()?)
            .map_err(Failure::config)
    }

    pub(crate) fn read(&self, directory: &Path) -> Result<Callbacks, Failure> {
        Ok(Callbacks::new(self.secrets(directory)?, self.private))
    }
}
