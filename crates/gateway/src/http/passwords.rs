//! Payment passwords: set, checked.

use serde::Deserialize;
use utoipa::ToSchema;
use wire::proto::v1;

use super::extract::{Body, Call, Document, Id};
use super::json::quiet;
use super::key::IdempotencyKey;
use super::outcome::Answer;
use super::views::Posted;

/// Sets, changes or removes a payment password.
#[derive(Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct SetPassword {
    /// The current password. Omit it if none is set or the caller is an operator.
    #[serde(default, deserialize_with = "quiet")]
    old_password: String,
    /// The new password, 6 to 64 bytes. Omit it to remove the password.
    #[serde(default, deserialize_with = "quiet")]
    new_password: String,
}

impl Document for SetPassword {}

/// Verifies a payment password.
#[derive(Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct CheckPassword {
    /// The password that the customer entered.
    #[serde(default, deserialize_with = "quiet")]
    #[schema(required = true)]
    password: String,
}

impl Document for CheckPassword {}

/// Set a payment password
///
/// Callers other than operators must send the current password. The password never reaches the cluster's nodes.
#[utoipa::path(
    post, path = "/v1/accounts/{id}/password:set", tag = "Customers", operation_id = "set_password",
    params(("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account")),
    request_body = SetPassword,
    responses((status = 200, description = "Updated", body = Posted)),
)]
pub(super) async fn set(
    call: Call,
    key: IdempotencyKey,
    id: Id,
    body: Body<SetPassword>,
) -> Answer {
    call.moves()?;
    call.charge()?;
    let SetPassword { old_password, new_password } = body.0;
    let (idempotency_key, account) = (key.0, id.0);
    let asked = v1::SetPasswordRequest { idempotency_key, account, old_password, new_password };
    call.respond(call.doors.set_password(&call.grant, &asked, call.caller()).await?).await
}

/// Verify a payment password
///
/// Success authorizes one payment, top-up, withdrawal or repayment within five minutes. Five wrong attempts in a row
/// lock the password, and with it these operations, for three hours.
#[utoipa::path(
    post, path = "/v1/accounts/{id}/password:check", tag = "Customers",
    params(("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account")),
    request_body = CheckPassword,
    responses((status = 200, description = "The password is correct", body = Posted)),
)]
pub(super) async fn check(
    call: Call,
    key: IdempotencyKey,
    id: Id,
    body: Body<CheckPassword>,
) -> Answer {
    call.moves()?;
    call.charge()?;
    let (idempotency_key, account, password) = (key.0, id.0, body.0.password);
    let asked = v1::CheckPasswordRequest { idempotency_key, account, password };
    call.respond(call.doors.check_password(&call.grant, &asked, call.caller()).await?).await
}
