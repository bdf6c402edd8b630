//! The `Closures` service.

use ledger::{Account, Blocker, Blockers, Rejection};
use products::closure::{Action, Body, Wallet};
use runtime::Instant;
use tonic::{Request, Response, Status};
use wire::convert::{self, ClosureRequest};
use wire::proto::v1;
use wire::proto::v1::closures_server::Closures;
use wire::status;

use crate::api::{Api, refused, respond};
use crate::reads::ReadOptions;

impl Api {
    async fn change_closure(
        &self,
        call: Request<impl ClosureRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.change_closure_with_consent(call, "").await
    }

    async fn change_closure_with_consent(
        &self,
        call: Request<impl ClosureRequest>,
        password: &str,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        let mut call = call.into_inner().read(grant.context()).map_err(refused)?;
        let is_privileged = match &mut call.action {
            Action::ForceClose | Action::Cancel | Action::Dismiss | Action::PayCase(_) => {
                grant.check_operates().map_err(refused)?;
                true
            }
            Action::Claim { is_approved, .. } => {
                *is_approved = grant.check_operates().is_ok();
                *is_approved
            }
            Action::Erase(_) => true,
            Action::Close { .. } | Action::SetDormancy(_) | Action::Object(_) => false,
        };
        let Wallet { tenant, account } = call.wallet;
        let (wallet, _) =
            self.reads.account_by_id(tenant, account, ReadOptions::fresh(caller.deadline)).await?;
        if wallet.closed {
            self.check_closed(&wallet, &call.action, caller.deadline).await?;
        }
        self.writer.send(call.make(wallet.currency), caller.deadline).await?;
        let intent = if is_privileged { grant.attribute(call.act()) } else { call.act() };
        let deadline = caller.deadline;
        self.router.payees.accounts.forget(tenant, account.to_u128());
        let posted =
            respond(self.write_with_consent(&grant, intent, account, password, caller).await)?;
        if matches!(call.action, Action::Erase(_)) {
            Box::pin(self.hide_older_copies(tenant, account, deadline)).await?;
        }
        Ok(posted)
    }

    /// Only an erasure creates the closure of a closed wallet. It must wait for unclaimed funds,
    /// which the wallet's own shard cannot see.
    async fn check_closed(
        &self,
        wallet: &Account,
        action: &Action,
        deadline: Instant,
    ) -> Result<(), Status> {
        let reject = |why| Err(status::rejection(&why, false));
        let closure = self.reads.closure(wallet, deadline).await?.as_ref().and_then(Body::read);
        if !matches!(action, Action::Erase(_)) {
            return if closure.is_some() { Ok(()) } else { reject(Rejection::AccountClosed) };
        }
        if !wallet.is_wallet() {
            return reject(Rejection::NotAWallet);
        }
        let is_first = closure.is_none_or(|it| it.erased_at.is_none());
        if is_first && self.reads.has_unclaimed_funds(wallet.id, deadline).await? {
            return reject(Rejection::ErasureBlocked {
                blockers: Blockers::from_iter([Blocker::Unclaimed]),
            });
        }
        Box::pin(self.record_erased_account(wallet.tenant, wallet.id, deadline)).await
    }
}

#[tonic::async_trait]
impl Closures for Api {
    async fn sweep_wallet(
        &self,
        call: Request<v1::SweepWalletRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let password = call.get_ref().password.clone();
        self.change_closure_with_consent(call, &password).await
    }

    async fn claim_balance(
        &self,
        call: Request<v1::ClaimBalanceRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.change_closure(call).await
    }

    async fn set_dormancy(
        &self,
        call: Request<v1::SetDormancyRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.change_closure(call).await
    }

    async fn force_close(
        &self,
        call: Request<v1::ForceCloseRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.change_closure(call).await
    }

    async fn object_to_closure(
        &self,
        call: Request<v1::ObjectToClosureRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.change_closure(call).await
    }

    async fn cancel_closure(
        &self,
        call: Request<v1::CancelClosureRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.change_closure(call).await
    }

    async fn dismiss_objection(
        &self,
        call: Request<v1::DismissObjectionRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.change_closure(call).await
    }

    async fn erase_wallet(
        &self,
        call: Request<v1::EraseWalletRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.change_closure(call).await
    }

    async fn get_closure(
        &self,
        call: Request<v1::GetClosureRequest>,
    ) -> Result<Response<v1::Closure>, Status> {
        let (grant, caller) = self.authorize_read(&call)?;
        let (context, options) = (grant.context(), ReadOptions::fresh(caller.deadline));
        let account =
            convert::named_account("account", &call.get_ref().account, context).map_err(refused)?;
        // The account is read first, so a closed wallet is never shown without its swept money.
        let (wallet, _) = self.reads.account_by_id(context.tenant, account, options).await?;
        let order = self.reads.closure(&wallet, caller.deadline).await?;
        Ok(Response::new(convert::closure(&wallet, order.as_ref())))
    }
}
