//! Requests that change a credit line.

use std::borrow::Borrow;
use std::fmt::Display;

use wire::convert::{CardId, ChargeId, account_name, charge_name};
use wire::proto::v1::credit_operation::Request;
use wire::proto::v1::{self, QuotedOperation as Quoted};

use super::{Instalments, LineId};
use crate::Money;
use crate::key::invented_key;

/// A change to a credit line. It holds its idempotency key, so resending it is safe.
/// Without a `card`, money comes from the wallet or goes to it.
#[derive(Clone, Debug, PartialEq)]
#[must_use]
pub struct CreditRequest(pub(super) Request);

impl CreditRequest {
    /// Opens a line for an approved application. Lender only.
    pub fn open(line: impl Borrow<LineId>, limit: Money, bill_day: u8, decision_id: &str) -> Self {
        Self(Request::Open(v1::OpenCreditLineRequest {
            idempotency_key: invented_key(),
            account: account_name(line.borrow().account),
            product: line.borrow().product.clone(),
            limit: Some(limit.into()),
            bill_day: bill_day.into(),
            decision_id: decision_id.to_owned(),
        }))
    }

    /// Sets the limit. Lender only.
    pub fn set_limit(line: impl Borrow<LineId>, limit: Money, decision_id: &str) -> Self {
        Self(Request::SetLimit(v1::SetCreditLimitRequest {
            idempotency_key: invented_key(),
            name: line.borrow().to_string(),
            limit: Some(limit.into()),
            decision_id: decision_id.to_owned(),
        }))
    }

    /// Freezes or unfreezes the line. Lender only.
    pub fn set_frozen(line: impl Borrow<LineId>, is_frozen: bool) -> Self {
        Self(Request::SetFrozen(v1::SetCreditFrozenRequest {
            idempotency_key: invented_key(),
            name: line.borrow().to_string(),
            is_frozen: Some(is_frozen),
        }))
    }

    /// Sets what is collected on each due date.
    pub fn autopay(
        line: impl Borrow<LineId>,
        autopay: v1::CreditAutopay,
        card: Option<CardId>,
    ) -> Self {
        Self(Request::SetAutopay(v1::SetCreditAutopayRequest {
            idempotency_key: invented_key(),
            name: line.borrow().to_string(),
            autopay: autopay.into(),
            card: card_id(card),
            password: String::new(),
        }))
    }

    /// Closes the line. Its debt stays payable.
    pub fn close(line: impl Borrow<LineId>) -> Self {
        Self(Request::Close(v1::CloseCreditLineRequest {
            idempotency_key: invented_key(),
            name: line.borrow().to_string(),
            password: String::new(),
        }))
    }

    /// Pays a charge, a merchant's account or a scanned `paycore:` code.
    pub fn pay(
        line: impl Borrow<LineId>,
        payee: impl Display,
        amount: Money,
        plan: Option<Instalments>,
    ) -> Self {
        Self(Request::Pay(v1::PayWithCreditRequest {
            idempotency_key: invented_key(),
            name: line.borrow().to_string(),
            payee: payee.to_string(),
            amount: Some(amount.into()),
            instalments: plan.map(Into::into),
            ..Default::default()
        }))
    }

    /// Draws cash, or takes a loan if a plan is given.
    pub fn draw(
        line: impl Borrow<LineId>,
        amount: Money,
        card: Option<CardId>,
        plan: Option<Instalments>,
    ) -> Self {
        Self(Request::Draw(v1::DrawCreditRequest {
            idempotency_key: invented_key(),
            name: line.borrow().to_string(),
            amount: Some(amount.into()),
            card: card_id(card),
            instalments: plan.map(Into::into),
        }))
    }

    /// Returns cash that was drawn today.
    pub fn cancel_draw(line: impl Borrow<LineId>, amount: Money) -> Self {
        Self(Request::CancelDraw(v1::CancelCreditDrawRequest {
            idempotency_key: invented_key(),
            name: line.borrow().to_string(),
            amount: Some(amount.into()),
            ..Default::default()
        }))
    }

    /// Returns a loan that was made today.
    pub fn cancel_loan(line: impl Borrow<LineId>, plan: u32) -> Self {
        Self(Request::CancelDraw(v1::CancelCreditDrawRequest {
            idempotency_key: invented_key(),
            name: line.borrow().to_string(),
            plan,
            ..Default::default()
        }))
    }

    /// Repays debt, the oldest bill first.
    pub fn repay(line: impl Borrow<LineId>, amount: Money, card: Option<CardId>) -> Self {
        Self(Request::Repay(v1::RepayCreditRequest {
            idempotency_key: invented_key(),
            name: line.borrow().to_string(),
            amount: Some(amount.into()),
            card: card_id(card),
            ..Default::default()
        }))
    }

