//! What a line shows of itself.

use super::{Autopay, Line, Options, sum};
use crate::BusinessDate;
use crate::credit::Terms;

/// A bill that is not paid yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OpenBill {
    /// Its number.
    pub number: u32,
    /// Its due date.
    pub due: BusinessDate,
    /// What is left to pay.
    pub unpaid: u64,
    /// What is left of its own minimum payment.
    pub unpaid_minimum: u64,
    /// Whether it is overdue.
    pub is_overdue: bool,
}

impl Line {
    /// The options that it was opened with.
    #[must_use]
    pub const fn options(&self) -> &Options {
        &self.options
    }

    /// The limit.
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

    /// The next billing date.
    #[must_use]
    pub const fn next_bill(&self) -> BusinessDate {
        self.next_bill
    }

    /// What autopay collects.
    #[must_use]
    pub const fn autopay(&self) -> Autopay {
        self.autopay
    }

    /// The open bills, oldest first.
    pub fn bills(&self) -> impl Iterator<Item = OpenBill> {
        self.bills.iter().map(|bill| OpenBill {
            number: bill.number,
            due: bill.due,
            unpaid: bill.unpaid(&self.debts),
            unpaid_minimum: bill.unpaid_minimum(&self.debts),
            is_overdue: bill.is_overdue(),
        })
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
