//! An authenticated request, and what a handler replies.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use actix_web::HttpRequest;
use actix_web::http::Method;
use actix_web::web::{Bytes, Payload, Query};
use client::AccountId;
use serde_json::{Map, Value, json};

use crate::error::{ApiError, Code, Result};
use crate::format::ID_CHARS_MAX;
use crate::input::Input;
use crate::key_mode::KeyMode;
use crate::known_fields;
use crate::listener::{Listener, Merchant, find_account};
use crate::signature::Authorization;

/// Room for the largest service order, with every character escaped.
const BODY_BYTES_MAX: usize = 128 << 10;

/// A parsed object takes 700 bytes and a list 150, so these keep a request within ten times the body's limit.
const BRACES_MAX: usize = 512;
const COMMAS_MAX: usize = 2_048;
const PARAMETERS_MAX: usize = 64;

/// A slow sender holds a connection for no longer than this.
const BODY_TIMEOUT: Duration = Duration::from_secs(10);

/// Limits of the format.
const URL_BYTES_MAX: usize = 255;
const OPENID_CHARS_MAX: usize = 128;

pub(crate) struct Call {
    pub(crate) listener: Arc<Listener>,
    pub(crate) merchant: Arc<Merchant>,
    pub(crate) key_mode: KeyMode,
    pub(crate) path: Input,
    /// The body of a `POST`, or else the query.
    pub(crate) input: Input,
}

pub(crate) enum Reply {
    Json(Value),
    NoContent,
    File { content_type: &'static str, bytes: Vec<u8> },
}

impl Call {
    /// Verifies the signature, and only then parses the request.
    pub(crate) async fn admit(
        listener: Arc<Listener>,
        request: &HttpRequest,
        payload: Payload,
    ) -> Result<Self> {
        let body = read_body(payload).await;
        let authorization = Authorization::parse(&listener, header(request, "authorization"))?;
        let body = body?;
        let target = request.uri().path_and_query().map_or("", |target| target.as_str());
        let merchant = authorization.verify(request.method().as_str(), target, &body)?;
        let is_post = request.method() == Method::POST;
        let input = if is_post { parse_body(&body) } else { parse_query(request.query_string()) };
        let input = input.map_err(|why| ApiError::new(Code::PARAM_ERROR, why))?;
        if is_post {
            known_fields::check(&input)?;
        }
        let path = Input { location: "path", fields: request.match_info().iter().collect() };
        let key_mode =
            KeyMode::of_request(&listener, header(request, "wechatpay-serial"), request.path());
        let key_mode = key_mode.unwrap_or(KeyMode::default_for(&merchant));
        Ok(Self { listener, merchant, key_mode, path, input })
    }

    pub(crate) fn check_mchid(&self) -> Result<()> {
        if self.input.text("/mchid", ID_CHARS_MAX)? == self.merchant.mchid {
            return Ok(());
        }
        Err(self.input.wrong("/mchid", "is not the merchant that signed the request"))
    }

    pub(crate) fn check_appid(&self) -> Result<()> {
        if self.input.text("/appid", ID_CHARS_MAX)? == self.merchant.appid {
            return Ok(());
        }
        let wrong = self.input.wrong("/appid", "is not the merchant's app");
        Err(wrong.with_code(Code::APPID_MCHID_NOT_MATCH))
    }

    pub(crate) fn notify_url(&self) -> Result<Option<&str>> {
        let field = "/notify_url";
        let wanted = format!("a URL of up to {URL_BYTES_MAX} bytes");
        let url = self.input.optional(field, wanted, |value| {
            value.as_str().filter(|url| url.len() <= URL_BYTES_MAX)
        })?;
        // The URL is stored as metadata, which every key of the tenant can read.
        if url.is_some_and(|url| url.contains('?')) {
            return Err(self.input.wrong(field, "has a query; remove it, and verify the notification's signature instead of a token"));
        }
        match url.map(|url| self.listener.transport.check(url)) {
            Some(Err(why)) => Err(self.input.wrong(field, format!("is refused: {why}"))),
            Some(Ok(())) | None => Ok(url),
        }
    }

    /// The name of the service in `service_id`, if it is the merchant's.
    pub(crate) async fn service(&self) -> Result<String> {
        let foreign = || {
            self.input
                .wrong("/service_id", "is not a service of the merchant")
                .with_code(Code::NO_AUTH)
        };
        let id = format!("svc_{}", self.input.text("/service_id", ID_CHARS_MAX)?);
        let id = wire::convert::named_service("service_id", &id).map_err(|_| foreign())?;
        match self.merchant.client.service(id.into()).await {
            Ok(service) if self.merchant.is(&service.merchant_account) => Ok(service.name),
            Err(error) if error.code() != Some("SERVICE_NOT_FOUND") => Err(error.into()),
            Ok(_) | Err(_) => Err(foreign()),
        }
    }

