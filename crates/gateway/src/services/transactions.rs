//! The service for transactions and reversals.

use ledger::Feature;
use ledger::{Rejection, TransactionAction, TransferId};
use runtime::Instant;
use tonic::{Request, Response, Status};
use wire::convert::{self, Intent, Refusal, ReversalRequest};
use wire::proto::v1;
use wire::proto::v1::transactions_server::Transactions;
use wire::status;

use crate::api::{Api, refused};
use crate::auth::Grant;
use crate::call::Caller;
use crate::services::leg_order::has_several_payers;
use crate::services::payments::is_rejected;

#[tonic::async_trait]
impl Transactions for Api {
    async fn create_transaction(
        &self,
        call: Request<v1::CreateTransactionRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        let (request, deadline) = (call.get_ref(), caller.deadline);
        let mut intent = self.creation(request, &grant)?;
        self.require_transactions(&intent, deadline).await?;
        // Boxed, so that other transactions do not carry the state of these steps.
        if has_several_payers(&intent, request.legs.len()) {
            intent = Box::pin(self.in_first_order(intent, request.legs.len(), deadline)).await?;
        }
        let key = intent.request.scoped_key();
        let mut posted = self.carry_out(Ok(intent), caller).await;
        if is_rejected(&posted) == Some(Rejection::KeyReused.code()) {
            let intent = self.creation(request, &grant)?;
            if let Some(replay) = Box::pin(self.as_made(key, intent, deadline)).await? {
                posted = Box::pin(self.send(replay, deadline.into())).await;
            }
        }
        posted.map(Response::new)
    }

    async fn check_transaction(
        &self,
        call: Request<v1::CheckTransactionRequest>,
    ) -> Result<Response<v1::CheckTransactionResponse>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        let (key, shards) = (convert::untimed_key(), self.router.shards());
        let (intent, response) =
            convert::dry_run(call.get_ref(), key, grant.context(), shards).map_err(refused)?;
        // It changes nothing, so it is not an operator's write.
        self.transact(Ok(intent), caller.deadline.into()).await?;
        Ok(Response::new(response))
    }

    async fn post_transaction(
        &self,
        call: Request<v1::PostTransactionRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        let v1::PostTransactionRequest { idempotency_key, name } = call.get_ref();
        let intent = self.ending(TransactionAction::Post, idempotency_key, name, &grant)?;
        self.transact(Ok(intent), caller).await
    }

    async fn void_transaction(
        &self,
        call: Request<v1::VoidTransactionRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        let v1::VoidTransactionRequest { idempotency_key, name } = call.get_ref();
        let intent = self.ending(TransactionAction::Void, idempotency_key, name, &grant)?;
        self.transact(Ok(intent), caller).await
    }

    async fn reverse_transaction(
        &self,
        call: Request<v1::ReverseTransactionRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        self.reverse(call.into_inner(), Rejection::TransactionNotFound, &grant, caller).await
    }

    async fn create_transfer_reversal(
        &self,
        call: Request<v1::CreateTransferReversalRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        self.reverse(call.into_inner().into(), Rejection::TransferNotFound, &grant, caller).await
    }

    async fn get_transaction(
        &self,
        call: Request<v1::GetTransactionRequest>,
    ) -> Result<Response<v1::Transaction>, Status> {
        let (grant, caller) = self.authorize_read(&call)?;
        let id = convert::transaction_id(&call.get_ref().name).map_err(refused)?;
        self.reads.require(Feature::Transactions, caller.deadline).await?;
        let mut found =
            self.reads.transfers(grant.tenant, caller.deadline).transactions(&[id]).await?;
        let missing = || status::rejection(&Rejection::TransactionNotFound, false);
        found.remove(&id).map(Response::new).ok_or_else(missing)
    }

    async fn list_transactions(
        &self,
        call: Request<v1::ListTransactionsRequest>,
    ) -> Result<Response<v1::ListTransactionsResponse>, Status> {
        let (grant, caller) = self.authorize_read(&call)?;
        self.reads.require(Feature::Transactions, caller.deadline).await?;
        let reader = self.reads.transfers(grant.tenant, caller.deadline);
        reader.list_transactions(call.get_ref()).await.map(Response::new)
    }
}

impl Api {
    async fn transact(
        &self,
        intent: Result<Intent, Refusal>,
        caller: Caller,
    ) -> Result<Response<v1::Posted>, Status> {
        let intent = intent.map_err(refused)?;
        self.require_transactions(&intent, caller.deadline).await?;
        self.carry_out(Ok(intent), caller).await.map(Response::new)
    }

    /// Checks the level before a request is sent, because a node of an earlier release could not read it.
    async fn require_transactions(&self, intent: &Intent, deadline: Instant) -> Result<(), Status> {
        let slot = ledger::Slot::of(intent.request.command.subject());
        if !self.reads.has(Feature::Transactions, &[slot], deadline).await? {
            return Err(status::failure(wire::Failure::LevelTooLow, None));
        }
        Ok(())
    }

    fn creation(
        &self,
        request: &v1::CreateTransactionRequest,
        grant: &Grant,
    ) -> Result<Intent, Status> {
        convert::new_transaction(request, grant.context(), self.router.shards()).map_err(refused)
    }

    fn ending(
        &self,
        action: fn(TransferId) -> TransactionAction,
        key: &str,
        name: &str,
        grant: &Grant,
    ) -> Result<Intent, Status> {
        convert::end_transaction(action, key, name, grant.tenant, self.router.shards())
            .map_err(refused)
    }

    async fn reverse(
        &self,
        request: v1::ReverseTransactionRequest,
        if_missing: Rejection,
        grant: &Grant,
        caller: Caller,
    ) -> Result<Response<v1::Posted>, Status> {
        let request = ReversalRequest::read(request).map_err(refused)?;
        let reader = self.reads.transfers(grant.tenant, caller.deadline);
        let original = reader.reversible(request.original).await?;
        let original = original.ok_or_else(|| status::rejection(&if_missing, false))?;
        self.transact(request.intent(&original, grant.tenant, self.router.shards()), caller).await
    }
}
