//! A line's share of the rules that apply to its borrower: indirect cash-outs and reopening.

use ledger::Feature;

use super::debts::{FUTURE, Item};
use super::{Financed, Grant, Line, LineRefusal, Options, Outcome};
use crate::model::calendar::BusinessDate;

impl Line {
    /// Whether the lender has frozen it. Closing does not undo that.
    #[must_use]
    pub const fn is_frozen(&self) -> bool {
        self.is_frozen
    }

    /// Opens a new line in place of this closed one. Bill and plan numbers continue, because the
    /// two share a history.
    pub fn reopen(
        &self,
        options: Options,
        bill_day: u8,
        grant: Grant,
        today: BusinessDate,
    ) -> Result<Outcome, LineRefusal> {
        let mut next = Self::open(options, bill_day, grant, today)?;
        (next.line.cycle, next.line.last_plan) = (self.cycle, self.last_plan);
        next.line.upgrade();
        next.line.keep_cases_of(self);
        Ok(next)
    }

    pub(crate) fn keep_higher_rate_of(&mut self, closed: &Self) {
        if closed.options.interest_ppm() > self.options.interest_ppm() {
            self.options.daily_interest = closed.options.daily_interest;
        }
    }

    pub(super) fn note_conversion(&mut self, plan: u32, financed: Financed) {
        if self.has(Feature::CashControls) && !matches!(financed, Financed::New(..)) {
            self.converted.retain(|number| self.plans.contains_key(number));
            self.converted.push(plan);
        }
    }

    /// Applies a refund to debt that came from purchases, so that refunds cannot turn purchases
    /// into cash.
    pub(super) fn refund_purchases(&mut self, money: &mut u64) -> Vec<(Item, u64)> {
        if !self.has(Feature::CashControls) || self.has_earlier_debt() {
            return Vec::new();
        }
        let Self { debts, plans, converted, cycle, .. } = self;
        let is_loan = |number| plans.get(&number).is_some_and(|plan| plan.drawn_on.is_some());
        let is_cash = |item: Item| item.kind.bears_interest() || item.plan.is_some_and(is_loan);
        let mut taken = debts.take(money, |item| item.bill <= *cycle && !is_cash(item));
        let is_converted = |number| converted.contains(&number);
        taken
            .extend(debts.take(money, |it| it.bill == FUTURE && it.plan.is_some_and(is_converted)));
        taken
    }
}
