//! The service for transactions and reversals.

use ledger::Rejection;
use tonic::{Request, Response, Status};
use wire::convert;
use wire::proto::v1;
use wire::proto::v1::transactions_server::Transactions;
use wire::status;

use crate::api::{Api, refused, respond};

#[tonic::async_trait]
impl Transactions for Api {
    async fn create_transaction(
        &self,
        call: Request<v1::CreateTransactionRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        respond(self.writer.create_transaction(&grant, call.get_ref(), caller).await)
    }

    async fn check_transaction(
        &self,
        call: Request<v1::CheckTransactionRequest>,
    ) -> Result<Response<v1::CheckTransactionResponse>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        let (key, shards) = (convert::untimed_key(), self.router.shards());
        let (request, deadline) = (call.get_ref(), caller.deadline);
        let intent = convert::dry_run(request, key, grant.context(), shards).map_err(refused)?;
        let mut legs = intent.legs().to_vec();
        // It changes nothing, so it is not an operator's write.
        let tried = self.writer.write(Ok(intent), deadline).await?;
        if request.legs.iter().any(|leg| leg.up_to) {
            let id = convert::transaction_id(&tried.transfer).map_err(refused)?;
            legs = self.reads.transfers(grant.tenant, deadline).dry_run_legs(id).await?;
        }
        Ok(Response::new(v1::CheckTransactionResponse { legs: convert::leg_details(&legs, &[]) }))
    }

    async fn post_transaction(
        &self,
        call: Request<v1::PostTransactionRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        let intent = self.writer.resolver(&grant, caller.deadline).post(call.get_ref()).await?;
        respond(self.writer.write(Ok(intent), caller).await)
    }

    async fn void_transaction(
        &self,
        call: Request<v1::VoidTransactionRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        let intent = self.writer.resolver(&grant, caller.deadline).void(call.get_ref())?;
        respond(self.writer.write(Ok(intent), caller).await)
    }

    async fn reverse_transaction(
        &self,
        call: Request<v1::ReverseTransactionRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        let resolver = self.writer.resolver(&grant, caller.deadline);
        let intent = resolver.reverse(call.into_inner(), Rejection::TransactionNotFound).await?;
        respond(self.writer.write(Ok(intent), caller).await)
    }

    async fn create_transfer_reversal(
        &self,
        call: Request<v1::CreateTransferReversalRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        let resolver = self.writer.resolver(&grant, caller.deadline);
        let intent =
            resolver.reverse(call.into_inner().into(), Rejection::TransferNotFound).await?;
        respond(self.writer.write(Ok(intent), caller).await)
    }

    async fn get_transaction(
        &self,
        call: Request<v1::GetTransactionRequest>,
    ) -> Result<Response<v1::Transaction>, Status> {
        let (grant, caller) = self.authorize_read(&call)?;
        let id = convert::transaction_id(&call.get_ref().name).map_err(refused)?;
        let found = self.reads.transfers(grant.tenant, caller.deadline).transaction(id).await?;
        let missing = || status::rejection(&Rejection::TransactionNotFound, false);
        found.map(Response::new).ok_or_else(missing)
    }

    async fn list_transactions(
        &self,
        call: Request<v1::ListTransactionsRequest>,
    ) -> Result<Response<v1::ListTransactionsResponse>, Status> {
        let (grant, caller) = self.authorize_read(&call)?;
        let reader = self.reads.transfers(grant.tenant, caller.deadline);
        reader.list_transactions(grant.context(), call.get_ref()).await.map(Response::new)
    }
}
