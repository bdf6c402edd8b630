//! The `Envelopes` service.

mod sending;

use tonic::{Request, Response, Status};
use wire::proto::gateway::envelopes_server::Envelopes;
use wire::proto::v1;

use crate::api::Api;
use crate::call::Caller;

#[tonic::async_trait]
impl Envelopes for Api {
    async fn create_envelope(
        &self,
        call: Request<v1::CreateEnvelopeRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        self.create_envelope(&grant, call.get_ref(), caller).await.map(Response::new)
    }

    async fn claim_envelope(
        &self,
        call: Request<v1::ClaimEnvelopeRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.one(call).await
    }

    async fn get_envelope(
        &self,
        call: Request<v1::GetEnvelopeRequest>,
    ) -> Result<Response<wire::EnvelopeView>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.authorize_read(&call)?;
        self.reads.envelope(grant.context(), &call.into_inner(), deadline).await.map(Response::new)
    }
}
