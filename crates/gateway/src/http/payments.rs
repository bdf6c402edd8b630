//! What customers pay: by name, by a code that they read, by one that they show, and from their cards.

use actix_web::HttpResponse;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wire::proto::v1;

use super::extract::{Body, Call, Document, Id};
use super::json::{object, quiet};
use super::key::IdempotencyKey;
use super::outcome::Answer;
use super::requests::Money;
use super::views::{Posted, time};

/// Creates a customer payment.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct Pay {
    /// The payee: an account or a charge. The prefix `paycore:` marks a scanned QR code.
    #[serde(default)]
    #[schema(
        required = true,
        pattern = "^(paycore:)?((accounts/)?acc_|(charges/)?chg_)[0-9A-Za-z_.-]{1,64}$"
    )]
    payee: String,
    /// The amount. When paying a charge, it must equal the charge's amount.
    #[serde(default, deserialize_with = "object")]
    #[schema(required = true, nullable = false)]
    amount: Option<Money>,
    /// The payer's funding card. Omit it to pay from the balance.
    #[serde(default, deserialize_with = "quiet")]
    #[schema(pattern = "^((accounts/)?acc_[0-9A-Za-z_.-]{1,64}/cards/)?card_[0-9a-fA-F]{16}$")]
    from_card: String,
    /// Whether the payer confirmed the payment, for example by fingerprint. This raises the QR code limit. It does not
    /// replace the payment password.
    #[serde(default)]
    is_confirmed: bool,
}

impl Document for Pay {}

/// Creates a payment code. Has no fields.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct CreatePaymentCode {}

impl Document for CreatePaymentCode {}

/// Charges a customer's payment code.
#[derive(Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct CollectCharge {
    /// The merchant.
    #[serde(default)]
    #[schema(required = true, pattern = "^(accounts/)?acc_[0-9A-Za-z_.-]{1,64}$")]
    merchant_account: String,
    /// The amount.
    #[serde(default, deserialize_with = "object")]
    #[schema(required = true, nullable = false)]
    amount: Option<Money>,
    /// Enable profit sharing. Settlement then waits for `:settle`, for at most 30 days.
    #[serde(default)]
    is_shared: bool,
    /// Optional merchant order number, as in `POST /v1/charges`. A rejected payment closes the charge, and the number
    /// cannot be reused.
    #[serde(default)]
    #[schema(pattern = "^[0-9A-Za-z_|*-]{0,32}$")]
    out_trade_no: String,
    /// The scanned payment code.
    #[serde(default, deserialize_with = "quiet")]
    #[schema(required = true, pattern = "^paycore:payers/[0-9a-f]{76}$")]
    payment_code: String,
}

impl Document for CollectCharge {}

/// A single-use code that a merchant scans from the payer's phone.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct PaymentCode {
    /// The QR code's content.
    code: String,
    /// When the code expires, in log time.
    #[schema(format = DateTime)]
    expire_time: String,
}

/// Make a customer payment
///
/// Pays an account, a charge or a scanned QR code. It counts against the payer's limits and can be funded by a bound
/// card.
#[utoipa::path(
    post, path = "/v1/accounts/{id}:pay", tag = "Customers", operation_id = "pay_from_account",
    params(("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The payer")),
    request_body = Pay,
    responses(
        (status = 200, description = "Paid", body = Posted),
        (status = 201, description = "`resource` is the charge that was created and paid or, for a card payment, the repayment that tracks the result", body = Posted),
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
    call.respond(call.doors.pay(&call.grant, &asked, call.caller()).await?).await
}

/// Create a payment code
///
/// A merchant scans the code from the payer's phone. It is valid for one payment and one minute. The body is optional.
#[utoipa::path(
    post, path = "/v1/accounts/{id}:create-payment-code", tag = "Customers",
    params(("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The paying account")),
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

/// Charge a payment code
///
/// Creates a charge and pays it with the customer's payment code. If the payment is rejected, the charge is closed.
#[utoipa::path(
    post, path = "/v1/charges:collect", tag = "Charges",
    request_body = CollectCharge,
    responses((status = 201, description = "Created and paid", body = Posted)),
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
    call.respond(call.doors.collect_charge(&call.grant, &asked, call.caller()).await?).await
}
