//! HTTP errors, as RFC 9457 problem documents.
//!
//! A problem is decoded from the status that gRPC would have sent, so the code, retry advice and
//! details are the same in both APIs. `around.rs` renders it, because it knows the request.

use std::collections::BTreeMap;
use std::fmt;

use actix_web::http::StatusCode;
use actix_web::http::header::{ALLOW, HeaderName, HeaderValue, RETRY_AFTER, WWW_AUTHENTICATE};
use actix_web::{HttpResponse, ResponseError};
use gateway::WriteError;
use serde::Serialize;
use tonic::Status;
use utoipa::ToSchema;
use wire::catalogue::{Entry, Kind};
use wire::convert::{FieldViolation, Refusal};
use wire::status::{DecodedStatus, REPLAYED};
use wire::{Failure, status};

use super::place::Place;

pub(super) const PROBLEM_JSON: &str = "application/problem+json";

pub(super) const REPLAYED_HEADER: HeaderName = HeaderName::from_static("idempotent-replayed");

/// An HTTP error before it is rendered.
#[derive(Clone, Debug)]
pub(super) struct Problem {
    pub(super) entry: &'static Entry,
    message: String,
    metadata: BTreeMap<String, String>,
    violations: Vec<FieldViolation>,
    /// The `Allow` header of a 405.
    allow: Option<&'static str>,
}

/// An error response (RFC 9457 problem details).
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = Problem)]
pub(super) struct Document {
    /// The path of this error code's documentation on this server.
    #[schema(format = "uri-reference")]
    r#type: String,
    /// The error code in human-readable form.
    title: String,
    /// The HTTP status.
    status: u16,
    /// A human-readable explanation in English. The wording may change.
    detail: String,
    /// The request path.
    #[schema(format = "uri-reference")]
    instance: String,
    /// The error code. It is stable, and equals the gRPC `ErrorInfo` reason.
    code: String,
    /// Whether to retry with the same key and fields.
    retryable: bool,
    /// `unknown` if the request may have been applied. Absent if this attempt was not.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    outcome: Option<String>,
    /// The invalid fields.
    errors: Vec<Wrong>,
    /// Machine-readable details. Amounts are in minor units.
    metadata: BTreeMap<String, String>,
    /// The caller's `X-Request-Id`, or a generated id.
    request_id: String,
    /// The trace id, 32 hexadecimal digits. Absent if the call is not traced.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    trace_id: Option<String>,
}

/// An invalid field. Exactly one of `pointer`, `header` and `parameter` is set.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct Wrong {
    /// What is wrong, and what to send instead.
    detail: String,
    /// The JSON pointer (RFC 6901) of a body field.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pointer: Option<String>,
    /// The name of a header.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    header: Option<&'static str>,
    /// The name of a path or query parameter.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    parameter: Option<String>,
}

impl Wrong {
    pub(super) fn new(place: Place, detail: impl Into<String>) -> Self {
        let mut wrong =
            Self { detail: detail.into(), pointer: None, header: None, parameter: None };
        match place {
            Place::Body(pointer) => wrong.pointer = Some(pointer),
            Place::Header(name) => wrong.header = Some(name),
            Place::Parameter(name) => wrong.parameter = Some(name),
        }
        wrong
    }
}

/// The request details that rendering a problem needs.
pub(super) struct About<'a> {
    pub(super) path: &'a str,
    pub(super) request_id: &'a str,
    pub(super) trace_id: Option<String>,
    /// Whether the call has no body, so that its fields are parameters.
    pub(super) is_read: bool,
}

impl Problem {
    pub(super) fn method_not_allowed(allow: &'static str) -> Self {
        Self { allow: Some(allow), ..Self::from(Refusal::MethodNotAllowed) }
    }

    /// Renames the invalid fields. `locate` takes a field and its description.
    pub(super) fn relocated(mut self, locate: impl Fn(&str, &str) -> Option<String>) -> Self {
        for violation in &mut self.violations {
            if let Some(place) = locate(&violation.field, &violation.description) {
                violation.field = place.into();
            }
        }
        self
    }

    pub(super) fn response(&self, about: &About<'_>) -> HttpResponse {
        let mut response = HttpResponse::build(self.status_code());
        if let Some(ms) = self.entry.retry_after_ms {
            response.insert_header((RETRY_AFTER, ms.div_ceil(1_000)));
        }
        if self.status_code() == StatusCode::UNAUTHORIZED {
            // Banks sign their notifications; every other caller has an API key.
            let is_bank = about.path.starts_with("/v1/banks/");
            let scheme = if is_bank { "PAYCORE-HMAC-SHA256" } else { "Bearer" };
            response.insert_header((WWW_AUTHENTICATE, format!("{scheme} realm=\"paycore\"")));
        }
        if let Some(allow) = self.allow {
            response.insert_header((ALLOW, HeaderValue::from_static(allow)));
        }
        if self.metadata.contains_key(REPLAYED) {
            response.insert_header((REPLAYED_HEADER, HeaderValue::from_static("true")));
        }
        response.content_type(PROBLEM_JSON).json(self.document(about))
    }

