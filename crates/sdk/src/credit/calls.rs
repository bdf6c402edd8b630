//! The calls of the `Credit` service.

use std::borrow::Borrow;
use std::fmt::Display;

use ledger::AccountId;
use prost::Message;
use wire::convert::account_name;
use wire::proto::v1;
use wire::proto::v1::credit_operation::Request;

use super::{CreditRequest, LineId};
use crate::call::Call;
use crate::client::check_size;
use crate::unanswered::{Payment, Requests};
use crate::{Annotated, Client, Error, Event, ListPage, ListQuery, Posted};

fn call(request: Request) -> Call {
    match request {
        Request::Open(it) => Call::of(&it),
        Request::SetLimit(it) => Call::of(&it),
        Request::SetFrozen(it) => Call::of(&it),
        Request::SetAutopay(it) => Call::of(&it),
        Request::Close(it) => Call::of(&it),
        Request::Pay(it) => Call::of(&it),
        Request::Draw(it) => Call::of(&it),
        Request::CancelDraw(it) => Call::of(&it),
        Request::Repay(it) => Call::of(&it),
        Request::Bounce(it) => Call::of(&it),
        Request::Convert(it) => Call::of(&it),
        Request::Settle(it) => Call::of(&it),
        Request::Prepay(it) => Call::of(&it),
        Request::Restructure(it) => Call::of(&it),
        Request::Accelerate(it) => Call::of(&it),
        Request::WriteOff(it) => Call::of(&it),
        Request::PayOff(it) => Call::of(&it),
        Request::Dispute(it) => Call::of(&it),
        Request::DecideDispute(it) => Call::of(&it),
        Request::RequestRestructuring(it) => Call::of(&it),
        Request::RefuseRestructuring(it) => Call::of(&it),
        Request::Correct(it) => Call::of(&it),
        Request::SetTerms(it) => Call::of(&it),
    }
}

impl Requests for &[CreditRequest] {
    fn payments(&self) -> Vec<Option<Payment>> {
        self.iter().map(|request| call(request.message()).payment()).collect()
    }
}

impl Client {
    /// Changes a credit line. Retries like [`Client::send`].
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn credit(&self, request: &CreditRequest) -> Result<Posted, Error> {
        self.write(call(request.message_with(self.password.reveal()))).await
    }

    /// Sends 1 to 8,192 independent requests, like [`Client::send_batch`]. None may pay a scanned code.
    pub async fn credit_batch(&self, requests: &[CreditRequest]) -> Vec<Result<Posted, Error>> {
        if let Err(refused) = check_size(requests.len(), batch(requests.iter()).encoded_len()) {
            return vec![Err(refused); requests.len()];
        }
        let part = |places: &[usize]| {
            Call::of(&batch(places.iter().filter_map(|place| requests.get(*place))))
        };
        if let Err(refusals) = self.unanswered.check(&requests) {
            return refusals.into_iter().map(Err).collect();
        }
        let mut watch = self.unanswered.watch(requests);
        let results = self.write_each(requests.len(), part, |answer| answer.outcomes).await;
        watch.end(&results);
        results
    }

    /// Quotes a purchase, draw, repayment, conversion, settlement, prepayment, restructuring or pay-off.
    ///
    /// # Errors
    /// The rejection that the line's rules would give. Other requests are refused.
    pub async fn credit_quote(&self, request: &CreditRequest) -> Result<v1::CreditQuote, Error> {
        self.read(request.quote()).await
    }

    /// Calculates a schedule from its terms, without a line.
    pub async fn instalment_quote(
        &self,
        terms: v1::GetInstalmentQuoteRequest,
    ) -> Result<v1::InstalmentSchedule, Error> {
        self.read(terms).await
    }

    /// Reads a line as of today.
    pub async fn credit_line(&self, line: impl Borrow<LineId>) -> Result<v1::CreditLine, Error> {
        let name = line.borrow().to_string();
        self.read(v1::GetCreditLineRequest { name }).await
    }

