//! The route table: the derived routes, and the few with handlers of their own.

use std::collections::BTreeMap;
use std::sync::Arc;

use actix_web::body::MessageBody;
use actix_web::dev::{ServiceFactory, ServiceRequest, ServiceResponse};
use actix_web::http::Method;
use actix_web::middleware::from_fn;
use actix_web::web::{self, Data, ServiceConfig};
use actix_web::{App, Error, HttpResponse, Resource, Route, guard};
use transcode::Verb;
use wire::convert::Refusal;

use super::around::around;
use super::batch::Batches;
use super::problem::Problem;
use super::trace::Scheme;
use super::{
    aliases, banks, batch, bills, clock, derived, events, feed, files, openapi, pages, payroll,
    personal_data, reads, signed, transfers,
};
use crate::Web;
use crate::dispatch::Services;

const BUSIEST: [&str; 4] =
    ["/v1/transfers", "/v1/envelopes/{id}", "/v1/accounts/{id}", "/v1/envelopes/{id}:claim"];

pub(super) fn app(
    services: Services,
    settings: Web,
    batches: Arc<Batches>,
    scheme: Scheme,
) -> App<
    impl ServiceFactory<
        ServiceRequest,
        Config = (),
        Response = ServiceResponse<impl MessageBody>,
        Error = Error,
        InitError = (),
    >,
> {
    App::new()
        .app_data(Data::new(Arc::clone(&services.api)))
        .app_data(Data::<Batches>::from(batches))
        .app_data(Data::new(scheme))
        .app_data(Data::new(services))
        .wrap(from_fn(around))
        .wrap(settings.cors())
        .app_data(Data::new(settings))
        .configure(resources)
        // Last, because it takes everything else below `/docs`.
        .service(openapi::browser())
        .default_service(web::to(not_found))
}

fn resources(config: &mut ServiceConfig) {
    let derived =
        transcode::routes().iter().map(|route| (route.verb, route.path(), handler(route)));
    let mut paths: BTreeMap<_, BTreeMap<Verb, Route>> = BTreeMap::new();
    for (verb, path, handler) in derived.chain(handwritten()) {
        // Paths are tried in turn: the busiest first, and a literal segment before a parameter.
        let busy = BUSIEST.iter().position(|busy| *busy == path).unwrap_or(BUSIEST.len());
        let rank = (busy, path.matches('{').count());
        let other = paths.entry((rank, path)).or_default().insert(verb, handler);
        assert!(other.is_none(), "two methods have the route {verb:?} {path}");
    }
    for ((_, path), handlers) in paths {
        config.service(resource(path, handlers));
    }
}

fn handler(route: &'static transcode::Route) -> Route {
    match route.method.full_name().trim_start_matches("paycore.v1.") {
        "Payments.Transfer" => web::to(transfers::transfer),
        "Payments.MultiTransfer" => web::to(transfers::multi_transfer),
        "Payments.GetAccount" => web::to(move |call, body| reads::account(route, call, body)),
        "Envelopes.GetEnvelope" => web::to(move |call, body| reads::envelope(route, call, body)),
        "Charges.SubmitPayroll" => {
            web::to(move |call, room, body| payroll::submit(route, call, room, body))
        }
        "Events.ListEvents" => web::to(move |call, body| events::list(route, call, body)),
        "Clock.AdvanceClock" => web::to(move |call, body| clock::advance(route, call, body)),
        _ => web::to(move |call, body| derived::serve(route, call, body)),
    }
}

/// The routes that do not map onto a unary method.
fn handwritten() -> [(Verb, &'static str, Route); 18] {
    [
        (Verb::Post, "/v1/batches", web::to(batch::submit)),
        (Verb::Post, "/v1/aliases", web::to(aliases::create_alias)),
        (Verb::Post, "/v1/banks/{id}:notify", web::to(banks::notify)),
        (Verb::Get, "/v1/accounts/{id}/bills/{date}", web::to(bills::describe)),
        (Verb::Get, "/v1/accounts/{id}/bills/{date}/csv", web::to(bills::download)),
        (
            Verb::Get,
            "/v1/accounts/{id}/personal-data",
            web::to(personal_data::download_personal_data),
        ),
        (Verb::Get, "/v1/feed", web::to(feed::watch)),
        (Verb::Get, "/v1/feed/batches", web::to(feed::watch_batches)),
        (Verb::Get, "/openapi.json", web::to(openapi::document)),
        (Verb::Get, "/docs/errors", web::to(pages::errors)),
        (Verb::Get, "/docs/errors/{id}", web::to(pages::error)),
        (Verb::Get, "/docs", web::to(pages::to_browser)),
        (Verb::Get, "/", web::to(files::file)),
        (Verb::Get, "/console/{id}", web::to(files::file)),
        (Verb::Get, "/wallet", web::to(files::file)),
        (Verb::Get, "/wallet/", web::to(files::file)),
        (Verb::Get, "/wallet/{id}", web::to(files::file)),
        (Verb::Get, "/wallet/settings.json", web::to(files::wallet_settings)),
    ]
}

/// A path, which answers other methods with 405 and `Allow`.
fn resource(path: &str, handlers: BTreeMap<Verb, Route>) -> Resource {
    let allow = match (handlers.contains_key(&Verb::Get), handlers.contains_key(&Verb::Post)) {
        (true, true) => "GET, HEAD, POST",
        (true, false) => "GET, HEAD",
        (false, _) => "POST",
    };
    // No id contains a colon, so a suffix such as `:pay` is never parsed as part of an id.
    let mut resource = web::resource(path.replace('}', ":[^/:]+}"));
    if handlers.contains_key(&Verb::Post) {
        let route =
            transcode::routes().iter().find(|it| it.verb == Verb::Post && it.path() == path);
        let is_signed = guard::fn_guard(|it| {
            it.head().method == Method::POST
                && it.head().headers.contains_key(wire::signature::HEADER)
        });
        resource = resource
            .route(web::to(move |call, body| signed::serve(route, call, body)).guard(is_signed));
    }
    for (verb, handler) in handlers {
        resource = resource.route(match verb {
            Verb::Get => handler.guard(guard::Any(guard::Get()).or(guard::Head())),
            // `guard::Post` would allocate a list of methods for every request.
            Verb::Post => handler.guard(guard::fn_guard(|it| it.head().method == Method::POST)),
        });
    }
    let refuse = move || async move { Err::<HttpResponse, _>(Problem::method_not_allowed(allow)) };
    resource.default_service(web::to(refuse))
}

async fn not_found() -> Result<HttpResponse, Problem> {
    Err(Refusal::RouteNotFound.into())
}
