//! The `Wallets` service.

use ledger::directory::{Name, SUPPORT_URL_BYTES_MAX};
use ledger::{Feature, Rejection};
use products::customer::Action;
use products::customer::wallet::WalletAction;
use runtime::Instant;
use tonic::{Code, Request, Response, Status};
use wire::convert::device_keys::{NewDeviceKey, point};
use wire::convert::{self, Forbidden, NewAuthorization, NewStanding, Refusal, invalid};
use wire::proto::v1;
use wire::proto::v1::wallets_server::Wallets;
use wire::status;

use crate::api::{Api, refused, respond};
use crate::auth::Grant;
use crate::reads::ReadOptions;
use crate::services::checkouts::web_address;
use crate::write::WriteResult;

/// The wallet makes a link of the address, so it must not be one that runs a script.
fn check_support_url(url: &str) -> Result<(), String> {
    if url.len() > SUPPORT_URL_BYTES_MAX {
        return Err(format!("has {} bytes; send at most {SUPPORT_URL_BYTES_MAX}", url.len()));
    }
    let is_link = match url.split_once(':') {
        Some(("mailto" | "tel", contact)) => !contact.is_empty(),
        Some((_, rest)) => rest.starts_with("//") && web_address(url).is_ok(),
        None => url.is_empty(),
    };
    if is_link && !url.contains(|it: char| it.is_whitespace() || it.is_control()) {
        return Ok(());
    }
    let expected = "https://HOST/PATH, mailto:ADDRESS or tel:NUMBER, without spaces";
    Err(invalid::text(url, "is not a support address", expected))
}

impl Api {
    /// A protected wallet binds only verified cards, so it must not inherit others unnoticed.
    async fn check_cards_verified(
        &self,
        grant: &Grant,
        asked: &v1::ProtectWalletRequest,
        deadline: Instant,
    ) -> Result<(), Status> {
        let (context, intent) = (grant.context(), grant.read(asked).map_err(refused)?);
        let id = convert::named_account("account", &asked.account, context).map_err(refused)?;
        let Some(body) = self.customer_record(context.tenant, id, deadline).await? else {
            return Ok(());
        };
        if body.cards.iter().all(|card| card.is_others || body.is_verified(card.id)) {
            return Ok(());
        }
        let options = ReadOptions::fresh(deadline);
        let (account, _) = self.reads.account_by_id(context.tenant, id, options).await?;
        if account.protected || self.reads.is_known(&intent.request.scoped_key(), deadline).await? {
            return Ok(());
        }
        Err(status::rejection(&Rejection::UnverifiedCards, false))
    }
}

#[tonic::async_trait]
impl Wallets for Api {
    async fn protect_wallet(
        &self,
        call: Request<v1::ProtectWalletRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        // Without passwords the wallet could neither pay nor be unprotected.
        self.passwords()?;
        let asked = call.get_ref();
        if !asked.keep_unverified_cards {
            self.check_cards_verified(&grant, asked, caller.deadline).await?;
        }
        self.change_customer(&grant, asked, &asked.idempotency_key, &asked.account, caller)
            .await
            .map(Response::new)
    }

    async fn unprotect_wallet(
        &self,
        call: Request<v1::UnprotectWalletRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        let (owner, password) =
            convert::unprotect_wallet(call.get_ref(), grant.context()).map_err(refused)?;
        let action = |proof| Action::Wallet(WalletAction::Unprotect(proof));
        self.ask_with_password(owner, password, action, caller).await.map(Response::new)
    }

