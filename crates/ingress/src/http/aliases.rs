//! Creating an alias. Unlike the RPC, the route has a flat body and names the resource that it created.

use prost::Message;
use serde::Deserialize;
use utoipa::ToSchema;
use wire::convert::read_alias;
use wire::proto::v1;

use super::derived::undecodable;
use super::extract::{Body, Call, Document};
use super::key::IdempotencyKey;
use super::outcome::Answer;
use super::posted::Posted;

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
    call.charge()?;
    let CreateAlias { alias, account } = body.0;
    let resource = format!("aliases/acc_{}", read_alias(&alias).unwrap_or_default());
    let request =
        v1::PutAliasRequest { idempotency_key: key.0, alias: Some(v1::Alias { alias, account }) };
    let posted = call.grpc("/paycore.v1.Directory/PutAlias", &request.encode_to_vec()).await?;
    let posted = v1::Posted::decode(posted).map_err(|why| undecodable(&why))?;
    call.respond(v1::Posted { resource, ..posted }, true).await
}
