//! The download of a wallet's data.

use actix_web::http::Method;
use actix_web::http::header::{CACHE_CONTROL, CONTENT_DISPOSITION};
use actix_web::web::Bytes;
use actix_web::{HttpRequest, HttpResponse};
use futures::{StreamExt, TryStreamExt};
use transcode::method_at;
use wire::convert::{Refusal, invalid};
use wire::proto::v1::DownloadPersonalDataRequest;

use super::extract::{Call, Id, Parameters};
use super::outcome::Answer;
use crate::personal_data::Credential;

/// Download all that is kept about a wallet
///
/// The file is one JSON object, with a list for each kind of record. A failure aborts the response, and leaves a file that is
/// not valid JSON. Open to a customer session.
#[utoipa::path(
    get, path = "/v1/accounts/{id}/personal-data", tag = "Accounts",
    params(("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The wallet"),
        ("internal" = Option<bool>, Query, description = "Add what the customer may not see. Not for a session")),
    responses((status = 200, description = "The file", body = String, content_type = "application/octet-stream")),
)]
pub(super) async fn download_personal_data(id: Id, request: HttpRequest) -> Answer {
    let method = method_at("/paycore.v1.PersonalData/DownloadPersonalData");
    let call = Call::open(&request, &method.expect("the proto has this method")).await?;
    let internal = match Parameters::read(&request, &["internal"])?.text("internal").as_str() {
        "true" => true,
        "false" | "" => false,
        other => {
            let why = invalid::text(other, "is not a boolean", "true or false");
            return Err(Refusal::field("internal", why).into());
        }
    };
    let asked = DownloadPersonalDataRequest { account: id.0, internal };
    let credential = Credential::of(|name| Some(request.headers().get(name)?.as_bytes()));
    let mut parts = call.services().download(call.grant.clone(), credential, &asked).await?;
    if request.method() == Method::HEAD {
        parts = futures::stream::empty().boxed();
    }
    let parts = parts.map_ok(|part| Bytes::from(part.json));
    Ok(HttpResponse::Ok()
        .content_type("application/octet-stream")
        .insert_header((CONTENT_DISPOSITION, "attachment; filename=\"personal-data.json\""))
        .insert_header((CACHE_CONTROL, "no-store"))
        .streaming(parts.map_err(|status| std::io::Error::other(status.message().to_owned()))))
}
