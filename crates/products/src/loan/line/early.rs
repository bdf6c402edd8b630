//! Repaying a plan early 提前还款.
//!
//! Settlement and partial prepayment have one price rule, which compares the schedule before and
//! after. The product's [`EarlySettlement`] says how much of the saved fees and of the open period's
//! saved interest is still charged, and the cost cap cuts that. Billed charges stay due.
//!
//! Level 3 adds three rules:
//!
//! - A daily-interest plan pays interest to the day, and nothing else.
//! - A flat fee on cash pays the open period's fee by days, and at least what a draw would have
//!   cost. That is never more than the fees that it saves.
//! - A settlement gives back what was billed above the cost cap, or for days that have not come.
//!
//! A daily-interest plan of level 2 accrues on the line, which has one accumulator. Settling it
//! therefore pays all of the line's daily interest, billed or not.

use bincode::{Decode, Encode};
use ledger::Feature;

use super::accrual::{YEAR, lent_days};
use super::debts::{FUTURE, Item, Kind};
use super::plan::{Plan, principal};
use super::refusal::{require, within};
use super::timeline::Charges;
use super::{
    Account, EarlySettlement, Funds, Line, LineRefusal, Missing, Outcome, PlanEnd, share, sum,
};
use crate::loan::schedule::{Model, Period, Terms};
use crate::model::rate::{PPM, Rate};

/// What a partial prepayment does to a plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Prepayment {
    /// It ends sooner.
    Shorten,
    /// It keeps its end, with lower payments. A flat fee shrinks with the unbilled principal.
    LowerPayment,
}

impl Plan {
    /// The plan's interest on principal × days.
    fn interest_on(&self, lent_days: u64) -> u64 {
        match self.terms.model {
            Model::FlatFee(_) => 0,
            Model::Annuity(rate, _) | Model::EqualPrincipal(rate, _) => {
                share(lent_days, rate.ppm(), YEAR)
            }
        }
    }
}

impl Line {
    /// Whether settling a plan, or all plans, costs more than the interest to the day.
    #[must_use]
    pub fn charges_for_settling(&self, only: Option<u32>) -> bool {
        self.plans.iter().any(|(number, plan)| {
            only.is_none_or(|only| only == *number)
                && !plan.future.kind.bears_interest()
                && self.rule_of(*number) != EarlySettlement::InterestToDate
        })
    }

    fn rule_of(&self, number: u32) -> EarlySettlement {
        let facts = &self.facts;
        // The borrower has not agreed to the product's price for these.
        if facts.imported.contains(&number) || facts.imposed.contains(&number) {
            EarlySettlement::InterestToDate
        } else {
            self.options.early_settlement
        }
    }
}

impl Outcome {
    fn plan(&mut self, number: u32) -> Result<&mut Plan, LineRefusal> {
        self.line.plans.get_mut(&number).ok_or(LineRefusal::Missing(Missing::Plan))
    }

    pub(super) fn cancel_loan(&mut self, number: u32) -> Result<(), LineRefusal> {
        let today = self.line.today;
        let plan = self.plan(number)?;
        require(plan.drawn_on == Some(today), LineRefusal::Missing(Missing::LoanToday))?;
        plan.end = PlanEnd::Cancelled;
        let taken = self.line.debts.take_all(|item| item.plan == Some(number));
        self.post_paid(Account::Wallet, taken.into_iter().collect());
        Ok(())
    }

    pub(super) fn settle(&mut self, number: u32, funds: Funds) -> Result<(), LineRefusal> {
        let plan = *self.plan(number)?;
        self.post_accrued();
        let before = self.line.schedule(number);
        let is_own = |item: Item| item.plan == Some(number);
        // Once every period is billed, nothing is early.
        if !before.is_empty() {
            self.plan(number)?.end = PlanEnd::SettledEarly;
            let principal = self.line.debts.sum(|item| is_own(item) && item.kind.is_principal());
            self.charge_early(number, &plan, principal, &before, &[], self.line.rule_of(number));
            self.rebate(number);
        }
        let is_daily =
            |item: Item| plan.future.kind.bears_interest() && item == Kind::Interest.on(item.bill);
        let taken = self.line.debts.take_all(|item| is_own(item) || is_daily(item));
        self.receive(funds, &taken, 0);
        Ok(())
    }

