//! The response to a write that the ledger applied, with the object that it created.
//!
//! The ledger's outcome has only the resource's name, so the object is read after the write. The write is final by then:
//! a read that fails leaves the object out, and never turns the response into an error.

use std::time::Duration;

use actix_web::HttpResponse;
use actix_web::http::header::LOCATION;
use runtime::{Instant, timeout_at};
use serde::ser::SerializeMap;
use serde::{Serialize, Serializer};
use transcode::time_text;
use utoipa::ToSchema;
use wire::proto::v1;

use super::derived::json_response;
use super::extract::Call;
use super::outcome::Answer;
use super::problem::REPLAYED_HEADER;

/// How long the read may delay a successful response: as long as one node may take to answer any read.
const READ_MAX: Duration = Duration::from_secs(2);

/// Room for the outcome of a transfer.
const BODY_BYTES_USUAL: usize = 128;

/// Serialized by hand, because a batch has thousands of these. The schema is still the
/// derived one.
#[derive(Clone, Debug)]
pub(super) struct Posted(v1::Posted);

impl From<v1::Posted> for Posted {
    fn from(outcome: v1::Posted) -> Self {
        Self(outcome)
    }
}

impl utoipa::PartialSchema for Posted {
    fn schema() -> utoipa::openapi::RefOr<utoipa::openapi::Schema> {
        utoipa::openapi::Ref::from_schema_name("Posted").into()
    }
}

impl ToSchema for Posted {}

impl Serialize for Posted {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let v1::Posted { transfer, post_time, replayed, resource, share_minor } = &self.0;
        let mut object = to.serialize_map(None)?;
        object.serialize_entry("transfer", transfer)?;
        object.serialize_entry("post_time", &time_text(post_time.unwrap_or_default()))?;
        object.serialize_entry("replayed", replayed)?;
        if !resource.is_empty() {
            object.serialize_entry("resource", resource)?;
        }
        if *share_minor != 0 {
            object.serialize_entry("share_minor", share_minor)?;
        }
        object.end()
    }
}

impl Call {
    /// 201 if the write created a resource and its route declares that status, otherwise 200. A replay has the same status.
    pub(super) async fn respond(&self, outcome: v1::Posted, may_create: bool) -> Answer {
        let (mut response, mut created) = (HttpResponse::Ok(), None);
        if !outcome.resource.is_empty() {
            // Boxed, so that transfers do not carry the state of a read.
            created = Box::pin(self.read_created(&outcome.resource)).await;
            if may_create {
                response = HttpResponse::Created();
            }
            response.insert_header((LOCATION, format!("/v1/{}", outcome.resource)));
        }
        if outcome.replayed {
            response.insert_header((REPLAYED_HEADER, "true"));
        }
        let mut body = Vec::with_capacity(BODY_BYTES_USUAL);
        serde_json::to_writer(&mut body, &Posted(outcome)).expect("texts and numbers are JSON");
        if let Some((kind, created)) = created {
            // It becomes the last member.
            body.pop();
            body.extend([b",\"", kind.as_bytes(), b"\":", &created, b"}"].concat());
        }
        Ok(json_response(response, body))
    }

    /// The type of a resource, and its JSON.
    async fn read_created(&self, name: &str) -> Option<(&'static str, Vec<u8>)> {
        // Half of the remaining time is kept for the response to reach the caller.
        let remaining = self.deadline.saturating_duration_since(Instant::now());
        let limit = remaining.checked_div(2).unwrap_or_default().min(READ_MAX);
        let end = Instant::now().checked_add(limit)?;
        match timeout_at(end, self.read_resource(name)).await {
            Ok(Ok(created)) => {
                return created.and_then(|(kind, it)| Some((kind, it.to_vec().ok()?)));
            }
            Ok(Err(why)) => tracing::debug!(name, %why, "a created resource could not be read"),
            Err(_) => tracing::debug!(name, "reading a created resource timed out"),
        }
        None
    }
}
