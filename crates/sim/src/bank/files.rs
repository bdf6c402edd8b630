//! The bank's daily files, which may contradict its answers. They list payments that it had
//! declined, payments that were never requested, and daily totals.
//!
//! Only the simulated operator reads them. An inquiry about such a payment still returns a decline.

use ledger::{AccountId, AccountKind, OrderId};
use products::repayment;

use super::{Bank, Flow, NUMBER};

/// The maximum number of days settled per direction. The ledger refuses older dates.
const DAYS_MAX: u64 = 300;

/// A payment that the ledger did not expect.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Surprise {
    /// The repayment that the bank declined. `None` if the payment was never requested.
    pub(crate) declined: Option<OrderId>,
    /// The order that is to book it.
    pub(crate) booked_by: OrderId,
    pub(crate) flow: Flow,
    pub(crate) minor: u64,
    /// The holder of the debited card, if known, who is then credited. All other payments go to
    /// suspense.
    pub(crate) owner: Option<AccountId>,
}

impl Flow {
    /// The bank's clearing account for such payments.
    pub(crate) const fn account(self) -> AccountKind {
        match self {
            Self::FromCard => AccountKind::BankIn(NUMBER),
            Self::ToCard => AccountKind::BankOut(NUMBER),
        }
    }

    /// Which of a repayment's two banks makes such payments.
    pub(crate) const fn side(self) -> repayment::Bank {
        match self {
            Self::FromCard => repayment::Bank::Payers,
            Self::ToCard => repayment::Bank::Cards,
        }
    }
}

impl Bank {
    /// The declined payments that no file lists, with their amounts in minor units.
    pub(crate) fn declined(&self) -> Vec<(OrderId, Flow, u64)> {
        let state = self.lock();
        let payments = state.payments.iter();
        let declined = payments.filter(|((order, _), payment)| {
            payment.decision.is_none() && !state.surprises.contains_key(order)
        });
        declined.map(|((order, flow), payment)| (*order, *flow, payment.minor)).collect()
    }

    /// Adds a payment to a file. Returns `false` if it is already listed.
    pub(crate) fn list(&self, surprise: Surprise) -> bool {
        let (mut state, name) = (self.lock(), surprise.declined.unwrap_or(surprise.booked_by));
        if state.surprises.contains_key(&name) {
            return false;
        }
        state.surprises.insert(name, surprise);
        state.announced.push(surprise.booked_by);
        true
    }

    pub(crate) fn surprises(&self) -> Vec<Surprise> {
        self.lock().surprises.values().copied().collect()
    }

    /// Closes a bank day in one direction, if any money moved since the last. Returns the day's
    /// number, from 1, and its total in minor units. A run lasts about a minute, so the operator
    /// decides when a day ends.
    pub(crate) fn end_day(&self, flow: Flow) -> Option<(u64, u64)> {
        let made: u64 = self.all_made(flow).values().sum();
        let mut state = self.lock();
        let surprises = state.surprises.values().filter(|surprise| surprise.flow == flow);
        let moved = surprises.map(|surprise| surprise.minor).fold(made, u64::saturating_add);
        let days = state.days.entry(flow).or_default();
        let minor = moved.saturating_sub(days.iter().sum());
        let number = u64::try_from(days.len()).unwrap_or(u64::MAX).saturating_add(1);
        if minor == 0 || number > DAYS_MAX {
            return None;
        }
        days.push(minor);
        Some((number, minor))
    }

    /// The total of each closed day in one direction, in minor units.
    pub(crate) fn days(&self, flow: Flow) -> Vec<u64> {
        self.lock().days.get(&flow).cloned().unwrap_or_default()
    }
}
