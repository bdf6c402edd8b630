//! Checks of the ledger's invariants. Tests and the simulator run them after every batch, and a
//! node runs them when it loads a checkpoint.

use std::collections::BTreeMap;

use crate::accounts::account::BALANCE_MAX;
use crate::accounts::hold::HoldState;
use crate::hash;
use crate::ledger::Ledger;
use crate::model::account_kind::{AccountKind, Side};
use crate::model::amount::Currency;
use crate::model::id::AccountId;
use crate::orders::receivables::Receivables;

/// A broken invariant. The node that finds it stops.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Violation {
    #[error("I2: the trial balance in {currency} is off by {by} minor units")]
    TrialBalance {
        currency: Currency,
        /// Debit balances less credit balances.
        by: i128,
    },
    #[error("the running total of {kind:?} in {currency} is {total}, its accounts have {sum}")]
    Total { currency: Currency, kind: AccountKind, total: i128, sum: i128 },
    /// I4: an account's balance is out of bounds, or a closed account is not empty.
    #[error("I4: {account} has {posted}, {held} of it held")]
    Bound { account: AccountId, posted: i128, held: u64 },
    #[error("I4: {account} holds {held} in {holds} holds, which differs from its active holds")]
    Held { account: AccountId, held: u64, holds: u32 },
    /// A hold's amounts do not add up, or an ended hold is among the active ones.
    #[error("a hold of {account} does not add up")]
    Hold { account: AccountId },
    /// A control or receivable account differs from the sum over its orders.
    #[error("{kind:?} has {total} minor units of {currency}, its orders have {orders}")]
    Orders {
        kind: AccountKind,
        currency: Currency,
        /// The control account's balance.
        total: i128,
        orders: i128,
    },
    #[error("the deadline indexes do not match the holds and orders")]
    Deadlines,
    #[error("the counts of open orders per account do not match the orders")]
    Awaited,
    #[error("channels and pending requests do not agree")]
    Channels,
    #[error("the directory's index does not match its records")]
    Directory,
    #[error("I15: the digest does not match the records")]
    Digest,
}

impl Ledger {
    /// Checks every account and hold, the totals and the digest, in linear time. Returns the first
    /// violation.
    pub fn audit(&self) -> Result<(), Violation> {
        self.audit_accounts()?;
        self.audit_holds()?;
        self.audit_orders()?;
        self.audit_channels()?;
        self.audit_directory()?;
        self.audit_digest()
    }

    /// Checks that debits equal credits in every currency. It reads only the running totals, so it
    /// is cheap.
    pub fn trial_balance(&self) -> Result<(), Violation> {
        match self.imbalances().into_iter().find(|(_, by)| *by != 0) {
            Some((currency, by)) => Err(Violation::TrialBalance { currency, by }),
            None => Ok(()),
        }
    }

    /// Debit balances less credit balances for each currency, from the running totals. Each must be
    /// zero (I2).
    #[must_use]
    pub fn imbalances(&self) -> BTreeMap<Currency, i128> {
        let mut balances: BTreeMap<Currency, i128> = BTreeMap::new();
        for ((currency, kind), total) in &self.totals {
            let balance = balances.entry(*currency).or_default();
            *balance = match kind.side() {
                Side::Debit => balance.saturating_add(*total),
                Side::Credit => balance.saturating_sub(*total),
            };
        }
        balances
    }

    fn audit_accounts(&self) -> Result<(), Violation> {
        let mut sums: BTreeMap<(Currency, AccountKind), i128> = BTreeMap::new();
        for stored in self.accounts.values() {
            let account = &stored.account;
            let sum = sums.entry((account.currency, account.kind)).or_default();
            *sum = sum.saturating_add(account.posted);
            let limit = self.with_limit(*account).limit;
            let covered = i128::from(account.held) <= account.posted.saturating_add(limit.into());
            // A transaction's reserved credits are posted even if other payments have filled the account since.
            let within = covered && account.posted <= 2 * BALANCE_MAX;
            let empty =
                account.posted == 0 && account.held == 0 && account.holds == 0 && limit == 0;
            if account.kind.is_bounded() && !within || account.closed && !empty {
                let (posted, held) = (account.posted, account.held);
                return Err(Violation::Bound { account: account.id, posted, held });
            }
        }
        for ((currency, kind), sum) in &sums {
            let total = self.totals.get(&(*currency, *kind)).copied().unwrap_or_default();
            if total != *sum {
                return Err(Violation::Total {
                    currency: *currency,
                    kind: *kind,
                    total,
                    sum: *sum,
                });
            }
        }
        self.trial_balance()
    }

