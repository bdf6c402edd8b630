//! The reads behind a trial balance.

use bytes::Bytes;
use ledger::directory::{Name, Record};
use ledger::{Sequence, TenantId, Time, ValueDate, codec};
use runtime::Instant;
use tonic::Status;
use wire::proto::cluster::read_reply::Answer;
use wire::proto::cluster::read_request::Question;
use wire::trial_balance::TrialQuestion;

use super::{Ask, Reads, read};

impl Reads {
    /// Since when a tenant's day has been closed. `None` if it is open, or no closing of it has a recorded time.
    pub(crate) async fn closed_since(
        &self,
        tenant: TenantId,
        day: ValueDate,
        deadline: Instant,
    ) -> Result<Option<Time>, Status> {
        let (name, mut oldest) = (Name::ClosedThrough(tenant), None::<Sequence>);
        loop {
            let page = self.changes(&name, oldest.unwrap_or(Sequence::MAX), deadline).await?;
            let closings = page.iter().take_while(|it| {
                matches!(codec::get_cold(&it.value), Ok(Record::Date(through)) if through >= day)
            });
            let Some(closing) = closings.last() else { break };
            oldest = Some(closing.sequence);
        }
        Ok(oldest.map(|it| it.at))
    }

    /// The encoded answer of a shard's leader.
    pub(crate) async fn ask_trial(
        &self,
        shard: u16,
        question: TrialQuestion,
        deadline: Instant,
    ) -> Result<Bytes, Status> {
        let mut bytes = Vec::new();
        codec::put_cold(&question, &mut bytes);
        let (link, question) = (self.group_link(shard), Question::TrialBalance(bytes.into()));
        let reply = self.ask(Ask { link, stale_ok: false, question, deadline }).await?;
        let Some(Answer::TrialBalance(answer)) = reply.answer else { return read(None) };
        Ok(answer)
    }
}
