//! The `CreditServicing` service.

use ledger::Feature;
use products::credit::order::History;
use tonic::{Request, Response, Status};
use wire::convert::credit::{LineId, LineView, PurchaseRefund};
use wire::lists::Page;
use wire::proto::v1;
use wire::proto::v1::credit_servicing_server::CreditServicing;

use super::reads::Reader;
use super::{Reply, with_activity};
use crate::api::{Api, refused, respond};
use crate::services::omissions::check_amount_or_all;

impl Api {
    /// Checks that the cluster's level has this kind of correction, and that a waiver says how much.
    pub(super) async fn require_correction(
        &self,
        asked: &v1::CorrectCreditRequest,
        deadline: runtime::Instant,
    ) -> Result<(), Status> {
        use v1::CreditCorrection::{CreditIncludingPaid, Waiver, WaiverIncludingPaid};
        if asked.kind() == Waiver || asked.all {
            check_amount_or_all("amount", asked.amount.is_some(), asked.all)?;
        }
        if matches!(asked.kind(), WaiverIncludingPaid | CreditIncludingPaid) {
            self.reads.require(Feature::GuardedCorrections, deadline).await?;
        }
        Ok(())
    }
}

#[tonic::async_trait]
impl CreditServicing for Api {
    async fn pay_off_credit(&self, call: Request<v1::PayOffCreditRequest>) -> Reply<v1::Posted> {
        let (grant, caller) = self.authorize_lender_or_tenant(&call)?;
        self.repay_line(&grant, call.get_ref(), caller).await
    }

    async fn dispute_credit_purchase(
        &self,
        call: Request<v1::DisputeCreditPurchaseRequest>,
    ) -> Reply<v1::Posted> {
        self.one(call).await
    }

    async fn decide_credit_dispute(
        &self,
        call: Request<v1::DecideCreditDisputeRequest>,
    ) -> Reply<v1::Posted> {
        self.decide(call).await
    }

    async fn request_credit_restructuring(
        &self,
        call: Request<v1::RequestCreditRestructuringRequest>,
    ) -> Reply<v1::Posted> {
        let ((grant, caller), asked) = (self.authorize_lender_or_tenant(&call)?, call.get_ref());
        let intent = grant.read(asked).map_err(refused)?;
        let line = LineId::read(&asked.name, grant.context()).map_err(refused)?;
        respond(
            self.write_with_consent(&grant, intent, line.account, &asked.password, caller).await,
        )
    }

    async fn refuse_credit_restructuring(
        &self,
        call: Request<v1::RefuseCreditRestructuringRequest>,
    ) -> Reply<v1::Posted> {
        self.decide(call).await
    }

    async fn correct_credit(&self, call: Request<v1::CorrectCreditRequest>) -> Reply<v1::Posted> {
        let ((grant, caller), asked) = (self.authorize_lender(&call)?, call.get_ref());
        let line = LineId::read(&asked.name, grant.context()).map_err(refused)?;
        self.require_correction(asked, caller.deadline).await?;
        Ok(with_activity(self.writer.write(grant.read(asked), caller).await?, &line))
    }

    async fn set_credit_terms(
        &self,
        call: Request<v1::SetCreditTermsRequest>,
    ) -> Reply<v1::Posted> {
        self.decide(call).await
    }

    async fn refund_credit_purchase(
        &self,
        call: Request<v1::RefundCreditPurchaseRequest>,
    ) -> Reply<v1::Posted> {
        let (grant, caller) = self.authorize_write(&call)?;
        let refund = PurchaseRefund::read(call.get_ref(), grant.context()).map_err(refused)?;
        check_amount_or_all("amount", call.get_ref().amount.is_some(), call.get_ref().all)?;
        let transfers = self.reads.transfers(grant.tenant, caller.deadline);
        let (view, mut paying) = transfers.arrived(refund.transfer).await?;
        // At level 2, a payment to another shard did not record its line.
        if paying.is_none() && refund.line.is_some() {
            let reader = Reader::of(self, grant.clone(), caller.deadline.into());
            reader.activity(&call.get_ref().transfer).await?;
            paying = refund.line;
        }
        let commands = refund.commands(&view, paying, grant.context()).map_err(refused)?;
        respond(self.writer.make_and_pay(commands, caller).await)
    }

    async fn get_credit_bill(
        &self,
        call: Request<v1::GetCreditBillRequest>,
    ) -> Reply<v1::ItemizedCreditBill> {
        Reader::new(self, &call)?.bill(&call.get_ref().name).await.map(Response::new)
    }

    async fn list_credit_cases(
        &self,
        call: Request<v1::ListCreditCasesRequest>,
    ) -> Reply<v1::ListCreditCasesResponse> {
        let (reader, asked) = (Reader::new(self, &call)?, call.get_ref());
        let (line, query) = (reader.named(&asked.name).await?, asked.query.as_ref());
        let Page { rows: cases, next_page_token, .. } =
            reader.page(&line, History::Cases, query, LineView::case).await?;
        Ok(Response::new(v1::ListCreditCasesResponse { cases, next_page_token }))
    }
}
