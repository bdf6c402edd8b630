//! Reads lines and their history.
//!
//! A shard does not check the tenant of child records, so every read begins with the line itself.

mod statements;

use futures::{StreamExt, TryStreamExt, stream};
use ledger::lists::Window;
use ledger::{Child, ChildScan, Currency, Direction, OrderId, Parent, Rejection, Sequence};
use products::credit::line::Record;
use products::credit::order::{Activity, Dated, History, line_ids};
use prost::Message;
use tonic::{Code, Request, Status};
use wire::convert::credit::{self, LineId, LineView};
use wire::convert::{Refusal, TenantContext, named_account};
use wire::lists::{Page, Pager};
use wire::proto::v1;
use wire::status;

use crate::api::{Api, refused};
use crate::auth::Grant;
use crate::reads::ReadOptions;
use crate::reads::read;
use crate::write::Caller;

/// A bill has two records, so this is a century of bills.
const BILL_RECORDS_MAX: u16 = 2_400;
/// With these two bounds, a page of reports stays below the 4 MiB of a gRPC message.
const REPORTS_MAX: i32 = 100;
const REPORT_MARKS_MAX: u16 = 200;
/// A line's amendments are read in up to this many pages of this size.
const AMENDMENT_PAGES_MAX: usize = 100;
const AMENDMENTS_PER_PAGE: u16 = 1_000;
/// Over 60 activities on each day of a billing cycle.
const UNBILLED_MAX: u16 = 2_000;
/// Lines that one call reads at a time.
const READS_AT_ONCE: usize = 16;

/// One authenticated read.
pub(in crate::services) struct Reader<'a> {
    api: &'a Api,
    grant: Grant,
    caller: Caller,
}

impl<'a> Reader<'a> {
    pub(super) fn new<T>(api: &'a Api, call: &Request<T>) -> Result<Self, Status> {
        api.authorize_read(call).map(|(grant, caller)| Self { api, grant, caller })
    }

    /// For a call that has already been authorized.
    pub(in crate::services) const fn of(api: &'a Api, grant: Grant, caller: Caller) -> Self {
        Self { api, grant, caller }
    }

