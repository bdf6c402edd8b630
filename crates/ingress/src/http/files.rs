//! The console's and the wallet's static files, embedded in the binary. They are built from
//! `console/` in the repository, and are served without an API key.

use std::io::Write;
use std::sync::{Arc, LazyLock};

use actix_web::http::header::{
    ACCEPT_ENCODING, CACHE_CONTROL, CONTENT_ENCODING, CONTENT_SECURITY_POLICY, ETAG, IF_NONE_MATCH,
    REFERRER_POLICY, VARY, X_CONTENT_TYPE_OPTIONS,
};
use actix_web::web::Data;
use actix_web::{HttpRequest, HttpResponse};
use flate2::Compression;
use flate2::write::GzEncoder;
use gateway::Api;
use serde_json::json;
use sha2::{Digest, Sha256};
use wire::convert::Refusal;

use super::outcome::Answer;
use crate::Web;

/// A page may load its own files and call this gateway. It runs no inline code, and cannot be framed.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; \
    connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

const HTML: &str = "text/html; charset=utf-8";
const SCRIPT: &str = "text/javascript; charset=utf-8";
const STYLE: &str = "text/css; charset=utf-8";
const IMAGE: &str = "image/svg+xml";

/// Each file's path without a trailing slash, its media type, and its content.
const FILES: [(&str, &str, &[u8]); 8] = [
    ("", HTML, include_bytes!("../../console/index.html")),
    ("/console/console.js", SCRIPT, include_bytes!("../../console/console.js")),
    ("/console/console.css", STYLE, include_bytes!("../../console/console.css")),
    ("/console/icon.svg", IMAGE, include_bytes!("../../console/icon.svg")),
    ("/wallet", HTML, include_bytes!("../../wallet/index.html")),
    ("/wallet/wallet.js", SCRIPT, include_bytes!("../../wallet/wallet.js")),
    ("/wallet/wallet.css", STYLE, include_bytes!("../../wallet/wallet.css")),
    ("/wallet/icon.svg", IMAGE, include_bytes!("../../wallet/icon.svg")),
];

/// The files' digests and compressed forms. File names stay the same across releases, so a browser
/// must revalidate them.
static DERIVED: LazyLock<[(String, Vec<u8>); FILES.len()]> = LazyLock::new(|| {
    FILES.map(|(_, _, content)| {
        let tag = hex::encode(Sha256::digest(content).split_at(16).0);
        let mut gzip = GzEncoder::new(Vec::new(), Compression::default());
        let gzip = gzip.write_all(content).and_then(|()| gzip.finish());
        (tag, gzip.expect("writing to memory cannot fail"))
    })
});

pub(super) async fn file(request: HttpRequest) -> Answer {
    let path = request.path().trim_end_matches('/');
    let found = FILES.into_iter().zip(DERIVED.iter()).find(|((known, ..), _)| *known == path);
    let ((_, media_type, content), (digest, gzip)) = found.ok_or(Refusal::RouteNotFound)?;
    let header = |name| request.headers().get(name).and_then(|it| it.to_str().ok()).unwrap_or("");
    let is_gzip = header(ACCEPT_ENCODING).split(',').any(|coding| coding.trim() == "gzip");
    let tag = format!("\"{digest}{}\"", if is_gzip { "-gzip" } else { "" });
    let is_cached = header(IF_NONE_MATCH).contains(&tag);
    let mut response = if is_cached { HttpResponse::NotModified() } else { HttpResponse::Ok() };
    response
        .insert_header((ETAG, tag))
        .insert_header((VARY, "accept-encoding"))
        .insert_header((CACHE_CONTROL, "no-cache"))
        .insert_header((CONTENT_SECURITY_POLICY, POLICY))
        .insert_header((X_CONTENT_TYPE_OPTIONS, "nosniff"))
        .insert_header((REFERRER_POLICY, "no-referrer"));
    if is_cached {
        return Ok(response.finish());
    }
    if is_gzip {
        response.insert_header((CONTENT_ENCODING, "gzip"));
    }
    Ok(response.content_type(media_type).body(if is_gzip { gzip.as_slice() } else { content }))
}

/// The settings that the wallet needs before sign-in.
pub(super) async fn wallet_settings(web: Data<Web>, api: Data<Arc<Api>>) -> HttpResponse {
    let banks: Vec<_> = api.banks.names().collect();
    let settings = json!({ "sign_in_url": web.sign_in_url, "banks": banks });
    HttpResponse::Ok().insert_header((CACHE_CONTROL, "no-cache")).json(settings)
}
