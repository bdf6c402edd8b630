//! The request that paycore sends to a webhook endpoint.

use serde_json::{Value, json};
use utoipa::Modify;
use utoipa::openapi::path::{HttpMethod, Operation, OperationBuilder};
use utoipa::openapi::request_body::RequestBodyBuilder;
use utoipa::openapi::schema::{ObjectBuilder, Schema};
use utoipa::openapi::{Content, OpenApi, PathItem, PathsBuilder, Ref, RefOr, Required, Response};

use super::conventions::{header, text};

const HEADERS: [(&str, &str); 3] = [
    ("webhook-id", "The event's id, the same in every attempt"),
    ("webhook-timestamp", "The time of this attempt, in Unix seconds"),
    (
        "webhook-signature",
        "`v1,` and the base64 HMAC-SHA-256 of `ID.TIMESTAMP.BODY`. Several signatures are separated by spaces",
    ),
];

const ENCRYPTED_FIELDS: [(&str, &str); 4] = [
    ("algorithm", "`AEAD_AES_256_GCM`."),
    ("nonce", "12 bytes in base64, new in each attempt."),
    ("associated_data", "The event's type."),
    ("ciphertext", "The encrypted bytes followed by the 16-byte tag, in base64."),
];

/// Adds the webhook and its schemas to the document.
pub(super) struct Webhook;

impl Modify for Webhook {
    fn modify(&self, api: &mut OpenApi) {
        let schemas = &mut api.components.get_or_insert_default().schemas;
        schemas.insert("EncryptedEventData".to_owned(), encrypted_data());
        let delivery = PathItem::new(HttpMethod::Post, delivery());
        api.webhooks = Some(PathsBuilder::new().path("event", delivery).build());
    }
}

fn delivery() -> Operation {
    let headers = HEADERS.map(|(name, description)| {
        header(name, description).required(Required::True).schema(Some(text())).build()
    });
    let content = Content::new(Some(Ref::from_schema_name("WebhookEvent")));
    let body = RequestBodyBuilder::new().content("application/cloudevents+json", content);
    OperationBuilder::new()
        .tag("Events")
        .operation_id(Some("receive_event"))
        .summary(Some("Receive an event"))
        .description(Some(
            "Sent to the account's webhook endpoint, at least once and not in order. Verify the Standard Webhooks \
            signature on the raw body, decrypt `data`, and deduplicate by `id`. The keys are at \
            `/v1/accounts/{id}/endpoint/secret`.",
        ))
        // A delivery carries a signature and no API key.
        .securities(Some([]))
        .parameters(Some(headers))
        .request_body(Some(body.required(Some(Required::True)).build()))
        .response("2XX", Response::new("Delivered. The response body is ignored"))
        .response("410", Response::new("Deliveries stop until the endpoint is set again"))
        .response("default", Response::new("The event is retried for 30 days. `Retry-After` is honoured"))
        .build()
}

/// A listed event's schema, with its `data` replaced.
pub(super) fn event(mut listed: Value) -> Value {
    listed["description"] = json!("A CloudEvent whose `data` is encrypted.");
    listed["properties"]["data"] = json!(Ref::from_schema_name("EncryptedEventData"));
    listed
}

fn encrypted_data() -> RefOr<Schema> {
    let mut data = ObjectBuilder::new()
        .description(Some("An `EventData` object as JSON, encrypted with AES-256-GCM."));
    for (name, description) in ENCRYPTED_FIELDS {
        data = data.property(name, text().description(Some(description))).required(name);
    }
    data.into()
}