    pub(super) fn prepay(
        &mut self,
        number: u32,
        funds: Funds,
        amount: u64,
        how: Prepayment,
    ) -> Result<(), LineRefusal> {
        let plan = *self.plan(number)?;
        let unbilled = self.line.debts.of(plan.future);
        require(
            unbilled > 1,
            LineRefusal::Missing(Missing::Debt("unbilled instalment to divide")),
        )?;
        within("amount", amount, 1, unbilled.saturating_sub(1))?;
        self.post_accrued();
        let before = self.line.schedule(number);
        self.line.debts.reduce(plan.future, amount);
        if how == Prepayment::LowerPayment {
            let periods = u16::try_from(before.len()).unwrap_or(u16::MAX);
            let principal = principal(unbilled.saturating_sub(amount))?;
            let mut terms = Terms { principal, periods, start: plan.since, ..plan.terms };
            if let Model::FlatFee(rate) = &mut terms.model {
                let left = share(sum(before.iter().map(|period| period.fee)), PPM, unbilled);
                *rate = u32::try_from(left).ok().and_then(Rate::from_ppm).unwrap_or(*rate);
            }
            *self.plan(number)? = Plan { terms, billed: 0, ..plan };
        }
        let after = self.line.schedule(number);
        self.charge_early(number, &plan, amount, &before, &after, self.line.rule_of(number));
        let mut taken =
            self.line.debts.take_all(|item| item.bill == FUTURE && !item.kind.is_principal());
        taken.push((plan.future, amount));
        self.receive(funds, &taken, 0);
        self.record_schedule(number);
        Ok(())
    }

    /// Charges a plan that a restructuring absorbs for the days of its open period. The borrower has not settled it, so that is all.
    pub(super) fn charge_to_date(&mut self, number: u32) {
        if let Some(plan) = self.line.plans.get(&number).copied() {
            let periods = self.line.schedule(number);
            self.charge_early(number, &plan, 0, &periods, &[], EarlySettlement::InterestToDate);
            if !periods.is_empty() {
                self.rebate(number);
            }
        }
    }

    /// Adds the price of repaying this principal early. The caller collects it in the same step.
    fn charge_early(
        &mut self,
        number: u32,
        plan: &Plan,
        principal: u64,
        before: &[Period],
        after: &[Period],
        rule: EarlySettlement,
    ) {
        if plan.future.kind.bears_interest() {
            return;
        }
        let line = &self.line;
        let fees = |periods: &[Period]| sum(periods.iter().map(|period| period.fee));
        let open = |periods: &[Period]| periods.first().map_or(0, |period| period.interest);
        let saved = open(before).saturating_sub(open(after));
        let by_days = |whole: u64| {
            share(whole, line.today.days_since(plan.since), line.next_bill.days_since(plan.since))
        };
        let unbilled = |periods: &[Period]| sum(periods.iter().map(|period| period.principal));
        let repaid = unbilled(before).saturating_sub(unbilled(after));
        let details = line.details(number);
        let is_imported = line.facts.imported.contains(&number);
        let is_imposed = line.facts.imposed.contains(&number);
        let (interest, mut fee) = match rule {
            _ if details.is_daily => {
                (plan.interest_on(lent_days(repaid, plan.since, line.today)), 0)
            }
            EarlySettlement::WaiveFutureFees(rate) => (saved, rate.of(principal)),
            EarlySettlement::AllFeesDue => (saved, fees(before).saturating_sub(fees(after))),
            EarlySettlement::InterestToDate => (by_days(saved), 0),
        };
        if let Some(draw_ppm) = details.draw_ppm {
            let running = by_days(before.first().map_or(0, |period| period.fee));
            let as_draw = share(plan.cost.principal_days, draw_ppm, PPM);
            let as_draw = as_draw.saturating_sub(plan.cost.charged);
            let least = match (is_imported, is_imposed) {
                (true, _) => running,
                (false, true) => as_draw,
                (false, false) => running.max(as_draw),
            };
            let saved = fees(before).saturating_sub(fees(after));
            fee = fee.max(share(least, repaid, unbilled(before)).min(saved));
        }
        // A daily rate is within the cap already.
        let room = plan.cost.headroom(line.options.cost_cap.filter(|_| !details.is_daily));
        let (interest, fee) = (interest.min(room), fee.min(room.saturating_sub(interest)));
        self.charge_period(
            plan.future,
            Period { due: line.today, principal: repaid, interest, fee },
        );
    }

    /// Offsets a plan's overcharge against its debt. Something is always left to pay.
    fn rebate(&mut self, number: u32) {
        let line = &mut self.line;
        let Some(plan) = line.plans.get(&number).filter(|_| line.has(Feature::DatedPlans)) else {
            return;
        };
        if plan.future.kind.bears_interest() {
            return;
        }
        let details = line.details(number);
        let (billed, due) = details.last_billed;
        let unearned = plan.interest_on(lent_days(billed, line.today, due));
        let mut rebate = (if details.is_daily { unearned } else { 0 })
            .max(plan.cost.excess(line.options.cost_cap))
            .saturating_sub(line.servicing.waived.get(&number).copied().unwrap_or(0))
            .min(line.debts.of(plan.future).saturating_sub(1));
        let kind = plan.charge_kind();
        line.facts.timeline.discount(Charges::of(kind, rebate), Some(number));
        let taken = line.debts.take(&mut rebate, |item| item.plan == Some(number));
        self.post_paid(kind.income(), taken.into_iter().collect());
    }
}
