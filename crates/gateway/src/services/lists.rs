//! Lists of a tenant's objects across all shards.

use tonic::{Request, Response, Status};
use wire::lists::{ListRequest, Page};
use wire::proto::v1;
use wire::proto::v1::lists_server::Lists;

use crate::api::Api;
use crate::write::Caller;

impl Api {
    pub(super) async fn list_page<R: ListRequest>(
        &self,
        call: Request<R>,
    ) -> Result<Page<R::Row>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.authorize_read(&call)?;
        self.reads.list(grant.context(), call.get_ref(), deadline).await
    }
}

#[tonic::async_trait]
impl Lists for Api {
    async fn list_accounts(
        &self,
        call: Request<v1::ListAccountsRequest>,
    ) -> Result<Response<v1::ListAccountsResponse>, Status> {
        let Page { rows: accounts, next_page_token, .. } = self.list_page(call).await?;
        Ok(Response::new(v1::ListAccountsResponse { accounts, next_page_token }))
    }

    async fn list_holds(
        &self,
        call: Request<v1::ListHoldsRequest>,
    ) -> Result<Response<v1::ListHoldsResponse>, Status> {
        let Page { rows: holds, next_page_token, .. } = self.list_page(call).await?;
        Ok(Response::new(v1::ListHoldsResponse { holds, next_page_token }))
    }

    async fn list_charges(
        &self,
        call: Request<v1::ListChargesRequest>,
    ) -> Result<Response<v1::ListChargesResponse>, Status> {
        let tenant = self.authenticate(&call)?.tenant;
        let Page { rows, next_page_token, .. } = self.list_page(call).await?;
        let charges = rows.into_iter().map(|charge| self.with_checkout(tenant, charge)).collect();
        Ok(Response::new(v1::ListChargesResponse { charges, next_page_token }))
    }

    async fn list_refunds(
        &self,
        call: Request<v1::ListRefundsRequest>,
    ) -> Result<Response<v1::ListRefundsResponse>, Status> {
        let Page { rows: refunds, next_page_token, .. } = self.list_page(call).await?;
        Ok(Response::new(v1::ListRefundsResponse { refunds, next_page_token }))
    }

    async fn list_envelopes(
        &self,
        call: Request<v1::ListEnvelopesRequest>,
    ) -> Result<Response<v1::ListEnvelopesResponse>, Status> {
        let Page { rows: envelopes, next_page_token, .. } = self.list_page(call).await?;
        Ok(Response::new(v1::ListEnvelopesResponse { envelopes, next_page_token }))
    }

    async fn list_tenant_events(
        &self,
        call: Request<v1::ListTenantEventsRequest>,
    ) -> Result<Response<v1::ListTenantEventsResponse>, Status> {
        let Page { rows: events, next_page_token, resume_token } = self.list_page(call).await?;
        Ok(Response::new(v1::ListTenantEventsResponse { events, next_page_token, resume_token }))
    }
}
