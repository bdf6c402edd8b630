//! The `Envelopes` service.

use group_commit::{Lane, Priority};
use ledger::Command;
use rand::TryRng;
use rand::rngs::SysRng;
use tonic::{Request, Response, Status};
use wire::Failure;
use wire::convert::{EnvelopeShard, named_account, new_envelope};
use wire::proto::gateway::envelopes_server::Envelopes;
use wire::proto::v1;
use wire::status::GatewayLimit;

use crate::api::Api;
use crate::auth::Grant;
use crate::write::{Caller, Written};

impl Api {
    /// Refuses a send that its sender's link would shed, before its signature and the risk engine cost anything.
    pub(crate) fn check_room_for_send(
        &self,
        grant: &Grant,
        asked: &v1::CreateEnvelopeRequest,
    ) -> Result<(), Status> {
        let lane = Lane::new(Priority::Bulk, grant.tenant.0);
        let sender = named_account("sender_account", &asked.sender_account, grant.context());
        if sender.is_ok_and(|sender| self.router.link(sender.slot()).sheds(lane)) {
            return Err(self.router.shed(lane.priority, GatewayLimit::Priority));
        }
        Ok(())
    }

    pub(crate) async fn send_envelope(
        &self,
        grant: &Grant,
        asked: &v1::CreateEnvelopeRequest,
        caller: Caller,
    ) -> Written {
        let mut seed = [0; 32];
        // Without a secure seed, a random split would be predictable.
        SysRng.try_fill_bytes(&mut seed).map_err(|_| Failure::Overloaded)?;
        let on = |shard| new_envelope(asked, grant.context(), seed, shard);
        let local = on(EnvelopeShard::OfSender)?;
        if !asked.receivers.is_empty() {
            let id =
                |it: &v1::DirectedShare| named_account("receivers", &it.account, grant.context());
            let named: Vec<_> = asked.receivers.iter().map(id).collect::<Result<_, _>>()?;
            Box::pin(self.writer.refuse_closed_receivers(&local.pay, &named, caller.deadline))
                .await?;
        }
        if let Some(payer) = local.pay.payer.filter(|_| asked.is_within_limits) {
            Box::pin(self.ensure_customer(grant, &asked.idempotency_key, payer, &caller)).await?;
        }
        self.link_spender(grant, &local.pay, &caller).await?;
        let has_card = !asked.from_card.is_empty();
        let (payer, deadline) = (local.pay.payer.filter(|_| has_card), caller.deadline);
        let make = local.make.as_ref().map(|it| it.request.command.bare());
        if let Some(&Command::Make { order, currency, .. }) = make {
            // Its claims follow at once.
            let known = &self.router.payees.envelopes;
            known.note(grant.tenant, order.to_u128(), currency, runtime::Instant::now());
        }
        let posted = self.writer.send_envelope(local, on, caller).await?;
        let Some(payer) = payer else { return Ok(posted) };
        Ok(self.await_card(grant.tenant, payer, posted, asked.no_wait, deadline).await?)
    }
}

#[tonic::async_trait]
impl Envelopes for Api {
    async fn create_envelope(
        &self,
        call: Request<v1::CreateEnvelopeRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        self.router.take_turn(grant.tenant, Priority::Bulk).await?;
        self.check_room_for_send(&grant, call.get_ref())?;
        Ok(Response::new(self.send_envelope(&grant, call.get_ref(), caller).await?))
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
        self.router.take_turn(grant.tenant, Priority::View).await?;
        self.reads.envelope(grant.context(), &call.into_inner(), deadline).await.map(Response::new)
    }
}
