//! The answer to a call: what a gateway's says, and the errors that the exam puts in its place.

use std::fmt;

use hyper::body::Bytes;
use hyper::header::{CONTENT_LENGTH, CONTENT_TYPE, HeaderValue, RETRY_AFTER};
use hyper::{HeaderMap, StatusCode};
use serde_json::{Value, json};
use tonic::{Code, Status};
use wire::Failure;
use wire::catalogue::{self, Kind};
use wire::proto::v1;

use super::call::{Call, Form, Request, decode, encode};
use crate::api::Json;

/// What an answer says about one request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Observed {
    Posted,
    /// Posted by an earlier request with the same key.
    Replayed,
    Rejected(String),
    /// Any other error code.
    Failed(String),
    /// There was no answer, or it had no paycore code.
    Nothing,
}

impl Observed {
    pub(super) const fn is_final(&self) -> bool {
        matches!(self, Self::Posted | Self::Replayed | Self::Rejected(_))
    }

    /// Whether the request may have been applied.
    pub(super) fn is_unknown(&self) -> bool {
        match self {
            Self::Nothing => true,
            Self::Failed(code) => code == Failure::OutcomeUnknown.code(),
            Self::Posted | Self::Replayed | Self::Rejected(_) => false,
        }
    }

    pub(super) fn is_retryable(&self) -> bool {
        match self {
            Self::Nothing => true,
            Self::Failed(code) => catalogue::find(code).is_some_and(|entry| entry.retryable),
            Self::Posted | Self::Replayed | Self::Rejected(_) => false,
        }
    }

    const fn posted(is_replayed: bool) -> Self {
        if is_replayed { Self::Replayed } else { Self::Posted }
    }

    fn of_code(code: &str) -> Self {
        match catalogue::find(code) {
            Some(entry) if matches!(entry.kind, Kind::Rejection | Kind::PartlyPaid) => {
                Self::Rejected(code.to_owned())
            }
            Some(_) => Self::Failed(code.to_owned()),
            None => Self::Nothing,
        }
    }

    fn of_outcome(outcome: &v1::Outcome) -> Option<Self> {
        Some(match outcome.result.as_ref()? {
            v1::outcome::Result::Posted(posted) => Self::posted(posted.replayed),
            v1::outcome::Result::Rejected(rejected)
            | v1::outcome::Result::KeyInUse(rejected)
            | v1::outcome::Result::PartlyPaid(rejected) => Self::Rejected(rejected.code.clone()),
            v1::outcome::Result::Failed(failed) => Self::Failed(failed.code.clone()),
        })
    }

    fn of_json(outcome: &Value) -> Option<Self> {
        let (result, fields) = outcome.as_object()?.iter().next()?;
        Some(match result.as_str() {
            "posted" => Self::posted(fields.is_true("/replayed")),
            "rejected" | "key_in_use" => Self::Rejected(fields.text("/code").to_owned()),
            _ => Self::Failed(fields.text("/code").to_owned()),
        })
    }
}

impl fmt::Display for Observed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Posted => f.write_str("posted"),
            Self::Replayed => f.write_str("already posted"),
            Self::Rejected(code) => write!(f, "rejected with {code}"),
            Self::Failed(code) => f.write_str(code),
            Self::Nothing => f.write_str("no answer from the gateway"),
        }
    }
}

/// A whole response.
#[derive(Clone, Debug, Default)]
pub(super) struct Answer {
    pub(super) status: StatusCode,
    pub(super) headers: HeaderMap,
    pub(super) body: Bytes,
    pub(super) trailers: Option<HeaderMap>,
}

impl Answer {
    pub(super) fn of_status(status: Status) -> Self {
        Self { headers: status.into_http::<()>().into_parts().0.headers, ..Self::default() }
    }

    /// The error of a load balancer that has lost its connection to the gateway.
    pub(super) fn proxy_error(form: Form) -> Self {
        const TEXT: &str = "upstream connection reset";
        if form.is_grpc() {
            return Self::of_status(Status::unavailable(TEXT));
        }
        Self { status: StatusCode::BAD_GATEWAY, body: TEXT.into(), ..Self::default() }
    }

    /// The error of a server in between that has broken down.
    pub(super) fn server_error(form: Form) -> Self {
        const TEXT: &str = "internal server error";
        if form.is_grpc() {
            return Self::of_status(Status::internal(TEXT));
        }
        Self { status: StatusCode::INTERNAL_SERVER_ERROR, body: TEXT.into(), ..Self::default() }
    }

    /// The gRPC status, unless it is `OK`.
    pub(super) fn grpc_error(&self) -> Option<Status> {
        let status = Status::from_header_map(self.trailers.as_ref().unwrap_or(&self.headers));
        status.filter(|status| status.code() != Code::Ok)
    }

