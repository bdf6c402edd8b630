//! The `Offers` service.

use tonic::{Request, Response, Status};
use wire::convert::new_offer;
use wire::proto::v1;
use wire::proto::v1::offers_server::Offers;

use crate::api::{Api, refused};
use crate::auth::Grant;
use crate::write::Caller;

impl Api {
    /// Creates an offer, then pays it.
    pub(crate) async fn create_offer(
        &self,
        grant: &Grant,
        asked: &v1::CreateOfferRequest,
        caller: Caller,
    ) -> Result<v1::Posted, Status> {
        let new = new_offer(asked, grant.context()).map_err(refused)?;
        if let Some(payer) = new.pay.payer.filter(|_| asked.is_within_limits) {
            self.ensure_customer(grant, &asked.idempotency_key, payer, &caller).await?;
        }
        self.link_spender(grant, &new.pay, &caller).await?;
        Ok(self.writer.send_offer(new, caller).await?)
    }
}

#[tonic::async_trait]
impl Offers for Api {
    async fn create_offer(
        &self,
        call: Request<v1::CreateOfferRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        self.create_offer(&grant, call.get_ref(), caller).await.map(Response::new)
    }

    async fn accept_offer(
        &self,
        call: Request<v1::AcceptOfferRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.one(call).await
    }

    async fn return_offer(
        &self,
        call: Request<v1::ReturnOfferRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.one(call).await
    }

    async fn get_offer(
        &self,
        call: Request<v1::GetOfferRequest>,
    ) -> Result<Response<v1::Offer>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.authorize_read(&call)?;
        self.reads.offer(grant.context(), &call.into_inner(), deadline).await.map(Response::new)
    }
}
