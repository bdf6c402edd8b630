//! Where a closed wallet's money is.

use futures::future::try_join_all;
use ledger::{Account, AccountId, Order};
use products::closure::{Wallet, is_paid_out};
use runtime::Instant;
use tonic::Status;
use wire::proto::cluster::UnclaimedQuestion;
use wire::proto::cluster::read_reply::Answer;
use wire::proto::cluster::read_request::Question;

use super::{Ask, ReadOptions, Reads, read, sixteen};

impl Reads {
    pub(crate) async fn closure(
        &self,
        wallet: &Account,
        deadline: Instant,
    ) -> Result<Option<Order>, Status> {
        let id = Wallet { tenant: wallet.tenant, account: wallet.id }.closure();
        self.own_order(wallet.tenant, id, ReadOptions::fresh(deadline)).await
    }

    /// Whether a wallet is closed, with nothing to claim and no payout under way.
    pub(crate) async fn is_paid_out(
        &self,
        wallet: &Account,
        deadline: Instant,
    ) -> Result<bool, Status> {
        Ok(wallet.closed && is_paid_out(self.closure(wallet, deadline).await?.as_ref()))
    }

    /// Whether any shard keeps money that an account could not be credited with.
    pub(crate) async fn has_unclaimed_funds(
        &self,
        account: AccountId,
        deadline: Instant,
    ) -> Result<bool, Status> {
        let asks = (0..self.router.shards().count()).map(|shard| async move {
            let (after, receiver) = (sixteen(0), sixteen(account.to_u128()));
            let question = Question::Unclaimed(UnclaimedQuestion { after, limit: 1, receiver });
            let link = self.group_link(shard);
            let reply = self.ask(Ask { link, stale_ok: false, question, deadline }).await?;
            let Some(Answer::CutPage(page)) = reply.answer else { return read(None) };
            Ok(!page.rows.is_empty())
        });
        Ok(try_join_all(asks).await?.contains(&true))
    }
}
