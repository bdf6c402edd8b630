//! The `Credit` service. [`crate::auth`] restricts lending decisions to keys with the scope
//! `lender` or `admin`.

mod conversions;
pub(super) mod reads;
mod repayments;
mod servicing;
mod settlements;
mod shops;

use products::BusinessDate;
use products::credit::order::History;
use tonic::{Request, Response, Status};
use wire::convert::credit::{self, LineId, LineView, Quoted};
use wire::convert::{ToIntent, named_account};
use wire::lists::Page;
use wire::proto::v1;
use wire::proto::v1::credit_operation::Request as Operation;
use wire::proto::v1::credit_server::Credit;
use wire::status;
use wire::strict::UnknownItems;

use self::reads::Reader;
use crate::api::{Api, check_batch, refused, respond};
use crate::auth::Grant;
use crate::session::read_all;
use crate::write::{Caller, WriteError};

type Reply<T> = Result<Response<T>, Status>;

impl Api {
    /// Carries out a request that starts an activity of the line or plan with this name.
    async fn start_activity(&self, call: &Request<impl ToIntent>, name: &str) -> Reply<v1::Posted> {
        let (posted, line) = self.change_line(call, name, "").await?;
        Ok(with_activity(posted, &line))
    }

    /// Carries out a request about the line or plan with this name. The password may be empty.
    async fn change_line(
        &self,
        call: &Request<impl ToIntent>,
        name: &str,
        password: &str,
    ) -> Result<(v1::Posted, LineId), Status> {
        let (grant, caller) = self.authorize_lender_or_tenant(call)?;
        self.write_line(&grant, call.get_ref(), name, password, caller).await
    }

    async fn write_line(
        &self,
        grant: &Grant,
        asked: &impl ToIntent,
        name: &str,
        password: &str,
        caller: Caller,
    ) -> Result<(v1::Posted, LineId), Status> {
        let mut intent = grant.read(asked).map_err(refused)?;
        let line = LineId::within(name, grant.context()).map_err(refused)?;
        self.require_quote(grant, &intent, caller.deadline).await?;
        self.require_charge(grant, &intent, caller.deadline).await?;
        self.writer.guard_sources(&mut intent, &caller).await?;
        let posted = self.write_with_consent(grant, intent, line.account, password, caller).await?;
        Ok((posted, line))
    }
}

impl Api {
    /// Links the borrowers of a batch's new lines, and the payees that may be a borrower's own. Checks its level too.
    /// Returns the purchases that may not be sent, with their places.
    async fn prepare_batch(
        &self,
        grant: &Grant,
        operations: &[v1::CreditOperation],
        deadline: runtime::Instant,
    ) -> Result<Vec<(usize, WriteError)>, Status> {
        let (mut borrowers, mut stopped) = (Vec::new(), Vec::new());
        for (place, operation) in operations.iter().enumerate() {
            let Some(request) = &operation.request else { continue };
            if let Operation::Open(open) = request {
                borrowers.push(&open.account);
            } else if let Operation::Correct(correction) = request {
                self.require_correction(correction, deadline).await?;
            } else if let Operation::Settle(settle) = request
                && let Ok(intent) = grant.read(settle)
            {
                self.require_quote(grant, &intent, deadline).await?;
            } else if let Operation::PayOff(pay_off) = request
                && let Ok(intent) = grant.read(pay_off)
            {
                self.require_quote(grant, &intent, deadline).await?;
            } else if let Operation::Prepay(prepay) = request {
                self.check_prepayment(grant, prepay, deadline).await?;
            } else if let Operation::Convert(convert) = request
                && let Ok(intent) = grant.read(convert)
            {
                self.require_charge(grant, &intent, deadline).await?;
            } else if let Operation::Pay(pay) = request
                && let Ok(new) = credit::new_purchase(pay, grant.context(), self.tariff)
            {
                self.link_payee(grant, new.payer, new.payee(), None, deadline).await?;
                let refusal = self.check_shop(grant, &new, deadline).await.err();
                stopped.extend(refusal.map(|why| (place, why)));
            }
        }
        self.link_named_owners(grant, borrowers, deadline).await?;
        Ok(stopped)
    }
}

fn with_activity(posted: v1::Posted, line: &LineId) -> Response<v1::Posted> {
    let resource = line.activity_name(posted.transfer.trim_start_matches("transfers/"));
    Response::new(v1::Posted { resource, ..posted })
}

#[tonic::async_trait]
impl Credit for Api {
    async fn open_credit_line(
        &self,
        call: Request<v1::OpenCreditLineRequest>,
    ) -> Reply<v1::Posted> {
        let ((grant, caller), asked) = (self.authorize_lender(&call)?, call.get_ref());
        let account = named_account("account", &asked.account, grant.context()).map_err(refused)?;
        let resource = LineId::new(account, &asked.product).to_string();
        let intent = grant.read(asked).map_err(refused)?;
        self.link_owners(&grant, vec![account], caller.deadline).await?;
        Ok(Response::new(v1::Posted { resource, ..self.writer.write(Ok(intent), caller).await? }))
    }

