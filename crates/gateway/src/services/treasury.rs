//! The `Treasury` service: overdraft limits, caps, assets, merchants' fee rates, and payouts of income.

use ledger::{AccountId, Command, collected_income};
use runtime::Instant;
use tonic::{Request, Response, Status};
use wire::convert::{self, Intent};
use wire::proto::v1;
use wire::proto::v1::treasury_server::Treasury;
use wire::{Failure, status};

use crate::api::{Api, refused, respond};
use crate::auth::Grant;
use crate::reads::ReadOptions;

#[tonic::async_trait]
impl Treasury for Api {
    async fn set_overdraft_limit(
        &self,
        call: Request<v1::SetOverdraftLimitRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.one(call).await
    }

    async fn set_overdraft_cap(
        &self,
        call: Request<v1::SetOverdraftCapRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, deadline) = self.authorize_operator(&call)?;
        let intent = grant.read(call.get_ref()).map_err(refused)?;
        if call.get_ref().lending_cap_minor.is_some() {
            return self.tell_shards(intent, deadline).await;
        }
        self.change_directory(Ok(intent), deadline).await.map(Response::new)
    }

    async fn list_overdraft_caps(
        &self,
        call: Request<v1::ListOverdraftCapsRequest>,
    ) -> Result<Response<v1::ListOverdraftCapsResponse>, Status> {
        let (grant, caller) = self.authorize_read(&call)?;
        self.follower.look(caller.deadline).await?;
        Ok(Response::new(convert::overdraft_caps(&self.follower.known(), grant.tenant)))
    }

    async fn create_asset(
        &self,
        call: Request<v1::CreateAssetRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        self.tell_shards(grant.read(call.get_ref()).map_err(refused)?, caller.deadline).await
    }

    async fn list_assets(
        &self,
        call: Request<v1::ListAssetsRequest>,
    ) -> Result<Response<v1::ListAssetsResponse>, Status> {
        let (grant, caller) = self.authorize_read(&call)?;
        self.follower.look(caller.deadline).await?;
        Ok(Response::new(convert::assets(&self.follower.known(), grant.tenant)))
    }

    async fn pay_out_income(
        &self,
        call: Request<v1::PayOutIncomeRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, deadline) = self.authorize_operator(&call)?;
        let mut intent = grant.read(call.get_ref()).map_err(refused)?;
        // One cut at a time: a shard keeps only a few, so concurrent payouts would evict each
        // other's.
        let turn = self.turns.take(deadline).await;
        let turn = turn.ok_or_else(|| status::failure(Failure::DeadlinePassed, None))?;
        let (_, parts) = self.cut_totals(deadline).await?;
        drop(turn);
        if let Command::PayIncome { payout, .. } = intent.request.command.bare_mut() {
            let collected = parts.values().map(|it| collected_income(&it.totals, payout.currency));
            let clamp =
                |sum: i128| i64::try_from(sum).unwrap_or(if sum < 0 { i64::MIN } else { i64::MAX });
            payout.collected = collected.map(clamp).collect();
        }
        respond(self.writer.send(intent, deadline).await)
    }

    async fn set_merchant_fee(
        &self,
        call: Request<v1::SetMerchantFeeRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, deadline) = self.authorize_operator(&call)?;
        let intent = grant.read(call.get_ref()).map_err(refused)?;
        self.merchant(&grant, &call.get_ref().account, deadline).await?;
        self.tell_shards(intent, deadline).await
    }

    async fn get_merchant_fee(
        &self,
        call: Request<v1::GetMerchantFeeRequest>,
    ) -> Result<Response<v1::MerchantFee>, Status> {
        let (grant, caller) = self.authorize_read(&call)?;
        let merchant = self.merchant(&grant, &call.get_ref().account, caller.deadline).await?;
        self.follower.look(caller.deadline).await?;
        let rate = products::tables::own_fee(&self.follower.known(), grant.tenant, merchant);
        Ok(Response::new(v1::MerchantFee { fee_ppm: rate.map(products::Rate::ppm) }))
    }
}

impl Api {
    /// Changes the directory, and waits until every shard has the change.
    async fn tell_shards(
        &self,
        intent: Intent,
        deadline: Instant,
    ) -> Result<Response<v1::Posted>, Status> {
        let command = intent.request.command.bare().clone();
        let posted = self.change_directory(Ok(intent), deadline).await?;
        if let Command::Direct { name, .. } = command {
            self.await_shards(&name, deadline).await?;
        }
        Ok(Response::new(posted))
    }

    /// Resolves a name to an account id, and checks that the account belongs to the call's tenant.
    async fn merchant(
        &self,
        grant: &Grant,
        name: &str,
        deadline: Instant,
    ) -> Result<AccountId, Status> {
        let id = convert::named_account("account", name, grant.context()).map_err(refused)?;
        self.reads.account_by_id(grant.tenant, id, ReadOptions::fresh(deadline)).await.map(|_| id)
    }
}
