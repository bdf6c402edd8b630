//! The level-2 rules that differ throughout from today's.
//!
//! They run when an old log is replayed, and for debt that was borrowed before the line's upgrade.

use ledger::Feature;

use super::billing::{Bill, Rest};
use super::{BillEnd, Line, Outcome};
use crate::loan::annual_rate::AnnualRate;
use crate::loan::schedule::{Model, Terms};

impl Line {
    /// Whether the line may still have debt from level 2, which must never become more expensive.
    #[must_use]
    pub const fn has_earlier_debt(&self) -> bool {
        self.has_earlier_debt
    }

    /// The simple annual rate of a plan's terms in ppm, as level 2 counts it.
    pub(super) fn earlier_annual_ppm(&self, terms: &Terms) -> u32 {
        match terms.model {
            Model::Annuity(rate, _) | Model::EqualPrincipal(rate, _) => rate.ppm(),
            Model::FlatFee(_) => {
                let periods = terms.schedule_over(&self.spans(terms).unwrap_or_default());
                AnnualRate::of(&periods).simple_ppm()
            }
        }
    }
}

impl Outcome {
    pub(super) fn judge_earlier_bill(&mut self, bill: Bill) {
        let line = &self.line;
        if line.has(Feature::SmallBills) {
            self.judge_bill_of_earlier_debt(bill);
        } else if bill.unpaid(&line.debts) <= line.options.tolerance {
            self.end_bill(bill.number, BillEnd::Paid, line.cycle);
        } else if bill.unpaid_minimum(&line.debts) == 0 {
            self.revolve(bill, BillEnd::MinimumPaid);
        } else {
            self.fall_overdue(bill, 0);
        }
    }

    /// Today's rule, except where that would cost the borrower more than the rule of level 2.
    fn judge_bill_of_earlier_debt(&mut self, bill: Bill) {
        let line = &mut self.line;
        let rest = std::mem::take(&mut line.rest);
        let (cycle, arrears) = (line.cycle, line.oldest_overdue());
        let (unpaid, charges) = (bill.unpaid(&line.debts), bill.charges(&line.debts));
        let carried = rest.carried.min(charges);
        if unpaid.saturating_sub(carried) <= line.options.tolerance {
            line.rest = Rest { has_payment: false, tolerated: unpaid, carried };
            let is_paid = rest.has_payment && arrears.is_none() && carried == 0;
            let end = if is_paid { BillEnd::Paid } else { BillEnd::Merged };
            self.end_bill(bill.number, end, cycle);
        } else if arrears.is_some() && charges == unpaid {
            line.bills.last_mut().into_iter().for_each(Bill::skip_ladder);
        } else if bill.penalties(&line.debts) == unpaid {
            line.rest.carried = unpaid;
            self.end_bill(bill.number, BillEnd::Merged, arrears.unwrap_or(cycle));
        } else if bill.unpaid_minimum(&line.debts) == 0 {
            self.revolve(
                bill,
                if arrears.is_some() { BillEnd::Merged } else { BillEnd::MinimumPaid },
            );
        } else {
            self.fall_overdue(bill, carried);
        }
    }
}