    async fn set_credit_limit(
        &self,
        call: Request<v1::SetCreditLimitRequest>,
    ) -> Reply<v1::Posted> {
        self.decide(call).await
    }

    async fn set_credit_frozen(
        &self,
        call: Request<v1::SetCreditFrozenRequest>,
    ) -> Reply<v1::Posted> {
        self.decide(call).await
    }

    async fn set_credit_autopay(
        &self,
        call: Request<v1::SetCreditAutopayRequest>,
    ) -> Reply<v1::Posted> {
        let asked = call.get_ref();
        let (posted, _) = self.change_line(&call, &asked.name, &asked.password).await?;
        Ok(Response::new(posted))
    }

    async fn close_credit_line(
        &self,
        call: Request<v1::CloseCreditLineRequest>,
    ) -> Reply<v1::Posted> {
        let asked = call.get_ref();
        let (posted, _) = self.change_line(&call, &asked.name, &asked.password).await?;
        Ok(Response::new(posted))
    }

    async fn pay_with_credit(&self, call: Request<v1::PayWithCreditRequest>) -> Reply<v1::Posted> {
        let ((grant, caller), asked) = (self.authorize_write(&call)?, call.get_ref());
        let line = LineId::read(&asked.name, grant.context()).map_err(refused)?;
        let mut new = credit::new_purchase(asked, grant.context(), self.tariff).map_err(refused)?;
        new.order.pay = grant.allow(new.order.pay).map_err(refused)?;
        self.check_shop(&grant, &new, caller.deadline).await?;
        let make = new.order.make.as_ref();
        self.link_payee(&grant, line.account, new.payee(), make, caller.deadline).await?;
        let posted = self.make_payment(&grant, &asked.idempotency_key, new, caller).await?;
        Ok(with_activity(posted, &line))
    }

    async fn draw_credit(&self, call: Request<v1::DrawCreditRequest>) -> Reply<v1::Posted> {
        self.start_activity(&call, &call.get_ref().name).await
    }

    async fn cancel_credit_draw(
        &self,
        call: Request<v1::CancelCreditDrawRequest>,
    ) -> Reply<v1::Posted> {
        self.start_activity(&call, &call.get_ref().name).await
    }

    async fn repay_credit(&self, call: Request<v1::RepayCreditRequest>) -> Reply<v1::Posted> {
        let (grant, caller) = self.authorize_lender_or_tenant(&call)?;
        self.repay_line(&grant, call.get_ref(), caller).await
    }

    async fn bounce_credit_repayment(
        &self,
        call: Request<v1::BounceCreditRepaymentRequest>,
    ) -> Reply<v1::Posted> {
        self.decide(call).await
    }

    async fn convert_credit(&self, call: Request<v1::ConvertCreditRequest>) -> Reply<v1::Posted> {
        let asked = call.get_ref();
        let (posted, line) = self.change_line(&call, &asked.name, &asked.password).await?;
        Ok(with_activity(posted, &line))
    }

    async fn settle_credit_plan(
        &self,
        call: Request<v1::SettleCreditPlanRequest>,
    ) -> Reply<v1::Posted> {
        let (grant, caller) = self.authorize_lender_or_tenant(&call)?;
        self.repay_line(&grant, call.get_ref(), caller).await
    }

    async fn prepay_credit_plan(
        &self,
        call: Request<v1::PrepayCreditPlanRequest>,
    ) -> Reply<v1::Posted> {
        let (grant, caller) = self.authorize_lender_or_tenant(&call)?;
        self.check_prepayment(&grant, call.get_ref(), caller.deadline).await?;
        self.repay_line(&grant, call.get_ref(), caller).await
    }

    async fn restructure_credit(
        &self,
        call: Request<v1::RestructureCreditRequest>,
    ) -> Reply<v1::Posted> {
        self.start_activity(&call, &call.get_ref().name).await
    }

    async fn accelerate_credit(
        &self,
        call: Request<v1::AccelerateCreditRequest>,
    ) -> Reply<v1::Posted> {
        self.decide(call).await
    }

    async fn write_off_credit(
        &self,
        call: Request<v1::WriteOffCreditRequest>,
    ) -> Reply<v1::Posted> {
        self.decide(call).await
    }

    async fn submit_credit_batch(
        &self,
        mut call: Request<v1::SubmitCreditBatchRequest>,
    ) -> Reply<v1::SubmitCreditBatchResponse> {
        let grant = self.authorize_lending_batch(&call)?;
        let caller = self.caller(&grant, &call);
        let unknown = UnknownItems::take(&mut call, |batch| &mut batch.operations);
        let operations = call.into_inner().operations;
        check_batch(operations.len()).map_err(refused)?;
        let deadline = caller.deadline;
        let stopped = self.prepare_batch(&grant, &operations, deadline).await?;
        let awaited = operations.iter().map(|it| repayments::awaited_line(&grant, it)).collect();
        let mut requests: Vec<_> = read_all(&grant, operations).collect();
        for (place, why) in stopped {
            if let Some(request) = requests.get_mut(place).filter(|it| it.is_ok()) {
                *request = Err(why.into());
            }
        }
        self.writer.guard_batch(&mut requests, &caller).await;
        let mut outcomes = self.writer.write_batch(requests, None, caller).await?;
        self.await_cards(&grant, awaited, &mut outcomes, deadline).await;
        unknown.explain(&mut outcomes);
        Ok(Response::new(v1::SubmitCreditBatchResponse { outcomes }))
    }