    fn document(&self, about: &About<'_>) -> Document {
        let places = self
            .violations
            .iter()
            .map(|wrong| (Place::of(&wrong.field, about.is_read), wrong.description.as_ref()));
        let places: Vec<_> = places.collect();
        let mut document = Document::of(self.entry, self.detail(&places));
        document.instance = about.path.to_owned();
        document.request_id = about.request_id.to_owned();
        document.trace_id.clone_from(&about.trace_id);
        document.metadata.clone_from(&self.metadata);
        document.metadata.remove(REPLAYED);
        document.errors =
            places.into_iter().map(|(place, detail)| Wrong::new(place, detail)).collect();
        document
    }

    /// The message, with fields named as in HTTP.
    fn detail(&self, places: &[(Place, &str)]) -> String {
        if self.entry.code == "INVALID_FIELD" { describe(places) } else { self.message.clone() }
    }
}

/// Joins the invalid fields into one message.
pub(super) fn describe(places: &[(Place, &str)]) -> String {
    let said = places.iter().map(|(place, detail)| format!("{}: {detail}", place.text()));
    said.collect::<Vec<_>>().join("; ")
}

impl Document {
    /// A document from a catalogue entry and the detail of this occurrence.
    pub(super) fn of(entry: &Entry, detail: String) -> Self {
        Self {
            r#type: format!("/docs/errors/{}", entry.code),
            title: title(entry.code),
            status: entry.http,
            detail,
            instance: String::new(),
            code: entry.code.to_owned(),
            retryable: entry.retryable,
            outcome: (entry.kind == Kind::Unknown).then(|| "unknown".to_owned()),
            errors: Vec::new(),
            metadata: BTreeMap::new(),
            request_id: String::new(),
            trace_id: None,
        }
    }

    /// An example for the OpenAPI document.
    pub(super) fn example(entry: &Entry) -> Self {
        Self {
            instance: "/v1/transfers".to_owned(),
            request_id: "019b8f2e-7c00-7a51-9d3e-4b5c6d7e8f90".to_owned(),
            ..Self::of(entry, entry.action.to_owned())
        }
    }
}

/// A code as a title: `KEY_REUSED` → `Key reused`.
pub(super) fn title(code: &str) -> String {
    let words = code.to_ascii_lowercase().replace('_', " ");
    let mut letters = words.chars();
    let first = letters.next().map(|letter| letter.to_ascii_uppercase());
    first.into_iter().chain(letters).collect()
}

impl From<Refusal> for Problem {
    fn from(refusal: Refusal) -> Self {
        let (message, violations) = (refusal.to_string(), refusal.violations());
        Self { entry: refusal.entry(), message, metadata: BTreeMap::new(), violations, allow: None }
    }
}

impl From<Failure> for Problem {
    fn from(failure: Failure) -> Self {
        Self::from(status::failure(failure, None))
    }
}

impl From<WriteError> for Problem {
    fn from(error: WriteError) -> Self {
        Status::from(error).into()
    }
}

impl From<Status> for Problem {
    fn from(status: Status) -> Self {
        // A status that was shortened for gRPC still has its whole refusal.
        let source = std::error::Error::source(&status);
        if let Some(refusal) = source.and_then(|source| source.downcast_ref::<Refusal>()) {
            return refusal.clone().into();
        }
        match DecodedStatus::read(&status) {
            DecodedStatus::Coded { entry, message, metadata, violations, retry_after: _ } => {
                let metadata = metadata.into_iter().collect();
                Self { entry, message, metadata, violations, allow: None }
            }
            DecodedStatus::NotConnected { message } => Self::bare(Failure::NoLeader, message),
            // A status without a paycore code leaves the outcome unknown, as on gRPC.
            DecodedStatus::Foreign { message } => Self::bare(Failure::OutcomeUnknown, message),
        }
    }
}

impl Problem {
    fn bare(failure: Failure, message: String) -> Self {
        let (metadata, violations) = (BTreeMap::new(), Vec::new());
        Self { entry: failure.entry(), message, metadata, violations, allow: None }
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(to, "{}: {}", self.entry.code, self.message)
    }
}

impl ResponseError for Problem {
    fn status_code(&self) -> StatusCode {
        StatusCode::from_u16(self.entry.http).unwrap_or(StatusCode::BAD_REQUEST)
    }

    /// Never sent: `around.rs` renders the problem again with the request's details.
    fn error_response(&self) -> HttpResponse {
        self.response(&About { path: "", request_id: "", trace_id: None, is_read: false })
    }
}