    pub(super) fn said(&self, form: Form, request: &Request) -> Observed {
        let said = if form.is_grpc() {
            self.grpc_said(form, request)
        } else {
            self.http_said(form, request)
        };
        said.unwrap_or(Observed::Nothing)
    }

    fn grpc_said(&self, form: Form, request: &Request) -> Option<Observed> {
        if let Some(status) = self.grpc_error() {
            let wire::status::DecodedStatus::Coded { entry, .. } =
                wire::status::DecodedStatus::read(&status)
            else {
                // gRPC itself refuses a call in this way, such as a compressed one.
                let is_refused = status.code() == Code::Unimplemented;
                return is_refused
                    .then(|| Observed::Failed(format!("UNIMPLEMENTED: {}", status.message())));
            };
            return Some(Observed::of_code(entry.code));
        }
        let outcomes = match form {
            Form::GrpcBatch => decode::<v1::SubmitBatchResponse>(&self.body)?.outcomes,
            Form::Frame => decode::<v1::SessionResponse>(&self.body)?.outcomes,
            _ if request.is_lookup => vec![decode(&self.body)?],
            _ => return Some(Observed::posted(decode::<v1::Posted>(&self.body)?.replayed)),
        };
        Observed::of_outcome(outcomes.get(request.place)?)
    }

    fn http_said(&self, form: Form, request: &Request) -> Option<Observed> {
        let json: Value = serde_json::from_slice(&self.body).ok()?;
        if !self.status.is_success() {
            Some(Observed::of_code(json.text("/code")))
        } else if form == Form::HttpBatch {
            Observed::of_json(json.get("outcomes")?.get(request.place)?)
        } else if request.is_lookup {
            Observed::of_json(&json)
        } else {
            Some(Observed::posted(json.is_true("/replayed")))
        }
    }

    /// The answer in which one request has failed. `real` is the gateway's, which gives the other outcomes of a batch.
    pub(super) fn failing(
        call: &Call,
        real: Option<Self>,
        place: usize,
        failure: Failure,
    ) -> Option<Self> {
        let status = wire::status::failure(failure, None);
        let outcome = v1::Outcome::from(&status);
        let with_outcome = |body: &[u8]| match call.form {
            Form::GrpcBatch => {
                let mut batch: v1::SubmitBatchResponse = decode(body)?;
                *batch.outcomes.get_mut(place)? = outcome;
                Some(encode(&batch))
            }
            Form::Frame => {
                let mut frame: v1::SessionResponse = decode(body)?;
                *frame.outcomes.get_mut(place)? = outcome;
                Some(encode(&frame))
            }
            _ => {
                let mut batch: Value = serde_json::from_slice(body).ok()?;
                *batch.get_mut("outcomes")?.get_mut(place)? = json!({"failed": {
                    "code": failure.code(),
                    "message": failure.to_string(),
                    "outcome_unknown": failure.is_unknown(),
                    "retryable": failure.entry().retryable,
                    "errors": [],
                }});
                Some(batch.to_string().into())
            }
        };
        match call.form {
            Form::Grpc => Some(Self::of_status(status)),
            Form::Http => Self::problem(failure, call.head.uri.path()),
            Form::HttpBatch | Form::GrpcBatch | Form::Frame => {
                let mut answer = real?;
                // An error of the whole call has no outcomes, and stays as it is.
                if let Some(body) = with_outcome(&answer.body) {
                    answer.body = body;
                    answer.headers.remove(CONTENT_LENGTH);
                }
                Some(answer)
            }
        }
    }

    fn problem(failure: Failure, path: &str) -> Option<Self> {
        let entry = failure.entry();
        let (initial, rest) = entry.code.split_at_checked(1)?;
        let mut problem = json!({
            "type": format!("/docs/errors/{}", entry.code),
            "title": format!("{initial}{}", rest.to_ascii_lowercase().replace('_', " ")),
            "status": entry.http,
            "detail": failure.to_string(),
            "instance": path,
            "code": entry.code,
            "retryable": entry.retryable,
            "errors": [],
            "metadata": {},
            "request_id": client::new_key(),
        });
        if failure.is_unknown() {
            problem.as_object_mut()?.insert("outcome".to_owned(), "unknown".into());
        }
        let mut headers = HeaderMap::new();
        headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/problem+json"));
        if let Some(ms) = entry.retry_after_ms {
            headers.insert(RETRY_AFTER, ms.div_ceil(1_000).into());
        }
        let status = StatusCode::from_u16(entry.http).ok()?;
        Some(Self { status, headers, body: problem.to_string().into(), trailers: None })
    }
}