    pub(super) fn context(&self) -> TenantContext<'_> {
        self.grant.context()
    }

    const fn options(&self) -> ReadOptions {
        ReadOptions::fresh(self.caller.deadline)
    }

    pub(super) async fn named(&self, name: &str) -> Result<LineView, Status> {
        self.line(&LineId::read(name, self.context()).map_err(refused)?).await
    }

    pub(super) async fn line(&self, id: &LineId) -> Result<LineView, Status> {
        let tenant = self.context().tenant;
        let (wallet, _) = self.api.reads.account_by_id(tenant, id.account, self.options()).await?;
        self.order(id.order(tenant), wallet.available()).await
    }

    pub(super) async fn offered(&self, id: &LineId) -> Result<LineView, Status> {
        let tenant = self.context().tenant;
        let (wallet, _) = self.api.reads.account_by_id(tenant, id.account, self.options()).await?;
        let earlier = match self.order(id.order(tenant), 0).await {
            Err(status) if status.code() == Code::NotFound => None,
            found => Some(found?),
        };
        let now = self.api.now(self.caller.deadline).await?;
        let directory = self.api.reads.known(self.context())?;
        LineView::offered(id.clone(), &wallet, earlier.as_ref(), &directory, now)
            .map_err(|why| status::rejection(&why, false))
    }

    pub(super) async fn order(&self, id: OrderId, spendable: u64) -> Result<LineView, Status> {
        let (order, log_time, position) =
            self.api.reads.order(self.context(), id, self.options()).await?;
        // Log time stands still while a shard is idle, but interest does not.
        let now = self.api.now(self.caller.deadline).await?.max(log_time);
        let level = self.api.reads.known_level();
        let restore =
            products::LastRestore::of(&self.api.reads.directory_copy(), position.index, now);
        read(LineView::new(&order, now, spendable, level, restore))
    }

    async fn scan(&self, line: &LineView, scans: &[ChildScan]) -> Result<Vec<Child>, Status> {
        let shard = self.api.router.shards().shard(line.order.slot());
        Ok(self.api.reads.children(shard, scans, self.caller.deadline).await?.concat())
    }

    async fn newest(
        &self,
        line: &LineView,
        part: History,
        limit: u16,
    ) -> Result<Vec<Child>, Status> {
        self.scan(line, &[ChildScan::new(part.parent(line.order), Direction::NewestFirst, limit)])
            .await
    }

    /// A page of one part of a line's history.
    pub(super) async fn page<T: Message>(
        &self,
        line: &LineView,
        part: History,
        query: Option<&v1::ListQuery>,
        row: impl Fn(&LineView, &Child) -> Option<T>,
    ) -> Result<Page<T>, Status> {
        let (parent, row) = (part.parent(line.order), &row);
        let fetch = |_, window: Window| async move {
            let children = self.scan(line, &[window.scan(parent)]).await?;
            Ok(window.children(children).filter_map(|_, child| row(line, &child)))
        };
        Pager::new(query, 0..1, &parent).map_err(refused)?.read(fetch).await
    }

    pub(super) async fn bills(
        &self,
        asked: &v1::ListCreditBillsRequest,
    ) -> Result<Page<v1::CreditBill>, Status> {
        let line = self.named(&asked.name).await?;
        let mut page =
            self.page(&line, History::Bills, asked.query.as_ref(), LineView::bill).await?;
        let records = self.newest(&line, History::Bills, BILL_RECORDS_MAX).await?;
        line.end_bills(&mut page.rows, &records);
        Ok(page)
    }

    /// The newest activities since the line's last bill.
    pub(super) async fn unbilled_activities(
        &self,
        line: &LineView,
    ) -> Result<Vec<Activity>, Status> {
        let parent = History::Activities.parent(line.order);
        let mut scan = ChildScan::new(parent, Direction::NewestFirst, UNBILLED_MAX);
        if let Some(bill) = self.newest(line, History::Bills, 1).await?.first() {
            scan.after = bill.sequence;
        }
        Ok(self
            .scan(line, &[scan])
            .await?
            .iter()
            .filter_map(|it| Activity::read(&it.value))
            .collect())
    }

    pub(super) async fn plan(&self, name: &str) -> Result<v1::CreditPlan, Status> {
        let (id, number) = LineId::read_plan(name, self.context()).map_err(refused)?;
        let line = self.line(&id).await?;
        let parent = History::Plan(number).parent(line.order);
        let ends = [ChildScan::new(parent, Direction::OldestFirst, 1), ChildScan::newest(parent)];
        let records = self.scan(&line, &ends).await?;
        let [first, newest] = records.as_slice() else {
            return Err(status::rejection(&Rejection::PlanNotFound, false));
        };
        read(line.plan(first, newest))
    }

    pub(super) async fn activity(&self, name: &str) -> Result<v1::CreditActivity, Status> {
        let (line, id) = LineId::read_activity(name, self.context()).map_err(refused)?;
        let line = self.line(&line).await?;
        match self.newest(&line, History::Activity(id), 1).await?.first() {
            Some(child) => read(line.recorded_activity(child)),
            None => line.pending_activity(id).ok_or_else(not_found),
        }
    }

    pub(super) async fn debts(&self, account: &str) -> Result<v1::CreditDebts, Status> {
        let (lines, currency) = self.lines_of(account).await?;
        Ok(credit::debts(&lines, currency))
    }

    /// All lines of a wallet, and its currency.
    async fn lines_of(&self, account: &str) -> Result<(Vec<LineView>, Currency), Status> {
        let context = self.context();
        let account = named_account("account", account, context).map_err(refused)?;
        let (wallet, _) =
            self.api.reads.account_by_id(context.tenant, account, self.options()).await?;
        // Refresh the directory, because a product that this gateway does not know yet would hide a
        // debt.
        self.api.follower.look(self.caller.deadline).await?;
        let ids: Vec<_> = line_ids(&self.api.follower.known(), context.tenant, account).collect();
        let reads = stream::iter(ids).map(|id| self.order(id, wallet.available()));
        let mut lines: Vec<_> = reads.buffered(READS_AT_ONCE).collect().await;
        lines.retain(|line| !line.as_ref().is_err_and(|why| why.code() == Code::NotFound));
        Ok((lines.into_iter().collect::<Result<_, _>>()?, wallet.currency))
    }

    pub(super) async fn lines(
        &self,
        asked: &v1::ListCreditLinesRequest,
    ) -> Result<Page<v1::CreditLine>, Status> {
        self.api.reads.list(self.context(), asked, self.caller.deadline).await
    }

    pub(super) async fn reports(
        &self,
        mut query: v1::ListQuery,
    ) -> Result<v1::ExportCreditReportsResponse, Status> {
        query.page_size = query.page_size.min(REPORTS_MAX);
        let all = v1::ListCreditLinesRequest { query: Some(query), ..Default::default() };
        let Page { rows, next_page_token, .. } = self.lines(&all).await?;
        let reports = stream::iter(rows).map(|line| self.report(line.name));
        let reports = reports.buffered(READS_AT_ONCE).try_collect().await?;
        Ok(v1::ExportCreditReportsResponse { reports, next_page_token })
    }

    /// All amendments of a line's marks, newest first. Without one of them, a withdrawn mark would count again.
    pub(super) async fn amendments(&self, line: &LineView) -> Result<Vec<Child>, Status> {
        let parent = History::Amendments.parent(line.order);
        let all = all_pages(parent, |scan| async move { self.scan(line, &[scan]).await }).await?;
        all.ok_or_else(|| {
            let name = line.line().name;
            let why = format!(
                "the line {name} has 100,000 amendments or more, which is too many to show its marks correctly"
            );
            refused(Refusal::field("name", why))
        })
    }

    /// Marks are never removed, so the answer still holds when the amendment is applied.
    pub(super) async fn check_amendable(&self, name: &str) -> Result<(), Status> {
        let (id, mark) = LineId::read_mark(name, self.context()).map_err(refused)?;
        let line = self.line(&id).await?;
        let before = Sequence { number: mark.number.saturating_add(1), ..mark };
        let scan = ChildScan { before, ..ChildScan::newest(History::Marks.parent(line.order)) };
        let found = self.scan(&line, &[scan]).await?.pop().filter(|it| it.sequence == mark);
        match found.and_then(|it| Dated::read(&it.value)).map(|it| it.record) {
            Some(Record::Credit(mark)) if mark.is_adverse() => Ok(()),
            _ => Err(status::rejection(&Rejection::MarkNotFound, false)),
        }
    }

    async fn report(&self, name: String) -> Result<v1::CreditReport, Status> {
        let line = self.named(&name).await?;
        let marks = self.newest(&line, History::Marks, REPORT_MARKS_MAX + 1).await?;
        let amendments = self.amendments(&line).await?;
        let shown = marks.iter().take(REPORT_MARKS_MAX.into());
        let shown = shown.map(|child| line.amended_mark(child, &amendments));
        Ok(v1::CreditReport {
            line: Some(line.line()),
            marks: read(shown.collect())?,
            has_older_marks: marks.len() > usize::from(REPORT_MARKS_MAX),
        })
    }
}

