//! The catalogue code of each refusal.

use ledger::Rejection;

use crate::loan::line::{LineRefusal, Missing, Status};

impl From<LineRefusal> for Rejection {
    fn from(refusal: LineRefusal) -> Self {
        match refusal {
            LineRefusal::OutOfRange("amount" | "limit", requested, _, max) => {
                Self::CreditOutOfRange { requested, max }
            }
            LineRefusal::Status(Status::Suspended) => Self::CreditSuspended,
            LineRefusal::Status(Status::Frozen) => Self::CreditFrozen,
            LineRefusal::Status(Status::Closed | Status::ClosedWithDebt) => Self::CreditClosed,
            LineRefusal::Limit(available) => Self::CreditLimitExceeded { available },
            LineRefusal::Exposure(max) => Self::ExposureCapExceeded { max },
            LineRefusal::CostCap => Self::CostCapExceeded,
            // The API checks the fixed ranges, so the only case left is a billing day too far from
            // the product's due day.
            LineRefusal::OutOfRange(..) | LineRefusal::NotOffered(_) => Self::CreditNotOffered,
            LineRefusal::Missing(Missing::Plan) => Self::PlanNotFound,
            LineRefusal::Missing(Missing::OverdueBill) => Self::NotOverdue,
            LineRefusal::Missing(Missing::DrawToday | Missing::LoanToday) => Self::NotCancellable,
            LineRefusal::Missing(Missing::CardRepayment) => Self::CardRepaymentNotFound,
            LineRefusal::Missing(Missing::Debt(_)) => Self::NoEligibleDebt,
            LineRefusal::TooManyPlans => Self::TooManyPlans,
            LineRefusal::TooManyHolds => Self::TooManyPending,
            LineRefusal::Status(Status::Active)
            | LineRefusal::Missing(Missing::Hold)
            | LineRefusal::Backdated(_)
            | LineRefusal::Behind(_)
            | LineRefusal::HoldExists
            | LineRefusal::Terms(_) => Self::InvalidCommand,
        }
    }
}
