//! Household bills 生活缴费: what a bill's charge and its customer's record share.
//!
//! A customer *links* a customer number at one of the tenant's billers. The number stays in the
//! customer's record, and everything else names the link. A bill is a charge that names a link, and
//! a *mandate* is a standing authorization for one link. The charge has the timers, and the record
//! decides:
//!
//! ```text
//! charge                          record
//! created    ──Issue────────────▶ lists the bill, or rejects it
//!            ◀─an empty message── also when a mandate is given or the link is removed
//! each time, ──Collect──────────▶ pays under the mandate, or rejects: the charge then
//! and on timers                   tells the customer, or closes if the link is gone
//! paid or closed ──Ended────────▶ drops the bill, and tells the Pay Score
//! ```
//!
//! A charge accepts one payment. So if a mandate and its customer pay together, the second payment
//! is refused or returned like any other.

use std::fmt;

use bincode::{Decode, Encode};
use ledger::{AccountId, Amount, Currency, Limit, Rejection};

use crate::model::calendar::BusinessDate;

/// Identifies a link within its wallet. It reveals nothing about the customer number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct LinkId(pub u64);

impl LinkId {
    /// Reads `link_` and 16 hexadecimal digits.
    #[must_use]
    pub fn read(text: &str) -> Option<Self> {
        let id = Self(u64::from_str_radix(text.strip_prefix("link_")?, 16).ok()?);
        (id.to_string() == text).then_some(id)
    }
}

impl fmt::Display for LinkId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "link_{:016x}", self.0)
    }
}

/// What makes a charge a bill.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct BillTerms {
    pub wallet: AccountId,
    pub link: LinkId,
    /// The last day on which a payment is on time.
    pub due: BusinessDate,
}

/// A message from a bill's charge to its customer's record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum BillMessage {
    Issue {
        terms: BillTerms,
        biller: AccountId,
        amount: Amount,
        currency: Currency,
    },
    /// `is_blocked` if the biller is frozen or no longer registered.
    Collect {
        is_blocked: bool,
    },
    /// `is_on_time` if the linked wallet has paid it by its due date.
    Ended {
        is_on_time: bool,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum HouseholdEvent {
    Linked(AccountId, LinkId),
    Unlinked(AccountId, LinkId),
    Bill {
        change: BillChange,
        amount: Amount,
        due: BusinessDate,
    },
    /// A new password has ended the link's mandate.
    AutopayEnded(AccountId, LinkId),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum BillChange {
    Issued,
    DueSoon,
    Overdue,
    AutopayMissed(Missed),
    Paid,
    Closed,
}

/// Why a mandate did not pay.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Missed {
    OverCap,
    Insufficient,
    /// One of the wallet's other limits.
    OverLimit,
    /// A freeze, a locked password, or a biller that was removed.
    Blocked,
}

impl From<Rejection> for Missed {
    fn from(why: Rejection) -> Self {
        if let Rejection::LimitExceeded { limit, .. } = why {
            // The mandate's is the only monthly limit on a payment.
            if limit == Limit::Month { Self::OverCap } else { Self::OverLimit }
        } else if matches!(why, Rejection::Insufficient { .. }) {
            Self::Insufficient
        } else {
            Self::Blocked
        }
    }
}
