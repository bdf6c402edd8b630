//! Callbacks from banks with a payment's result. A bank receives the URL with each payment, so the
//! route is not in the OpenAPI document.

use std::sync::Arc;

use actix_web::web::{Data, Payload};
use actix_web::{HttpRequest, HttpResponse};
use gateway::{AUTHORIZATION, Api, deadline};
use ledger::{Command, Request, TenantId};
use runtime::timeout_at;
use wire::Failure;
use wire::card_banks::{BankNews, BankSaid, News};
use wire::convert::{CredentialFault, Intent, Refusal, invalid};

use super::extract::{Id, Parameters, collect};
use super::outcome::Answer;

/// The size limit of a callback's body.
const NEWS_BYTES_MAX: usize = 4 << 10;

/// Handles a callback, authenticated by the bank's secret. A duplicate has no further effect.
pub(super) async fn notify(
    request: HttpRequest,
    api: Data<Arc<Api>>,
    id: Id,
    payload: Payload,
) -> Answer {
    let nobody = || Refusal::Unauthenticated(CredentialFault::Unknown);
    let bank = api.card_banks.as_ref().zip(api.banks.number(&id.0));
    let (banks, bank) = bank.ok_or_else(nobody)?;
    let shown = request.headers().get(AUTHORIZATION).and_then(|shown| shown.to_str().ok());
    let authorization = shown.ok_or_else(nobody)?;
    let mut parameters = Parameters::read(&request, &["tenant"])?;
    let tenant = parameters.text("tenant");
    let tenant = tenant.parse().map(TenantId).map_err(|_| {
        let why = invalid::text(&tenant, "is not a tenant id", "the callback URL unchanged");
        Refusal::field(transcode::query::marked("tenant"), why)
    })?;
    let deadline = deadline::of_header(None)?;
    let body = collect(&request, payload.into_inner(), NEWS_BYTES_MAX);
    let body = timeout_at(deadline, body).await.map_err(|_| Failure::DeadlinePassed)??;
    let target = request.uri().path_and_query().map_or("/", |target| target.as_str());
    match banks.hear(bank, News { authorization, target, body: &body }) {
        BankSaid::NotKnown => Err(nobody().into()),
        BankSaid::Nothing => Ok(HttpResponse::NoContent().finish()),
        BankSaid::This(BankNews { order, action, key }) => {
            let request = Request { key, tenant, command: Command::Act { order, action } };
            let intent = Intent::from(request);
            let heard = api.writer.send(intent, deadline).await?;
            api.router.meter().called_back(heard.replayed);
            Ok(HttpResponse::NoContent().finish())
        }
    }
}
