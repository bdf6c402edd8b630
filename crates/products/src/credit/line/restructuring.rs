//! A borrower's request for restructuring, and making room for the resulting plan.
//!
//! While a request is open, a restructuring grants it: it needs no arrears, and covers all
//! undisputed principal. Otherwise it covers only the arrears, plus the smallest plan if there is
//! no room for a new one.

use bincode::{Decode, Encode};
use ledger::{Feature, Rejection};

use super::debts::{FUTURE, Item, Kind};
use super::refusal::within;
use super::{BillEnd, CaseKind, Line, Mark, Outcome, PLANS_MAX, Record, sum};
use crate::BusinessDate;
use crate::credit::PERIODS_MAX;

/// Days in which the lender should answer. A late request stays open.
const ANSWER_DAYS: u32 = 10;

/// A request that waits for the lender. It ends by itself when nothing is owed.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct RestructuringRequest {
    /// The periods that the borrower proposes.
    pub periods: u16,
    pub opened: BusinessDate,
    /// The lender's deadline.
    pub decide_by: BusinessDate,
    pub reason: String,
}

impl Line {
    #[must_use]
    pub fn restructuring_request(&self) -> Option<&RestructuringRequest> {
        self.servicing.request.as_ref()
    }

    /// Asks the lender to restructure the debt. Bills stay due meanwhile.
    ///
    /// # Errors
    /// When a request is open, or no principal is owed.
    pub fn request_restructuring(&self, periods: u16, reason: &str) -> Result<Outcome, Rejection> {
        within("periods", periods.into(), 1, PERIODS_MAX.into())?;
        if self.restructuring_request().is_some() {
            return Err(Rejection::RestructuringRequested);
        }
        let principal = self.debts.sum(is_restructured);
        if principal == 0 {
            return Err(Rejection::NoEligibleDebt);
        }
        self.service(reason, |next| {
            next.line.servicing.request = Some(RestructuringRequest {
                periods,
                opened: self.today,
                decide_by: self.today.plus_days(ANSWER_DAYS),
                reason: reason.to_owned(),
            });
            Ok((CaseKind::Requested(periods), principal))
        })
    }
}

fn is_restructured(item: Item) -> bool {
    item.kind.is_principal() && !item.is_disputed()
}

impl Outcome {
    pub(super) fn refuse_request(&mut self) -> Result<u64, Rejection> {
        let request = self.line.servicing.request.take();
        request.map(|_| 0).ok_or(Rejection::NoRestructuringRequest)
    }

    /// Ends the plans that a restructuring absorbs.
    pub(super) fn make_room_to_restructure(&mut self) {
        let line = &self.line;
        let plans = line.plans.keys().copied();
        let (ended, bill): (Vec<u32>, _) =
            match (line.restructuring_request(), line.oldest_overdue()) {
                (Some(_), _) => (plans.collect(), line.cycle),
                (None, Some(overdue))
                    if line.has(Feature::CreditServicing) && line.plans.len() >= PLANS_MAX =>
                {
                    let owed = |number: &u32| line.debts.sum(|item| item.plan == Some(*number));
                    (plans.min_by_key(owed).into_iter().collect(), overdue)
                }
                (None, _) => return,
            };
        for number in ended {
            for (item, amount) in self.line.debts.take_all(|item| item.plan == Some(number)) {
                let kind = if item.kind.is_principal() { Kind::Purchase } else { item.kind };
                let moves = item.bill == FUTURE || is_restructured(item);
                self.line.debts.add(kind.on(if moves { bill } else { item.bill }), amount);
            }
            if let Some(plan) = self.line.plans.remove(&number) {
                self.records.push(Record::PlanEnded(number, plan.end));
            }
        }
    }

    /// Grants the open request, if there is one. Ends all bills, and returns the principal for a plan.
    pub(super) fn grant_request(&mut self, mut waiver: u64) -> Option<u64> {
        self.line.servicing.request.take()?;
        self.post_accrued();
        let waived = self.line.debts.take(&mut waiver, |item| item.kind == Kind::Penalty);
        self.post_waived(&waived);
        let taken = self.line.debts.take_all(is_restructured);
        while let Some(bill) = self.line.bills.first().map(|bill| bill.number) {
            self.end_bill(bill, BillEnd::Converted, self.line.cycle);
        }
        let principal = sum(taken.into_iter().map(|(_, amount)| amount));
        self.mark(Mark::Restructured(principal));
        self.note_case(CaseKind::Granted, principal, "");
        Some(principal)
    }
}
