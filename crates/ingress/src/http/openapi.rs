//! The OpenAPI 3.1 document, and a page to browse it.
//!
//! Nearly all of it is derived from the proto files. The hand-written routes and the bodies that a
//! batch carries are described with utoipa. Generated clients name their methods after operation
//! ids, so those must be unique and stable.

#![expect(clippy::indexing_slicing, reason = "indexing a JSON object adds a missing member")]

mod conventions;
mod webhook;

use std::sync::LazyLock;

use actix_web::HttpResponse;
use serde_json::{Value, json};
use transcode::Verb;
use utoipa::OpenApi;
use utoipa_swagger_ui::{Config, SwaggerUi};

use self::conventions::{Conventions, add_parameter, complete, header};
use self::webhook::Webhook;
use super::server_sent::{EVENT_STREAM, LAST_EVENT_ID};
use super::{aliases, batch, bills, feed, personal_data, problem};

#[derive(OpenApi)]
#[openapi(
    info(
        title = "paycore",
        description = "Accounts, transfers and wallet products on a double-entry ledger.\n\nMutating calls take an \
            `Idempotency-Key`. Generate it once per operation and send it with every retry. The first final outcome for a key, \
            success or rejection, is permanent. After a 504 or no response, retry with the same key.\n\nLog time is the \
            cluster clock as recorded in a shard's log. It never runs backwards, and it decides all deadlines.\n\nError codes \
            are listed at [/docs/errors](/docs/errors).",
        license(name = "Apache-2.0", identifier = "Apache-2.0"),
    ),
    servers((url = "/", description = "This gateway")),
    paths(
        aliases::create_alias, batch::submit, bills::describe, bills::download, feed::watch,
        feed::watch_batches, personal_data::download_personal_data,
    ),
    components(schemas(problem::Document, bills::BillKind)),
    modifiers(&Conventions, &Webhook),
)]
struct Api;

/// The document as JSON, built once. Indentation would take it above 1 MB.
static DOCUMENT: LazyLock<String> = LazyLock::new(|| describe().to_string());

fn describe() -> Value {
    let mut api = json!(Api::openapi());
    for (path, methods) in api["paths"].as_object_mut().into_iter().flatten() {
        for (_, operation) in methods.as_object_mut().into_iter().flatten() {
            complete(operation, path == "/v1/aliases");
        }
    }
    let derived = transcode::openapi();
    for (route, mut operation) in derived.operations {
        complete(&mut operation, route.takes_key());
        api["paths"][route.path()][if route.verb == Verb::Get { "get" } else { "post" }] =
            operation;
    }
    let schemas = &mut api["components"]["schemas"];
    for (name, schema) in derived.schemas {
        // A hand-written type keeps its own schema, unless that only refers to the derived one.
        if schemas.get(&name).is_none_or(|own| own.get("$ref").is_some()) {
            schemas[name] = schema;
        }
    }
    schemas["WebhookEvent"] = webhook::event(schemas["CloudEvent"].clone());
    add_event_stream(&mut api["paths"]["/v1/accounts/{id}/events"]["get"]);
    api
}

fn add_event_stream(list: &mut Value) {
    let mut resume = json!(header(LAST_EVENT_ID, "Resume a stream after this event").build());
    resume["schema"] =
        json!({ "type": ["string", "null"], "pattern": "^evt_[0-9]+-[0-9]+-[0-9]+-[0-9]+$" });
    add_parameter(list, resume);
    let response = &mut list["responses"]["200"];
    response["description"] =
        json!("A page, or with `Accept: text/event-stream` a stream of server-sent events");
    response["content"][EVENT_STREAM] = json!({ "schema": { "type": "string" } });
}

pub(super) async fn document() -> HttpResponse {
    HttpResponse::Ok().content_type("application/json").body(DOCUMENT.as_str())
}

/// Serves the embedded Swagger UI, with its external validator disabled.
pub(super) fn browser() -> SwaggerUi {
    let config = Config::from("/openapi.json").validator_url("none").try_it_out_enabled(true);
    SwaggerUi::new("/docs/{_:.*}").config(config)
}
