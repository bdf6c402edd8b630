//! The API's description of itself: OpenAPI 3.1, and a page to browse it.
//!
//! Paths and bodies come from the handlers and types that serve them. An operation's id is its handler's name unless the
//! handler sets `operation_id`. Generated clients name their methods after these ids, so they must be unique and stable.

mod conventions;
mod webhook;

use std::sync::LazyLock;

use actix_web::HttpResponse;
use utoipa::OpenApi;
use utoipa_swagger_ui::{Config, SwaggerUi};

use self::conventions::Conventions;
use self::webhook::Webhook;
use super::problem;
use super::{
    accounts, aliases, batch, bills, charges, clock, customers, envelopes, events, holds, offers,
    outcome, passwords, payments, payroll, pending, reconciliation, repayments, statement,
    suspense, tables, transfers, unclaimed,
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
        aliases::create_alias, aliases::show_alias, aliases::delete_alias,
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
    modifiers(&Conventions, &Webhook),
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