    async fn get_credit_line(
        &self,
        call: Request<v1::GetCreditLineRequest>,
    ) -> Reply<v1::CreditLine> {
        Ok(Response::new(Reader::new(self, &call)?.named(&call.get_ref().name).await?.line()))
    }

    async fn get_credit_quote(
        &self,
        call: Request<v1::GetCreditQuoteRequest>,
    ) -> Reply<v1::CreditQuote> {
        let reader = Reader::new(self, &call)?;
        let quoted = Quoted::read(call.get_ref(), reader.context()).map_err(refused)?;
        let line = if quoted.is_application() {
            reader.offered(&quoted.line).await?
        } else {
            reader.line(&quoted.line).await?
        };
        quoted.on(line).map(Response::new).map_err(|why| status::rejection(&why, false))
    }

    async fn get_credit_debts(
        &self,
        call: Request<v1::GetCreditDebtsRequest>,
    ) -> Reply<v1::CreditDebts> {
        Reader::new(self, &call)?.debts(&call.get_ref().account).await.map(Response::new)
    }

    async fn get_credit_plan(
        &self,
        call: Request<v1::GetCreditPlanRequest>,
    ) -> Reply<v1::CreditPlan> {
        Reader::new(self, &call)?.plan(&call.get_ref().name).await.map(Response::new)
    }

    async fn get_credit_activity(
        &self,
        call: Request<v1::GetCreditActivityRequest>,
    ) -> Reply<v1::CreditActivity> {
        Reader::new(self, &call)?.activity(&call.get_ref().name).await.map(Response::new)
    }

    async fn get_instalment_quote(
        &self,
        call: Request<v1::GetInstalmentQuoteRequest>,
    ) -> Reply<v1::InstalmentSchedule> {
        let (_, caller) = self.authorize_read(&call)?;
        let today = BusinessDate::at(self.now(caller.deadline).await?);
        credit::instalment_quote(call.get_ref(), today).map(Response::new).map_err(refused)
    }

    async fn list_credit_lines(
        &self,
        call: Request<v1::ListCreditLinesRequest>,
    ) -> Reply<v1::ListCreditLinesResponse> {
        let Page { rows: lines, next_page_token, .. } =
            Reader::new(self, &call)?.lines(call.get_ref()).await?;
        Ok(Response::new(v1::ListCreditLinesResponse { lines, next_page_token }))
    }

    async fn list_credit_bills(
        &self,
        call: Request<v1::ListCreditBillsRequest>,
    ) -> Reply<v1::ListCreditBillsResponse> {
        let Page { rows: bills, next_page_token, .. } =
            Reader::new(self, &call)?.bills(call.get_ref()).await?;
        Ok(Response::new(v1::ListCreditBillsResponse { bills, next_page_token }))
    }

    async fn list_credit_activities(
        &self,
        call: Request<v1::ListCreditActivitiesRequest>,
    ) -> Reply<v1::ListCreditActivitiesResponse> {
        let (reader, asked) = (Reader::new(self, &call)?, call.get_ref());
        let (line, query) = (reader.named(&asked.name).await?, asked.query.as_ref());
        let Page { rows: activities, next_page_token, .. } =
            reader.page(&line, History::Activities, query, LineView::recorded_activity).await?;
        Ok(Response::new(v1::ListCreditActivitiesResponse { activities, next_page_token }))
    }

    async fn list_credit_marks(
        &self,
        call: Request<v1::ListCreditMarksRequest>,
    ) -> Reply<v1::ListCreditMarksResponse> {
        let (reader, asked) = (Reader::new(self, &call)?, call.get_ref());
        let (line, query) = (reader.named(&asked.name).await?, asked.query.as_ref());
        let amendments = reader.amendments(&line).await?;
        let row = |line: &LineView, child: &_| line.amended_mark(child, &amendments);
        let Page { rows: marks, next_page_token, .. } =
            reader.page(&line, History::Marks, query, row).await?;
        Ok(Response::new(v1::ListCreditMarksResponse { marks, next_page_token }))
    }

    async fn amend_credit_mark(
        &self,
        call: Request<v1::AmendCreditMarkRequest>,
    ) -> Reply<v1::Posted> {
        let (grant, caller) = self.authorize_lender(&call)?;
        let intent = grant.read(call.get_ref()).map_err(refused)?;
        let reader = Reader::of(self, grant, caller.deadline.into());
        reader.check_amendable(&call.get_ref().name).await?;
        respond(self.writer.write(Ok(intent), caller).await)
    }

    async fn export_credit_reports(
        &self,
        call: Request<v1::ExportCreditReportsRequest>,
    ) -> Reply<v1::ExportCreditReportsResponse> {
        let reader = Reader::new(self, &call)?;
        reader.reports(call.into_inner().query.unwrap_or_default()).await.map(Response::new)
    }
}
