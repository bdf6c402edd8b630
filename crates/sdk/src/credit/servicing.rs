//! The requests and calls of the `CreditServicing` service.

use std::borrow::Borrow;
use std::fmt::Display;

use ledger::TransferId;
use wire::convert::{CardId, transfer_name};
use wire::proto::v1::credit_operation::Request;
use wire::proto::v1::{self, CreditCorrection};

use super::request::card_id;
use super::{CreditRequest, LineId};
use crate::call::Call;
use crate::key::invented_key;
use crate::{Client, Error, ListPage, ListQuery, Money, Posted};

impl CreditRequest {
    /// Repays everything, plans included, for no more than the quoted price if one is given.
    pub fn pay_off(line: impl Borrow<LineId>, card: Option<CardId>, quoted: Option<Money>) -> Self {
        Self(Request::PayOff(v1::PayOffCreditRequest {
            idempotency_key: invented_key(),
            name: line.borrow().to_string(),
            card: card_id(card),
            quoted: quoted.map(Into::into),
            no_wait: false,
        }))
    }

    /// Disputes the purchase with this activity id. Without an amount, it disputes all that has not
    /// been refunded.
    pub fn dispute(
        line: impl Borrow<LineId>,
        purchase: impl Display,
        amount: Option<Money>,
        reason: &str,
    ) -> Self {
        Self(Request::Dispute(v1::DisputeCreditPurchaseRequest {
            idempotency_key: invented_key(),
            name: line.borrow().activity_name(purchase),
            amount: amount.map(Into::into),
            reason: reason.to_owned(),
        }))
    }

    /// Upholds or rejects the dispute of a purchase. Lender only.
    pub fn decide_dispute(
        line: impl Borrow<LineId>,
        purchase: impl Display,
        is_upheld: bool,
        reason: &str,
    ) -> Self {
        Self(Request::DecideDispute(v1::DecideCreditDisputeRequest {
            idempotency_key: invented_key(),
            name: line.borrow().activity_name(purchase),
            is_upheld: Some(is_upheld),
            reason: reason.to_owned(),
        }))
    }

    /// Asks the lender to restructure all debt. [`Self::restructure`] grants it.
    pub fn request_restructuring(line: impl Borrow<LineId>, periods: u16, reason: &str) -> Self {
        Self(Request::RequestRestructuring(v1::RequestCreditRestructuringRequest {
            idempotency_key: invented_key(),
            name: line.borrow().to_string(),
            periods: periods.into(),
            cost_max_minor: None,
            password: String::new(),
            reason: reason.to_owned(),
        }))
    }

    /// Refuses the open request for restructuring. Lender only.
    pub fn refuse_restructuring(line: impl Borrow<LineId>, reason: &str) -> Self {
        Self(Request::RefuseRestructuring(v1::RefuseCreditRestructuringRequest {
            idempotency_key: invented_key(),
            name: line.borrow().to_string(),
            reason: reason.to_owned(),
        }))
    }

    /// Waives this much of the unpaid penalties, fees and interest, or all of them. Lender only.
    pub fn waive(line: impl Borrow<LineId>, amount: Option<Money>, reason: &str) -> Self {
        Self::correct(line.borrow(), CreditCorrection::Waiver, amount, reason)
    }

    /// Forgives this much of the debt. Lender only.
    pub fn give_credit(line: impl Borrow<LineId>, amount: Money, reason: &str) -> Self {
        Self::correct(line.borrow(), CreditCorrection::Credit, Some(amount), reason)
    }

    /// As [`Self::waive`], but what exceeds the unpaid charges returns paid ones to the wallet. Lender only.
    pub fn waive_including_paid(line: impl Borrow<LineId>, amount: Money, reason: &str) -> Self {
        Self::correct(line.borrow(), CreditCorrection::WaiverIncludingPaid, Some(amount), reason)
    }

    /// As [`Self::give_credit`], but what exceeds the debt returns repayments to the wallet. Lender only.
    pub fn give_credit_including_paid(
        line: impl Borrow<LineId>,
        amount: Money,
        reason: &str,
    ) -> Self {
        Self::correct(line.borrow(), CreditCorrection::CreditIncludingPaid, Some(amount), reason)
    }

