//! The calls of the `Credit` service.

use std::borrow::Borrow;
use std::fmt::Display;

use ledger::AccountId;
use prost::Message;
use wire::convert::account_name;
use wire::proto::v1;
use wire::proto::v1::credit_client::CreditClient;
use wire::proto::v1::credit_operation::Request;
use wire::proto::v1::credit_servicing_client::CreditServicingClient;

use super::{CreditRequest, LineId};
use crate::client::{check_size, each_of, timed};
use crate::{Annotated, Client, Error, Event, ListPage, ListQuery, Posted};

/// Makes a read of the service, with retries.
macro_rules! read {
    ($client:ident.$method:ident($request:expr)) => {
        $client.read($request, |client: Client, request| async move {
            CreditClient::new(client.transport()).$method(request).await
        })
    };
}

impl Client {
    /// Changes a credit line. Retries like [`Client::send`].
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn credit(&self, request: &CreditRequest) -> Result<Posted, Error> {
        self.insist(|left| {
            Box::pin(async move {
                let mut api = CreditClient::new(self.transport());
                let servicing = || CreditServicingClient::new(self.transport());
                match request.message_with(self.password.reveal()) {
                    Request::Open(it) => api.open_credit_line(timed(it, left)).await,
                    Request::SetLimit(it) => api.set_credit_limit(timed(it, left)).await,
                    Request::SetFrozen(it) => api.set_credit_frozen(timed(it, left)).await,
                    Request::SetAutopay(it) => api.set_credit_autopay(timed(it, left)).await,
                    Request::Close(it) => api.close_credit_line(timed(it, left)).await,
                    Request::Pay(it) => api.pay_with_credit(timed(it, left)).await,
                    Request::Draw(it) => api.draw_credit(timed(it, left)).await,
                    Request::CancelDraw(it) => api.cancel_credit_draw(timed(it, left)).await,
                    Request::Repay(it) => api.repay_credit(timed(it, left)).await,
                    Request::Bounce(it) => api.bounce_credit_repayment(timed(it, left)).await,
                    Request::Convert(it) => api.convert_credit(timed(it, left)).await,
                    Request::Settle(it) => api.settle_credit_plan(timed(it, left)).await,
                    Request::Prepay(it) => api.prepay_credit_plan(timed(it, left)).await,
                    Request::Restructure(it) => api.restructure_credit(timed(it, left)).await,
                    Request::Accelerate(it) => api.accelerate_credit(timed(it, left)).await,
                    Request::WriteOff(it) => api.write_off_credit(timed(it, left)).await,
                    Request::PayOff(it) => servicing().pay_off_credit(timed(it, left)).await,
                    Request::Dispute(it) => {
                        servicing().dispute_credit_purchase(timed(it, left)).await
                    }
                    Request::DecideDispute(it) => {
                        servicing().decide_credit_dispute(timed(it, left)).await
                    }
                    Request::RequestRestructuring(it) => {
                        servicing().request_credit_restructuring(timed(it, left)).await
                    }
                    Request::RefuseRestructuring(it) => {
                        servicing().refuse_credit_restructuring(timed(it, left)).await
                    }
                    Request::Correct(it) => servicing().correct_credit(timed(it, left)).await,
                    Request::SetTerms(it) => servicing().set_credit_terms(timed(it, left)).await,
                }
            })
        })
        .await
    }

    /// Sends 1 to 8,192 independent requests, like [`Client::send_batch`]. None may pay a scanned code.
    pub async fn credit_batch(&self, requests: &[CreditRequest]) -> Vec<Result<Posted, Error>> {
        if let Err(refused) = check_size(requests.len(), batch(requests.iter()).encoded_len()) {
            return vec![Err(refused); requests.len()];
        }
        let attempt = |places: &[usize], left| {
            let message = batch(places.iter().filter_map(|place| requests.get(*place)));
            let (mut api, count) = (CreditClient::new(self.transport()), places.len());
            async move {
                let answer = api.submit_credit_batch(timed(message, left)).await;
                each_of(count, answer.map(|answer| answer.into_inner().outcomes))
            }
        };
        self.insist_on_each(requests.len(), attempt).await
    }

