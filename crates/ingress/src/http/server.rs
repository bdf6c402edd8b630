//! Accepts and serves HTTP connections, and closes them when the gateway drains.

use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use access::{Connection, Incoming};
use actix_http::{HttpService, Protocol};
use actix_service::{IntoServiceFactory, Service, ServiceFactory, ServiceFactoryExt, map_config};
use actix_web::dev::AppConfig;
use futures::StreamExt;
use tokio::task::{JoinSet, LocalSet};

use super::app::app;
use super::batch::Batches;
use super::trace::Scheme;
use crate::Web;
use crate::dispatch::Services;

/// The idle timeout between requests. It exceeds that of common load balancers, so that they close
/// first.
const KEEP_ALIVE: Duration = Duration::from_secs(75);

/// The timeout for a request's head. The body may take until the request's deadline.
const HEAD_MAX: Duration = Duration::from_secs(10);

/// How long a client may take to close a finished connection.
const CLOSE_MAX: Duration = Duration::from_secs(5);

/// Serves HTTP until the gateway drains and requests in flight are answered. Returns at once if
/// there is no listener.
pub(crate) async fn serve(
    incoming: Option<Incoming>,
    services: Services,
    web: Web,
    batches: Arc<Batches>,
    is_tls: bool,
) {
    if let Some(incoming) = incoming {
        let scheme = Scheme(if is_tls { "https" } else { "http" });
        LocalSet::new().run_until(accept_all(incoming, services, web, batches, scheme)).await;
    }
}

async fn accept_all(
    mut incoming: Incoming,
    services: Services,
    web: Web,
    batches: Arc<Batches>,
    scheme: Scheme,
) {
    let api = Arc::clone(&services.api);
    let app = app(services, web, batches, scheme)
        .into_factory()
        .map_err(|why: actix_web::Error| why.error_response());
    let signal = Arc::clone(&api);
    // Without a drain signal, an idle connection would stay open until its keep-alive ends.
    // actix-web's own server uses this hook, but it is undocumented. The drain tests would catch
    // its removal.
    let service = HttpService::build()
        .keep_alive(KEEP_ALIVE)
        .client_request_timeout(HEAD_MAX)
        .client_disconnect_timeout(CLOSE_MAX)
        .on_connect_ext(|connection: &Connection, data| {
            data.insert(connection.remote());
        })
        .graceful_shutdown_signal(move || signal.until_draining())
        .finish(map_config(app, |()| AppConfig::default()))
        .new_service(());
    let Ok(service) = service.await else {
        return tracing::error!("the HTTP listener could not start");
    };
    let service = Rc::new(service);
    let mut open = JoinSet::new();
    loop {
        tokio::select! {
            next = incoming.next() => {
                let Some(Ok(stream)) = next else { break };
                let service = Rc::clone(&service);
                open.spawn_local(async move {
                    if let Err(why) = service.call((stream, Protocol::Http1, None)).await {
                        tracing::debug!(%why, "a connection broke off");
                    }
                });
            }
            Some(_) = open.join_next(), if !open.is_empty() => {}
            () = api.until_draining() => break,
        }
    }
    drop(incoming);
    // Each connection gets the drain signal itself. The gateway bounds this wait.
    while open.join_next().await.is_some() {}
}
