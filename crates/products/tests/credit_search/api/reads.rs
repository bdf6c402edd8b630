//! The calls that show something.

use ledger::{
    AccountId, AuditAction, Child, ChildScan, Currency, Direction, EventFilter, EventId,
    EventPlace, Order, OrderId, unclaimed,
};
use products::credit::order::{Body, History};
use products::{closure, score};
use wire::convert::credit::{self, LineId, LineView, Quoted};
use wire::convert::lending::{self, LineWork};
use wire::convert::{self, scores};
use wire::proto::v1;

use super::{Api, TENANT};

impl Api {
    pub(crate) fn balance(&self, wallet: AccountId) -> i64 {
        self.cluster.home(wallet).account(&wallet).unwrap().available().cast_signed()
    }

    /// What waits in the wallet's closure, or until its freeze ends.
    pub(crate) fn claimable(&self, account: AccountId) -> i64 {
        let is_closed = self.cluster.home(account).account(&account).unwrap().closed;
        let id = || closure::Wallet { tenant: TENANT, account }.closure();
        let closure = is_closed.then(|| self.cluster.order(id())).flatten();
        let all = self.cluster.groups.iter().flat_map(|it| it.unclaimed(OrderId::from_u128(0)));
        let retried = all.filter(|it| it.due.is_some() && unclaimed::receiver(it) == Some(account));
        retried.chain(&closure).map(|it| it.balance.cast_signed()).sum()
    }

    pub(crate) fn can_pay(&self, wallet: AccountId, amount: i64) -> bool {
        let account = self.cluster.home(wallet).account(&wallet).unwrap();
        !account.freezes.stops_debit() && self.balance(wallet) >= amount
    }

    /// What the reads of a line begin with. It shows nothing but public messages.
    pub(crate) fn view(&self, line: OrderId, wallet: AccountId) -> Option<LineView> {
        let (order, spendable) = (self.cluster.order(line)?, self.balance(wallet).cast_unsigned());
        self.count("GetCreditLine");
        LineView::new(
            &order,
            self.cluster.now,
            spendable,
            self.cluster.level(),
            products::LastRestore::default(),
        )
    }

    fn records(&self, line: &LineView, part: History) -> Vec<Child> {
        self.cluster.children(line.order, part.parent(line.order))
    }

    /// A call counts only if it has shown something.
    fn rows<T>(&self, call: &'static str, rows: impl IntoIterator<Item = T>) -> Vec<T> {
        let rows = Vec::from_iter(rows);
        if !rows.is_empty() {
            self.count(call);
        }
        rows
    }

    pub(crate) fn quote(
        &self,
        line: &LineView,
        asked: &v1::GetCreditQuoteRequest,
    ) -> Option<v1::CreditQuote> {
        let quote = Quoted::read(asked, TENANT.into()).unwrap().on(line.clone());
        self.rows("GetCreditQuote", quote).pop()
    }

    pub(crate) fn calculate(
        &self,
        asked: &v1::GetInstalmentQuoteRequest,
    ) -> Option<v1::InstalmentSchedule> {
        self.rows("GetInstalmentQuote", credit::instalment_quote(asked, self.cluster.today())).pop()
    }

    pub(crate) fn debts(&self, line: &LineView) -> Vec<v1::CreditDebt> {
        self.rows("GetCreditDebts", credit::debts(std::slice::from_ref(line), Currency::CNY).debts)
    }

    pub(crate) fn plan(&self, line: &LineView, number: u32) -> Option<v1::CreditPlan> {
        let records = self.records(line, History::Plan(number));
        self.rows("GetCreditPlan", line.plan(records.last()?, records.first()?)).pop()
    }

    /// Newest first, like the other lists of a line.
    pub(crate) fn bills(&self, line: &LineView) -> Vec<v1::CreditBill> {
        let records = self.records(line, History::Bills);
        let mut bills = self.rows("ListCreditBills", records.iter().filter_map(|it| line.bill(it)));
        line.end_bills(&mut bills, &records);
        bills
    }

    pub(crate) fn bill_parts(
        &self,
        line: &LineView,
        bill: &v1::CreditBill,
    ) -> Vec<v1::CreditBillPart> {
        let records = self.records(line, History::BillParts(bill.number));
        self.rows("GetCreditBill", line.bill_parts(bill, records.first()))
    }

