//! A line's child records, as callers see them.

use std::collections::BTreeMap;

use ledger::Child;
use products::credit::AnnualRate;
use products::credit::line::{BillEnd, Mark, OpenBill, PlanEnd, Receipt, Record, Statement};
use products::credit::order::{Activity, ActivityId, ActivityKind, ActivityState, Dated};

use super::LineView;
use super::instalments::{periods, schedule};
use crate::convert::{card_name, counter_name};
use crate::proto::v1::{
    self, CreditActivityKind, CreditActivityState, CreditBillState, CreditMarkKind, CreditPlanState,
};

impl LineView {
    /// The bill that a record issues, if it issues one.
    pub fn bill(&self, child: &Child) -> Option<v1::CreditBill> {
        let Dated { date, record: Record::Bill(issued), .. } = Dated::read(&child.value)? else {
            return None;
        };
        let Statement { number, due, billed, past_due, minimum } = issued;
        // The line and its records are read separately, so the line may not know this bill yet.
        let (unpaid, unpaid_minimum) = (billed.total(), minimum.saturating_sub(past_due));
        let (payable, payable_minimum, is_overdue) = (unpaid, unpaid_minimum, false);
        let fresh =
            OpenBill { number, due, unpaid, unpaid_minimum, payable, payable_minimum, is_overdue };
        let open = self.body.line.bills().find(|bill| bill.number == number).unwrap_or(fresh);
        Some(v1::CreditBill {
            bill_date: date.to_string(),
            principal: self.money(billed.principal),
            interest: self.money(billed.interest),
            fees: self.money(billed.fees),
            past_due: self.money(past_due),
            total: self.money(unpaid.saturating_add(past_due)),
            minimum: self.money(minimum),
            ..self.open_bill(open)
        })
    }

    /// Marks the bills that have ended. The records are newest first, and must have been read after the bills.
    pub fn end_bills(&self, bills: &mut [v1::CreditBill], records: &[Child]) {
        let mut bills: BTreeMap<_, _> = bills.iter_mut().map(|bill| (bill.number, bill)).collect();
        // A bounce reopens a bill, which can then end a second time.
        for open in self.body.line.bills() {
            bills.remove(&open.number);
        }
        for Dated { date, record, .. } in records.iter().filter_map(|it| Dated::read(&it.value)) {
            if let Record::BillEnded(number, end) = record
                && let Some(bill) = bills.remove(&number)
            {
                bill.set_state(bill_state(end));
                bill.end_date = date.to_string();
                bill.outstanding = self.money(0);
                (bill.unpaid, bill.unpaid_minimum) = (self.money(0), self.money(0));
            }
        }
    }

    /// A plan, from its first and its newest record.
    pub fn plan(&self, first: &Child, newest: &Child) -> Option<v1::CreditPlan> {
        let Dated { date, record: Record::Schedule(number, agreed), .. } =
            Dated::read(&first.value)?
        else {
            return None;
        };
        let state = if let Record::PlanEnded(_, end) = Dated::read(&newest.value)?.record {
            plan_state(end)
        } else {
            CreditPlanState::Active
        };
        let line = &self.body.line;
        let rate = line.plan_start(number, date, &agreed).map_or_else(
            || AnnualRate::of(&agreed),
            |start| line.annual_rate(number, start, &agreed),
        );
        Some(v1::CreditPlan {
            name: self.id.plan_name(number),
            state: state.into(),
            start_date: date.to_string(),
            schedule: Some(schedule(&agreed, rate, self.currency)),
            unbilled_periods: periods(&self.body.line.schedule(number), self.currency),
        })
    }

