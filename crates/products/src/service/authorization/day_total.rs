//! What a service has used of its authorization's daily total.
//!
//! An order counts on the day of its creation: with its risk fund while it is open, and then with
//! what it has cost.

use bincode::{Decode, Encode};
use ledger::{OrderId, Time};

use crate::model::calendar::BusinessDate;

/// The orders of the latest day on which one was counted. Amounts are in minor units.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct DayTotal {
    date: BusinessDate,
    paid: u64,
    /// Some of the authorization's open orders, with their risk funds.
    open: Vec<(OrderId, u64)>,
}

impl DayTotal {
    pub(super) fn used(&self, now: Time) -> u64 {
        if self.date != BusinessDate::at(now) {
            return 0;
        }
        self.open.iter().map(|(_, risk_fund)| *risk_fund).fold(self.paid, u64::saturating_add)
    }

    pub(super) fn add(&mut self, order: OrderId, risk_fund: u64, now: Time) {
        let date = BusinessDate::at(now);
        if self.date != date {
            *self = Self { date, ..Self::default() };
        }
        self.open.push((order, risk_fund));
    }

    pub(super) fn end(&mut self, order: OrderId, paid: u64) {
        if let Some(place) = self.open.iter().position(|(open, _)| *open == order) {
            self.open.remove(place);
            self.paid = self.paid.saturating_add(paid);
        }
    }
}
