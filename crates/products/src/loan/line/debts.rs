//! Everything that a borrower owes, as one ordered map.
//!
//! An item's key is its bill, then its kind, so the map's order is the allocation order. The open
//! cycle already has its bill's number, so billing moves nothing. A plan's unbilled principal
//! waits under [`FUTURE`]. Receivables are sums over the map, and cannot be negative.

use std::collections::BTreeMap;

use bincode::{Decode, Encode};

use super::{Account, sum};

/// The bill number of principal that a plan has yet to bill.
pub(super) const FUTURE: u32 = u32::MAX;

/// Listed in repayment order. Principal that bears interest comes before interest-free purchases.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub(super) enum Kind {
    Penalty,
    Fee,
    Interest,
    DailyInstalment,
    Instalment,
    Revolving,
    Cash,
    Purchase,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub(super) struct Item {
    pub(super) bill: u32,
    pub(super) kind: Kind,
    pub(super) plan: Option<u32>,
}

impl Kind {
    pub(super) const fn on(self, bill: u32) -> Item {
        Item { bill, kind: self, plan: None }
    }

    pub(super) fn is_principal(self) -> bool {
        self > Self::Interest
    }

    /// Whether it is principal outside any plan.
    pub(super) fn may_revolve(self) -> bool {
        self >= Self::Revolving
    }

    /// The account that earns a charge of this kind.
    pub(super) fn income(self) -> Account {
        if self == Self::Interest {
            Account::InterestIncome
        } else if self == Self::Penalty {
            Account::PenaltyIncome
        } else {
            Account::FeeIncome
        }
    }

    /// The account that holds a charge of this kind.
    pub(super) fn receivable(self) -> Account {
        if self == Self::Interest { Account::Interest } else { Account::Fees }
    }

    pub(super) const fn bears_interest(self) -> bool {
        matches!(self, Self::DailyInstalment | Self::Revolving | Self::Cash)
    }
}

/// Amounts by receivable account.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Receivables {
    /// Principal, billed or not.
    pub principal: u64,
    pub interest: u64,
    /// Posted fees and penalties.
    pub fees: u64,
}

impl Receivables {
    #[must_use]
    pub fn total(self) -> u64 {
        sum([self.principal, self.interest, self.fees])
    }

    pub(super) const fn by_account(self) -> [(Account, u64); 3] {
        [
            (Account::Fees, self.fees),
            (Account::Interest, self.interest),
            (Account::Principal, self.principal),
        ]
    }
}

impl FromIterator<(Item, u64)> for Receivables {
    fn from_iter<I: IntoIterator<Item = (Item, u64)>>(items: I) -> Self {
        let mut all = Self::default();
        for (Item { kind, .. }, amount) in items {
            let part = if kind.is_principal() {
                &mut all.principal
            } else if kind == Kind::Interest {
                &mut all.interest
            } else {
                &mut all.fees
            };
            *part = part.saturating_add(amount);
        }
        all
    }
}

/// No item is zero.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct Debts(BTreeMap<Item, u64>);

impl Debts {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (Item, u64)> {
        self.0.iter().map(|(item, amount)| (*item, *amount))
    }

    pub(super) fn sum(&self, wanted: impl Fn(Item) -> bool) -> u64 {
        sum(self.iter().filter(|(item, _)| wanted(*item)).map(|(_, amount)| amount))
    }

    pub(super) fn of(&self, item: Item) -> u64 {
        self.0.get(&item).copied().unwrap_or(0)
    }

    pub(super) fn add(&mut self, item: Item, amount: u64) {
        if amount > 0 {
            self.0.insert(item, self.of(item).saturating_add(amount));
        }
    }

    pub(super) fn reduce(&mut self, item: Item, mut amount: u64) {
        self.take(&mut amount, |other| other == item);
    }

    /// Spends `money` on the wanted items in allocation order, and returns what it paid.
    pub(super) fn take(
        &mut self,
        money: &mut u64,
        wanted: impl Fn(Item) -> bool,
    ) -> Vec<(Item, u64)> {
        let mut taken = Vec::new();
        self.0.retain(|item, owed| {
            let part = (*owed).min(*money);
            if part > 0 && wanted(*item) {
                *owed = owed.saturating_sub(part);
                *money = money.saturating_sub(part);
                taken.push((*item, part));
            }
            *owed > 0
        });
        taken
    }

    pub(super) fn take_all(&mut self, wanted: impl Fn(Item) -> bool) -> Vec<(Item, u64)> {
        self.0.extract_if(.., |item, _| wanted(*item)).collect()
    }

    /// Moves every item of one bill to another.
    pub(super) fn roll(&mut self, from: u32, to: u32) {
        for (item, amount) in self.take_all(|item| item.bill == from) {
            self.add(Item { bill: to, ..item }, amount);
        }
    }
}
