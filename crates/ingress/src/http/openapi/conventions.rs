//! What all operations share: authentication, headers, and errors with an example for each code.
//!
//! They are declared once under `components` and referenced. A copy in each operation would take several megabytes.

use serde_json::{Value, json};
use utoipa::Modify;
use utoipa::openapi::header::{Header, HeaderBuilder};
use utoipa::openapi::path::{Parameter, ParameterBuilder, ParameterIn};
use utoipa::openapi::schema::{ObjectBuilder, Type};
use utoipa::openapi::security::{HttpAuthScheme, HttpBuilder, SecurityRequirement, SecurityScheme};
use utoipa::openapi::{ContentBuilder, OpenApi, Ref, Required, Response, ResponseBuilder};
use wire::catalogue::{CATALOGUE, Entry, Kind};

use crate::http::problem::{self, PROBLEM_JSON};

/// The error statuses of every operation, with their component names.
const ERRORS: [(u16, &str); 8] = [
    (400, "BadRequest"),
    (401, "Unauthenticated"),
    (403, "PermissionDenied"),
    (404, "NotFound"),
    (422, "Unprocessable"),
    (429, "RateLimited"),
    (503, "Unavailable"),
    (504, "OutcomeUnknown"),
];

/// The further error statuses of an operation with a body.
const BODY_ERRORS: [(u16, &str); 2] = [(413, "BodyTooLarge"), (415, "MediaTypeUnsupported")];

/// The further error status of a multi-leg transfer.
const PARTLY_PAID: (u16, &str) = (409, "PartlyPaid");

/// Adds the shared parts to the document.
pub(super) struct Conventions;

impl Modify for Conventions {
    fn modify(&self, api: &mut OpenApi) {
        let (headers, proof, key) = (common_headers(), proof(), idempotency_key());
        let components = api.components.get_or_insert_default();
        for header in headers.into_iter().chain([proof, key]) {
            components.parameters.insert(header.name.clone(), header.into());
        }
        for (status, name) in ERRORS.into_iter().chain(BODY_ERRORS).chain([PARTLY_PAID]) {
            components.responses.insert(name.to_owned(), problem_of(status).into());
        }
        add_authentication(api);
    }
}

fn add_authentication(api: &mut OpenApi) {
    let bearer = HttpBuilder::new().scheme(HttpAuthScheme::Bearer).description(Some(
        "An API key, `pk_…`, from `paycore keys new`. Required unless the gateway runs without `--keys`, as in the demo.",
    ));
    let components = api.components.get_or_insert_default();
    components.add_security_scheme("ApiKey", SecurityScheme::Http(bearer.build()));
    // The empty alternative stands for a gateway without keys.
    api.security = Some(vec![
        SecurityRequirement::new("ApiKey", Vec::<String>::new()),
        SecurityRequirement::default(),
    ]);
}

/// Adds references to the shared headers and errors to an operation.
pub(super) fn complete(operation: &mut Value, takes_key: bool) {
    let (mut headers, mut errors) = (common_headers().to_vec(), ERRORS.to_vec());
    if operation.get("requestBody").is_some() {
        headers.push(proof());
        errors.extend(BODY_ERRORS);
    }
    if operation["operationId"] == "multi_transfer" {
        errors.push(PARTLY_PAID);
    }
    if takes_key {
        headers.push(idempotency_key());
        for (_, response) in operation["responses"].as_object_mut().into_iter().flatten() {
            response["headers"][REPLAYED] = json!(replayed());
        }
    }
    for Parameter { name, .. } in headers {
        add_parameter(operation, json!(Ref::new(format!("#/components/parameters/{name}"))));
    }
    for (status, name) in errors {
        operation["responses"][status.to_string()] = json!(Ref::from_response_name(name));
    }
}

pub(super) fn add_parameter(operation: &mut Value, parameter: Value) {
    match operation["parameters"].as_array_mut() {
        Some(parameters) => parameters.push(parameter),
        None => operation["parameters"] = json!([parameter]),
    }
}

const REPLAYED: &str = "Idempotent-Replayed";

const TIMEOUT: &str = "The request timeout: one to eight digits and a unit, which is H, M, S, m (milliseconds), \
    u or n. Defaults to 10S and is capped at one minute";

