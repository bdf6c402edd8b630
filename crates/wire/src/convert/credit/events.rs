//! The events of a line. Their subject is always the line.

use ledger::{AccountId, Currency};
use products::credit::line::Status;
use products::credit::order::CreditEvent;

use super::LineId;
use super::applications::{ApplicationId, application_state};
use super::cases::case_kind;
use super::history::{activity_kind, activity_state, bill_state, plan_state};
use super::views::money;
use crate::proto::v1;

/// The middle of an event's type.
pub(crate) fn event_word(event: &CreditEvent) -> String {
    // `CREDIT_BILL_STATE_MINIMUM_PAID` becomes `minimum_paid`.
    let short = |name: &str| name.splitn(4, '_').last().unwrap_or(name).to_lowercase();
    let word = match *event {
        CreditEvent::Opened(_) => "line.opened",
        CreditEvent::LimitSet(_) => "line.limit_set",
        CreditEvent::AutopaySet(_) => "line.autopay_set",
        CreditEvent::AutopayBlocked => "line.autopay_blocked",
        CreditEvent::Status(Status::Active) => "line.reactivated",
        CreditEvent::Status(Status::Suspended) => "line.suspended",
        CreditEvent::Status(Status::Frozen) => "line.frozen",
        CreditEvent::Status(Status::ClosedWithDebt) => "line.closed_with_debt",
        CreditEvent::Status(Status::Closed) => "line.closed",
        CreditEvent::Accelerated(_) => "line.accelerated",
        CreditEvent::WrittenOff(_) => "line.written_off",
        CreditEvent::MarkAmended => "line.mark_amended",
        CreditEvent::Application { state, .. } => {
            &format!("application.{}", short(application_state(state).as_str_name()))
        }
        CreditEvent::Billed(_) => "bill.issued",
        CreditEvent::Reminder { .. } => "bill.due_soon",
        CreditEvent::AutopayMissed { .. } => "bill.autopay_missed",
        CreditEvent::Overdue { .. } | CreditEvent::PastDue { .. } => "bill.overdue",
        CreditEvent::Case(kind, _) => &format!("case.{}", short(case_kind(kind).as_str_name())),
        CreditEvent::BillEnded(_, end) => &format!("bill.{}", short(bill_state(end).as_str_name())),
        CreditEvent::PlanEnded(_, end) => &format!("plan.{}", short(plan_state(end).as_str_name())),
        CreditEvent::Activity { kind, state, .. } => {
            &[activity_kind(kind).as_str_name(), activity_state(state).as_str_name()]
                .map(short)
                .join(".")
        }
    };
    format!("credit_{word}")
}

pub(crate) fn event(
    mut shown: v1::Event,
    event: CreditEvent,
    (account, currency): (AccountId, Currency),
) -> v1::Event {
    // A stored event has one text field, which for a line holds the product.
    let line = LineId::new(account, std::mem::take(&mut shown.out_trade_no));
    let (mut data, money) = (v1::CreditEventData::default(), |minor| money(currency, minor));
    match event {
        CreditEvent::Status(_)
        | CreditEvent::AutopaySet(_)
        | CreditEvent::AutopayBlocked
        | CreditEvent::MarkAmended => {}
        CreditEvent::Application { id, limit, .. } => {
            shown.amount = money(limit);
            data.application = ApplicationId { account, order: id }.to_string();
        }
        CreditEvent::Opened(amount)
        | CreditEvent::LimitSet(amount)
        | CreditEvent::Accelerated(amount)
        | CreditEvent::WrittenOff(amount) => shown.amount = money(amount),
        CreditEvent::Activity { id, amount, plan, .. } => {
            shown.amount = money(amount);
            (data.activity, data.plan) = (line.activity_name(id), plan.unwrap_or(0));
        }
        CreditEvent::Billed(bill) => {
            shown.amount = money(bill.billed.total().saturating_add(bill.past_due));
            shown.minimum = money(bill.minimum);
            (data.bill, shown.due_date) = (bill.number, bill.due.to_string());
        }
        CreditEvent::Reminder { bill, unpaid, due } => {
            (data.bill, shown.amount, shown.due_date) = (bill, money(unpaid), due.to_string());
        }
        CreditEvent::AutopayMissed { bill, missing } => {
            (data.bill, shown.amount) = (bill, money(missing));
        }
        CreditEvent::Overdue { bill, day } => (data.bill, data.days_past_due) = (bill, day.into()),
        CreditEvent::PastDue { bill, day, amount } => {
            (data.bill, data.days_past_due, shown.amount) = (bill, day.into(), money(amount));
        }
        CreditEvent::Case(kind, amount) => {
            shown.amount = money(amount).filter(|_| amount > 0);
            data.activity = kind.purchase().map(|id| line.activity_name(id)).unwrap_or_default();
        }
        CreditEvent::BillEnded(bill, _) => data.bill = bill,
        CreditEvent::PlanEnded(plan, _) => data.plan = plan,
    }
    let credit = Some(data).filter(|data| *data != v1::CreditEventData::default());
    v1::Event { subject: line.to_string(), credit, ..shown }
}
