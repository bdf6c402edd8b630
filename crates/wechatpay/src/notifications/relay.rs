//! Turns one webhook delivery into one attempt to notify the merchant.

use actix_web::web::{Data, Payload};
use actix_web::{HttpRequest, HttpResponse};
use reqwest::StatusCode;
use reqwest::header::CONTENT_TYPE;
use serde_json::{Value, json};

use super::translate::{Notification, translate};
use super::webhook;
use crate::call::read_body;
use crate::error::{ApiError, Code, Result};
use crate::format::{RFC_3339, china_time, notification_id, parse_time, without_nulls};
use crate::key_mode::KeyMode;
use crate::listener::Listener;
use crate::signature;

/// The merchant's own status is never passed on: a 410 from one order's URL would disable the endpoint of all orders.
pub(crate) async fn relay(
    listener: Data<Listener>,
    request: HttpRequest,
    payload: Payload,
) -> HttpResponse {
    match Box::pin(attempt(&listener, &request, payload)).await {
        Ok(()) => HttpResponse::NoContent().finish(),
        Err(error) if error.code == Code::SIGN_ERROR => {
            HttpResponse::Unauthorized().json(error.body())
        }
        Err(error) => HttpResponse::BadGateway().json(error.body()),
    }
}

async fn attempt(listener: &Listener, request: &HttpRequest, payload: Payload) -> Result<()> {
    let (merchant, event) = webhook::open(listener, request, &read_body(payload).await?).await?;
    let notify = async {
        let time = parse_time(&event.time).ok_or_else(|| ApiError::unreadable("event time"))?;
        let Some(Notification { kind, url, resource }) = translate(merchant, &event, time).await?
        else {
            return Ok(());
        };
        let number = resource.get(kind.number_field).and_then(Value::as_str).unwrap_or_default();
        let mode = KeyMode::load(merchant, kind.number_field, number).await?;
        let plaintext = without_nulls(resource).to_string();
        let body = json!({
            "id": notification_id(&event.id),
            "create_time": china_time(time, RFC_3339),
            "event_type": kind.event_type,
            "summary": kind.summary,
            "resource_type": "encrypt-resource",
            "resource": merchant.apiv3_key.encrypt(kind.original_type, plaintext),
        });
        let sent = post(listener, mode, &url, body.to_string()).await;
        sent.map_err(|why| ApiError::new(Code::SYSTEM_ERROR, why))
    };
    notify.await.inspect_err(|error: &ApiError| {
        let (mchid, why) = (&merchant.mchid, &error.message);
        tracing::warn!(mchid, event = event.id, why, "a notification failed");
    })
}

async fn post(
    listener: &Listener,
    mode: KeyMode,
    url: &str,
    body: String,
) -> std::result::Result<(), String> {
    let url = listener.transport.admit(url).await.map_err(|why| why.to_string())?;
    let mut request = listener.http.post(url).header(CONTENT_TYPE, "application/json");
    for (name, value) in signature::headers(listener, mode, body.as_bytes()) {
        request = request.header(name, value);
    }
    let request = request.body(body).build().map_err(|error| error.without_url().to_string())?;
    let url = request.url().to_string();
    listener.stalled.run(url, send(listener.http.clone(), request)).await
}

async fn send(http: reqwest::Client, request: reqwest::Request) -> std::result::Result<(), String> {
    let response = http.execute(request).await;
    match response.map_err(|error| format!("{:#}", app::outbound::cause(error)))?.status() {
        StatusCode::OK | StatusCode::NO_CONTENT => Ok(()),
        status => Err(format!("the merchant answered {status}")),
    }
}
