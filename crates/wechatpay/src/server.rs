//! The HTTP server: its routes, and the signing of responses.

use std::future::ready;
use std::net::TcpListener;
use std::sync::Arc;

use actix_web::dev::ServerHandle;
use actix_web::http::StatusCode;
use actix_web::web::{self, Data, Payload, ServiceConfig, get, post};
use actix_web::{App, HttpRequest, HttpResponse, HttpServer, Route};
use app::exit::Failure;
use client::Client;
use serde_json::Value;

use crate::api::{certificates, payer, permissions, refunds, service_orders, transactions};
use crate::call::{Call, Reply};
use crate::config::Config;
use crate::error::{ApiError, Code, Result};
use crate::format::without_nulls;
use crate::key_mode::{CERTIFICATES_PATH, KeyMode};
use crate::keys::random_token;
use crate::listener::Listener;
use crate::{bills, notifications, signature};

/// Worker threads, and connections per worker. Together they stay below the usual limit of 1,024
/// open files.
const WORKERS: usize = 2;
const WORKER_CONNECTIONS_MAX: usize = 384;

/// How long a stop waits for requests in flight. Any of them can safely be repeated.
const DRAIN_S: u64 = 5;

pub struct Server(ServerHandle);

impl Server {
    /// Answers the requests in flight, and stops.
    pub async fn stop(self) {
        self.0.stop(true).await;
    }
}

/// Points each merchant's webhook endpoint at the listener, and starts to serve on `socket`.
///
/// # Errors
/// When a key or an account of the configuration is wrong, or the cluster does not answer.
pub async fn start(
    config: &Config,
    socket: TcpListener,
    client: Client,
) -> std::result::Result<Server, Failure> {
    let listener = Data::new(Listener::new(config, &client).await?);
    for merchant in listener.merchants.values() {
        notifications::subscribe(&listener, merchant).await?;
    }
    let server = HttpServer::new(move || App::new().app_data(listener.clone()).configure(routes))
        .workers(WORKERS)
        .max_connections(WORKER_CONNECTIONS_MAX)
        .shutdown_timeout(DRAIN_S)
        .disable_signals()
        .listen(socket)
        .map_err(|why| Failure::io(&config.listen, &why))?
        .run();
    let handle = server.handle();
    tokio::spawn(server);
    Ok(Server(handle))
}

fn routes(config: &mut ServiceConfig) {
    let transactions = web::scope("/v3/pay/transactions")
        .route("/native", signed(post(), transactions::create_native))
        .route("/jsapi", signed(post(), transactions::create_jsapi))
        .route("/id/{transaction_id}", signed(get(), transactions::query))
        .route("/out-trade-no/{out_trade_no}", signed(get(), transactions::query))
        .route("/out-trade-no/{out_trade_no}/close", signed(post(), transactions::close));
    let refunds = web::scope("/v3/refund/domestic/refunds")
        .route("", signed(post(), refunds::create))
        .route("/{out_refund_no}", signed(get(), refunds::query));
    let service_orders = web::scope("/v3/payscore/serviceorder")
        .route("", signed(post(), service_orders::create))
        .route("", signed(get(), service_orders::query))
        .route("/{out_order_no}/cancel", signed(post(), service_orders::cancel))
        .route("/{out_order_no}/complete", signed(post(), service_orders::complete))
        .route("/{out_order_no}/modify", signed(post(), service_orders::modify))
        .route("/{out_order_no}/pay", signed(post(), service_orders::collect))
        .route("/{out_order_no}/sync", signed(post(), service_orders::sync));
    let mut permissions =
        web::scope("/v3/payscore/permissions").route("", signed(post(), permissions::apply));
    for path in ["/authorization-code/{authorization_code}", "/openid/{openid}"] {
        permissions = permissions
            .route(path, signed(get(), permissions::query))
            .route(&format!("{path}/terminate"), signed(post(), permissions::terminate));
    }
    let payer = web::scope("/sandbox")
        .route("/transactions/{out_trade_no}/pay", signed(post(), payer::pay))
        .route("/transactions/{out_trade_no}/fail", signed(post(), payer::fail))
        .route("/serviceorder/{out_order_no}/confirm", signed(post(), payer::confirm))
        .route("/serviceorder/{out_order_no}/pay", signed(post(), payer::pay_service_order))
        .route("/permissions/{authorization_code}/confirm", signed(post(), payer::authorize));
    config
        .service((transactions, refunds, service_orders, permissions, payer))
        .route(CERTIFICATES_PATH, signed(get(), |call: Call| ready(certificates::list(&call))))
        .route("/v3/bill/tradebill", signed(get(), bills::request_trade))
        .route("/v3/bill/fundflowbill", signed(get(), bills::request_funds))
        .route(bills::DOWNLOAD_PATH, signed(get(), bills::download))
        .route(&notifications::webhook_path("{mchid}"), post().to(notifications::relay))
        .default_service(web::to(unknown_route));
}

/// A route whose requests and responses are signed. Signing is costly, so an unauthenticated caller
/// gets an unsigned response.
fn signed<F>(route: Route, handler: fn(Call) -> F) -> Route
where
    F: Future<Output = Result<Reply>> + 'static,
{
    route.to(move |listener: Data<Listener>, request: HttpRequest, payload: Payload| async move {
        match Call::admit(Arc::clone(&listener), &request, payload).await {
            Ok(call) => {
                let signer = (listener.get_ref(), call.key_mode);
                respond(Box::pin(handler(call)).await, Some(signer))
            }
            Err(error) => respond(Err(error), None),
        }
    })
}

async fn unknown_route(request: HttpRequest) -> HttpResponse {
    let message = format!("{} {} is not supported", request.method(), request.path());
    respond(Err(ApiError::new(Code::NOT_FOUND, message)), None)
}

fn respond(reply: Result<Reply>, signer: Option<(&Listener, KeyMode)>) -> HttpResponse {
    const JSON: &str = "application/json; charset=utf-8";
    let encode = |value: Value| without_nulls(value).to_string().into_bytes();
    let (status, content_type, body) = match reply {
        Ok(Reply::Json(value)) => (StatusCode::OK, JSON, encode(value)),
        Ok(Reply::NoContent) => (StatusCode::NO_CONTENT, JSON, Vec::new()),
        Ok(Reply::File { content_type, bytes }) => (StatusCode::OK, content_type, bytes),
        Err(error) => (error.code.status, JSON, encode(error.body())),
    };
    let mut response = HttpResponse::build(status);
    response.content_type(content_type).insert_header(("Request-ID", random_token()));
    for header in
        signer.into_iter().flat_map(|(signer, mode)| signature::headers(signer, mode, &body))
    {
        response.insert_header(header);
    }
    let mut response = response.body(body);
    // Merchants' code often looks headers up by their exact spelling.
    response.head_mut().set_camel_case_headers(true);
    response
}
