//! The `Lending` service.

use ledger::{ChildScan, Order, OrderId, Rejection, codec};
use products::bookmark;
use products::credit::line::ImportedLoan;
use runtime::Instant;
use tonic::{Code, Request, Response, Status};
use wire::convert::lending::{self, LineWork, LoanImport};
use wire::convert::{Refusal, ToIntent, bookmark_id, invalid};
use wire::limits::PAGE_SIZE_MAX;
use wire::lists::{AppealedScores, LinesWithWork, Page};
use wire::proto::v1::lending_server::Lending;
use wire::proto::v1::{self, LendingWorkKind};
use wire::status;

use crate::api::{Api, refused};
use crate::auth::Grant;
use crate::reads::ReadOptions;
use crate::reads::read;
use crate::write::{Caller, WriteResult, Written};

type Reply<T> = Result<Response<T>, Status>;

#[tonic::async_trait]
impl Lending for Api {
    async fn get_portfolio(
        &self,
        call: Request<v1::GetPortfolioRequest>,
    ) -> Reply<v1::GetPortfolioResponse> {
        let (grant, caller) = self.authorize_read(&call)?;
        let now = self.now(caller.deadline).await?;
        let mut query = call.into_inner().query.unwrap_or_default();
        // The sums of a page look like the whole report, so only a caller that pages gets them.
        let is_paged = query.page_size != 0 || !query.page_token.is_empty();
        if !is_paged {
            query.page_size = PAGE_SIZE_MAX.cast_signed();
        }
        let mut sums = Vec::new();
        loop {
            let asked = v1::GetPortfolioRequest { query: Some(query.clone()) };
            let Page { rows, next_page_token, .. } =
                self.reads.list_at(now, grant.context(), &asked, caller.deadline).await?;
            sums = lending::sum_by_product(sums.into_iter().chain(rows));
            if is_paged || next_page_token.is_empty() {
                return Ok(Response::new(v1::GetPortfolioResponse { rows: sums, next_page_token }));
            }
            query.page_token = next_page_token;
        }
    }

    async fn list_lending_work(
        &self,
        call: Request<v1::ListLendingWorkRequest>,
    ) -> Reply<v1::ListLendingWorkResponse> {
        let ((grant, caller), asked) = (self.authorize_read(&call)?, call.get_ref());
        let (context, query, deadline) = (grant.context(), asked.query.clone(), caller.deadline);
        let now = self.now(deadline).await?;
        let work = match asked.kind() {
            LendingWorkKind::Unspecified => {
                let kinds = "application, overdue, dispute, restructuring, appeal or recovery";
                return Err(refused(Refusal::field("kind", invalid::choice(asked.kind, kinds))));
            }
            LendingWorkKind::Application => {
                let state = v1::CreditApplicationState::Referred.into();
                let referred =
                    v1::ListCreditApplicationsRequest { query, state, ..Default::default() };
                let page = self.reads.list(context, &referred, deadline).await?;
                return Ok(items(page, |it| vec![lending::application(it, now)]));
            }
            LendingWorkKind::Appeal => {
                let page = self.reads.list(context, &AppealedScores(query), deadline).await?;
                return Ok(items(page, |score| lending::appeals(score, now)));
            }
            LendingWorkKind::Overdue => LineWork::Overdue(asked.min_days_past_due),
            LendingWorkKind::Dispute => LineWork::Disputes,
            LendingWorkKind::Restructuring => LineWork::Restructuring,
            LendingWorkKind::Recovery => LineWork::Recovery,
        };
        let page =
            self.reads.list_at(now, context, &LinesWithWork { work, query }, deadline).await?;
        Ok(items(page, |of_line| of_line.items))
    }

    /// Each write is safe to repeat, so a retry finishes an import that stopped between them.
    async fn import_loan(&self, call: Request<v1::ImportLoanRequest>) -> Reply<v1::ImportedLoan> {
        let (grant, caller) = self.authorize_lender(&call)?;
        let loan = LoanImport::read(call.get_ref(), grant.context()).map_err(refused)?;
        let importer = Importer { api: self, grant, loan, deadline: caller.deadline };
        Box::pin(importer.run(call.get_ref().validate_only, caller)).await.map(Response::new)
    }
}

fn items<T>(
    page: Page<T>,
    of_row: impl Fn(T) -> Vec<v1::LendingWorkItem>,
) -> Response<v1::ListLendingWorkResponse> {
    let items = page.rows.into_iter().flat_map(of_row).collect();
    Response::new(v1::ListLendingWorkResponse { items, next_page_token: page.next_page_token })
}

/// One authorized import.
struct Importer<'a> {
    api: &'a Api,
    grant: Grant,
    loan: LoanImport,
    deadline: Instant,
}

