//! The `Credentials` service: issuing and revoking customer sessions and merchant keys.

use access::{Token, TokenKind};
use ledger::{AccountId, Feature, Rejection, TenantId};
use products::customer::Body;
use products::customer::access::{CredentialId, CredentialKind};
use runtime::Instant;
use tonic::{Code, Request, Response, Status};
use wire::convert::credentials::{AccessChange, NewCredential, stored_credential, wallet_route};
use wire::convert::{Forbidden, Refusal, account_name, customer_of, named_account};
use wire::proto::v1;
use wire::proto::v1::credentials_server::Credentials;

use crate::api::{Api, refused, respond};
use crate::auth::Grant;
use crate::reads::ReadOptions;
use crate::write::{Caller, WriteResult};

impl Api {
    pub(crate) async fn customer_record(
        &self,
        tenant: TenantId,
        account: AccountId,
        deadline: Instant,
    ) -> Result<Option<Body>, Status> {
        let record = customer_of(tenant, account);
        match self.reads.order(tenant.into(), record, ReadOptions::fresh(deadline)).await {
            Ok((record, ..)) => Ok(Some(Body::of(&record))),
            Err(status) if status.code() == Code::NotFound => Ok(None),
            Err(status) => Err(status),
        }
    }

    /// Carries out a change, first creating the account's customer record if needed.
    pub(super) async fn change_access(
        &self,
        grant: &Grant,
        key: &str,
        change: &AccessChange,
        caller: Caller,
    ) -> Result<v1::Posted, Status> {
        // A credential uses no limit, so the record need not know its owner yet.
        if self
            .reads
            .find_customer(grant.context(), change.account, caller.deadline)
            .await?
            .is_none()
        {
            self.make_record(grant, key, &wire::convert::account_name(change.account), &caller)
                .await?;
        }
        Ok(self.writer.write(Ok(grant.attribute(change.intent())), caller).await?)
    }

    async fn issue(
        &self,
        grant: &Grant,
        new: NewCredential<'_>,
        route: &str,
        caller: Caller,
    ) -> Result<Response<v1::IssuedCredential>, Status> {
        let secrets = self.passwords()?.secrets();
        let (change, id) = AccessChange::issue(new, grant.context()).map_err(refused)?;
        let deadline = caller.deadline;
        let posted = self.change_access(grant, new.idempotency_key, &change, caller).await?;
        let kind = match new.kind {
            CredentialKind::Session => TokenKind::Session,
            CredentialKind::MerchantKey => TokenKind::MerchantKey,
        };
        let subject = change.account.to_u128();
        let token = Token { kind, tenant: grant.tenant, subject, id: id.0 };
        if posted.replayed
            && self.rights(&token, self.now(deadline).await?, deadline).await?.is_none()
        {
            let why = format!("has created {id}, which has expired or was revoked; use a new key");
            return Err(refused(Refusal::field("idempotency_key", why)));
        }
        let secret = token.secret(secrets);
        let wallet_url = (kind == TokenKind::Session)
            .then(|| format!("{}/wallet#{route}?session={secret}", self.public_url));
        Ok(Response::new(v1::IssuedCredential {
            credential: change.issued(&posted),
            secret,
            wallet_url: wallet_url.unwrap_or_default(),
            replayed: posted.replayed,
        }))
    }

    /// Whether a merchant key is revoked because it has leaked. No default is safe if it may have set or read something.
    async fn has_leaked(
        &self,
        grant: &Grant,
        asked: &v1::RevokeCredentialRequest,
        account: AccountId,
        id: CredentialId,
        deadline: Instant,
    ) -> Result<bool, Status> {
        match asked.webhook() {
            v1::CredentialAction::Keep => return Ok(false),
            v1::CredentialAction::End => {
                return self.reads.require(Feature::LeakedKeys, deadline).await.map(|()| true);
            }
            v1::CredentialAction::Unspecified => {}
        }
        let (record, now) = (
            self.customer_record(grant.tenant, account, deadline).await?,
            self.now(deadline).await?,
        );
        let Some(record) = record.filter(|it| it.credentials(now).any(|one| one.id == id)) else {
            return Ok(false);
        };
        let name = account_name(account);
        let has_endpoint = match self.reads.endpoint(grant.context(), &name, false, deadline).await
        {
            Ok(_) => true,
            Err(status) if status.code() == Code::NotFound => false,
            Err(status) => return Err(status),
        };
        let cut_off = self.follower.known().credential_cut_off(grant.tenant);
        if (has_endpoint || !record.profile(cut_off).return_url.is_empty())
            && self.reads.has(Feature::LeakedKeys, &[account.slot()], deadline).await?
        {
            let why = format!(
                "is missing, so {id} is still valid. It may have set the merchant's webhook or return address: choose `keep` for a rotation, or `end` if it has leaked"
            );
            return Err(refused(Refusal::field("webhook", why)));
        }
        Ok(false)
    }

