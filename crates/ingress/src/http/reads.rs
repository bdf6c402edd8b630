//! Reads of an envelope or an account. Like transfers, they skip the gRPC service.
//!
//! An unusual query takes the derived route. So does a restricted credential, unless the guard admits it by the name alone.

use actix_web::web::Payload;
use actix_web::{HttpRequest, HttpResponse};
use tonic::Status;
use transcode::Route;
use wire::proto::v1;

use super::extract::Call;
use super::outcome::Answer;
use super::problem::Problem;
use super::resources::Shown;
use crate::guard;

pub(super) async fn envelope(route: &'static Route, request: HttpRequest, body: Payload) -> Answer {
    let call = Call::open(&request, &route.method).await?;
    let Some((name, stale_ok)) = plain(&call, route, "envelopes/") else {
        return Box::pin(call.serve(route, body)).await;
    };
    call.charge()?;
    let asked = v1::GetEnvelopeRequest { name, stale_ok };
    let view = call.api.reads.envelope(call.grant.context(), &asked, call.deadline).await;
    let mut envelope = view.map_err(|why| problem(route, why))?.to_message();
    if !guard::sees_hidden_fields(&call.grant) {
        envelope.metadata.clear();
    }
    Ok(HttpResponse::Ok().json(Shown(&envelope)))
}

pub(super) async fn account(route: &'static Route, request: HttpRequest, body: Payload) -> Answer {
    let call = Call::open(&request, &route.method).await?;
    let Some((name, stale_ok)) = plain(&call, route, "accounts/") else {
        return Box::pin(call.serve(route, body)).await;
    };
    call.charge()?;
    let asked = v1::GetAccountRequest { name, stale_ok };
    let account = call.api.reads.account(call.grant.context(), &asked, call.deadline).await;
    let account = account.map_err(|why| problem(route, why))?;
    Ok(HttpResponse::Ok().json(Shown(&account)))
}

/// The request's `name` and `stale_ok`, unless it must take the derived route.
fn plain(call: &Call, route: &Route, collection: &str) -> Option<(String, bool)> {
    let stale_ok = match call.request.query_string() {
        "" | "stale_ok=false" => false,
        "stale_ok=true" => true,
        _ => return None,
    };
    let name = [collection, super::app::parameter(&call.request, "id")].concat();
    guard::admits_read(&call.grant, &route.method, &name).then_some((name, stale_ok))
}

fn problem(route: &Route, status: Status) -> Problem {
    Problem::from(status).relocated(|field, why| route.locate(field, why, &[]))
}
