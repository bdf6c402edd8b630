//! Why a line refuses an operation.

use super::Status;
use crate::BusinessDate;
use crate::credit::TermsError;

/// A refusal. The line is unchanged.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// A field, its value, and the lowest and highest values allowed.
    #[error("{0}: {1} is out of range; use {2} to {3}")]
    OutOfRange(&'static str, u64, u64, u64),
    /// The operation is dated before the line's date.
    #[error("the line has reached {0}; use that date or a later one")]
    Backdated(BusinessDate),
    /// A timer must run first.
    #[error("the line has work due on {0}; advance it first")]
    Behind(BusinessDate),
    /// The status forbids it.
    #[error("the line's status, {0:?}, does not allow this")]
    Status(Status),
    /// It needs more than is available.
    #[error("only {0} of the limit is available")]
    Limit(u64),
    /// The person would have too much credit.
    #[error("the exposure cap allows a limit of at most {0}")]
    Exposure(u64),
    /// The plan costs too much.
    #[error("the plan's annual rate is above the product's cap; lower its price")]
    CostCap,
    /// The product lacks it.
    #[error("the product does not offer {0}")]
    NotOffered(&'static str),
    /// There is nothing to act on.
    #[error("the line has no {0}")]
    Missing(&'static str),
    /// The hold's id is in use.
    #[error("the hold exists; use another id")]
    HoldExists,
    /// A list is full.
    #[error("the line already has {1} open {0}; finish one first")]
    TooMany(&'static str, usize),
    /// The plan has no schedule.
    #[error(transparent)]
    Terms(#[from] TermsError),
}

pub(super) fn within(field: &'static str, value: u64, min: u64, max: u64) -> Result<(), Refusal> {
    require((min..=max).contains(&value), Refusal::OutOfRange(field, value, min, max))
}

pub(super) const fn require(condition: bool, refusal: Refusal) -> Result<(), Refusal> {
    if condition { Ok(()) } else { Err(refusal) }
}