    /// Quotes a purchase, draw, repayment, conversion, settlement, prepayment, restructuring or pay-off.
    ///
    /// # Errors
    /// The rejection that the line's rules would give. Other requests are refused.
    pub async fn credit_quote(&self, request: &CreditRequest) -> Result<v1::CreditQuote, Error> {
        read!(self.get_credit_quote(request.quote())).await
    }

    /// Calculates a schedule from its terms, without a line.
    pub async fn instalment_quote(
        &self,
        terms: v1::GetInstalmentQuoteRequest,
    ) -> Result<v1::InstalmentSchedule, Error> {
        read!(self.get_instalment_quote(terms)).await
    }

    /// Reads a line as of today.
    pub async fn credit_line(&self, line: impl Borrow<LineId>) -> Result<v1::CreditLine, Error> {
        let name = line.borrow().to_string();
        read!(self.get_credit_line(v1::GetCreditLineRequest { name })).await
    }

    /// Quotes everything that a wallet owes, most expensive first.
    pub async fn credit_debts(&self, account: AccountId) -> Result<v1::CreditDebts, Error> {
        let account = account_name(account);
        read!(self.get_credit_debts(v1::GetCreditDebtsRequest { account })).await
    }

    /// Reads a plan and its schedule.
    pub async fn credit_plan(
        &self,
        line: impl Borrow<LineId>,
        number: u32,
    ) -> Result<v1::CreditPlan, Error> {
        let name = line.borrow().plan_name(number);
        read!(self.get_credit_plan(v1::GetCreditPlanRequest { name })).await
    }

    /// Reads an activity. Its id is the [`Posted::transfer`] of its request, or `autopay-BILL`.
    pub async fn credit_activity(
        &self,
        line: impl Borrow<LineId>,
        id: impl Display,
    ) -> Result<v1::CreditActivity, Error> {
        let name = line.borrow().activity_name(id);
        read!(self.get_credit_activity(v1::GetCreditActivityRequest { name })).await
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
            account: account.map(account_name).unwrap_or_default(),
            state: state.map_or(0, Into::into),
        };
        let page = read!(self.list_credit_lines(request)).await?;
        Ok(ListPage::new(page.lines, page.next_page_token))
    }

    /// Reads a page of a line's bills.
    pub async fn credit_bills(
        &self,
        line: impl Borrow<LineId>,
        query: &ListQuery,
    ) -> Result<ListPage<v1::CreditBill>, Error> {
        let (name, query) = (line.borrow().to_string(), Some(query.to_proto()));
        let page =
            read!(self.list_credit_bills(v1::ListCreditBillsRequest { name, query })).await?;
        Ok(ListPage::new(page.bills, page.next_page_token))
    }

    /// Reads a page of a line's statement.
    pub async fn credit_activities(
        &self,
        line: impl Borrow<LineId>,
        query: &ListQuery,
    ) -> Result<ListPage<v1::CreditActivity>, Error> {
        let (name, query) = (line.borrow().to_string(), Some(query.to_proto()));
        let page =
            read!(self.list_credit_activities(v1::ListCreditActivitiesRequest { name, query }))
                .await?;
        Ok(ListPage::new(page.activities, page.next_page_token))
    }

    /// Reads a page of a line's credit record.
    pub async fn credit_marks(
        &self,
        line: impl Borrow<LineId>,
        query: &ListQuery,
    ) -> Result<ListPage<v1::CreditMark>, Error> {
        let (name, query) = (line.borrow().to_string(), Some(query.to_proto()));
        let page =
            read!(self.list_credit_marks(v1::ListCreditMarksRequest { name, query })).await?;
        Ok(ListPage::new(page.marks, page.next_page_token))
    }

    /// Reads a page of the export for a credit bureau.
    pub async fn credit_reports(
        &self,
        query: &ListQuery,
    ) -> Result<ListPage<v1::CreditReport>, Error> {
        let request = v1::ExportCreditReportsRequest { query: Some(query.to_proto()) };
        let page = read!(self.export_credit_reports(request)).await?;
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