impl Importer<'_> {
    async fn run(&self, validate_only: bool, caller: Caller) -> Result<v1::ImportedLoan, Status> {
        let Self { api, ref grant, ref loan, deadline } = *self;
        let (wallet, _) = api
            .reads
            .account_by_id(grant.tenant, loan.line.account, ReadOptions::fresh(deadline))
            .await?;
        if wallet.currency != loan.currency {
            return Err(status::rejection(&Rejection::CurrencyMismatch, false));
        }
        self.check_id().await?;
        let line = self.find(loan.order()).await?;
        if let Some(earlier) = self.record().await? {
            self.check_figures().await?;
            return Ok(loan.view(earlier, true));
        }
        let rejected = |why| status::rejection(&why, false);
        wallet.check_open().map_err(rejected)?;
        if line.is_none() && wallet.freezes.stops_debit() {
            return Err(rejected(Rejection::AccountFrozen));
        }
        let now = api.now(deadline).await?;
        let preview =
            || loan.preview(line.as_ref(), wallet.available(), &api.follower.known(), now);
        let mut expected = preview();
        if expected.is_err() && line.is_none() {
            // The product may just have been published.
            api.follower.look(deadline).await?;
            expected = preview();
        }
        let expected = expected?;
        loan.check_due_dates(&expected).map_err(refused)?;
        if validate_only {
            return Ok(loan.view(expected, false));
        }
        let is_new = self.write(line.is_none(), caller).await?;
        if is_new {
            // Only after the import, because a loan that was rejected may be corrected.
            let figures = loan.figures().to_intent(grant.context()).map_err(refused)?;
            api.writer.write_once(figures, deadline).await?;
        } else {
            self.check_figures().await?;
        }
        Ok(loan.view(read(self.record().await?)?, !is_new))
    }

    /// Returns `true` if this call imported the loan, and `false` if a concurrent one did.
    async fn write(&self, opens_line: bool, caller: Caller) -> Result<bool, Status> {
        let Self { api, ref grant, ref loan, deadline } = *self;
        let is_new = |sent: Written| {
            let exists = sent.is_rejected(Rejection::OrderExists);
            if exists { Ok(false) } else { sent.map(|_| true).map_err(Status::from) }
        };
        if opens_line {
            api.link_owners(grant, vec![loan.line.account], deadline).await?;
            let open = grant.allow(loan.open_line()).map_err(refused)?;
            is_new(api.writer.send(open, deadline).await)?;
        }
        let bookmark = loan.bookmark().to_intent(grant.context()).map_err(refused)?;
        if let Err(why) = api.writer.send(bookmark, deadline).await {
            self.check_id().await?;
            return Err(why.into());
        }
        is_new(api.writer.write(grant.allow(loan.intent()), caller).await)
    }

    /// Refuses an id that is tied to another line.
    async fn check_id(&self) -> Result<(), Status> {
        let line = self.other_content(self.loan.bookmark()).await?;
        line.map_or(Ok(()), |line| Err(refused(self.loan.taken_by(&line))))
    }

    /// Refuses a loan that was imported with other figures.
    async fn check_figures(&self) -> Result<(), Status> {
        let figures = self.other_content(self.loan.figures()).await?;
        figures.map_or(Ok(()), |_| Err(refused(self.loan.changed())))
    }

    /// What the bookmark holds, if it exists with other content.
    async fn other_content(
        &self,
        own: v1::CreateBookmarkRequest,
    ) -> Result<Option<String>, Status> {
        let found = self.find(bookmark_id(self.grant.tenant, &own.name).map_err(refused)?).await?;
        let content = found.as_ref().and_then(|order| bookmark::content(&order.body));
        Ok(content.filter(|content| *content != own.content).map(str::to_owned))
    }

    async fn find(&self, id: OrderId) -> Result<Option<Order>, Status> {
        match self
            .api
            .reads
            .order(self.grant.context(), id, ReadOptions::fresh(self.deadline))
            .await
        {
            Ok((order, ..)) => Ok(Some(order)),
            Err(status) if status.code() == Code::NotFound => Ok(None),
            Err(status) => Err(status),
        }
    }

    /// What an import of this loan has recorded. The line's id derives from the tenant, so it is the caller's own.
    async fn record(&self) -> Result<Option<ImportedLoan>, Status> {
        let line = self.loan.order();
        let shard = self.api.router.shards().shard(line.slot());
        let scans = [ChildScan::newest(self.loan.import.parent(line))];
        let found = self.api.reads.children(shard, &scans, self.deadline).await?.concat();
        found.first().map(|child| read(codec::get_cold(&child.value).ok())).transpose()
    }
}
