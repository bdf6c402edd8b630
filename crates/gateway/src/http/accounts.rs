//! Accounts: opened, read, frozen, unfrozen, closed.

use actix_web::{HttpRequest, HttpResponse};
use wire::proto::v1;

use super::extract::{Body, Call, Id, Parameters};
use super::key::IdempotencyKey;
use super::outcome::Answer;
use super::requests::{CloseAccount, FreezeAccount, OpenAccount, UnfreezeAccount};
use super::views::{Account, Posted};

/// Open an account
///
/// An opening balance is optional and requires an operator key.
#[utoipa::path(
    post, path = "/v1/accounts", tag = "Accounts",
    request_body = OpenAccount,
    responses((
        status = 201, description = "Opened", body = Posted,
        headers(("Location" = String, description = "The path of the new account")),
    )),
)]
pub(super) async fn open(call: Call, key: IdempotencyKey, body: Body<OpenAccount>) -> Answer {
    call.carry_out(key, String::new(), body.0).await
}

/// Read an account
#[utoipa::path(
    get, path = "/v1/accounts/{id}", tag = "Accounts", operation_id = "show_account",
    params(
        ("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account, `acc_…`"),
        ("stale_ok" = Option<bool>, Query, description = "Allow a stale read. By default the response reflects every write acknowledged before the request"),
    ),
    responses((status = 200, description = "The account", body = Account)),
)]
pub(super) async fn show(call: Call, id: Id, request: HttpRequest) -> Answer {
    let mut parameters = Parameters::read(&request, &["stale_ok"])?;
    let asked = v1::GetAccountRequest { name: id.0, stale_ok: parameters.flag("stale_ok")? };
    call.charge()?;
    let account = call.doors.reads.account(call.grant.behalf(), &asked, call.deadline).await?;
    Ok(HttpResponse::Ok().json(Account::from(account)))
}

/// Freeze an account
///
/// Freezes the account for an authority. Freezing again replaces that authority's freeze.
#[utoipa::path(
    post, path = "/v1/accounts/{id}:freeze", tag = "Accounts",
    params(("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account, `acc_…`")),
    request_body = FreezeAccount,
    responses((status = 200, description = "Frozen", body = Posted)),
)]
pub(super) async fn freeze(
    call: Call,
    key: IdempotencyKey,
    id: Id,
    body: Body<FreezeAccount>,
) -> Answer {
    call.carry_out(key, id.0, body.0).await
}

/// Lift a freeze
///
/// Lifts the given authority's freeze. Freezes by other authorities remain.
#[utoipa::path(
    post, path = "/v1/accounts/{id}:unfreeze", tag = "Accounts",
    params(("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account, `acc_…`")),
    request_body = UnfreezeAccount,
    responses((status = 200, description = "Lifted", body = Posted)),
)]
pub(super) async fn unfreeze(
    call: Call,
    key: IdempotencyKey,
    id: Id,
    body: Body<UnfreezeAccount>,
) -> Answer {
    call.carry_out(key, id.0, body.0).await
}

/// Close an account
///
/// Closing is permanent. The account must have no balance, no holds, and no open orders that could pay it or depend on
/// it. `ACCOUNT_IN_USE` lists every blocker in `metadata.blockers`. Envelopes and offers sent from the account are
/// listed as `sent` until they are claimed or refunded. The body is optional.
#[utoipa::path(
    post, path = "/v1/accounts/{id}:close", tag = "Accounts", operation_id = "close_account",
    params(("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account, `acc_…`")),
    request_body = CloseAccount,
    responses((status = 200, description = "Closed", body = Posted)),
)]
pub(super) async fn close(
    call: Call,
    key: IdempotencyKey,
    id: Id,
    body: Body<CloseAccount>,
) -> Answer {
    call.carry_out(key, id.0, body.0).await
}
