//! The API's description of itself: OpenAPI 3.1, and a page to browse it.
//!
//! Paths and bodies come from the handlers and types that serve them. What is the same for every call (headers, errors
//! with one example for each code) is added from the catalogue, so that none of it can be forgotten.

use std::sync::LazyLock;

use actix_web::HttpResponse;
use utoipa::openapi::header::HeaderBuilder;
use utoipa::openapi::path::{Operation, Parameter, ParameterBuilder, ParameterIn};
use utoipa::openapi::schema::{ObjectBuilder, Type};
use utoipa::openapi::{
    ContentBuilder, OpenApi as Description, PathItem, Ref, RefOr, Required, Response,
    ResponseBuilder,
};
use utoipa::{Modify, OpenApi};
use utoipa_swagger_ui::{Config, SwaggerUi};
use wire::catalogue::{CATALOGUE, Entry};

use super::problem::{self, PROBLEM_JSON};
use super::{
    accounts, batch, bills, charges, clock, customers, envelopes, events, holds, offers, outcome,
    passwords, payments, payroll, pending, reconciliation, repayments, statement, suspense, tables,
    transfers, unclaimed,
};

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
        accounts::open, accounts::show, accounts::freeze, accounts::unfreeze, accounts::close, statement::postings,
        statement::batch_list,
        transfers::transfer, transfers::multi_transfer, transfers::reverse,
        holds::place, holds::show, holds::post, holds::void,
        envelopes::create, envelopes::claim, envelopes::show,
        offers::create, offers::accept, offers::give_back, offers::show,
        repayments::create, repayments::top_up, repayments::withdraw, repayments::show, repayments::list_repayments,
        suspense::resolve_repayment, suspense::list_suspense, suspense::clear_suspense,
        reconciliation::write_down_payment, reconciliation::correct_repayment, reconciliation::settle_bank_day,
        customers::bind, customers::label, customers::unbind, customers::autopay, customers::stop_autopay, customers::remind,
        passwords::set, passwords::check, payments::pay, payments::create_code, payments::collect,
        customers::set_level, customers::set_identity, customers::set_limit, customers::show, customers::card, customers::bill,
        charges::create, charges::pay, charges::close, charges::refund, charges::share,
        charges::return_share, charges::settle, charges::show, pending::pending_balance,
        bills::balance, bills::summary, bills::describe, bills::download,
        events::list, events::show, events::secret, events::set, events::stop, events::rotate, events::replay,
        batch::submit, payroll::pay_all, outcome::look_up,
        tables::show_table, clock::show_clock, clock::advance_clock,
        unclaimed::list_unclaimed, unclaimed::release_unclaimed,
    ),
    components(schemas(problem::Document, outcome::Operation, bills::BillKind)),
    modifiers(&Conventions),
)]
struct Api;

/// The description as text, made once.
static DOCUMENT: LazyLock<String> = LazyLock::new(|| {
    Api::openapi().to_pretty_json().expect("what is made of strings and numbers can be written")
});

/// The description.
pub(super) async fn document() -> HttpResponse {
    HttpResponse::Ok().content_type("application/json").body(DOCUMENT.as_str())
}

/// The page to browse it: Swagger UI, from the binary, without a validator elsewhere.
pub(super) fn browser() -> SwaggerUi {
    let config = Config::from("/openapi.json").validator_url("none").try_it_out_enabled(true);
    SwaggerUi::new("/docs/{_:.*}").config(config)
}

/// What is the same for every call.
struct Conventions;

impl Modify for Conventions {
    fn modify(&self, api: &mut Description) {
        for (path, item) in &mut api.paths.paths {
            let PathItem { get, post, .. } = item;
            for operation in get.iter_mut() {
                complete(operation, &[400, 404, 422, 503, 504]);
            }
            for operation in post.iter_mut() {
                complete(operation, &[400, 404, 413, 415, 422, 503, 504]);
                match &mut operation.request_body {
                    Some(RefOr::T(body)) if may_be_silent(path) => {
                        body.required = Some(Required::False);
                    }
                    Some(_) | None => {}
                }
                // A payment code is made anew each time, a batch has a key for each request, and a question or the clock needs none.
                let is_batch = ["/v1/batches", "/v1/payrolls", "/v1/postings:batch-list"]
                    .contains(&path.as_str());
                if !is_batch
                    && !path.ends_with(":create-payment-code")
                    && path != "/v1/clock:advance"
                {
                    parameters(operation).push(idempotency_key().into());
                    replayed(operation);
                }
            }
        }
    }
}

/// Whether a call may say nothing in its body.
fn may_be_silent(path: &str) -> bool {
    let verbs = [
        "close",
        "post",
        "void",
        "return",
        "settle",
        "unbind",
        "stop-autopay",
        "remind",
        "stop",
        "rotate",
        "replay",
        "create-payment-code",
    ];
    verbs.iter().any(|verb| path.rsplit(':').next() == Some(verb))
}

const TIMEOUT: &str = "The request timeout: one to eight digits and a unit, which is H, M, S, m (milliseconds), \
    u or n. Defaults to 10S and is capped at one minute";

const REQUEST_ID: &str = "A request id, echoed in the response. Generated if absent";

const TRACEPARENT: &str = "The caller's W3C Trace Context. If the call is traced, the response carries the \
    `traceparent` of the call's own span";

fn complete(operation: &mut Operation, statuses: &[u16]) {
    let timeout = header("Grpc-Timeout", TIMEOUT)
        .schema(Some(text().pattern(Some("^[0-9]{1,8}[HMSmun]$"))))
        .example(Some("2S".into()));
    let request_id = header("X-Request-Id", REQUEST_ID).schema(Some(text()));
    let traceparent = header("traceparent", TRACEPARENT).schema(Some(text()));
    let headers = [timeout, request_id, traceparent];
    parameters(operation).extend(headers.map(|header| header.build().into()));
    for status in statuses {
        let problem = problem_of(*status).into();
        operation.responses.responses.insert(status.to_string(), problem);
    }
}

fn parameters(operation: &mut Operation) -> &mut Vec<RefOr<Parameter>> {
    operation.parameters.get_or_insert_default()
}

fn text() -> ObjectBuilder {
    ObjectBuilder::new().schema_type(Type::String)
}

fn header(name: &str, description: &str) -> ParameterBuilder {
    ParameterBuilder::new()
        .name(name)
        .parameter_in(ParameterIn::Header)
        .required(Required::False)
        .description(Some(description))
}

/// A bare token, or a quoted string: what `key.rs` reads, as far as ASCII goes.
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

/// Answers that were given before say so.
fn replayed(operation: &mut Operation) {
    for response in operation.responses.responses.values_mut() {
        if let RefOr::T(response) = response {
            let header = HeaderBuilder::new()
                .description(Some("`true` if this is the stored outcome of an earlier request"))
                .schema(Some(text()));
            response.headers.insert("Idempotent-Replayed".to_owned(), header.build().into());
        }
    }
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
    response.build()
}
