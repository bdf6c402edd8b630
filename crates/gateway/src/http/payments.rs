//! What customers pay: by name, by a code that they read, by one that they show, and from their cards.

use actix_web::HttpResponse;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wire::proto::v1;

use super::extract::{Body, Call, Document, Id};
use super::json::{object, quiet};
use super::key::IdempotencyKey;
use super::outcome::{Answer, done};
use super::requests::Money;
use super::views::{Posted, time};

/// Pays somebody.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct Pay {
    /// Who is paid: an account or a charge. With `paycore:` before it, it was read from a code.
    #[serde(default)]
    #[schema(
        required = true,
        pattern = "^(paycore:)?((accounts/)?acc_|(charges/)?chg_)[0-9A-Za-z_.-]{1,64}$"
    )]
    payee: String,
    /// How much: what a charge asks for, or it is refused.
    #[serde(default, deserialize_with = "object")]
    #[schema(required = true, nullable = false)]
    amount: Option<Money>,
    /// The payer's card that pays; his account, when absent.
    #[serde(default, deserialize_with = "quiet")]
    #[schema(pattern = "^((accounts/)?acc_[0-9A-Za-z_.-]{1,64}/cards/)?card_[0-9a-fA-F]{16}$")]
    from_card: String,
    /// Whether the payer has confirmed it, by a fingerprint for instance: then more may be paid by codes. It replaces no payment password.
    #[serde(default)]
    is_confirmed: bool,
}

impl Document for Pay {}

/// Makes a payment code. There is nothing to say.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct CreatePaymentCode {}

impl Document for CreatePaymentCode {}

/// Charges whoever shows a payment code.
#[derive(Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct CollectCharge {
    /// Who is paid.
    #[serde(default)]
    #[schema(required = true, pattern = "^(accounts/)?acc_[0-9A-Za-z_.-]{1,64}$")]
    merchant_account: String,
    /// How much.
    #[serde(default, deserialize_with = "object")]
    #[schema(required = true, nullable = false)]
    amount: Option<Money>,
    /// Whether the merchant shares parts of it: then it waits until he says that he has done.
    #[serde(default)]
    is_shared: bool,
    /// The merchant's own order number, as when a charge is created. A payment that is rejected closes the charge, and uses the number up.
    #[serde(default)]
    #[schema(pattern = "^[0-9A-Za-z_|*-]{0,32}$")]
    out_trade_no: String,
    /// What the payer's code says.
    #[serde(default, deserialize_with = "quiet")]
    #[schema(required = true, pattern = "^paycore:payers/[0-9a-f]{76}$")]
    payment_code: String,
}

impl Document for CollectCharge {}

/// What a merchant reads off a payer's telephone.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct PaymentCode {
    /// As a QR code has it.
    code: String,
    /// Until when it is good, in log time.
    #[schema(format = DateTime)]
    expire_time: String,
}

/// Pay somebody
///
/// An account, a charge, or whatever a code that the payer has read asks for. It counts against his limits, and one of his cards may pay.
#[utoipa::path(
    post, path = "/v1/accounts/{id}:pay", tag = "Customers",
    params(("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "Who pays")),
    request_body = Pay,
    responses(
        (status = 200, description = "Paid, final", body = Posted),
        (status = 201, description = "Paid, and a charge made for it; or asked of a card's bank: the repayment that it names says what became of that", body = Posted),
    ),
)]
pub(super) async fn pay(call: Call, key: IdempotencyKey, id: Id, body: Body<Pay>) -> Answer {
    call.moves()?;
    call.charge()?;
    let Pay { payee, amount, from_card, is_confirmed } = body.0;
    let asked = v1::PayRequest {
        idempotency_key: key.0,
        payer_account: id.0,
        payee,
        amount: amount.map(v1::Money::from),
        from_card,
        is_confirmed,
    };
    Ok(done(call.doors.pay(&call.grant, &asked, call.caller()).await?))
}

/// Make a payment code
///
/// A merchant reads it off the payer's telephone. It is good for one payment, and for a minute. The body may be absent.
#[utoipa::path(
    post, path = "/v1/accounts/{id}:create-payment-code", tag = "Customers",
    params(("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "Whose account is to pay")),
    request_body = CreatePaymentCode,
    responses((status = 200, description = "The code", body = PaymentCode)),
)]
pub(super) async fn create_code(call: Call, id: Id, _: Body<CreatePaymentCode>) -> Answer {
    call.moves()?;
    call.charge()?;
    let asked = v1::CreatePaymentCodeRequest { account: id.0 };
    let v1::PaymentCode { code, expire_time } =
        call.doors.create_payment_code(&call.grant, &asked, call.deadline).await?;
    Ok(HttpResponse::Ok().json(PaymentCode { code, expire_time: time(expire_time) }))
}

/// Charge whoever shows a payment code
///
/// He pays at once. When he cannot, the charge is closed.
#[utoipa::path(
    post, path = "/v1/charges:collect", tag = "Charges",
    request_body = CollectCharge,
    responses((status = 201, description = "Made and paid, final", body = Posted)),
)]
pub(super) async fn collect(call: Call, key: IdempotencyKey, body: Body<CollectCharge>) -> Answer {
    call.moves()?;
    call.charge()?;
    let CollectCharge { merchant_account, amount, is_shared, out_trade_no, payment_code } = body.0;
    let asked = v1::CollectChargeRequest {
        idempotency_key: key.0,
        merchant_account,
        amount: amount.map(v1::Money::from),
        is_shared,
        payment_code,
        out_trade_no,
    };
    Ok(done(call.doors.collect_charge(&call.grant, &asked, call.caller()).await?))
}
