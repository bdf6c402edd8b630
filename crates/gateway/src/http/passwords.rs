//! Payment passwords: set, checked.

use serde::Deserialize;
use utoipa::ToSchema;
use wire::proto::v1;

use super::extract::{Body, Call, Document, Id};
use super::json::quiet;
use super::key::IdempotencyKey;
use super::outcome::{Answer, done};
use super::views::Posted;

/// Sets a payment password, or takes it away.
#[derive(Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct SetPassword {
    /// The one so far; absent where there is none, and for operators.
    #[serde(default, deserialize_with = "quiet")]
    old_password: String,
    /// The new one, 6 to 64 bytes; none, when absent.
    #[serde(default, deserialize_with = "quiet")]
    new_password: String,
}

impl Document for SetPassword {}

/// Shows a payment password.
#[derive(Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct CheckPassword {
    /// What its owner says.
    #[serde(default, deserialize_with = "quiet")]
    #[schema(required = true)]
    password: String,
}

impl Document for CheckPassword {}

/// Set a payment password
///
/// Whoever is no operator has to show the one so far. The cluster's nodes never see it.
#[utoipa::path(
    post, path = "/v1/accounts/{id}/password:set", tag = "Customers",
    params(("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account")),
    request_body = SetPassword,
    responses((status = 200, description = "Set, final", body = Posted)),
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
    Ok(done(call.doors.set_password(&call.grant, &asked, call.caller()).await?))
}

/// Check a payment password
///
/// A right one lets its owner pay, top up, withdraw or repay once, within five minutes. After five wrong ones in a row none is looked at for
/// three hours, and he can do none of these.
#[utoipa::path(
    post, path = "/v1/accounts/{id}/password:check", tag = "Customers",
    params(("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account")),
    request_body = CheckPassword,
    responses((status = 200, description = "It is right", body = Posted)),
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
    Ok(done(call.doors.check_password(&call.grant, &asked, call.caller()).await?))
}
