//! A line and its debts, as callers see them.

use std::cmp::Reverse;

use ledger::{Account, Currency, Directory, Order, OrderId, Rejection, Time};
use products::Rate;
use products::credit::line::{Autopay, Debt, LateCharge, OpenBill, Operation, Owed, Status};
use products::credit::order::Body;

use super::LineId;
use crate::convert::{card_name, counter_name, timestamp};
use crate::proto::v1::{self, CreditBillState, CreditDebtKind, CreditLineState};

pub(crate) const LINE_STATES: [(CreditLineState, Status); 5] = [
    (CreditLineState::Active, Status::Active),
    (CreditLineState::Suspended, Status::Suspended),
    (CreditLineState::Frozen, Status::Frozen),
    (CreditLineState::ClosedWithDebt, Status::ClosedWithDebt),
    (CreditLineState::Closed, Status::Closed),
];

/// A line that has been brought up to date for a reader.
#[derive(Clone, Debug)]
pub struct LineView {
    /// The order that holds the line and owns its history.
    pub order: OrderId,
    pub(super) id: LineId,
    pub(super) currency: Currency,
    pub(super) body: Body,
}

impl LineView {
    /// The line in an order, at a time and feature level. `spendable` is what a late autopay would find in the wallet.
    pub fn new(
        order: &Order,
        now: Time,
        spendable: u64,
        level: u32,
        restore: products::LastRestore,
    ) -> Option<Self> {
        let body = Body::as_of(order, now, spendable, level, restore)?;
        let id = LineId::new(body.account, &body.product);
        Some(Self { order: order.id, id, currency: order.currency, body })
    }

    /// As [`products::credit::line::Line::charges_for_settling`].
    #[must_use]
    pub fn charges_for_settling(&self, plan: Option<u32>) -> bool {
        self.body.line.charges_for_settling(plan)
    }

    /// What an operation would take from the wallet today. `None` if the line would reject it.
    #[must_use]
    pub fn price(&self, operation: Operation) -> Option<u64> {
        let outcome = self.body.line.apply(self.body.line.today(), operation).ok()?;
        Some(outcome.debited(products::credit::line::Account::Wallet))
    }

    /// See [`Body::offered`].
    pub fn offered(
        id: LineId,
        wallet: &Account,
        earlier: Option<&Self>,
        directory: &Directory,
        now: Time,
    ) -> Result<Self, Rejection> {
        let body = Body::offered(wallet, &id.product, earlier.map(|it| &it.body), directory, now)?;
        Ok(Self { order: id.order(wallet.tenant), id, currency: wallet.currency, body })
    }

    pub fn line(&self) -> v1::CreditLine {
        let Body { line, account, .. } = &self.body;
        let (posted, status) = (line.receivables(), line.status());
        let state = LINE_STATES.iter().find(|(_, known)| *known == status);
        let autopay = match line.autopay() {
            Autopay::Off => v1::CreditAutopay::Off,
            Autopay::Minimum => v1::CreditAutopay::Minimum,
            Autopay::Full => v1::CreditAutopay::Full,
        };
        v1::CreditLine {
            name: self.id.to_string(),
            state: state.map_or(0, |(state, _)| (*state).into()),
            date: line.today().to_string(),
            limit: self.money(line.limit()),
            available: self.money(line.available()),
            held: self.money(line.held()),
            principal: self.money(posted.principal),
            interest: self.money(posted.interest),
            fees: self.money(posted.fees),
            past_due: self.money(line.arrears()),
            days_past_due: line.overdue_since().map_or(0, |since| line.today().days_since(since)),
            written_off: self.money(line.written_off()),
            owed: self.money(line.owed().iter().map(|it| it.amount).fold(0, u64::saturating_add)),
            bill_day: line.bill_day().into(),
            next_bill_date: line.next_bill_date().to_string(),
            coming_bill_day: line.coming_bill_day().map_or(0, u32::from),
            disputed: self.money(line.disputed()).filter(|_| !line.disputes().is_empty()),
            disputes: self.disputes(),
            restructuring_request: self.restructuring_request(),
            autopay: autopay.into(),
            autopay_card: self
                .body
                .autopay_card
                .map(|it| card_name(*account, it))
                .unwrap_or_default(),
            is_autopay_blocked: self.body.is_autopay_blocked(),
            open_bills: line.bills().map(|bill| self.open_bill(bill)).collect(),
            open_plans: line.plans().map(|(number, _)| number).collect(),
            pending: self.body.pending().map(|activity| self.activity(activity)).collect(),
            decision_id: self.body.decision.clone(),
            ledger_account: counter_name(self.order.payee()),
            create_time: Some(timestamp(self.body.opened_at)),
            rates: Some(self.rates()),
        }
    }

