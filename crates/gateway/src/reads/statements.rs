//! Reads a past balance, and many statements at once, with one concurrent request to each shard involved.

use std::collections::BTreeMap;

use futures::future::try_join_all;
use ledger::{AccountId, Rejection, Time};
use runtime::Instant;
use tonic::Status;
use wire::convert::{self, Annotations, Page, PageToken, TenantContext, WantedStatements};
use wire::proto::cluster::read_reply::Answer;
use wire::proto::cluster::read_request::Question;
use wire::proto::cluster::{StatementQuestion, StatementsQuestion};
use wire::proto::v1;
use wire::status;

use super::{Ask, Reads, read, refused, show, sixteen};
use crate::auth::Grant;

impl Reads {
    /// An account's posted balance just before a time. Unlike the last posting before it, this needs
    /// no history from before that time.
    pub(crate) async fn balance_before(
        &self,
        context: TenantContext<'_>,
        account: &str,
        until: Time,
        deadline: Instant,
    ) -> Result<(AccountId, v1::Money), Status> {
        let id = convert::named_account("parent", account, context).map_err(refused)?;
        let question = Question::Statement(StatementQuestion {
            account: sixteen(id.to_u128()),
            tenant: context.tenant.0,
            limit: 1,
            until_ms: until.0.max(1),
            is_for_balance: true,
            ..StatementQuestion::default()
        });
        let ask = Ask { link: self.link(id.slot()), stale_ok: false, question, deadline };
        let sent = match self.ask(ask).await?.answer {
            Some(Answer::Statement(sent)) => sent,
            None => return Err(status::rejection(&Rejection::AccountNotFound, false)),
            Some(_) => return read(None),
        };
        let Page { postings, currency, .. } = read(Page::read(&sent, id))?;
        let balance = match sent.day_balances.first() {
            Some(bytes) => i128::from_be_bytes(read(bytes.as_ref().try_into().ok())?),
            None => postings.first().map_or(0, |last| last.balance),
        };
        Ok((id, convert::money(currency, balance).map_err(refused)?))
    }

    /// The newest page of each account. The call's own rate-limit charge covers the first account.
    /// The others are charged here, and those over the limit are left out.
    pub(crate) async fn statements(
        &self,
        grant: &Grant,
        asked: &v1::BatchListPostingsRequest,
        deadline: Instant,
    ) -> Result<v1::BatchListPostingsResponse, Status> {
        let WantedStatements { mut accounts, limit } =
            WantedStatements::read(asked, grant.context()).map_err(refused)?;
        accounts.truncate(grant.charge(accounts.len().saturating_sub(1)).saturating_add(1));

        let shards = self.router.shards();
        let mut by_shard: BTreeMap<u16, Vec<(AccountId, usize)>> = BTreeMap::new();
        for (place, account) in accounts.iter().enumerate() {
            let Some(account) = *account else { continue };
            by_shard.entry(shards.shard(account.slot())).or_default().push((account, place));
        }
        let asking = by_shard.into_iter().map(|(shard, mut places)| async move {
            places.sort_unstable();
            let each_once = places.chunk_by(is_same_account).filter_map(<[_]>::first);
            let accounts = each_once.flat_map(|(account, _)| account.to_u128().to_be_bytes());
            let (accounts, tenant) = (accounts.collect(), grant.tenant.0);
            let question = Question::Statements(StatementsQuestion { accounts, tenant, limit });
            let link = self.link(shards.first_slot(shard));
            let reply =
                self.ask(Ask { link, stale_ok: asked.stale_ok, question, deadline }).await?;
            Ok::<_, Status>((places, reply))
        });

        let mut statements = vec![v1::AccountPostings::default(); accounts.len()];
        for (places, reply) in try_join_all(asking).await? {
            let Some(Answer::Statements(answer)) = reply.answer else { return read(None) };
            let position = convert::position(reply.index, Time(reply.time_ms));
            let mut pages = answer.pages.into_iter();
            for same in places.chunk_by(is_same_account) {
                let Some(sent) = read(pages.next())?.page else { continue };
                for &(account, place) in same {
                    let next = PageToken { account, cursor: sent.next.to_vec() };
                    let page = read(Page::read(&sent, account))?;
                    // With annotations, this many postings would not fit in a message.
                    let shown = show(&page, &sent, &Annotations::default(), &next, position)?;
                    statements.get_mut(place).expect("every account has its place").page =
                        Some(shown);
                }
            }
        }
        Ok(v1::BatchListPostingsResponse { statements })
    }
}

/// An account may be named twice, such as by id and by alias. It is read only once.
fn is_same_account(one: &(AccountId, usize), next: &(AccountId, usize)) -> bool {
    one.0 == next.0
}