    /// Quotes everything that a wallet owes, most expensive first.
    pub async fn credit_debts(&self, account: AccountId) -> Result<v1::CreditDebts, Error> {
        let account = account_name(account);
        self.read(v1::GetCreditDebtsRequest { account }).await
    }

    /// Reads a plan and its schedule.
    pub async fn credit_plan(
        &self,
        line: impl Borrow<LineId>,
        number: u32,
    ) -> Result<v1::CreditPlan, Error> {
        let name = line.borrow().plan_name(number);
        self.read(v1::GetCreditPlanRequest { name }).await
    }

    /// Reads an activity. Its id is the [`Posted::transfer`] of its request, or `autopay-BILL`.
    pub async fn credit_activity(
        &self,
        line: impl Borrow<LineId>,
        id: impl Display,
    ) -> Result<v1::CreditActivity, Error> {
        let name = line.borrow().activity_name(id);
        self.read(v1::GetCreditActivityRequest { name }).await
    }

    /// Reads a page of the tenant's lines, optionally of one wallet or in one state.
    pub async fn credit_lines(
        &self,
        account: Option<AccountId>,
        state: Option<v1::CreditLineState>,
        query: &ListQuery,
    ) -> Result<ListPage<v1::CreditLine>, Error> {
        let request = v1::ListCreditLinesRequest {
            query: Some(query.to_proto()),
            account: account.map(account_name),
            state: state.map_or(0, Into::into),
        };
        let page = self.read(request).await?;
        Ok(ListPage::new(page.lines, page.next_page_token))
    }

    /// Reads a page of a line's bills.
    pub async fn credit_bills(
        &self,
        line: impl Borrow<LineId>,
        query: &ListQuery,
    ) -> Result<ListPage<v1::CreditBill>, Error> {
        let (name, query) = (line.borrow().to_string(), Some(query.to_proto()));
        let page = self.read(v1::ListCreditBillsRequest { name, query }).await?;
        Ok(ListPage::new(page.bills, page.next_page_token))
    }

    /// Reads a page of a line's statement.
    pub async fn credit_activities(
        &self,
        line: impl Borrow<LineId>,
        query: &ListQuery,
    ) -> Result<ListPage<v1::CreditActivity>, Error> {
        let (name, query) = (line.borrow().to_string(), Some(query.to_proto()));
        let page = self.read(v1::ListCreditActivitiesRequest { name, query }).await?;
        Ok(ListPage::new(page.activities, page.next_page_token))
    }

    /// Reads a page of a line's credit record.
    pub async fn credit_marks(
        &self,
        line: impl Borrow<LineId>,
        query: &ListQuery,
    ) -> Result<ListPage<v1::CreditMark>, Error> {
        let (name, query) = (line.borrow().to_string(), Some(query.to_proto()));
        let page = self.read(v1::ListCreditMarksRequest { name, query }).await?;
        Ok(ListPage::new(page.marks, page.next_page_token))
    }

    /// Reads a page of the export for a credit bureau.
    pub async fn credit_reports(
        &self,
        query: &ListQuery,
    ) -> Result<ListPage<v1::CreditReport>, Error> {
        let request = v1::ExportCreditReportsRequest { query: Some(query.to_proto()) };
        let page = self.read(request).await?;
        Ok(ListPage::new(page.reports, page.next_page_token))
    }
}

fn batch<'a>(requests: impl Iterator<Item = &'a CreditRequest>) -> v1::SubmitCreditBatchRequest {
    let operations = requests.map(|it| v1::CreditOperation { request: Some(it.message()) });
    v1::SubmitCreditBatchRequest { operations: operations.collect() }
}

impl Annotated<Event> {
    /// The bill, plan or activity of a credit event.
    pub fn credit(&self) -> Option<&v1::CreditEventData> {
        self.credit.as_deref()
    }
}

/// An amount of a response in minor units, or zero if it is absent.
pub fn minor(money: Option<&v1::Money>) -> i64 {
    money.map_or(0, |money| money.units_minor)
}
