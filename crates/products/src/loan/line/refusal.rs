//! Why a line refuses an operation.

use super::{HOLDS_MAX, PLANS_MAX, Status};
use crate::loan::schedule::TermsError;
use crate::model::calendar::BusinessDate;

/// A refusal. The line is unchanged.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LineRefusal {
    /// A field, its value, and the lowest and highest values allowed.
    #[error("{0}: {1} is out of range; use {2} to {3}")]
    OutOfRange(&'static str, u64, u64, u64),
    #[error("the line has reached {0}; use that date or a later one")]
    Backdated(BusinessDate),
    #[error("the line has work due on {0}; advance it first")]
    Behind(BusinessDate),
    #[error("the line's status, {0:?}, does not allow this")]
    Status(Status),
    #[error("only {0} of the limit is available")]
    Limit(u64),
    #[error("the exposure cap allows a limit of at most {0}")]
    Exposure(u64),
    #[error("the plan's annual rate is above the product's cap; lower its price")]
    CostCap,
    #[error("the product does not offer {0}")]
    NotOffered(&'static str),
    #[error("the line has no {0}")]
    Missing(Missing),
    #[error("the hold exists; use another id")]
    HoldExists,
    #[error("the line already has {PLANS_MAX} open plans; finish one first")]
    TooManyPlans,
    #[error("the line already has {HOLDS_MAX} open holds; finish one first")]
    TooManyHolds,
    #[error(transparent)]
    Terms(#[from] TermsError),
}

/// What an operation needs and the line lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Missing {
    #[error("such plan")]
    Plan,
    #[error("such hold")]
    Hold,
    #[error("overdue bill")]
    OverdueBill,
    #[error("unpaid draw from today")]
    DrawToday,
    #[error("such loan from today")]
    LoanToday,
    #[error("such card repayment")]
    CardRepayment,
    #[error("{0}")]
    Debt(&'static str),
}

pub(super) fn within(
    field: &'static str,
    value: u64,
    min: u64,
    max: u64,
) -> Result<(), LineRefusal> {
    require((min..=max).contains(&value), LineRefusal::OutOfRange(field, value, min, max))
}

pub(super) const fn require(condition: bool, refusal: LineRefusal) -> Result<(), LineRefusal> {
    if condition { Ok(()) } else { Err(refusal) }
}
