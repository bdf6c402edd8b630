//! Updates of metadata.

use tonic::{Request, Response, Status};
use wire::proto::v1;
use wire::proto::v1::annotations_server::Annotations;

use crate::api::Api;

#[tonic::async_trait]
impl Annotations for Api {
    async fn set_account_metadata(
        &self,
        call: Request<v1::SetAccountMetadataRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.one(call).await
    }
}
