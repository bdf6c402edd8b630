//! The route table: the derived routes, and the few with handlers of their own.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::sync::{Arc, LazyLock};

use actix_web::body::MessageBody;
use actix_web::dev::{
    Service, ServiceFactory, ServiceRequest, ServiceResponse, fn_factory, fn_service,
};
use actix_web::http::Method;
use actix_web::middleware::from_fn;
use actix_web::web::{self, Data};
use actix_web::{App, Error, HttpRequest, Route, guard};
use futures::future::{Either, ready};
use transcode::Verb;
use wire::convert::Refusal;

use super::around::around;
use super::batch::Batches;
use super::paths::Paths;
use super::problem::Problem;
use super::trace::Scheme;
use super::{
    aliases, banks, batch, bills, clock, derived, events, feed, files, openapi, pages, payroll,
    personal_data, reads, signed, transfers,
};
use crate::Web;
use crate::dispatch::Services;

static PATHS: LazyLock<Paths> =
    LazyLock::new(|| Paths::new(BTreeSet::from_iter(routes().map(|(_, path, _)| path))));

type Handler = <Route as ServiceFactory<ServiceRequest>>::Service;

/// The handlers of one path.
#[derive(Default)]
struct Resource {
    get: Option<Handler>,
    post: Option<Handler>,
    /// For a `POST` that a device has signed.
    signed: Option<Handler>,
}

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
    // Swagger UI would take every path below `/docs/`.
    let is_browser = guard::fn_guard(|call| {
        let path = call.head().uri.path();
        path.starts_with("/docs/") && PATHS.find(path).is_none()
    });
    App::new()
        .app_data(Data::new(Arc::clone(&services.api)))
        .app_data(Data::<Batches>::from(batches))
        .app_data(Data::new(scheme))
        .app_data(Data::new(services))
        .wrap(from_fn(around))
        .wrap(settings.cors())
        .app_data(Data::new(settings))
        .service(web::scope("").guard(is_browser).service(openapi::browser()))
        // actix's own router would try every path in turn.
        .default_service(fn_factory(|| async {
            let resources: Rc<[Resource]> = resources().await?.into();
            Ok::<_, ()>(fn_service(move |request: ServiceRequest| {
                match handler_of(&resources, &request) {
                    Ok(handler) => Either::Left(handler.call(request)),
                    Err(problem) => Either::Right(ready(Ok(request.error_response(problem)))),
                }
            }))
        }))
}

/// The template of the request's path, such as `/v1/holds/{id}:void`.
pub(super) fn template(request: &HttpRequest) -> Option<&'static str> {
    Some(PATHS.find(request.match_info().as_str())?.0.text)
}

/// The values of the parameters in the request's path, in order.
pub(super) fn parameters(request: &HttpRequest) -> Vec<&str> {
    path_parameters(request.match_info().as_str())
}

/// Finds the route of an HTTP path, and returns the values of its parameters in order.
#[must_use]
pub fn path_parameters(path: &str) -> Vec<&str> {
    let found = PATHS.find(path);
    found.map(|(_, values)| values.iter().map(|(_, value)| value).collect()).unwrap_or_default()
}

/// The value of one parameter in the request's path, or an empty string.
pub(super) fn parameter<'a>(request: &'a HttpRequest, name: &str) -> &'a str {
    let found = PATHS.find(request.match_info().as_str());
    found.and_then(|(_, values)| values.get(name)).unwrap_or_default()
}

fn handler_of<'a>(
    resources: &'a [Resource],
    request: &ServiceRequest,
) -> Result<&'a Handler, Problem> {
    let found = PATHS.find(request.match_info().as_str());
    let resource = found.and_then(|(template, _)| resources.get(template.place));
    let Resource { get, post, signed } = resource.ok_or(Refusal::RouteNotFound)?;
    let handler = match *request.method() {
        Method::GET | Method::HEAD => get.as_ref(),
        Method::POST if request.headers().contains_key(wire::signature::HEADER) => signed.as_ref(),
        Method::POST => post.as_ref(),
        _ => None,
    };
    handler.ok_or_else(|| {
        Problem::method_not_allowed(match (get, post) {
            (Some(_), Some(_)) => "GET, HEAD, POST",
            (Some(_), None) => "GET, HEAD",
            (None, _) => "POST",
        })
    })
}

fn routes() -> impl Iterator<Item = (Verb, &'static str, Route)> {
    let derived =
        transcode::routes().iter().map(|route| (route.verb, route.path(), handler(route)));
    derived.chain(handwritten())
}

/// In the order of [`PATHS`].
async fn resources() -> Result<Vec<Resource>, ()> {
    let mut resources = BTreeMap::<_, Resource>::new();
    for (verb, path, route) in routes() {
        let (resource, handler) =
            (resources.entry(path).or_default(), route.new_service(()).await?);
        let other = match verb {
            Verb::Get => resource.get.replace(handler),
            Verb::Post => {
                let route =
                    transcode::routes().iter().find(|it| it.verb == verb && it.path() == path);
                let signed = web::to(move |call, body| signed::serve(route, call, body));
                resource.signed = Some(signed.new_service(()).await?);
                resource.post.replace(handler)
            }
        };
        assert!(other.is_none(), "two methods have the route {verb:?} {path}");
    }
    Ok(resources.into_values().collect())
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
