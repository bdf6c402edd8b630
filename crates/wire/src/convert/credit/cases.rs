//! Cases, itemized bills and totals of activities, as callers see them.

use std::collections::BTreeMap;

use ledger::Child;
use products::BusinessDate;
use products::credit::line::{BillPart, Case, CaseKind, Dispute, PartKind, Record};
use products::credit::order::{Activity, ActivityState, Dated};

use super::LineView;
use super::history::activity_kind;
use crate::proto::v1::{self, CreditBillPartKind, CreditCaseKind};

pub(super) const fn case_kind(kind: CaseKind) -> CreditCaseKind {
    match kind {
        CaseKind::Disputed(_) => CreditCaseKind::Disputed,
        CaseKind::Upheld(_) => CreditCaseKind::DisputeUpheld,
        CaseKind::Rejected(_) => CreditCaseKind::DisputeRejected,
        CaseKind::Refunded(_) => CreditCaseKind::DisputeRefunded,
        CaseKind::Requested(_) => CreditCaseKind::RestructuringRequested,
        CaseKind::Granted => CreditCaseKind::RestructuringGranted,
        CaseKind::Refused => CreditCaseKind::RestructuringRefused,
        CaseKind::Waived => CreditCaseKind::Waived,
        CaseKind::Credited => CreditCaseKind::Credited,
        CaseKind::SettledForLess => CreditCaseKind::SettledForLess,
        CaseKind::Fraud => CreditCaseKind::Fraud,
        CaseKind::Reclaimed => CreditCaseKind::Reclaimed,
        CaseKind::RateSet(_) => CreditCaseKind::RateSet,
        CaseKind::BillDaySet(_) => CreditCaseKind::BillDaySet,
    }
}

const fn part_kind(kind: PartKind) -> CreditBillPartKind {
    match kind {
        PartKind::Purchases => CreditBillPartKind::Purchases,
        PartKind::Cash => CreditBillPartKind::Cash,
        PartKind::Revolving => CreditBillPartKind::Revolving,
        PartKind::Instalment => CreditBillPartKind::Instalment,
        PartKind::Interest => CreditBillPartKind::Interest,
        PartKind::Fee => CreditBillPartKind::Fee,
        PartKind::Penalty => CreditBillPartKind::Penalty,
    }
}

/// The count and the sum of a line's completed activities, by kind.
#[derive(Clone, Debug, Default)]
pub struct ActivityTotals(BTreeMap<v1::CreditActivityKind, (u64, u64)>);

impl ActivityTotals {
    /// Counts the activity in a record, if it is done.
    pub fn add(&mut self, child: &Child) {
        if let Some(it) = Activity::read(&child.value).filter(|it| it.state == ActivityState::Done)
        {
            let (count, sum) = self.0.entry(activity_kind(it.kind)).or_default();
            (*count, *sum) = (count.saturating_add(1), sum.saturating_add(it.amount));
        }
    }
}

impl LineView {
    /// An entry of the servicing history.
    pub fn case(&self, child: &Child) -> Option<v1::CreditCase> {
        let Dated { date, record: Record::Case(case), .. } = Dated::read(&child.value)? else {
            return None;
        };
        let Case { kind, amount, reason } = case;
        Some(v1::CreditCase {
            date: date.to_string(),
            kind: case_kind(kind).into(),
            amount: self.money(amount).filter(|_| amount > 0),
            reason,
            purchase: kind.purchase().map(|id| self.id.activity_name(id)).unwrap_or_default(),
            periods: if let CaseKind::Requested(periods) = kind { periods.into() } else { 0 },
            daily_interest_ppm: if let CaseKind::RateSet(ppm) = kind { Some(ppm) } else { None },
            bill_day: if let CaseKind::BillDaySet(day) = kind { day.into() } else { 0 },
        })
    }

    /// The open disputes, oldest first.
    pub fn disputes(&self) -> Vec<v1::CreditDispute> {
        let shown = |it: &Dispute| v1::CreditDispute {
            purchase: self.id.activity_name(it.purchase),
            amount: self.money(it.amount),
            reason: it.reason.clone(),
            open_date: it.opened.to_string(),
            decide_date: it.decide_by.to_string(),
        };
        self.body.line.disputes().iter().map(shown).collect()
    }

    pub fn restructuring_request(&self) -> Option<v1::CreditRestructuringRequest> {
        self.body.line.restructuring_request().map(|it| v1::CreditRestructuringRequest {
            periods: it.periods.into(),
            cost_max: self.body.accepted_cost().and_then(|most| self.money(most)),
            reason: it.reason.clone(),
            open_date: it.opened.to_string(),
            decide_date: it.decide_by.to_string(),
        })
    }

    /// The parts of a bill, from their record. A bill of level 2 has none, and shows its receivables.
    pub fn bill_parts(
        &self,
        bill: &v1::CreditBill,
        record: Option<&Child>,
    ) -> Vec<v1::CreditBillPart> {
        let mut parts = match record.and_then(|child| Dated::read(&child.value)) {
            Some(Dated { record: Record::BillParts(_, parts), .. }) => {
                let shown =
                    |BillPart { kind, plan, amount }| (part_kind(kind), plan, self.money(amount));
                parts.into_iter().map(shown).collect()
            }
            Some(_) | None => vec![
                (CreditBillPartKind::Principal, None, bill.principal.clone()),
                (CreditBillPartKind::Interest, None, bill.interest.clone()),
                (CreditBillPartKind::Fee, None, bill.fees.clone()),
            ],
        };
        parts.push((CreditBillPartKind::PastDue, None, bill.past_due.clone()));
        parts.retain(|(.., amount)| amount.as_ref().is_some_and(|it| it.units_minor > 0));
        let part = |(kind, plan, amount): (CreditBillPartKind, Option<u32>, _)| {
            v1::CreditBillPart { kind: kind.into(), plan: plan.unwrap_or(0), amount }
        };
        parts.into_iter().map(part).collect()
    }

    /// The activity in a record, if it changed the debt within `dates`.
    pub fn activity_between(
        &self,
        child: &Child,
        dates: std::ops::Range<BusinessDate>,
    ) -> Option<v1::CreditActivity> {
        let activity = Activity::read(&child.value)?;
        let counts = dates.contains(&activity.date) && activity.state != ActivityState::Failed;
        counts.then(|| self.activity(&activity))
    }

    /// The lines of a summary.
    pub fn totals(&self, totals: ActivityTotals) -> impl Iterator<Item = v1::CreditTotal> {
        totals.0.into_iter().map(|(kind, (count, sum))| v1::CreditTotal {
            line: self.id.to_string(),
            kind: kind.into(),
            count,
            amount: self.money(sum),
        })
    }
}
