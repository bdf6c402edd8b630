//! Repaying a plan early 提前还款.
//!
//! Settlement and partial prepayment have one price rule, which compares the schedule before and
//! after. The product's [`EarlySettlement`] says how much of the saved fees and of the open period's
//! saved interest is still charged, and the cost cap cuts that. Billed charges stay due.
//!
//! A daily-interest plan is free to repay. The line has one interest accumulator, so settling such a
//! plan also pays all of the line's daily interest, billed or not.

use bincode::{Decode, Encode};

use super::debts::{FUTURE, Item, Kind};
use super::plan::{Plan, principal};
use super::refusal::{require, within};
use super::{Account, EarlySettlement, Funds, Missing, Outcome, PlanEnd, Refusal, share, sum};
use crate::credit::{Model, Period, Terms};
use crate::{PPM, Rate};

/// What a partial prepayment does to a plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Prepayment {
    /// It ends sooner.
    Shorten,
    /// It keeps its end, with lower payments. A flat fee shrinks with the unbilled principal.
    LowerPayment,
}

impl Outcome {
    fn plan(&mut self, number: u32) -> Result<&mut Plan, Refusal> {
        self.line.plans.get_mut(&number).ok_or(Refusal::Missing(Missing::Plan))
    }

    pub(super) fn cancel_loan(&mut self, number: u32) -> Result<(), Refusal> {
        let today = self.line.today;
        let plan = self.plan(number)?;
        require(plan.drawn_on == Some(today), Refusal::Missing(Missing::LoanToday))?;
        plan.end = PlanEnd::Cancelled;
        let taken = self.line.debts.take_all(|item| item.plan == Some(number));
        self.post_paid(Account::Wallet, taken.into_iter().collect());
        Ok(())
    }

    pub(super) fn settle(&mut self, number: u32, funds: Funds) -> Result<(), Refusal> {
        let plan = *self.plan(number)?;
        self.post_accrued();
        let before = self.line.schedule(number);
        let is_own = |item: Item| item.plan == Some(number);
        // Once every period is billed, nothing is early.
        if !before.is_empty() {
            self.plan(number)?.end = PlanEnd::SettledEarly;
            let principal = self.line.debts.sum(|item| is_own(item) && item.kind.is_principal());
            self.charge_early(&plan, principal, &before, &[]);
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
    ) -> Result<(), Refusal> {
        let plan = *self.plan(number)?;
        let unbilled = self.line.debts.of(plan.future);
        require(unbilled > 1, Refusal::Missing(Missing::Debt("unbilled instalment to divide")))?;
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
        self.charge_early(&plan, amount, &before, &self.line.schedule(number));
        let mut taken =
            self.line.debts.take_all(|item| item.bill == FUTURE && !item.kind.is_principal());
        taken.push((plan.future, amount));
        self.receive(funds, &taken, 0);
        self.record_schedule(number);
        Ok(())
    }

    /// Adds the price of repaying this principal early. The caller collects it in the same step.
    fn charge_early(&mut self, plan: &Plan, principal: u64, before: &[Period], after: &[Period]) {
        if plan.future.kind.bears_interest() {
            return;
        }
        let line = &self.line;
        let fees = |periods: &[Period]| sum(periods.iter().map(|period| period.fee));
        let open = |periods: &[Period]| periods.first().map_or(0, |period| period.interest);
        let saved = open(before).saturating_sub(open(after));
        let (interest, fee) = match line.options.early_settlement {
            EarlySettlement::WaiveFutureFees(rate) => (saved, rate.of(principal)),
            EarlySettlement::AllFeesDue => (saved, fees(before).saturating_sub(fees(after))),
            EarlySettlement::InterestToDate => (
                share(
                    saved,
                    line.today.days_since(plan.since),
                    line.next_bill.days_since(plan.since),
                ),
                0,
            ),
        };
        let room = plan.cost.headroom(line.options.cost_cap);
        self.charge(Item { kind: Kind::Interest, ..plan.future }, interest.min(room));
        self.charge(
            Item { kind: Kind::Fee, ..plan.future },
            fee.min(room.saturating_sub(interest)),
        );
    }
}
