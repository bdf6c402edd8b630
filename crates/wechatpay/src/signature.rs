//! The `WECHATPAY2-SHA256-RSA2048` scheme. A signature covers lines that each end with `\n`.
//!
//! Timestamps are by the wall clock, also with a test clock, because the other side compares them with its own.

use std::collections::BTreeMap;
use std::sync::Arc;

use jiff::Timestamp;
use serde_json::json;

use crate::error::{ApiError, Code, Result};
use crate::key_mode::KeyMode;
use crate::keys::random_token;
use crate::listener::{Listener, Merchant};

const SCHEME: &str = "WECHATPAY2-SHA256-RSA2048";

/// How far a request's timestamp may be from the wall clock, as the format prescribes.
const SKEW_S_MAX: u64 = 300;

/// The `Authorization` header of a known merchant, not yet verified.
pub(crate) struct Authorization<'a> {
    merchant: &'a Arc<Merchant>,
    timestamp: &'a str,
    nonce: &'a str,
    signature: &'a str,
}

impl<'a> Authorization<'a> {
    /// Checks everything that needs no body.
    pub(crate) fn parse(listener: &'a Listener, header: &'a str) -> Result<Self> {
        let Some((SCHEME, pairs)) = header.split_once(' ') else {
            return Err(refuse("Authorization", &format!("must begin with {SCHEME}")));
        };
        let pairs = pairs.split(',').filter_map(|pair| pair.trim().split_once('='));
        let pairs: BTreeMap<_, _> = pairs.collect();
        let field = |name| {
            let value = pairs.get(name).map(|value| value.trim_matches('"'));
            value.filter(|value| !value.is_empty()).ok_or_else(|| refuse(name, "is missing"))
        };
        let (mchid, serial_no) = (field("mchid")?, field("serial_no")?);
        let Some(merchant) = listener.merchants.get(mchid) else {
            return Err(refuse("mchid", &format!("{mchid:?} is not configured")));
        };
        if !serial_no.eq_ignore_ascii_case(&merchant.serial_no) {
            return Err(refuse("serial_no", &format!("{serial_no:?} is not the merchant's")));
        }
        let (timestamp, now) = (field("timestamp")?, Timestamp::now().as_second());
        if !timestamp.parse().is_ok_and(|sent| now.abs_diff(sent) <= SKEW_S_MAX) {
            let issue = format!("{timestamp:?} is not within {SKEW_S_MAX} seconds of {now}");
            return Err(refuse("timestamp", &issue));
        }
        Ok(Self { merchant, timestamp, nonce: field("nonce_str")?, signature: field("signature")? })
    }

    /// Verifies the signature on the path, query and body exactly as they were sent.
    pub(crate) fn verify(self, method: &str, target: &str, body: &[u8]) -> Result<Arc<Merchant>> {
        let head = format!("{method}\n{target}\n{}\n{}\n", self.timestamp, self.nonce);
        if self.merchant.public_key.has_signed(&message(&head, body), self.signature) {
            return Ok(Arc::clone(self.merchant));
        }
        let bytes = body.len();
        let issue = format!("does not match {head:?}, then {bytes} bytes of body and a line feed");
        Err(refuse("signature", &issue))
    }
}

fn refuse(field: &str, issue: &str) -> ApiError {
    ApiError::new(Code::SIGN_ERROR, format!("{field}: {issue}"))
        .with_detail(json!({ "field": field, "issue": issue, "location": "authorization" }))
}

/// The headers that sign a response or a notification.
pub(crate) fn headers(
    listener: &Listener,
    mode: KeyMode,
    body: &[u8],
) -> [(&'static str, String); 5] {
    let (timestamp, nonce) = (Timestamp::now().as_second(), random_token());
    let signature = listener.key.sign(&message(&format!("{timestamp}\n{nonce}\n"), body));
    [
        ("Wechatpay-Timestamp", timestamp.to_string()),
        ("Wechatpay-Nonce", nonce),
        ("Wechatpay-Serial", mode.serial(listener).to_owned()),
        ("Wechatpay-Signature-Type", SCHEME.to_owned()),
        ("Wechatpay-Signature", signature),
    ]
}

fn message(head: &str, body: &[u8]) -> Vec<u8> {
    [head.as_bytes(), body, b"\n"].concat()
}
