//! Memos: write-once records of a tenant.

use products::memo;
use tonic::{Code, Request, Response, Status};
use wire::convert::{memo_id, timestamp};
use wire::proto::v1;
use wire::proto::v1::memos_server::Memos;

use crate::call::Caller;
use crate::grpc::{Doors, refused};

#[tonic::async_trait]
impl Memos for Doors {
    async fn create_memo(
        &self,
        call: Request<v1::CreateMemoRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.one(call).await
    }

    async fn get_memo(
        &self,
        call: Request<v1::GetMemoRequest>,
    ) -> Result<Response<v1::GetMemoResponse>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.reader(&call)?;
        let id = memo_id(grant.tenant, &call.get_ref().name).map_err(refused)?;
        let order = match self.reads.order(grant.behalf(), id, (false, deadline)).await {
            Ok((order, ..)) => Some(order),
            Err(status) if status.code() == Code::NotFound => None,
            Err(status) => return Err(status),
        };
        Ok(Response::new(v1::GetMemoResponse {
            content: order.as_ref().and_then(|order| memo::content(&order.body)).map(str::to_owned),
            create_time: order.and_then(|order| order.ended_at).map(timestamp),
            tenant: grant.tenant.0,
        }))
    }
}