    pub(crate) fn activities(&self, line: &LineView) -> Vec<v1::CreditActivity> {
        let records = self.records(line, History::Activities);
        self.rows(
            "ListCreditActivities",
            records.iter().filter_map(|it| line.recorded_activity(it)),
        )
    }

    pub(crate) fn activity(&self, line: &LineView, name: &str) -> Option<v1::CreditActivity> {
        let (_, id) = LineId::read_activity(name, TENANT.into()).unwrap();
        let records = self.records(line, History::Activity(id));
        self.rows("GetCreditActivity", line.recorded_activity(records.first()?)).pop()
    }

    pub(crate) fn marks(&self, line: &LineView) -> Vec<v1::CreditMark> {
        let [marks, amendments] =
            [History::Marks, History::Amendments].map(|it| self.records(line, it));
        self.rows(
            "ListCreditMarks",
            marks.iter().filter_map(|it| line.amended_mark(it, &amendments)),
        )
    }

    pub(crate) fn cases(&self, line: &LineView) -> Vec<v1::CreditCase> {
        let records = self.records(line, History::Cases);
        self.rows("ListCreditCases", records.iter().filter_map(|it| line.case(it)))
    }

    fn line_orders(&self) -> impl Iterator<Item = Order> {
        let orders = self.cluster.punctual.iter().filter(|id| id.is_lender());
        orders.filter_map(|id| self.cluster.order(*id))
    }

    pub(crate) fn reports(&self) -> Vec<v1::CreditReport> {
        let lines = self.line_orders().filter_map(|it| self.view(it.id, Body::read(&it)?.account));
        let report = |line: LineView| v1::CreditReport {
            line: Some(line.line()),
            marks: self.marks(&line),
            has_older_marks: false,
        };
        self.rows(
            "ExportCreditReports",
            self.rows("ListCreditLines", lines).into_iter().map(report),
        )
    }

    pub(crate) fn portfolio(&self) -> Vec<v1::PortfolioRow> {
        let rows =
            self.line_orders().filter_map(|it| lending::portfolio_row(&it, self.cluster.now));
        self.rows("GetPortfolio", lending::sum_by_product(rows))
    }

    /// A line's items on one of the lender's lists.
    pub(crate) fn work(&self, line: &LineView, list: LineWork) -> Vec<v1::LendingWorkItem> {
        let order = self.cluster.order(line.order).unwrap();
        let is_read = list.may_have(Body::read(&order).unwrap().line.status());
        let items = list.items(&order, self.cluster.now).filter(|_| is_read);
        self.rows("ListLendingWork", items.unwrap_or_default())
    }

    pub(crate) fn applications(&self) -> Vec<v1::CreditApplication> {
        let orders = self.applications.iter().filter_map(|id| self.cluster.order(*id));
        self.rows("ListCreditApplications", orders.filter_map(|it| credit::application(&it)))
    }

    pub(crate) fn score(&self, wallet: AccountId) -> Option<v1::Score> {
        let body = score::Body::read(&self.cluster.order(score::record_id(TENANT, wallet))?.body)?;
        Some(scores::report(&body, self.cluster.home(wallet).directory(), self.cluster.now))
    }

    pub(crate) fn service_order(&self, id: OrderId) -> v1::ServiceOrder {
        let order = self.cluster.order(id).unwrap();
        convert::service_order(&order, self.cluster.now, v1::Position::default()).unwrap()
    }

    pub(crate) fn events(&self, wallet: AccountId) -> Vec<v1::Event> {
        let (start, filter) = (EventPlace::default(), EventFilter::WithoutPostings);
        let events = self.cluster.home(wallet).events(wallet, start, filter, usize::MAX);
        let show = |event| convert::event((EventId::default(), event), (wallet, Currency::CNY));
        events.iter().map(|(_, event)| show(event)).collect()
    }

    /// Whether the audit log of a wallet's shard has a credit decision from this time on.
    pub(crate) fn is_audited_since(&self, wallet: AccountId, since: ledger::Time) -> bool {
        let scan = ChildScan::new(AuditAction::Credit.parent(), Direction::NewestFirst, 1);
        self.cluster.home(wallet).recent_children(&scan).iter().any(|it| it.sequence.at >= since)
    }
}
