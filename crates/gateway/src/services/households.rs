//! The `Households` service.

use access::TokenKind;
use ledger::Rejection;
use ledger::directory::Name;
use products::customer::Body;
use runtime::Instant;
use tonic::{Request, Response, Status};
use wire::convert::households::{NewLink, household, link_of};
use wire::convert::{Intent, Refusal, named_account};
use wire::proto::v1;
use wire::proto::v1::households_server::Households;

use crate::api::{Api, refused, respond};
use crate::auth::Grant;
use crate::reads::ReadOptions;
use crate::write::WriteResult;

/// A shorter customer number can be in an id by chance.
const NUMBER_BYTES_MIN: usize = 6;

impl Api {
    /// Refuses a new bill whose order number or key has the customer's number, because an erasure leaves those.
    pub(super) async fn check_bill_ids(
        &self,
        grant: &Grant,
        asked: &v1::CreateChargeRequest,
        make: &Intent,
        deadline: Instant,
    ) -> Result<(), Status> {
        let Some((wallet, link)) = link_of(asked, grant.context()) else { return Ok(()) };
        let Some(record) = self.customer_record(grant.tenant, wallet, deadline).await? else {
            return Ok(());
        };
        let link = record.bill_links().iter().find(|it| it.id == link);
        let number = link.map(|it| it.customer_number.as_str()).unwrap_or_default();
        let ids =
            [("out_trade_no", &asked.out_trade_no), ("idempotency_key", &asked.idempotency_key)];
        let Some((field, _)) =
            ids.iter().find(|(_, id)| number.len() >= NUMBER_BYTES_MIN && id.contains(number))
        else {
            return Ok(());
        };
        if self.reads.is_known(&make.request.scoped_key(), deadline).await? {
            return Ok(());
        }
        let why = "contains the customer number, which would outlast an erasure; use the link's id instead";
        Err(refused(Refusal::field(*field, why)))
    }
}

#[tonic::async_trait]
impl Households for Api {
    async fn set_biller(
        &self,
        call: Request<v1::SetBillerRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        let (asked, deadline) = (call.get_ref(), caller.deadline);
        let intent = grant.read(asked).map_err(refused)?;
        let id = named_account("account", &asked.account, grant.context()).map_err(refused)?;
        self.reads.account_by_id(grant.tenant, id, ReadOptions::fresh(deadline)).await?;
        let posted = self.change_directory(Ok(intent), caller).await?;
        self.await_shards(&Name::Biller(grant.tenant, id), deadline).await?;
        Ok(Response::new(posted))
    }

    async fn create_bill_link(
        &self,
        call: Request<v1::CreateBillLinkRequest>,
    ) -> Result<Response<v1::BillLink>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        let new = NewLink::read(call.get_ref(), grant.context()).map_err(refused)?;
        self.ensure_customer(&grant, &call.get_ref().idempotency_key, new.wallet, &caller).await?;
        self.writer.write(Ok(grant.attribute(new.intent)), caller).await?;
        Ok(Response::new(new.created))
    }

    async fn remove_bill_link(
        &self,
        call: Request<v1::RemoveBillLinkRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        let intent = grant.read(call.get_ref()).map_err(refused)?;
        let removed = self.writer.write(Ok(intent), caller).await;
        respond(removed.or_missing(Rejection::BillLinkNotFound))
    }

    async fn get_household(
        &self,
        call: Request<v1::GetHouseholdRequest>,
    ) -> Result<Response<v1::Household>, Status> {
        let (grant, caller) = self.authorize_read(&call)?;
        let (context, deadline) = (grant.context(), caller.deadline);
        let id = named_account("account", &call.get_ref().account, context).map_err(refused)?;
        let (wallet, _) =
            self.reads.account_by_id(grant.tenant, id, ReadOptions::fresh(deadline)).await?;
        let record = self.customer_record(grant.tenant, id, deadline).await?;
        let (body, now) = (record.unwrap_or_else(|| Body::new(id)), self.now(deadline).await?);
        let mut found = household(&wallet, &body, &*self.reads.known(context)?, now);
        // A biller should not know how much it could take unasked.
        if grant.token_kind() == Some(TokenKind::MerchantKey) {
            for link in &mut found.links {
                (link.mandate, link.is_mandate_ended) = (None, false);
            }
        }
        Ok(Response::new(found))
    }
}
