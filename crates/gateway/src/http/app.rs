//! Every path there is, and who serves it.

use std::sync::Arc;

use actix_web::body::BoxBody;
use actix_web::dev::{ServiceFactory, ServiceRequest, ServiceResponse};
use actix_web::middleware::from_fn;
use actix_web::web::{self, Data, ServiceConfig};
use actix_web::{App, Error, Handler, Resource, Responder, Route};
use actix_web::{FromRequest, HttpResponse, guard};
use wire::convert::Refusal;

use super::around::around;
use super::batch::Batches;
use super::problem::Problem;
use super::trace::Scheme;
use super::{
    accounts, aliases, banks, batch, bills, charges, clock, customers, envelopes, events, holds,
    offers, openapi, outcome, pages, passwords, payments, payroll, pending, reconciliation,
    repayments, statement, suspense, tables, transfers, unclaimed,
};
use crate::grpc::Doors;

/// The application.
pub(super) fn app(
    doors: Arc<Doors>,
    scheme: Scheme,
) -> App<
    impl ServiceFactory<
        ServiceRequest,
        Config = (),
        Response = ServiceResponse<BoxBody>,
        Error = Error,
        InitError = (),
    >,
> {
    App::new()
        .app_data(Data::new(doors))
        .app_data(Data::new(Batches::default()))
        .app_data(Data::new(scheme))
        .wrap(from_fn(around))
        .configure(resources)
        .configure(businesses)
        .configure(operations)
        .configure(documents)
        .default_service(web::to(not_found))
}

/// The payments API. Fixed paths come first: they are compared, and the others are patterns that are tried in turn. No id
/// has a colon, so a verb is never taken for a part of one.
fn resources(config: &mut ServiceConfig) {
    config
        .service(post("/v1/transfers", transfers::transfer))
        .service(post("/v1/batches", batch::submit))
        .service(post("/v1/holds", holds::place))
        .service(post("/v1/multi-transfers", transfers::multi_transfer))
        .service(post("/v1/accounts", accounts::open))
        .service(get("/v1/outcomes", outcome::look_up))
        .service(post("/v1/postings:batch-list", statement::batch_list))
        .service(get("/v1/accounts/{id:[^/:]+}", accounts::show))
        .service(get("/v1/accounts/{id:[^/:]+}/postings", statement::postings))
        .service(post("/v1/accounts/{id:[^/:]+}:freeze", accounts::freeze))
        .service(post("/v1/accounts/{id:[^/:]+}:unfreeze", accounts::unfreeze))
        .service(post("/v1/accounts/{id:[^/:]+}:close", accounts::close))
        .service(post("/v1/accounts/{id:[^/:]+}:pay", payments::pay))
        .service(post("/v1/accounts/{id:[^/:]+}:create-payment-code", payments::create_code))
        .service(post("/v1/transfers/{id:[^/:]+}:reverse", transfers::reverse))
        .service(post("/v1/holds/{id:[^/:]+}:post", holds::post))
        .service(post("/v1/holds/{id:[^/:]+}:void", holds::void))
        .service(get("/v1/holds/{id:[^/:]+}", holds::show))
        .service(post("/v1/envelopes", envelopes::create))
        .service(post("/v1/envelopes/{id:[^/:]+}:claim", envelopes::claim))
        .service(get("/v1/envelopes/{id:[^/:]+}", envelopes::show))
        .service(post("/v1/offers", offers::create))
        .service(post("/v1/offers/{id:[^/:]+}:accept", offers::accept))
        .service(post("/v1/offers/{id:[^/:]+}:return", offers::give_back))
        .service(get("/v1/offers/{id:[^/:]+}", offers::show))
        .service(post("/v1/repayments", repayments::create))
        .service(get("/v1/repayments/{id:[^/:]+}", repayments::show))
        .service(get("/v1/accounts/{id:[^/:]+}/repayments", repayments::list_repayments))
        .service(post("/v1/accounts/{id:[^/:]+}/cards", customers::bind))
        .service(get("/v1/accounts/{id:[^/:]+}/customer", customers::show))
        .service(post("/v1/accounts/{id:[^/:]+}/customer:set-level", customers::set_level))
        .service(post("/v1/accounts/{id:[^/:]+}/customer:set-limit", customers::set_limit))
        .service(post("/v1/accounts/{id:[^/:]+}/customer:set-identity", customers::set_identity))
        .service(post("/v1/accounts/{id:[^/:]+}/password:set", passwords::set))
        .service(post("/v1/accounts/{id:[^/:]+}/password:check", passwords::check))
        .service(post("/v1/accounts/{id:[^/:]+}/cards/{card:[^/:]+}:label", customers::label))
        .service(post("/v1/accounts/{id:[^/:]+}/cards/{card:[^/:]+}:unbind", customers::unbind))
        .service(post("/v1/accounts/{id:[^/:]+}/cards/{card:[^/:]+}:autopay", customers::autopay))
        .service(post("/v1/accounts/{id:[^/:]+}/cards/{card:[^/:]+}:remind", customers::remind))
        .service(post(
            "/v1/accounts/{id:[^/:]+}/cards/{card:[^/:]+}:stop-autopay",
            customers::stop_autopay,
        ))
        .service(get("/v1/accounts/{id:[^/:]+}/cards/{card:[^/:]+}/bill", customers::bill))
        .service(get("/v1/accounts/{id:[^/:]+}/cards/{card:[^/:]+}", customers::card))
        .service(post("/v1/accounts/{id:[^/:]+}/cards/{card:[^/:]+}:top-up", repayments::top_up))
        .service(post(
            "/v1/accounts/{id:[^/:]+}/cards/{card:[^/:]+}:withdraw",
            repayments::withdraw,
        ))
        .service(get("/v1/accounts/{id:[^/:]+}/balance", bills::balance))
        .service(get("/v1/accounts/{id:[^/:]+}/summary", bills::summary))
        .service(get("/v1/accounts/{id:[^/:]+}/bills/{date:[^/:]+}", bills::describe))
        .service(get("/v1/accounts/{id:[^/:]+}/bills/{date:[^/:]+}/csv", bills::download))
        .service(get("/v1/accounts/{id:[^/:]+}/events", events::list))
        .service(get("/v1/accounts/{id:[^/:]+}/endpoint", events::show))
        .service(get("/v1/accounts/{id:[^/:]+}/endpoint/secret", events::secret))
        .service(post("/v1/accounts/{id:[^/:]+}/endpoint:set", events::set))
        .service(post("/v1/accounts/{id:[^/:]+}/endpoint:stop", events::stop))
        .service(post("/v1/accounts/{id:[^/:]+}/endpoint:rotate", events::rotate))
        .service(post("/v1/accounts/{id:[^/:]+}/endpoint:replay", events::replay))
        .service(post("/v1/aliases", aliases::create_alias))
        .service(get("/v1/aliases/{id:[^/:]+}", aliases::show_alias))
        .service(post("/v1/aliases/{id:[^/:]+}:delete", aliases::delete_alias));
}

