//! What the bank's files list, whatever it has answered: payments that it had declined, payments that nobody asked for, and what its days
//! add up to. Only an operator reads them: whoever asks the bank still hears that it has declined.

use ledger::{AccountId, AccountKind, OrderId};
use products::repayment;

use super::{Bank, Flow, NUMBER};

/// Days that are settled of each side at the most: the ledger takes no older ones.
const DAYS_MAX: u64 = 300;

/// A payment that the ledger did not expect.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Surprise {
    /// The repayment for which it was declined, if anybody has asked for it.
    pub(crate) declined: Option<OrderId>,
    /// The order that is to book it.
    pub(crate) booked_by: OrderId,
    pub(crate) flow: Flow,
    pub(crate) minor: u64,
    /// Whose card it was taken from, if that is known: then it is his. Everything else goes to suspense.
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

    /// Which of a repayment's banks makes them.
    pub(crate) const fn side(self) -> repayment::Bank {
        match self {
            Self::FromCard => repayment::Bank::Payers,
            Self::ToCard => repayment::Bank::Cards,
        }
    }
}

impl Bank {
    /// What it has declined and no file lists, and how much that was in minor units.
    pub(crate) fn declined(&self) -> Vec<(OrderId, Flow, u64)> {
        let state = self.lock();
        let payments = state.payments.iter();
        let declined = payments.filter(|((order, _), payment)| {
            payment.decision.is_none() && !state.surprises.contains_key(order)
        });
        declined.map(|((order, flow), payment)| (*order, *flow, payment.minor)).collect()
    }

    /// A file lists a payment, unless one has done so before. Says whether it is new.
    pub(crate) fn list(&self, surprise: Surprise) -> bool {
        let (mut state, name) = (self.lock(), surprise.declined.unwrap_or(surprise.booked_by));
        if state.surprises.contains_key(&name) {
            return false;
        }
        state.surprises.insert(name, surprise);
        state.announced.push(surprise.booked_by);
        true
    }

    /// All of those.
    pub(crate) fn surprises(&self) -> Vec<Surprise> {
        self.lock().surprises.values().copied().collect()
    }

    /// Ends a day of one side, if anything was moved since the last: gives its number, from 1, and its sum in minor units. A run is
    /// over in a minute, so the bank's days are as short as its operator likes.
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

    /// What the days of one side that have ended add up to, each, in minor units.
    pub(crate) fn days(&self, flow: Flow) -> Vec<u64> {
        self.lock().days.get(&flow).cloned().unwrap_or_default()
    }
}