    /// Undoes the card repayment with this activity id. Lender only.
    pub fn bounce(line: impl Borrow<LineId>, activity: impl Display) -> Self {
        Self(Request::Bounce(v1::BounceCreditRepaymentRequest {
            idempotency_key: invented_key(),
            name: line.borrow().activity_name(activity),
        }))
    }

    /// Turns the current bill into a plan.
    pub fn convert_bill(line: impl Borrow<LineId>, plan: Instalments) -> Self {
        Self(Request::Convert(v1::ConvertCreditRequest {
            idempotency_key: invented_key(),
            name: line.borrow().to_string(),
            instalments: Some(plan.into()),
            ..Default::default()
        }))
    }

    /// Turns unbilled purchases into a plan. Refunds of the charge will reduce it.
    pub fn convert_purchase(
        line: impl Borrow<LineId>,
        amount: Money,
        charge: Option<ChargeId>,
        plan: Instalments,
    ) -> Self {
        Self(Request::Convert(v1::ConvertCreditRequest {
            idempotency_key: invented_key(),
            name: line.borrow().to_string(),
            amount: Some(amount.into()),
            charge: charge.map(charge_name).unwrap_or_default(),
            password: String::new(),
            instalments: Some(plan.into()),
        }))
    }

    /// Pays off a plan, for no more than the quoted price if one is given.
    pub fn settle(
        line: impl Borrow<LineId>,
        plan: u32,
        card: Option<CardId>,
        quoted: Option<Money>,
    ) -> Self {
        Self(Request::Settle(v1::SettleCreditPlanRequest {
            idempotency_key: invented_key(),
            name: line.borrow().plan_name(plan),
            card: card_id(card),
            quoted: quoted.map(Into::into),
            no_wait: false,
        }))
    }

    /// Repays part of a plan's principal, which shortens the plan.
    pub fn prepay(
        line: impl Borrow<LineId>,
        plan: u32,
        amount: Money,
        card: Option<CardId>,
    ) -> Self {
        Self(Request::Prepay(v1::PrepayCreditPlanRequest {
            idempotency_key: invented_key(),
            name: line.borrow().plan_name(plan),
            amount: Some(amount.into()),
            card: card_id(card),
            ..Default::default()
        }))
    }

    /// Turns all overdue principal into a plan, and waives penalties. If the borrower has asked for
    /// restructuring, it takes all principal. Lender only.
    pub fn restructure(
        line: impl Borrow<LineId>,
        plan: Instalments,
        waiver: Option<Money>,
    ) -> Self {
        Self(Request::Restructure(v1::RestructureCreditRequest {
            idempotency_key: invented_key(),
            name: line.borrow().to_string(),
            instalments: Some(plan.into()),
            waiver: waiver.map(Into::into),
        }))
    }

    /// Makes the unbilled principal of every plan overdue. Lender only.
    pub fn accelerate(line: impl Borrow<LineId>) -> Self {
        Self(Request::Accelerate(v1::AccelerateCreditRequest {
            idempotency_key: invented_key(),
            name: line.borrow().to_string(),
        }))
    }

    /// Writes off all debt, and closes the line. Lender only.
    pub fn write_off(line: impl Borrow<LineId>) -> Self {
        Self(Request::WriteOff(v1::WriteOffCreditRequest {
            idempotency_key: invented_key(),
            name: line.borrow().to_string(),
        }))
    }

    /// Marks a purchase as confirmed by the payer, which raises the limit for codes.
    pub fn confirmed(mut self) -> Self {
        if let Request::Pay(request) = &mut self.0 {
            request.is_confirmed = true;
        }
        self
    }

    /// Makes a repayment pay the debt with the highest rate first.
    pub fn dearest_first(mut self) -> Self {
        if let Request::Repay(request) = &mut self.0 {
            request.dearest_first = true;
        }
        self
    }

    /// Makes a prepayment lower the plan's payment, instead of shortening it.
    pub fn lower_payment(mut self) -> Self {
        if let Request::Prepay(request) = &mut self.0 {
            request.lower_payment = true;
        }
        self
    }

    /// Refuses a prepayment above this quoted price. A product that charges for repaying early needs it.
    pub fn at_most(mut self, quoted: Option<Money>) -> Self {
        if let Request::Prepay(request) = &mut self.0 {
            request.quoted = quoted.map(Into::into);
        }
        self
    }

