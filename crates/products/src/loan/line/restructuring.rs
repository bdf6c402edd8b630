//! A borrower's request for restructuring, and making room for the resulting plan.
//!
//! While a request is open, a restructuring grants it: it needs no arrears, and covers all
//! undisputed principal. Otherwise it covers only the arrears, plus the smallest plan if there is
//! no room for a new one.
//!
//! A request is the borrower's consent to its periods at the line's own price. Without one, the plan
//! may cost what the arrears would have cost until its due dates.

use bincode::{Decode, Encode};
use ledger::{Feature, Rejection};

use super::accrual::lent_days;
use super::debts::{FUTURE, Item, Kind};
use super::options::ppm;
use super::refusal::within;
use super::{
    BillEnd, CaseKind, Financed, Line, Mark, Outcome, PLANS_MAX, PlanRequest, Pricing, Record,
    share, sum,
};
use crate::loan::schedule::{Model, PERIODS_MAX};
use crate::model::calendar::BusinessDate;
use crate::model::rate::PPM;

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

    /// Whether the borrower has agreed to the newest plan of `restructured`, or loses nothing by it.
    #[must_use]
    pub fn agrees_to(&self, restructured: &Self) -> bool {
        let Some((number, terms)) = restructured.plans().last() else { return false };
        let periods = restructured.schedule(number);
        let asked = self.restructuring_request().map(|request| request.periods);
        let listed =
            self.options.instalment_fees.iter().find(|(periods, _)| Some(*periods) == asked);
        let most = if let Some((_, fee)) = listed {
            fee.of(terms.principal.minor())
        } else {
            let rate = |it| {
                if asked.is_some() {
                    self.interest_ppm_of(it).min(self.options.interest_ppm())
                } else {
                    self.borne_annual_ppm(it) / 365
                }
            };
            let lent = periods.iter().map(|it| lent_days(it.principal, self.today, it.due));
            // Each period's interest may be rounded up.
            share(sum(lent), self.mean_ppm(rate), PPM).saturating_add(terms.periods.into())
        };
        asked.is_none_or(|periods| periods == terms.periods)
            && restructured.newest_plan_cost() <= most
    }

    pub(crate) fn newest_plan_cost(&self) -> u64 {
        let periods = self.plans().last().map(|(number, _)| self.schedule(number));
        sum(periods.iter().flatten().flat_map(|it| [it.interest, it.fee]))
    }

    /// The mean of a daily rate over the principal that a restructuring would cover.
    fn mean_ppm(&self, rate: impl Fn(Item) -> u32) -> u32 {
        let has_request = self.restructuring_request().is_some();
        let is_covered = |it| is_restructured(it) && (has_request || self.is_overdue(it.bill));
        let covered = self.debts.iter().filter(|(item, _)| is_covered(*item));
        let daily = sum(covered.map(|(item, amount)| amount.saturating_mul(rate(item).into())));
        u32::try_from(share(daily, 1_u8, self.debts.sum(is_covered))).unwrap_or(u32::MAX)
    }

    /// The daily interest that restructured cash keeps bearing, so that settling early is not free.
    pub(super) fn restructured_cash_ppm(&self) -> Option<u32> {
        self.facts.payments.owing_since().filter(|since| self.facts.gap_at(*since).is_none())?;
        let is_cash = |item: Item| {
            let is_own = item.plan.is_none_or(|number| !self.facts.imported.contains(&number));
            is_own && (item.kind.bears_interest() || !self.may_be_purchase(item))
        };
        // A plan that took cash over was not drawn, but is no purchase either.
        let taken_over = |item: Item| {
            let number = item.plan.filter(|it| !self.facts.imported.contains(it))?;
            self.details(number)
                .draw_ppm
                .filter(|_| self.has_for_all_debt(Feature::PricedRestructuring))
        };
        let rate = |item| {
            if is_cash(item) { self.interest_ppm_of(item) } else { taken_over(item).unwrap_or(0) }
        };
        Some(self.mean_ppm(rate)).filter(|ppm| *ppm > 0)
    }

    /// The daily rate to which a listed fee is cut, if the borrower has not asked for the plan.
    pub(super) fn listed_ppm_max(&self, request: PlanRequest) -> Option<u32> {
        let is_cut =
            matches!((request.financed, request.pricing), (Financed::Arrears(_), Pricing::Listed))
                && self.facts.are_complete()
                && self.restructuring_request().is_none();
        is_cut.then(|| self.mean_ppm(|item| self.borne_annual_ppm(item) / 365))
    }

    /// Lowers a new plan's flat fee to what a daily rate would cost until its due dates.
    pub(super) fn cut_fee(&mut self, number: u32, daily_ppm: u32) {
        let lent =
            sum(self.schedule(number).iter().map(|it| lent_days(it.principal, self.today, it.due)));
        if let Some(plan) = self.plans.get_mut(&number)
            && let Model::FlatFee(fee) = &mut plan.terms.model
        {
            let most = u32::try_from(share(lent, daily_ppm, plan.terms.principal.minor()));
            *fee = ppm(fee.ppm().min(most.unwrap_or(u32::MAX)));
        }
    }

    /// Call it before a restructuring starts its plan.
    pub(super) fn note_imposed_plan(&mut self) {
        if self.has(Feature::CreditFacts) && self.restructuring_request().is_none() {
            self.facts.imposed.insert(self.last_plan.saturating_add(1));
        }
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
            if self.line.has_for_all_debt(Feature::PricedRestructuring) {
                self.charge_to_date(number);
            }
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
