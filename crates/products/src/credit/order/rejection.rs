//! The catalogue code of each refusal.

use ledger::Rejection;

use crate::credit::line::{Missing, Refusal, Status};

impl From<Refusal> for Rejection {
    fn from(refusal: Refusal) -> Self {
        match refusal {
            Refusal::OutOfRange(_, _, min, max) => Self::CreditOutOfRange { min, max },
            Refusal::Status(Status::Suspended) => Self::CreditSuspended,
            Refusal::Status(Status::Frozen) => Self::CreditFrozen,
            Refusal::Status(Status::Closed | Status::ClosedWithDebt) => Self::CreditClosed,
            Refusal::Limit(available) => Self::CreditLimitExceeded { available },
            Refusal::Exposure(max) => Self::ExposureCapExceeded { max },
            Refusal::CostCap => Self::CostCapExceeded,
            Refusal::NotOffered(_) => Self::CreditNotOffered,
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
