//! Reads of an account's sessions and merchant keys.

use ledger::{AccountId, TenantId};
use runtime::Instant;
use tonic::Status;
use wire::proto::cluster::read_reply::Answer;
use wire::proto::cluster::read_request::Question;
use wire::proto::cluster::{CredentialsAnswer, CredentialsQuestion};

use super::{Ask, Reads, read, sixteen};

impl Reads {
    /// An account's credentials, and a lease with the shard's revocations after the number `after`. It needs
    /// [`ledger::Feature::CredentialLeases`].
    pub(crate) async fn credentials(
        &self,
        TenantId(tenant): TenantId,
        id: AccountId,
        after: u64,
        deadline: Instant,
    ) -> Result<CredentialsAnswer, Status> {
        let account = sixteen(id.to_u128());
        let question = Question::Credentials(CredentialsQuestion { account, tenant, after });
        let ask = Ask { link: self.link(id.slot()), stale_ok: false, question, deadline };
        let Some(Answer::Credentials(answer)) = self.ask(ask).await?.answer else {
            return read(None);
        };
        Ok(answer)
    }
}