    /// With `true`, a repayment by card succeeds as soon as the bank is asked, and not once it has paid.
    pub const fn no_wait(mut self, skips_wait: bool) -> Self {
        if let Request::Repay(v1::RepayCreditRequest { no_wait, .. })
        | Request::Settle(v1::SettleCreditPlanRequest { no_wait, .. })
        | Request::Prepay(v1::PrepayCreditPlanRequest { no_wait, .. })
        | Request::PayOff(v1::PayOffCreditRequest { no_wait, .. }) = &mut self.0
        {
            *no_wait = skips_wait;
        }
        self
    }

    /// Sets the idempotency key: 1 to 255 bytes, preferably a UUIDv7.
    pub fn with_key(mut self, key: impl Into<String>) -> Self {
        let field = match &mut self.0 {
            Request::Open(it) => &mut it.idempotency_key,
            Request::SetLimit(it) => &mut it.idempotency_key,
            Request::SetFrozen(it) => &mut it.idempotency_key,
            Request::SetAutopay(it) => &mut it.idempotency_key,
            Request::Close(it) => &mut it.idempotency_key,
            Request::Pay(it) => &mut it.idempotency_key,
            Request::Draw(it) => &mut it.idempotency_key,
            Request::CancelDraw(it) => &mut it.idempotency_key,
            Request::Repay(it) => &mut it.idempotency_key,
            Request::Bounce(it) => &mut it.idempotency_key,
            Request::Convert(it) => &mut it.idempotency_key,
            Request::Settle(it) => &mut it.idempotency_key,
            Request::Prepay(it) => &mut it.idempotency_key,
            Request::Restructure(it) => &mut it.idempotency_key,
            Request::Accelerate(it) => &mut it.idempotency_key,
            Request::WriteOff(it) => &mut it.idempotency_key,
            Request::PayOff(it) => &mut it.idempotency_key,
            Request::Dispute(it) => &mut it.idempotency_key,
            Request::DecideDispute(it) => &mut it.idempotency_key,
            Request::RequestRestructuring(it) => &mut it.idempotency_key,
            Request::RefuseRestructuring(it) => &mut it.idempotency_key,
            Request::Correct(it) => &mut it.idempotency_key,
            Request::SetTerms(it) => &mut it.idempotency_key,
        };
        *field = key.into();
        self
    }

    pub(super) fn message(&self) -> Request {
        self.0.clone()
    }

    /// The message with a payment password, if it has a field for one.
    pub(super) fn message_with(&self, given: String) -> Request {
        let mut message = self.message();
        if let Request::SetAutopay(v1::SetCreditAutopayRequest { password, .. })
        | Request::Close(v1::CloseCreditLineRequest { password, .. })
        | Request::RequestRestructuring(v1::RequestCreditRestructuringRequest {
            password,
            ..
        })
        | Request::Convert(v1::ConvertCreditRequest { password, .. }) = &mut message
        {
            *password = given;
        }
        message
    }

    /// The request for its quote. The gateway refuses one that names no operation.
    pub(super) fn quote(&self) -> v1::GetCreditQuoteRequest {
        let (operation, name, money, instalments) = match self.message() {
            Request::Pay(it) => (Quoted::Pay, it.name, it.amount, it.instalments),
            Request::Draw(it) => (Quoted::Draw, it.name, it.amount, it.instalments),
            Request::Repay(it) => (Quoted::Repay, it.name, it.amount, None),
            Request::Convert(it) => (Quoted::Convert, it.name, it.amount, it.instalments),
            Request::Settle(it) => (Quoted::Settle, it.name, None, None),
            Request::Prepay(it) => (Quoted::Prepay, it.name, it.amount, None),
            Request::Restructure(it) => (Quoted::Restructure, it.name, it.waiver, it.instalments),
            Request::PayOff(it) => (Quoted::PayOff, it.name, None, None),
            _ => return v1::GetCreditQuoteRequest::default(),
        };
        let (line, plan) = name.rsplit_once("/plans/").unwrap_or((&name, ""));
        v1::GetCreditQuoteRequest {
            name: line.to_owned(),
            operation: operation.into(),
            amount_minor: money.as_ref().map(|money| money.units_minor),
            currency_code: money.unwrap_or_default().currency_code,
            instalments,
            plan: plan.parse().unwrap_or(0),
            dearest_first: matches!(&self.0, Request::Repay(it) if it.dearest_first),
            lower_payment: matches!(&self.0, Request::Prepay(it) if it.lower_payment),
        }
    }
}

pub(super) fn card_id(card: Option<CardId>) -> String {
    card.map(|card| card.to_string()).unwrap_or_default()
}