    async fn create_authorization(
        &self,
        call: Request<v1::CreateAuthorizationRequest>,
    ) -> Result<Response<v1::Authorization>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        let mut new = NewAuthorization::read(call.get_ref(), grant.context(), &self.banks)
            .map_err(refused)?;
        if new.pays_unbound_card() && grant.check_operates().is_err() {
            return Err(refused(Refusal::PermissionDenied(Forbidden::UnboundCard)));
        }
        let slots = [new.owner.account.slot()];
        if new.names_receivers()
            && !self.reads.has(Feature::AuthorizedReceivers, &slots, caller.deadline).await?
        {
            new.drop_receivers();
        }
        self.writer.make_authorized(&mut new, &caller).await?;
        let options = ReadOptions::fresh(caller.deadline);
        let posted = if let Some(password) = new.password.clone() {
            let action = |proof| Action::Wallet(new.action(Some(proof)));
            self.ask_with_password(new.owner, password, action, caller).await?
        } else {
            self.writer
                .write(Ok(new.attested()), caller)
                .await
                .or_missing(Rejection::PasswordNotSet)?
        };
        new.move_envelopes();
        if posted.replayed {
            // A payment or a new password may have ended it since.
            let id = convert::customer_of(grant.tenant, new.owner.account);
            let (record, now, _) = self.reads.order(grant.context(), id, options).await?;
            return Ok(Response::new(new.replayed(&posted, &record, now)));
        }
        Ok(Response::new(new.created(&posted)))
    }

    async fn create_standing_authorization(
        &self,
        call: Request<v1::CreateStandingAuthorizationRequest>,
    ) -> Result<Response<v1::StandingAuthorization>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        let new = NewStanding::read(call.get_ref(), grant.context()).map_err(refused)?;
        let action = |proof| Action::Wallet(new.action(proof));
        let posted =
            self.ask_with_password(new.owner, new.password.clone(), action, caller).await?;
        Ok(Response::new(new.created(&posted)))
    }

    async fn revoke_authorization(
        &self,
        call: Request<v1::RevokeAuthorizationRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        respond(self.write_one(call).await.or_missing(Rejection::AuthorizationNotFound))
    }

    async fn create_device_key(
        &self,
        call: Request<v1::CreateDeviceKeyRequest>,
    ) -> Result<Response<v1::DeviceKey>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        let new = NewDeviceKey::read(call.get_ref(), grant.context()).map_err(refused)?;
        if !access::is_on_curve(&point(&new.device.public_key)) {
            return Err(refused(Refusal::field(
                "public_key",
                "is not a point of the curve P-256; send the device's own key",
            )));
        }
        self.enrol(&grant, &new, caller).await.map(Response::new)
    }

    async fn revoke_device_key(
        &self,
        call: Request<v1::RevokeDeviceKeyRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        let intent = grant.read(call.get_ref()).map(|intent| grant.attribute(intent));
        respond(self.writer.write(intent, caller).await.or_missing(Rejection::DeviceKeyNotFound))
    }

    async fn enable_verification_method(
        &self,
        call: Request<v1::EnableVerificationMethodRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        let (owner, (method, password)) =
            convert::enable_method(call.get_ref(), grant.context()).map_err(refused)?;
        self.reads.require(Feature::EnabledMethods, caller.deadline).await?;
        let action = |proof| Action::Wallet(WalletAction::EnableMethod(proof, method));
        self.ask_with_password(owner, password, action, caller).await.map(Response::new)
    }

    async fn disable_verification_method(
        &self,
        call: Request<v1::DisableVerificationMethodRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        let intent = grant.read(call.get_ref()).map_err(refused)?;
        self.reads.require(Feature::EnabledMethods, caller.deadline).await?;
        respond(self.writer.write(Ok(intent), caller).await.or_missing(Rejection::PasswordNotSet))
    }

    async fn get_protection(
        &self,
        call: Request<v1::GetProtectionRequest>,
    ) -> Result<Response<v1::Protection>, Status> {
        let (grant, caller) = self.authorize_read(&call)?;
        let (context, options) = (grant.context(), ReadOptions::fresh(caller.deadline));
        let id =
            convert::named_account("account", &call.get_ref().account, context).map_err(refused)?;
        let (account, _) = self.reads.account_by_id(context.tenant, id, options).await?;
        let record = match self
            .reads
            .order(context, convert::customer_of(context.tenant, id), options)
            .await
        {
            Ok((record, ..)) => Some(record),
            Err(status) if status.code() == Code::NotFound => None,
            Err(status) => return Err(status),
        };
        // Do not use the shard's log time, which stands still while the shard is idle.
        let now = self.now(caller.deadline).await?;
        let directory = self.reads.known(context)?;
        Ok(Response::new(convert::protection(&account, record.as_ref(), &directory, now)))
    }

    async fn set_wallet_defaults(
        &self,
        call: Request<v1::SetWalletDefaultsRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        let deadline = caller.deadline;
        if let Some(url) = &call.get_ref().support_url {
            check_support_url(url).map_err(|why| refused(Refusal::field("support_url", why)))?;
            let posted = self.change_directory(grant.read(call.get_ref()), caller).await;
            return posted.map(Response::new);
        }
        let posted = self.change_directory(grant.read(call.get_ref()), caller).await?;
        self.await_shards(&Name::ProtectedByDefault(grant.context().tenant), deadline).await?;
        Ok(Response::new(posted))
    }

    async fn get_wallet_defaults(
        &self,
        call: Request<v1::GetWalletDefaultsRequest>,
    ) -> Result<Response<v1::WalletDefaults>, Status> {
        let (grant, caller) = self.authorize_read(&call)?;
        self.follower.look(caller.deadline).await?;
        let is_protected = self.follower.known().protects_by_default(grant.context().tenant);
        let support_url = self.follower.known().support_url(grant.tenant).to_owned();
        Ok(Response::new(v1::WalletDefaults { is_protected, support_url }))
    }
}