/// All children of a parent, newest first. `None` if they fill every page.
async fn all_pages<F: Future<Output = Result<Vec<Child>, Status>>>(
    parent: Parent,
    fetch: impl Fn(ChildScan) -> F,
) -> Result<Option<Vec<Child>>, Status> {
    let mut all: Vec<Child> = Vec::new();
    for _ in 0..AMENDMENT_PAGES_MAX {
        let mut scan = ChildScan::new(parent, Direction::NewestFirst, AMENDMENTS_PER_PAGE);
        if let Some(oldest) = all.last() {
            scan.before = oldest.sequence;
        }
        let page = fetch(scan).await?;
        let is_last = page.len() < usize::from(AMENDMENTS_PER_PAGE);
        all.extend(page);
        if is_last {
            return Ok(Some(all));
        }
    }
    Ok(None)
}

fn not_found() -> Status {
    status::rejection(&Rejection::OrderNotFound, false)
}

#[cfg(test)]
mod tests {
    use ledger::Time;

    use super::*;

    #[tokio::test]
    async fn every_amendment_is_read_or_the_line_is_refused() {
        let parent = History::Amendments.parent(OrderId::from_u128(1));
        for (count, expected) in
            [(0, Some(0)), (2_000, Some(2_000)), (2_501, Some(2_501)), (100_000, None)]
        {
            let child = |index| Child {
                sequence: Sequence { at: Time(1), index, number: 0 },
                value: [].into(),
            };
            let fetch = |scan: ChildScan| {
                let below = if scan.before.at == Time(1) { scan.before.index } else { count };
                let page = (0..below).rev().take(scan.limit.into()).map(child).collect();
                std::future::ready(Ok(page))
            };
            let all = all_pages(parent, fetch).await.unwrap();
            assert_eq!(all.as_ref().map(Vec::len), expected);
            assert!(
                all.iter().flatten().rev().zip(0..).all(|(it, index)| it.sequence.index == index)
            );
        }
    }
}
