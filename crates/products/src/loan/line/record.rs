//! A line's history. Records never change: a bill or plan has one for its start and one for its end.

use bincode::{Decode, Encode};

use super::amendment::Amendment;
use super::{BillPart, Case, Funds, Grant, Receivables};
use crate::loan::schedule::Period;
use crate::model::calendar::BusinessDate;

/// One fact. A `u32` is the number of a bill or plan, counted from 1.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Record {
    Bill(Statement),
    BillEnded(u32, BillEnd),
    /// A plan's unbilled periods, when it starts or changes.
    Schedule(u32, Vec<Period>),
    PlanEnded(u32, PlanEnd),
    Repaid(Receipt),
    /// An entry in the credit record.
    Credit(Mark),
    /// What the bill with this number is made of.
    BillParts(u32, Vec<BillPart>),
    /// A dispute, a request or a correction.
    Case(Case),
}

/// A bill as issued 账单.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Statement {
    pub number: u32,
    pub due: BusinessDate,
    pub billed: Receivables,
    /// The additional amount owed on overdue bills.
    pub past_due: u64,
    /// The minimum payment, including what is past due.
    pub minimum: u64,
}

/// How a bill ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum BillEnd {
    /// On time, within the tolerance.
    Paid,
    /// Its minimum was paid, and the rest revolves.
    MinimumPaid,
    /// Paid late.
    Settled,
    /// Turned into a plan.
    Converted,
    /// Not paid in full. What is left is on another bill.
    Merged,
    WrittenOff,
    /// A dispute withholds its whole remainder.
    Disputed,
}

/// How a plan ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum PlanEnd {
    /// Repaid, refunded or restructured in full.
    Completed,
    SettledEarly,
    /// Returned on its first day.
    Cancelled,
    WrittenOff,
}

/// Where a repayment went: all that is needed to undo it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Receipt {
    pub date: BusinessDate,
    pub funds: Funds,
    /// The receivables that it paid.
    pub paid: Receivables,
    /// The part of the paid principal that did not bear a daily charge yet.
    pub free_principal: u64,
    /// The latest due date of `free_principal`.
    pub free_until: BusinessDate,
    /// The written-off debt that it paid.
    pub recovered: u64,
    /// The overpayment, which is in the wallet.
    pub excess: u64,
}

/// An entry in the credit record 信用记录.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Mark {
    /// A limit was set.
    Granted(Grant),
    /// A bill was this many days overdue, with this much unpaid.
    Overdue(u32, u8, u64),
    /// Nothing is past due any more.
    Cured,
    /// A repayment of this amount bounced.
    Bounced(u64),
    /// This much overdue principal became a plan.
    Restructured(u64),
    /// This much unbilled principal was made due at once.
    Accelerated(u64),
    /// This much was written off.
    WrittenOff(u64),
    /// This much was paid after a write-off.
    Recovered(u64),
    Closed,
    /// An earlier mark was withdrawn or corrected.
    Amended(Amendment),
    /// The debt was settled, and this much of it forgiven.
    SettledForLess(u64),
    /// This much was written off as fraud, with no claim on the borrower.
    Fraud(u64),
}

impl Mark {
    /// Whether it counts against the borrower, and so can be amended.
    #[must_use]
    pub const fn is_adverse(self) -> bool {
        !matches!(
            self,
            Self::Granted(_) | Self::Cured | Self::Recovered(_) | Self::Closed | Self::Amended(_)
        )
    }
}
