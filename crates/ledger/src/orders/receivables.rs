//! Receivables: what the borrower of an order owes.
//!
//! A [`Clearing`] to or from a receivable account also changes the order's own receivable, so the
//! orders are the sub-ledger of those accounts. A dormant order takes its receivables to disk, and
//! only their sum stays in memory. Waking an order subtracts its receivables from that sum.
//!
//! Invariants:
//! - No receivable is negative, and an order that has ended has none.
//! - A receivable account equals the sum of the orders' receivables, dormant or not, at every log
//!   index.

use std::sync::Arc;

use bincode::{Decode, Encode};

use crate::ledger::{Ledger, Totals};
use crate::model::account_kind::AccountKind;
use crate::orders::movement::Clearing;
use crate::orders::order::Order;

/// The debt on one order, in minor units.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Encode, Decode)]
pub struct Receivables {
    pub principal: u64,
    /// Interest that was posted.
    pub interest: u64,
    /// Fees and penalties.
    pub fees: u64,
}

impl Receivables {
    /// The accounts that hold the sums, in the order of the fields.
    pub const ACCOUNTS: [AccountKind; 3] = [
        AccountKind::PrincipalReceivable,
        AccountKind::InterestReceivable,
        AccountKind::FeeReceivable,
    ];

    #[must_use]
    pub const fn total(self) -> u64 {
        self.principal.saturating_add(self.interest).saturating_add(self.fees)
    }

    /// The receivables after a journal. `None` if one would be negative.
    pub(crate) fn after(self, clearings: &[Clearing]) -> Option<Self> {
        let after = |before: u64, kind| {
            let minor = |leg: &Clearing| leg.amount.minor();
            let mut debits = clearings.iter().filter(|leg| leg.debit == Some(kind)).map(minor);
            let mut credits = clearings.iter().filter(|leg| leg.credit == Some(kind)).map(minor);
            credits.try_fold(debits.try_fold(before, u64::checked_add)?, u64::checked_sub)
        };
        Some(Self {
            principal: after(self.principal, AccountKind::PrincipalReceivable)?,
            interest: after(self.interest, AccountKind::InterestReceivable)?,
            fees: after(self.fees, AccountKind::FeeReceivable)?,
        })
    }

    /// The form of [`Order::debt`].
    pub(crate) fn stored(self) -> Option<Arc<Self>> {
        (self.total() > 0).then(|| Arc::new(self))
    }
}

impl Order {
    #[must_use]
    pub fn receivables(&self) -> Receivables {
        self.debt.as_deref().copied().unwrap_or_default()
    }

    /// Adds or subtracts its receivables. A sum of zero is removed.
    pub(crate) fn count_debt(&self, sums: &mut Totals, count: fn(i128, i128) -> i128) {
        let Some(&Receivables { principal, interest, fees }) = self.debt.as_deref() else { return };
        for (kind, minor) in Receivables::ACCOUNTS.into_iter().zip([principal, interest, fees]) {
            let account = (self.currency, kind);
            match count(sums.get(&account).copied().unwrap_or_default(), minor.into()) {
                0 => sums.remove(&account),
                sum => sums.insert(account, sum),
            };
        }
    }
}

impl Ledger {
    /// Counts an order that becomes dormant, or is woken.
    pub(crate) fn count_dormant_debt(&mut self, order: &Order, count: fn(i128, i128) -> i128) {
        order.count_debt(&mut self.dormant_debt, count);
    }
}
