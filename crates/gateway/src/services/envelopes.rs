//! The `Envelopes` service.

use rand::TryRng;
use rand::rngs::SysRng;
use tonic::{Request, Response, Status};
use wire::convert::new_envelope;
use wire::proto::gateway::envelopes_server::Envelopes;
use wire::proto::v1;
use wire::{Failure, status};

use crate::api::{Api, refused};
use crate::auth::Grant;
use crate::call::Caller;

impl Api {
    /// Creates an envelope, then pays it.
    pub(crate) async fn create_envelope(
        &self,
        grant: &Grant,
        asked: &v1::CreateEnvelopeRequest,
        caller: Caller,
    ) -> Result<v1::Posted, Status> {
        let mut seed = [0; 32];
        // Without a secure seed, a random split would be predictable.
        let drawn = SysRng.try_fill_bytes(&mut seed);
        drawn.map_err(|_| status::failure(Failure::Overloaded, None))?;
        let new = new_envelope(asked, grant.context(), seed).map_err(refused)?;
        if let Some(payer) = new.pay.payer.filter(|_| asked.is_within_limits) {
            self.ensure_customer(grant, &asked.idempotency_key, payer, &caller).await?;
        }
        self.make_and_pay(new, caller).await
    }
}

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
