//! The topology's `[risk]`: an external engine that screens payments. Without it, payments are not
//! screened.
//!
//! ```toml
//! [risk]
//! url = "https://risk.internal/judge"  # gets {"payments":[…]}, returns {"verdicts":["allow"]}
//! timeout_ms = 200                     # 1 to 5,000
//! otherwise = "hold"                   # fallback verdict: allow, challenge or hold
//! ```

use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::outbound::{TlsFiles, is_exposed};

const TIMEOUT_MS_MAX: u64 = 5_000;

const fn short() -> u64 {
    200
}

/// The verdict on a payment that the risk engine has not judged. None is a rejection, which would outlast the outage.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum Fallback {
    /// Make the payment.
    Allow,
    /// Ask for proof of the payer's identity.
    Challenge,
    /// Hold it for review.
    Hold,
}

const fn hold() -> Fallback {
    Fallback::Hold
}

/// Who judges money before it moves.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RiskSpec {
    /// `http://` or `https://` URL that payments are posted to for screening.
    pub url: String,
    /// Time limit for the engine's response, 1 to 5,000 milliseconds.
    #[serde(default = "short")]
    #[schema(default = short)]
    pub timeout_ms: u64,
    /// Verdict to use when the engine fails or does not respond in time.
    #[serde(default = "hold")]
    #[schema(default = hold)]
    pub otherwise: Fallback,
    /// PEM file with the CAs to trust for it. Default: the system's CAs.
    #[schema(value_type = Option<String>)]
    ca: Option<PathBuf>,
    /// PEM file with a client certificate, for mutual TLS.
    #[schema(value_type = Option<String>)]
    cert: Option<PathBuf>,
    /// PEM file with the client certificate's private key.
    #[schema(value_type = Option<String>)]
    key: Option<PathBuf>,
    /// Allows `url` without TLS, off loopback.
    #[serde(default)]
    plaintext: bool,
}

impl RiskSpec {
    pub fn tls_files(&self) -> TlsFiles<'_> {
        TlsFiles { ca: self.ca.as_deref(), cert: self.cert.as_deref(), key: self.key.as_deref() }
    }

    /// Returns the validation error, if any.
    pub(super) fn wrong(&self) -> Option<String> {
        let Self { url, timeout_ms, .. } = self;
        if !url.starts_with("http://") && !url.starts_with("https://") {
            return Some(format!("`risk.url` is `{url}`; start it with http:// or https://"));
        }
        if is_exposed(url) && !self.plaintext {
            return Some(format!(
                "`risk.url` is `{url}`: payments and verdicts would travel in plaintext; use https://, or set `plaintext = true`"
            ));
        }
        if let Some(problem) = self.tls_files().problem(url) {
            return Some(format!("risk: {problem}"));
        }
        let is_one = (1..=TIMEOUT_MS_MAX).contains(timeout_ms);
        let wrong = format!("`risk.timeout_ms` is {timeout_ms}; use 1 to {TIMEOUT_MS_MAX}");
        (!is_one).then_some(wrong)
    }
}
