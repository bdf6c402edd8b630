//! Reads of a score record, of its history, and of the payments from before it was opened.

use std::collections::BTreeMap;

use ledger::{ChildScan, Direction, Order, Rejection, TenantId, codec};
use products::score::{self, Body, DailyCounts};
use runtime::Instant;
use tonic::{Code, Status};
use wire::convert::{self, Page, PageToken, Refusal, TenantContext};
use wire::limits::PAGE_SIZE_MAX;
use wire::proto::cluster::StatementQuestion;
use wire::proto::cluster::read_reply::Answer;
use wire::proto::cluster::read_request::Question;
use wire::proto::v1;
use wire::status;

use super::{Ask, Reads, read, refused, sixteen};

/// Statement pages that an opening reads. 10,000 postings are 55 a day for six months.
const EARLIER_PAGES_MAX: usize = 10;

impl Reads {
    /// The score record of the account with this name.
    pub(crate) async fn score(
        &self,
        context: TenantContext<'_>,
        account: &str,
        deadline: Instant,
    ) -> Result<(Order, Body), Status> {
        let account = convert::named_account("account", account, context).map_err(refused)?;
        match self
            .order(context, score::record_id(context.tenant, account), (false, deadline))
            .await
        {
            Ok((order, ..)) => read(Body::read(&order.body)).map(|body| (order, body)),
            Err(why) if why.code() == Code::NotFound => {
                Err(status::rejection(&Rejection::ScoreNotOpened, false))
            }
            Err(why) => Err(why),
        }
    }

    pub(crate) async fn score_changes(
        &self,
        context: TenantContext<'_>,
        asked: &v1::ListScoreChangesRequest,
        deadline: Instant,
    ) -> Result<v1::ListScoreChangesResponse, Status> {
        let limit = convert::page_size(asked.page_size).map_err(refused)?;
        let limit = read(u16::try_from(limit).ok())?;
        let (Order { id, .. }, body) = self.score(context, &asked.account, deadline).await?;
        let mut token = PageToken::read(&asked.page_token, id.payee()).map_err(refused)?;
        // One more row tells whether there is a next page.
        let mut scan =
            ChildScan::new(score::history(id), Direction::NewestFirst, limit.saturating_add(1));
        if !token.cursor.is_empty() {
            let before = codec::get_cold(&std::mem::take(&mut token.cursor));
            scan.before = before.map_err(|_| refused(Refusal::PageTokenInvalid))?;
        }
        let shard = self.router.shards().shard(id.slot());
        let mut rows = read(self.children(shard, &[scan], deadline).await?.pop())?;
        if rows.len() > usize::from(limit) {
            rows.truncate(limit.into());
            codec::put_cold(&read(rows.last())?.sequence, &mut token.cursor);
        }
        let changes = rows.iter().map(|row| convert::scores::change(body.account, row));
        let changes = read(changes.collect::<Option<_>>())?;
        Ok(v1::ListScoreChangesResponse { changes, next_page_token: token.text() })
    }

    /// What the payment meter would have counted in the six months before it was started. Empty
    /// once the record has these payments.
    pub(crate) async fn earlier_payments(
        &self,
        tenant: TenantId,
        &Body { account, opened_at, uncounted_before, .. }: &Body,
        deadline: Instant,
    ) -> Result<DailyCounts, Status> {
        let mut counts = DailyCounts::default();
        let Some(opening) = uncounted_before else { return Ok(counts) };
        let (since, mut days) = (score::window_start(opened_at), BTreeMap::new());
        let mut next = StatementQuestion {
            account: sixteen(account.to_u128()),
            tenant: tenant.0,
            limit: PAGE_SIZE_MAX,
            until_ms: opened_at.plus_ms(1).0,
            ..StatementQuestion::default()
        };
        for _ in 0..EARLIER_PAGES_MAX {
            let (link, question) = (self.link(account.slot()), Question::Statement(next.clone()));
            let reply = self.ask(Ask { link, stale_ok: false, question, deadline }).await?;
            let Some(Answer::Statement(page)) = reply.answer else { return read(None) };
            let postings = read(Page::read(&page, account))?.postings;
            for posting in postings.iter().filter(|posting| posting.at >= since) {
                if (posting.key.index, posting.key.position) < (opening.index, opening.position) {
                    let sum: &mut i16 = days.entry(score::score_day(posting.at)).or_default();
                    *sum = sum.saturating_add(posting.meter_change());
                }
            }
            if page.next.is_empty() || postings.last().is_some_and(|oldest| oldest.at < since) {
                break;
            }
            next.before = page.next;
        }
        for (day, sum) in days {
            counts.add(day, sum.max(0).try_into().unwrap_or(u8::MAX));
        }
        Ok(counts)
    }
}
