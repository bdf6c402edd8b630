//! A wallet's activity in the six months before a given time, which is the input to a new score or
//! a credit application.

use ledger::{AccountId, ChildScan, Direction, Posting, Sequence, Setting, TenantId, Time};
use products::credit::application::{self, Action, Turnover};
use products::credit::order::{Activity, ActivityState, History, line_ids};
use products::score;
use runtime::Instant;
use tonic::Status;
use wire::convert::{Page, TenantContext};
use wire::limits::PAGE_SIZE_MAX;
use wire::proto::cluster::StatementQuestion;
use wire::proto::cluster::read_reply::Answer;
use wire::proto::cluster::read_request::Question;

use super::{Ask, Reads, read, sixteen};

/// The most statement pages to read. 10,000 postings are 55 a day for six months.
const PAGES_MAX: usize = 10;

/// The most activities to read per credit line.
const ACTIVITIES_MAX: u16 = 2_000;

impl Reads {
    /// The newest postings of those six months, newest first.
    pub(super) async fn recent_postings(
        &self,
        tenant: TenantId,
        account: AccountId,
        until: Time,
        deadline: Instant,
    ) -> Result<Vec<Posting>, Status> {
        let (since, mut all) = (score::window_start(until), Vec::<Posting>::new());
        let mut next = StatementQuestion {
            account: sixteen(account.to_u128()),
            tenant: tenant.0,
            limit: PAGE_SIZE_MAX,
            until_ms: until.plus_ms(1).0,
            since_ms: since.0,
            ..StatementQuestion::default()
        };
        for _ in 0..PAGES_MAX {
            let (link, question) = (self.link(account.slot()), Question::Statement(next.clone()));
            let reply = self.ask(Ask { link, stale_ok: false, question, deadline }).await?;
            let Some(Answer::Statement(page)) = reply.answer else { return read(None) };
            let postings = read(Page::read(&page, account))?.postings;
            all.extend(postings.iter().filter(|posting| posting.at >= since));
            if page.next.is_empty() || postings.last().is_some_and(|oldest| oldest.at < since) {
                break;
            }
            next.before = page.next;
        }
        Box::pin(self.mark_strangers(tenant, account, &mut all, deadline)).await?;
        Ok(all)
    }

    /// The newest completed activities of the wallet's credit lines in those six months.
    pub(super) async fn recent_credit(
        &self,
        tenant: TenantId,
        account: AccountId,
        until: Time,
        deadline: Instant,
    ) -> Result<Vec<(Sequence, Activity)>, Status> {
        let scan = |line| ChildScan {
            after: Sequence::start_of(score::window_start(until)),
            before: Sequence::start_of(until.plus_ms(1)),
            ..ChildScan::new(
                History::Activities.parent(line),
                Direction::NewestFirst,
                ACTIVITIES_MAX,
            )
        };
        let scans: Vec<_> = line_ids(&self.known.get(), tenant, account).map(scan).collect();
        let shard = self.router.shards().shard(account.slot());
        let children = self.children(shard, &scans, deadline).await?.concat();
        let all = children.iter().filter_map(|it| Some((it.sequence, Activity::read(&it.value)?)));
        Ok(all.filter(|(_, activity)| activity.state == ActivityState::Done).collect())
    }

    pub(super) fn has_safeguards(&self, context: TenantContext<'_>) -> Result<bool, Status> {
        Ok(self.known(context)?.is_on(Setting::CreditSafeguards, context.tenant))
    }

    /// The action that decides a wallet's application on its history.
    pub(crate) async fn assessment(
        &self,
        context: TenantContext<'_>,
        account: AccountId,
        until: Time,
        deadline: Instant,
    ) -> Result<Action, Status> {
        let postings = self.recent_postings(context.tenant, account, until, deadline).await?;
        let credit = self.recent_credit(context.tenant, account, until, deadline).await?;
        Ok(if self.has_safeguards(context)? {
            Action::AssessHistory {
                account,
                history: application::History::of(&postings, &credit, until),
            }
        } else {
            Action::Assess { account, turnover: Turnover::of(&postings).with_credit(&credit) }
        })
    }
}
