//! The monitor, which counts a service's orders and flags the abnormal ones. It blocks nothing.

use bincode::{Decode, Encode};
use ledger::{Amount, Family, OrderId, Parent, Time, codec};

use super::message::Outcome;
use crate::event::service::{AbnormalOrder, Anomaly};
use crate::stored::Version2;

const ABNORMAL_ORDERS: Family = Family(150);

/// A total this close to the cap usually means a lost item or an overcharge.
const NEAR_CAP_PERCENT: u64 = 90;

/// Five orders in ten minutes are more than one person rents or buys.
const BURST_ORDERS: u8 = 5;
const BURST_MS: u64 = 10 * 60 * 1_000;

impl Anomaly {
    pub(super) fn of(outcome: Outcome, amount: u64, risk_cap: Amount) -> Option<Self> {
        match outcome {
            Outcome::CollectionFailed => Some(Self::CollectionFailed),
            Outcome::Defaulted => Some(Self::Defaulted),
            Outcome::Paid => {
                let limit = risk_cap.minor().saturating_mul(NEAR_CAP_PERCENT);
                (amount.saturating_mul(100) >= limit).then_some(Self::NearRiskCap)
            }
            Outcome::Cancelled => None,
        }
    }
}

impl AbnormalOrder {
    /// The parent of a service's findings.
    #[must_use]
    pub const fn parent(service: OrderId) -> Parent {
        Parent { family: ABNORMAL_ORDERS, owner: service.to_u128() }
    }

    #[must_use]
    pub fn read(bytes: &[u8]) -> Option<Self> {
        codec::get_hot(bytes).ok().map(|(Version2, finding)| finding)
    }
}

/// A customer's orders in the ten minutes since the first of them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct Burst {
    until: Time,
    orders: u8,
}

impl Burst {
    pub(super) fn add_order(&mut self, now: Time) -> Option<Anomaly> {
        if self.until <= now {
            *self = Self { until: now.plus_ms(BURST_MS), orders: 0 };
        }
        self.orders = self.orders.saturating_add(1);
        (self.orders >= BURST_ORDERS).then_some(Anomaly::Burst)
    }
}

/// The outcomes of a service's orders since it was created.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct OrderCounts {
    /// Confirmations that the service admitted.
    pub admitted: u64,
    pub paid: u64,
    /// Orders whose first attempt to collect failed.
    pub collection_failed: u64,
    pub defaulted: u64,
    /// Orders that were cancelled after their admission.
    pub cancelled: u64,
    /// Findings of the monitor.
    pub flagged: u64,
}

impl OrderCounts {
    pub(super) const fn add(&mut self, outcome: Outcome) {
        let count = match outcome {
            Outcome::Paid => &mut self.paid,
            Outcome::CollectionFailed => &mut self.collection_failed,
            Outcome::Defaulted => &mut self.defaulted,
            Outcome::Cancelled => &mut self.cancelled,
        };
        *count = count.saturating_add(1);
    }
}
