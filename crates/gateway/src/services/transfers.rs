//! The service that reads transfers.

use tonic::{Request, Response, Status};
use wire::proto::v1;
use wire::proto::v1::transfers_server::Transfers;

use crate::api::Api;

#[tonic::async_trait]
impl Transfers for Api {
    async fn get_transfer(
        &self,
        call: Request<v1::GetTransferRequest>,
    ) -> Result<Response<v1::TransferDetails>, Status> {
        let (grant, caller) = self.authorize_read(&call)?;
        let transfers = self.reads.transfers(grant.tenant, caller.deadline);
        transfers.get(&call.get_ref().name).await.map(Response::new)
    }

    async fn list_transfers(
        &self,
        call: Request<v1::ListTransfersRequest>,
    ) -> Result<Response<v1::ListTransfersResponse>, Status> {
        let (grant, caller) = self.authorize_read(&call)?;
        let transfers = self.reads.transfers(grant.tenant, caller.deadline);
        let page = transfers.list(grant.context(), call.get_ref()).await?;
        Ok(Response::new(page))
    }

    async fn export_postings(
        &self,
        call: Request<v1::ExportPostingsRequest>,
    ) -> Result<Response<v1::ExportPostingsResponse>, Status> {
        let (grant, caller) = self.authorize_read(&call)?;
        let transfers = self.reads.transfers(grant.tenant, caller.deadline);
        transfers.export(call.get_ref()).await.map(Response::new)
    }
}
