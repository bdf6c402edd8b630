//! The topology's `[[banks]]`. `docs/banks.md` describes the keys.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use serde::Deserialize;
use utoipa::ToSchema;
use wire::convert::{Banks, KnownBank};

use super::topology::{NAME_MAX, is_address};
use crate::outbound::{TlsFiles, is_exposed, is_origin};

const BANKS_MAX: usize = 1_024;

/// The longest payment window that the ledger accepts.
const WINDOW_S_MAX: u32 = 24 * 60 * 60;

const fn an_hour() -> u32 {
    60 * 60
}

/// One bank.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct BankSpec {
    /// Name used in requests: 1 to 63 lowercase letters, digits or hyphens.
    pub name: String,
    /// The bank's number in the ledger, from 1. Never change or reuse it.
    pub number: u16,
    /// `https://HOST[:PORT]`. On loopback or with `plaintext = true`, also `http://HOST[:PORT]` or `HOST:PORT`.
    pub address: String,
    /// File with the shared secret that signs requests and responses.
    #[schema(value_type = String)]
    secret: PathBuf,
    /// Files with up to 7 other secrets, with which the bank's responses and callbacks may be signed.
    #[serde(default)]
    #[schema(value_type = Vec<String>)]
    also_accept: Vec<PathBuf>,
    /// Seconds after a request during which the bank may still pay, 1 to 86,400.
    #[serde(default = "an_hour")]
    #[schema(default = an_hour)]
    window_s: u32,
    /// Base URL of a gateway's HTTP API for the bank's callbacks, such as `https://pay.example`. Without it, the bank
    /// is only polled.
    notify: Option<String>,
    /// PEM file with the CAs to trust for it. Default: the system's CAs.
    #[schema(value_type = Option<String>)]
    ca: Option<PathBuf>,
    /// PEM file with a client certificate, for mutual TLS.
    #[schema(value_type = Option<String>)]
    cert: Option<PathBuf>,
    /// PEM file with the client certificate's private key.
    #[schema(value_type = Option<String>)]
    key: Option<PathBuf>,
    /// Allows `address` and `notify` without TLS, off loopback.
    #[serde(default)]
    plaintext: bool,
}

impl BankSpec {
    pub fn secret(&self, directory: &Path) -> PathBuf {
        directory.join(&self.secret)
    }

    pub fn also_accepted(&self, directory: &Path) -> Vec<PathBuf> {
        self.also_accept.iter().map(|file| directory.join(file)).collect()
    }

    /// The bank's URL, without a trailing slash.
    pub fn url(&self) -> String {
        if is_address(&self.address) {
            return format!("http://{}", self.address);
        }
        self.address.trim_end_matches('/').to_owned()
    }

    pub fn tls_files(&self) -> TlsFiles<'_> {
        TlsFiles { ca: self.ca.as_deref(), cert: self.cert.as_deref(), key: self.key.as_deref() }
    }

    fn address_problem(&self) -> Option<String> {
        let Self { name, address, .. } = self;
        let problem = if !is_address(address) && !is_origin(address) {
            "write https://HOST or https://HOST:PORT, without a path"
        } else if is_exposed(&self.url()) && !self.plaintext {
            "card numbers would travel in plaintext; use https://, or set `plaintext = true`"
        } else {
            self.tls_files().problem(address)?
        };
        Some(format!("bank `{name}`: `address` is `{address}`: {problem}"))
    }

    /// The URL to which the bank may send notifications.
    pub fn notify_url(&self) -> Option<String> {
        self.notify.as_ref().map(|origin| format!("{origin}/v1/banks/{}:notify", self.name))
    }
}

/// Returns all validation errors.
pub(super) fn wrong(banks: &[BankSpec]) -> Vec<String> {
    let mut wrong = Vec::new();
    if banks.len() > BANKS_MAX {
        wrong.push(format!("`banks` has {} entries; list at most {BANKS_MAX}", banks.len()));
    }
    let (mut names, mut numbers) = (BTreeSet::new(), BTreeSet::new());
    for bank @ BankSpec { name, number, window_s, notify, .. } in banks {
        let is_plain =
            name.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'-');
        if name.is_empty() || name.len() > NAME_MAX || !is_plain {
            wrong.push(format!(
                "bank `{name}`: invalid `name`; use 1 to {NAME_MAX} lowercase letters, digits or hyphens"
            ));
        }
        if !names.insert(name) || !numbers.insert(number) || *number == 0 {
            wrong.push(format!(
                "bank `{name}`, number {number}: give each bank a unique `name` and a unique `number` from 1"
            ));
        }
        wrong.extend(bank.address_problem());
        if let Some(notify) = notify.as_ref().filter(|notify| !is_notify_origin(notify)) {
            wrong.push(format!(
                "bank `{name}`: `notify` is `{notify}`; write https://HOST[:PORT], without a path or a trailing slash"
            ));
        }
        if let Some(notify) = notify.as_ref().filter(|it| is_exposed(it) && !bank.plaintext) {
            wrong.push(format!(
                "bank `{name}`: `notify` is `{notify}`: notifications would travel in plaintext; use https://, or set `plaintext = true`"
            ));
        }
        if !(1..=WINDOW_S_MAX).contains(window_s) {
            wrong.push(format!("bank `{name}`: `window_s` is {window_s}; use 1 to {WINDOW_S_MAX}"));
        }
    }
    wrong
}

/// Whether `text` is an HTTP or HTTPS origin, without a path, a query or a trailing slash.
fn is_notify_origin(text: &str) -> bool {
    text.parse::<http::Uri>().is_ok_and(|uri| {
        let is_http = matches!(uri.scheme_str(), Some("http" | "https"));
        is_http && uri.path() == "/" && uri.query().is_none() && !text.ends_with('/')
    })
}

pub(super) fn known(banks: &[BankSpec]) -> Banks {
    let known = |BankSpec { name, number, window_s, .. }: &BankSpec| {
        let window_ms = window_s.saturating_mul(1_000);
        (name.clone(), KnownBank { number: *number, window_ms })
    };
    banks.iter().map(known).collect()
}
