//! Transfers that their receiver confirms: offered, accepted or returned, read.

use actix_web::{HttpRequest, HttpResponse};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wire::proto::v1;

use super::extract::{Body, Call, Document, Id, Parameters};
use super::json::object;
use super::key::IdempotencyKey;
use super::outcome::{Answer, done};
use super::requests::{AcceptOffer, Money, ReturnOffer};
use super::views::{Balance, Position, Posted, shown, time};

/// Makes an offer and pays it from the sender's account.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct CreateOffer {
    /// Who pays.
    #[serde(default)]
    #[schema(required = true, pattern = "^(accounts/)?acc_[0-9A-Za-z_.-]{1,64}$")]
    sender_account: String,
    /// Who may accept it.
    #[serde(default)]
    #[schema(required = true, pattern = "^(accounts/)?acc_[0-9A-Za-z_.-]{1,64}$")]
    receiver_account: String,
    /// How much.
    #[serde(default, deserialize_with = "object")]
    #[schema(required = true, nullable = false)]
    amount: Option<Money>,
    /// Whether it counts against the sender's limits, as a customer's payment does.
    #[serde(default)]
    is_within_limits: bool,
}

impl Document for CreateOffer {}

shown! {
    /// Where an offer is in its life.
    OfferState {
        /// Made, and not paid yet.
        Unpaid,
        /// Its receiver may accept it.
        Open,
        /// Its receiver has it.
        Accepted,
        /// Its sender has it back.
        Returned,
    }
}

/// A transfer that its receiver confirms.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct Offer {
    /// `offers/off_…`.
    name: String,
    /// Who pays.
    sender_account: String,
    /// Who may accept it.
    receiver_account: String,
    /// How much.
    amount: Balance,
    /// Where it is in its life.
    state: OfferState,
    /// When it goes back by itself, in log time: at this very millisecond it has.
    #[schema(format = DateTime)]
    expire_time: String,
    /// Up to where this answer is true.
    position: Position,
}

impl From<v1::Offer> for Offer {
    fn from(offer: v1::Offer) -> Self {
        Self {
            name: offer.name,
            sender_account: offer.sender_account,
            receiver_account: offer.receiver_account,
            amount: offer.amount.into(),
            state: offer.state.into(),
            expire_time: time(offer.expire_time),
            position: offer.position.into(),
        }
    }
}

/// Offer money
///
/// The sender pays at once. The receiver accepts it within 24 hours, or returns it; if he does neither, the money goes back.
#[utoipa::path(
    post, path = "/v1/offers", tag = "Offers",
    request_body = CreateOffer,
    responses((
        status = 201, description = "Made and paid, final", body = Posted,
        headers(("Location" = String, description = "Where the offer can be read")),
    )),
)]
pub(super) async fn create(call: Call, key: IdempotencyKey, body: Body<CreateOffer>) -> Answer {
    call.moves()?;
    call.charge()?;
    let CreateOffer { sender_account, receiver_account, amount, is_within_limits } = body.0;
    let asked = v1::CreateOfferRequest {
        idempotency_key: key.0,
        sender_account,
        receiver_account,
        amount: amount.map(v1::Money::from),
        is_within_limits,
    };
    Ok(done(call.doors.create_offer(&call.grant, &asked, call.caller()).await?))
}

/// Accept an offer
///
/// The money reaches the receiver's account a moment later. Accepting what was accepted changes nothing.
#[utoipa::path(
    post, path = "/v1/offers/{id}:accept", tag = "Offers",
    params(("id" = String, Path, pattern = "^off_[0-9a-fA-F]{32}$", description = "The offer, `off_…`")),
    request_body = AcceptOffer,
    responses((status = 200, description = "Accepted, final", body = Posted)),
)]
pub(super) async fn accept(
    call: Call,
    key: IdempotencyKey,
    id: Id,
    body: Body<AcceptOffer>,
) -> Answer {
    call.carry_out(key, id.0, body.0).await
}

/// Return an offer
///
/// The money goes back to its sender. Returning what was returned changes nothing. The body may be absent.
#[utoipa::path(
    post, path = "/v1/offers/{id}:return", tag = "Offers",
    params(("id" = String, Path, pattern = "^off_[0-9a-fA-F]{32}$", description = "The offer, `off_…`")),
    request_body = ReturnOffer,
    responses((status = 200, description = "Returned, final", body = Posted)),
)]
pub(super) async fn give_back(
    call: Call,
    key: IdempotencyKey,
    id: Id,
    body: Body<ReturnOffer>,
) -> Answer {
    call.carry_out(key, id.0, body.0).await
}

/// Read an offer
#[utoipa::path(
    get, path = "/v1/offers/{id}", tag = "Offers",
    params(
        ("id" = String, Path, pattern = "^off_[0-9a-fA-F]{32}$", description = "The offer, `off_…`"),
        ("stale_ok" = Option<bool>, Query, description = "Whether an answer that lags behind will do. Otherwise it shows everything acknowledged before the question"),
    ),
    responses((status = 200, description = "The offer", body = Offer)),
)]
pub(super) async fn show(call: Call, id: Id, request: HttpRequest) -> Answer {
    let mut parameters = Parameters::read(&request, &["stale_ok"])?;
    let asked = v1::GetOfferRequest { name: id.0, stale_ok: parameters.flag("stale_ok")? };
    call.charge()?;
    let offer = call.doors.reads.offer(call.grant.behalf(), &asked, call.deadline).await?;
    Ok(HttpResponse::Ok().json(Offer::from(offer)))
}
