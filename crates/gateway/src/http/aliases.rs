//! The routes for aliases: a tenant's readable names for accounts.

use actix_web::{HttpRequest, HttpResponse};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wire::convert::read_alias;
use wire::proto::v1;

use super::extract::{Body, Call, Document, Id, Parameters};
use super::key::IdempotencyKey;
use super::outcome::Answer;
use super::views::Posted;

/// Creates an alias.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct CreateAlias {
    /// `acc_` followed by 1 to 64 letters, digits, `_`, `-` or `.`, but not by exactly 32 hexadecimal digits.
    #[serde(default)]
    #[schema(required = true, pattern = "^(accounts/)?acc_[0-9A-Za-z_.-]{1,64}$")]
    alias: String,
    /// The account that it stands for.
    #[serde(default)]
    #[schema(required = true, pattern = "^(accounts/)?acc_[0-9A-Za-z_.-]{1,64}$")]
    account: String,
}

impl Document for CreateAlias {}

/// Deletes an alias. Has no fields.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct DeleteAlias {}

impl Document for DeleteAlias {}

/// A readable name for an account.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct Alias {
    /// The alias: `acc_…`.
    alias: String,
    /// The account: `accounts/acc_…`.
    account: String,
}

impl From<v1::Alias> for Alias {
    fn from(v1::Alias { alias, account }: v1::Alias) -> Self {
        Self { alias, account }
    }
}

/// Create an alias
///
/// The tenant can use it in place of the account's id. Rejected with `NAME_TAKEN` if it points to a different account.
#[utoipa::path(
    post, path = "/v1/aliases", tag = "Aliases",
    request_body = CreateAlias,
    responses((
        status = 201, description = "Created", body = Posted,
        headers(("Location" = String, description = "The path of the new alias")),
    )),
)]
pub(super) async fn create_alias(
    call: Call,
    key: IdempotencyKey,
    body: Body<CreateAlias>,
) -> Answer {
    call.moves()?;
    call.charge()?;
    let CreateAlias { alias, account } = body.0;
    let resource = format!("aliases/acc_{}", read_alias(&alias).unwrap_or_default());
    let request =
        v1::PutAliasRequest { idempotency_key: key.0, alias: Some(v1::Alias { alias, account }) };
    let posted = call.doors.change_directory(call.grant.read(&request), call.caller()).await?;
    call.respond(v1::Posted { resource, ..posted }).await
}

/// Resolve an alias
#[utoipa::path(
    get, path = "/v1/aliases/{id}", tag = "Aliases",
    params(("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The alias, `acc_…`")),
    responses((status = 200, description = "The alias and its account", body = Alias)),
)]
pub(super) async fn show_alias(call: Call, id: Id, request: HttpRequest) -> Answer {
    Parameters::read(&request, &[])?;
    call.charge()?;
    Ok(HttpResponse::Ok().json(Alias::from(call.doors.alias(&call.grant, id.0).await?)))
}

/// Delete an alias
///
/// The account is not affected. The body is optional.
#[utoipa::path(
    post, path = "/v1/aliases/{id}:delete", tag = "Aliases",
    params(("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The alias, `acc_…`")),
    request_body = DeleteAlias,
    responses((status = 200, description = "Deleted", body = Posted)),
)]
pub(super) async fn delete_alias(
    call: Call,
    key: IdempotencyKey,
    id: Id,
    _body: Body<DeleteAlias>,
) -> Answer {
    call.moves()?;
    call.charge()?;
    let request = v1::DeleteAliasRequest { idempotency_key: key.0, alias: id.0 };
    call.respond(call.doors.change_directory(call.grant.read(&request), call.caller()).await?).await
}
