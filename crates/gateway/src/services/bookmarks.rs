//! Bookmarks: write-once records of a tenant.

use products::bookmark;
use tonic::{Code, Request, Response, Status};
use wire::convert::{bookmark_id, timestamp};
use wire::proto::v1;
use wire::proto::v1::bookmarks_server::Bookmarks;

use crate::api::{Api, refused};
use crate::reads::ReadOptions;
use crate::write::Caller;

#[tonic::async_trait]
impl Bookmarks for Api {
    async fn create_bookmark(
        &self,
        call: Request<v1::CreateBookmarkRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.one(call).await
    }

    async fn get_bookmark(
        &self,
        call: Request<v1::GetBookmarkRequest>,
    ) -> Result<Response<v1::GetBookmarkResponse>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.authorize_read(&call)?;
        let id = bookmark_id(grant.tenant, &call.get_ref().name).map_err(refused)?;
        let order = match self.reads.order(grant.context(), id, ReadOptions::fresh(deadline)).await
        {
            Ok((order, ..)) => Some(order),
            Err(status) if status.code() == Code::NotFound => None,
            Err(status) => return Err(status),
        };
        Ok(Response::new(v1::GetBookmarkResponse {
            content: order
                .as_ref()
                .and_then(|order| bookmark::content(&order.body))
                .map(str::to_owned),
            create_time: order.and_then(|order| order.ended_at).map(timestamp),
            tenant: grant.tenant.0,
        }))
    }
}
