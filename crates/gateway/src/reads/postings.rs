//! One account's statement, and the totals of a period.
//!
//! From [`Feature::NodeScans`] on, the node filters and adds up. Before, it sends every posting, and the gateway runs the same code.

use bytes::Bytes;
use futures::future::try_join_all;
use ledger::feature::Feature;
use ledger::{AccountId, Order, OrderId, Posting, Rejection, TenantId, Time, codec};
use runtime::Instant;
use tonic::Status;
use wire::convert::{
    self, Annotations, Page, PageToken, RepaymentKinds, TenantContext, Totals, WantedPostings,
};
use wire::limits::PAGE_SIZE_MAX;
use wire::proto::cluster::read_reply::Answer;
use wire::proto::cluster::read_request::Question;
use wire::proto::cluster::{ReadReply, StatementPage, StatementQuestion};
use wire::proto::v1;
use wire::status;

use super::{Ask, ReadOptions, Reads, annotations, read, refused, show, sixteen};

/// The limit on concurrent repayment reads. It is low because ended repayments are read from disk.
pub(super) const LOOK_UPS: usize = 16;

/// A page as a node has sent it.
pub(super) struct Fetched {
    /// The postings that are still wanted.
    page: Page,
    sent: StatementPage,
    annotations: Annotations,
    next: PageToken,
    position: v1::Position,
}

impl Fetched {
    pub(super) fn new(
        account: AccountId,
        sent: StatementPage,
        annotations: Annotations,
        position: v1::Position,
    ) -> Result<Self, Status> {
        let next = PageToken { account, cursor: sent.next.to_vec() };
        Ok(Self { page: read(Page::read(&sent, account))?, sent, annotations, next, position })
    }

    fn show(&self) -> Result<v1::ListPostingsResponse, Status> {
        show(&self.page, &self.sent, &self.annotations, &self.next, self.position)
    }
}

/// A line's metadata is the tenant's, or another merchant's.
fn seen_in(
    context: TenantContext<'_>,
    mut page: v1::ListPostingsResponse,
) -> v1::ListPostingsResponse {
    if context.is_restricted {
        page.postings.iter_mut().for_each(|line| line.metadata.clear());
    }
    page
}

/// The next part of an account's statement.
struct Query {
    tenant: TenantId,
    account: AccountId,
    wanted: WantedPostings,
    cursor: Bytes,
    limit: u32,
    options: ReadOptions,
}

impl Query {
    fn read(
        context: TenantContext<'_>,
        asked: &v1::ListPostingsRequest,
        deadline: Instant,
    ) -> Result<Self, convert::Refusal> {
        let account = convert::named_account("parent", &asked.parent, context)?;
        Ok(Self {
            tenant: context.tenant,
            account,
            limit: convert::page_size(asked.page_size)?,
            cursor: PageToken::read(&asked.page_token, account)?.cursor.into(),
            wanted: WantedPostings::read(asked)?,
            options: ReadOptions { stale_ok: asked.stale_ok, deadline },
        })
    }
}

impl Reads {
    /// A page of a statement, without what takes further reads: kinds of repayments, and names of orders.
    pub(crate) async fn postings(
        &self,
        context: TenantContext<'_>,
        asked: &v1::ListPostingsRequest,
        deadline: Instant,
    ) -> Result<v1::ListPostingsResponse, Status> {
        let query = Query::read(context, asked, deadline).map_err(refused)?;
        self.fetch_postings(&query).await?.show().map(|page| seen_in(context, page))
    }

    pub(crate) async fn statement(
        &self,
        context: TenantContext<'_>,
        asked: &v1::ListPostingsRequest,
        deadline: Instant,
    ) -> Result<v1::ListPostingsResponse, Status> {
        let query = Query::read(context, asked, deadline).map_err(refused)?;
        let fetched = self.fetch_postings(&query).await?;
        let page = self.show_in_full(query.tenant, fetched, query.wanted, query.options).await?;
        Ok(seen_in(context, page))
    }

