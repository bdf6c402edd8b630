//! Self-contained HTML pages that explain each error code, built from the catalogue.

use actix_web::HttpResponse;
use actix_web::http::header::LOCATION;
use wire::catalogue::{self, CATALOGUE, Entry, Kind};
use wire::convert::Refusal;

use super::extract::Id;
use super::outcome::Answer;
use super::problem::title;

const STYLE: &str = "body{font:1rem/1.5 system-ui,sans-serif;max-width:44rem;margin:2rem auto;padding:0 1rem}\
     code{font-size:.95em}th{text-align:left;padding-right:1rem;vertical-align:top}td{padding-bottom:.3rem}\
     @media(prefers-color-scheme:dark){body{background:#111;color:#ddd}a{color:#8bf}}";

pub(super) async fn to_browser() -> HttpResponse {
    HttpResponse::PermanentRedirect().insert_header((LOCATION, "/docs/")).finish()
}

pub(super) async fn errors() -> HttpResponse {
    let rows = CATALOGUE.iter().map(|Entry { code, http, action, .. }| {
        format!("<tr><th><a href=\"/docs/errors/{code}\"><code>{code}</code></a></th><td>{http}</td><td>{}</td></tr>", escape(action))
    });
    let rows: String = rows.collect();
    page("Errors", &format!("<table>{rows}</table><p><a href=\"/docs/\">The API</a></p>"))
}

pub(super) async fn error(code: Id) -> Answer {
    let entry = catalogue::find(&code.0).ok_or(Refusal::RouteNotFound)?;
    let Entry { code, kind, grpc, http, retryable, retry_after_ms, action, .. } = entry;
    let again = match (retryable, retry_after_ms) {
        (true, Some(ms)) => format!("Yes, with the same key, after {ms} ms."),
        (true, None) => "Yes, with the same key.".to_owned(),
        (false, _) => "No.".to_owned(),
    };
    let rows = [
        ("Code", format!("<code>{code}</code>")),
        ("What it means", meaning(*kind).to_owned()),
        ("What to do", escape(action)),
        ("Retry?", again),
        ("HTTP status", http.to_string()),
        ("gRPC status", format!("<code>{grpc}</code>")),
    ];
    let rows = rows.map(|(name, value)| format!("<tr><th>{name}</th><td>{value}</td></tr>"));
    let body = format!(
        "<table>{}</table><p><a href=\"/docs/errors\">All errors</a> · <a href=\"/docs/\">The API</a></p>",
        rows.concat()
    );
    Ok(page(&title(code), &body))
}

const fn meaning(kind: Kind) -> &'static str {
    match kind {
        Kind::Rejection => {
            "The ledger rejected the request. This is final: the same idempotency key gets the same rejection."
        }
        Kind::PartlyPaid => {
            "Some legs are paid. This is final: the same idempotency key gets the same answer."
        }
        Kind::NotProposed => "This attempt was not applied and will not be applied later.",
        Kind::Unknown => {
            "The request may have been applied. Retry with the same idempotency key, or look up its outcome."
        }
        Kind::Refusal => {
            "The request is invalid, is not allowed, or names something that does not exist. It was not applied."
        }
    }
}

fn page(title: &str, body: &str) -> HttpResponse {
    HttpResponse::Ok().content_type("text/html; charset=utf-8").body(format!(
        "<!doctype html><html lang=\"en\"><head><meta charset=\"utf-8\"><title>{title} · paycore</title>\
         <meta name=\"viewport\" content=\"width=device-width\"><style>{STYLE}</style></head>\
         <body><h1>{title}</h1>{body}</body></html>"
    ))
}

fn escape(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}