    /// Closes the line, and forgives all but the agreed amount. Lender only.
    pub fn settle_for_less(line: impl Borrow<LineId>, agreed: Money, reason: &str) -> Self {
        Self::correct(line.borrow(), CreditCorrection::Settlement, Some(agreed), reason)
    }

    /// Closes the line, and writes off all debt with no claim on the borrower. Lender only.
    pub fn write_off_fraud(line: impl Borrow<LineId>, reason: &str) -> Self {
        Self::correct(line.borrow(), CreditCorrection::Fraud, None, reason)
    }

    fn correct(line: &LineId, kind: CreditCorrection, amount: Option<Money>, reason: &str) -> Self {
        Self(Request::Correct(v1::CorrectCreditRequest {
            idempotency_key: invented_key(),
            name: line.to_string(),
            kind: kind.into(),
            all: kind == CreditCorrection::Waiver && amount.is_none(),
            amount: amount.map(Into::into),
            reason: reason.to_owned(),
        }))
    }

    /// Sets the daily interest of new borrowing, in parts per million. Lender only.
    pub fn set_rate(line: impl Borrow<LineId>, daily_ppm: u32, reason: &str) -> Self {
        Self::set_terms(line.borrow(), Some(daily_ppm), None, reason)
    }

    /// Sets the billing day. Lender only.
    pub fn set_bill_day(line: impl Borrow<LineId>, day: u8, reason: &str) -> Self {
        Self::set_terms(line.borrow(), None, Some(day.into()), reason)
    }

    fn set_terms(line: &LineId, ppm: Option<u32>, bill_day: Option<u32>, reason: &str) -> Self {
        Self(Request::SetTerms(v1::SetCreditTermsRequest {
            idempotency_key: invented_key(),
            name: line.to_string(),
            daily_interest_ppm: ppm,
            bill_day,
            reason: reason.to_owned(),
        }))
    }
}

/// A merchant's refund of a purchase that a line paid straight to its account. It holds its
/// idempotency key, so resending it is safe.
#[derive(Clone, Debug, PartialEq)]
#[must_use]
pub struct PurchaseRefund(v1::RefundCreditPurchaseRequest);

impl PurchaseRefund {
    /// Refunds this much of the purchase that a transfer paid, or all that is left.
    pub fn new(purchase: TransferId, amount: Option<Money>) -> Self {
        Self(v1::RefundCreditPurchaseRequest {
            idempotency_key: invented_key(),
            transfer: transfer_name(purchase),
            all: amount.is_none(),
            amount: amount.map(Into::into),
        })
    }

    /// Sets the idempotency key: 1 to 255 bytes, preferably a UUIDv7.
    pub fn with_key(mut self, key: impl Into<String>) -> Self {
        self.0.idempotency_key = key.into();
        self
    }
}

impl Client {
    /// Refunds a purchase without a charge. Retries like [`Client::send`].
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn refund_credit_purchase(&self, refund: &PurchaseRefund) -> Result<Posted, Error> {
        self.write(Call::of(&refund.0)).await
    }

    /// Reads a bill with its items.
    pub async fn credit_bill(
        &self,
        line: impl Borrow<LineId>,
        number: u32,
    ) -> Result<v1::ItemizedCreditBill, Error> {
        let request = v1::GetCreditBillRequest { name: line.borrow().bill_name(number) };
        self.read(request).await
    }

    /// Reads a page of a line's disputes, requests and corrections.
    pub async fn credit_cases(
        &self,
        line: impl Borrow<LineId>,
        query: &ListQuery,
    ) -> Result<ListPage<v1::CreditCase>, Error> {
        let (name, query) = (line.borrow().to_string(), Some(query.to_proto()));
        let page = self.read(v1::ListCreditCasesRequest { name, query }).await?;
        Ok(ListPage::new(page.cases, page.next_page_token))
    }
}
