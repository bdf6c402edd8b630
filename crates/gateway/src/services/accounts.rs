//! The `Payments` service: accounts, transfers, holds, batches and sessions.

use std::sync::Arc;

use futures::future::join;
use tonic::{Request, Response, Status, Streaming};
use wire::convert::{ALIASES_HEADER, Refusal};
use wire::proto::gateway::payments_server::Payments;
use wire::proto::v1;
use wire::session::{Frame, READS_HEADER, Request as Item, SubmitBatchRequest, batch_response};
use wire::{Encoded, Failure};

use crate::api::{Api, check_batch_with_reads, refused};
use crate::calls::{Calls, OwnCall};
use crate::session::{self, Answers, read_all};
use crate::unread;
use crate::write::{Caller, PROOF, Transactions};

#[tonic::async_trait]
impl Payments for Api {
    type SessionStream = Answers;

    async fn open_account(
        &self,
        call: Request<v1::OpenAccountRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.one(call).await
    }

    async fn freeze_account(
        &self,
        call: Request<v1::FreezeAccountRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.one(call).await
    }

    async fn unfreeze_account(
        &self,
        call: Request<v1::UnfreezeAccountRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.one(call).await
    }

    async fn close_account(
        &self,
        call: Request<v1::CloseAccountRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.one(call).await
    }

    async fn transfer(
        &self,
        call: Request<v1::TransferRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.one(call).await
    }

    async fn multi_transfer(
        &self,
        call: Request<v1::MultiTransferRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.one(call).await
    }

    async fn reverse_transfer(
        &self,
        call: Request<v1::ReverseTransferRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.one(call).await
    }

    async fn place_hold(
        &self,
        call: Request<v1::PlaceHoldRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.one(call).await
    }

    async fn post_hold(
        &self,
        call: Request<v1::PostHoldRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.one(call).await
    }

    async fn void_hold(
        &self,
        call: Request<v1::VoidHoldRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.one(call).await
    }

    async fn submit_batch(
        &self,
        call: Request<SubmitBatchRequest>,
    ) -> Result<Response<Encoded>, Status> {
        let only_reads = call.get_ref().requests.is_empty() && !call.get_ref().reads.is_empty();
        let grant =
            if only_reads { self.authenticate(&call) } else { self.authorize_batch(&call) }?;
        let is_bulk = call.get_ref().requests.len() > 1;
        let caller = Caller { is_bulk, ..self.caller(&grant, &call) };
        let (deadline, _traced) = (caller.deadline, caller.trace.clone());
        let SubmitBatchRequest { mut requests, reads } = call.into_inner();
        check_batch_with_reads(requests.len(), reads.len()).map_err(refused)?;
        let calls = Calls::take(&mut requests, OwnCall::of);
        let transactions = Transactions::among(requests.iter().map(Item::transaction), &grant);
        let intents = read_all(&grant, requests).collect();
        let batch = self.writer.write_batch(intents, Some(transactions), caller.clone());
        let (outcomes, calls) = join(batch, self.carry_out(calls, &grant, &caller)).await;
        let outcomes = Calls::merge(outcomes?, calls);
        let read = self.reads.many(&grant, &reads, deadline).await;
        Ok(Response::new(batch_response(outcomes, &read.results)))
    }

    async fn session(&self, call: Request<Streaming<Frame>>) -> Result<Response<Answers>, Status> {
        let has_reads = call.metadata().contains_key(READS_HEADER);
        let grant = if has_reads { self.authenticate(&call) } else { self.authorize_batch(&call) }?;
        if call.metadata().contains_key(ALIASES_HEADER) {
            let why = "a session cannot check it; name the accounts by alias in each request, or use SubmitBatch";
            return Err(refused(Refusal::field(ALIASES_HEADER, why)));
        }
        let proof = call.metadata().get(PROOF).and_then(|said| said.to_str().ok()).map(Arc::from);
        let answers = session::open(self, grant, proof, call.into_inner(), self.draining());
        Ok(Response::new(unread::limit(answers, Failure::OutcomeUnknown)))
    }

    async fn get_account(
        &self,
        call: Request<v1::GetAccountRequest>,
    ) -> Result<Response<v1::Account>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.authorize_read(&call)?;
        self.reads.account(grant.context(), &call.into_inner(), deadline).await.map(Response::new)
    }

    async fn get_hold(
        &self,
        call: Request<v1::GetHoldRequest>,
    ) -> Result<Response<v1::Hold>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.authorize_read(&call)?;
        self.reads.hold(grant.context(), &call.into_inner(), deadline).await.map(Response::new)
    }

    async fn list_postings(
        &self,
        call: Request<v1::ListPostingsRequest>,
    ) -> Result<Response<v1::ListPostingsResponse>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.authorize_read(&call)?;
        self.reads.statement(grant.context(), &call.into_inner(), deadline).await.map(Response::new)
    }

    async fn batch_list_postings(
        &self,
        call: Request<v1::BatchListPostingsRequest>,
    ) -> Result<Response<v1::BatchListPostingsResponse>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.authorize_read(&call)?;
        self.reads.statements(&grant, &call.into_inner(), deadline).await.map(Response::new)
    }

    async fn lookup_outcome(
        &self,
        call: Request<v1::LookupOutcomeRequest>,
    ) -> Result<Response<v1::Outcome>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.authorize_read(&call)?;
        let outcome = self.reads.outcome(grant.context(), grant.sender(), call.get_ref(), deadline);
        self.with_card_result(&grant, call.get_ref(), outcome.await?, deadline)
            .await
            .map(Response::new)
    }
}