    /// The account that an `openid` names.
    pub(crate) async fn customer(&self, input: &Input, field: &str) -> Result<AccountId> {
        let found =
            find_account(&self.merchant.client, input.text(field, OPENID_CHARS_MAX)?).await?;
        found.ok_or_else(|| input.wrong(field, "is not the id or alias of a CNY account"))
    }
}

fn parse_body(body: &[u8]) -> std::result::Result<Input, String> {
    let count = |marks: &[u8]| body.iter().filter(|byte| marks.contains(byte)).count();
    if count(b"{") > BRACES_MAX || count(b"[,") > COMMAS_MAX {
        return Err(format!("the body has over {BRACES_MAX} objects or {COMMAS_MAX} values"));
    }
    let fields: Map<_, _> = serde_json::from_slice(body)
        .map_err(|why| format!("the body is not a JSON object: {why}"))?;
    Ok(Input { location: "body", fields: fields.into() })
}

fn parse_query(query: &str) -> std::result::Result<Input, String> {
    if query.split('&').count() > PARAMETERS_MAX {
        return Err(format!("the query has over {PARAMETERS_MAX} parameters"));
    }
    let query = Query::<BTreeMap<String, String>>::from_query(query);
    Ok(Input { location: "query", fields: json!(query.map_err(|why| why.to_string())?.0) })
}

/// A header's value, or an empty string.
pub(crate) fn header<'a>(request: &'a HttpRequest, name: &str) -> &'a str {
    request.headers().get(name).and_then(|value| value.to_str().ok()).unwrap_or_default()
}

pub(crate) async fn read_body(payload: Payload) -> Result<Bytes> {
    let read = tokio::time::timeout(BODY_TIMEOUT, payload.to_bytes_limited(BODY_BYTES_MAX));
    let problem = match read.await {
        Ok(Ok(Ok(body))) => return Ok(body),
        Ok(Ok(Err(why))) => format!("cannot be read: {why}"),
        Ok(Err(_)) => format!("is longer than {BODY_BYTES_MAX} bytes"),
        Err(_) => format!("did not arrive within {BODY_TIMEOUT:?}"),
    };
    Err(ApiError::new(Code::INVALID_REQUEST, format!("the body {problem}")))
}

#[cfg(test)]
#[expect(clippy::arithmetic_side_effects, reason = "a test that overflows has failed")]
mod tests {
    use std::time::Instant;

    use super::*;

    /// A body of the largest size, with `count` copies of each item.
    fn body(items: &[(&str, usize)]) -> String {
        let items: String =
            items.iter().map(|(it, count)| format!("{it},").repeat(*count)).collect();
        let filler = "x".repeat(BODY_BYTES_MAX - items.len() - 10);
        format!(r#"{{"a":[{items}"{filler}"]}}"#)
    }

    fn resident_bytes() -> usize {
        let status = std::fs::read_to_string("/proc/self/status").unwrap();
        let size = status.lines().find_map(|line| line.strip_prefix("VmRSS:")).unwrap();
        size.trim_end_matches("kB").trim().parse::<usize>().unwrap() << 10
    }

    #[test]
    fn the_worst_inputs_are_refused_at_once() {
        let began = Instant::now();
        for item in [r#"{"":0}"#, "[0]", "0"] {
            let worst = body(&[(item, (BODY_BYTES_MAX - 10) / (item.len() + 1))]);
            assert!(
                parse_body(worst.as_bytes()).is_err_and(|why| why.contains("has over")),
                "{item}"
            );
        }
        assert!(parse_body("[".repeat(COMMAS_MAX).as_bytes()).is_err());
        let names: Vec<_> = (0..12_000).map(|number| format!("{number:x}")).collect();
        assert!(parse_query(&names.join("&")).is_err_and(|why| why.contains("has over")));
        assert!(began.elapsed() < Duration::from_secs(1), "{:?}", began.elapsed());
    }

    /// It holds many copies, so that other tests' memory does not count for much.
    #[test]
    fn the_worst_body_that_is_parsed_takes_at_most_ten_times_the_size_limit() {
        const COPIES: usize = 64;
        let (objects, nested) = (BRACES_MAX - 1, format!("{}0{}", "[".repeat(15), "]".repeat(15)));
        let worst = body(&[(r#"{"a":"b"}"#, objects), (&nested, (COMMAS_MAX - BRACES_MAX) / 16)]);
        let before = resident_bytes();
        let parsed = [(); COPIES].map(|()| (worst.clone(), parse_body(worst.as_bytes()).unwrap()));
        let each = resident_bytes().saturating_sub(before) / parsed.len();
        assert!(each <= 10 * BODY_BYTES_MAX, "{each} bytes");
    }
}
