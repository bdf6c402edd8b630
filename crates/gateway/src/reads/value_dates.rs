//! Balances and statements by value date.

use crate::reads::ReadOptions;
use ledger::Feature;
use ledger::{AccountId, Rejection, Time};
use runtime::Instant;
use tonic::Status;
use wire::convert::{self, Annotations, Page, PageToken, TenantContext};
use wire::proto::cluster::read_reply::Answer;
use wire::proto::cluster::read_request::Question;
use wire::proto::cluster::{DatedQuestion, StatementPage};
use wire::proto::v1;
use wire::status;

use super::{Ask, Reads, annotations, read, refused, show};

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
        let next = PageToken { account, cursor: sent.next.to_vec() };
        let mut shown =
            show(&read(Page::read(&sent, account))?, &sent, &annotations, &next, position)?;
        let options = ReadOptions::fresh(deadline);
        self.fill_repayment_kinds(context, &asked.parent, &mut shown.postings, options).await?;
        self.name_counterparties(context.tenant, account, &mut shown.postings, options).await?;
        Ok(shown)
    }

    async fn ask_dated(
        &self,
        account: AccountId,
        question: DatedQuestion,
        deadline: Instant,
    ) -> Result<(StatementPage, Annotations, v1::Position), Status> {
        if !self.has(Feature::ValueDates, &[account.slot()], deadline).await? {
            return Err(status::failure(wire::Failure::LevelTooLow, None));
        }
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
