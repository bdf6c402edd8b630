//! The reads behind a trial balance.

use bytes::Bytes;
use ledger::codec;
use runtime::Instant;
use tonic::Status;
use wire::proto::cluster::read_reply::Answer;
use wire::proto::cluster::read_request::Question;
use wire::trial_balance::TrialQuestion;

use super::{Ask, Reads, read};

impl Reads {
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
