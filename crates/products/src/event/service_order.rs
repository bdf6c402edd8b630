//! The events of service orders and authorizations. The merchant and the customer get the same ones.

use std::fmt;

use bincode::{Decode, Encode};
use ledger::{AccountId, OrderId};

use crate::message::service_order::Source;
use crate::model::ids::charge_of;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct ServiceOrderEvent {
    pub change: Change,
    /// The service's record.
    pub service: OrderId,
    pub merchant: AccountId,
    /// The customer, once known.
    pub customer: Option<AccountId>,
    /// The order's total, or its risk fund before completion, in minor units.
    pub minor: Option<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Change {
    Created,
    /// The service has started.
    Confirmed {
        is_deposit_paid: bool,
    },
    /// The total was set.
    Completed,
    /// The merchant lowered the total.
    Modified,
    /// The customer returned goods.
    Returned,
    /// No source paid in the attempt with this number.
    CollectionFailed(u32),
    /// The order reached this day of the ladder.
    Overdue(u32),
    /// The order was unpaid for 30 days.
    Defaulted,
    /// The order is done and paid.
    Paid(PaidBy),
    /// The order is done with a total of 0.
    Waived,
    /// The order was cancelled, refused or fully returned.
    Revoked,
    /// The order was not confirmed in time.
    Expired,
    Granted,
    Withdrawn,
    /// The customer asked to return goods.
    ReturnRequested,
}

/// What paid an order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum PaidBy {
    /// A source of the customer.
    Source(Source),
    /// The deposit.
    Deposit,
    /// Something outside the ledger.
    Elsewhere,
}

impl PaidBy {
    /// The charge of an order that was paid this way.
    #[must_use]
    pub fn charge(self, order: OrderId) -> Option<OrderId> {
        (self != Self::Elsewhere).then(|| charge_of(order))
    }
}

impl fmt::Display for PaidBy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Source(source) => source.fmt(f),
            Self::Deposit => f.write_str("deposit"),
            Self::Elsewhere => f.write_str("elsewhere"),
        }
    }
}