    /// Shows a page with its kinds of repayments, and the names of its orders.
    pub(super) async fn show_in_full(
        &self,
        tenant: TenantId,
        mut fetched: Fetched,
        wanted: WantedPostings,
        options: ReadOptions,
    ) -> Result<v1::ListPostingsResponse, Status> {
        let kinds = self.repayment_kinds(tenant, &fetched.page.postings, options).await?;
        wanted.retain_repayments(&mut fetched.page.postings, &kinds);
        let mut shown = fetched.show()?;
        for (line, posting) in shown.postings.iter_mut().zip(&fetched.page.postings) {
            line.set_repayment_kind(kinds.of(posting));
        }
        let account = fetched.next.account;
        self.name_counterparties(tenant, account, &mut shown.postings, options).await?;
        Ok(shown)
    }

    /// The totals of an account's postings from `since` to just before `until`.
    pub(crate) async fn totals(
        &self,
        tenant: TenantId,
        account: AccountId,
        since: Time,
        until: Time,
        deadline: Instant,
    ) -> Result<Totals, Status> {
        let wanted =
            WantedPostings { since: Some(since), until: Some(until), ..Default::default() };
        let (limit, options) = (PAGE_SIZE_MAX, ReadOptions::fresh(deadline));
        let mut query = Query { tenant, account, wanted, cursor: Bytes::new(), limit, options };
        let mut totals = Totals::default();
        loop {
            query.cursor = if self.knows(Feature::NodeScans) {
                let reply = self.ask_statement(Question::Totals, &query).await?;
                let Some(Answer::Totals(part)) = reply.answer else { return read(None) };
                totals.append(read(codec::get_cold(&part.totals).ok())?);
                part.next
            } else {
                let Fetched { page, next, .. } = self.fetch_postings(&query).await?;
                let kinds = self.repayment_kinds(tenant, &page.postings, options).await?;
                totals.add(&page.postings, &kinds);
                next.cursor.into()
            };
            if query.cursor.is_empty() {
                return Ok(totals);
            }
        }
    }

    async fn fetch_postings(&self, query: &Query) -> Result<Fetched, Status> {
        let reply = self.ask_statement(Question::Statement, query).await?;
        let position = convert::position(reply.index, Time(reply.time_ms));
        let annotations = annotations::of_page(&reply)?;
        let Some(Answer::Statement(sent)) = reply.answer else { return read(None) };
        let mut fetched = Fetched::new(query.account, sent, annotations, position)?;
        if query.wanted.retain(&mut fetched.page.postings) {
            fetched.next.cursor.clear();
        }
        Ok(fetched)
    }

    async fn ask_statement(
        &self,
        question: fn(StatementQuestion) -> Question,
        query: &Query,
    ) -> Result<ReadReply, Status> {
        let mut wanted = query.wanted;
        if !self.knows(Feature::NodeScans) {
            (wanted.kind, wanted.repayment_kind) = (None, None);
        }
        let question = question(StatementQuestion {
            account: sixteen(query.account.to_u128()),
            tenant: query.tenant.0,
            before: query.cursor.clone(),
            limit: query.limit,
            ..wanted.question()
        });
        let (link, ReadOptions { stale_ok, deadline }) =
            (self.link(query.account.slot()), query.options);
        let reply = self.ask(Ask { link, stale_ok, question, deadline }).await?;
        if reply.answer.is_none() {
            return Err(status::rejection(&Rejection::AccountNotFound, false));
        }
        Ok(reply)
    }

    async fn repayment_kinds(
        &self,
        tenant: TenantId,
        postings: &[Posting],
        options: ReadOptions,
    ) -> Result<RepaymentKinds, Status> {
        let mut kinds = RepaymentKinds::default();
        for some in RepaymentKinds::needed(postings).chunks(LOOK_UPS) {
            let asking: Vec<_> =
                some.iter().map(|id| self.posted_repayment(tenant, *id, options)).collect();
            try_join_all(asking).await?.iter().flatten().for_each(|order| kinds.add(order));
        }
        Ok(kinds)
    }

    /// A lagging replica may not have the repayment yet. The leader is then asked, or a filter would drop the posting.
    async fn posted_repayment(
        &self,
        tenant: TenantId,
        id: OrderId,
        options: ReadOptions,
    ) -> Result<Option<Order>, Status> {
        match self.own_order(tenant, id, options).await? {
            None if options.stale_ok => {
                self.own_order(tenant, id, ReadOptions::fresh(options.deadline)).await
            }
            found => Ok(found),
        }
    }
}
