//! Transfers with memos and metadata.

use ledger::{AccountId, Annotated, Annotation, Command, TransferId};
use wire::convert::{Annotations, Page};
use wire::proto::cluster::StatementQuestion;
use wire::proto::cluster::read_reply::Answer;
use wire::proto::cluster::read_request::Question;

use super::Client;
use crate::accounts;
use crate::work::Work;

impl Client {
    /// Sends an annotated transfer twice at once, updates the payer's metadata, and reads both statements.
    pub(super) async fn annotated_transfer(&mut self) {
        if self.session.is_sdk() {
            return;
        }
        let (leg, number) = (self.leg(), self.fresh_number());
        let metadata = [("order".to_owned(), number.to_string())].into();
        let annotation = Annotation::new(format!("memo {number}"), metadata).expect("it is short");
        let commands = [accounts::transfer(leg), Command::SetMetadata { account: leg.debit }];
        let [transfer, update] = commands.map(|command| {
            let mut request = self.request(command);
            request.attach(|attachments| attachments.annotation = annotation.clone());
            request
        });
        let outcomes = self.all_at_once(vec![transfer.clone(), transfer, update]).await;
        let Some(Ok(posted)) = outcomes.first() else { return };
        for account in [leg.debit, leg.credit] {
            if let Some(shown) = self.shown_annotation(account, posted.transfer).await {
                self.expect(shown == annotation, || {
                    format!("{account}: {posted:?} shows {shown:?}")
                });
                self.oracle().ended(Work::Annotation, "shown");
            }
        }
    }

    /// `None` if the shard does not answer, or the transfer is no longer on the first page.
    async fn shown_annotation(
        &mut self,
        account: AccountId,
        transfer: TransferId,
    ) -> Option<Annotation> {
        let shard = self.session.cluster.plan.shards.shard(account.slot());
        let id = account.to_u128().to_be_bytes().to_vec().into();
        let question = StatementQuestion { account: id, limit: 100, ..Default::default() };
        let reply = self.session.read(shard, Question::Statement(question)).await?;
        let Some(Answer::Statement(page)) = reply.answer else { return None };
        Page::read(&page, account)?.postings.iter().find(|it| it.transfer(shard) == transfer)?;
        let Annotations(mut shown) = Annotations::read(&reply.annotations)?;
        Some(shown.remove(&Annotated::Transfer(transfer)).unwrap_or_default())
    }
}
