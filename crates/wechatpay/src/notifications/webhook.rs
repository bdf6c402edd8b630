//! The listener as a receiver of the cluster's webhooks.

use actix_web::HttpRequest;
use app::exit::Failure;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use client::{EndpointRequest, EndpointState, EventFilter, Freshness};
use reqwest::header::{HeaderMap, HeaderName};
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, Nonce, UnboundKey};
use serde::Deserialize;
use serde_json::Value;
use standardwebhooks::Webhook;

use crate::call::header;
use crate::error::{ApiError, Code, Result};
use crate::listener::{Listener, Merchant};

/// Checking a webhook's signature costs a call to the cluster. A token in this header keeps
/// unauthenticated senders from causing one.
const TOKEN_HEADER: &str = "Paycore-Listener-Token";

/// A CloudEvent.
#[derive(Deserialize)]
pub(super) struct Event {
    pub(super) id: String,
    #[serde(rename = "type")]
    pub(super) kind: String,
    pub(super) subject: String,
    pub(super) time: String,
    data: Value,
}

pub(crate) fn webhook_path(mchid: &str) -> String {
    format!("/paycore/wechatpay/{mchid}")
}

/// Sets the merchant's webhook endpoint, unless it is in use for something else.
pub(crate) async fn subscribe(
    listener: &Listener,
    Merchant { client, account, mchid, .. }: &Merchant,
) -> std::result::Result<(), Failure> {
    let path = webhook_path(mchid);
    match client.endpoint(*account, Freshness::Linearizable).await {
        Ok(endpoint) if endpoint.state == EndpointState::On && !endpoint.url.ends_with(&path) => {
            let what = format!("merchant {mchid}: {account} has another webhook endpoint");
            let hint = format!("use another account, or run `paycore webhook stop {account}`");
            return Err(Failure::config(what).with_hint(hint));
        }
        Err(error) if error.code() != Some("ORDER_NOT_FOUND") => return Err(error.into()),
        Ok(_) | Err(_) => {}
    }
    let (url, token) = (format!("{}{path}", listener.url), listener.key.token(mchid));
    let filter = EventFilter::WithoutPostings;
    let set = EndpointRequest::set_with_header(*account, url, filter, (TOKEN_HEADER, &token));
    client.change_endpoint(&set).await?;
    Ok(())
}

/// Verifies and decrypts a webhook.
pub(super) async fn open<'a>(
    listener: &'a Listener,
    request: &HttpRequest,
    body: &[u8],
) -> Result<(&'a Merchant, Event)> {
    let forged = || ApiError::new(Code::SIGN_ERROR, "the webhook is not from the cluster");
    let mchid = request.match_info().query("mchid");
    let has_token = listener.key.is_token(mchid, header(request, TOKEN_HEADER));
    let merchant = listener.merchants.get(mchid).filter(|_| has_token).ok_or_else(forged)?;
    let keys = merchant.client.endpoint_secret(merchant.account).await?;
    let headers: HeaderMap = ["webhook-id", "webhook-timestamp", "webhook-signature"]
        .into_iter()
        .filter_map(|name| {
            Some((HeaderName::from_static(name), header(request, name).parse().ok()?))
        })
        .collect();
    let mut verifiers = keys.signing.iter().filter_map(|secret| Webhook::new(secret).ok());
    if !verifiers.any(|verifier| verifier.verify(body, &headers).is_ok()) {
        return Err(forged());
    }
    let event: Event = serde_json::from_slice(body).map_err(|_| ApiError::unreadable("webhook"))?;
    let data = keys.sealing.iter().find_map(|key| event.decrypt(key));
    Ok((merchant, Event { data: data.ok_or_else(|| ApiError::unreadable("webhook"))?, ..event }))
}

impl Event {
    /// A string in the event's data. Empty if it is missing.
    pub(super) fn text(&self, pointer: &str) -> &str {
        self.data.pointer(pointer).and_then(Value::as_str).unwrap_or_default()
    }

    fn decrypt(&self, key: &str) -> Option<Value> {
        let decode = |text| BASE64.decode(text).ok();
        let key = LessSafeKey::new(UnboundKey::new(&AES_256_GCM, &decode(key)?).ok()?);
        let nonce = Nonce::try_assume_unique_for_key(&decode(self.text("/nonce"))?).ok()?;
        let mut data = decode(self.text("/ciphertext"))?;
        serde_json::from_slice(key.open_in_place(nonce, Aad::from(&self.kind), &mut data).ok()?)
            .ok()
    }
}
