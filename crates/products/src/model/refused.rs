//! The reasons why a product refuses a request. They are deterministic, like the ledger's
//! rejections.

use ledger::{Limit, Rejection};

use super::charge;

impl From<Refused> for Rejection {
    fn from(why: Refused) -> Self {
        match why {
            Refused::LimitExceeded { left, limit, .. } => Self::LimitExceeded { left, limit },
            Refused::RefundExceeded { left, requested } => Self::RefundExceeded { left, requested },
            Refused::TooManyRefunds => Self::TooManyRefunds,
            Refused::RefundTooLate => Self::RefundTooLate,
            Refused::ShareCapExceeded { left, requested } => {
                Self::ShareCapExceeded { left, requested }
            }
            Refused::TooManyShares => Self::TooManyShares,
            Refused::SharingFinished => Self::SharingFinished,
        }
    }
}

/// A request that a product's rule forbids. Nothing has changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refused {
    #[error("over the limit: {left} left, {requested} requested")]
    LimitExceeded {
        limit: Limit,
        /// What the limit still allows, in minor units.
        left: u64,
        requested: u64,
    },
    #[error("{left} left to refund, {requested} requested")]
    RefundExceeded {
        /// What may still be refunded, in minor units.
        left: u64,
        requested: u64,
    },
    #[error("a payment can have at most {max} refunds", max = charge::REFUNDS_MAX)]
    TooManyRefunds,
    #[error("a payment can be refunded for {days} days", days = charge::REFUND_DAYS)]
    RefundTooLate,
    /// The shares exceed the cap, or what is left of the payment.
    #[error("{left} left to share, {requested} requested")]
    ShareCapExceeded {
        /// What may still be shared, in minor units.
        left: u64,
        requested: u64,
    },
    #[error("a payment can be shared at most {steps} times, with {receivers} receivers each and {partners} in total",
        steps = charge::SHARINGS_MAX, receivers = charge::RECEIVERS_MAX,
        partners = charge::PARTNERS_MAX)]
    TooManyShares,
    #[error("the payment is already settled")]
    SharingFinished,
}
