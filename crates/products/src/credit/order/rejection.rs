//! The catalogue code of each refusal.

use ledger::Rejection;

use crate::credit::line::{Missing, Refusal, Status};

impl From<Refusal> for Rejection {
    fn from(refusal: Refusal) -> Self {
        match refusal {
            Refusal::OutOfRange("amount" | "limit", requested, _, max) => {
                Self::CreditOutOfRange { requested, max }
            }
            Refusal::Status(Status::Suspended) => Self::CreditSuspended,
            Refusal::Status(Status::Frozen) => Self::CreditFrozen,
            Refusal::Status(Status::Closed | Status::ClosedWithDebt) => Self::CreditClosed,
            Refusal::Limit(available) => Self::CreditLimitExceeded { available },
            Refusal::Exposure(max) => Self::ExposureCapExceeded { max },
            Refusal::CostCap => Self::CostCapExceeded,
            // The API checks the fixed ranges, so the only case left is a billing day too far from
            // the product's due day.
            Refusal::OutOfRange(..) | Refusal::NotOffered(_) => Self::CreditNotOffered,
            Refusal::Missing(Missing::Plan) => Self::PlanNotFound,
            Refusal::Missing(Missing::OverdueBill) => Self::NotOverdue,
            Refusal::Missing(Missing::DrawToday | Missing::LoanToday) => Self::NotCancellable,
            Refusal::Missing(Missing::CardRepayment) => Self::CardRepaymentNotFound,
            Refusal::Missing(Missing::Debt(_)) => Self::NoEligibleDebt,
            Refusal::TooManyPlans => Self::TooManyPlans,
            Refusal::TooManyHolds => Self::TooManyPending,
            Refusal::Status(Status::Active)
            | Refusal::Missing(Missing::Hold)
            | Refusal::Backdated(_)
            | Refusal::Behind(_)
            | Refusal::HoldExists
            | Refusal::Terms(_) => Self::InvalidCommand,
        }
    }
}
