//! Updates of metadata.

use tonic::{Code, Request, Response, Status};
use wire::convert::{Metadata, Refusal};
use wire::proto::v1;
use wire::proto::v1::annotations_server::Annotations;

use crate::api::{Api, refused};
use crate::priority;

#[tonic::async_trait]
impl Annotations for Api {
    async fn set_account_metadata(
        &self,
        call: Request<v1::SetAccountMetadataRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        let (asked, deadline) = (call.get_ref(), caller.deadline);
        let intent = grant.read(asked).map_err(refused)?;
        self.router.take_turn(grant.tenant, priority::of(&intent.request.command)).await?;
        if !asked.remove_others {
            let read = v1::GetAccountRequest { name: asked.name.clone(), stale_ok: false };
            let stored = match self.reads.account(grant.context(), &read, deadline).await {
                Ok(account) => account.metadata,
                // The ledger rejects the write.
                Err(status) if status.code() == Code::NotFound => Metadata::new(),
                Err(status) => return Err(status),
            };
            if let Some(key) = stored.keys().filter(|key| !asked.metadata.contains_key(*key)).min()
                && !self.reads.is_known(&intent.request.scoped_key(), deadline).await?
            {
                let why = format!(
                    "leaves out {key:?}, which the account has; list every pair to keep, or set `remove_others`"
                );
                return Err(refused(Refusal::field("metadata", why)));
            }
        }
        Ok(Response::new(self.writer.write(Ok(intent), caller).await?))
    }
}
