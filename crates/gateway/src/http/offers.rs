//! Transfers that their receiver confirms: offered, accepted or returned, read.

use actix_web::{HttpRequest, HttpResponse};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wire::proto::v1;

use super::extract::{Body, Call, Document, Id, Parameters};
use super::json::object;
use super::key::IdempotencyKey;
use super::outcome::Answer;
use super::requests::{AcceptOffer, Money, ReturnOffer};
use super::views::{Balance, Position, Posted, shown, time};

/// Creates an offer and funds it from the sender's account.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct CreateOffer {
    /// The sender.
    #[serde(default)]
    #[schema(required = true, pattern = "^(accounts/)?acc_[0-9A-Za-z_.-]{1,64}$")]
    sender_account: String,
    /// The receiver: `accounts/acc_…`.
    #[serde(default)]
    #[schema(required = true, pattern = "^(accounts/)?acc_[0-9A-Za-z_.-]{1,64}$")]
    receiver_account: String,
    /// The amount.
    #[serde(default, deserialize_with = "object")]
    #[schema(required = true, nullable = false)]
    amount: Option<Money>,
    /// Count the amount against the sender's limits, like a customer payment.
    #[serde(default)]
    is_within_limits: bool,
}

impl Document for CreateOffer {}

shown! {
    /// The state of an offer.
    OfferState {
        /// Awaiting payment.
        Unpaid,
        /// Waiting for the receiver.
        Open,
        /// Accepted by the receiver.
        Accepted,
        /// Refunded to the sender.
        Returned,
    }
}

/// A transfer that the receiver must accept.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct Offer {
    /// The offer: `offers/off_…`.
    name: String,
    /// The sender.
    sender_account: String,
    /// The receiver: `accounts/acc_…`.
    receiver_account: String,
    /// The amount.
    amount: Balance,
    /// The current state.
    state: OfferState,
    /// The deadline for accepting, in log time, exclusive. The sender is then refunded automatically.
    #[schema(format = DateTime)]
    expire_time: String,
    /// The log position that this response reflects.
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

/// Create an offer
///
/// The sender pays immediately. The receiver has 24 hours to accept or return the offer; after that, the sender is
/// refunded.
#[utoipa::path(
    post, path = "/v1/offers", tag = "Offers", operation_id = "create_offer",
    request_body = CreateOffer,
    responses((
        status = 201, description = "Created and paid", body = Posted,
        headers(("Location" = String, description = "The path of the new offer")),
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
    call.respond(call.doors.create_offer(&call.grant, &asked, call.caller()).await?).await
}

/// Accept an offer
///
/// The receiver is credited shortly after. Accepting it again has no effect.
#[utoipa::path(
    post, path = "/v1/offers/{id}:accept", tag = "Offers",
    params(("id" = String, Path, pattern = "^off_[0-9a-fA-F]{32}$", description = "The offer, `off_…`")),
    request_body = AcceptOffer,
    responses((status = 200, description = "Accepted", body = Posted)),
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
/// Refunds the sender. Returning it again has no effect. The body is optional.
#[utoipa::path(
    post, path = "/v1/offers/{id}:return", tag = "Offers",
    params(("id" = String, Path, pattern = "^off_[0-9a-fA-F]{32}$", description = "The offer, `off_…`")),
    request_body = ReturnOffer,
    responses((status = 200, description = "Returned", body = Posted)),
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
    get, path = "/v1/offers/{id}", tag = "Offers", operation_id = "show_offer",
    params(
        ("id" = String, Path, pattern = "^off_[0-9a-fA-F]{32}$", description = "The offer, `off_…`"),
        ("stale_ok" = Option<bool>, Query, description = "Allow a stale read. By default the response reflects every write acknowledged before the request"),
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
