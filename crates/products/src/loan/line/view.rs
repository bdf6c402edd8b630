//! Read-only views of a credit line.

use ledger::Feature;

use super::billing::Bill;
use super::{Autopay, Line, Options, sum};
use crate::loan::schedule::Terms;
use crate::model::calendar::BusinessDate;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OpenBill {
    pub number: u32,
    pub due: BusinessDate,
    /// The unpaid amount of this bill alone.
    pub unpaid: u64,
    /// The unpaid minimum payment of this bill alone.
    pub unpaid_minimum: u64,
    /// The repayment that clears the bill today. From level 3 it includes older bills and their
    /// penalty, which are paid first.
    pub payable: u64,
    /// The repayment that covers the minimum today. From level 3, an overdue bill's minimum is the
    /// whole bill.
    pub payable_minimum: u64,
    pub is_overdue: bool,
}

/// The daily rates of new borrowing, in parts per million and within the cost cap.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rates {
    /// On cash and revolving principal.
    pub interest_ppm: u32,
    /// On overdue principal. Zero if the product has a late fee instead.
    pub penalty_ppm: u32,
}

impl Line {
    /// The options that it was opened with.
    #[must_use]
    pub const fn options(&self) -> &Options {
        &self.options
    }

    #[must_use]
    pub const fn limit(&self) -> u64 {
        self.limit
    }

    /// The part of the limit that holds reserve.
    #[must_use]
    pub fn held(&self) -> u64 {
        sum(self.holds.values().copied())
    }

    /// The nominal billing day.
    #[must_use]
    pub const fn bill_day(&self) -> u8 {
        self.bill_day
    }

    #[must_use]
    pub const fn next_bill(&self) -> BusinessDate {
        self.next_bill
    }

    #[must_use]
    pub const fn autopay(&self) -> Autopay {
        self.autopay
    }

    /// The open bills, oldest first.
    pub fn bills(&self) -> impl Iterator<Item = OpenBill> {
        let (overdue, current) =
            (self.bills.iter().filter(|it| it.is_overdue()), self.current_bill());
        let overdue = overdue.map(|bill| self.open_bill(bill));
        overdue.chain(self.settlement()).chain(current.map(|bill| self.open_bill(&bill)))
    }

    pub(super) fn open_bill(&self, bill: &Bill) -> OpenBill {
        let (unpaid, unpaid_minimum) = (bill.unpaid(&self.debts), bill.unpaid_minimum(&self.debts));
        let older =
            self.debts.sum(|item| self.has(Feature::FullArrears) && item.bill < bill.number);
        let first = older.saturating_add(self.unposted_penalty());
        let is_all_due = self.has(Feature::FullArrears) && bill.is_overdue();
        OpenBill {
            number: bill.number,
            due: bill.due,
            unpaid,
            unpaid_minimum,
            payable: first.saturating_add(unpaid),
            payable_minimum: first.saturating_add(if is_all_due { unpaid } else { unpaid_minimum }),
            is_overdue: bill.is_overdue(),
        }
    }

    #[must_use]
    pub fn rates(&self) -> Rates {
        Rates { interest_ppm: self.options.interest_ppm(), penalty_ppm: self.options.penalty_ppm() }
    }

    /// The number of the newest plan, open or not. Zero if there was none.
    #[must_use]
    pub const fn last_plan(&self) -> u32 {
        self.last_plan
    }

    /// The open plans' numbers and terms, oldest first.
    pub fn plans(&self) -> impl Iterator<Item = (u32, Terms)> {
        self.plans.iter().map(|(number, plan)| (*number, plan.terms))
    }
}
