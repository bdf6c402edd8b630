//! Payrolls. Like a batch, a payroll takes a permit before its body is read, and returns an outcome
//! for each row.

use actix_web::HttpResponse;
use actix_web::web::Payload;
use transcode::Route;
use wire::proto::v1;

use super::batch::{Outcomes, Room};
use super::derived::typed;
use super::extract::Call;
use super::outcome::{Answer, Outcome};
use super::place::Place;

pub(super) async fn submit(
    route: &'static Route,
    call: Call,
    room: Room,
    payload: Payload,
) -> Answer {
    let request = call.admit(route, payload).await?;
    let answer = room.0.lend(call.invoke(route, &request)).await?;
    let v1::SubmitPayrollResponse { outcomes } = typed(&answer.0)?;
    let show = |(at, outcome)| Outcome::shown(outcome, |_| Place::Body(format!("/rows/{at}")));
    let outcomes = outcomes.into_iter().enumerate().map(show).collect();
    Ok(HttpResponse::Ok().json(Outcomes { outcomes, results: Vec::new() }))
}