    /// Stops a merchant's endpoint, retires its keys and removes the return address. It does so once for each revocation.
    async fn end_webhook(
        &self,
        grant: &Grant,
        account: AccountId,
        revoked: &v1::Posted,
        deadline: Instant,
    ) -> Result<(), Status> {
        let key = |step: &str| format!("{step} after {}", revoked.transfer);
        let account = || account_name(account);
        let stop = v1::StopEndpointRequest { idempotency_key: key("stop"), account: account() };
        let rotate = v1::RotateEndpointSecretRequest {
            idempotency_key: key("rotate"),
            account: account(),
            revoke_old_keys: true,
            keep_old_keys: false,
        };
        let forget = v1::SetPayeeRequest {
            idempotency_key: key("forget"),
            account: account(),
            display_name: None,
            return_url: Some(String::new()),
        };
        let forget = AccessChange::set_payee(&forget, grant.context()).map(|it| it.intent());
        for intent in [grant.read(&stop), grant.read(&rotate), forget] {
            self.writer.write(intent, deadline).await.or_ignore(Rejection::OrderNotFound)?;
        }
        Ok(())
    }
}

/// A session cannot see or manage its account's merchant keys.
fn may_manage(grant: &Grant, kind: CredentialKind) -> bool {
    kind == CredentialKind::Session || grant.token_kind().is_none()
}

#[tonic::async_trait]
impl Credentials for Api {
    async fn create_customer_session(
        &self,
        call: Request<v1::CreateCustomerSessionRequest>,
    ) -> Result<Response<v1::IssuedCredential>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        let v1::CreateCustomerSessionRequest {
            ref idempotency_key,
            ref account,
            ref ttl,
            ref label,
            can_set_first_password,
            ref route,
        } = *call.get_ref();
        let (kind, ttl) = (CredentialKind::Session, ttl.as_ref());
        let new =
            NewCredential { kind, idempotency_key, account, ttl, label, can_set_first_password };
        self.issue(&grant, new, wallet_route(route).map_err(refused)?, caller).await
    }

    async fn create_merchant_key(
        &self,
        call: Request<v1::CreateMerchantKeyRequest>,
    ) -> Result<Response<v1::IssuedCredential>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        let v1::CreateMerchantKeyRequest { idempotency_key, account, ttl, label } = call.get_ref();
        let (kind, ttl) = (CredentialKind::MerchantKey, ttl.as_ref());
        let new = NewCredential {
            kind,
            idempotency_key,
            account,
            ttl,
            label,
            can_set_first_password: false,
        };
        self.issue(&grant, new, "", caller).await
    }

    async fn revoke_credential(
        &self,
        call: Request<v1::RevokeCredentialRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        let (change, id) =
            AccessChange::revoke(call.get_ref(), grant.context()).map_err(refused)?;
        if !may_manage(&grant, id.kind()) {
            return Err(refused(Refusal::PermissionDenied(Forbidden::NotOwn("name"))));
        }
        let (account, deadline) = (change.account, caller.deadline);
        let has_leaked = id.kind() == CredentialKind::MerchantKey
            && self.has_leaked(&grant, call.get_ref(), account, id, deadline).await?;
        let revoked = self.writer.write(Ok(grant.attribute(change.intent())), caller).await;
        let revoked = respond(revoked.or_missing(Rejection::CredentialNotFound))?;
        if has_leaked {
            self.end_webhook(&grant, account, revoked.get_ref(), deadline).await?;
        }
        Ok(revoked)
    }

    async fn confirm_merchant_key(
        &self,
        call: Request<v1::ConfirmMerchantKeyRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        let change = AccessChange::confirm(call.get_ref(), grant.context()).map_err(refused)?;
        self.reads.require(Feature::RestoredAccess, caller.deadline).await?;
        let confirmed = self.writer.write(Ok(grant.attribute(change.intent())), caller).await;
        respond(confirmed.or_missing(Rejection::CredentialNotFound))
    }

    async fn list_credentials(
        &self,
        call: Request<v1::ListCredentialsRequest>,
    ) -> Result<Response<v1::ListCredentialsResponse>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.authorize_read(&call)?;
        let account =
            named_account("account", &call.get_ref().account, grant.context()).map_err(refused)?;
        self.reads.account_by_id(grant.tenant, account, ReadOptions::fresh(deadline)).await?;
        let record = self.customer_record(grant.tenant, account, deadline).await?;
        let record = record.unwrap_or_else(|| Body::new(account));
        let valid = record.credentials(self.now(deadline).await?);
        let cut_off = self.follower.known().credential_cut_off(grant.tenant);
        let shown = valid.filter(|one| one.created >= cut_off && may_manage(&grant, one.id.kind()));
        let credentials = shown.map(|one| stored_credential(&record, one)).collect();
        Ok(Response::new(v1::ListCredentialsResponse { credentials }))
    }
}
