//! Quotes and previews.

use ledger::{Amount, Currency, Rejection};
use products::credit::line::{
    Account, Event, Financed, Funds, Operation, PlanRequest, Record, Spending,
};
use products::credit::order::Instalments;

use super::instalments::{required, schedule};
use super::requests::{allocation, prepayment};
use super::{LineId, LineView};
use crate::convert::fields::Fields;
use crate::convert::{Refusal, TenantContext, invalid, timestamp};
use crate::proto::v1::{self, QuotedOperation as Kind};

/// A valid request for a quote.
#[derive(Clone, Debug)]
pub struct Quoted {
    pub line: LineId,
    kind: Kind,
    /// `None` for an application, which leaves the offered line as it is.
    operation: Option<Operation>,
    currency: Option<Currency>,
}

impl Quoted {
    /// Refuses fields that are invalid, or that do not apply to the operation.
    pub fn read(
        asked: &v1::GetCreditQuoteRequest,
        context: TenantContext<'_>,
    ) -> Result<Self, Refusal> {
        let (line, mut fields) = (LineId::read(&asked.name, context)?, Fields::of(context));
        let code = Some(&asked.currency_code).filter(|code| !code.is_empty());
        let currency = code.and_then(|code| fields.currency("currency_code", code));
        let operation = operation(&mut fields, asked);
        let kind = asked.operation();
        let is_complete = operation.is_some() || kind == Kind::Apply;
        fields.done(is_complete.then_some(Self { line, kind, operation, currency }))
    }

    /// Whether it is to be made on [`LineView::offered`].
    pub fn is_application(&self) -> bool {
        self.kind == Kind::Apply
    }

    /// What the operation would do to a line.
    ///
    /// # Errors
    /// The rejection that the line's rules would give.
    pub fn on(&self, mut view: LineView) -> Result<v1::CreditQuote, Rejection> {
        if self.currency.is_some_and(|currency| currency != view.currency) {
            return Err(Rejection::CurrencyMismatch);
        }
        let today = view.body.line.today();
        let expire_time = Some(timestamp(today.plus_days(1).start()));
        let Some(operation) = self.operation else {
            let (price, line) = (view.money(0), Some(view.line()));
            return Ok(v1::CreditQuote { price, line, expire_time, ..Default::default() });
        };
        if let (Kind::RequestRestructuring, Operation::StartPlan(plan)) = (self.kind, operation)
            && view.body.line.restructuring_request().is_none()
        {
            view.body.line = view.body.line.request_restructuring(plan.periods, "quote")?.line;
        }
        let outcome = view.body.line.apply(today, operation)?;
        let waived = Some(outcome.debited(Account::PenaltyIncome)).filter(|it| *it > 0);
        let fee = Some(view.body.withdrawal_fee(outcome.debited(Account::Wallet)));
        let mut quote = v1::CreditQuote {
            withdrawal_fee: fee.filter(|it| *it > 0).and_then(|it| view.money(it)),
            price: view.money(outcome.debited(Account::Wallet)),
            waived: waived.and_then(|it| view.money(it)),
            expire_time,
            ..Default::default()
        };
        for record in &outcome.records {
            if let Record::Schedule(number, periods) = record {
                let start = outcome.line.period_start(*number);
                let rate = outcome.line.annual_rate(*number, start, periods);
                quote.schedule = Some(schedule(periods, rate, view.currency));
            } else if let Record::Repaid(receipt) = record {
                quote.receipt = Some(view.receipt(receipt));
            }
        }
        for event in &outcome.events {
            if let Event::MerchantFee(fee) = event {
                quote.merchant_fee = view.money(*fee);
            }
        }
        view.body.line = outcome.line;
        Ok(v1::CreditQuote { line: Some(view.line()), ..quote })
    }
}

fn operation(fields: &mut Fields<'_>, asked: &v1::GetCreditQuoteRequest) -> Option<Operation> {
    let kind = asked.operation();
    let has_terms = asked.instalments.is_some_and(|it| it != v1::InstalmentTerms::default());
    let is_of_plan = matches!(kind, Kind::Settle | Kind::Prepay);
    for (field, is_stray) in [
        (
            "amount_minor",
            asked.amount_minor.is_some()
                && matches!(
                    kind,
                    Kind::Settle | Kind::PayOff | Kind::Apply | Kind::RequestRestructuring
                ),
        ),
        (
            "instalments.periods",
            has_terms && (is_of_plan || matches!(kind, Kind::Repay | Kind::PayOff | Kind::Apply)),
        ),
        ("plan", asked.plan != 0 && !is_of_plan),
        ("dearest_first", asked.dearest_first && kind != Kind::Repay),
        ("lower_payment", asked.lower_payment && kind != Kind::Prepay),
    ] {
        if is_stray {
            fields.wrong(field, "is not for this operation; omit it");
        }
    }
    if is_of_plan && asked.plan == 0 {
        fields.wrong("plan", "missing; send the plan's number");
    }
    if asked.amount_minor.is_none()
        && matches!(kind, Kind::Pay | Kind::Draw | Kind::Repay | Kind::Prepay)
    {
        fields.wrong("amount_minor", "missing; send the amount in minor units");
    }
    let amount =
        asked.amount_minor.and_then(|it| fields.amount("amount_minor", it)).map(Amount::minor);
    let mut plan = |financed| {
        let Instalments { periods, pricing } = required(fields, asked.instalments)?;
        Some(Operation::StartPlan(PlanRequest { financed, periods, pricing }))
    };
    let funds = Funds::Wallet;
    let spending = if kind == Kind::Pay { Spending::Purchase } else { Spending::Draw(funds) };
    match kind {
        Kind::Pay | Kind::Draw if has_terms => plan(Financed::New(spending, amount?, None)),
        Kind::Pay | Kind::Draw => Some(Operation::Spend(spending, amount?)),
        Kind::Repay => Some(Operation::Repay(funds, amount?, allocation(asked.dearest_first))),
        Kind::Convert => plan(amount.map_or(Financed::Bill, Financed::Unbilled)),
        Kind::Settle => Some(Operation::Settle(asked.plan, funds)),
        Kind::Prepay => {
            Some(Operation::Prepay(asked.plan, funds, amount?, prepayment(asked.lower_payment)))
        }
        Kind::Apply => None,
        Kind::Restructure | Kind::RequestRestructuring => {
            plan(Financed::Arrears(amount.unwrap_or(0)))
        }
        Kind::PayOff => Some(Operation::PayOff(funds)),
        Kind::Unspecified => {
            let expected = "pay, draw, repay, convert, settle, prepay, restructure, pay_off, \
                            request_restructuring or apply";
            fields.wrong("operation", invalid::choice(asked.operation, expected));
            None
        }
    }
}