    fn rates(&self) -> v1::CreditRates {
        let (rates, options) = (self.body.line.rates(), self.body.line.options());
        let (late_fee_ppm, late_fee_min) = match options.late_charge {
            LateCharge::Once(rate, min) => (rate.ppm(), self.money(min)),
            LateCharge::Daily(_) | LateCharge::DailyOnMinimum(_) => (0, None),
        };
        let listed = |&(periods, fee): &(u16, Rate)| v1::CreditInstalmentFee {
            periods: periods.into(),
            fee_ppm: fee.ppm(),
        };
        v1::CreditRates {
            daily_interest_ppm: rates.interest_ppm,
            annual_interest_ppm: rates.interest_ppm.saturating_mul(365),
            daily_penalty_ppm: rates.penalty_ppm,
            late_fee_ppm,
            late_fee_min,
            cost_cap_ppm: options.cost_cap.map_or(0, Rate::ppm),
            instalment_fees: options.instalment_fees.iter().map(listed).collect(),
        }
    }

    pub(super) fn open_bill(&self, bill: OpenBill) -> v1::CreditBill {
        let state =
            if bill.is_overdue { CreditBillState::Overdue } else { CreditBillState::Billed };
        v1::CreditBill {
            number: bill.number,
            state: state.into(),
            due_date: bill.due.to_string(),
            outstanding: self.money(bill.unpaid),
            unpaid: self.money(bill.payable),
            unpaid_minimum: self.money(bill.payable_minimum),
            ..Default::default()
        }
    }

    pub(super) fn money(&self, minor: u64) -> Option<v1::Money> {
        money(self.currency, minor)
    }
}

/// The debts of a wallet's lines, most expensive first.
pub fn debts(lines: &[LineView], currency: Currency) -> v1::CreditDebts {
    let (mut debts, mut total) = (Vec::new(), 0_u64);
    for view in lines {
        for Owed { debt, amount, annual_ppm } in view.body.line.owed() {
            let (kind, number) = match debt {
                Debt::Bill(number) => (CreditDebtKind::Bill, number),
                Debt::Unbilled => (CreditDebtKind::Unbilled, 0),
                Debt::Plan(number) => (CreditDebtKind::Plan, number),
                Debt::Disputed => (CreditDebtKind::Disputed, 0),
                Debt::WrittenOff => (CreditDebtKind::WrittenOff, 0),
            };
            total = total.saturating_add(amount);
            debts.push(v1::CreditDebt {
                line: view.id.to_string(),
                kind: kind.into(),
                number,
                amount: view.money(amount),
                annual_rate_ppm: annual_ppm,
            });
        }
    }
    debts.sort_by_key(|debt| Reverse(debt.annual_rate_ppm));
    v1::CreditDebts { debts, total: money(currency, total) }
}

/// Absent if it does not fit the wire's 64 bits.
pub(in crate::convert) fn money(currency: Currency, minor: u64) -> Option<v1::Money> {
    Some(v1::Money {
        currency_code: currency.code().to_owned(),
        units_minor: minor.try_into().ok()?,
    })
}
