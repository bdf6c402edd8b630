//! The web console's files, from the binary. They are built from `console/` in the repository, and need no API key.

use std::sync::LazyLock;

use actix_web::http::header::{
    CACHE_CONTROL, CONTENT_SECURITY_POLICY, ETAG, IF_NONE_MATCH, REFERRER_POLICY,
    X_CONTENT_TYPE_OPTIONS,
};
use actix_web::{HttpRequest, HttpResponse};
use sha2::{Digest, Sha256};
use wire::convert::Refusal;

use super::outcome::Answer;

/// The page may load its own files and call this gateway. It runs no inline code, and cannot be framed.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; \
    connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

/// Each file's path, media type and content.
const FILES: [(&str, &str, &[u8]); 4] = [
    ("/", "text/html; charset=utf-8", include_bytes!("../../console/index.html")),
    (
        "/console/console.js",
        "text/javascript; charset=utf-8",
        include_bytes!("../../console/console.js"),
    ),
    (
        "/console/console.css",
        "text/css; charset=utf-8",
        include_bytes!("../../console/console.css"),
    ),
    ("/console/icon.svg", "image/svg+xml", include_bytes!("../../console/icon.svg")),
];

/// The files' entity tags. Their names stay the same in every release, so a browser must revalidate them.
static TAGS: LazyLock<[String; FILES.len()]> = LazyLock::new(|| {
    FILES.map(|(_, _, content)| {
        let digest = Sha256::digest(content);
        let hex: Vec<_> = digest.iter().take(16).map(|byte| format!("{byte:02x}")).collect();
        format!("\"{}\"", hex.concat())
    })
});

/// The file at the request's path.
pub(super) async fn file(request: HttpRequest) -> Answer {
    let found = FILES.into_iter().zip(TAGS.iter()).find(|((path, ..), _)| *path == request.path());
    let ((_, media_type, content), tag) = found.ok_or(Refusal::RouteNotFound)?;
    let cached = request.headers().get(IF_NONE_MATCH).and_then(|tags| tags.to_str().ok());
    let is_cached = cached.is_some_and(|tags| tags.contains(tag.as_str()));
    let mut response = if is_cached { HttpResponse::NotModified() } else { HttpResponse::Ok() };
    response
        .insert_header((ETAG, tag.as_str()))
        .insert_header((CACHE_CONTROL, "no-cache"))
        .insert_header((CONTENT_SECURITY_POLICY, POLICY))
        .insert_header((X_CONTENT_TYPE_OPTIONS, "nosniff"))
        .insert_header((REFERRER_POLICY, "no-referrer"));
    Ok(if is_cached { response.finish() } else { response.content_type(media_type).body(content) })
}