const REQUEST_ID: &str = "A request id, echoed in the response. Generated if absent";

const TRACEPARENT: &str = "The caller's W3C Trace Context. If the call is traced, the response carries the \
    `traceparent` of the call's own span";

const TENANT: &str = "The id of the tenant to act for. Defaults to the API key's own. Only an operator key may name another";

const REASON: &str = "The reason that the audit log records for a privileged action: up to 256 bytes, percent-encoded";

fn common_headers() -> [Parameter; 5] {
    [
        header("Grpc-Timeout", TIMEOUT)
            .schema(Some(text().pattern(Some("^[0-9]{1,8}[HMSmun]$"))))
            .example(Some("2S".into())),
        header("X-Request-Id", REQUEST_ID).schema(Some(text())),
        header("traceparent", TRACEPARENT).schema(Some(text())),
        header("Paycore-Reason", REASON).schema(Some(text().max_length(Some(256)))),
        header("Paycore-Tenant", TENANT).schema(Some(text().pattern(Some("^[+]?[0-9]+$")))),
    ]
    .map(ParameterBuilder::build)
}

fn proof() -> Parameter {
    let description =
        "For the retry of a payment after `RISK_CHALLENGED`: the proof to pass to the risk engine";
    header("Paycore-Proof", description).schema(Some(text())).build()
}

pub(super) fn text() -> ObjectBuilder {
    ObjectBuilder::new().schema_type(Type::String)
}

pub(super) fn header(name: &str, description: &str) -> ParameterBuilder {
    ParameterBuilder::new()
        .name(name)
        .parameter_in(ParameterIn::Header)
        .required(Required::False)
        .description(Some(description))
}

/// A bare token or a quoted string. For ASCII, this matches what `key.rs` accepts.
const KEY_PATTERN: &str = r#"^([A-Za-z0-9!#$%&'*+./:=@^_`|~-]+|"([ !#-\[\]-~]|\\["\\])+")$"#;

fn idempotency_key() -> Parameter {
    header(
        "Idempotency-Key",
        "Makes retries safe. Generate it once and send it with every retry. Prefer a UUIDv7; any string of 1 to 255 bytes \
        works. Send it as a quoted string (IETF draft 07) or a bare token",
    )
    .required(Required::True)
    .schema(Some(text().min_length(Some(1)).max_length(Some(255)).pattern(Some(KEY_PATTERN))))
    .example(Some("019b8f2e-7c00-7a51-9d3e-4b5c6d7e8f90".into()))
    .build()
}

fn replayed() -> Header {
    HeaderBuilder::new()
        .description(Some("`true` if this is the stored outcome of an earlier request"))
        .schema(Some(text()))
        .build()
}

/// A status, with one example for each code that has it.
fn problem_of(status: u16) -> Response {
    let entries = || CATALOGUE.iter().filter(move |entry| entry.http == status);
    let examples = entries().map(|entry| {
        let example = utoipa::openapi::example::ExampleBuilder::new()
            .summary(entry.action)
            .value(serde_json::to_value(problem::Document::example(entry)).ok());
        (entry.code, example.build())
    });
    let content = ContentBuilder::new()
        .schema(Some(Ref::from_schema_name("Problem")))
        .examples_from_iter(examples);
    let codes: Vec<_> = entries().map(|entry| entry.code).collect();
    let mut response =
        ResponseBuilder::new().description(codes.join(", ")).content(PROBLEM_JSON, content.build());
    if entries().any(|Entry { retry_after_ms, .. }| retry_after_ms.is_some()) {
        let seconds = ObjectBuilder::new().schema_type(Type::Integer).minimum(Some(1));
        let header = HeaderBuilder::new()
            .description(Some("Seconds to wait before retrying"))
            .schema(Some(seconds));
        response = response.header("Retry-After", header.build());
    }
    if status == 401 {
        let text = ObjectBuilder::new().schema_type(Type::String);
        let header = HeaderBuilder::new().description(Some("`Bearer realm=\"paycore\"`"));
        response = response.header("WWW-Authenticate", header.schema(Some(text)).build());
    }
    let mut response = response.build();
    if entries().any(|entry| matches!(entry.kind, Kind::Rejection | Kind::PartlyPaid)) {
        response.headers.insert(REPLAYED.to_owned(), replayed().into());
    }
    response
}