    /// An entry of the credit record, as it was written.
    pub(super) fn mark(&self, child: &Child) -> Option<v1::CreditMark> {
        let Dated { date, record: Record::Credit(mark), decision } = Dated::read(&child.value)?
        else {
            return None;
        };
        let (bill, days) =
            if let Mark::Overdue(bill, days, _) = mark { (bill, days) } else { (0, 0) };
        let (kind, amount) = match mark {
            Mark::Granted(grant) => (CreditMarkKind::Granted, Some(grant.limit)),
            Mark::Overdue(.., unpaid) => (CreditMarkKind::Overdue, Some(unpaid)),
            Mark::Cured => (CreditMarkKind::Cured, None),
            Mark::Bounced(amount) => (CreditMarkKind::Bounced, Some(amount)),
            Mark::Restructured(amount) => (CreditMarkKind::Restructured, Some(amount)),
            Mark::Accelerated(amount) => (CreditMarkKind::Accelerated, Some(amount)),
            Mark::WrittenOff(amount) => (CreditMarkKind::WrittenOff, Some(amount)),
            Mark::Recovered(amount) => (CreditMarkKind::Recovered, Some(amount)),
            Mark::SettledForLess(amount) => (CreditMarkKind::SettledForLess, Some(amount)),
            Mark::Fraud(amount) => (CreditMarkKind::Fraud, Some(amount)),
            Mark::Closed => (CreditMarkKind::Closed, None),
            Mark::Amended(amendment) => (CreditMarkKind::Amended, amendment.amount()),
        };
        Some(v1::CreditMark {
            date: date.to_string(),
            kind: kind.into(),
            amount: amount.and_then(|amount| self.money(amount)),
            bill,
            days_past_due: days.into(),
            decision_id: decision,
            ..Default::default()
        })
    }

    /// An activity that has been decided.
    pub fn recorded_activity(&self, child: &Child) -> Option<v1::CreditActivity> {
        Activity::read(&child.value).map(|activity| self.activity(&activity))
    }

    /// An activity, if it is pending.
    pub fn pending_activity(&self, id: ActivityId) -> Option<v1::CreditActivity> {
        self.body.pending().find(|it| it.id == id).map(|activity| self.activity(activity))
    }

    pub(super) fn activity(&self, activity: &Activity) -> v1::CreditActivity {
        let Activity { id, kind, state, date, amount, payee, card, bank, plan, receipt, .. } =
            *activity;
        let is_direct = |id: &_| kind == ActivityKind::Purchase && Some(*id) != payee;
        v1::CreditActivity {
            refund_account: activity
                .refunder()
                .filter(is_direct)
                .map(counter_name)
                .unwrap_or_default(),
            name: self.id.activity_name(id),
            kind: activity_kind(kind).into(),
            state: activity_state(state).into(),
            date: date.to_string(),
            amount: self.money(amount),
            payee: payee.map(counter_name).unwrap_or_default(),
            card: card.map(|card| card_name(self.id.account, card)).unwrap_or_default(),
            repayment: bank.map(|(_, order)| counter_name(order.payee())).unwrap_or_default(),
            plan: plan.unwrap_or(0),
            receipt: receipt.map(|receipt| self.receipt(&receipt)),
        }
    }

    pub(super) fn receipt(&self, receipt: &Receipt) -> v1::CreditReceipt {
        v1::CreditReceipt {
            principal: self.money(receipt.paid.principal),
            interest: self.money(receipt.paid.interest),
            fees: self.money(receipt.paid.fees),
            recovered: self.money(receipt.recovered),
            excess: self.money(receipt.excess),
        }
    }
}

/// Defines the conversion between two enums whose variants have the same names.
macro_rules! same_names {
    ($name:ident: $from:ident => $to:ident { $($variant:ident)* }) => {
        pub(super) const fn $name(value: $from) -> $to {
            match value {
                $($from::$variant => $to::$variant,)*
            }
        }
    };
}

pub(super) use same_names;

same_names!(bill_state: BillEnd => CreditBillState { Paid MinimumPaid Settled Converted Merged WrittenOff Disputed });
same_names!(plan_state: PlanEnd => CreditPlanState { Completed SettledEarly Cancelled WrittenOff });
same_names!(activity_kind: ActivityKind => CreditActivityKind { Purchase Draw Cancellation Refund Repayment Conversion Correction });
same_names!(activity_state: ActivityState => CreditActivityState { Pending Done Failed Bounced });
