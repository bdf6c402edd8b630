//! The `Charges` service.

use tonic::{Request, Response, Status};
use wire::convert::{charge_by_number, charge_id, charge_name, new_charge, refund_id};
use wire::proto::v1;
use wire::proto::v1::charges_server::Charges;

use crate::api::{Api, refused, respond};
use crate::auth::Grant;
use crate::priority;
use crate::reads::ReadOptions;
use crate::write::{Caller, Written};

impl Api {
    pub(crate) async fn create_charge(
        &self,
        grant: &Grant,
        asked: &v1::CreateChargeRequest,
        caller: Caller,
    ) -> Result<v1::Posted, Status> {
        let make = new_charge(asked, grant.context(), self.tariff).map_err(refused)?;
        if caller.names_moved_alias() {
            let (merchant, context) = (&asked.merchant_account, grant.context());
            let make = |merchant_account| {
                let asked = v1::CreateChargeRequest { merchant_account, ..asked.clone() };
                new_charge(&asked, context, self.tariff).map(Some)
            };
            Box::pin(self.writer.check_former_merchants(merchant, context, make, &caller)).await?;
        }
        self.check_merchant("merchant_account", &make, caller.deadline).await?;
        if !asked.bill_link.is_empty() {
            Box::pin(self.check_bill_ids(grant, asked, &make, caller.deadline)).await?;
        }
        Ok(self.writer.write(Ok(make), caller).await?)
    }

    pub(crate) async fn pay_named_charge(
        &self,
        grant: &Grant,
        asked: &v1::PayChargeRequest,
        caller: Caller,
    ) -> Written {
        let pay = grant.read(asked)?;
        self.router.take_turn(grant.tenant, priority::of(&pay.request.command)).await?;
        self.link_spender(grant, &pay, &caller).await?;
        Ok(naming(&asked.name, self.writer.write(Ok(pay), caller).await?))
    }

    pub(crate) async fn settle_named_charge(
        &self,
        grant: &Grant,
        asked: &v1::SettleChargeRequest,
        caller: Caller,
    ) -> Written {
        Ok(naming(&asked.name, self.write_authorized(grant, asked, caller).await?))
    }
}

/// Names the charge in an outcome, so that HTTP returns it too.
fn naming(name: &str, posted: v1::Posted) -> v1::Posted {
    v1::Posted { resource: charge_id("name", name).map(charge_name).unwrap_or_default(), ..posted }
}

#[tonic::async_trait]
impl Charges for Api {
    async fn create_charge(
        &self,
        call: Request<v1::CreateChargeRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        self.create_charge(&grant, call.get_ref(), caller).await.map(Response::new)
    }

    async fn pay_charge(
        &self,
        call: Request<v1::PayChargeRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        respond(self.pay_named_charge(&grant, call.get_ref(), caller).await)
    }

    async fn collect_charge(
        &self,
        call: Request<v1::CollectChargeRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        self.collect_charge(&grant, call.get_ref(), caller).await.map(Response::new)
    }

    async fn close_charge(
        &self,
        call: Request<v1::CloseChargeRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.one(call).await
    }

    async fn refund_charge(
        &self,
        call: Request<v1::RefundChargeRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        self.refund_charge(&grant, call.get_ref(), caller).await.map(Response::new)
    }

    async fn share_charge(
        &self,
        call: Request<v1::ShareChargeRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        let intent = grant.read(call.get_ref()).map_err(refused)?;
        self.router.take_turn(grant.tenant, priority::of(&intent.request.command)).await?;
        self.check_partners(&grant, &call.get_ref().shares, &intent.request, caller.deadline)
            .await?;
        Ok(Response::new(self.writer.write(Ok(intent), caller).await?))
    }

    async fn return_share(
        &self,
        call: Request<v1::ReturnShareRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.one(call).await
    }

    async fn settle_charge(
        &self,
        call: Request<v1::SettleChargeRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        respond(self.settle_named_charge(&grant, call.get_ref(), caller).await)
    }

    async fn submit_payroll(
        &self,
        call: Request<v1::SubmitPayrollRequest>,
    ) -> Result<Response<v1::SubmitPayrollResponse>, Status> {
        let grant = self.authorize_batch(&call)?;
        let caller = self.caller(&grant, &call);
        let outcomes = self.payroll(&grant, call.get_ref(), caller).await?;
        Ok(Response::new(v1::SubmitPayrollResponse { outcomes }))
    }

    async fn check_payroll(
        &self,
        call: Request<v1::CheckPayrollRequest>,
    ) -> Result<Response<v1::CheckPayrollResponse>, Status> {
        let (grant, caller) = self.authorize_read(&call)?;
        let asked = call.into_inner().payroll.unwrap_or_default();
        let rows = self.try_payroll(&grant, &asked, &caller).await?;
        Ok(Response::new(v1::CheckPayrollResponse { rows }))
    }

    async fn get_pending_balance(
        &self,
        call: Request<v1::GetPendingBalanceRequest>,
    ) -> Result<Response<v1::PendingBalance>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.authorize_read(&call)?;
        self.reads
            .pending_balance(grant.context(), call.get_ref(), deadline)
            .await
            .map(Response::new)
    }

    async fn find_charge(
        &self,
        call: Request<v1::FindChargeRequest>,
    ) -> Result<Response<v1::Charge>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.authorize_read(&call)?;
        let id = charge_by_number(call.get_ref(), grant.context()).map_err(refused)?;
        let options = ReadOptions { stale_ok: call.get_ref().stale_ok, deadline };
        let charge = self.reads.charge_by_id(grant.context(), id, options).await?;
        Ok(Response::new(self.with_checkout(grant.tenant, charge)))
    }

    async fn get_refund(
        &self,
        call: Request<v1::GetRefundRequest>,
    ) -> Result<Response<v1::Refund>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.authorize_read(&call)?;
        let id = refund_id("name", &call.get_ref().name).map_err(refused)?;
        self.reads.refund(grant.context(), id, deadline).await.map(Response::new)
    }

    async fn find_refund(
        &self,
        call: Request<v1::FindRefundRequest>,
    ) -> Result<Response<v1::Refund>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.authorize_read(&call)?;
        self.reads.find_refund(grant.context(), call.get_ref(), deadline).await.map(Response::new)
    }

    async fn get_charge(
        &self,
        call: Request<v1::GetChargeRequest>,
    ) -> Result<Response<v1::Charge>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.authorize_read(&call)?;
        let charge = self.reads.charge(grant.context(), call.get_ref(), deadline).await?;
        Ok(Response::new(self.with_checkout(grant.tenant, charge)))
    }
}