/// The part of it that merchants and banks call.
fn businesses(config: &mut ServiceConfig) {
    config
        .service(post("/v1/payrolls", payroll::pay_all))
        .service(post("/v1/charges", charges::create))
        .service(post("/v1/charges:collect", payments::collect))
        .service(post("/v1/charges/{id:[^/:]+}:pay", charges::pay))
        .service(post("/v1/charges/{id:[^/:]+}:close", charges::close))
        .service(post("/v1/charges/{id:[^/:]+}:refund", charges::refund))
        .service(post("/v1/charges/{id:[^/:]+}:share", charges::share))
        .service(post("/v1/charges/{id:[^/:]+}:return-share", charges::return_share))
        .service(post("/v1/charges/{id:[^/:]+}:settle", charges::settle))
        .service(get("/v1/charges/{id:[^/:]+}", charges::show))
        .service(get("/v1/accounts/{id:[^/:]+}/pending", pending::pending_balance))
        .service(post("/v1/banks/{id:[^/:]+}:notify", banks::notify));
}

/// The part of it that is the operator's.
fn operations(config: &mut ServiceConfig) {
    config
        .service(get("/v1/clock", clock::show_clock))
        .service(post("/v1/clock:advance", clock::advance_clock))
        .service(get("/v1/suspense", suspense::list_suspense))
        .service(post("/v1/suspense:clear", suspense::clear_suspense))
        .service(post("/v1/repayments/{id:[^/:]+}:resolve", suspense::resolve_repayment))
        .service(post("/v1/suspense:write-down", reconciliation::write_down_payment))
        .service(post("/v1/repayments/{id:[^/:]+}:correct", reconciliation::correct_repayment))
        .service(post("/v1/bank-settlements", reconciliation::settle_bank_day))
        .service(get("/v1/unclaimed", unclaimed::list_unclaimed))
        .service(post("/v1/unclaimed/{id:[^/:]+}:release", unclaimed::release_unclaimed))
        .service(get("/v1/tables/{id:[^/:]+}", tables::show_table));
}

/// What describes it. Pages of errors come before the browser, which takes everything else below `/docs`.
fn documents(config: &mut ServiceConfig) {
    config
        .service(get("/openapi.json", openapi::document))
        .service(get("/docs/errors", pages::errors))
        .service(get("/docs/errors/{id}", pages::error))
        .service(get("/docs", pages::to_browser))
        .service(openapi::browser());
}

fn get<F, Args>(path: &'static str, handler: F) -> Resource
where
    F: Handler<Args>,
    F::Output: Responder + 'static,
    Args: FromRequest + 'static,
{
    only(
        path,
        "GET, HEAD",
        web::route().guard(guard::Any(guard::Get()).or(guard::Head())).to(handler),
    )
}

fn post<F, Args>(path: &'static str, handler: F) -> Resource
where
    F: Handler<Args>,
    F::Output: Responder + 'static,
    Args: FromRequest + 'static,
{
    only(path, "POST", web::post().to(handler))
}

/// A path that answers other methods with 405 and `Allow`.
fn only(path: &'static str, method: &'static str, route: Route) -> Resource {
    let refuse = move || async move { Err::<HttpResponse, _>(Problem::method_not_allowed(method)) };
    web::resource(path).route(route).default_service(web::to(refuse))
}

async fn not_found() -> Result<HttpResponse, Problem> {
    Err(Refusal::RouteNotFound.into())
}
