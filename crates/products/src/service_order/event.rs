//! The events of service orders and authorizations. The merchant and the customer get the same ones.

use bincode::{Decode, Encode};
use ledger::{AccountId, OrderId, Report, codec};

use super::body::PaidBy;
use crate::event::EventKind;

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

impl ServiceOrderEvent {
    /// The merchant's number follows the event, where [`EventKind::read_whole`] finds it.
    pub(super) fn report(self, number: &str) -> Report {
        let mut what = EventKind::ServiceOrder(self).encode();
        if !number.is_empty() {
            codec::put_hot(&number, &mut what);
        }
        Report { to: self.merchant, copy_to: self.customer, what }
    }
}
