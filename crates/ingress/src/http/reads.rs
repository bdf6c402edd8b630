//! Reads of an envelope or an account. Like transfers, they skip reflection and the gRPC service.
//!
//! A restricted credential must pass the guard, so it takes the derived route. So does an unusual query.

use actix_web::web::Payload;
use actix_web::{HttpRequest, HttpResponse};
use tonic::Status;
use transcode::Route;
use wire::proto::v1;

use super::extract::Call;
use super::outcome::Answer;
use super::problem::Problem;
use super::resources::Shown;

pub(super) async fn envelope(route: &'static Route, request: HttpRequest, body: Payload) -> Answer {
    let call = Call::open(&request, &route.method).await?;
    let Some((name, stale_ok)) = plain(&call, "envelopes/") else {
        return Box::pin(call.serve(route, body)).await;
    };
    call.charge()?;
    let asked = v1::GetEnvelopeRequest { name, stale_ok };
    let view = call.api.reads.envelope(call.grant.context(), &asked, call.deadline).await;
    Ok(HttpResponse::Ok().json(Shown(&view.map_err(|why| problem(route, why))?.to_message())))
}

pub(super) async fn account(route: &'static Route, request: HttpRequest, body: Payload) -> Answer {
    let call = Call::open(&request, &route.method).await?;
    let Some((name, stale_ok)) = plain(&call, "accounts/") else {
        return Box::pin(call.serve(route, body)).await;
    };
    call.charge()?;
    let asked = v1::GetAccountRequest { name, stale_ok };
    let account = call.api.reads.account(call.grant.context(), &asked, call.deadline).await;
    Ok(HttpResponse::Ok().json(Shown(&account.map_err(|why| problem(route, why))?)))
}

/// The request's `name` and `stale_ok`, unless it must take the derived route.
fn plain(call: &Call, collection: &str) -> Option<(String, bool)> {
    if call.grant.token_kind().is_some() {
        return None;
    }
    let stale_ok = match call.request.query_string() {
        "" | "stale_ok=false" => false,
        "stale_ok=true" => true,
        _ => return None,
    };
    Some(([collection, call.request.match_info().get("id")?].concat(), stale_ok))
}

fn problem(route: &Route, status: Status) -> Problem {
    Problem::from(status).relocated(|field, why| route.locate(field, why, &[]))
}
