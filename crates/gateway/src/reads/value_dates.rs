//! Balances and statements by value date, and the wait until those of a closed period are final.

use std::time::Duration;

use crate::reads::ReadOptions;
use futures::future::try_join_all;
use ledger::{AccountId, Rejection, TenantId, Time, ValueDate};
use runtime::{Instant, sleep};
use tonic::Status;
use wire::convert::{self, Annotations, Page, TenantContext, WantedPostings};
use wire::proto::cluster::read_reply::Answer;
use wire::proto::cluster::read_request::Question;
use wire::proto::cluster::{DatedQuestion, PeriodQuestion, StatementPage};
use wire::proto::v1;
use wire::status;

use super::postings::Fetched;
use super::{Ask, Reads, annotations, read, refused};

/// How often a shard is asked whether it has settled a period. A payment between groups takes a few milliseconds.
const SETTLED_POLL: Duration = Duration::from_millis(20);

impl Reads {
    pub(crate) async fn day_balances(
        &self,
        context: TenantContext<'_>,
        asked: &v1::GetDayBalancesRequest,
        deadline: Instant,
    ) -> Result<v1::DayBalances, Status> {
        let (account, question) = asked.question(context).map_err(refused)?;
        let (sent, _, position) = self.ask_dated(account, question, deadline).await?;
        let balance = |place: usize| {
            Some(i128::from_be_bytes(sent.day_balances.get(place)?.as_ref().try_into().ok()?))
        };
        let balances = [read(balance(0))?, read(balance(1))?];
        let currency = read(Page::read(&sent, account))?.currency;
        asked.response(account, currency, balances, position).map_err(refused)
    }

    pub(crate) async fn value_postings(
        &self,
        context: TenantContext<'_>,
        asked: &v1::ListValuePostingsRequest,
        deadline: Instant,
    ) -> Result<v1::ListPostingsResponse, Status> {
        let (account, question) = asked.question(context).map_err(refused)?;
        let (sent, annotations, position) = self.ask_dated(account, question, deadline).await?;
        let fetched = Fetched::new(account, sent, annotations, position)?;
        let (wanted, options) = (WantedPostings::default(), ReadOptions::fresh(deadline));
        self.show_in_full(context.tenant, fetched, wanted, options).await
    }

    /// Waits until no money that counts in a closed period is in transit. Every shard must already
    /// reject its dates. The deadline ends the wait: a read that begins after it fails.
    pub(crate) async fn await_settled(
        &self,
        tenant: TenantId,
        last_day: ValueDate,
        deadline: Instant,
    ) -> Result<(), Status> {
        let last_day = convert::put_day(Some(last_day));
        let period = PeriodQuestion { tenant: tenant.0, last_day };
        let shards = 0..self.router.shards().count();
        try_join_all(shards.map(|shard| self.await_settled_on(shard, period, deadline))).await?;
        Ok(())
    }

    async fn await_settled_on(
        &self,
        shard: u16,
        period: PeriodQuestion,
        deadline: Instant,
    ) -> Result<(), Status> {
        loop {
            let (link, question) = (self.group_link(shard), Question::Period(period));
            let reply = self.ask(Ask { link, stale_ok: false, question, deadline }).await?;
            match reply.answer {
                Some(Answer::IsSettled(true)) => return Ok(()),
                Some(Answer::IsSettled(false)) => sleep(SETTLED_POLL).await,
                Some(_) | None => return read(None),
            }
        }
    }

    async fn ask_dated(
        &self,
        account: AccountId,
        question: DatedQuestion,
        deadline: Instant,
    ) -> Result<(StatementPage, Annotations, v1::Position), Status> {
        let (link, question) = (self.link(account.slot()), Question::Dated(question));
        let reply = self.ask(Ask { link, stale_ok: false, question, deadline }).await?;
        let position = convert::position(reply.index, Time(reply.time_ms));
        let annotations = annotations::of_page(&reply)?;
        match reply.answer {
            Some(Answer::Statement(page)) => Ok((page, annotations, position)),
            None => Err(status::rejection(&Rejection::AccountNotFound, false)),
            Some(_) => read(None),
        }
    }
}