    fn audit_holds(&self) -> Result<(), Violation> {
        if !self.holds.is_in_order() {
            return Err(Violation::Deadlines);
        }
        let mut of: BTreeMap<AccountId, (u64, u32)> = BTreeMap::new();
        for hold in self.holds.values() {
            let open = hold.remaining.saturating_add(hold.transit.map_or(0, |it| it.minor));
            let (used, amount) = (hold.posted.saturating_add(open), hold.amount.minor());
            // Only a hold with a payee on another shard releases money before it ends.
            let adds_up = used == amount || used < amount && !self.is_here(&hold.credit);
            if !adds_up || hold.state != HoldState::Active || open == 0 {
                return Err(Violation::Hold { account: hold.debit });
            }
            let (held, holds) = of.entry(hold.debit).or_default();
            *held = held.saturating_add(hold.remaining);
            *holds = holds.saturating_add(hold.is_reserving().into());
        }
        for (account, prepared) in self.transactions.held() {
            let (held, _) = of.entry(account).or_default();
            *held = held.saturating_add(prepared);
        }
        for stored in self.accounts.values() {
            let account = &stored.account;
            let said = of.get(&account.id).copied().unwrap_or_default();
            if said != (account.held, account.holds) {
                let (held, holds) = (account.held, account.holds);
                return Err(Violation::Held { account: account.id, held, holds });
            }
        }
        Ok(())
    }

    fn audit_orders(&self) -> Result<(), Violation> {
        if !self.orders.is_in_order() {
            return Err(Violation::Deadlines);
        }
        if !self.orders.are_counted() || !self.sent.are_counted() {
            return Err(Violation::Awaited);
        }
        let mut sums: BTreeMap<(Currency, AccountKind), i128> = BTreeMap::new();
        for order in self.orders.values() {
            let sum = sums.entry((order.currency, order.kind())).or_default();
            *sum = sum.saturating_add(order.balance.into());
            order.count_debt(&mut sums, i128::saturating_add);
        }
        self.compare_controls(&sums)?;
        self.audit_controls()
    }

    /// Checks that each control account equals the sum of its open orders (I5), using running sums.
    /// Runs after every step that changes either.
    pub(crate) fn audit_controls(&self) -> Result<(), Violation> {
        self.compare_controls(self.orders.balances())
    }

    fn compare_controls(
        &self,
        sums: &BTreeMap<(Currency, AccountKind), i128>,
    ) -> Result<(), Violation> {
        let controls = self
            .totals
            .keys()
            .filter(|(_, kind)| kind.control().is_some() || Receivables::ACCOUNTS.contains(kind));
        for control @ &(currency, kind) in controls.chain(sums.keys()) {
            let [total, awake, dormant] = [&self.totals, sums, &self.dormant_debt]
                .map(|sums| sums.get(control).copied().unwrap_or_default());
            let orders = awake.saturating_add(dormant);
            if total != orders {
                return Err(Violation::Orders { kind, currency, total, orders });
            }
        }
        Ok(())
    }

    fn audit_channels(&self) -> Result<(), Violation> {
        if self.channels.are_sound() { Ok(()) } else { Err(Violation::Channels) }
    }

    fn audit_directory(&self) -> Result<(), Violation> {
        if self.directory.is_sound() { Ok(()) } else { Err(Violation::Directory) }
    }

    fn audit_digest(&self) -> Result<(), Violation> {
        let accounts = self.accounts.values().map(|stored| hash::part(&stored.account));
        let holds = self.holds.values().map(hash::part);
        let records = accounts.chain(holds).fold(0_u128, u128::wrapping_add);
        if records.wrapping_add(self.rest_digest()) == self.digest() {
            Ok(())
        } else {
            Err(Violation::Digest)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Batch, Books, Order, OrderId, Shards, Slot, TenantId, Time};

    #[test]
    #[should_panic(expected = "entry 1: Repayment has 5 minor units of CNY, its orders have 0")]
    fn money_in_transit_that_no_order_has_stops_its_entry() {
        step_with(|ledger| {
            let control = (Currency::CNY, AccountKind::Repayment);
            ledger.total_changes.add(control, 5, &mut ledger.totals);
        });
    }

    #[test]
    #[should_panic(expected = "entry 1: Repayment has 0 minor units of CNY, its orders have 5")]
    fn an_order_with_money_that_was_never_posted_stops_its_entry() {
        step_with(|ledger| {
            let id = OrderId::new(AccountKind::Repayment, 1, Slot::of(0));
            ledger.orders.put(Order { balance: 5, ..Order::new(id, TenantId(1), Currency::CNY) });
        });
    }

    fn step_with(fault: impl FnOnce(&mut Ledger)) {
        let mut ledger = Ledger::new(Books { shard: 0, shards: Shards::new(1).unwrap() });
        let (batch, fetched) = (Batch::new(Time(1), Vec::new()).unwrap(), ledger.begin_fetch());
        let step = ledger.begin_step(1, &batch, &fetched).unwrap();
        fault(&mut ledger);
        ledger.end_step(step, 0, &fetched);
    }
}
